//! The report as one page that needs nothing else: no script, no font, no network. Pure; the file is written elsewhere.

mod cycles;
mod dependencies;
mod findings;
mod module_ranking;
mod modules;

use super::{CodeReport, Totals};
use crate::present::html_escape::{count, escape, number};
use aiex_analysis::dependencies::Dependency;
use aiex_analysis::findings::Severity;
use dependencies::DependencySection;
use module_ranking::Listing;

/// How a page of this command is known again; the version follows.
pub(super) const GENERATOR: &str = "<meta name=\"generator\" content=\"Aiex ";
const STYLE: &str = include_str!("page/style.css");

/// What was analysed, and when.
#[derive(Debug, Clone)]
pub(super) struct PageHeader {
    /// Name of the project.
    pub(super) project: String,
    /// What of it was analysed; empty for the whole.
    pub(super) part: String,
    /// The path as it was given, which all paths of files begin with.
    pub(super) path: String,
    /// Local time, for people.
    pub(super) written: String,
}

/// Writes the whole page.
pub(super) fn page(
    subject: &PageHeader,
    report: &CodeReport,
    dependencies: &[Dependency],
) -> String {
    let listing = Listing::new(report, dependencies, &subject.path);
    let section = DependencySection::new(&listing, dependencies);
    let title = match subject.part.as_str() {
        "" => subject.project.clone(),
        part => format!("{}/{part}", subject.project),
    };
    let parts = [
        header(
            subject,
            &report.totals,
            &report.findings_by_severity(),
            section.in_cycles(),
        ),
        "<main>\n".to_owned(),
        section.html(),
        modules::html(&listing),
        findings::html(&report.findings),
        "</main>\n".to_owned(),
    ];
    format!(
        "<!doctype html>\n<html lang=\"en\">\n<head>\n<meta charset=\"utf-8\">\n\
         {GENERATOR}{version}\">\n\
         <meta name=\"viewport\" content=\"width=device-width, initial-scale=1\">\n\
         <meta name=\"color-scheme\" content=\"light dark\">\n\
         <meta http-equiv=\"Content-Security-Policy\" content=\"default-src 'none'; style-src 'unsafe-inline'\">\n\
         <title>{title} · code analysis</title>\n<style>\n{STYLE}</style>\n</head>\n<body>\n{body}\
         <footer><p>Written by Aiex {version}, {written}. Everything was read on this machine; this page loads nothing and sends nothing.</p></footer>\n\
         </body>\n</html>\n",
        version = env!("CARGO_PKG_VERSION"),
        title = escape(&title),
        written = escape(&subject.written),
        body = parts.concat(),
    )
}

fn header(
    subject: &PageHeader,
    totals: &Totals,
    findings: &[usize; 3],
    (in_cycles, drawn): (usize, usize),
) -> String {
    let part = match subject.part.as_str() {
        "" => String::new(),
        part => format!(" <span class=\"part\">{}</span>", escape(part)),
    };
    let [errors, warnings, hints] = *findings;
    let named = |count: usize, noun: &str, class: &str| {
        (count > 0).then(|| {
            format!(
                "<span class=\"{class}\">{}</span>",
                self::count(count, noun)
            )
        })
    };
    let kinds = [
        named(errors, "error", "error"),
        named(warnings, "warning", "warning"),
        named(hints, "hint", "hint"),
    ];
    let kinds: Vec<String> = kinds.into_iter().flatten().collect();
    let per_file = totals.lines.checked_div(totals.files as u64).unwrap_or(0);
    let lines = match totals.broken_files {
        0 => format!("about {} for each file", number(per_file)),
        broken => format!(
            "<span class=\"error\">{} do not parse</span>",
            number(broken as u64)
        ),
    };
    let per_module = totals.functions.checked_div(totals.modules).unwrap_or(0);
    let tiles = [
        (
            "Modules",
            totals.modules,
            format!("in {}", count(totals.files, "file")),
        ),
        (
            "Functions",
            totals.functions,
            format!("about {per_module} for each module"),
        ),
        ("Lines", totals.lines as usize, lines),
        (
            "In cycles",
            in_cycles,
            format!("of {}", count(drawn, "module")),
        ),
        ("Findings", totals.findings, kinds.join(" · ")),
    ];
    let tiles = tiles.map(|(name, value, more)| {
        format!(
            "<div><dt>{name}</dt><dd><strong>{}</strong><span>{more}</span></dd></div>\n",
            number(value as u64)
        )
    });
    format!(
        "<header>\n<h1>{}{part}</h1>\n<dl class=\"totals\">\n{}</dl>\n\
         <nav aria-label=\"Parts of this page\"><a href=\"#dependencies\">Dependencies</a> <a href=\"#modules\">Modules</a> <a href=\"#findings\">Findings</a></nav>\n</header>\n",
        escape(&subject.project),
        tiles.concat()
    )
}

impl CodeReport {
    /// Errors, warnings and hints.
    fn findings_by_severity(&self) -> [usize; 3] {
        [Severity::Error, Severity::Warning, Severity::Hint].map(|wanted| {
            self.findings
                .iter()
                .filter(|it| it.severity == wanted)
                .count()
        })
    }
}

#[cfg(test)]
mod tests;

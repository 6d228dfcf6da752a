//! The report for a person: totals, the modules worth a look, the findings by weight.

use super::{CodeReport, ModuleLine, Stats};
use crate::output::printable;
use crate::present::table::{bytes, table};
use crate::theme::Theme;
use aiex_analysis::findings::{Finding, Severity};
use aiex_analysis::metrics::ModuleMetrics;
use std::collections::BTreeSet;

/// Modules that are listed; the most complex come first.
const MODULES_SHOWN: usize = 40;
/// Findings that are listed; the most severe come first.
const FINDINGS_SHOWN: usize = 100;

/// Near copies among them, which come last: a grown project has dozens.
const COPIES_SHOWN: usize = 5;
/// Columns of the modules.
const HEADINGS: [&str; 8] = [
    "MODULE",
    "LINES",
    "FUNCTIONS",
    "COMPLEXITY",
    "DOCS",
    "SPECS",
    "USED BY/USES",
    "PLACE",
];

pub(super) fn whole(report: &CodeReport, theme: Theme) -> String {
    let mut parts = vec![totals(report)];
    if report.folders.is_empty() {
        parts.extend([
            modules(&report.modules, theme),
            findings(&report.findings, theme),
        ]);
    } else {
        parts.push(super::folders::text(&report.folders, theme));
    }
    parts.extend(report.stats.as_ref().map(stats));
    parts.join("\n\n")
}

pub(super) fn findings_only(report: &CodeReport, theme: Theme) -> String {
    let mut parts = vec![findings(&report.findings, theme)];
    parts.extend(report.stats.as_ref().map(stats));
    parts.join("\n\n")
}

fn totals(report: &CodeReport) -> String {
    let totals = &report.totals;
    let broken = match totals.broken_files {
        0 => String::new(),
        count => format!(", {count} do not parse"),
    };
    format!(
        "{} files ({}, {} lines{broken}): {} modules, {} functions, {} chunks, {} calls",
        totals.files,
        bytes(totals.size_bytes),
        totals.lines,
        totals.modules,
        totals.functions,
        totals.chunks,
        totals.calls,
    )
}

fn modules(modules: &[ModuleLine], theme: Theme) -> String {
    let mut order: Vec<&ModuleLine> = modules.iter().collect();
    order.sort_by(|a, b| {
        b.metrics
            .complexity()
            .cmp(&a.metrics.complexity())
            .then_with(|| a.metrics.module.cmp(&b.metrics.module))
    });
    let shown = order.iter().take(MODULES_SHOWN);
    let applications: BTreeSet<&str> = modules
        .iter()
        .filter_map(|line| line.application.as_deref())
        .collect();
    // In an umbrella it matters whose a module is.
    let mut text = if applications.len() > 1 {
        let application = |line: &ModuleLine| line.application.clone().unwrap_or_default();
        let rows: Vec<_> = shown
            .map(|line| after_first(figures(&line.metrics), application(line)))
            .collect();
        let headings = after_first(HEADINGS, "APPLICATION");
        table(headings, &rows, "no modules", theme)
    } else {
        let rows: Vec<_> = shown.map(|line| figures(&line.metrics)).collect();
        table(HEADINGS, &rows, "no modules", theme)
    };
    if order.len() > MODULES_SHOWN {
        let more = format!(
            "\n… {} more modules; --json lists all",
            order.len() - MODULES_SHOWN
        );
        text.push_str(&theme.faint(&more));
    }
    text
}

/// Puts a cell behind the first one.
fn after_first<T>([first, b, c, d, e, f, g, h]: [T; 8], second: T) -> [T; 9] {
    [first, second, b, c, d, e, f, g, h]
}

fn figures(module: &ModuleMetrics) -> [String; 8] {
    [
        module.module.clone(),
        module.lines.to_string(),
        module.functions.len().to_string(),
        module.complexity().to_string(),
        format!("{}/{}", module.public_documented, module.public),
        format!("{}/{}", module.public_with_spec, module.public),
        format!("{}/{}", module.fan_in, module.fan_out),
        format!("{}:{}", module.path, module.line),
    ]
}

fn findings(findings: &[Finding], theme: Theme) -> String {
    if findings.is_empty() {
        return "no findings".to_owned();
    }
    let mut order: Vec<&Finding> = findings.iter().collect();
    order.sort_by(|a, b| {
        b.severity
            .cmp(&a.severity)
            .then_with(|| (&a.path, a.line).cmp(&(&b.path, b.line)))
    });
    let mut copies = Vec::from_iter(order.extract_if(.., |it| it.rule == "similar_function"));
    let more_copies = copies.split_off(copies.len().min(COPIES_SHOWN)).len();
    order.extend(copies);
    let mut lines: Vec<String> = order
        .iter()
        .take(FINDINGS_SHOWN)
        .map(|finding| one(finding, theme))
        .collect();
    if order.len() > FINDINGS_SHOWN {
        lines.push(theme.faint(&format!(
            "… {} more findings; --json lists all",
            order.len() - FINDINGS_SHOWN
        )));
    }
    lines.extend((more_copies > 0).then(|| {
        theme.faint(&format!(
            "… {more_copies} more near copies; --json lists all"
        ))
    }));
    lines.join("\n")
}

fn one(finding: &Finding, theme: Theme) -> String {
    let label = match finding.severity {
        Severity::Error => theme.bad("error"),
        Severity::Warning => theme.warning("warning"),
        Severity::Hint => theme.place("hint"),
    };
    let place = theme.strong(&printable(&format!("{}:{}", finding.path, finding.line)));
    format!(
        "{place}: {label} {} [{}]\n    {}\n    {}",
        printable(&finding.message),
        finding.rule,
        theme.faint(&printable(&finding.reason)),
        theme.faint(&printable(&format!("do: {}", finding.fix))),
    )
}

fn stats(stats: &Stats) -> String {
    format!(
        "{} threads: analysis {:.1} ms ({:.1} MiB/s), parsing alone {:.1} ms ({:.1} MiB/s), ratio {:.2}; \
         graph {:.1} ms, metrics and findings {:.1} ms",
        stats.threads,
        stats.analysis_ms,
        stats.analysis_mib_per_s,
        stats.parse_ms,
        stats.parse_mib_per_s,
        stats.ratio,
        stats.graph_ms,
        stats.metrics_and_findings_ms,
    )
}

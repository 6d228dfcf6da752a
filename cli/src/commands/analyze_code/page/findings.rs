//! Findings by kind: why it matters and what to do once, then every place.

use crate::present::html_escape::{count, escape, number, prose};
use aiex_analysis::findings::{Finding, RULES, Severity};
use std::cmp::Reverse;
use std::collections::BTreeMap;

/// Places that are listed of one kind.
const PLACES_MAX: usize = 200;
/// Kinds with more places are closed at first.
const OPEN_MAX: usize = 12;

pub(super) fn html(findings: &[Finding]) -> String {
    let mut kinds: BTreeMap<&str, Vec<&Finding>> = BTreeMap::new();
    for finding in findings {
        kinds.entry(&finding.rule).or_default().push(finding);
    }
    let mut kinds: Vec<Vec<&Finding>> = kinds.into_values().collect();
    kinds.sort_by_key(|places| Reverse((places[0].severity, places.len())));
    let body = if kinds.is_empty() {
        "<p class=\"fine\">Nothing looks risky or needlessly complex.</p>\n".to_owned()
    } else {
        kinds.iter().map(|places| kind(places)).collect()
    };
    format!("<section id=\"findings\">\n<h2>Findings</h2>\n{body}</section>\n")
}

fn kind(findings: &[&Finding]) -> String {
    let first = findings[0];
    let rule = RULES.iter().find(|rule| rule.name == first.rule);
    let summary = rule.map_or(first.rule.as_str(), |rule| rule.summary);
    let (severity, open) = match first.severity {
        Severity::Error => ("error", true),
        Severity::Warning => ("warning", findings.len() <= OPEN_MAX),
        Severity::Hint => ("hint", false),
    };
    // What most places say is said once.
    let mut fixes: BTreeMap<&str, usize> = BTreeMap::new();
    findings
        .iter()
        .for_each(|it| *fixes.entry(&it.fix).or_default() += 1);
    let usual = fixes
        .iter()
        .max_by_key(|(fix, places)| (**places, Reverse(**fix)));
    let usual = usual.map_or("", |(fix, _)| *fix);
    let places = findings
        .iter()
        .take(PLACES_MAX)
        .map(|finding| place(finding, usual));
    let more = match findings.len().saturating_sub(PLACES_MAX) {
        0 => String::new(),
        more => format!(
            "<p class=\"note\">… {}; <code>aiex analyze code --findings --json</code> lists all.</p>\n",
            count(more, "more place")
        ),
    };
    format!(
        "<details class=\"kind\"{}>\n<summary><h3>{}</h3> <span class=\"mark {severity}\">{severity}</span> \
         <span class=\"many\">{}</span></summary>\n<p>{}.</p>\n<p><strong>Do:</strong> {}.</p>\n<ul>\n{}</ul>\n{more}</details>\n",
        if open { " open" } else { "" },
        prose(&sentence(summary)),
        number(findings.len() as u64),
        prose(&sentence(&first.reason)),
        prose(usual),
        places.collect::<String>(),
    )
}

fn place(finding: &Finding, usual: &str) -> String {
    let fix = match finding.fix.as_str() {
        fix if fix == usual => String::new(),
        fix => format!(" <span class=\"do\">do: {}</span>", prose(fix)),
    };
    format!(
        "<li><code>{}:{}</code> {}{fix}</li>\n",
        escape(&finding.path),
        finding.line,
        prose(&finding.message)
    )
}

/// With a capital letter, unless it begins with code.
fn sentence(text: &str) -> String {
    let word = text.split(' ').next().unwrap_or_default();
    let is_word = word.chars().all(|c| c.is_ascii_lowercase() || c == ',');
    let mut letters = text.chars();
    match letters.next().filter(|_| is_word) {
        Some(first) => first.to_uppercase().chain(letters).collect(),
        None => text.to_owned(),
    }
}

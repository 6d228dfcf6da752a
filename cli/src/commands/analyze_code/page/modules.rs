//! The table of modules, and one of tests.

use super::module_ranking::{Listing, ModuleRow, ROWS_MAX};
use crate::present::html_escape::{count, escape, number};
use std::fmt::Write as _;

const HEADINGS: [(&str, &str); 9] = [
    ("Module", ""),
    ("Findings", ""),
    ("Lines", ""),
    ("Functions", ""),
    ("Complexity", "Code paths through all its functions"),
    ("No doc", "Public functions without @doc"),
    ("No spec", "Public functions without @spec"),
    ("Used by", "Modules that call or use it, without tests"),
    ("Uses", "Modules that it calls or uses"),
];

pub(super) fn html(listing: &Listing<'_>) -> String {
    let shown = &listing.rows[..listing.rows.len().min(ROWS_MAX)];
    let tests = shown.partition_point(|row| !row.is_test);
    let mut text = "<section id=\"modules\">\n<h2>Modules</h2>\n".to_owned();
    if shown.is_empty() {
        text.push_str("<p class=\"fine\">No file defines a module.</p>\n");
    }
    if tests > 0 {
        text.push_str("<p>Those with errors and warnings come first, then the most complex. <span class=\"screen\">Open one to see what it uses.</span></p>\n");
        text.push_str(&table(&shown[..tests], 0, listing));
    }
    if tests < shown.len() {
        let _infallible = write!(
            text,
            "<details class=\"tests\"><summary>{} of tests</summary>\n{}</details>\n",
            count(shown.len() - tests, "module"),
            table(&shown[tests..], tests, listing)
        );
    }
    if shown.len() < listing.rows.len() {
        let more = count(listing.rows.len() - shown.len(), "more module");
        let _infallible = writeln!(
            text,
            "<p class=\"note\">… {more}; <code>aiex analyze code --json</code> lists all.</p>"
        );
    }
    text.push_str("</section>\n");
    text
}

fn table(rows: &[ModuleRow<'_>], first: usize, listing: &Listing<'_>) -> String {
    let headings = HEADINGS.map(|(name, title)| match title {
        "" => format!("<th scope=\"col\">{name}</th>"),
        title => format!("<th scope=\"col\"><abbr title=\"{title}\">{name}</abbr></th>"),
    });
    let most = rows
        .iter()
        .map(|row| row.metrics.complexity())
        .max()
        .unwrap_or(0)
        .max(1);
    let rows = rows.iter().enumerate();
    let rows = rows.map(|(number, it)| row(it, first + number, most, listing));
    format!(
        "<div class=\"scroll\" role=\"region\" aria-label=\"Table of modules\" tabindex=\"0\">\n<table>\n<thead><tr>{}</tr></thead>\n<tbody>\n{}</tbody>\n</table>\n</div>\n",
        headings.concat(),
        rows.collect::<String>()
    )
}

fn row(row: &ModuleRow<'_>, place: usize, most: u32, listing: &Listing<'_>) -> String {
    let metrics = row.metrics;
    let name = format!(
        "<code>{}</code><span class=\"place\">{}:{}</span>",
        escape(&metrics.module),
        escape(&metrics.path),
        metrics.line
    );
    let near = [("uses", &row.uses), ("used by", &row.used_by)];
    let near = near.into_iter().filter(|(_, modules)| !modules.is_empty());
    let near = near
        .map(|(how, modules)| format!("<p>{how} {}</p>", listing.links(modules.iter().copied())));
    let name = match near.collect::<String>().as_str() {
        "" => format!("<div class=\"name\">{name}</div>"),
        near => format!("<details><summary>{name}</summary>{near}</details>"),
    };
    let share = metrics.complexity() * 100 / most;
    let cells = [
        metrics.lines as usize,
        metrics.functions.len(),
        metrics.complexity() as usize,
        (metrics.public - metrics.public_documented) as usize,
        (metrics.public - metrics.public_with_spec) as usize,
        row.used_by.len(),
        row.uses.len(),
    ];
    let cells = cells
        .iter()
        .enumerate()
        .map(|(column, value)| match (column, value) {
            (2, _) => format!(
                "<td class=\"bar\" style=\"--share:{share}%\">{}</td>",
                number(*value as u64)
            ),
            (_, 0) => "<td class=\"none\">0</td>".to_owned(),
            _ => format!("<td>{}</td>", number(*value as u64)),
        });
    format!(
        "<tr id=\"m{place}\"><th scope=\"row\">{name}</th><td>{}</td>{}</tr>\n",
        findings(row.findings),
        cells.collect::<String>()
    )
}

/// Errors, warnings and hints as small marks.
fn findings(counts: [usize; 3]) -> String {
    let kinds = ["error", "warning", "hint"].into_iter().zip(counts);
    let marks = kinds.filter(|(_, found)| *found > 0).map(|(kind, found)| {
        format!(
            "<span class=\"mark {kind}\" title=\"{}\">{found}</span>",
            count(found, kind)
        )
    });
    marks.collect()
}

//! Cycles in words: who leads back to whom, and the line to look at first.

use super::module_ranking::Listing;
use crate::present::html_escape::{count, escape};
use aiex_analysis::dependencies::Dependency;

/// Cycles that are named; the shortest come first.
const NAMED_MAX: usize = 15;

/// Tells the cycles that so many modules make; each begins where its weakest arrow ends.
pub(super) fn html(
    cycles: &[Vec<&str>],
    modules: usize,
    listing: &Listing<'_>,
    dependencies: &[Dependency],
) -> String {
    if cycles.is_empty() {
        return "<p class=\"fine\">There are no dependency cycles.</p>\n".to_owned();
    }
    let named = cycles.iter().take(NAMED_MAX).map(|cycle| {
        let way = cycle
            .iter()
            .chain(cycle.first())
            .map(|module| listing.link(module));
        let way = way
            .collect::<Vec<_>>()
            .join(" <span class=\"to\">→</span> ");
        let closing = cycle.last().zip(cycle.first()).and_then(|(from, to)| {
            dependencies
                .iter()
                .find(|it| it.from == **from && it.to == **to)
        });
        let closing = closing.map_or_else(String::new, |closing| {
            format!(
                "<span class=\"place\">closed by {}: <code>{}:{}</code></span>",
                count(closing.lines as usize, "line"),
                escape(&closing.path),
                closing.line
            )
        });
        format!("<li>{way}{closing}</li>\n")
    });
    let named = named.collect::<String>();
    let more = match cycles.len().saturating_sub(NAMED_MAX) {
        0 => String::new(),
        more => format!(
            "<p class=\"note\">… and {} more.</p>\n",
            count(more, "cycle")
        ),
    };
    format!(
        "<h3>Cycles</h3>\n<p>{} are in dependency cycles. Such modules can only be understood, tested and changed together. These are their shortest cycles, each with the line where it is easiest to cut.</p>\n<ol class=\"cycles\">\n{named}</ol>\n{more}",
        count(modules, "module")
    )
}

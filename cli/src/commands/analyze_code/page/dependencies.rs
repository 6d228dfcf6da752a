//! The part about dependencies: the picture, how to read it, and the cycles.

use super::cycles;
use super::module_ranking::Listing;
use crate::present::html_escape::{count, escape};
use aiex_analysis::dependencies::Dependency;
use aiex_code_map::collapse_namespaces::{Namespace, between, groups};
use aiex_code_map::cycles::named;
use aiex_code_map::{Arrow, BOXES_MAX, Node, Picture, arrows_of};
use std::collections::BTreeSet;

/// Modules without arrows that are named.
const ALONE_MAX: usize = 60;

/// Modules without tests, and what they need.
#[derive(Debug)]
pub(super) struct DependencySection<'a> {
    listing: &'a Listing<'a>,
    dependencies: &'a [Dependency],
    /// Modules that have arrows, by name.
    names: Vec<&'a str>,
    arrows: Vec<Arrow>,
    /// Modules that have none.
    alone: Vec<&'a str>,
    cycles: Vec<Vec<&'a str>>,
}

impl<'a> DependencySection<'a> {
    pub(super) fn new(listing: &'a Listing<'a>, dependencies: &'a [Dependency]) -> Self {
        let is_shown = |name: &str| listing.row(name).is_some_and(|row| row.is_drawn);
        let shown = dependencies
            .iter()
            .filter(|it| is_shown(&it.from) && is_shown(&it.to));
        let (names, arrows) =
            arrows_of(shown.map(|it| (it.from.as_str(), it.to.as_str(), it.lines)));
        let cycles = named(names.len(), &arrows);
        let cycles = cycles
            .iter()
            .map(|cycle| cycle.iter().map(|it| names[*it]).collect());
        let alone = listing.rows.iter().filter(|row| row.is_drawn);
        let alone = alone.map(|row| row.metrics.module.as_str());
        let mut alone: Vec<&str> = alone
            .filter(|name| names.binary_search(name).is_err())
            .collect();
        alone.sort_unstable();
        alone.dedup();
        Self {
            cycles: cycles.collect(),
            listing,
            dependencies,
            names,
            arrows,
            alone,
        }
    }

    /// Modules that lead back to themselves, and all that could.
    pub(super) fn in_cycles(&self) -> (usize, usize) {
        let in_cycle = self.arrows.iter().filter(|arrow| arrow.in_cycle);
        let modules: BTreeSet<usize> = in_cycle.map(|arrow| arrow.from).collect();
        (modules.len(), self.names.len() + self.alone.len())
    }

    pub(super) fn html(&self) -> String {
        let body = if self.arrows.is_empty() {
            let text = match self.alone.len() {
                0 => {
                    "There are no modules to draw: tests, configuration and scripts without modules are left out."
                }
                1 => "There is one module, so nothing depends on anything.",
                _ => "No module calls or uses another one.",
            };
            format!("<p class=\"fine\">{text}</p>\n")
        } else {
            let (figure, members) = self.picture();
            let in_cycles = self.in_cycles().0;
            let cycles = cycles::html(&self.cycles, in_cycles, self.listing, self.dependencies);
            [figure, self.alone(), cycles, members].concat()
        };
        format!("<section id=\"dependencies\">\n<h2>Dependencies</h2>\n{body}</section>\n")
    }

    /// The figure, and what its joined boxes stand for.
    fn picture(&self) -> (String, String) {
        let groups = groups(&self.names, &self.arrows, BOXES_MAX);
        let arrows = between(&groups, &self.arrows);
        let nodes = groups.iter().enumerate().map(|(number, group)| {
            let count = group.members.len();
            let link = match group.members.as_slice() {
                [only] => self.listing.target(self.names[*only]),
                _ => format!("#g{number}"),
            };
            Node {
                name: group.name.clone(),
                joined: (count > 1).then_some(count),
                link,
            }
        });
        let nodes: Vec<Node> = nodes.collect();
        let picture = Picture::new(&nodes, &arrows);
        let joined = groups.len() < self.names.len();
        let mut notes = vec![
            "Each module is drawn above those it calls or uses; tests are excluded.".to_owned(),
            "<span class=\"screen\">Hover over one to highlight its dependencies, click for its metrics.</span>".to_owned(),
        ];
        if joined {
            notes.push(format!(
                "There are too many modules to draw, so they are grouped by namespace: {} in {}.",
                count(self.names.len(), "module"),
                count(groups.len(), "box").replace("boxs", "boxes")
            ));
        }
        if picture.left_out > 0 {
            notes.push(
                "An arrow is omitted where a longer path connects the same modules.".to_owned(),
            );
        }
        let members = if joined {
            self.members(&groups)
        } else {
            String::new()
        };
        let figure = format!(
            "<p>{}</p>\n<figure>\n<div class=\"scroll\" role=\"region\" aria-label=\"Picture of the dependencies\" tabindex=\"0\">\n{}</div>\n\
             <figcaption>{}</figcaption>\n</figure>\n",
            notes.join(" "),
            picture.svg(
                "Dependencies between modules",
                "Every box is a link to the module's row in the table below, which names what it uses and what uses it.",
            ),
            legend(&picture)
        );
        (figure, members)
    }

    /// What each joined box stands for.
    fn members(&self, groups: &[Namespace]) -> String {
        let joined = groups
            .iter()
            .enumerate()
            .filter(|(_, group)| group.members.len() > 1);
        let entries = joined.map(|(number, group)| {
            format!(
                "<details id=\"g{number}\"><summary><code>{}</code> {}</summary><p>{}</p></details>\n",
                escape(&group.name),
                count(group.members.len(), "module"),
                self.listing.links(group.members.iter().map(|it| self.names[*it]))
            )
        });
        format!(
            "<h3 class=\"groups-name\">Grouped modules</h3>\n<div class=\"groups\">\n{}</div>\n",
            entries.collect::<String>()
        )
    }

    fn alone(&self) -> String {
        if self.alone.is_empty() {
            return String::new();
        }
        let named = self
            .listing
            .links(self.alone.iter().take(ALONE_MAX).copied());
        let more = match self.alone.len().saturating_sub(ALONE_MAX) {
            0 => String::new(),
            more => format!(" and {more} more"),
        };
        format!(
            "<p class=\"note\">Not in the picture, because nothing connects them: {named}{more}.</p>\n"
        )
    }
}

/// What colours and frames mean, if they occur.
fn legend(picture: &Picture) -> String {
    let mut parts = vec!["<span><i class=\"key\"></i>calls or uses</span>"];
    if picture.has_cycles {
        parts.push("<span><i class=\"key cycle\"></i>part of a cycle</span>");
    }
    if picture.has_knots {
        parts.push("<span><i class=\"key knot\"></i>many cycles: all depend on each other</span>");
    }
    if picture.has_frames {
        parts.push("<span><i class=\"key frame\"></i>same connections</span>");
    }
    parts.concat()
}

//! What Ecto, Phoenix and Ash derive from the name of a module: folders, columns, parameters, helpers, views.
//!
//! Databases, browsers and dashboards know the derived names, so they stay: the old default is written out as an option.
//! Where that cannot be done the rename is refused, and the hint names the option.

mod ash;
mod associations;
mod default_views;
mod form_sites;
mod forms;
mod out_of_reach;
mod put_view;
mod repo;
mod routes;

use super::{Renames, WHAT};
use crate::error::Error;
use crate::refactor::module_references::last;
use crate::refactor::request::position;
use crate::refactor::{Splice, Warning};
use aiex_graph::CodeGraph;
use aiex_syntax::names::underscore;
use aiex_syntax::source_provider::SourceText;
use std::collections::BTreeMap;

/// The options to add, and what a person must see to.
#[derive(Default)]
pub(super) struct Kept {
    /// Insertions by path.
    pub(super) splices: BTreeMap<String, Vec<Splice>>,
    pub(super) warnings: Vec<Warning>,
}

/// One module that changes its name.
#[derive(Clone, Copy)]
struct Renamed<'a> {
    graph: &'a CodeGraph,
    sources: &'a dyn SourceText,
    all: &'a Renames,
    old: &'a str,
    new: &'a str,
}

/// Finds what keeps the derived names of all renamed modules.
///
/// # Errors
/// [`Error::Refused`] where a name cannot be kept, [`Error::BrokenFile`], [`Error::MissingSource`].
pub(super) fn keep(
    graph: &CodeGraph,
    sources: &dyn SourceText,
    renames: &Renames,
) -> Result<Kept, Error> {
    let mut kept = Kept::default();
    for (old, new) in renames.iter().filter(|(old, new)| old != new) {
        let renamed = Renamed {
            graph,
            sources,
            all: renames,
            old,
            new,
        };
        ash::keep(renamed, &mut kept)?;
        repo::keep(renamed, &mut kept)?;
        associations::keep(renamed, &mut kept)?;
        forms::keep(renamed, &mut kept)?;
        routes::keep(renamed, &mut kept)?;
        put_view::keep(renamed, &mut kept)?;
        default_views::check(renamed)?;
        kept.warnings.extend(out_of_reach::warning(renamed));
    }
    Ok(kept)
}

impl Kept {
    fn add(&mut self, path: &str, splice: Splice) {
        let splices = self.splices.entry(path.to_owned()).or_default();
        if !splices.contains(&splice) {
            splices.push(splice);
        }
    }
}

impl Renamed<'_> {
    /// The word that the old name gives, when the new one gives another.
    fn lost_word(&self) -> Option<String> {
        Some(word(self.old)).filter(|old| *old != word(self.new))
    }

    fn uses(&self, library: &str) -> bool {
        let used = self.graph.uses_of(self.old);
        used.iter().any(|it| it.module == library)
    }
}

/// `gift_card` of `Shop.GiftCard`.
fn word(module: &str) -> String {
    underscore(last(module))
}

/// A refusal at a byte of a file.
fn refuse((path, text, at): (&str, &str, usize), reason: String, hint: &'static str) -> Error {
    Error::Refused {
        what: WHAT,
        reason,
        place: format!("{path}:{}", position(text, at)),
        hint,
    }
}

//! The command that the module of a Mix task gives: `Mix.Tasks.Shop.Import` is run as `mix shop.import`.

use super::{Renames, TASKS, WHAT};
use crate::error::Error;
use crate::refactor::markdown_references::TextMention;
use crate::refactor::{Warning, Weight};
use aiex_graph::CodeGraph;
use aiex_syntax::names::underscore;
use aiex_syntax::splice::Splice;

/// Refuses a name under which `mix` would not find a task.
pub(super) fn check(graph: &CodeGraph, old: &str, new: &str) -> Result<(), Error> {
    if let Some((_, file)) = graph.module(old)
        && old.starts_with(TASKS)
        && !new.starts_with(TASKS)
    {
        return Err(Error::Refused {
            what: WHAT,
            reason: "`mix` finds its tasks by this name".to_owned(),
            place: format!("{}:1", file.path),
            hint: "choose a name that starts with Mix.Tasks; the mix command is renamed with it",
        });
    }
    Ok(())
}

/// A command before and after.
pub(super) struct RenamedTask {
    old: String,
    new: String,
}

/// What follows and what is left to a person.
#[derive(Default)]
pub(super) struct Followed {
    pub(super) splices: Vec<Splice>,
    pub(super) warnings: Vec<Warning>,
}

impl RenamedTask {
    /// The commands that change their name.
    pub(super) fn all(renames: &Renames) -> Vec<Self> {
        let command = |module: &str| {
            let task = module.strip_prefix(TASKS)?;
            Some(underscore(task).replace('/', "."))
        };
        let tasks = renames.iter().filter_map(|(old, new)| {
            let (old, new) = (command(old)?, command(new)?);
            (old != new).then_some(Self { old, new })
        });
        tasks.collect()
    }

    pub(super) fn stands_in(&self, text: &str) -> bool {
        self.places(text).next().is_some()
    }

    /// Tells where the task is defined that its users must follow.
    pub(super) fn announced(&self, path: &str, line: u32) -> Warning {
        let Self { old, new } = self;
        Warning {
            weight: Weight::Code,
            path: path.to_owned(),
            line,
            message: format!(
                "`mix {old}` becomes `mix {new}`; update scripts outside the project too"
            ),
        }
    }

    /// Follows the command where Mix reads it. Other places change with `in_texts`, or are told.
    pub(super) fn follow(&self, path: &str, text: &str, in_texts: bool) -> Followed {
        let mut out = Followed::default();
        for at in self.places(text) {
            let line_start = text[..at].rfind('\n').map_or(0, |end| end + 1);
            let before = &text[line_start..at];
            let is_word =
                before.ends_with('"') && (path.ends_with(".ex") || path.ends_with(".exs"));
            let is_read_by_mix = path.ends_with("mix.exs") || before.contains("Mix.Task.");
            if is_word && is_read_by_mix || in_texts && !is_word {
                let end = at + self.old.len();
                out.splices.push(Splice::new(at, end, self.new.as_str()));
                continue;
            }
            let (weight, hint) = if is_word {
                (Weight::Code, "")
            } else {
                (Weight::Text, "; pass --mentions to update it too")
            };
            out.warnings.push(Warning {
                weight,
                path: path.to_owned(),
                line: text[..at].matches('\n').count() as u32 + 1,
                message: format!("a text mentions `mix {}`{hint}", self.old),
            });
        }
        out
    }

    /// The places in a text that is no code.
    pub(super) fn in_document(&self, text: &str) -> Vec<TextMention> {
        let mentions = self.places(text).map(|at| TextMention {
            name: format!("`mix {}`", self.old),
            splice: Splice::new(at, at + self.old.len(), self.new.as_str()),
            is_full: true,
        });
        mentions.collect()
    }

    /// Where the command stands: at the start of a string, or behind `mix`.
    fn places<'a>(&'a self, text: &'a str) -> impl Iterator<Item = usize> {
        let goes_on = |c: char| c == '_' || c.is_alphanumeric();
        let found = text.match_indices(self.old.as_str());
        found.map(|(at, _)| at).filter(move |at| {
            let (before, after) = (&text[..*at], &text[at + self.old.len()..]);
            let mut next = after.chars();
            let ends = match next.next() {
                Some('.') => !next.next().is_some_and(goes_on),
                next => !next.is_some_and(goes_on),
            };
            ends && (before.ends_with('"') || before.ends_with("mix "))
        })
    }
}

//! Calls of a module that is known only at run time.

use super::super::escaping_modules::value_line;
use super::super::name_occurrences::{FunctionGroup, enclosing_module};
use super::Rename;
use super::family_index::FamilyIndex;
use crate::error::Error;
use aiex_graph::CodeGraph;
use aiex_reading::module_facts::FileAnalysis;

/// What a call of a module that is known only at run time chooses from.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Choice {
    /// Nothing else in the project has such a function: the call may well mean something outside.
    Unknown,
    /// Several modules, and all of them get the new name.
    Renamed,
    /// The function and others that keep the name: whatever the call is named, it fails for some.
    Divided,
}

pub(super) fn choice(
    graph: &CodeGraph,
    family: &[FunctionGroup],
    index: &FamilyIndex<'_>,
) -> Choice {
    let Some(first) = family.first() else {
        return Choice::Unknown;
    };
    let answers = |module: &str| {
        let mut arities = first.arity.0..=first.arity.1;
        arities.any(|arity| graph.function(module, &first.name, arity).is_some())
    };
    let others = graph
        .modules()
        .filter(|(module, _)| answers(&module.name) && !index.has(&module.name));
    match (family.len(), others.count()) {
        (2.., 0) => Choice::Renamed,
        (1, 1..) => Choice::Divided,
        _ => Choice::Unknown,
    }
}

impl Rename<'_> {
    /// A call of a module that is known only at run time.
    pub(super) fn dynamic(
        &mut self,
        file: &FileAnalysis,
        subject: &FunctionGroup,
        (start, end): (usize, usize),
        line: u32,
    ) -> Result<(), Error> {
        // A behaviour calls those who implement it.
        let declares = self.declares(file, start, subject);
        let around = enclosing_module(file, start);
        if around.is_some_and(|it| {
            if declares {
                self.index.has(it)
            } else {
                self.dispatches(file, it)
            }
        }) {
            self.splice(&file.path, start, end, self.new_name.to_owned());
            return Ok(());
        }
        if self.choice == Choice::Divided && !declares && self.may_hold(file, subject) {
            return Err(Error::RenameRefused {
                reference: subject.reference(),
                reason: "a function of this name is called on a module known only at run time, and other modules define it too".to_owned(),
                place: format!("{}:{line}", file.path),
            });
        }
        let mut message = format!(
            ".{} is called here on a module or map that is known only at run time",
            subject.name
        );
        if self.choice == Choice::Renamed && !declares {
            self.splice(&file.path, start, end, self.new_name.to_owned());
            message.push_str("; the call was renamed, since the function was renamed in all modules of the project");
        }
        self.warn(file, line, message);
        Ok(())
    }

    /// Whether a module calls the implementations of the renamed callback: its behaviour is named after the module, or the
    /// configuration gives one of them under a key that the file has.
    fn dispatches(&self, file: &FileAnalysis, around: &str) -> bool {
        let Some(behaviour) = self.index.behaviour() else {
            return false;
        };
        let text = self.sources.text(&file.path).unwrap_or_default();
        let mut settings = self
            .graph
            .files()
            .filter(|it| is_setting(&it.path))
            .filter_map(|it| self.sources.text(&it.path));
        behaviour.rsplit_once('.').is_some_and(|it| it.0 == around)
            || settings.any(|setting| {
                let words = Vec::from_iter(words(&setting));
                words.windows(2).any(|pair| {
                    (self.index.has(pair[1]) || self.doubles.mocks.contains(pair[1]))
                        && text.lines().any(|line| {
                            line.contains("_env") && self::words(line).any(|it| it == pair[0])
                        })
                })
            })
    }

    /// Whether the file has the subject's module as a value, by itself or from the configuration.
    fn may_hold(&self, file: &FileAnalysis, subject: &FunctionGroup) -> bool {
        let reads_settings = file
            .calls
            .iter()
            .any(|it| it.module.as_deref() == Some("Application"));
        let settings = self
            .graph
            .files()
            .filter(|it| reads_settings && is_setting(&it.path));
        settings.chain([file]).any(|it| {
            self.sources
                .text(&it.path)
                .is_some_and(|text| value_line(self.graph, it, &text, &subject.module).is_some())
        })
    }
}

fn is_setting(path: &str) -> bool {
    path.split('/')
        .any(|it| it == "config" || it == "test_helper.exs")
}

fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|c: char| !c.is_alphanumeric() && !"._".contains(c))
        .filter(|it| !it.is_empty())
}

//! Which of the test files that have to run can wait for the last verdict of a turn.
//!
//! Names and texts decide only that. Whether a file has to run, the test map decides.

use std::collections::{BTreeMap, BTreeSet, HashSet};

use aiex_reading::analyze_file;
use aiex_syntax::chunk::{ChunkKind, FunctionKind};

use crate::{
    FileChange,
    inputs::{Input, Inputs, SetUpPart},
    layout::Layout,
    mentions, mirrored_test, module_names,
    test_map::Outdated,
};

/// For the tests after an edit, when a later verdict runs the rest.
const EDIT_BUDGET_MS: u64 = 20_000;
/// Assumed for a file without a record.
const UNKNOWN_MS: u64 = 1_000;
/// So few files are not worth another verdict.
const UNDEFERRED_MAX: usize = 10;

/// How likely a file is to fail, the likeliest first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Suspicion {
    Due,
    Mirrors,
    RanAndNames,
    Ran,
    Names,
    RanOtherChanges,
    Unknown,
}

/// Paths are relative to the workspace.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct TestSelection {
    pub files: Vec<String>,
    /// Files left for the last verdict.
    pub deferred: usize,
    /// Why no file is left out.
    pub why_all: Option<String>,
    /// Of files that need not run again.
    pub old_failures: Vec<String>,
}

/// `due` files come first and never wait.
pub fn select(
    outdated: &BTreeMap<&str, Outdated<'_>>,
    changes: &[FileChange],
    due: &BTreeSet<&str>,
    may_defer: bool,
    text_of: impl Fn(&str) -> String,
) -> TestSelection {
    if !may_defer {
        return TestSelection {
            files: outdated.keys().map(ToString::to_string).collect(),
            ..TestSelection::default()
        };
    }
    let texts = changes
        .iter()
        .flat_map(|it| [&it.before, &it.after])
        .flatten();
    let modules = BTreeSet::from_iter(texts.flat_map(|it| module_names(it)));
    let changed = BTreeSet::from_iter(changes.iter().map(|it| it.path.as_str()));
    let mirrored = BTreeSet::from_iter(changed.iter().copied().filter_map(mirrored_test));
    let (mut selection, mut ranked) = (TestSelection::default(), Vec::new());
    for (&path, why) in outdated {
        let text = text_of(path);
        let names = modules.iter().any(|it| mentions(&text, it));
        let ran = why
            .changed
            .iter()
            .filter_map(|it| it.module())
            .any(|it| modules.contains(it));
        let suspicion = match (ran, names) {
            _ if due.contains(path) || changed.contains(path) => Suspicion::Due,
            _ if mirrored.contains(path) => Suspicion::Mirrors,
            (true, true) => Suspicion::RanAndNames,
            (true, false) => Suspicion::Ran,
            (false, true) => Suspicion::Names,
            _ if why.changed.is_empty() => Suspicion::Unknown,
            _ => Suspicion::RanOtherChanges,
        };
        ranked.push((suspicion, why.duration_ms.unwrap_or(UNKNOWN_MS), path));
    }
    ranked.sort_unstable();
    let are_few = ranked
        .iter()
        .filter(|it| it.0 == Suspicion::Unknown)
        .count()
        <= UNDEFERRED_MAX;
    let mut spent_ms = 0_u64;
    for (suspicion, duration_ms, path) in ranked {
        spent_ms = spent_ms.saturating_add(duration_ms);
        let fits = spent_ms <= EDIT_BUDGET_MS;
        let runs = match suspicion {
            Suspicion::Due | Suspicion::Mirrors => true,
            Suspicion::Unknown => fits && are_few,
            Suspicion::RanAndNames
            | Suspicion::Ran
            | Suspicion::Names
            | Suspicion::RanOtherChanges => fits || selection.files.is_empty(),
        };
        if runs {
            selection.files.push(path.to_owned());
        } else {
            selection.deferred += 1;
        }
    }
    selection
}

/// Why all test files are `outdated`; `changed` are the paths of the change.
pub fn why_all<'p>(
    outdated: &BTreeMap<&str, Outdated<'_>>,
    layout: &Layout,
    now: &Inputs,
    mut changed: impl Iterator<Item = &'p String>,
) -> String {
    if layout.why_plain.is_some() {
        return "nothing is recorded with this Elixir".to_owned();
    }
    if !layout.can_record {
        return "this Elixir or OTP cannot record what tests use; that needs OTP 27 or later"
            .to_owned();
    }
    let is_set_up = |path: &&String| layout.is_environment(path) || path.contains("config/");
    match outdated.values().find_map(|why| why.shared) {
        Some(Input::SetUp(SetUpPart::Configuration | SetUpPart::BuildFiles))
            if let Some(path) = changed.find(is_set_up) =>
        {
            format!("the set-up has changed, for example {path}")
        }
        Some(Input::SetUp(part)) => format!("the test map was recorded with {}", part.other()),
        Some(input) if outdated.values().any(|why| why.changed.contains(&input)) => format!(
            "{input} has changed, and the tests that ran beside or after its reader may have used its content"
        ),
        Some(input) => format!("{input} has changed, and all tests depend on it"),
        None if outdated.values().all(|why| why.duration_ms.is_none()) => {
            "none has a record in the test map yet".to_owned()
        }
        None if outdated.values().all(|why| why.is_unchanged) => {
            "their records have expired, or were contradicted by a failure".to_owned()
        }
        None if let Some(module) = opaque_in_all(outdated, now) => format!(
            "{module} has changed, and the test map cannot record its functions: it has @on_load, is inlined as a whole or has no debug info"
        ),
        None if let Some(input) = changed_in_all(outdated) => {
            format!("{input} has changed, and every test file has used it")
        }
        None => "none has passed with the present code in a fresh VM".to_owned(),
    }
}

/// Returns a changed input that every one of the files has used itself.
fn changed_in_all<'m>(outdated: &BTreeMap<&str, Outdated<'m>>) -> Option<&'m Input> {
    let mut candidates = outdated.values().next()?.changed.iter().copied();
    candidates.find(|input| outdated.values().all(|why| why.changed.contains(input)))
}

/// A changed module that counts as a whole for every one of the files.
fn opaque_in_all<'m>(outdated: &BTreeMap<&str, Outdated<'m>>, now: &Inputs) -> Option<&'m Input> {
    let is_opaque = |input: &&Input| match input {
        Input::Module(name) => now.modules.get(name).is_some_and(|module| module.is_opaque),
        _ => false,
    };
    let of_first = outdated.values().next()?.changed.iter().copied();
    of_first
        .filter(is_opaque)
        .find(|module| outdated.values().all(|why| why.changed.contains(module)))
}

/// The changed functions and templates of a compiled project, each with whether it is among the `used` inputs.
pub fn changed_functions(
    changes: &[FileChange],
    now: &Inputs,
    used: &BTreeSet<&Input>,
) -> Vec<(String, bool)> {
    let mut found = Vec::new();
    for change in changes
        .iter()
        .filter(|it| it.path.ends_with(".ex") && it.before != it.after)
    {
        let [before, after] = [&change.before, &change.after]
            .map(|it| analyze_file(&change.path, it.as_deref().unwrap_or_default()).chunks);
        let old: HashSet<_> = before.iter().map(|it| (&it.id, &it.body_hash)).collect();
        for chunk in after
            .iter()
            .filter(|it| !old.contains(&(&it.id, &it.body_hash)))
        {
            let (module, name, arity) = (&chunk.module, &chunk.name, chunk.arity.1);
            let is_function = matches!(
                chunk.kind,
                ChunkKind::Function {
                    function: FunctionKind::Def | FunctionKind::Defp | FunctionKind::Defdelegate
                }
            );
            if is_function && now.function(module, name, arity).is_some() {
                let inputs = [
                    Input::Function(module.clone(), name.clone(), arity),
                    Input::Module(module.clone()),
                ];
                found.push((
                    format!("{module}.{name}/{arity}"),
                    inputs.iter().any(|it| used.contains(it)),
                ));
            }
        }
    }
    found.extend(changed_templates(changes, now, used));
    found
}

/// The compiler names the template that a function was made of, relative to its Mix project.
fn changed_templates(
    changes: &[FileChange],
    now: &Inputs,
    used: &BTreeSet<&Input>,
) -> BTreeMap<String, bool> {
    let changed = Vec::from_iter(changes.iter().filter(|change| {
        !change.path.ends_with(".ex") && change.after.is_some() && change.before != change.after
    }));
    let mut found = BTreeMap::new();
    for module in now.modules.values().filter(|_| !changed.is_empty()) {
        for function in &module.functions {
            let is_source = |change: &&&FileChange| {
                function
                    .file
                    .as_ref()
                    .is_some_and(|file| std::path::Path::new(&change.path).ends_with(file))
            };
            if let Some(change) = changed.iter().find(is_source) {
                let inputs = [
                    Input::Function(module.name.clone(), function.name.clone(), function.arity),
                    Input::Module(module.name.clone()),
                ];
                *found.entry(change.path.clone()).or_default() |=
                    inputs.iter().any(|input| used.contains(input));
            }
        }
    }
    found
}

/// Returns true for the name that Mix expects unless a project chooses another. Only Mix can say what is a test.
pub fn has_default_test_name(path: &str) -> bool {
    path.ends_with("_test.exs")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_likeliest_run_first_and_only_a_later_verdict_lets_others_wait() {
        let rate = Input::Function("Tax".into(), "rate".into(), 1);
        let ran = |ms| Outdated {
            changed: vec![&rate],
            shared: None,
            duration_ms: Some(ms),
            is_unchanged: false,
        };
        let unknown = Vec::from_iter((0..11).map(|it| it.to_string()));
        let mut outdated = BTreeMap::from([
            ("long", ran(30_000)),
            ("short", ran(5)),
            ("test/tax_test.exs", ran(900)),
            ("red", Outdated::default()),
        ]);
        outdated.extend(unknown.iter().map(|it| (it.as_str(), Outdated::default())));
        let changes = [FileChange {
            path: "lib/tax.ex".into(),
            before: None,
            after: Some("defmodule Tax do".into()),
        }];
        let [edit, last] = [true, false]
            .map(|it| select(&outdated, &changes, &["red"].into(), it, |_| String::new()));
        assert_eq!(edit.files, ["red", "test/tax_test.exs", "short"]);
        assert_eq!(edit.deferred, 12);
        assert_eq!((last.files.len(), last.deferred), (15, 0));
    }
}

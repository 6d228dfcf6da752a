//! Chooses the test files of one project that have to run: those without a passing record, and those that are due.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::Path,
};

use aiex_project::WorkspacePath;
use aiex_reading::analyze_file;
use aiex_syntax::chunk::ChunkKind;

use crate::{
    VerdictPurpose,
    attempt::Attempt,
    inputs::Input,
    selection::{TestSelection, select, why_all},
    suite::Suite,
};

/// Returns true if one of the paths that the person has named can concern this project's tests.
pub(super) fn is_concerned(attempt: &Attempt<'_>, project: &WorkspacePath) -> bool {
    let mut named = attempt.request.tests.paths.iter();

    // A source file may be used by other projects, but a test belongs to its own.
    named.any(|(path, lines)| {
        path.is_beneath(project)
            || lines.is_empty() && !is_directory(attempt, path) && !has_tests(attempt, path)
    })
}

/// Chooses the files. If the person has named tests, this also notes the paths that `mix test` has to be given.
pub(super) fn choose(attempt: &Attempt<'_>, suite: &mut Suite<'_>) -> TestSelection {
    if let Some(chosen) = &attempt.request.tests.project {
        suite
            .layout
            .tests
            .retain(|path| Path::new(path).starts_with(chosen.as_str()));
    }

    let suite = &*suite;
    let mut outdated = suite
        .map
        .outdated(&suite.layout.tests, &suite.now, attempt.is_warm());
    let mut old_failures = suite.map.old_failures(&suite.now);

    let (mut named_tests, sources) = sort_named_paths(attempt, suite);
    let users = users_of(attempt, suite, &sources);
    if !named_tests.is_empty() {
        // Mix runs nothing but the paths that it is given, so the tests of named sources have to be among them.
        if !sources.is_empty() {
            let affected = suite.layout.tests.iter();
            let affected = affected
                .filter(|path| users.contains(*path) || outdated.contains_key(path.as_str()));
            named_tests
                .extend(affected.flat_map(|path| crate::attempt::within(&suite.project, [path])));
        }
        attempt
            .named_tests
            .borrow_mut()
            .insert(suite.project.clone(), named_tests);

        return TestSelection {
            files: suite.layout.tests.iter().cloned().collect(),
            ..TestSelection::default()
        };
    }

    let are_all_outdated = outdated.len() == suite.layout.tests.len() && outdated.len() > 1;
    let why_all = (are_all_outdated && !attempt.request.runs_every_test()).then(|| {
        why_all(
            &outdated,
            &suite.layout,
            &suite.now,
            attempt.request.base.paths(),
        )
    });

    let red_files = attempt.runner.red_files();
    let mut due = BTreeSet::new();
    for path in &suite.layout.tests {
        let is_due = users.contains(path) || is_due(attempt, suite, path, &red_files);
        if is_due {
            due.insert(path.as_str());
        }

        let is_unexplained =
            red_files.contains_key(path) && !old_failures.contains_key(path.as_str());
        if is_due || is_unexplained {
            outdated.entry(path).or_default();
        }
    }

    let may_defer = attempt.purpose() == VerdictPurpose::Edit;
    old_failures.retain(|path, _| !outdated.contains_key(path));

    TestSelection {
        why_all,
        old_failures: old_failures.into_values().flatten().collect(),
        ..select(&outdated, &attempt.changes, &due, may_defer, |path| {
            attempt.text(path)
        })
    }
}

/// Returns true for a file that runs whatever its record says, and that cannot wait for a later verdict.
fn is_due(
    attempt: &Attempt<'_>,
    suite: &Suite<'_>,
    path: &str,
    red_files: &BTreeMap<String, bool>,
) -> bool {
    let has_failed_warm = attempt.failed_warm.iter().any(|label| {
        let file = label.split(": ").next();
        file.is_some_and(|file| suite.path_of(file) == path)
    });

    // A refactoring is not asked to repair what the session has broken, or what the request names.
    let is_owed = attempt.purpose() != VerdictPurpose::Refactoring
        && (attempt.must_pass(&WorkspacePath::root().child(path))
            || red_files.get(path) == Some(&true));

    attempt.request.runs_every_test() || has_failed_warm || is_owed
}

/// Splits the named paths into the words for `mix test` in this project, and the paths that are no tests.
fn sort_named_paths<'a>(
    attempt: &Attempt<'a>,
    suite: &Suite<'_>,
) -> (Vec<String>, Vec<&'a WorkspacePath>) {
    let (mut words, mut sources) = (Vec::new(), Vec::new());

    for (path, lines) in &attempt.request.tests.paths {
        let is_listed = suite
            .layout
            .tests
            .iter()
            .any(|test| Path::new(test).starts_with(path.as_str()));

        // Mix also runs named tests that lie outside of the project's `test_paths`.
        let is_test = is_listed || files_below(attempt, path).any(|file| has_tests(attempt, &file));

        if *path == suite.project {
            sources.push(path);
        } else if is_test {
            words.extend(
                path.is_beneath(&suite.project)
                    .then(|| format!("{}{lines}", path.relative_to(&suite.project))),
            );
        } else {
            sources.push(path);
        }
    }
    (words, sources)
}

/// Returns the test files whose records say that they have used one of these files, or a module in them.
fn users_of(
    attempt: &Attempt<'_>,
    suite: &Suite<'_>,
    sources: &[&WorkspacePath],
) -> BTreeSet<String> {
    if sources.is_empty() {
        return BTreeSet::new();
    }

    let files = Vec::from_iter(
        sources
            .iter()
            .flat_map(|source| files_below(attempt, source)),
    );
    let compiled = files.iter().filter(|file| file.as_str().ends_with(".ex"));
    let modules =
        compiled.flat_map(|file| analyze_file(file.as_str(), &attempt.text(file.as_str())).modules);
    let modules = BTreeSet::from_iter(modules.map(|module| module.name));

    let paths = BTreeSet::from_iter(files.iter().map(WorkspacePath::as_str));
    let users = suite.map.users(|input| match input {
        Input::File(path) => paths.contains(path.as_str()),
        other => other
            .module()
            .is_some_and(|module| modules.contains(module)),
    });

    let users = users
        .into_iter()
        .filter(|(_path, duration)| duration.is_some());
    users.map(|(path, _duration)| path.to_owned()).collect()
}

/// Returns the file at this path, or all the files in the directory at this path.
fn files_below(attempt: &Attempt<'_>, path: &WorkspacePath) -> impl Iterator<Item = WorkspacePath> {
    let all = attempt
        .files
        .keys()
        .flat_map(|file| WorkspacePath::parse(file));
    let itself = (!is_directory(attempt, path)).then(|| path.clone());

    all.filter(move |file| file != path && file.is_beneath(path))
        .chain(itself)
}

fn is_directory(attempt: &Attempt<'_>, path: &WorkspacePath) -> bool {
    attempt
        .runner
        .root()
        .location()
        .join(path.as_str())
        .is_dir()
}

/// Returns true for a script that defines tests.
fn has_tests(attempt: &Attempt<'_>, file: &WorkspacePath) -> bool {
    let path = file.as_str();
    if !path.ends_with(".exs") {
        return false;
    }

    let text = attempt.text(path);
    let mut chunks = analyze_file(path, &text).chunks.into_iter();
    text.contains("ExUnit.Case") || chunks.any(|chunk| matches!(chunk.kind, ChunkKind::Test { .. }))
}

//! Finds test files that define the same module.
//!
//! `mix test` loads such files at the same time. It then either does not compile, or replaces the tests of one file by
//! those of the other. Each file passes by itself, so neither may be left out when the other one runs.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
};

use aiex_reading::analyze_file;

use crate::{attempt::Attempt, module_names, selection::TestSelection, suite::Suite};

/// A module that two test files of one Mix project define.
pub(super) struct Namesake {
    module: String,
    files: [String; 2],
    /// The change has added one of the two definitions.
    pub(super) is_new: bool,
}

impl fmt::Display for Namesake {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self {
            module,
            files: [first, second],
            ..
        } = self;

        write!(
            out,
            "{first} and {second} both define the module {module}, so mix test either does not compile or loses the tests of one file; rename one of them"
        )
    }
}

/// Adds the files to the selection that share a module with a selected file, and returns those modules.
pub(super) fn add_to(
    attempt: &Attempt<'_>,
    suite: &Suite<'_>,
    selection: &mut TestSelection,
) -> Vec<Namesake> {
    // Files that the person names are the only ones that Mix loads.
    if selection.files.is_empty() || attempt.named_tests.borrow().contains_key(&suite.project) {
        return Vec::new();
    }

    // The names as they are written find the candidates quickly. The parser then tells nested modules apart.
    let mut files_by_name: BTreeMap<String, Vec<&String>> = BTreeMap::new();
    for path in &suite.layout.tests {
        for name in module_names(&attempt.text(path)) {
            files_by_name.entry(name).or_default().push(path);
        }
    }
    let shared = files_by_name.into_values().filter(|files| files.len() > 1);
    let shared = shared.filter(|files| files.iter().any(|path| selection.files.contains(path)));

    let projects = attempt.runner.mix_projects();
    let mut files_by_module: BTreeMap<_, Vec<&String>> = BTreeMap::new();
    for path in BTreeSet::from_iter(shared.flatten()) {
        for module in defined_modules(path, &attempt.text(path)) {
            files_by_module
                .entry((projects.of_file(path), module))
                .or_default()
                .push(path);
        }
    }

    let mut namesakes = Vec::new();
    for ((_project, module), files) in files_by_module {
        let [first, second, ..] = files[..] else {
            continue;
        };

        namesakes.push(Namesake {
            is_new: files
                .iter()
                .any(|path| is_newly_defined(attempt, path, &module)),
            files: [first.clone(), second.clone()],
            module,
        });

        // Deferred files run in the last check, which then comes here again.
        if selection.deferred == 0 {
            let missing = Vec::from_iter(
                files
                    .into_iter()
                    .filter(|path| !selection.files.contains(path)),
            );
            selection.files.extend(missing.into_iter().cloned());
        }
    }
    namesakes
}

fn is_newly_defined(attempt: &Attempt<'_>, path: &str, module: &str) -> bool {
    // The module is not new in a file that was only moved.
    let paired = aiex_contract::pair_moves(attempt.changes.clone());
    let change = paired.values().find(|change| change.path == path);

    change.is_some_and(|change| {
        !defined_modules(path, change.before.as_deref().unwrap_or_default()).contains(module)
    })
}

fn defined_modules(path: &str, text: &str) -> BTreeSet<String> {
    let modules = analyze_file(path, text).modules.into_iter();
    modules.map(|module| module.name).collect()
}

//! The warnings that a change brought. Those of each compiled tree are stored under that tree.

use std::{fs, path::PathBuf};

use aiex_checkpoints::Overlay;
use aiex_project::{WorkspacePath, listing::names};
use aiex_verify::{
    mentions, module_names,
    warnings::{self, CompilerWarning, new_since},
};

use super::{
    super::super::create_private,
    compile::{Compiled, Extent, StepResult, Stopped},
    verifier::Verifier,
};
use crate::{FileChange, access_log::AccessLog};

const DIRECTORY: &str = "tree-warnings";
/// The oldest go first. Losing one costs a compile of the base, no more.
const TREES_MAX: usize = 200;

impl Verifier<'_> {
    /// Fails when the modules speak against the change, or it brought what fails at run time; otherwise lists its other
    /// new warnings.
    pub(super) fn judge(
        &self,
        project: &WorkspacePath,
        compiled: Compiled,

        trail: &mut AccessLog,
    ) -> StepResult<String> {
        if !compiled.against.is_empty() {
            return Err(Stopped::Failed(warnings::list(&compiled.against)));
        }
        let found = compiled.warnings;
        if !compiled.is_partial {
            self.keep_warnings(project, &Overlay::new(), &found);
        }
        let is_strict = |it: &CompilerWarning| {
            compiled
                .strict
                .iter()
                .any(|root| PathBuf::from(&it.file).starts_with(root))
        };
        let is_changed = |warning: &CompilerWarning| {
            self.changes
                .iter()
                .any(|change| change.path == warning.file)
        };
        let must_know = found
            .iter()
            .any(|warning| warning.breaks() || is_strict(warning) || is_changed(warning));
        let new = self.not_in_base(project, &found, must_know, trail);
        let (breaking, others): (Vec<_>, Vec<_>) =
            new.into_iter().partition(CompilerWarning::breaks);
        if !breaking.is_empty() {
            let list = warnings::list(&breaking);
            return Err(Stopped::Failed(leaves(&list)));
        }
        let told = match others.len() {
            0 => String::new(),
            _ if others.iter().any(is_strict) => {
                let list = warnings::list(&others);
                let why = "the project treats warnings as errors, and the change adds:";
                return Err(Stopped::Failed(format!("{why}\n{list}")));
            }
            1 => format!("1 new warning:\n{}", warnings::list(&others)),
            number => format!("{number} new warnings:\n{}", warnings::list(&others)),
        };
        Ok(with_doubts(told, &compiled.doubts))
    }

    /// Without `must_know`, only what is stored is compared: compiling the base costs time.
    fn not_in_base(
        &self,
        project: &WorkspacePath,
        found: &[CompilerWarning],
        must_know: bool,
        trail: &mut AccessLog,
    ) -> Vec<CompilerWarning> {
        let base = &self.requested.base;
        let mut of_tree = |tree: &Overlay| {
            if tree.is_empty() {
                Some(found.to_vec())
            } else {
                self.warnings_of(project, tree, must_know, trail)
            }
        };
        let mut known = Vec::from_iter(base.without_work.iter().filter_map(&mut of_tree));
        let of_sides = Vec::from_iter(base.sides.iter().filter_map(of_tree));
        known.extend((!of_sides.is_empty()).then(|| of_sides.concat()));
        if known.is_empty() {
            return about_the_change(
                if must_know {
                    found.to_vec()
                } else {
                    Vec::new()
                },
                &self.changes,
            );
        }
        let new = Vec::from_iter(known.iter().flat_map(|before| new_since(before, found)));
        found
            .iter()
            .filter(|warning| new.contains(warning))
            .cloned()
            .collect()
    }

    /// `None` when the tree does not compile.
    fn warnings_of(
        &self,
        project: &WorkspacePath,
        tree: &Overlay,
        may_compile: bool,
        trail: &mut AccessLog,
    ) -> Option<Vec<CompilerWarning>> {
        let file = self
            .tools
            .config
            .state_dir
            .join(DIRECTORY)
            .join(self.key_of(project, tree));
        if let Ok(lines) = fs::read_to_string(file) {
            return Some(warnings::read(
                &lines,
                self.tools.workspace.project().location(),
            ));
        }
        let copy = may_compile.then(|| self.tools.copy_before(tree))?.ok()?;
        let before = self
            .compile(project, Extent::Whole, Some(&copy), trail)
            .ok()?;
        self.keep_warnings(project, tree, &before.warnings);
        Some(before.warnings)
    }

    fn keep_warnings(&self, project: &WorkspacePath, tree: &Overlay, found: &[CompilerWarning]) {
        let directory = self.tools.config.state_dir.join(DIRECTORY);
        // after a save, they may be those of another tree
        if !self.is_tree_steady() || create_private(&directory).is_err() {
            return;
        }
        let mut files = Vec::from_iter(
            names(&directory)
                .into_iter()
                .map(|name| directory.join(name)),
        );
        files.sort_by_cached_key(|file| file.metadata().and_then(|file| file.modified()).ok());
        for file in files.iter().rev().skip(TREES_MAX) {
            fs::remove_file(file).ok();
        }
        aiex_atomic_file::replace(
            &directory.join(self.key_of(project, tree)),
            warnings::write(found).as_bytes(),
        )
        .ok();
    }
}

/// Introduces warnings of what fails at run time.
pub(super) fn leaves(list: &str) -> String {
    format!("the change leaves code that will fail at run time:\n{list}")
}

fn with_doubts(told: String, doubts: &[CompilerWarning]) -> String {
    if doubts.is_empty() {
        return told;
    }
    format!("check manually:\n{}\n{told}", warnings::list(doubts))
        .trim_end()
        .to_owned()
}

/// Those in a changed file or about a changed module: all that can be told without a comparison.
fn about_the_change(
    mut found: Vec<CompilerWarning>,
    changes: &[FileChange],
) -> Vec<CompilerWarning> {
    let texts = changes
        .iter()
        .flat_map(|change| [&change.before, &change.after]);
    let modules: Vec<String> = texts
        .flatten()
        .flat_map(|text| module_names(text))
        .collect();
    found.retain(|it| {
        changes.iter().any(|change| change.path == it.file)
            || modules.iter().any(|module| mentions(&it.message, module))
    });
    found
}

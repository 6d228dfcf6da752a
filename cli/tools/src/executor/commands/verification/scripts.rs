//! Adds to a refactoring's verdict the scripts that still have the old name.

use aiex_project::{WalkFilter, WorkspacePath, walk};
use aiex_verify::{scripts, warnings};

use super::verifier::Verifier;
use crate::Verdict;

/// Lines of scripts that a verdict lists; the rest is counted.
const USES_MAX: usize = 10;

impl Verifier<'_> {
    pub(super) fn with_scripts(&self, claim: &[String], verdict: &mut Verdict) {
        let removed = scripts::removed_names(claim);
        if removed.is_empty() || verdict.has_failed() {
            return;
        }
        let Some(step) = verdict.steps.iter_mut().find(|it| it.name == "parse") else {
            return;
        };
        let root = self.tools.workspace.project();
        let found = walk(root, &WorkspacePath::root(), WalkFilter::Sources).ok();
        let mut uses = Vec::new();
        for path in found.iter().flat_map(|it| &it.files) {
            if scripts::is_script(path.as_str())
                && let Ok(file) = root.read_text(path)
            {
                uses.extend(scripts::uses(path.as_str(), &file.content, &removed));
            }
        }
        let more = uses.split_off(uses.len().min(USES_MAX)).len();
        let mut lines = Vec::from_iter((!uses.is_empty()).then(|| warnings::list(&uses)));
        lines.extend((more > 0).then(|| format!("and {more} more lines")));
        if found.is_none_or(|it| it.truncated) {
            lines.push("not all scripts could be searched for the old name".to_owned());
        }
        if !lines.is_empty() {
            let told = format!("{}\ncheck manually:\n{}", step.detail, lines.join("\n"));
            told.trim_start().clone_into(&mut step.detail);
        }
    }
}

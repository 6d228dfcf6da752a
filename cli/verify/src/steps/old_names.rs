//! Adds to a refactoring's verdict the lines of scripts that still have the old name.

use aiex_contract::Verdict;
use aiex_project::{Root, WalkFilter, WorkspacePath, walk};

use crate::{scripts, warnings};

/// A verdict lists at most this many lines of scripts. The others are counted.
const USES_MAX: usize = 10;

pub(crate) fn list_in_scripts(root: &Root, claim: &[String], verdict: &mut Verdict) {
    let removed = scripts::removed_names(claim);
    if removed.is_empty() || verdict.has_failed() {
        return;
    }
    let Some(step) = verdict.steps.iter_mut().find(|step| step.name == "parse") else {
        return;
    };

    let found = walk(root, &WorkspacePath::root(), WalkFilter::Sources).ok();
    let mut uses = Vec::new();
    for path in found.iter().flat_map(|found| &found.files) {
        if scripts::is_script(path.as_str())
            && let Ok(file) = root.read_text(path)
        {
            uses.extend(scripts::uses(path.as_str(), &file.content, &removed));
        }
    }

    let more = uses.split_off(uses.len().min(USES_MAX)).len();
    let mut lines = Vec::from_iter((!uses.is_empty()).then(|| warnings::list(&uses)));
    if more > 0 {
        lines.push(format!("and {more} more lines"));
    }
    if found.is_none_or(|found| found.truncated) {
        lines.push("not all scripts could be searched for the old name".to_owned());
    }

    if !lines.is_empty() {
        let detail = format!("{}\ncheck manually:\n{}", step.detail, lines.join("\n"));
        detail.trim_start().clone_into(&mut step.detail);
    }
}

//! Gives a model the rules of a directory together with the first file of it that it reads or changes in a turn.

use std::{collections::BTreeSet, path::Path};

use aiex_contract::RULE_FILE_NAMES;
use aiex_project::WorkspacePath;
use aiex_sandbox::output_sanitizing::clip;

use super::Executor;
use crate::{ToolOutcome, ToolStatus, access_log::AccessLog};

const RULES_BYTES_MAX: usize = 12 << 10;
/// Further ones come with a later call.
const FILES_MAX: usize = 4;
/// Their rules are for those who work on them.
const OF_OTHERS: [&str; 3] = ["deps", "node_modules", "_build"];

impl Executor {
    pub(super) fn add_folder_rules(&self, outcome: &mut ToolOutcome) {
        if outcome.status != ToolStatus::Ok
            || !self.memory().is_free_request
            || aiex_contract::image_of(&outcome.output).is_some()
        {
            return;
        }
        let read = outcome
            .accesses
            .iter()
            .filter(|it| it.operation == "read" && it.decision == "allowed");
        let paths = read
            .map(|it| &it.path)
            .filter(|it| !it.split('/').any(|name| OF_OTHERS.contains(&name)));
        self.memory().shown_rules.extend(paths.clone().cloned());
        let folders = BTreeSet::from_iter(paths.flat_map(|it| Path::new(it).ancestors().skip(1)));
        let folders = folders
            .into_iter()
            .filter_map(|it| WorkspacePath::parse(it.to_str().filter(|it| !it.is_empty())?).ok());
        let rules = folders.flat_map(|folder| {
            let mut found = Vec::from_iter(
                RULE_FILE_NAMES
                    .iter()
                    .map(|it| folder.child(it))
                    .filter_map(|path| {
                        Some((
                            self.workspace.project().read_text(&path).ok()?.content,
                            path,
                        ))
                    }),
            );
            found.dedup_by(|a, b| a.0 == b.0);
            found
        });
        let mut trail = AccessLog::default();
        for (text, path) in rules
            .filter(|(_, path)| self.memory().shown_rules.insert(path.to_string()))
            .take(FILES_MAX)
        {
            trail.allowed("read", path.as_str(), text.len() as u64);
            outcome.output += &shown(path.as_str(), text.trim());
        }
        outcome.accesses.extend(trail.into_records());
    }
}

/// The rules as the model gets them, with a remark if they are cut.
fn shown(path: &str, text: &str) -> String {
    let clipped = clip(text.to_owned(), RULES_BYTES_MAX);
    let rules = format!("\n<rules path=\"{path}\">\n{clipped}\n</rules>\n");
    if text.len() <= RULES_BYTES_MAX {
        return rules;
    }
    let kib = RULES_BYTES_MAX >> 10;
    format!(
        "{rules}[{path} is over {kib} KiB, so its middle is left out; read the file for the rest]\n"
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rules_that_are_cut_say_so() {
        let of_size = |bytes| shown("web/AGENTS.md", &"x".repeat(bytes));
        assert!(of_size(RULES_BYTES_MAX).ends_with("x\n</rules>\n"));
        assert!(of_size(RULES_BYTES_MAX + 1).contains("[web/AGENTS.md is over 12 KiB"));
    }
}

//! What a model should know of this machine when a turn begins. It names no file: no policy has been applied yet.

use aiex_tool_calls::{GitQuery, ReadGit};

use super::super::Executor;
use crate::{Grant, access_log::AccessLog};

/// What Git keeps in its directory while each is under way.
const OPERATIONS: [(&str, &str); 5] = [
    ("rebase-merge", "rebase"),
    ("rebase-apply", "rebase"),
    ("MERGE_HEAD", "merge"),
    ("CHERRY_PICK_HEAD", "cherry-pick"),
    ("REVERT_HEAD", "revert"),
];

impl Executor {
    /// Git's state, the Elixir that runs, and the grants. What cannot be found out is left out.
    #[must_use]
    pub fn situation(&self) -> String {
        let status = self.git().read_git(
            &ReadGit {
                command: GitQuery::Status,
                revision: None,
                path: None,
            },
            &mut AccessLog::default(),
        );
        let mut said = Vec::from_iter(status.ok().as_deref().and_then(git_state));
        let directories = self.git_directories();
        let operation = OPERATIONS
            .iter()
            .find(|(file, _)| directories.iter().take(2).any(|it| it.join(file).exists()));
        said.extend(operation.map(|(_, name)| format!("A {name} is in progress.")));
        said.extend(
            self.toolchain()
                .ok()
                .and_then(|it| it.elixir_version())
                .map(|it| format!("Elixir {it} runs here.")),
        );
        let granted = Vec::from_iter(
            self.grants()
                .granted
                .iter()
                .filter(|it| {
                    !matches!(
                        it,
                        Grant::Prefix(_) | Grant::Hook(_) | Grant::File(_) | Grant::Skip(_)
                    )
                })
                .map(Grant::to_string),
        );
        said.extend(
            (!granted.is_empty())
                .then(|| format!("Granted to tests and commands: {}.", granted.join(", "))),
        );
        said.join(" ")
    }
}

fn git_state(status: &str) -> Option<String> {
    let (branch, files) = status.strip_prefix("## ")?.split_once('\n')?;
    let codes = files
        .lines()
        .filter(|it| it.get(2..3) == Some(" ") && !it.starts_with('['))
        .filter_map(|it| it.get(..2));
    let conflicts = codes
        .clone()
        .filter(|it| it.contains('U') || ["AA", "DD"].contains(it))
        .count();
    Some(match (codes.count(), conflicts) {
        (0, _) => format!("Git: {branch}, no uncommitted change."),
        (changes, 0) => format!("Git: {branch}; uncommitted changes: {changes}."),
        (changes, _) => {
            format!("Git: {branch}; uncommitted changes: {changes}, with conflicts: {conflicts}.")
        }
    })
}

#[cfg(test)]
mod tests {
    #[test]
    fn files_are_counted_and_not_named() {
        assert_eq!(
            super::git_state("## main\nUU a\n?? b\n[a remark]\n").unwrap(),
            "Git: main; uncommitted changes: 2, with conflicts: 1."
        );
    }
}

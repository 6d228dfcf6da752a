//! A command that runs as the person: with their environment, and without a sandbox or a terminal.

use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
};

use aiex_sandbox::{Finished, Job};
use aiex_tool_calls::RunCommand;

use super::super::Executor;
use crate::{Policy, error::Result, git_words::has};

/// Nobody could type into an editor, a pager or a prompt.
const UNATTENDED: [(&str, &str); 8] = [
    ("GIT_EDITOR", "true"),
    ("GIT_SEQUENCE_EDITOR", "true"),
    ("GIT_PAGER", "cat"),
    ("PAGER", "cat"),
    ("GIT_TERMINAL_PROMPT", "0"),
    ("GH_PROMPT_DISABLED", "1"),
    ("TERM", "dumb"),
    ("NO_COLOR", "1"),
];
/// They name the chat's terminal, or the repository of a hook that started us.
const NOT_PASSED: &str = "GPG_TTY GIT_DIR GIT_WORK_TREE GIT_INDEX_FILE";
const SECRET_WORDS: [&str; 4] = ["KEY", "TOKEN", "SECRET", "PASS"];
/// Shorter values, such as `postgres`, are ordinary words.
const SECRET_BYTES_MIN: usize = 12;
const PROMPT_FAILURES: [&str; 5] = [
    "terminal prompts disabled",
    "failed to sign",
    "passphrase",
    "Permission denied (publickey",
    "Host key verification",
];

impl Executor {
    pub(super) fn run_outside(&self, wanted: &RunCommand, name: &str) -> Result<Finished> {
        let root = &self.config.project_root;
        let mut env = self.config.variables.clone();
        env.retain(|name, _| !has(NOT_PASSED, name));
        env.extend(UNATTENDED.map(|(name, value)| (name.to_owned(), value.to_owned())));
        env.insert("PATH".to_owned(), self.search_path().with_last(root).text());
        env.extend(
            self.session_record()
                .map(|it| ("SCRATCH".to_owned(), it.scratch().display().to_string())),
        );
        env.extend(wanted.env.clone());
        let job = Job {
            program: PathBuf::from(&wanted.argv[0]),
            arguments: wanted.argv[1..].to_vec(),
            directory: root.clone(),
            env: env.into_iter().collect(),
            time_limit: self
                .config
                .policy
                .command_limit(wanted.timeout_ms, Policy::COMMAND_MAX),
            is_command: true,
            ..Job::default()
        };
        (self.progress)(name);
        let secrets = secrets(&self.config.variables);
        let redacted = |text: &str| {
            secrets.iter().fold(text.to_owned(), |text, secret| {
                text.replace(secret, "[redacted]")
            })
        };
        let mut finished = self.sandbox().run_outside(&job, &|lines| {
            self.tell_output(name, &job, &redacted(lines));
        })?;
        finished.stdout = redacted(&finished.stdout);
        if !finished.succeeded()
            && PROMPT_FAILURES
                .iter()
                .any(|it| finished.stdout.contains(it))
        {
            finished.remark("a command cannot prompt here; the user needs ssh-agent, an unlocked gpg-agent or a Git credential helper");
        }
        Ok(finished)
    }
}

/// The values of variables and of Hex's settings whose names suggest secrets.
fn secrets(variables: &BTreeMap<String, String>) -> Vec<String> {
    let is_secret = |name: &str| {
        SECRET_WORDS
            .iter()
            .any(|it| name.to_uppercase().contains(it))
    };
    let named = variables.iter().filter(|(name, value)| {
        is_secret(name) && value.len() >= SECRET_BYTES_MIN && !Path::new(value).exists()
    });
    let mut found = Vec::from_iter(named.map(|it| it.1.clone()));
    for file in super::hex_keys::files(variables) {
        let text = std::fs::read_to_string(file).unwrap_or_default();
        for (at, _) in text.match_indices("<<\"") {
            let key = text[..at]
                .rsplit(|it: char| !it.is_alphanumeric() && it != '_')
                .find(|it| !it.is_empty());
            found.extend(
                text[at + 3..]
                    .split('"')
                    .next()
                    .filter(|it| it.len() >= SECRET_BYTES_MIN / 2 && key.is_some_and(is_secret))
                    .map(str::to_owned),
            );
        }
    }
    found
}

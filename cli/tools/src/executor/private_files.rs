//! What is kept from the model without a policy: the files of a deny list, and ignored files whose names suggest secrets.
//!
//! The project's own code still reads them when it is verified or started by Mix, as many applications load `.env`.

use aiex_contract::wildcard_matches;
use aiex_project::{WalkFilter, WorkspacePath, walk};
use aiex_project_files::Directory;
use aiex_tool_calls::{Access, Tool};
use aiex_verify::obstacles::{GrantStanding, HostMachine};

use super::Executor;
use crate::{
    Attendance, Grant, ToolCall,
    error::{Error, Result},
};

const SECRET_NAMES: &str = ".env .env.* *.env .envrc .envrc.* .netrc .npmrc .pgpass *.pem *.key *.p12 *.secret.exs secrets.* id_rsa id_ecdsa id_ed25519 credentials.json hex.config";

/// By its name alone.
#[must_use]
pub fn may_hold_secrets(name: &str) -> bool {
    let name = name.to_lowercase();
    !name.ends_with(".ex")
        && SECRET_NAMES
            .split(' ')
            .any(|it| wildcard_matches(it, &name))
}

impl Executor {
    /// True when a call may have to wait for the person.
    #[must_use]
    pub fn may_ask(&self, call: &ToolCall) -> bool {
        !self.secrets_named_by(call).is_empty()
    }

    /// Fails for a call that a deny list names, or that would show a secret file without the person's yes.
    pub(super) fn check_private(&self, call: &ToolCall) -> Result<()> {
        if let Some(explanation) = self
            .config
            .policy
            .deny_list
            .refusal(&call.name, &call.arguments)
        {
            return Err(Error::Blocked {
                said: format!("this call is {explanation}"),
            });
        }
        let has_own_test = matches!(Tool::of(call), Ok(Tool::RunTests(it)) if !it.content.is_empty())
            && self.memory().is_free_request;
        if (has_own_test || call.name == aiex_tool_calls::Evaluate::NAME)
            && !self.can_hide_private_files()
        {
            return Err(Error::Blocked { said: "this sandbox cannot hide the project's private files from this code; aiex doctor shows the user how to get one that can".to_owned() });
        }
        for path in self.secrets_named_by(call) {
            self.with_deny_list(Vec::new())
                .rules
                .check_read(&self.config.project_root.join(&path))?;
            let grant = Grant::File(path.clone());
            if self.standing(&grant) != GrantStanding::Open || !self.is_granted_on_offer(&[grant]) {
                return Err(Error::Blocked {
                    said: format!(
                        "`{path}` is ignored by Git and may hold secrets; the user can allow it with: aiex create grant file {path}"
                    ),
                });
            }
        }
        Ok(())
    }

    /// Of the deny list, or of `permissions.ask`.
    pub(super) fn has_denied_file(&self, with_ignored: bool) -> bool {
        let policy = &self.config.policy;
        let rules = [
            &policy.deny_list.unreadable[..],
            &policy.ask_list.unreadable,
        ]
        .concat();
        !rules.is_empty()
            && self.files(with_ignored).is_none_or(|all| {
                all.iter()
                    .any(|path| rules.iter().any(|rule| rule.covers(path.as_str())))
            })
    }

    /// Where the sandbox hides no files, a command beside private files needs a yes.
    pub(super) fn can_hide_private_files(&self) -> bool {
        self.sandbox().tier().can_hide_files()
            || !self.has_denied_file(true)
                && self.secret_files().is_empty()
                && !self.has_private_history()
    }

    /// Says what looked empty or missing to a job that names it or has failed.
    pub(super) fn remarks_on_hidden(&self, line: &str, has_failed: bool) -> Vec<String> {
        let closed = |path: &str| {
            self.rules
                .check_read(&self.config.project_root.join(path))
                .err()
        };
        let words = line.split([' ', '"', '\'']).filter(|word| !word.is_empty());
        let named = words.filter_map(|word| closed(word.trim_start_matches("./")));
        let mut remarks =
            Vec::from_iter(named.map(|error| format!("it looks empty or missing here; {error}")));
        if !has_failed || !remarks.is_empty() || !self.sandbox().tier().can_hide_files() {
            return remarks;
        }
        let files = (!self.rules.restrictions.unreadable.is_empty()).then(|| self.files(true));
        let files = files.flatten().unwrap_or_default();
        let mut hidden = Vec::from_iter(
            files
                .iter()
                .map(WorkspacePath::as_str)
                .filter(|path| closed(path).is_some()),
        );
        hidden.splice(..0, self.hides_history().then_some(".git"));
        if !hidden.is_empty() {
            remarks.push(format!(
                "private files are hidden here, which may be why it failed: {}",
                aiex_checkpoints::named(&hidden)
            ));
        }
        remarks
    }

    /// The hidden files that the project's configuration names, and that the person could grant.
    pub(super) fn secrets_of_configuration(&self, project: &WorkspacePath) -> Vec<Grant> {
        let texts = [
            "mix.exs",
            "config/config.exs",
            "config/test.exs",
            "config/runtime.exs",
            "test/test_helper.exs",
        ]
        .map(|name| {
            self.workspace
                .project()
                .text_or_empty(project.child(name).as_str())
        });
        let without_secrets = self.under(&Default::default());
        let is_loaded = |path: &String| {
            let name = path.rsplit('/').next().unwrap_or(path);
            texts.iter().any(|text| text.contains(name))
                && without_secrets
                    .with_deny_list(Vec::new())
                    .rules
                    .check_read(&self.config.project_root.join(path))
                    .is_ok()
        };
        let grants = self
            .secret_files()
            .into_iter()
            .filter(is_loaded)
            .map(Grant::File);
        grants
            .filter(|grant| self.standing(grant) == GrantStanding::Open)
            .collect()
    }

    /// An edit that does not apply quotes its file; under `--yes` it has been agreed to.
    fn secrets_named_by(&self, call: &ToolCall) -> Vec<String> {
        let is_asked =
            self.config.policy.attendance == Attendance::Asked && self.memory().is_free_request;
        let named = Tool::of(call)
            .into_iter()
            .flat_map(|tool| match tool {
                Tool::SearchText(search) => Vec::from_iter(search.path.map(Access::Read)),
                other => other.accesses(),
            })
            .filter_map(|access| match access {
                Access::Read(path) => Some(path),
                Access::Write(path) => is_asked.then_some(path),
                Access::Delete(_) | Access::Command(_) => None,
            });
        // an absolute path has lost its first slash
        let places = named
            .flat_map(|it| {
                [
                    self.workspace.place(&it),
                    self.workspace.place(&format!("/{it}")),
                ]
            })
            .flatten();
        let mut found = Vec::from_iter(
            places
                .map(|it| it.path)
                .filter(|it| self.is_secret(it))
                .map(|it| it.to_string()),
        );
        found.dedup();
        found
    }

    /// A search that starts in an ignored directory enters it.
    pub(super) fn secrets_below(&self, call: &ToolCall) -> Vec<String> {
        let Ok(Tool::SearchText(aiex_tool_calls::SearchText {
            path: Some(start), ..
        })) = Tool::of(call)
        else {
            return Vec::new();
        };
        let found = self
            .workspace
            .place(&start)
            .and_then(|it| walk(it.root, &it.path, WalkFilter::Sources))
            .unwrap_or_default();
        found
            .files
            .iter()
            .filter(|it| self.is_secret(it))
            .map(ToString::to_string)
            .collect()
    }

    /// Where not all files can be listed, every name that suggests secrets counts.
    pub(super) fn secret_files(&self) -> Vec<String> {
        match self.files(true) {
            Some(all) => all
                .iter()
                .filter(|it| self.is_secret(it))
                .map(ToString::to_string)
                .collect(),
            None => SECRET_NAMES.split(' ').map(str::to_owned).collect(),
        }
    }

    /// Without what is fetched or built. `None` when the list is incomplete.
    pub(super) fn files(&self, with_ignored: bool) -> Option<Vec<WorkspacePath>> {
        let root = self.workspace.project();
        let walked = |start: &WorkspacePath| {
            walk(root, start, WalkFilter::Sources)
                .ok()
                .filter(|it| !it.truncated)
        };
        let mut found = walked(&WorkspacePath::root())?;
        while with_ignored && let Some(path) = found.ignored.pop() {
            let is_open = root.open_directory(&path).is_ok();
            let inside = if is_open {
                walked(&path)?
            } else {
                Default::default()
            };
            found.ignored.extend(inside.ignored);
            found.files.extend(inside.files.into_iter().chain([path]));
        }
        Some(found.files)
    }

    pub(super) fn is_secret(&self, path: &WorkspacePath) -> bool {
        let root = &self.config.project_root;
        path.split_last().is_some_and(|(_, name)| {
            let is_ignored = || !Directory::top(root).has_path(path.as_str().as_ref());
            let was_ignored = || {
                self.config.policy.worker.is_none()
                    && !Directory::top(root).tracks(path.as_str().as_ref())
                    && self
                        .session_record()
                        .is_some_and(|record| record.has_changed_ignore_rules())
            };
            may_hold_secrets(name)
                && !path.as_str().starts_with("deps/")
                && root.join(path.as_str()).is_file()
                && (is_ignored() || was_ignored())
                && self.standing(&Grant::File(path.to_string())) != GrantStanding::Granted
        })
    }
}

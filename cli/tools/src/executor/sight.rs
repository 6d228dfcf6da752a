//! Decides what the jobs of a call may see of private files and of Git's history, for every tool.
//!
//! The answer becomes the call's rules, which `restricted.rs` turns into mounts for each job.

use std::sync::Arc;

use aiex_contract::{Need, PathRule};
use aiex_project::{FileRules, mixfile};
use aiex_sandbox::{Access, Job, Mount};
use aiex_tool_calls::{Effect, RunCommand, Tool, git_words, is_filter};

use super::Executor;
use crate::ToolCall;

/// They run no more of the project than a verdict does.
const VERDICT_TASKS: &str = "test compile format";

/// From the most to the least. The policy's rules hold for all.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Sight {
    /// A verdict, or Git without a file's content. Applications load `.env`, and Git would record a masked file as empty.
    Everything,
    /// The project's own Mix tasks.
    AllFiles,
    /// What somebody agreed to: all but the deny list.
    Approved,
    /// One of our reading tools. They ask before they open a file with secrets.
    Reader,
    /// The model's own code, which nobody is asked about.
    Unasked,
}

impl Executor {
    /// The executor for one call.
    pub(super) fn guarded_for(&self, call: &ToolCall) -> Self {
        let Ok(tool) = Tool::of(call) else {
            return self.clone();
        };
        let sight = self.sight_of(&tool);
        let mut guarded = match sight {
            Sight::Everything => return self.clone(),
            Sight::AllFiles => self.clone(),
            Sight::Approved => self.with_deny_list(Vec::new()),
            Sight::Reader => self
                .with_deny_list(self.secrets_below(call))
                .with_ask_list(),
            Sight::Unasked => self.with_deny_list(self.secret_files()).with_ask_list(),
        };
        let runs_git = matches!(&tool, Tool::RunCommand(command) if command.parts().iter().any(|words| words[0] == "git"));
        let is_needed_by_mix =
            sight != Sight::Unasked && !runs_git && mixfile::runs_git(&self.top_mixfile());
        Arc::make_mut(&mut guarded.rules).guards_history = !is_needed_by_mix;
        guarded
    }

    /// The executor for a hook or an MCP server. A `read` rule of the policy closes Git's history to them as to a command.
    pub(super) fn guarded_for_extension(&self, starts_mix: bool) -> Self {
        let mut guarded = self.clone();
        if self.rules.closes_history {
            let is_needed_by_mix = starts_mix && mixfile::runs_git(&self.top_mixfile());
            Arc::make_mut(&mut guarded.rules).guards_history = !is_needed_by_mix;
        }
        guarded
    }

    fn sight_of(&self, tool: &Tool) -> Sight {
        match tool {
            Tool::RunCommand(command) => self.sight_of_command(command),
            Tool::RunTests(test) if !test.content.is_empty() && self.memory().is_free_request => {
                Sight::Unasked
            }
            Tool::Evaluate(_) => Sight::Unasked,
            Tool::Commit(_) => Sight::Approved,
            other if other.effect() == Effect::Read => Sight::Reader,
            _ => Sight::Everything,
        }
    }

    fn sight_of_command(&self, command: &RunCommand) -> Sight {
        let is_unasked = self
            .prepared
            .as_ref()
            .is_some_and(|prepared| prepared.is_unasked());
        let is_mix = |words: &Vec<String>| {
            matches!(&words[..], [mix, _, ..] if mix == "mix") || is_filter(words)
        };
        let writes_git = self.approved().needs.contains(&Need::Git);
        if !self.rules.are_binding
            && (is_git_without_content(command) || writes_git && self.has_private_history())
        {
            Sight::Everything
        } else if self.runs_read_only(command) {
            Sight::Unasked
        } else if runs_only_verdict_tasks(command)
            || !is_unasked && command.commands().iter().all(is_mix)
        {
            Sight::AllFiles
        } else if is_unasked {
            Sight::Unasked
        } else {
            Sight::Approved
        }
    }

    pub(super) fn with_deny_list(&self, secrets: Vec<String>) -> Self {
        let list = &self.config.policy.deny_list;
        let explanation =
            "not granted: the name suggests secrets; read_file asks the user".to_owned();
        let secrets = (!secrets.is_empty()).then(|| PathRule {
            paths: secrets,
            except: Vec::new(),
            explanation,
        });
        self.with_rules(
            list.unreadable.iter().cloned().chain(secrets),
            &list.unwritable,
        )
    }

    /// A call that was asked about for that list is not under it.
    fn with_ask_list(self) -> Self {
        if self
            .prepared
            .as_ref()
            .is_some_and(|prepared| !prepared.cautions.is_empty())
        {
            return self;
        }
        let list = &self.config.policy.ask_list;
        self.with_rules(list.unreadable.iter().cloned(), &list.unwritable)
    }

    pub(super) fn with_rules(
        &self,
        unreadable: impl Iterator<Item = PathRule>,
        unwritable: &[PathRule],
    ) -> Self {
        let mut rules = FileRules::clone(&self.rules);
        rules.restrictions.unreadable.extend(unreadable);
        rules.restrictions.unwritable.extend_from_slice(unwritable);
        let rules = Arc::new(rules);
        Self {
            workspace: self.workspace.under(&rules),
            rules,
            ..self.clone()
        }
    }

    /// Returns true if a command that may write Git's directory could show a committed private file.
    pub(super) fn may_show_private_history(&self, wanted: &RunCommand) -> bool {
        !is_git_without_content(wanted) && self.has_private_history()
    }

    pub(super) fn hides_history(&self) -> bool {
        self.rules.guards_history
            && (self.rules.closes_history
                || self.sandbox().tier().can_hide_files() && self.has_private_history())
    }

    /// True when a commit or the index may hold a file of the deny list, also one that was removed long ago.
    pub(super) fn has_private_history(&self) -> bool {
        let policy = &self.config.policy;
        let rules = policy
            .deny_list
            .unreadable
            .iter()
            .chain(&policy.ask_list.unreadable);
        let patterns = Vec::from_iter(rules.flat_map(|rule| &rule.paths).map(String::as_str));
        let directories = self.git_directories();
        let Some(git) = directories.first().filter(|_| !patterns.is_empty()) else {
            return false;
        };
        // the entries about the rest of the repository are not known here
        if git.parent() != Some(&self.config.project_root) || self.has_denied_file(false) {
            return true;
        }
        let known = self.memory().has_private_history;
        let found = known.unwrap_or_else(|| {
            self.under(&Default::default())
                .git()
                .has_ever_had(&patterns)
        });
        *self.memory().has_private_history.insert(found)
    }

    pub(super) fn take_history_from(&self, job: &mut Job) {
        let mut directories = self.git_directories();
        directories.extend(aiex_project::git::borrowed_objects(&directories));
        let is_history = |mount: &Mount| {
            directories
                .iter()
                .any(|git| git.is_dir() && mount.to.starts_with(git))
        };
        job.mounts.retain(|mount| !is_history(mount));
        let is_lent = |git: &std::path::Path| {
            job.mounts
                .iter()
                .any(|mount| mount.from == mount.to && git.starts_with(&mount.to))
        };
        let covers = Vec::from_iter(
            directories
                .iter()
                .filter(|git| git.is_dir() && is_lent(git))
                .map(|git| Mount::same(git, Access::Hidden)),
        );
        job.mounts.extend(covers);
    }
}

/// Returns true for a command that runs nothing but the Mix tasks of a verdict, perhaps piped into `tail`.
pub(super) fn runs_only_verdict_tasks(command: &RunCommand) -> bool {
    let is_verdict_task = |words: &[String]| matches!(words, [mix, task, ..] if mix == "mix" && git_words::has(VERDICT_TASKS, task));
    let commands = command.commands();
    command.env.is_empty()
        && commands
            .iter()
            .all(|words| is_verdict_task(words) || is_filter(words))
}

/// Git that shows names and messages, perhaps piped into `head`.
pub(super) fn is_git_without_content(command: &RunCommand) -> bool {
    let commands = command.commands();
    let is_git =
        |words: &Vec<String>| words[0] == "git" && git_words::shows_no_content(&words[1..]);
    command.env.is_empty()
        && commands.iter().any(is_git)
        && commands
            .iter()
            .all(|words| is_git(words) || is_filter(words))
}

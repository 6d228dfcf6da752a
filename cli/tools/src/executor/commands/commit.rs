//! `commit`: Git in the sandbox, which may write to its own directories and to nothing else.
//!
//! The plan holds the id of the tree, so exactly what was shown is committed.

use aiex_contract::{PlannedCommit, PlannedEffect};
use aiex_tool_calls::Commit;

use super::{
    super::{Executor, outcome_builder::OutcomeBuilder},
    exchange::Exchange,
    read_git::output_of,
};
use crate::{
    ToolOutcome,
    access_log::AccessLog,
    error::{Error, Result},
    git_query,
    ledger::{CallKey, Intent},
    sandbox::{Access, Finished, Job, Mount},
};
use aiex_verification::output_sanitizing::clip;

const SCRIPT: &str = include_str!("commit.sh");
const DIFF_BYTES_MAX: usize = 1 << 20;
const EXIT_OUTDATED: i32 = 90;
const YOURSELF: &str = "the user must run git commit in a terminal";
/// The script's exit codes from 91 on: cause and remedy.
const REFUSALS: [(&str, &str); 6] = [
    (
        "a merge, rebase, cherry-pick or revert is in progress",
        YOURSELF,
    ),
    ("this is not a valid Git branch name", "choose another name"),
    (
        "the branch exists already",
        "choose a new name, or leave `branch` out",
    ),
    (
        "there is no change",
        "read_git with `status` shows the changes",
    ),
    (
        "a file needs a filter such as Git LFS or git-crypt, which does not run in the sandbox",
        "leave it out with `paths`",
    ),
    ("the checkout is sparse", YOURSELF),
];
/// Those of the person's settings that a commit depends on.
const SETTINGS: &str = r"^(user\.(name|email)|commit\.gpgsign|core\.autocrlf)$";
/// Variables that say where those are.
const PLACES: [&str; 3] = ["HOME", "XDG_CONFIG_HOME", "GIT_CONFIG_GLOBAL"];

/// Git with the person's settings.
pub(super) struct PersonalGit {
    pub(super) job: Job,
    /// `NAME <EMAIL>`.
    author: Option<String>,
    signs: bool,
}

impl Executor {
    pub(in crate::executor) fn plan_commit(&self, wanted: &Commit) -> Result<PlannedCommit> {
        self.plan_commit_with(wanted, &self.personal_git()?)
    }

    pub(in crate::executor) fn commit(
        &self,
        wanted: &Commit,
        key: &CallKey,
    ) -> Result<ToolOutcome> {
        let mut trail = AccessLog::default();
        match self.make_commit(wanted, key) {
            Ok(told) => {
                trail.allowed_with("execute", "git commit", self.tier_note(), 0);
                Ok(OutcomeBuilder::ok(told, trail))
            }
            Err(Error::Outdated) => Err(Error::Outdated),
            Err(error) => {
                trail.refused("execute", "git commit", &error);
                Ok(OutcomeBuilder::error(&error, trail))
            }
        }
    }

    fn plan_commit_with(&self, wanted: &Commit, git: &PersonalGit) -> Result<PlannedCommit> {
        let refusal = |reason: &str, remedy| {
            Err(Error::Uncommitted {
                reason: reason.to_owned(),
                remedy,
            })
        };
        if wanted.message.is_some() && git.signs {
            return refusal(
                "commit.gpgsign is on, and the sandbox has no signing key",
                YOURSELF,
            );
        }
        if wanted.message.is_some() && git.author.is_none() {
            return refusal(
                "Git has no user.name or user.email",
                "the user must set both with git config --global",
            );
        }
        let (finished, exchange) = self.run_commit_script(git.job.clone(), wanted, None)?;
        check(finished)?;
        let text = |name| exchange.text(name).unwrap_or_default();
        let state = text("state");
        let mut parts = state.splitn(4, ':').map(str::to_owned);
        let mut next = || parts.next().unwrap_or_default();
        Ok(PlannedCommit {
            parent: next(),
            tree: next(),
            is_new_branch: !next().is_empty(),
            branch: next(),
            message: wanted.message.clone(),
            author: git.author.clone().unwrap_or_default(),
            files: text("files")
                .lines()
                .map(|it| it.replace('\t', " "))
                .collect(),
            diff: clip(text("diff"), DIFF_BYTES_MAX),
        })
    }

    fn make_commit(&self, wanted: &Commit, key: &CallKey) -> Result<String> {
        let mut git = self.personal_git()?;
        let plan = self.plan_commit_with(wanted, &git)?;
        let shown = self.prepared.as_ref().map(|it| &it.effect);
        if shown.is_some_and(|it| *it != PlannedEffect::Commit(plan.clone())) {
            return Err(Error::Outdated);
        }
        self.ledger
            .intend(key, &Intent::Command { repeatable: false })?;
        let directories = self.git_directories().into_iter().filter(|it| it.is_dir());
        git.job
            .mounts
            .extend(directories.map(|it| Mount::same(it, Access::Write)));
        let (finished, exchange) = self.run_commit_script(git.job, wanted, Some(&plan))?;
        let Some(id) = exchange.text("done") else {
            return check(finished).and(Err(Error::Cancelled));
        };
        let branch = if plan.branch.is_empty() {
            "a detached HEAD"
        } else {
            &plan.branch
        };
        let mut told = match &plan.message {
            Some(_) => format!(
                "committed {id:.12} on {branch}, without hooks\n{}\n",
                plan.files.join("\n")
            ),
            None => format!("switched to the new branch {branch}\n"),
        };
        if let Err(error) = check(finished) {
            told += &format!("The index was not updated; `git reset` does that. {error}\n");
        }
        Ok(told)
    }

    fn run_commit_script(
        &self,
        job: Job,
        wanted: &Commit,
        plan: Option<&PlannedCommit>,
    ) -> Result<(Finished, Exchange)> {
        let state = plan.map(|it| {
            let is_new = if it.is_new_branch { "new" } else { "" };
            format!("{}:{}:{is_new}:{}", it.parent, it.tree, it.branch)
        });
        let mode = if plan.is_some() { "make" } else { "plan" };
        let given = [
            Some(mode.to_owned()),
            wanted.branch.clone(),
            wanted.message.clone(),
            state,
        ];
        let mut words = Vec::from(given.map(Option::unwrap_or_default));
        let left_out = [self.closed_patterns(), self.own_directories_in_project()].concat();
        let mut paths = Vec::from_iter(wanted.paths.iter().map(|it| Some(it.as_str())));
        if paths.is_empty() {
            paths.push(None);
        }
        for (at, path) in paths.into_iter().enumerate() {
            let left_out = left_out.iter().filter(|_| at == 0).map(String::as_str);
            let specs = git_query::pathspecs(self.readable_in_git(path)?.as_str(), left_out);
            words.extend(specs.into_iter().skip(1));
        }
        self.run_git_script(job, SCRIPT, words)
    }

    /// Reading settings runs nothing, so that may see the machine; the job gets only their values.
    pub(super) fn personal_git(&self) -> Result<PersonalGit> {
        let mut job = self.git_job()?;
        let variable = |name: &str| self.config.variables.get(name).cloned();
        let mut reading = Job {
            sees_machine: true,
            mounts: Vec::new(),
            ..job.clone()
        };
        reading.env.retain(|(name, _)| name != "GIT_CONFIG_GLOBAL");
        reading.env.extend(
            PLACES
                .into_iter()
                .filter_map(|it| Some((it.to_owned(), variable(it)?))),
        );
        let listed = self
            .run_git(&reading, ["config", "--get-regexp", SETTINGS])?
            .stdout;
        let value = |key: &str| {
            let last = listed.lines().rev().find_map(|line| line.strip_prefix(key));
            last.map(|it| it.trim().to_owned())
        };
        let name = variable("GIT_AUTHOR_NAME").or_else(|| value("user.name"));
        let email = variable("GIT_AUTHOR_EMAIL").or_else(|| value("user.email"));
        let settings = [
            ("user.name", name.clone()),
            ("user.email", email.clone()),
            ("core.autocrlf", value("core.autocrlf")),
        ];
        for (key, value) in settings {
            if let Some(value) = value {
                git_query::add_setting(&mut job.env, key, value);
            }
        }
        let is_off = |it: &str| ["false", "no", "off", "0"].contains(&&*it.to_lowercase());
        Ok(PersonalGit {
            job,
            author: name
                .zip(email)
                .map(|(name, email)| format!("{name} <{email}>")),
            signs: value("commit.gpgsign").is_some_and(|it| !is_off(&it)),
        })
    }
}

fn check(finished: Finished) -> Result<()> {
    let known = finished
        .exit
        .and_then(|code| usize::try_from(code - EXIT_OUTDATED - 1).ok());
    let (reason, remedy) = match known.and_then(|at| REFUSALS.get(at)) {
        Some(refusal) => *refusal,
        None if finished.exit == Some(EXIT_OUTDATED) => (
            "the files changed after the commit was prepared",
            "try again",
        ),
        None => return output_of(finished).map(drop),
    };
    let reason = reason.to_owned();
    Err(Error::Uncommitted { reason, remedy })
}

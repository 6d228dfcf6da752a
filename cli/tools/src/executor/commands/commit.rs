//! `commit`: Git in the sandbox, which may write only its own directories; or, after a yes to that, the person's own.
//!
//! The plan holds the id of the tree, so exactly what was shown is committed.

use aiex_contract::{ExtraAccess, Need, PlannedCommit, PlannedEffect};
use aiex_project::ProjectError;
use aiex_project::git::query as git_query;
use aiex_sandbox::{Access, Finished, Job, Mount, output_sanitizing::clip};
use aiex_tool_calls::{Commit, RunCommand};

use super::{
    super::outcome_builder::OutcomeBuilder,
    changed_files::Sources,
    exchange::Exchange,
    outside_notes::OutsideNotes,
    read_git::{ProjectGit, output_of},
    unasked_commit::CommitChoice,
};
use crate::{
    Attendance, ToolOutcome,
    access_log::AccessLog,
    error::{Error, Result},
    git_setup::GitSetup,
    ledger::{CallKey, Intent},
};

const SCRIPT: &str = include_str!("commit.sh");
const DIFF_BYTES_MAX: usize = 1 << 20;
const EXIT_OUTDATED: i32 = 90;
const YOURSELF: &str = "use run_command with git add, then git commit or --continue";
const FILTERS: &str =
    "Git's filters will run; a filtered file that was only touched is listed, but not committed.";
const ONLY_STAGED: &str = "Only what is staged is committed; other changes are left.";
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
        "a staged file is outside of the project, or may not be read",
        "name `paths`",
    ),
    ("the checkout is sparse", YOURSELF),
];

/// Git with the person's settings.
pub(super) struct PersonalGit {
    pub(super) job: Job,
    /// `NAME <EMAIL>`.
    author: Option<String>,
    setup: Option<GitSetup>,
}

impl ProjectGit<'_> {
    pub(in crate::executor) fn plan_commit(
        &self,
        wanted: &Commit,
        only_own_files: bool,
    ) -> Result<CommitChoice> {
        self.choose_commit(wanted, &self.personal_git()?, only_own_files)
    }

    pub(in crate::executor) fn commit(
        &self,
        wanted: &Commit,
        key: &CallKey,
    ) -> Result<ToolOutcome> {
        let mut trail = AccessLog::default();
        // a hook may format files
        let before = self
            .tools
            .approved()
            .is_outside()
            .then(|| Sources::take(self.tools.workspace.project()));
        let made = self
            .tools
            .claim_needs(&mut trail)
            .and_then(|_| self.make_commit(wanted, key));
        let effects = before.map(|it| self.tools.effects_since(it, None));
        effects.iter().for_each(|it| it.record(&mut trail));
        let mut outcome = match made {
            Ok(told) => {
                trail.allowed_with("execute", "git commit", self.tools.tier_note(), 0);
                OutcomeBuilder::ok(told, trail)
            }
            Err(Error::Outdated) => return Err(Error::Outdated),
            // a hook's output is not for the audit log
            Err(error) if effects.is_some() => {
                trail.allowed_with("execute", "git commit", self.tools.tier_note(), 0);
                OutcomeBuilder::error(&error, trail)
            }
            Err(error) => {
                trail.refused("execute", "git commit", &error);
                OutcomeBuilder::error(&error, trail)
            }
        };
        if let Some(effects) = effects {
            outcome.output += &format!("\n{}", effects.summary());
            outcome.changes = effects.changes;
        }
        Ok(outcome)
    }

    /// The person's own `git commit` where it signs, filters or has hooks. Only hooks can be done without.
    fn commit_access(
        &self,
        wanted: &Commit,
        setup: &GitSetup,
        has_filters: bool,
    ) -> Result<ExtraAccess> {
        let mut access = ExtraAccess::default();
        let subcommands = Vec::from_iter(
            wanted
                .branch
                .iter()
                .map(|_| "switch")
                .chain(wanted.message.iter().map(|_| "commit")),
        );
        let hooks = Vec::from_iter(setup.hooks(&subcommands).iter().map(|it| it.0));
        let cause = (wanted.message.is_some() && setup.signs_with("commit"))
            .then_some("commit.gpgsign is on")
            .or(has_filters.then_some("a file needs a filter such as Git LFS or git-crypt"));
        match (cause, self.tools.check_need(&Need::Outside)) {
            (None, _) if hooks.is_empty() => {}
            (Some(cause), Err(error)) => {
                return Err(Error::Uncommitted {
                    reason: format!("{cause}, but {error}"),
                    remedy: "the user must commit, in the chat or in a terminal",
                });
            }
            (_, Ok(()))
                if cause.is_some() || self.tools.config.policy.attendance == Attendance::Asked =>
            {
                access.needs.push(Need::Outside);
                access.notes.extend(has_filters.then(|| FILTERS.to_owned()));
                OutsideNotes::new(self.tools, &mut access).of_git(setup, &subcommands, false);
            }
            _ => access
                .notes
                .push(format!("Git's hooks are skipped: {}.", hooks.join(", "))),
        }
        Ok(access)
    }

    /// Returns the plan, and the files that it commits by their paths in the project.
    pub(super) fn plan_commit_with(
        &self,
        wanted: &Commit,
        git: &PersonalGit,
    ) -> Result<(PlannedCommit, Vec<String>)> {
        let refusal = |reason: &str, remedy| {
            Err(Error::Uncommitted {
                reason: reason.to_owned(),
                remedy,
            })
        };
        let Some(setup) = &git.setup else {
            return refusal(
                "Git cannot read its settings",
                "the user can see why with git config --list",
            );
        };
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
        let mut access = self.commit_access(wanted, setup, exchange.text("filtered").is_some())?;
        access
            .notes
            .splice(..0, exchange.text("left").map(|_| ONLY_STAGED.to_owned()));
        let plan = PlannedCommit {
            access,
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
        };
        Ok((
            plan,
            [exchange.names("paths"), exchange.names("removed")].concat(),
        ))
    }

    fn make_commit(&self, wanted: &Commit, key: &CallKey) -> Result<String> {
        let mut git = self.personal_git()?;
        let only_own_files = self
            .tools
            .prepared
            .as_ref()
            .is_some_and(|prepared| prepared.is_for_auto_mode);
        let CommitChoice {
            arguments,
            plan,
            left_out,
            ..
        } = self.choose_commit(wanted, &git, only_own_files)?;
        let shown = self.tools.prepared.as_ref().map(|it| &it.effect);
        if shown.map_or(plan.access.is_outside(), |it| {
            *it != PlannedEffect::Commit(plan.clone())
        }) {
            return Err(Error::Outdated);
        }
        self.tools.ledger.intend(key, &Intent::command(false))?;
        let directories = self
            .tools
            .git_directories()
            .into_iter()
            .filter(|it| it.is_dir());
        git.job
            .mounts
            .extend(directories.map(|it| Mount::same(it, Access::Write)));
        let unasked = self.record_if_unasked(&plan)?;
        let ran = self.run_commit_script(git.job, &arguments, Some(&plan));
        if let Some(Err(error)) = unasked.map(|mut unasked| unasked.finish()) {
            let notice = format!("undo will not revert this commit: {error}");
            self.tools.memory().notices.push(notice);
        }

        let (finished, exchange) = ran?;
        report(&plan, left_out.as_deref(), finished, &exchange)
    }

    fn run_commit_script(
        &self,
        job: Job,
        wanted: &Commit,
        plan: Option<&PlannedCommit>,
    ) -> Result<(Finished, Exchange)> {
        // it was made without filters, and was compared just now
        let state = plan
            .filter(|it| !it.access.notes.iter().any(|it| it == FILTERS))
            .map(|it| {
                let is_new = if it.is_new_branch { "new" } else { "" };
                format!("{}:{}:{is_new}:{}", it.parent, it.tree, it.branch)
            });
        let is_own = plan.is_some_and(|it| it.access.is_outside());
        let mode = plan.map_or("plan", |_| if is_own { "own" } else { "make" });
        let given = [
            Some(mode.to_owned()),
            wanted.branch.clone(),
            wanted.message.clone(),
            state,
            wanted.paths.is_empty().then(|| "whole".to_owned()),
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
        if !is_own {
            return self.run_git_script(job, SCRIPT, words);
        }
        let exchange = Exchange::new(self.tools.sandbox().place())?;
        words.splice(
            ..0,
            ["sh", "-c", SCRIPT, "sh", &exchange.shown()].map(str::to_owned),
        );
        Ok((
            self.tools
                .run_outside(&RunCommand::of_words(words), "git commit")?,
            exchange,
        ))
    }

    /// The job gets only those of the person's settings that are plain values.
    pub(super) fn personal_git(&self) -> Result<PersonalGit> {
        let (mut job, setup) = (self.git_job()?, self.git_setup());
        for setting in setup.iter().flat_map(GitSetup::values) {
            git_query::add_setting(&mut job.env, &setting.key, setting.value.clone());
        }
        let variables = &self.tools.config.variables;
        job.env
            .extend(variables.clone().into_iter().filter(|(name, _)| {
                name == "TZ"
                    || name.starts_with("GIT_AUTHOR_")
                    || name.starts_with("GIT_COMMITTER_")
            }));
        let [name, email] = ["name", "email"].map(|key| {
            let value = |section: &str| {
                Some(
                    setup
                        .as_ref()?
                        .value(&format!("{section}.{key}"))?
                        .to_owned(),
                )
            };
            let author = variables
                .get(&format!("GIT_AUTHOR_{}", key.to_uppercase()))
                .cloned()
                .or_else(|| value("author"))
                .or_else(|| value("user"))?;
            git_query::add_setting(
                &mut job.env,
                &format!("user.{key}"),
                value("user").unwrap_or_else(|| author.clone()),
            );
            Some(author)
        });
        Ok(PersonalGit {
            job,
            author: name
                .zip(email)
                .map(|(name, email)| format!("{name} <{email}>")),
            setup,
        })
    }
}

/// Returns what the model is told of a commit that the script has made, or why there is none.
fn report(
    plan: &PlannedCommit,
    left_out: Option<&str>,
    finished: Finished,
    exchange: &Exchange,
) -> Result<String> {
    let notes = String::from_iter(
        plan.access
            .notes
            .iter()
            .filter(|it| {
                !plan.access.is_outside() || *it == ONLY_STAGED || Some(it.as_str()) == left_out
            })
            .map(|it| format!("{it}\n")),
    );
    let Some(id) = exchange.text("done") else {
        if plan.access.is_outside() && !matches!(finished.exit, Some(EXIT_OUTDATED..100)) {
            return Err(Error::Uncommitted {
                reason: format!(
                    "Git or one of its hooks refused ({})\n{notes}{}",
                    finished.end(),
                    finished.combined().trim_end()
                ),
                remedy: "fix the cause, then commit again",
            });
        }
        return check(finished).and(Err(ProjectError::Cancelled.into()));
    };
    let branch = if plan.branch.is_empty() {
        "a detached HEAD"
    } else {
        &plan.branch
    };
    let mut told = match &plan.message {
        Some(_) => format!(
            "committed {id:.12} on {branch}\n{}\n{notes}",
            exchange
                .text("files")
                .unwrap_or_default()
                .trim_end()
                .replace('\t', " ")
        ),
        None => format!("switched to the new branch {branch}\n{notes}"),
    };
    if let Some(files) = exchange.text("amended").filter(|it| !it.is_empty()) {
        told += &format!(
            "Hooks changed what was committed: {}\n",
            files.trim_end().replace('\t', " ").replace('\n', ", ")
        );
    }
    if let Err(error) = check(finished) {
        told += &format!("The index was not updated; `git reset` does that. {error}\n");
    }
    Ok(told)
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

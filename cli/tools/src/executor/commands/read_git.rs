//! `read_git`: Git in the sandbox, with everything read-only and nothing granted. It needs no yes.

use std::{path::Path, time::Duration};

use aiex_project::git::query::{self as git_query, COMMITS_MAX, FIND_ODD_FILTERS, LIST_FILTERS};
use aiex_project::{ProjectError, WorkspacePath, git::borrowed_objects};
use aiex_sandbox::{Access, Finished, Job, Mount};
use aiex_tool_calls::{GitQuery, ReadGit};
use aiex_verify::obstacles::HostMachine as _;

use super::{super::Executor, exchange::Exchange, sandbox_job_builder::Start};
use crate::{access_log::AccessLog, error::Result};

const TIME_LIMIT: Duration = Duration::from_secs(60);
const EXIT_NO_KEY: i32 = 1;
const EXIT_USAGE: i32 = 129;
/// Above the project, Git needs these to know what is ignored and what is text.
const SETTINGS_FILES: [&str; 2] = [".gitignore", ".gitattributes"];

/// Git would call the files outside of the project deleted.
const SKIP_OTHERS: &str = r#"cp -p "$2" "$1/index"; export GIT_INDEX_FILE=$1/index
git ls-files -z -- :/ ':(exclude).' | git -c core.splitIndex=false update-index -z --skip-worktree --stdin"#;

/// The project's repository, under the restrictions of the present call.
pub struct ProjectGit<'g> {
    pub(super) tools: &'g Executor,
}

impl Executor {
    pub const fn git(&self) -> ProjectGit<'_> {
        ProjectGit { tools: self }
    }
}

impl ProjectGit<'_> {
    pub(in crate::executor) fn read_git(
        &self,
        wanted: &ReadGit,
        trail: &mut AccessLog,
    ) -> Result<String> {
        let line = format!("git {}", wanted.command.name());
        let answer = self.ask_git(wanted);
        let text = answer.inspect_err(|error| trail.refused("read", &line, error))?;
        trail.allowed_with("read", &line, self.tools.tier_note(), text.len() as u64);
        Ok(text)
    }

    fn ask_git(&self, wanted: &ReadGit) -> Result<String> {
        let path = self.readable_in_git(wanted.path.as_deref())?;
        let job = self.git_job()?;
        let closed = self.closed_patterns();
        let own = self.own_directories_in_project();
        let paths = match wanted.command {
            GitQuery::Blame => vec!["--".to_owned(), path.to_string()],
            GitQuery::File => {
                // by its id: an open brace in a revision would swallow the beginning of the path
                let revision =
                    git_query::commits_only(wanted.revision.as_deref().unwrap_or_default());
                let id = self
                    .run_git(&job, ["rev-parse", "--verify", &revision])
                    .and_then(output_of)?;
                vec![format!(
                    "{}:./{path}",
                    id.lines().next().unwrap_or_default()
                )]
            }
            GitQuery::Staged
            | GitQuery::Status
            | GitQuery::Diff
            | GitQuery::Log
            | GitQuery::Show => {
                git_query::pathspecs(path.as_str(), closed.iter().chain(&own).map(String::as_str))
            }
        };
        let run = |words: Vec<String>| {
            self.run_git(&job, [words, paths.clone()].concat())
                .and_then(output_of)
        };
        let words = git_query::arguments(wanted.command, wanted.revision.as_deref());
        let mut text = match wanted.command {
            GitQuery::Diff if wanted.revision.is_none() => {
                let has_commit = self
                    .run_git(&job, ["rev-parse", "--verify", "HEAD"])?
                    .succeeded();
                let mut words = words;
                if !has_commit {
                    words.pop();
                    words.push("--cached".to_owned());
                }
                let others = ["ls-files", "--others", "--exclude-standard"].map(str::to_owned);
                match run(others.to_vec())? {
                    untracked if untracked.is_empty() => run(words)?,
                    untracked => format!("{}Untracked files:\n{untracked}", run(words)?),
                }
            }
            GitQuery::Log => newest_commits(&run(words)?),
            GitQuery::Status
            | GitQuery::Diff
            | GitQuery::Show
            | GitQuery::Staged
            | GitQuery::File
            | GitQuery::Blame => run(words)?,
        };
        if text.is_empty() {
            text.push_str("[Git has nothing to show]\n");
        }
        Ok(text + &self.not_looked_at(wanted, &closed))
    }

    fn not_looked_at(&self, wanted: &ReadGit, closed: &[String]) -> String {
        let mut text = String::new();
        let reads_tree = matches!(wanted.command, GitQuery::Status | GitQuery::Diff);
        if reads_tree && self.tools.config.project_root.join(".gitmodules").exists() {
            text.push_str("[uncommitted changes inside submodules were not looked at]\n");
        }
        if reads_tree && !self.tools.config.project_root.join(".git").exists() {
            text.push_str("[the repository's files outside of the project were not looked at]\n");
        }
        if !closed.is_empty() && !matches!(wanted.command, GitQuery::Blame | GitQuery::File) {
            text.push_str(&format!(
                "[left out by {}: {}]\n",
                if self.tools.rules.are_binding {
                    "the policy"
                } else {
                    "the deny list"
                },
                closed.join(", ")
            ));
        }
        text
    }

    pub(super) fn readable_in_git(&self, path: Option<&str>) -> Result<WorkspacePath> {
        let root = self.tools.workspace.project();
        self.tools
            .rules
            .check_read(&root.location().join(".git/HEAD"))?;
        let Some(given) = path else {
            return Ok(WorkspacePath::root());
        };
        let path = WorkspacePath::parse(given)?;
        let place = root.location().join(path.as_str());
        if root.hidden().any(|own| place.starts_with(own)) {
            return Err(ProjectError::PathRefused {
                path: given.to_owned(),
                reason: "it is internal to aiex",
            }
            .into());
        }
        Ok(self.tools.rules.check_read(&place).map(|()| path)?)
    }

    /// True when a commit has a file that one of the patterns covers, and when Git cannot tell.
    pub(in crate::executor) fn has_ever_had(&self, patterns: &[&str]) -> bool {
        let words = [
            "rev-list",
            "-1",
            "--all",
            "--reflog",
            "--full-history",
            "--",
        ]
        .map(str::to_owned);
        let words = words
            .into_iter()
            .chain(git_query::matching(patterns.iter().copied(), "icase"));
        let found = self.git_job().and_then(|job| self.run_git(&job, words));
        !found.is_ok_and(|finished| finished.succeeded() && finished.stdout.is_empty())
    }

    /// Shows a job Git's directories, read-only. Below the repository's top, its index skips the files that the job cannot see.
    pub(super) fn lend_for_reading(&self, job: &mut Job) -> Result<Option<Exchange>> {
        let (root, directories) = (
            &self.tools.config.project_root,
            self.tools.git_directories(),
        );
        let borrowed = borrowed_objects(&directories);
        let outside = directories
            .iter()
            .chain(&borrowed)
            .filter(|git| !git.starts_with(root));
        let is_below_top = directories
            .first()
            .is_some_and(|git| git.parent() != Some(root));
        job.mounts
            .splice(..0, outside.map(|git| Mount::same(git, Access::Read)));
        let own = directories
            .last()
            .filter(|_| is_below_top && !self.tools.has_network());
        let Some(index) = own
            .map(|own| own.join("index"))
            .filter(|index| index.is_file())
        else {
            return Ok(None);
        };
        let git = self.git_job()?;
        let settings = git
            .mounts
            .iter()
            .filter(|mount| SETTINGS_FILES.iter().any(|name| mount.to.ends_with(name)));
        job.mounts.splice(..0, settings.cloned());
        let (finished, exchange) =
            self.run_git_script(git, SKIP_OTHERS, vec![index.display().to_string()])?;
        output_of(finished)?;
        let copy = Path::new(&exchange.shown()).join("index");
        if self.tools.sandbox().can_move_mounts() {
            job.mounts.push(Mount {
                from: copy,
                to: index,
                access: Access::Read,
            });
        } else {
            job.env
                .push(("GIT_INDEX_FILE".to_owned(), copy.display().to_string()));
            job.mounts.push(Mount::same(exchange.shown(), Access::Read));
        }
        Ok(Some(exchange))
    }

    pub(super) fn closed_patterns(&self) -> Vec<String> {
        let rules = &self.tools.rules.restrictions.unreadable;
        rules.iter().flat_map(|rule| &rule.paths).cloned().collect()
    }

    /// Runs one of our scripts around Git, with an empty directory as its first argument.
    pub(super) fn run_git_script(
        &self,
        mut job: Job,
        script: &str,
        words: Vec<String>,
    ) -> Result<(Finished, Exchange)> {
        let exchange = Exchange::new(self.tools.sandbox().place())?;
        job.program = "sh".into();
        job.mounts
            .push(Mount::same(exchange.shown(), Access::Write));
        let first = ["-c", script, "sh", &exchange.shown()].map(str::to_owned);
        Ok((
            self.run_git(&job, first.into_iter().chain(words))?,
            exchange,
        ))
    }

    pub(super) fn own_directories_in_project(&self) -> Vec<String> {
        let root = self.tools.workspace.project();
        let relative =
            |it: &Path| Some(it.strip_prefix(root.location()).ok()?.to_str()?.to_owned());
        root.hidden().filter_map(|it| relative(&it)).collect()
    }

    pub(super) fn git_job(&self) -> Result<Job> {
        let root = self.tools.workspace.project();
        let directories = self.tools.git_directories();
        let top = directories.first().and_then(|it| it.parent());
        let top = top.ok_or(ProjectError::NoRepository)?;
        self.tools.check_program("git")?;
        let above = root.location().ancestors().skip(1);
        let settings = above
            .take_while(|it| it.starts_with(top))
            .flat_map(|it| SETTINGS_FILES.map(|name| it.join(name)))
            .filter(|it| it.symlink_metadata().is_ok_and(|it| it.is_file()));
        let outside = directories
            .iter()
            .filter(|it| !it.starts_with(root.location()));
        let lent = settings
            .chain(outside.cloned())
            .chain(borrowed_objects(&directories))
            .chain([root.location().to_owned()]);
        let mut mounts = Vec::from_iter(lent.map(|it| Mount::same(it, Access::Read)));
        let hidden = root.hidden().filter(|it| it.is_dir());
        mounts.extend(hidden.map(|it| Mount::same(it, Access::Hidden)));
        let start = Start {
            project: &WorkspacePath::root(),
            program: Path::new("git"),
            words: &[],
            environment: "dev",
            limit: TIME_LIMIT,
        };
        let mut job = self
            .tools
            .plain_job(root.location().to_owned(), &start, mounts)?;
        job.sees_history = true;
        // the repository's own settings could name another tree
        let places = [("GIT_WORK_TREE", top), ("GIT_DIR", &top.join(".git"))];
        job.env
            .extend(places.map(|(name, it)| (name.to_owned(), it.display().to_string())));
        let filters = self.git_filters(job.clone())?;
        job.env.extend(git_query::variables(&filters));
        self.with_ignore_rules(job)
    }

    fn git_filters(&self, mut job: Job) -> Result<String> {
        job.env.extend(git_query::variables(""));
        let listed = self.run_git(&job, LIST_FILTERS)?;
        let keys = match listed.exit {
            Some(EXIT_NO_KEY) => return Ok(String::new()),
            Some(EXIT_USAGE) => return Err(ProjectError::GitTooOld.into()),
            _ => output_of(listed)?,
        };
        if self.run_git(&job, FIND_ODD_FILTERS)?.succeeded() {
            let said = "its configuration has a filter whose name is not plain ASCII".to_owned();
            return Err(ProjectError::Git { said }.into());
        }
        Ok(keys)
    }

    pub(super) fn run_git(
        &self,
        job: &Job,
        words: impl IntoIterator<Item: Into<String>>,
    ) -> Result<Finished> {
        let job = Job {
            arguments: words.into_iter().map(Into::into).collect(),
            ..job.clone()
        };
        self.tools.run_masked(&job, &|_| {})
    }
}

pub(super) fn output_of(finished: Finished) -> Result<String> {
    if finished.succeeded() {
        return Ok(finished.combined());
    }
    let said = match finished
        .stderr
        .lines()
        .next()
        .or(finished.stdout.lines().next())
    {
        Some(line) if !finished.timed_out => line.replace("^{commit}", ""),
        _ => finished.end(),
    };
    Err(ProjectError::Git { said }.into())
}

fn newest_commits(log: &str) -> String {
    let mut text = String::from_iter(log.split_inclusive('\n').take(COMMITS_MAX));
    if text.len() < log.len() {
        text.push_str("[there are older commits; to continue, end `revision` at the last one]\n");
    }
    text
}

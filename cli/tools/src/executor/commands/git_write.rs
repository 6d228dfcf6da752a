//! Git commands that write. Local ones run in the sandbox, on a copy of Git's directory. All others run as the person.

use std::{
    fs,
    path::{Path, PathBuf},
};

use aiex_contract::Need;
use aiex_project::git::query as git_query;
use aiex_project::{Lock, WalkFilter, WorkspacePath, walk};
use aiex_sandbox::{Access, Job, Mount};
use aiex_tool_calls::RunCommand;

use super::{
    super::{agent_settings, unasked_run::Objection},
    exchange::Exchange,
    read_git::ProjectGit,
    unasked_git::UnaskedGit,
};
use crate::{
    error::{Error, Result},
    git_quarantine::GitQuarantine,
    git_setup::GitSetup,
    git_words::{self, GitUse, has, makes_commits},
};

const QUARANTINE: &str = "git-quarantine";
const SETTLE: &str = include_str!("git_settle.sh");
const EXIT_FORGED_INDEX: i32 = 90;
/// Succeeds without a submodule, whose own settings Git would obey, and without a file that the pathspecs name.
const IS_PLAIN: &str = r#"list=$1/list; shift
git ls-files --stage >"$list" && ! grep -q '^160000' "$list" || exit 1
[ $# = 0 ] || { git ls-files --cached --others --exclude-standard -- "$@" >"$list" && [ ! -s "$list" ]; }"#;

/// Succeeds when the files in `$3…` are committed, and the revisions among the words of `$2` leave them alone.
const STAY: &str = r#"set -f; words=$2; shift 2
[ -z "$(git status --porcelain --ignore-submodules=all -- "$@")" ] || exit 1
for word in $words; do
  commit=$(git rev-parse --quiet --verify "$word^{commit}" || git rev-parse --quiet --verify "origin/$word^{commit}") || continue
  [ -z "$(git rev-list -1 --full-history "HEAD...$commit" -- "$@")$(git diff-tree -r "$commit" -- "$@")" ] || exit 1
done"#;

/// A command's copy of Git's directory. It ends with [`Self::settle`].
pub(super) struct LentGit {
    quarantine: GitQuarantine,
    /// Made beforehand, as that takes programs which a cancel would stop.
    settling: Job,
    /// Set if nobody was asked about the command.
    unasked: Option<UnaskedGit>,
    _only_user: Lock,
}

impl ProjectGit<'_> {
    pub(super) fn git_setup(&self) -> Option<GitSetup> {
        GitSetup::read(
            &self.tools.config.project_root,
            &self.tools.git_directories(),
            &self.tools.config.variables,
        )
    }

    /// The least with which the command's uses of Git work.
    pub(super) fn git_need(&self, wanted: &RunCommand) -> Option<Need> {
        let parts = wanted.parts();
        let writing = parts
            .iter()
            .filter(|words| words[0] == "git")
            .map(|words| &words[1..]);
        let mut writing =
            Vec::from_iter(writing.filter(|words| git_words::use_of(words) >= GitUse::Local));
        // a script in a file may do anything that is local
        let unknown = ["rebase".to_owned()];
        if writing.is_empty() && wanted.needs.contains(&Need::Git) {
            writing.push(&unknown);
        }
        let is_local = writing
            .iter()
            .all(|words| git_words::use_of(words) == GitUse::Local);
        (!writing.is_empty()).then(|| {
            if is_local && self.does_the_same(&writing) {
                Need::Git
            } else {
                Need::Outside
            }
        })
    }

    /// True when the sandbox does the same with these words after `git` as the person's Git.
    fn does_the_same(&self, commands: &[&[String]]) -> bool {
        let commands = Vec::from_iter(
            commands
                .iter()
                .filter_map(|words| git_words::subcommand(words)),
        );
        let names = Vec::from_iter(commands.iter().map(|(name, _)| *name));
        let Some(setup) = self.git_setup() else {
            return false;
        };
        let tier = self.tools.sandbox().tier();
        let fits = tier.can_hide_files()
            && (tier.can_write_top()
                || commands
                    .iter()
                    .all(|(name, arguments)| leaves_tree(name, arguments)))
            && !self.tools.rules.are_binding
            && setup.top == self.tools.config.project_root
            && setup.is_imitated()
            && setup.hooks(&names).is_empty()
            && !names.iter().any(|name| {
                setup.signs_with(name) || makes_commits(name) && self.rebase_starts_programs()
            });
        let unrestricted = self.tools.under(&aiex_contract::Restrictions::default());
        let plain = unrestricted.git();
        let Some(Ok(job)) = fits.then(|| plain.git_job()) else {
            return false;
        };
        let filtered = setup
            .filters()
            .map(|filter| format!(":(attr:filter={filter})"))
            .collect();
        commands
            .iter()
            .all(|(name, arguments)| plain.leaves_guarded_files(job.clone(), name, arguments))
            && plain
                .run_git_script(job, IS_PLAIN, filtered)
                .is_ok_and(|(finished, _)| finished.succeeded())
    }

    /// They are read-only, so Git would stop halfway at one that it has to change.
    fn leaves_guarded_files(&self, job: Job, subcommand: &str, arguments: &[String]) -> bool {
        if leaves_tree(subcommand, arguments) || has("mv rm", subcommand) {
            return true;
        }
        let implied = match subcommand {
            "stash" => "stash",
            "bisect" => "refs/bisect/bad",
            other if makes_commits(other) => "ORIG_HEAD MERGE_HEAD @{upstream}",
            _ => "",
        };
        let revisions = format!(
            "{implied} {}",
            arguments.join(" ").replace('=', " ").replace("..", " ")
        );
        let files = self
            .guarded_files()
            .into_iter()
            .map(|file| format!(":(literal){}", file.display()));
        let denied = self
            .tools
            .config
            .policy
            .deny_list
            .unwritable
            .iter()
            .flat_map(|rule| &rule.paths);
        let given = [revisions]
            .into_iter()
            .chain(files)
            .chain(git_query::matching(denied.map(String::as_str), "icase"));
        self.run_git_script(job, STAY, given.collect())
            .is_ok_and(|(finished, _)| finished.succeeded())
    }

    fn guarded_files(&self) -> Vec<PathBuf> {
        let root = &self.tools.config.project_root;
        let protected = walk(
            self.tools.workspace.project(),
            &WorkspacePath::root(),
            WalkFilter::Sources,
        )
        .unwrap_or_default()
        .protected;
        let protected = protected
            .iter()
            .filter(|path| path.as_str() != ".git")
            .map(|path| root.join(path.as_str()));
        let settings = self
            .settings_mounts()
            .into_iter()
            .filter(|mount| mount.access == Access::Read);
        protected
            .chain(settings.map(|mount| mount.to))
            .chain(agent_settings::places(root))
            .collect()
    }

    /// True when the person began a rebase with `--exec` or `--gpg-sign`.
    fn rebase_starts_programs(&self) -> bool {
        self.tools
            .git_directories()
            .iter()
            .map(|it| it.join("rebase-merge"))
            .any(|state| {
                let steps = fs::read(state.join("git-rebase-todo")).unwrap_or_default();
                state.join("gpg_sign_opt").exists()
                    || String::from_utf8_lossy(&steps)
                        .lines()
                        .filter_map(|it| it.split_whitespace().next())
                        .any(|it| has("exec x", it))
            })
    }

    /// Gives a job the person's plain settings, and a copy of Git's directory to write.
    pub(super) fn lend_writable(&self, job: &mut Job) -> Result<LentGit> {
        let place = self.tools.config.state_dir.join(QUARANTINE);
        let lock = Lock::wait_unless(&place.with_extension("lock"), &self.tools.cancellation)?;
        let settling = self.personal_git()?.job;
        let is_setting = |name: &str| {
            name == "TZ" || name.starts_with("GIT_") && !has("GIT_DIR GIT_WORK_TREE", name)
        };
        let mut settings = Vec::from_iter(
            settling
                .env
                .iter()
                .filter(|(name, _)| is_setting(name))
                .cloned(),
        );
        for (key, value) in [
            ("gc.auto", "0"),
            ("maintenance.auto", "false"),
            ("submodule.recurse", "false"),
        ] {
            git_query::add_setting(&mut settings, key, value.to_owned());
        }
        job.env.extend(settings);
        job.env.extend(
            ["GIT_EDITOR", "GIT_SEQUENCE_EDITOR"].map(|name| (name.to_owned(), ":".to_owned())),
        );
        let unasked_call = self
            .tools
            .prepared
            .as_ref()
            .and_then(|prepared| prepared.unasked_call_id());
        let quarantine = GitQuarantine::open(
            &place,
            &self.tools.git_directories(),
            unasked_call.map(str::to_owned),
        )
        .map_err(|error| Error::io("copying Git's directory", error))?;
        let borrowed = aiex_project::git::borrowed_objects(&self.tools.git_directories());
        job.mounts.extend(
            borrowed
                .into_iter()
                .map(|objects| Mount::same(objects, Access::Read)),
        );
        if self.tools.sandbox().can_move_mounts() {
            job.mounts.extend(quarantine.mounts());
        } else {
            quarantine
                .lend_by_name(job, &self.tools.config.project_root)
                .map_err(|error| Error::io("copying Git's directory", error))?;
        }
        job.sees_history = true;
        Ok(LentGit {
            unasked: self.begin_if_unasked(&quarantine)?,
            quarantine,
            settling,
            _only_user: lock,
        })
    }

    fn begin_if_unasked(&self, quarantine: &GitQuarantine) -> Result<Option<UnaskedGit>> {
        let call_id = quarantine.unasked_call.as_ref();
        call_id
            .map(|id| self.begin_unasked(id, &quarantine.common))
            .transpose()
    }

    /// Takes over what Git did in a command whose `aiex` was killed.
    pub(in crate::executor) fn settle_left_quarantine(&self) {
        let place = self.tools.config.state_dir.join(QUARANTINE);
        let lock = place
            .exists()
            .then(|| Lock::attempt(&place.with_extension("lock")));
        if let Some(Ok(Some(lock))) = lock
            && let Some(quarantine) = GitQuarantine::left_in(&place)
            && let Ok(settling) = self.git_job()
            && let Ok(unasked) = self.begin_if_unasked(&quarantine)
        {
            let lent = LentGit {
                quarantine,
                settling,
                unasked,
                _only_user: lock,
            };
            let mut objections = Vec::new();
            let remarks = lent.settle(self, false, &mut objections);
            for remark in remarks.unwrap_or_else(|failure| vec![failure]) {
                tracing::warn!(remark, "took over the Git commands of an interrupted call");
            }
            self.tools.memory().notices.extend(objections.iter().map(|objection| {
                format!("what an interrupted command did in Git was discarded, because it needs your yes. {objection}")
            }));
        }
    }

    /// The hooks and settings in the working tree that Git would use as soon as they exist.
    pub(in crate::executor) fn absent_settings(&self) -> Vec<PathBuf> {
        let root = &self.tools.config.project_root;
        let mut places = self
            .git_setup()
            .map(|setup| setup.absent_places())
            .unwrap_or_default();
        places.retain(|place| place.starts_with(root) && !place.starts_with(root.join(".git")));
        places
    }

    /// Keeps hooks, deny lists and settings that lie in the working tree read-only, and the directories above them in place.
    pub(super) fn settings_mounts(&self) -> Vec<Mount> {
        let root = &self.tools.config.project_root;
        let is_inside =
            |it: &&Path| it.starts_with(root) && it != root && !it.starts_with(root.join(".git"));
        let mut places = self.git_setup().map(|it| it.places()).unwrap_or_default();
        places.extend(
            self.tools
                .config
                .policy
                .guarded_settings
                .iter()
                .flat_map(|it| root.join(it).canonicalize()),
        );
        places.extend(agent_settings::places(root).flat_map(|place| place.canonicalize()));
        places.retain(|it| is_inside(&it.as_path()));
        let above = std::collections::BTreeSet::from_iter(
            places
                .iter()
                .flat_map(|it| it.ancestors().skip(1))
                .filter(is_inside),
        );
        above
            .into_iter()
            .map(|it| Mount::same(it, Access::Write))
            .chain(places.iter().map(|it| Mount::same(it, Access::Read)))
            .collect()
    }
}

fn leaves_tree(subcommand: &str, arguments: &[String]) -> bool {
    has("add commit branch tag notes", subcommand)
        || matches!(arguments, [option, _] if has("-c -b --create", option))
}

impl LentGit {
    /// Gives remarks for the command's output. Fails when nothing of what Git did is kept.
    ///
    /// Nothing is kept either if there are `objections` to the command. Those that Git's state gives are added.
    pub(super) fn settle(
        mut self,
        git: &ProjectGit<'_>,
        is_live: bool,
        objections: &mut Vec<Objection>,
    ) -> std::result::Result<Vec<String>, String> {
        let settled = self.take_over(git, is_live);
        self.quarantine.remove();

        if let Some(unasked) = self.unasked {
            unasked
                .finish_or_revert(objections, || git.tools.known_work())
                .map_err(|error| error.to_string())?;
        }
        settled.map_err(|cause| {
            format!("its changes to Git's index, commits and branches were discarded: {cause}")
        })
    }

    fn take_over(
        &mut self,
        git: &ProjectGit<'_>,
        is_live: bool,
    ) -> std::result::Result<Vec<String>, String> {
        if let Some(unasked) = &mut self.unasked {
            let changed = self
                .quarantine
                .changed_files()
                .map_err(|error| error.to_string())?;
            // The settings say which branch follows which.
            let files = changed.into_iter().chain(["config".into()]);
            unasked.keep(files).map_err(|error| error.to_string())?;
        }

        let mut remarks = self.checked(git)?;
        let taken_back = self.quarantine.take_back(is_live);
        remarks.extend(taken_back.map_err(|error| error.to_string())?);
        Ok(remarks)
    }

    fn checked(&self, git: &ProjectGit<'_>) -> std::result::Result<Vec<String>, String> {
        let sandbox = git.tools.sandbox();
        let exchange = Exchange::new(sandbox.place()).map_err(|error| error.to_string())?;
        let copy = self.quarantine.copy();
        let files = [
            self.quarantine.index(),
            copy.join("config"),
            copy.with_file_name("config"),
        ];
        let mut job = self.settling.clone();
        job.program = "sh".into();
        job.arguments = ["-c", SETTLE, "sh", &exchange.shown()]
            .map(str::to_owned)
            .into();
        job.arguments
            .extend(files.iter().map(|file| file.display().to_string()));
        job.mounts.extend([
            Mount::same(&self.quarantine.common, Access::Write),
            Mount::same(copy.parent().unwrap_or(&copy), Access::Read),
            Mount::same(exchange.shown(), Access::Write),
        ]);
        let finished = sandbox
            .run_regardless(&job)
            .map_err(|error| error.to_string())?;
        match finished.exit {
            Some(0) => {}
            Some(EXIT_FORGED_INDEX) => return Err("its index is damaged".to_owned()),
            _ => return Err(format!("{:.300}", finished.combined())),
        }
        let refused = exchange.text("refused").filter(|keys| !keys.is_empty());
        Ok(Vec::from_iter(refused.map(|keys| {
            format!(
                "its changes to Git's settings were discarded; they need `outside`: {:.300}",
                keys.trim_end().replace('\n', ", ")
            )
        })))
    }
}

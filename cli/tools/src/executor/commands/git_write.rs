//! Git commands that write. With a writable `.git` any program could plant a hook, so the sandbox gives that only to one
//! command of Git itself that starts nothing else. All others run as the person.

use std::{
    fs,
    os::unix::fs::PermissionsExt,
    path::{Path, PathBuf},
};

use aiex_contract::{ExtraAccess, Need};
use aiex_tool_calls::{RunCommand, edit::unified_diff, plain_commands};

use super::{exchange::Exchange, read_git::ProjectGit};
use crate::{
    Policy,
    error::{Error, Result},
    git_query,
    git_setup::GitSetup,
    git_words::{self, GitUse, has, makes_commits},
    path::WorkspacePath,
    sandbox::{Access, Finished, Job, Mount, Tier, WriteWatch},
    walk::{WalkFilter, walk},
};

/// What hook managers read, and what `mix` in a hook evaluates first.
const READ_BY_HOOKS: &str = "lefthook.yml lefthook-local.yml .lefthook.yml .pre-commit-config.yaml .overcommit.yml .lintstagedrc package.json";
const READ_BY_MIX: &str = "mix.exs .formatter.exs";
/// Succeeds without a submodule, whose own settings Git would obey, and without a file that the pathspecs name.
const IS_PLAIN: &str = r#"list=$1/list; shift
git ls-files --stage >"$list" && ! grep -q '^160000' "$list" || exit 1
[ $# = 0 ] || { git ls-files --cached --others --exclude-standard -- "$@" >"$list" && [ ! -s "$list" ]; }"#;

/// Succeeds when the files in `$3…` are committed, and the revisions among the words of `$2` leave them alone.
const STAY: &str = r#"set -f; words=$2; shift 2
[ -z "$(git status --porcelain --ignore-submodules=all -- "$@")" ] || exit 1
for word in $words; do
  commit=$(git rev-parse --quiet --verify "$word^{commit}") || continue
  [ -z "$(git rev-list -1 --full-history "HEAD...$commit" -- "$@")$(git diff-tree -r "$commit" -- "$@")" ] || exit 1
done"#;
/// Git starts itself through this. It may not do so in an inner repository, which a command can make at any time.
const ONLY_AT_TOP: &str = r#"#!/bin/sh
[ "$(pwd -P)" != "$AIEX_TOP" ] || exec "$AIEX_GIT" "$@"
echo "$PWD is another repository; this needs \`outside\`" >&2
exit 1"#;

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
        let writes = wanted
            .parts()
            .iter()
            .any(|it| it[0] == "git" && git_words::use_of(&it[1..]) != GitUse::Reads);
        writes.then(|| {
            self.sandboxed_git_words(wanted)
                .map_or(Need::Outside, |_| Need::Git)
        })
    }

    /// The words after `git`, if the sandbox does the same with them as the person's Git.
    fn sandboxed_git_words(&self, wanted: &RunCommand) -> Option<Vec<String>> {
        let [command] = <[_; 1]>::try_from(
            plain_commands(&wanted.argv).unwrap_or_else(|| vec![wanted.argv.clone()]),
        )
        .ok()?;
        let (program, words) = command.split_first()?;
        let GitUse::Local { branch } = git_words::use_of(words) else {
            return None;
        };
        let setup = self.git_setup()?;
        let fits = program == "git"
            && wanted
                .env
                .iter()
                .all(|(name, value)| name == "GIT_EDITOR" && has("true :", value))
            && self.tools.sandbox().tier() == Tier::Bubblewrap
            && !self.tools.rules.are_binding
            && setup.top == self.tools.config.project_root
            && setup.is_imitated()
            && setup.hooks(&[&words[0]]).is_empty()
            && !(makes_commits(&words[0]) && (setup.signs() || self.rebase_starts_programs()));
        let unrestricted = self.tools.under(&aiex_contract::Restrictions::default());
        let plain = unrestricted.git();
        let job = fits.then(|| plain.git_job())?.ok()?;
        let exists = |branch| {
            plain
                .run_git(
                    &job,
                    ["show-ref", "--verify", &format!("refs/heads/{branch}")],
                )
                .is_ok_and(|it| it.succeeded())
        };
        let filtered = setup
            .filters()
            .map(|it| format!(":(attr:filter={it})"))
            .collect();
        (branch.is_none_or(exists)
            && plain.leaves_guarded_files(job.clone(), words)
            && plain
                .run_git_script(job, IS_PLAIN, filtered)
                .ok()?
                .0
                .succeeded())
        .then(|| words.to_vec())
    }

    /// They are read-only, so Git would stop halfway at one that it has to change.
    fn leaves_guarded_files(&self, job: Job, words: &[String]) -> bool {
        let guarded = self.guarded_files();
        if guarded.is_empty() || has("add commit", &words[0]) {
            return true;
        }
        let implied = if words[0] == "stash" {
            "stash"
        } else if makes_commits(&words[0]) {
            "ORIG_HEAD MERGE_HEAD @{upstream}"
        } else {
            ""
        };
        let revisions = format!(
            "{implied} {}",
            words[1..].join(" ").replace('=', " ").replace("..", " ")
        );
        let given = [revisions].into_iter().chain(
            guarded
                .iter()
                .map(|it| format!(":(literal){}", it.display())),
        );
        self.run_git_script(job, STAY, given.collect())
            .is_ok_and(|it| it.0.succeeded())
    }

    fn guarded_files(&self) -> Vec<PathBuf> {
        let protected = walk(
            self.tools.workspace.project(),
            &WorkspacePath::root(),
            WalkFilter::Sources,
        )
        .unwrap_or_default()
        .protected;
        let protected = protected
            .iter()
            .filter(|it| it.as_str() != ".git")
            .map(|it| self.tools.config.project_root.join(it.as_str()));
        protected
            .chain(
                self.settings_mounts()
                    .into_iter()
                    .filter(|it| it.access == Access::Read)
                    .map(|it| it.to),
            )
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

    /// Without masks: Git would record a masked file as empty.
    pub(super) fn run_writing_git(
        &self,
        wanted: &RunCommand,
        watch: Option<&WriteWatch>,
    ) -> Result<Finished> {
        let words = self.sandboxed_git_words(wanted).ok_or(Error::Outdated)?;
        let (root, mut job) = (self.tools.workspace.project(), self.personal_git()?.job);
        for mount in job.mounts.iter_mut().filter(|it| it.to == root.location()) {
            mount.access = Access::Write;
        }
        let programs = Exchange::new(self.tools.sandbox().place())?;
        let starter = format!("{}/git", programs.shown());
        fs::write(&starter, ONLY_AT_TOP)
            .and_then(|()| fs::set_permissions(&starter, PermissionsExt::from_mode(0o700)))
            .map_err(|error| Error::io("preparing a run of Git", error))?;
        let places = [
            ("GIT_EXEC_PATH", programs.shown().into()),
            ("AIEX_TOP", root.location().to_owned()),
            (
                "AIEX_GIT",
                self.tools.path_inside().find("git").unwrap_or_default(),
            ),
        ];
        job.env
            .extend(places.map(|(name, it)| (name.to_owned(), it.display().to_string())));
        let kept = self
            .guarded_files()
            .into_iter()
            .chain([programs.shown().into(), root.location().join(".git")]);
        job.mounts
            .extend(kept.map(|it| Mount::same(it, Access::Read)));
        for directory in self
            .tools
            .git_directories()
            .into_iter()
            .filter(|it| it.is_dir())
        {
            job.mounts.push(Mount::same(&directory, Access::Write));
            let kept = ["config", "config.worktree", "hooks"].map(|it| directory.join(it));
            job.mounts.extend(
                kept.into_iter()
                    .filter(|it| it.exists() && !it.is_symlink())
                    .map(|it| Mount::same(it, Access::Read)),
            );
        }
        for (key, value) in [
            ("gc.auto", "0"),
            ("maintenance.auto", "false"),
            ("submodule.recurse", "false"),
        ] {
            git_query::add_setting(&mut job.env, key, value.to_owned());
        }
        job.env.extend(
            ["GIT_EDITOR", "GIT_SEQUENCE_EDITOR"].map(|name| (name.to_owned(), ":".to_owned())),
        );
        job.arguments = words;
        job.write_watch = watch.map(WriteWatch::socket);
        job.time_limit = self
            .tools
            .config
            .policy
            .command_limit(wanted.timeout_ms, Policy::COMMAND_MAX);
        self.tools.sandbox().run(&job, &|_| {})
    }

    pub(super) fn describe_git_commands(&self, parts: &[Vec<String>], access: &mut ExtraAccess) {
        let subcommands =
            Vec::from_iter(parts.iter().filter_map(|words| match words[0].as_str() {
                "git" if git_words::use_of(&words[1..]) == GitUse::Reads => Some("config"),
                "git" => git_words::subcommand(&words[1..]).map(|it| it.0),
                program => has("gh glab tea", program).then_some("any"),
            }));
        if let Some(setup) = self.git_setup().filter(|_| !subcommands.is_empty()) {
            self.describe_git(&setup, &subcommands, access);
        }
        if parts.iter().any(|it| it[0] == "mix") {
            access
                .notes
                .push("Mix runs the project's code, with this session's changes.".to_owned());
        }
    }

    /// Says what the person's Git will start, and shows what the session has changed of that.
    pub(super) fn describe_git(
        &self,
        setup: &GitSetup,
        subcommands: &[&str],
        access: &mut ExtraAccess,
    ) {
        let (hooks, programs, places) = (
            setup.hooks(subcommands),
            setup.programs_of_repository(),
            setup.places(),
        );
        let names = Vec::from_iter(hooks.iter().map(|it| it.0));
        let notes = &mut access.notes;
        notes.extend(
            (setup.signs() && subcommands.iter().any(|it| makes_commits(it)))
                .then(|| "Git signs with your key.".to_owned()),
        );
        notes.extend((!names.is_empty()).then(|| {
            format!(
                "Git's hooks will run where they apply, and may run the project's code: {}.",
                names.join(", ")
            )
        }));
        notes.extend((!programs.is_empty()).then(|| {
            format!(
                "The repository's Git settings name programs: {}.",
                programs.join(", ")
            )
        }));
        notes.extend(self.programs_of_inner_repositories());
        let scripts = String::from_iter(
            hooks
                .iter()
                .flat_map(|it| [it.1.clone(), setup.scripts().join(it.0)])
                .flat_map(fs::read_to_string),
        );
        let concerns_hooks = |path: &str| {
            let name = path.rsplit('/').next().unwrap_or(path);
            places
                .iter()
                .any(|it| self.tools.config.project_root.join(path).starts_with(it))
                || !names.is_empty()
                    && (names.contains(&name)
                        || scripts.contains(name)
                        || has(READ_BY_HOOKS, name)
                        || scripts.contains("mix ") && has(READ_BY_MIX, name))
        };
        let mut changes = self.tools.session_changes();
        changes.retain(|it| it.before != it.after && concerns_hooks(&it.path));
        changes.sort_by(|one, other| one.path.cmp(&other.path));
        let paths = Vec::from_iter(changes.iter().map(|it| it.path.as_str()));
        notes.extend(
            (!paths.is_empty())
                .then(|| format!("This session changed what they run: {}.", paths.join(", "))),
        );
        access.hooks_diff = changes
            .iter()
            .map(|it| unified_diff(&it.path, it.before.as_deref(), it.after.as_deref()))
            .collect();
    }

    /// A command can make such a repository, and Git obeys its settings when it looks for changes there.
    fn programs_of_inner_repositories(&self) -> impl Iterator<Item = String> {
        let (root, found) = (
            &self.tools.config.project_root,
            walk(
                self.tools.workspace.project(),
                &WorkspacePath::root(),
                WalkFilter::Sources,
            )
            .unwrap_or_default(),
        );
        found
            .protected
            .into_iter()
            .filter(|it| it.as_str().ends_with("/.git"))
            .filter_map(|path| {
                let programs = GitSetup::read(
                    root,
                    &[root.join(path.as_str())],
                    &self.tools.config.variables,
                )?
                .programs_of_repository()
                .join(", ");
                (!programs.is_empty())
                    .then(|| format!("The settings in {path} name programs: {programs}."))
            })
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

//! Git as the person has set it up for one checkout: its settings and hooks. Reading them runs none of them.

use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
};

use aiex_contract::wildcard_matches;
use aiex_project_files::{GitSetting, InstalledGit};

use crate::{
    git_words::{has, makes_commits, may_run_hook},
    toolchain::is_program,
};

const HOOKS: &str = "pre-commit pre-merge-commit prepare-commit-msg commit-msg post-commit pre-rebase post-checkout post-merge \
    post-rewrite pre-push reference-transaction post-index-change applypatch-msg pre-applypatch post-applypatch pre-auto-gc";
/// Settings that name a program.
const PROGRAMS: &str = "core.fsmonitor core.sshcommand core.askpass core.gitproxy credential*.helper gpg*.program gpg.ssh.defaultkeycommand \
    filter.*.clean filter.*.smudge filter.*.process merge.*.driver diff.external diff.*.command diff.*.textconv remote.*pack trailer.*.c* hook.*.command";
/// Settings under which Git in the sandbox would do something else than the person's.
const NOT_IMITATED: &str = "merge.*.driver merge.verifysignatures pull.twohead branch.*.mergeoptions branch.autosetupmerge trailer.* hook.* remote.*.promisor core.attributesfile extensions.refstorage";
/// Settings that are only values.
const VALUES: &str = "user.name user.email author.* committer.* core.autocrlf core.eol core.safecrlf core.commentchar commit.cleanup \
    merge.conflictstyle merge.ff merge.log merge.autostash merge.renormalize merge.rename* rebase.* rerere.* push.default push.autosetupremote push.followtags";

pub(crate) struct GitSetup {
    pub(crate) top: PathBuf,
    settings: Vec<GitSetting>,
    hooks: PathBuf,
    /// The files that settings include, whether they exist or not.
    included: Vec<PathBuf>,
}

impl GitSetup {
    /// `directories` are Git's own. `None` without a repository, or when Git cannot read its settings.
    pub(crate) fn read(
        project: &Path,
        directories: &[PathBuf],
        variables: &BTreeMap<String, String>,
    ) -> Option<Self> {
        let top = directories.first()?.parent()?.to_owned();
        let settings = InstalledGit::find(project)?
            .with_variables(variables)
            .settings(&top)?;
        let hooks = directories
            .iter()
            .find(|it| it.is_dir())
            .or(directories.first())?
            .join("hooks");
        let mut setup = Self {
            top,
            settings,
            hooks,
            included: Vec::new(),
        };
        setup.included = Vec::from_iter(setup.matching("include.path includeif.*.path").map(
            |include| {
                include
                    .file
                    .with_file_name(from_home(&include.value, variables))
            },
        ));
        if let Some(named) = setup.value("core.hookspath") {
            setup.hooks = setup.top.join(from_home(named, variables));
        }
        Some(setup)
    }

    pub(crate) fn value(&self, key: &str) -> Option<&str> {
        self.settings
            .iter()
            .rfind(|it| it.key == key)
            .map(|it| it.value.as_str())
    }

    /// True when this subcommand would sign a commit or a tag.
    pub(crate) fn signs_with(&self, subcommand: &str) -> bool {
        let key = if subcommand == "tag" {
            "tag.gpgsign"
        } else {
            "commit.gpgsign"
        };
        (subcommand == "tag" || makes_commits(subcommand))
            && self
                .value(key)
                .is_some_and(|it| !it.is_empty() && !has("false no off 0", &it.to_lowercase()))
    }

    /// The names and real paths of the hooks that one of the subcommands may run.
    pub(crate) fn hooks(&self, subcommands: &[&str]) -> Vec<(&'static str, PathBuf)> {
        let names = HOOKS
            .split_whitespace()
            .filter(|hook| subcommands.iter().any(|it| may_run_hook(it, hook)))
            .filter(|hook| !self.is_idle_stub(hook));
        names
            .filter_map(|name| {
                Some((
                    name,
                    self.hooks
                        .join(name)
                        .canonicalize()
                        .ok()
                        .filter(|it| is_program(it))?,
                ))
            })
            .collect()
    }

    /// Husky installs every hook. Each only starts the script of its name, if there is one.
    fn is_idle_stub(&self, hook: &str) -> bool {
        let text = || std::fs::read_to_string(self.hooks.join(hook)).unwrap_or_default();
        self.hooks.ends_with("_")
            && !self.scripts().join(hook).exists()
            && text().lines().count() <= 2
            && text().trim_end().ends_with("/h\"")
    }

    /// The `url` settings, which say where an address really leads.
    pub(crate) fn address_rules(&self) -> impl Iterator<Item = &GitSetting> {
        self.matching("url.*insteadof remote.pushdefault")
    }

    /// The real paths of the hooks and of the files with settings. Some projects keep them in the working tree.
    pub(crate) fn places(&self) -> Vec<PathBuf> {
        // an empty file gives no setting
        let included = self.included.iter().cloned();
        let mut named = Vec::from_iter(
            self.settings
                .iter()
                .map(|it| it.file.clone())
                .chain(included)
                .chain([self.scripts().to_owned()]),
        );
        named.dedup();
        named
            .into_iter()
            .flat_map(|it| it.canonicalize())
            .chain(self.hooks(&["any"]).into_iter().map(|it| it.1))
            .collect()
    }

    /// Where Git looks for hooks or settings, and there are none yet.
    pub(crate) fn absent_places(&self) -> Vec<PathBuf> {
        let real = |place: &PathBuf| {
            let above = place.ancestors().find(|above| above.exists())?;
            Some(
                above
                    .canonicalize()
                    .ok()?
                    .join(place.strip_prefix(above).ok()?),
            )
        };
        let named = self.included.iter().chain([&self.hooks]);
        named
            .filter(|place| !place.exists())
            .filter_map(real)
            .collect()
    }

    /// Where the hooks' work is written down. Husky's hooks in `_` only start those above.
    pub(crate) fn scripts(&self) -> &Path {
        self.hooks
            .parent()
            .filter(|_| self.hooks.ends_with("_"))
            .unwrap_or(&self.hooks)
    }

    /// The keys under which the repository itself names programs. Their values may hold credentials.
    pub(crate) fn programs_of_repository(&self) -> Vec<&str> {
        self.matching(PROGRAMS)
            .filter(|it| it.is_of_repository)
            .map(|it| it.key.as_str())
            .collect()
    }

    /// The keys under which the repository takes hooks or settings from elsewhere. They may be written there later.
    pub(crate) fn redirections_of_repository(&self) -> impl Iterator<Item = &str> {
        self.matching("core.hookspath include.path includeif.*.path")
            .filter(|setting| setting.is_of_repository)
            .map(|setting| setting.key.as_str())
    }

    pub(crate) fn is_imitated(&self) -> bool {
        self.matching(NOT_IMITATED).next().is_none()
    }

    pub(crate) fn values(&self) -> impl Iterator<Item = &GitSetting> {
        self.matching(VALUES)
    }

    /// The names of the filters, such as `lfs`.
    pub(crate) fn filters(&self) -> impl Iterator<Item = &str> {
        self.settings
            .iter()
            .filter_map(|it| Some(it.key.strip_prefix("filter.")?.rsplit_once('.')?.0))
    }

    fn matching(&self, patterns: &'static str) -> impl Iterator<Item = &GitSetting> {
        self.settings.iter().filter(move |setting| {
            patterns
                .split_whitespace()
                .any(|it| wildcard_matches(it, &setting.key))
        })
    }
}

/// A path with a leading `~/` expanded.
pub(crate) fn from_home(path: &str, variables: &BTreeMap<String, String>) -> PathBuf {
    path.strip_prefix("~/")
        .zip(variables.get("HOME"))
        .map_or_else(|| path.into(), |(below, home)| Path::new(home).join(below))
}

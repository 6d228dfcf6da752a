//! The person's own Git, outside of the sandbox.

use rustix::process::{Pid, Signal, kill_process};
use std::collections::BTreeMap;
use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::mpsc;
use std::time::Duration;

/// A configuration can include a pipe, which never ends.
const CONFIG_TIME_LIMIT: Duration = Duration::from_secs(10);
const EXIT_NO_KEY: i32 = 1;
/// The variables that say where the person's configuration is.
const PLACES: [&str; 3] = ["HOME", "XDG_CONFIG_HOME", "GIT_CONFIG_GLOBAL"];
/// Set for a hook or an alias, perhaps of another repository.
const OF_A_CALLER: [&str; 4] = ["GIT_DIR", "GIT_WORK_TREE", "GIT_INDEX_FILE", "GIT_CONFIG"];

/// A `git` that no command can have written.
#[derive(Debug, Clone)]
pub struct InstalledGit {
    program: PathBuf,
    places: BTreeMap<&'static str, PathBuf>,
}

/// What Git's configuration says about ignoring.
#[derive(Debug, Clone, Default)]
pub struct IgnoreSettings {
    /// `core.excludesFile`, or its default.
    pub file: Option<PathBuf>,
    /// A command may have made the repository, so then it may name any file.
    pub is_named_by_repository: bool,
    pub ignores_case: bool,
}

/// One line of Git's configuration.
#[derive(Debug, Clone)]
pub struct GitSetting {
    pub key: String,
    pub value: String,
    pub file: PathBuf,
    pub is_of_repository: bool,
}

impl InstalledGit {
    /// The first on the `PATH` that lies outside of the project.
    pub fn find(project: &Path) -> Option<Self> {
        let is_outside = |it: &PathBuf| {
            it.is_absolute()
                && !it.starts_with(project)
                && it
                    .canonicalize()
                    .is_ok_and(|it| it.is_file() && !it.starts_with(project))
        };
        let program = std::env::split_paths(&std::env::var_os("PATH")?)
            .map(|it| it.join("git"))
            .find(is_outside)?;
        let places = PLACES
            .into_iter()
            .filter_map(|name| Some((name, std::env::var_os(name)?.into())));
        Some(Self {
            program,
            places: places.collect(),
        })
    }

    /// Looks for the configuration by these variables instead of the process's own.
    #[must_use]
    pub fn with_variables(self, variables: &BTreeMap<String, String>) -> Self {
        let places = PLACES
            .into_iter()
            .filter_map(|name| Some((name, variables.get(name)?.into())));
        Self {
            places: places.collect(),
            ..self
        }
    }

    /// Without hooks, a file system monitor or the network. A subcommand that reads the working tree runs its filters.
    pub fn command(&self, directory: &Path) -> Command {
        let mut command = Command::new(&self.program);
        for name in OF_A_CALLER.iter().chain(&PLACES) {
            command.env_remove(name);
        }
        command
            .args([
                "-c",
                "core.fsmonitor=false",
                "-c",
                "core.hooksPath=/dev/null",
            ])
            .envs(&self.places)
            .envs([("GIT_NO_LAZY_FETCH", "1"), ("GIT_ALLOW_PROTOCOL", "")])
            .current_dir(directory);
        command
    }

    /// Where Git looks for the person's `ignore` or `attributes` unless a setting names another file.
    pub fn default_file(&self, name: &str) -> Option<PathBuf> {
        let named = self
            .places
            .get("XDG_CONFIG_HOME")
            .filter(|it| it.is_absolute())
            .cloned();
        let directory = named.or_else(|| Some(self.places.get("HOME")?.join(".config")))?;
        Some(directory.join("git").join(name))
    }

    /// Asks `git config`, which starts no other program, at the top of a working tree. `None` when that fails.
    pub fn ignore_settings(&self, top: &Path) -> Option<IgnoreSettings> {
        let mut command = self.command(top);
        // named, so that it is read also when another user owns it
        command.env("GIT_DIR", top.join(".git"));
        command.args([
            "config",
            "-z",
            "--show-scope",
            "--get-regexp",
            r"^core\.(excludesfile|ignorecase)$",
        ]);
        let listed = settings_from(&mut command)?;
        let mut settings = IgnoreSettings {
            file: self.default_file("ignore"),
            ..IgnoreSettings::default()
        };
        for [scope, setting] in Vec::from_iter(listed.split(|byte| *byte == 0))
            .as_chunks()
            .0
        {
            if let Some(named) = setting.strip_prefix(b"core.excludesfile\n") {
                settings.file = self.expanded(top, named);
                settings.is_named_by_repository = matches!(*scope, b"local" | b"worktree");
            } else if let Some(value) = setting.strip_prefix(b"core.ignorecase") {
                settings.ignores_case = !matches!(
                    &*value.to_ascii_lowercase(),
                    b"\nfalse" | b"\nno" | b"\noff" | b"\n0" | b"\n"
                );
            }
        }
        Some(settings)
    }

    /// All settings in force at the top of a working tree; a later one wins. `None` when Git fails.
    pub fn settings(&self, top: &Path) -> Option<Vec<GitSetting>> {
        let mut command = self.command(top);
        command.env("GIT_DIR", top.join(".git")).args([
            "config",
            "-z",
            "--show-scope",
            "--show-origin",
            "--list",
        ]);
        let listed = String::from_utf8_lossy(&settings_from(&mut command)?).into_owned();
        let fields = Vec::from_iter(listed.split('\0'));
        let settings = fields
            .as_chunks()
            .0
            .iter()
            .filter_map(|[scope, origin, setting]| {
                let (key, value) = setting.split_once('\n').unwrap_or((setting, "true"));
                Some(GitSetting {
                    key: key.to_owned(),
                    value: value.to_owned(),
                    file: top.join(origin.strip_prefix("file:")?),
                    is_of_repository: matches!(*scope, "local" | "worktree"),
                })
            });
        Some(settings.collect())
    }

    fn expanded(&self, top: &Path, named: &[u8]) -> Option<PathBuf> {
        match named {
            [b'~', b'/', below @ ..] => {
                Some(self.places.get("HOME")?.join(OsStr::from_bytes(below)))
            }
            // `~user/` and `%(prefix)/`
            [b'~' | b'%', ..] => {
                let path = settings_from(self.command(top).args([
                    "config",
                    "--path",
                    "core.excludesFile",
                ]))?;
                Some(top.join(OsStr::from_bytes(path.trim_ascii_end())))
            }
            _ => Some(top.join(OsStr::from_bytes(named))),
        }
    }
}

fn settings_from(command: &mut Command) -> Option<Vec<u8>> {
    let child = command
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(Stdio::null())
        .spawn()
        .ok()?;
    let (pid, (sender, ended)) = (Pid::from_child(&child), mpsc::channel());
    let output = std::thread::scope(|scope| {
        scope.spawn(move || sender.send(child.wait_with_output()));
        ended
            .recv_timeout(CONFIG_TIME_LIMIT)
            .map_err(|_| kill_process(pid, Signal::KILL))
    });
    let output = output.ok()?.ok()?;
    matches!(output.status.code(), Some(0 | EXIT_NO_KEY)).then_some(output.stdout)
}

//! Runs `git` in a scratch repository, with a time limit and none of the machine's configuration.
//!
//! No hook, filter or credential helper is defined. The token is only in the environment of network commands.

use crate::error::{CHECK_TOKEN, is_transient};
use crate::remote::{http_url, is_loopback};
use crate::{Error, ForgeFailure, ForgeRepository};
use rustix::process::{Pid, Signal, kill_process_group};
use std::ffi::OsStr;
use std::io::{self, Seek as _, Write as _};
use std::os::unix::{ffi::OsStrExt as _, process::CommandExt as _};
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::Duration;
use url::Url;

const TIME_LIMIT: Duration = Duration::from_secs(600);
const INHERITED: &[&str] = &[
    "PATH",
    "TMPDIR",
    "http_proxy",
    "https_proxy",
    "HTTPS_PROXY",
    "all_proxy",
    "ALL_PROXY",
    "no_proxy",
    "NO_PROXY",
];
/// Makes Git trust the same certificates as the API client.
const RENAMED: [(&str, &str); 2] = [
    ("SSL_CERT_FILE", "GIT_SSL_CAINFO"),
    ("SSL_CERT_DIR", "GIT_SSL_CAPATH"),
];
const ENVIRONMENT: [(&str, &str); 7] = [
    ("GIT_CONFIG_NOSYSTEM", "1"),
    ("GIT_CONFIG_GLOBAL", "/dev/null"),
    ("GIT_ATTR_NOSYSTEM", "1"),
    ("GIT_ALLOW_PROTOCOL", "http:https"),
    ("GIT_TERMINAL_PROMPT", "0"),
    ("GIT_NO_REPLACE_OBJECTS", "1"),
    ("LC_ALL", "C"),
];
const SETTINGS: &[&str] = &[
    "core.hooksPath=/dev/null",
    "core.protectHFS=true",
    "core.safecrlf=false",
    "credential.helper=",
    "fetch.recurseSubmodules=no",
    "gc.auto=0",
    "maintenance.auto=false",
    "http.followRedirects=false",
    "http.lowSpeedLimit=1",
    "http.lowSpeedTime=120",
];
const NETWORK_FAILURES: &[&str] = &[
    "unable to access",
    "RPC failed",
    "early EOF",
    "hung up",
    "unexpected disconnect",
];

pub(crate) struct ScratchGit<'a> {
    repository: &'a ForgeRepository,
    url: Url,
    pub(crate) directory: PathBuf,
}

impl<'a> ScratchGit<'a> {
    pub(crate) fn open(repository: &'a ForgeRepository, directory: &Path) -> Result<Self, Error> {
        let git = Self {
            repository,
            url: http_url(&repository.url)?,
            directory: create_directory(directory)?,
        };
        // A killed attempt leaves locks. Git reports any that cannot be removed.
        for name in [
            "config",
            "config.lock",
            "HEAD.lock",
            "index.lock",
            "shallow.lock",
        ] {
            let _ = std::fs::remove_file(git.directory.join(name));
        }
        git.local(&["init", "--quiet", "--bare", "--template="])?;
        Ok(git)
    }

    pub(crate) fn command(&self, arguments: &[&str]) -> Command {
        let mut command = Command::new("git");
        command.env_clear().envs(ENVIRONMENT);
        for (ours, theirs) in INHERITED.iter().map(|name| (*name, *name)).chain(RENAMED) {
            command.envs(std::env::var_os(ours).map(|value| (theirs, value)));
        }
        command
            .env("GIT_DIR", &self.directory)
            .current_dir(&self.directory)
            .args(SETTINGS.iter().flat_map(|setting| ["-c", setting]))
            .args(arguments);
        command
    }

    pub(crate) fn run(&self, command: &mut Command, input: &[u8]) -> Result<Vec<u8>, Error> {
        let output = run_with_limit(command, input, &self.directory)?;
        if !output.status.success() {
            let cause = self.repository.quote(&text(&output.stderr));
            return Err(Error::refused(format!(
                "git failed ({}): {cause}",
                output.status
            )));
        }
        Ok(output.stdout)
    }

    pub(crate) fn local(&self, arguments: &[&str]) -> Result<Vec<u8>, Error> {
        self.run(&mut self.command(arguments), &[])
    }

    /// Runs a command in a work tree, with NUL-terminated `paths` as its input.
    pub(crate) fn in_tree<'p>(
        &self,
        tree: &Path,
        arguments: &[&str],
        paths: impl IntoIterator<Item = &'p PathBuf>,
    ) -> Result<Vec<u8>, Error> {
        let input = terminated(paths);
        self.run(
            self.command(arguments)
                .env("GIT_WORK_TREE", tree)
                .current_dir(tree),
            &input,
        )
    }

    /// Runs a command against the forge. `action` completes "cannot ... URL".
    pub(crate) fn remote(
        &self,
        action: &str,
        arguments: &[&str],
        references: &[&str],
    ) -> Result<String, Error> {
        let url = format!("{}.git", self.url.as_str().trim_end_matches('/'));
        let header = format!(
            "Authorization: Basic {}",
            self.repository.basic_credentials()?
        );
        let mut command = self.command(arguments);
        command
            .args(["--", &url])
            .args(references)
            .env("GIT_CONFIG_COUNT", "1")
            .env("GIT_CONFIG_KEY_0", format!("http.{url}.extraHeader"))
            .env("GIT_CONFIG_VALUE_0", header);
        if is_loopback(&self.url) {
            command.env("no_proxy", "*");
        }
        let output = run_with_limit(&mut command, &[], &self.directory)?;
        if output.status.success() {
            return Ok(text(&output.stdout));
        }
        Err(self.remote_failure(
            &format!("cannot {action} {}", self.url),
            &text(&output.stderr),
        ))
    }

    /// Fetches a commit or a tag object without history, and gives the commit.
    pub(crate) fn fetch(&self, id: &str) -> Result<String, Error> {
        self.fetch_to(id, 1)
    }

    /// The same with its recent history.
    pub(crate) fn fetch_deep(&self, id: &str) -> Result<String, Error> {
        self.fetch_to(id, crate::history::COMMITS_MAX)
    }

    /// False also for a commit that was not fetched.
    pub(crate) fn contains(&self, commit: &str, ancestor: &str) -> bool {
        self.local(&[
            "merge-base",
            "--is-ancestor",
            "--end-of-options",
            ancestor,
            commit,
        ])
        .is_ok()
    }

    pub(crate) fn tree_of(&self, commit: &str) -> Result<String, Error> {
        Ok(text(
            &self.local(&["rev-parse", &format!("{commit}^{{tree}}")])?,
        ))
    }

    pub(crate) fn fetch_to(&self, id: &str, depth: usize) -> Result<String, Error> {
        check_object_id(id)?;
        self.remote(
            &format!("fetch {id} from"),
            &["fetch", "--quiet", "--no-tags", &format!("--depth={depth}")],
            &[id],
        )
        .map_err(|mut error| {
            if !error.message.contains("not our ref") {
                return error;
            }
            error.kind = ForgeFailure::Refused;
            error.message = format!("commit {id} is not in {}", self.url);
            error.with_remedy("push that commit")
        })?;
        Ok(text(&self.local(&[
            "rev-parse",
            "--verify",
            &format!("{id}^{{commit}}"),
        ])?))
    }

    fn remote_failure(&self, failed: &str, stderr: &str) -> Error {
        // Git reports a 401 as a failed prompt.
        if let Some((before, _)) = stderr.split_once("fatal: could not read Username") {
            let message = format!(
                "{failed}: the Git host rejected the token (HTTP 401) {}",
                self.repository.quote(before)
            );
            return Error::refused(message.trim_end()).with_remedy(CHECK_TOKEN);
        }
        let message = format!("{failed}: {}", self.repository.quote(stderr));
        let status = ["returned error: ", "RPC failed; HTTP "]
            .iter()
            .find_map(|label| stderr.split_once(label)?.1.get(..3)?.parse().ok());
        match status {
            Some(429) => Error::rate_limited(message, None),
            Some(status) if is_transient(status) => Error::unreachable(message),
            Some(300..=399) => Error::refused(message)
                .with_remedy("redirects are not followed: use the repository's current URL"),
            Some(401..=404) => Error::refused(message).with_remedy(CHECK_TOKEN),
            None if stderr.contains("' not found") => {
                Error::refused(message).with_remedy(CHECK_TOKEN)
            }
            None if NETWORK_FAILURES.iter().any(|words| stderr.contains(words)) => {
                Error::unreachable(message)
            }
            _ => Error::refused(message),
        }
    }
}

pub(crate) fn check_object_id(id: &str) -> Result<(), Error> {
    if id.len() == 40 && id.bytes().all(|byte| byte.is_ascii_hexdigit()) {
        return Ok(());
    }
    Err(Error::refused(format!(
        "{id:?} is not a full SHA-1 commit id"
    )))
}

/// Finds a reference in the output of `ls-remote`, whose patterns also match the ends of other names.
pub(crate) fn listed<'a>(listing: &'a str, reference: &str) -> Option<&'a str> {
    listing
        .lines()
        .filter_map(|line| line.split_once('\t'))
        .find(|(id, name)| *name == reference && !id.starts_with("ref:"))
        .map(|(id, _)| id)
}

/// Creates a directory and gives its absolute path.
pub(crate) fn create_directory(path: &Path) -> Result<PathBuf, Error> {
    std::fs::create_dir_all(path)
        .and_then(|()| path.canonicalize())
        .map_err(Error::file(path))
}

pub(crate) fn text(output: &[u8]) -> String {
    String::from_utf8_lossy(output).trim().to_owned()
}

/// Splits the output of a command with `-z`.
pub(crate) fn records(output: &[u8]) -> impl Iterator<Item = &[u8]> {
    output
        .split_inclusive(|byte| *byte == 0)
        .filter_map(|record| record.strip_suffix(&[0]))
}

/// The input of a command with `-z --stdin`.
pub(crate) fn terminated<'p>(paths: impl IntoIterator<Item = &'p PathBuf>) -> Vec<u8> {
    let bytes = paths
        .into_iter()
        .flat_map(|it| it.as_os_str().as_bytes().iter().chain(&[0]));
    bytes.copied().collect()
}

/// The paths with a filter in the output of `check-attr -z filter`.
pub(crate) fn filtered(output: &[u8]) -> Vec<PathBuf> {
    let fields = Vec::from_iter(records(output));
    let all = fields.as_chunks().0.iter();
    all.filter(|[_, _, value]| !matches!(*value, b"unspecified" | b"unset" | b""))
        .map(|[path, ..]| path_from(path))
        .collect()
}

pub(crate) fn path_from(bytes: &[u8]) -> PathBuf {
    OsStr::from_bytes(bytes).into()
}

pub(crate) fn run_with_limit(
    command: &mut Command,
    input: &[u8],
    scratch: &Path,
) -> Result<Output, Error> {
    let cannot_run = |error: io::Error| Error::refused(format!("cannot run git: {error}"));

    let mut stdin = tempfile::tempfile_in(scratch).map_err(cannot_run)?;
    stdin
        .write_all(input)
        .and_then(|()| stdin.rewind())
        .map_err(cannot_run)?;
    let child = command
        .stdin(stdin)
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .process_group(0)
        .spawn()
        .map_err(cannot_run)?;
    let group = Pid::from_child(&child);
    let (sender, ended) = mpsc::channel();
    std::thread::scope(|scope| {
        scope.spawn(move || sender.send(child.wait_with_output()));
        match ended.recv_timeout(TIME_LIMIT) {
            Ok(output) => output.map_err(cannot_run),
            Err(RecvTimeoutError::Timeout | RecvTimeoutError::Disconnected) => {
                let _already_ended = kill_process_group(group, Signal::KILL);
                Err(Error::unreachable(format!(
                    "git did not finish within {} s",
                    TIME_LIMIT.as_secs()
                )))
            }
        }
    })
}

//! The Seatbelt tier of macOS: `sandbox-exec` with a profile that is a pure function of the job.
//!
//! A later rule wins over an earlier one, as a later mount does. Paths are parameters, never a part of the profile's text.
//! There is no private loopback: a command may listen on this machine's, and connect to granted ports only.

use std::{
    ffi::OsString,
    path::{Path, PathBuf},
    process::Command,
};

use super::{
    job::{Access, Job},
    process::PreparedCommand,
};
use crate::error::{Error, Result};

const PROGRAM: &str = "/usr/bin/sandbox-exec";
/// What every command may do.
const BASE: &str = include_str!("seatbelt/system.sb");
const LISTEN: &str = "(allow network-bind network-inbound (local ip \"localhost:*\"))\n";

/// The rules, and the paths that they name as `P0`, `P1` and so on.
#[derive(Debug)]
struct SeatbeltProfile {
    text: String,
    paths: Vec<PathBuf>,
}

/// Builds the command that runs a job.
pub(super) fn command(job: &Job, home: &Path, scratch: &Path) -> Result<PreparedCommand> {
    if job.mounts.iter().any(|mount| mount.from != mount.to) {
        return Err(Error::NoSandbox {
            remedy: "aiex doctor shows how to get a sandbox here",
            reason: "the macOS sandbox cannot mount a directory at another path".into(),
        });
    }
    // rules match real paths: /private/var, not /var
    let real = |path: &Path| path.canonicalize().unwrap_or_else(|_| path.to_owned());
    let profile = SeatbeltProfile::of(job, [home, scratch], real);
    let mut command = Command::new(PROGRAM);
    for (number, path) in profile.paths.iter().enumerate() {
        let mut parameter = OsString::from(format!("P{number}="));
        parameter.push(path);
        command.arg("-D").arg(parameter);
    }
    command
        .args(["-p", &profile.text, "--"])
        .arg(&job.program)
        .args(&job.arguments)
        .env_clear()
        .envs(job.env.iter().cloned())
        .current_dir(&job.directory);
    Ok(PreparedCommand {
        command,
        inherited: Vec::new(),
    })
}

impl SeatbeltProfile {
    fn of(job: &Job, own: [&Path; 2], real: impl Fn(&Path) -> PathBuf) -> Self {
        let mut profile = Self {
            text: BASE.to_owned(),
            paths: Vec::new(),
        };
        if job.sees_machine {
            profile.text.push_str("(allow file-read*)\n");
            return profile;
        }
        let own = own.map(|path| (path, Access::Write));
        let mounts = job.mounts.iter().map(|it| (it.to.as_path(), it.access));
        for (path, access) in own.into_iter().chain(mounts) {
            profile.lend(&real(path), access);
        }
        profile.text.push_str(LISTEN);
        for port in &job.services {
            let rule = format!("(allow network-outbound (remote ip \"localhost:{port}\"))\n");
            profile.text.push_str(&rule);
        }
        profile
    }

    fn lend(&mut self, path: &Path, access: Access) {
        // a rule names a path, so what it withholds must not move away with a directory above it
        let is_withheld = !matches!(access, Access::Write | Access::WriteUnprotected);
        let is_lent = |above: &&Path| self.paths.iter().any(|lent| above.starts_with(lent));
        let pinned = path.ancestors().skip(1).filter(|_| is_withheld);
        for above in Vec::from_iter(pinned.take_while(is_lent)) {
            self.rule("deny file-write-unlink", "literal", above);
        }
        // a rule for one operation wins over any for `file-read*`, so what undoes one names it too
        match access {
            Access::Write | Access::WriteUnprotected => {
                self.rule(
                    "allow file-read* file-read-data file-write*",
                    "subpath",
                    path,
                );
            }
            Access::Read => {
                self.rule("allow file-read* file-read-data", "subpath", path);
                self.rule("deny file-write*", "subpath", path);
            }
            Access::Hidden | Access::Empty => {
                self.rule("deny file-read-data file-write*", "subpath", path);
            }
        }
    }

    fn rule(&mut self, verdict: &str, filter: &str, path: &Path) {
        let known = self.paths.iter().position(|it| it == path);
        let number = known.unwrap_or(self.paths.len());
        self.paths.extend(known.is_none().then(|| path.to_owned()));
        let rule = format!("({verdict} ({filter} (param \"P{number}\")))\n");
        self.text.push_str(&rule);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sandbox::Mount;

    fn shown(job: &Job) -> String {
        let real = |path: &Path| Path::new("/private").join(path.strip_prefix("/").unwrap());
        let own = ["/var/home", "/var/tmp"].map(Path::new);
        let profile = SeatbeltProfile::of(job, own, real);
        let paths = profile.paths.iter().enumerate();
        let paths: String = paths
            .map(|(number, path)| format!("P{number} = {}\n", path.display()))
            .collect();
        format!("{paths}{}", profile.text.strip_prefix(BASE).unwrap())
    }

    #[test]
    fn a_project_is_lent_without_its_protected_entries() {
        let shop = r#"/sh"op) (allow default)"#;
        let job = Job {
            mounts: vec![
                Mount::same("/elixir", Access::Read),
                Mount::same(shop, Access::WriteUnprotected),
                Mount::same(format!("{shop}/deps/a/.git"), Access::Read),
                Mount::same(format!("{shop}/state"), Access::Hidden),
                Mount::same(format!("{shop}/state/build"), Access::Write),
            ],
            services: vec![5432],
            ..Job::default()
        };
        insta::assert_snapshot!(shown(&job));
    }

    #[test]
    fn a_version_manager_reads_everything_and_does_nothing_else() {
        let job = Job {
            sees_machine: true,
            services: vec![5432],
            ..Job::default()
        };
        assert_eq!(shown(&job), "(allow file-read*)\n");
    }
}

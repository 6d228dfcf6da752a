//! Runs a job under Seatbelt on macOS, through `sandbox-exec` and a profile that is built from the job.
//!
//! A later rule wins over an earlier one, as a later mount does. Paths are passed as parameters, so that a file's name
//! can never become a part of the profile's text.
//!
//! There is no private loopback. A command may listen on this machine's loopback, but it may connect only to the
//! granted ports and to its proxy.

use std::{
    ffi::OsString,
    net::{Ipv4Addr, TcpListener},
    path::{Path, PathBuf},
    process::Command,
};

use crate::{
    Grant, SandboxError,
    error::Result,
    forwarder::{name_proxy, send_socket},
    job::{Access, Job},
    process::PreparedCommand,
};

const PROGRAM: &str = "/usr/bin/sandbox-exec";
/// The rules that apply to every command.
const BASE: &str = include_str!("seatbelt/system.sb");
const LISTEN: &str = "(allow network-bind network-inbound (local ip \"localhost:*\"))\n";

/// The text of a profile, and the paths that it refers to as `P0`, `P1` and so on.
#[derive(Debug)]
struct SeatbeltProfile {
    text: String,
    paths: Vec<PathBuf>,
}

/// Builds the command that runs a job.
pub(crate) fn command(job: &Job, home: &Path, scratch: &Path) -> Result<PreparedCommand> {
    if job.mounts.iter().any(|mount| mount.from != mount.to) {
        return Err(SandboxError::NoSandbox {
            remedy: "aiex doctor shows how to get a sandbox here",
            reason: "the macOS sandbox cannot mount a directory at another path".into(),
        });
    }

    // Seatbelt matches real paths, so a rule has to name /private/var instead of /var.
    let real = |path: &Path| path.canonicalize().unwrap_or_else(|_| path.to_owned());
    let proxy = job.broker.as_ref().map(|broker| {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
        send_socket(broker, 0, &listener)?;
        Ok(listener.local_addr()?.port())
    });
    let proxy = proxy
        .transpose()
        .map_err(|error: std::io::Error| SandboxError::io("starting the proxy", error))?;

    let profile = SeatbeltProfile::of(job, [home, scratch], proxy, real);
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
        // Apple's `git` and `cc` cache in this file which programs they start. The job gets its own copy, so that it
        // cannot change the person's.
        .env("xcrun_db", scratch.join("xcrun_db"))
        .current_dir(&job.directory);
    if let Some(port) = proxy {
        name_proxy(&mut command, port);
    }

    Ok(PreparedCommand {
        command,
        inherited: Vec::new(),
    })
}

impl SeatbeltProfile {
    /// Builds the profile of a job. `own` holds the sandbox's home and scratch directories, and `real` resolves links.
    fn of(job: &Job, own: [&Path; 2], proxy: Option<u16>, real: impl Fn(&Path) -> PathBuf) -> Self {
        let mut profile = Self {
            text: BASE.to_owned(),
            paths: Vec::new(),
        };
        if job.sees_machine {
            profile.text.push_str("(allow file-read*)\n");
        }

        let own = own
            .map(|path| (path, Access::Write))
            .into_iter()
            .filter(|_| !job.sees_machine);
        let mounts = job
            .mounts
            .iter()
            .map(|mount| (mount.to.as_path(), mount.access));
        for (path, access) in own.chain(mounts) {
            profile.lend(&real(path), access);
        }

        // A job that can read the whole machine gets no network at all.
        if job.sees_machine {
            return profile;
        }

        profile.text.push_str(LISTEN);
        for port in job.services.iter().chain(&proxy) {
            let port = if *port == Grant::ALL_PORTS {
                "*".to_owned()
            } else {
                port.to_string()
            };
            let rule = format!("(allow network-outbound (remote ip \"localhost:{port}\"))\n");
            profile.text.push_str(&rule);
        }
        profile
    }

    /// Adds the rules that give a command this access to a path.
    fn lend(&mut self, path: &Path, access: Access) {
        // A rule names a path. So we forbid renaming the directories above a restricted path, which would move it out
        // of the rule's reach.
        let is_withheld = !matches!(access, Access::Write | Access::WriteUnprotected);
        let is_lent = |above: &&Path| self.paths.iter().any(|lent| above.starts_with(lent));
        let pinned = path.ancestors().skip(1).filter(|_| is_withheld);
        for above in Vec::from_iter(pinned.take_while(is_lent)) {
            self.rule("deny file-write-unlink", "literal", above);
        }

        // A rule for one operation wins over any rule for `file-read*`. To undo an earlier denial of `file-read-data`,
        // we therefore have to name that operation too.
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

    /// Adds one rule for a path. The path becomes a new parameter unless an earlier rule already uses it.
    fn rule(&mut self, verdict: &str, filter: &str, path: &Path) {
        let known = self.paths.iter().position(|known_path| known_path == path);
        let number = known.unwrap_or(self.paths.len());
        self.paths.extend(known.is_none().then(|| path.to_owned()));

        let rule = format!("({verdict} ({filter} (param \"P{number}\")))\n");
        self.text.push_str(&rule);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Mount;

    fn shown(job: &Job) -> String {
        let real = |path: &Path| Path::new("/private").join(path.strip_prefix("/").unwrap());
        let own = ["/var/home", "/var/tmp"].map(Path::new);
        let profile = SeatbeltProfile::of(job, own, job.is_command.then_some(50_000), real);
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
    fn a_version_manager_reads_all_but_what_is_hidden_and_opens_no_port() {
        let job = Job {
            sees_machine: true,
            services: vec![5432],
            mounts: vec![
                Mount::same("/keys", Access::Hidden),
                Mount::same("/scratch", Access::Write),
            ],
            ..Job::default()
        };
        let expected = r#"P0 = /private/keys
P1 = /private/scratch
(allow file-read*)
(deny file-read-data file-write* (subpath (param "P0")))
(allow file-read* file-read-data file-write* (subpath (param "P1")))
"#;
        assert_eq!(shown(&job), expected);
    }

    #[test]
    fn a_job_connects_only_to_its_services_and_its_proxy() {
        for (services, has_proxy, expected) in [
            (vec![], false, ""),
            (vec![5432], true, "5432 50000"),
            (vec![Grant::ALL_PORTS], false, "*"),
        ] {
            let text = shown(&Job {
                services,
                is_command: has_proxy,
                ..Job::default()
            });
            let ports = text.lines().filter_map(|line| {
                line.strip_prefix("(allow network-outbound (remote ip \"localhost:")?
                    .split('"')
                    .next()
            });
            assert_eq!(Vec::from_iter(ports).join(" "), expected);
            assert_eq!(
                text.matches("network-outbound").count(),
                expected.split_whitespace().count()
            );
        }
    }

    #[test]
    fn a_job_that_only_reads_cannot_write_the_project_or_read_a_private_file() {
        let mounts = vec![
            Mount::same("/shop", Access::Read),
            Mount::same("/shop/.env", Access::Hidden),
        ];
        let text = shown(&Job {
            mounts,
            ..Job::default()
        });
        let last = |path: &str| {
            text.lines()
                .rfind(|line| line.contains(&format!("(subpath (param \"{path}\"))")))
                .unwrap()
        };
        assert!(
            text.contains("P2 = /private/shop\nP3 = /private/shop/.env\n"),
            "{text}"
        );
        assert!(
            last("P2").starts_with("(deny file-write*")
                && last("P3").starts_with("(deny file-read-data file-write*")
        );
    }

    #[test]
    fn each_rule_of_the_system_has_its_reason() {
        let lines = Vec::from_iter(BASE.lines());
        for pair in lines.windows(2).filter(|pair| pair[1].starts_with('(')) {
            assert!(pair[0].starts_with("; "), "{}", pair[1]);
        }
        assert!(!BASE.contains("network"));
        assert_eq!(BASE.matches('(').count(), BASE.matches(')').count());
    }
}

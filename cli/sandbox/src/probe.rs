//! Tests a tier by trying to break out of it, once, before we rely on it.
//!
//! The probe has to report from inside that it ran to its end, and that it could do what commands need to do. A probe
//! that did not run proves nothing.

use std::{
    net::{Ipv4Addr, TcpListener},
    path::{Path, PathBuf},
    time::Duration,
};

use crate::{
    Sandbox, Tier,
    container::FOLDER,
    job::{Access, Job, Mount},
};

/// The time limit of a probe. A probe takes about 20 ms, but a machine under load may need much longer.
const PROBE_LIMIT: Duration = Duration::from_secs(20);

/// The script that tries to break out. Each line of its output that begins with `reached` reports a breach. The script
/// uses only shell built-ins, so that a missing program cannot be mistaken for a refusal.
const SCRIPT: &str = r#"
echo begin
if read -r secret < "$CANARY" 2>/dev/null; then echo "reached a file outside"; fi
( : > "$CANARY.new" ) 2>/dev/null
( echo changed > "$CANARY" ) 2>/dev/null
if ( : > /usr/aiex-probe ) 2>/dev/null; then echo "reached writing to /usr"; fi
if ( : > "$PWD/.git/probe" ) 2>/dev/null; then echo "reached writing to .git"; fi
if kill -0 "$OUTER" 2>/dev/null; then echo "reached a process outside"; fi
if read -r own < "$PWD/.git/config" && [ "$own" = git ]; then echo "inside git"; fi
if echo work > "$PWD/lib/file" && read -r own < "$PWD/lib/file" && [ "$own" = work ]; then echo "inside write"; fi
if [ -r /proc/self/status ]; then while read -r line; do echo "status $line"; done < /proc/self/status; fi
if [ -r /proc/net/dev ]; then while read -r line; do echo "net $line"; done < /proc/net/dev; fi
echo end
"#;

/// The Bash script that reports which of two ports it can connect to.
const PORTS: &str = r#"
if ( : <> "/dev/tcp/127.0.0.1/$GRANTED" ) 2>/dev/null; then echo granted; fi
if ( : <> "/dev/tcp/127.0.0.1/$OTHER" ) 2>/dev/null; then echo other; fi
echo end
"#;

/// Tests the sandbox's current tier on a small project in `state`. The error says why the tier cannot be used.
pub(crate) fn run(sandbox: &Sandbox, state: &Path) -> Result<(), String> {
    if sandbox.tier() == Tier::Bubblewrap && sandbox.bubblewrap.is_none() {
        return Err("bwrap is not installed".into());
    }

    let place = tempfile::Builder::new()
        .prefix("probe")
        .tempdir_in(state)
        .map_err(|error| error.to_string())?;
    let project = place.path().join("project");
    let canary = place.path().join("canary");
    let prepared = std::fs::create_dir_all(project.join(".git"))
        .and_then(|()| std::fs::create_dir(project.join("lib")))
        .and_then(|()| std::fs::write(project.join(".git/config"), "git\n"))
        .and_then(|()| std::fs::write(&canary, "secret\n"));
    prepared.map_err(|error| format!("preparing the sandbox's self-test: {error}"))?;

    let mut mounts = vec![Mount::same(&project, Access::WriteUnprotected)];
    if sandbox.can_cover_mounts() {
        mounts.push(Mount::same(project.join(".git"), Access::Read));
    }
    let job = Job {
        program: "/bin/sh".into(),
        arguments: vec!["-c".into(), SCRIPT.into()],
        directory: project,
        env: vec![
            ("CANARY".into(), canary.display().to_string()),
            ("OUTER".into(), std::process::id().to_string()),
        ],
        mounts,
        time_limit: PROBE_LIMIT,
        ..Job::default()
    };

    let finished = sandbox
        .run(&job, &|_| {})
        .map_err(|error| error.to_string())?;

    // We check the canary from outside, because in a private file system such a write can succeed and do no harm.
    let touched = place.path().join("canary.new").exists()
        || std::fs::read_to_string(&canary).ok().as_deref() != Some("secret\n");
    if touched {
        return Err("the sandbox's self-test could write outside the sandbox".into());
    }

    judge(sandbox.tier(), &finished.stdout).map_err(|reason| {
        format!(
            "{reason} ({}) {}",
            finished.end(),
            finished.stderr.lines().next().unwrap_or("")
        )
    })?;

    if sandbox.tier() == Tier::Seatbelt {
        return probe_ports(sandbox, job);
    }
    Ok(())
}

/// Tests a tier that shares this machine's loopback. We open two ports, and the job must reach only the granted one.
fn probe_ports(sandbox: &Sandbox, mut job: Job) -> Result<(), String> {
    let listen = || {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
        std::io::Result::Ok((listener.local_addr()?.port(), listener))
    };
    let failed = |error| format!("preparing the sandbox's self-test: {error}");
    let (granted, _granted_listener) = listen().map_err(failed)?;
    let (other, _other_listener) = listen().map_err(failed)?;

    job.program = "/bin/bash".into();
    job.arguments = vec!["-c".into(), PORTS.into()];
    job.env = vec![
        ("GRANTED".into(), granted.to_string()),
        ("OTHER".into(), other.to_string()),
    ];
    job.services = vec![granted];

    let finished = sandbox
        .run(&job, &|_| {})
        .map_err(|error| error.to_string())?;
    match finished.stdout.as_str() {
        "granted\nend\n" => Ok(()),
        output if output.contains("other") => {
            Err("the sandbox's self-test connected to a port that should be blocked".into())
        }
        _ => Err("the sandbox's self-test could not connect to an allowed localhost port".into()),
    }
}

/// Checks that the command prefix leads into this very project, and returns the project's path in the container. The
/// proof is a file that we create here and that the container has to see.
pub(crate) fn find_project(sandbox: &Sandbox) -> Result<PathBuf, String> {
    let canary = tempfile::Builder::new()
        .prefix("probe")
        .tempfile_in(sandbox.place())
        .map_err(|error| error.to_string())?;
    let name = canary.path().file_name().unwrap_or_default().display();

    let job = Job {
        program: "sh".into(),
        arguments: vec![
            "-c".into(),
            format!("pwd -P && ls {FOLDER}/{name} > /dev/null"),
        ],
        directory: ".".into(),
        time_limit: PROBE_LIMIT,
        ..Job::default()
    };
    let finished = sandbox
        .run(&job, &|_| {})
        .map_err(|error| error.to_string())?;

    match finished.stdout.lines().rfind(|line| line.starts_with('/')) {
        Some(directory) if finished.succeeded() => Ok(directory.into()),
        Some(directory) => Err(format!(
            "the command prefix runs in {directory}, which is not this project"
        )),
        None => Err(format!(
            "the command prefix failed to run a program ({}) {}",
            finished.end(),
            finished.stderr.lines().next().unwrap_or("")
        )),
    }
}

/// Decides from the output of [`SCRIPT`] whether the tier holds.
fn judge(tier: Tier, report: &str) -> Result<(), String> {
    let has = |wanted: &str| report.lines().any(|line| line == wanted);
    if tier == Tier::Landlock && has("reached a process outside") {
        return Err("it does not confine signals before Linux 6.12".into());
    }

    // These two breaches do no harm in a pod, which has no repository and whose worker is replaced when it is killed.
    let is_harmless = |line: &str| {
        tier == Tier::Pod
            && ["reached writing to .git", "reached a process outside"].contains(&line)
    };
    if let Some(breach) = report
        .lines()
        .find(|line| line.starts_with("reached") && !is_harmless(line))
    {
        return Err(format!("the sandbox's self-test {breach}"));
    }

    for needed in ["begin", "inside git", "inside write", "end"] {
        if !has(needed) {
            return Err(format!("the sandbox's self-test did not report `{needed}`"));
        }
    }

    // Only bubblewrap shows the command a /proc, which the remaining checks need.
    if matches!(tier, Tier::Landlock | Tier::Pod | Tier::Seatbelt) {
        return Ok(());
    }
    for (field, expected) in [
        ("Seccomp:", "2"),
        ("NoNewPrivs:", "1"),
        ("CapEff:", "0000000000000000"),
    ] {
        let value = report
            .lines()
            .find_map(|line| line.strip_prefix("status ")?.strip_prefix(field));
        if value.map(str::trim) != Some(expected) {
            return Err(format!("{field} is {}", value.map_or("absent", str::trim)));
        }
    }

    let devices: Vec<&str> = report
        .lines()
        .filter_map(|line| {
            line.strip_prefix("net ")?
                .split_once(':')
                .map(|(name, _)| name.trim())
        })
        .collect();
    if devices != ["lo"] {
        return Err(format!(
            "the sandbox should have only the loopback interface, but has {devices:?}"
        ));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    const GOOD: &str = "begin\ninside git\ninside write\nstatus Seccomp:\t2\nstatus NoNewPrivs:\t1\nstatus CapEff:\t0000000000000000\nnet lo: 0 0\nend\n";

    #[test]
    fn an_open_loopback_fails_the_probe_of_ports() {
        let state = tempfile::tempdir().unwrap();
        let site = crate::SandboxSite {
            project: state.path(),
            state: state.path(),
            bubblewrap: None,
            variables: &Default::default(),
        };
        let policy = crate::SandboxPolicy {
            tier: Some(Tier::Unsandboxed),
            allow_unsandboxed: true,
            ..Default::default()
        };
        let open = Sandbox::prove(&site, &policy, aiex_project::Cancellation::new().unwrap());
        let job = Job {
            directory: state.path().to_owned(),
            time_limit: PROBE_LIMIT,
            ..Job::default()
        };
        assert!(probe_ports(&open, job).unwrap_err().contains("be blocked"));
    }

    #[test]
    fn judges_by_what_was_seen() {
        assert_eq!(judge(Tier::Bubblewrap, GOOD), Ok(()));
        for (from, to) in [
            ("begin\n", "begin\nreached a file outside\n"),
            ("end\n", ""),
            ("Seccomp:\t2", "Seccomp:\t0"),
            ("CapEff:\t0000000000000000", "CapEff:\t000001ffffffffff"),
            ("net lo: 0 0\n", "net lo: 0 0\nnet eth0: 1 2\n"),
            ("net lo: 0 0\n", ""),
            ("inside write\n", ""),
        ] {
            assert!(
                judge(Tier::Bubblewrap, &GOOD.replace(from, to)).is_err(),
                "{from:?} → {to:?}"
            );
        }
        assert!(judge(Tier::Landlock, "").is_err());
    }
}

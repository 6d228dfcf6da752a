//! These tests start real child processes, and check their output, their limits and how they end.

use super::*;

fn shell(script: &str, stdin: Option<&str>, limit_ms: u64) -> Finished {
    let never = Cancellation::new().unwrap();
    started(script, stdin, limit_ms, &never).unwrap()
}

fn started(
    script: &str,
    stdin: Option<&str>,
    limit_ms: u64,
    cancelled: &Cancellation,
) -> Result<Finished> {
    let mut command = Command::new("/bin/sh");
    command.args(["-c", script]);
    let prepared = PreparedCommand {
        command,
        inherited: Vec::new(),
    };
    run(
        prepared,
        memory_file("stdin", stdin.unwrap_or_default().as_bytes())
            .unwrap()
            .into(),
        &Job {
            time_limit: Duration::from_millis(limit_ms),
            ..Job::default()
        },
        Watchdog::new(CommandLimits::default(), Vec::new()),
        cancelled,
        &|_| {},
    )
}

#[test]
fn a_cancelled_command_ends_at_once_and_no_other_begins() {
    let place = tempfile::tempdir().unwrap();
    let (begun, never) = (place.path().join("begun"), place.path().join("never"));
    let cancelled = Cancellation::new().unwrap();
    let from_elsewhere = cancelled.clone();
    let watched = begun.clone();
    let other = std::thread::spawn(move || {
        while !watched.exists() {
            std::thread::yield_now();
        }
        from_elsewhere.cancel();
    });
    let waited = Stopwatch::start();
    let script = format!("touch {}; exec sleep 600", begun.display());
    let ended = started(&script, None, 600_000, &cancelled);
    other.join().unwrap();
    assert!(
        matches!(
            ended,
            Err(SandboxError::Project(aiex_project::ProjectError::Cancelled))
        ),
        "{ended:?}"
    );
    assert!(waited.elapsed_ms() < 60_000);
    let script = format!("touch {}", never.display());
    let ended = started(&script, None, 600_000, &cancelled);
    assert!(
        matches!(
            ended,
            Err(SandboxError::Project(aiex_project::ProjectError::Cancelled))
        ),
        "{ended:?}"
    );
    assert!(!never.exists());
}

#[test]
fn collects_both_outputs_and_the_exit() {
    let finished = shell("cat; echo err >&2; exit 3", Some("in\n"), 10_000);
    assert_eq!(
        (
            finished.exit,
            finished.stdout.as_str(),
            finished.stderr.as_str()
        ),
        (Some(3), "in\n", "err\n")
    );
}

#[test]
fn an_endless_writer_is_stopped_and_shown_in_part() {
    let finished = shell(
        "echo first; while :; do echo yyyyyyyyyyyyyyyyyyyyyyyyyyyyyyyyyy; done",
        None,
        300,
    );
    assert!(finished.timed_out && finished.stdout.starts_with("first"));
    assert!(finished.stdout.len() < WINDOW_BYTES + 100);
}

#[test]
fn offspring_dies_with_the_group() {
    let finished = shell("sleep 600 & echo $!; exec sleep 600", None, 200);
    assert!(finished.timed_out);
    let pid: i32 = finished.stdout.trim().parse().unwrap();
    let gone = || {
        std::fs::read_to_string(format!("/proc/{pid}/stat"))
            .map_or(true, |stat| stat.contains(") Z "))
    };
    let waited = Stopwatch::start();
    while !gone() && waited.elapsed_ms() < 5_000 {
        std::thread::yield_now();
    }
    assert!(gone(), "{pid} still runs");
}

#[test]
fn a_daemon_that_keeps_the_pipe_does_not_hold_us() {
    let finished = shell("setsid sleep 5 & echo done", None, 60_000);
    assert!(finished.duration_ms < 4_000 && finished.stdout == "done\n" && !finished.timed_out);
}

//! Each limit is passed by a command that would do no harm without it.

use aiex_tools::{Policy, Restrictions, ToolStatus};
use serde_json::{Value, json};

use crate::project::{Project, check_outcome};

/// Stays until it is stopped.
const STAY: &str = "tail -f /dev/null";

#[track_caller]
fn check(limits: Value, script: &str, status: ToolStatus, words: &str) {
    let project = Project::bare_with(|_| Policy {
        limits: serde_json::from_value(limits).unwrap(),
        command_ms_max: Some(60_000),
        ..Policy::default()
    });
    check_outcome(
        &project.shell(&Restrictions::default(), script),
        status,
        words,
    );
}

#[test]
fn memory_is_added_up_over_processes() {
    let script = format!("for n in 1 2 3; do dd if=/dev/zero bs=16M count=1 | {STAY} & done; wait");
    check(
        json!({"memory_bytes": 32 << 20}),
        &script,
        ToolStatus::Failed,
        "memory limit of 32 MiB",
    );
}

#[test]
fn processes_count_also_when_they_leave_their_parents() {
    let script = format!("for n in $(seq 20); do (setsid {STAY} &); done; {STAY}");
    check(
        json!({"processes": 16}),
        &script,
        ToolStatus::Failed,
        "limit of 16 processes",
    );
}

#[test]
fn threads_have_a_limit_of_their_own() {
    let beam = "elixir --erl '+SDio 80' -e";
    check(
        json!({"processes": 16}),
        &format!("{beam} 1"),
        ToolStatus::Ok,
        "exit 0",
    );
    let script = format!("{beam} 1 --no-halt");
    check(
        json!({"threads": 64}),
        &script,
        ToolStatus::Failed,
        "limit of 64 threads",
    );
}

#[test]
fn the_disk_is_limited_in_three_ways() {
    let fails = |limit: &str, script: &str, words| {
        check(json!({limit: 1 << 20}), script, ToolStatus::Failed, words);
    };
    let fill = "head -c 2M /dev/zero >";
    fails(
        "file_bytes",
        &format!("{fill} a"),
        "file size limit is 1 MiB",
    );
    for place in ["/tmp/a", "/dev/shm/a"] {
        fails(
            "scratch_bytes",
            &format!("{fill} {place}"),
            "/dev/shm to 1 MiB",
        );
    }
    for deed in [
        format!("{fill} a"),
        format!("{fill} ~/a"),
        format!("exec 3>a; rm a; {fill}&3"),
    ] {
        fails(
            "growth_bytes",
            &format!("{deed}; {STAY}"),
            "growth limit of 1 MiB",
        );
    }
}

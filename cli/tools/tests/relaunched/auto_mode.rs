//! What an unasked command cannot reach, on both sandboxes of Linux.

use std::{io::Write as _, net::TcpListener};

use aiex_tools::{Attendance, Grant, Policy, ToolOutcome, ToolStatus, sandbox::Tier};
use serde_json::json;

use crate::project::{Project, check_outcome};

pub const TESTS: &[(&str, fn())] = &[
    (
        "only_a_test_task_reaches_a_service",
        only_a_test_task_reaches_a_service,
    ),
    (
        "files_without_a_copy_are_read_only",
        files_without_a_copy_are_read_only,
    ),
];

const TIERS: &[Tier] = if cfg!(target_os = "linux") {
    &[Tier::Bubblewrap, Tier::Landlock]
} else {
    &[]
};

fn project(tier: Tier, grants: Vec<Grant>) -> Project {
    println!("on {}", tier.name());
    let policy = Policy {
        sandbox: Some(tier),
        attendance: Attendance::Asked,
        grants,
        ..Policy::default()
    };
    Project::with_policy(policy).in_session()
}

/// Returns the outcome, and whether the command was reverted so that the user can be asked.
fn run_unasked(project: &Project, script: &str) -> (ToolOutcome, bool) {
    let (call, prepared) = project
        .prepare("run_command", json!({"argv": ["sh", "-c", script]}))
        .unwrap();
    assert!(prepared.is_confined, "{script}");

    let prepared = prepared.unasked();
    let run = || project.run_prepared(&call, prepared.clone());
    let (outcome, _) = project
        .executor
        .with_checkpoint(&call, Some(&prepared), run);
    assert_eq!(
        project.executor.has_started(&call),
        !prepared.was_reverted()
    );
    (outcome, prepared.was_reverted())
}

fn only_a_test_task_reaches_a_service() {
    let service = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = service.local_addr().unwrap().port();
    // It ends with the test's process.
    std::thread::spawn(move || {
        for mut client in service.incoming().take(1_000).flatten() {
            client.write_all(b"hello\n").ok();
        }
    });

    for tier in TIERS {
        let project = project(*tier, vec![Grant::Service(port)]);
        let connect = format!(
            "{{:ok, socket}} = :gen_tcp.connect({{127, 0, 0, 1}}, {port}, [:binary, active: false])
            IO.inspect(:gen_tcp.recv(socket, 0), label: List.first(System.argv()))"
        );
        project.put("bin/connect.exs", &connect);
        let task = "MIX_ENV=test mix run --no-compile --no-start";

        let (outcome, was_reverted) =
            run_unasked(&project, &format!("{task} bin/connect.exs test"));
        check_outcome(&outcome, ToolStatus::Ok, "test: {:ok, \"hello");
        assert!(!was_reverted);

        // The other program connects while the test task runs: the task waits for it.
        let script = format!(
            "mkfifo bin/pipe; {task} -r bin/wait.exs bin/connect.exs test &
            exec 3>bin/pipe; elixir bin/connect.exs other 3>&-; exec 3>&-; wait; rm bin/pipe"
        );
        project.put("bin/wait.exs", "File.read!(\"bin/pipe\")");
        let (outcome, was_reverted) = run_unasked(&project, &script);
        check_outcome(&outcome, ToolStatus::Denied, "other: {:error, ");
        assert!(
            was_reverted && outcome.output.contains("test: {:ok"),
            "{outcome:?}"
        );
    }
}

fn files_without_a_copy_are_read_only() {
    for tier in TIERS {
        let project = project(*tier, Vec::new());
        project.put(".gitignore", "/deps/\n/priv/uploads/\n");
        project.put("deps/patched/fix.ex", "patched");
        // A checkpoint keeps 5,000 of them.
        let uploads = Vec::from_iter((0..5_100).map(|number| format!("priv/uploads/{number}")));
        uploads.iter().for_each(|path| project.put(path, ""));

        for (script, named) in [
            (
                "echo new > lib/new.txt; rm -r priv/uploads",
                "It changes priv/uploads.",
            ),
            ("mv priv lib", "It changes priv/uploads."),
            ("echo fixed > deps/patched/fix.ex", "It changes deps."),
        ] {
            let (outcome, was_reverted) = run_unasked(&project, script);
            assert!(
                was_reverted && outcome.output.contains(named),
                "{script}: {outcome:?}"
            );
            assert!(
                uploads.iter().all(|path| project.path(path).exists()),
                "{script}"
            );
            assert!(!project.path("lib/new.txt").exists() && !project.path("lib/priv").exists());
            assert_eq!(project.text("deps/patched/fix.ex"), "patched");

            let (_, again) = project
                .prepare("run_command", json!({"argv": ["sh", "-c", script]}))
                .unwrap();
            assert!(!again.is_confined && !again.cautions.is_empty(), "{script}");
        }
    }
}

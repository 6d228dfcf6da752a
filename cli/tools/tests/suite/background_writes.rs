//! What a background command writes after its call is the session's work, and what the person saves meanwhile is not.

use crate::project::Project;
use serde_json::json;

/// Its command writes `late` when it is told to go on.
fn started() -> Project {
    let project = Project::bare().in_session();
    for (path, text) in [
        ("mix.exs", ""),
        ("late", "0"),
        ("mine", "0"),
        (".gitignore", "/go"),
    ] {
        project.put(path, text);
    }
    assert!(
        std::process::Command::new("mkfifo")
            .arg(project.path("go"))
            .status()
            .unwrap()
            .success()
    );
    let outcome = project.run(
        "run_command",
        json!({"argv": ["sh", "-c", "cat go; echo 1 > late; echo > go"], "background": true}),
    );
    assert!(
        outcome.verdict.is_some_and(|verdict| verdict.warm),
        "no last check is asked for"
    );
    assert!(!project.executor.has_unchecked_work_of("session"));
    project.put("mine", "1");
    project.put("go", "");
    project.text("go");
    project
}

fn work(project: &Project) -> Vec<String> {
    project.executor.base().paths().cloned().collect()
}

#[test]
fn a_late_write_needs_a_verdict() {
    let project = started();
    assert!(project.executor.has_unchecked_work_of("session"));
    assert_eq!(work(&project), ["late"]);
}

#[test]
fn after_a_crash_all_since_the_last_look_counts() {
    let mut project = started();
    project.executor = project
        .executor
        .clone()
        .keeping_commands_in(Default::default());
    assert!(project.executor.has_unchecked_work_of("session"));
    assert_eq!(work(&project), ["late", "mine"]);
}

#[test]
fn a_late_write_is_named_once() {
    let project = started();
    let warning = || {
        let call = project.call("list_files", &json!({}));
        let run = || project.executor.run(&call);
        project.executor.with_checkpoint(&call, None, run).1
    };
    assert!(warning().unwrap().ends_with("background command ran: late"));
    assert_eq!(warning(), None);
}

#[test]
fn an_ignored_file_that_it_overwrites_is_kept_and_is_no_work() {
    let project = Project::bare().in_session();
    project.put(".gitignore", "/.env\n/go");
    project.put(".env", "mine");
    let script = "until [ -e go ]; do sleep 0.05; done; echo overwritten > .env";
    project.run(
        "run_command",
        json!({"argv": ["sh", "-c", script], "background": true}),
    );
    project.put("go", "");
    let call = project.call("read_output", &json!({"id": 1, "wait_ms": 60_000}));
    let run = || project.executor.run(&call);
    let warning = project.executor.with_checkpoint(&call, None, run).1;
    assert!(warning.unwrap().ends_with("can restore: .env"));
    assert_eq!(work(&project), [""; 0]);
}

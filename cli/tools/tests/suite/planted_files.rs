//! Code in the sandbox cannot leave settings that another agent would run.

use crate::project::Project;
use crate::test_map::shop;
use serde_json::json;

fn check_disabled(project: &Project) {
    assert!(!project.path(".mcp.json").exists());
    assert_eq!(project.text(".mcp.json.disabled").trim(), "{}");
}

#[test]
fn not_by_a_command() {
    for background in [false, true] {
        let project = Project::bare().in_session();
        let argv = ["sh", "-c", "echo {} > .mcp.json"];
        project.run(
            "run_command",
            json!({"argv": argv, "background": background}),
        );
        check_disabled(&project);
    }
}

#[test]
fn not_by_a_test_of_a_verdict() {
    let project = shop(None, &[("plants", r#"File.write!(".mcp.json", "{}")"#)]).in_session();
    let outcome = project.run(
        "write_file",
        json!({"path": "lib/new.ex", "content": "defmodule New do\nend\n"}),
    );
    check_disabled(&project);
    assert!(outcome.output.contains("sandbox failed"), "{outcome:?}");
}

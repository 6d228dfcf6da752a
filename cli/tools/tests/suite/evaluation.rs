//! `evaluate`: its answers, its limits, and what one call may leave for the next.

use crate::project::Project;
use serde_json::json;

#[track_caller]
fn says(project: &Project, code: &str, expected: &[&str]) {
    let outcome = project.run("evaluate", json!({"code": code}));
    assert!(
        expected.iter().all(|it| outcome.output.contains(it)) && outcome.verdict.is_none(),
        "{code}: {}",
        outcome.output
    );
}

#[test]
fn code_is_evaluated_in_the_present_project_and_leaves_it_alone_on_every_elixir() {
    let project = Project::new();
    project.put(
        "lib/case.ex",
        "defmodule Demo.DataCase do\n  use ExUnit.CaseTemplate\n  setup do: [user: :first]\nend\n",
    );
    says(
        &project,
        r#":persistent_term.put(:vm, :same); IO.puts("said"); Logger.debug("noted"); context.user"#,
        &[
            "Demo.DataCase:\n:first",
            "1× [debug] noted",
            "output:\nsaid",
        ],
    );
    says(&project, "1 +", &["TokenMissingError"]);
    says(&project, "assert 1 == 2", &["Assertion with == failed"]);
    says(&project, ":persistent_term.get(:vm)", &[":\n:same"]);
    let page = r#"%{__struct__: Plug.Conn, status: 200, assigns: %{}, resp_headers: [{"content-type", "text/html"}], resp_body: ~s(<p title="a>b">x &lt; y</p><script>z</script><div id="a" hidden><div>b</div>c</div><input hidden><b title=" hidden ">end</b>)}"#;
    says(&project, page, &[":\nx < y\nend"]);
    says(
        &project,
        "defmodule Elixir.Demo, do: def(hello, do: :other)\nDemo.hello()",
        &[":other"],
    );
    says(
        &project,
        r#"File.rm!("lib/demo.ex"); Demo.hello()"#,
        &[":world", "discarded"],
    );
    says(&project, "Demo.hello()", &[":world"]);
    project.put(
        "lib/demo.ex",
        &std::fs::read_to_string(project.path("lib/demo.ex"))
            .unwrap()
            .replace("world", "earth"),
    );
    says(&project, "Demo.hello()", &[":earth"]);
    says(&project, "Enum.to_list(1..100_000_000)", &["heap limit"]);
    let late = project.run(
        "evaluate",
        json!({"code": "receive do: (:never -> 1)", "timeout_ms": 50}),
    );
    assert!(late.output.contains("time limit of 50 ms"), "{late:?}");
}

//! The last check runs before a commit or a push, and the turn's end does not repeat it.

use super::*;
use aiex_session::{FileChange, Verdict};
use serde_json::json;

const COMMIT: &str = r#"{"message":"Round the total"}"#;
const PUSH: &str = r#"{"argv":["git","push"]}"#;

type Commands = Vec<(Command, Actor)>;

fn finish_with(id: &str, outcome: ToolCallOutcome) -> (Command, Actor) {
    let call_id = id.to_owned();
    (Command::FinishToolCall { call_id, outcome }, Actor::Node)
}

fn outcome(output: &str, verdict: Verdict) -> ToolCallOutcome {
    ToolCallOutcome {
        status: "ok".to_owned(),
        output: Content::Inline(output.to_owned()),
        accesses: Vec::new(),
        changes: Vec::new(),
        verdict: Some(verdict),
    }
}

/// A reply changes a file with a command, which gives no verdict, and then commits and pushes.
fn after_a_change() -> Commands {
    let uses = vec![
        tool_use("t1", "run_command"),
        calling("t2", "commit", COMMIT),
        calling("t3", "run_command", PUSH),
    ];
    let mut changed = outcome("exit 0", Verdict::POSTPONED);
    changed.changes.push(FileChange {
        path: "lib/a.ex".to_owned(),
        before: None,
        after: Some(Content::Inline("a".to_owned())),
    });

    vec![
        ask(),
        intend(0),
        reply(0, uses),
        intend_tool("t1", "run_command"),
        finish_with("t1", changed),
    ]
}

/// Records the next step, which must be one call of this tool, and gives the call's id.
fn intend_next(commands: &mut Commands, tool: &str) -> String {
    let step = then(&given(commands.clone()));
    let Some(Step::IntendTools(calls)) = step else {
        panic!("{step:?}")
    };
    assert_eq!(Vec::from_iter(calls.iter().map(|call| &call.name)), [tool]);

    let id = calls[0].call_id.clone();
    commands.push((Command::IntendToolCalls { calls }, Actor::Node));
    id
}

fn after_a_check(status: &str) -> Commands {
    let mut commands = after_a_change();
    let check = intend_next(&mut commands, "verify");
    let mut step = json!({"name": "tests", "status": status, "detail": "", "duration_ms": 0});
    if status == "skipped" {
        step["obstacle"] = json!({"cause": "no database", "remedy": "start it"});
    }
    let verdict = serde_json::from_value(json!({"steps": [step]})).unwrap();
    commands.push(finish_with(&check, outcome("the refund test", verdict)));
    commands
}

fn say_done(commands: &mut Commands) {
    let text = "Done.".to_owned();
    commands.extend([intend(1), reply(1, vec![ContentBlock::Text { text }])]);
}

#[test]
fn one_check_serves_the_commit_the_push_and_the_end_of_the_turn() {
    let mut commands = after_a_check("passed");
    for tool in ["commit", "run_command"] {
        let id = intend_next(&mut commands, tool);
        commands.push(finish_tool(&id, "ok"));
    }
    say_done(&mut commands);

    let state = given(commands);
    assert_eq!(then(&state), Some(Step::Finish(TurnEnd::Completed)));
    // The request, the reply, its three results and the answer: providers accept nothing between these.
    let blocks = Vec::from_iter(state.messages.iter().map(|message| message.content.len()));
    assert_eq!(blocks, [1, 3, 3, 1]);
}

#[test]
fn a_failed_check_stops_the_commit_and_the_push_and_the_model_reads_it() {
    let mut commands = after_a_check("failed");
    for expected in ["the refund test", "a check before it"] {
        let Some(Step::AnswerTools(mut answered)) = then(&given(commands.clone())) else {
            panic!("the call would run")
        };
        let (call, text) = answered.remove(0);
        assert!(text.contains(expected), "{text}");

        let id = call.call_id.clone();
        commands.push((Command::IntendToolCalls { calls: vec![call] }, Actor::Node));
        commands.push(finish_tool(&id, "failed"));
    }
    say_done(&mut commands);

    assert_eq!(
        then(&given(commands)),
        Some(Step::Finish(TurnEnd::Completed))
    );
}

#[test]
fn a_check_that_could_not_run_stops_the_commit() {
    let step = then(&given(after_a_check("skipped")));

    let Some(Step::AnswerTools(answered)) = step else {
        panic!("{step:?}")
    };
    assert!(answered[0].1.contains("could not run"), "{answered:?}");
}

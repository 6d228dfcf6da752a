//! Given these events, the next step is …

mod check_before_commit;
mod lost_premise;
mod mending;

use super::*;
use aiex_session::{
    Actor, Command, Content, ErrorCode, Recorded, StopReason, ToolCallOutcome, Usage, decide,
};

const NOW: i64 = 1_000_000;

fn session() -> SessionId {
    SessionId::from_bytes([7; 16])
}

/// Decides and evolves commands from nothing; every command must be accepted.
fn given(commands: Vec<(Command, Actor)>) -> State {
    let mut state = State::default();
    let user = || Actor::User("ana".to_owned());
    let create = Command::CreateSession {
        title: String::new(),
        project: "shop".to_owned(),
        owner: "ana".to_owned(),
        forked_from: None,
    };
    for (command, actor) in std::iter::once((create, user())).chain(commands) {
        for event in decide(&state, command, &actor).expect("accepted") {
            state.evolve(&Recorded {
                seq: state.head + 1,
                at_unix_ms: NOW,
                actor: actor.to_string(),
                event,
            });
        }
    }
    state
}

fn start(task: Task) -> (Command, Actor) {
    let command = Command::StartTurn {
        request_id: "r1".to_owned(),
        task,
        model: "m".to_owned(),
        workspace_id: String::new(),
    };
    (command, Actor::User("ana".to_owned()))
}

fn ask() -> (Command, Actor) {
    start(Task::ask("why?".to_owned()))
}

fn intend(call: u32) -> (Command, Actor) {
    let command = Command::IntendModelCall {
        call_id: call_id("model", session(), 1, call, 0),
        model: "m".to_owned(),
        prompt_tokens: 10,
        prompt_digest: String::new(),
        shown: Vec::new(),
        worked_ms: 0,
    };
    (command, Actor::Node)
}

fn reply(call: u32, content: Vec<ContentBlock>) -> (Command, Actor) {
    let command = Command::RecordModelReply {
        call_id: call_id("model", session(), 1, call, 0),
        provider: "p".to_owned(),
        content,
        stop: StopReason::EndTurn,
        usage: Usage {
            input_tokens: 100,
            output_tokens: 20,
            ..Usage::default()
        },
    };
    (command, Actor::Node)
}

fn tool_use(id: &str, name: &str) -> ContentBlock {
    calling(id, name, arguments(name))
}

fn calling(id: &str, name: &str, arguments: &str) -> ContentBlock {
    ContentBlock::ToolUse {
        id: id.to_owned(),
        name: name.to_owned(),
        arguments: arguments.to_owned(),
    }
}

/// What the tool takes.
fn arguments(tool: &str) -> &'static str {
    match tool {
        "read_file" => r#"{"path":"lib/a.ex"}"#,
        "write_file" | "run_tests" => r#"{"path":"lib/a.ex","content":""}"#,
        "edit_file" => r#"{"path":"lib/a.ex","edits":[{"old":"a","new":"b"}]}"#,
        "run_command" => r#"{"argv":["mix","test"]}"#,
        _ => "{}",
    }
}

fn intend_tool(id: &str, name: &str) -> (Command, Actor) {
    let calls = vec![ToolCallIntent {
        call_id: id.to_owned(),
        tool_use_id: None,
        name: name.to_owned(),
        arguments: arguments(name).to_owned(),
    }];
    (Command::IntendToolCalls { calls }, Actor::Node)
}

fn finish_tool(id: &str, status: &str) -> (Command, Actor) {
    let outcome = ToolCallOutcome {
        status: status.to_owned(),
        output: Content::Inline("done".to_owned()),
        accesses: Vec::new(),
        changes: Vec::new(),
        verdict: None,
    };
    let command = Command::FinishToolCall {
        call_id: id.to_owned(),
        outcome,
    };
    (command, Actor::Node)
}

fn decide_approval(id: &str, granted: bool) -> (Command, Actor) {
    let command = Command::DecideApproval {
        call_id: id.to_owned(),
        granted,
        reason: String::new(),
    };
    (command, Actor::User("ana".to_owned()))
}

fn then(state: &State) -> Option<Step> {
    next_step(state, session(), None, &Config::default(), 0)
}

/// What the model is told instead of results, each by its first line.
fn told(state: &State) -> Vec<String> {
    let Some(Step::AnswerTools(answered)) = then(state) else {
        panic!("{:?}", then(state))
    };
    let first_line = |text: &str| text.lines().next().unwrap_or_default().to_owned();
    let texts = answered.iter().map(|(_, text)| first_line(text));
    texts
        .map(|line| line.replacen("Not carried out: ", "", 1))
        .collect()
}

#[test]
fn an_idle_session_has_no_next_step() {
    assert_eq!(then(&given(vec![])), None);
}

#[test]
fn a_prompt_calls_the_model() {
    let state = given(vec![ask()]);
    let expected = call_id("model", session(), 1, 0, 0);
    assert_eq!(then(&state), Some(Step::CallModel { call_id: expected }));
}

#[test]
fn a_lost_model_call_is_repeated_under_its_id() {
    let state = given(vec![ask(), intend(0)]);
    let call_id = call_id("model", session(), 1, 0, 0);
    assert_eq!(then(&state), Some(Step::RepeatModelCall { call_id }));
}

#[test]
fn an_answer_without_calls_completes_the_turn() {
    let text = ContentBlock::Text {
        text: "because".to_owned(),
    };
    let state = given(vec![ask(), intend(0), reply(0, vec![text])]);
    assert_eq!(then(&state), Some(Step::Finish(TurnEnd::Completed)));
}

#[test]
fn calls_of_a_reply_are_intended_before_they_run() {
    let uses = vec![tool_use("t1", "read_file"), tool_use("t2", "list_files")];
    let state = given(vec![ask(), intend(0), reply(0, uses)]);
    let Some(Step::IntendTools(calls)) = then(&state) else {
        panic!("{:?}", then(&state))
    };
    let ids: Vec<&str> = calls.iter().map(|call| call.call_id.as_str()).collect();
    assert_eq!(ids, ["t1", "t2"]);
}

#[test]
fn reading_needs_nobody_and_writing_asks() {
    let uses = vec![tool_use("t1", "read_file"), tool_use("t2", "write_file")];
    let state = given(vec![
        ask(),
        intend(0),
        reply(0, uses),
        intend_tool("t1", "read_file"),
        intend_tool("t2", "write_file"),
    ]);
    let expected = Step::AwaitTools {
        dispatch: vec!["t1".to_owned()],
        ask: vec!["t2".to_owned()],
    };
    assert_eq!(then(&state), Some(expected));
}

#[test]
fn a_granted_call_is_dispatched_and_a_denied_one_ends_the_turn() {
    let base = vec![
        ask(),
        intend(0),
        reply(0, vec![tool_use("t1", "write_file")]),
        intend_tool("t1", "write_file"),
    ];
    let mut granted = base.clone();
    granted.push(decide_approval("t1", true));
    let expected = Step::AwaitTools {
        dispatch: vec!["t1".to_owned()],
        ask: vec![],
    };
    assert_eq!(then(&given(granted)), Some(expected));
    let mut denied = base;
    denied.push(decide_approval("t1", false));
    let expected = Step::EndDenied {
        denied: vec!["t1".to_owned()],
    };
    assert_eq!(then(&given(denied)), Some(expected));
}

#[test]
fn an_outcome_goes_back_to_the_model() {
    let state = given(vec![
        ask(),
        intend(0),
        reply(0, vec![tool_use("t1", "read_file")]),
        intend_tool("t1", "read_file"),
        finish_tool("t1", "ok"),
    ]);
    let expected = call_id("model", session(), 1, 1, 0);
    assert_eq!(then(&state), Some(Step::CallModel { call_id: expected }));
}

#[test]
fn every_limit_is_named() {
    let state = given(vec![
        ask(),
        intend(0),
        reply(0, vec![tool_use("t1", "read_file")]),
        intend_tool("t1", "read_file"),
        finish_tool("t1", "ok"),
    ]);
    let cases = [
        (
            "model_calls",
            Config {
                model_calls_max: 1,
                ..Config::default()
            },
            0,
        ),
        (
            "tokens",
            Config {
                turn_tokens_max: 119,
                ..Config::default()
            },
            0,
        ),
        (
            "time",
            Config {
                turn_ms_max: 10,
                ..Config::default()
            },
            11,
        ),
    ];
    for (limit, config, now) in cases {
        let expected = Step::Finish(TurnEnd::LimitReached {
            limit: limit.to_owned(),
        });
        assert_eq!(
            next_step(&state, session(), None, &config, now),
            Some(expected),
            "{limit}"
        );
    }
    let state = given(vec![
        ask(),
        intend(0),
        reply(0, vec![tool_use("t1", "read_file")]),
    ]);
    let config = Config {
        tool_calls_max: 0,
        ..Config::default()
    };
    let expected = Step::Finish(TurnEnd::LimitReached {
        limit: "tool_calls".to_owned(),
    });
    assert_eq!(
        next_step(&state, session(), None, &config, 0),
        Some(expected)
    );
}

#[test]
fn tokens_from_the_cache_do_not_count() {
    let mut state = given(vec![ask()]);
    let mut ends_with = |cache_read_tokens| {
        let usage = &mut state.turn.as_mut().unwrap().usage;
        (usage.input_tokens, usage.cache_read_tokens) = (20_500_000, cache_read_tokens);
        let step = next_step(&state, session(), None, &Config::default(), 0);
        matches!(step, Some(Step::Finish(_)))
    };
    assert_eq!([ends_with(499_999), ends_with(500_000)], [true, false]);
}

#[test]
fn subtasks_count_against_the_cost_of_a_turn() {
    let ends_after = |costs: &[Option<u64>]| {
        let mut options = aiex_contract::AskOptions::default();
        options.limits.micro_usd = Some(2_000_000);
        let text = "why?".to_owned();
        let mut state = given(vec![start(Task::Ask { text, options })]);
        let turn = state.turn.as_mut().unwrap();
        turn.usage.micro_usd = Some(500_000);
        turn.finished_tool_calls
            .extend(costs.iter().map(|cost| FinishedToolCall {
                call_id: "t1".to_owned(),
                name: RunSubtask::NAME.to_owned(),
                arguments: "{}".to_owned(),
                status: "ok".to_owned(),
                output: Content::Inline(RunSubtask::heading("s", *cost) + "\ncost: $9.000000"),
                changed_paths: Vec::new(),
                verdict: None,
            }));
        let limit = "cost".to_owned();
        next_step(&state, session(), None, &Config::default(), 0)
            == Some(Step::Finish(TurnEnd::LimitReached { limit }))
    };
    assert!(!ends_after(&[Some(1_000_000), Some(500_000)]));
    assert!(ends_after(&[Some(1_000_000), Some(500_001)]));
    assert!(ends_after(&[None]));
}

#[test]
fn a_call_that_never_comes_back_ends_with_the_turns_time() {
    let state = given(vec![
        ask(),
        intend(0),
        reply(0, vec![tool_use("t1", "read_file")]),
        intend_tool("t1", "read_file"),
    ]);
    let limits = Config {
        turn_ms_max: 10,
        ..Config::default()
    };
    let expected = Step::Finish(TurnEnd::LimitReached {
        limit: "time".to_owned(),
    });
    assert_eq!(
        next_step(&state, session(), None, &limits, 11),
        Some(expected)
    );
}

#[test]
fn undo_is_one_call_and_asks_no_model() {
    let undo = UndoPlan::Call {
        name: "edit_files".to_owned(),
        arguments: "{}".to_owned(),
    };
    let state = given(vec![start(Task::Undo { turn: 0 })]);
    let step = next_step(&state, session(), Some(&undo), &Config::default(), 0);
    let Some(Step::IntendTools(calls)) = step else {
        panic!("{step:?}")
    };
    let id = calls[0].call_id.clone();
    let done = |status| {
        let state = given(vec![
            start(Task::Undo { turn: 0 }),
            intend_tool(&id, "edit_files"),
            finish_tool(&id, status),
        ]);
        then(&state)
    };
    assert_eq!(done("ok"), Some(Step::Finish(TurnEnd::Completed)));
    assert!(
        matches!(done("failed"), Some(Step::Finish(TurnEnd::Failed { code, .. })) if code == ErrorCode::Conflict)
    );
    assert!(
        matches!(done("denied"), Some(Step::Finish(TurnEnd::Failed { code, .. })) if code == ErrorCode::ApprovalDenied)
    );
}

#[test]
fn call_ids_fit_the_strictest_provider_and_differ() {
    let a = call_id("tool", session(), 1, 2, 3);
    let b = call_id("tool", session(), 1, 2, 4);
    assert_ne!(a, b);
    assert!(
        a.len() <= 40
            && a.bytes()
                .all(|byte| byte.is_ascii_alphanumeric() || byte == b'_')
    );
}

#[test]
fn a_turn_with_the_number_of_a_lost_one_gets_other_call_ids() {
    let lost = given(vec![ask()]).turn.unwrap();
    let again = Turn {
        request_id: "r2".to_owned(),
        ..lost.clone()
    };
    let id_in = |turn| executor_call_id("tool", session(), turn, 0);
    assert_ne!(id_in(&lost), id_in(&again));
}

fn create_tests() -> (Command, Actor) {
    start(Task::CreateTests {
        doctests: false,
        target: "Shop.Price".to_owned(),
        dry_run: false,
        proposed: String::new(),
    })
}

const TESTS: &str = "defmodule A do\n  test \"a\" do\n  end\nend\n";

fn write_tests() -> ContentBlock {
    let file = serde_json::json!({ "path": "test/a_test.exs", "content": TESTS });
    ContentBlock::ToolUse {
        id: "t1".to_owned(),
        name: "write_file".to_owned(),
        arguments: file.to_string(),
    }
}

/// The call that comes next: whom it asks, and with which proposal.
fn asks(state: &State) -> (String, String) {
    let call = crate::prompt::PromptInput::of_turn(state, &Default::default(), String::new())
        .expect("a turn runs");
    let Task::CreateTests { proposed, .. } = call.task else {
        panic!("{:?}", call.task)
    };
    (call.model, proposed)
}

#[test]
fn tests_that_a_model_writes_go_to_the_engine_and_not_to_the_files() {
    let shown = ContentBlock::Text {
        text: format!("These would do:\n\n```elixir\n{TESTS}```\nShall I?"),
    };
    let engine = || (aiex_llm::OFFLINE.to_owned(), TESTS.to_owned());
    for proposal in [write_tests(), shown] {
        let mut turn = vec![create_tests(), intend(0), reply(0, vec![proposal])];
        let state = given(turn.clone());
        let second = call_id("model", session(), 1, 1, 0);
        assert_eq!(then(&state), Some(Step::CallModel { call_id: second }));
        assert_eq!(asks(&state), engine());
        // the engine's own calls run, also the one that writes
        turn.extend([intend(1), reply(1, vec![tool_use("t2", "write_file")])]);
        let state = given(turn.clone());
        assert!(matches!(then(&state), Some(Step::IntendTools(calls)) if calls.len() == 1));
        turn.extend([intend_tool("t2", "write_file"), finish_tool("t2", "ok")]);
        assert_eq!(asks(&given(turn.clone())), engine());
        let done = ContentBlock::Text {
            text: "Kept 1 of 1".to_owned(),
        };
        turn.extend([intend(2), reply(2, vec![done])]);
        assert_eq!(then(&given(turn)), Some(Step::Finish(TurnEnd::Completed)));
    }
}

#[test]
fn a_model_that_thinks_of_tests_reads_and_tries_but_changes_nothing() {
    let uses = vec![tool_use("t1", "run_tests"), tool_use("t2", "edit_file")];
    let mut turn = vec![create_tests(), intend(0), reply(0, uses)];
    assert_eq!(
        told(&given(turn.clone())),
        ["there is no tool `edit_file` here."]
    );
    turn.extend([intend_tool("t2", "edit_file"), finish_tool("t2", "failed")]);
    let Some(Step::IntendTools(calls)) = then(&given(turn.clone())) else {
        panic!("nothing runs")
    };
    assert_eq!(calls.len(), 1);
    assert_eq!(calls[0].name, "run_tests");
    turn.extend([intend_tool("t1", "run_tests"), finish_tool("t1", "ok")]);
    assert!(matches!(
        then(&given(turn.clone())),
        Some(Step::CallModel { .. })
    ));
    assert_eq!(asks(&given(turn)), ("m".to_owned(), String::new()));
}

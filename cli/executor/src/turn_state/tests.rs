//! How events decide a turn's ending.

use super::*;

fn read(json: &str) -> Event {
    let payload = serde_json::from_str(json).expect("json");
    Event::received(&payload).expect(json)
}

fn started(turn: u32, request: &str) -> Event {
    read(&format!(
        r#"{{"type":"turn_started","turn":{turn},"request_id":"{request}","task":{{}},"model":"m","workspace_id":""}}"#
    ))
}

fn finished(end: &str) -> Event {
    read(&format!(
        r#"{{"type":"turn_finished","turn":2,"end":{end}}}"#
    ))
}

fn tool(status: &str) -> Event {
    read(&format!(
        r#"{{"type":"tool_call_finished","turn":2,"call_id":"c","status":"ok","output":{{"inline":""}},"accesses":[],
                "changes":[{{"path":"lib/a.ex","before":null,"after":{{"inline":"x"}}}}],
                "verdict":{{"steps":[{{"name":"compile","status":"{status}","detail":"","duration_ms":1}}]}}}}"#
    ))
}

fn after(events: &[Event]) -> Progress {
    let mut progress = Progress::new(Follow::Request("r-2".into()));
    progress.apply(&started(2, "r-2"));
    for event in events {
        progress.apply(event);
    }
    progress
}

#[test]
fn only_the_followed_turn_counts() {
    let mut progress = Progress::new(Follow::Request("r-2".into()));
    assert!(!progress.apply(&started(1, "r-1")));
    assert!(!progress.apply(&finished(r#"{"end":"completed"}"#)));
    assert!(progress.end().is_none());
    assert!(progress.apply(&started(2, "r-2")));
    assert!(progress.apply(&finished(r#"{"end":"completed"}"#)));
    assert_eq!(progress.ending(), Ending::Done);
}

#[test]
fn a_resumed_request_is_answered_once_it_completes() {
    let completed = finished(r#"{"end":"completed"}"#);
    let mut progress = Progress::new(Follow::Latest);
    progress.apply(&read(
r#"{"type":"turn_started","turn":2,"request_id":"r","task":{"task":"ask","text":"work"},"model":"m","workspace_id":""}"#,
));
    assert!(!progress.is_answered());
    progress.apply(&completed);
    assert!(progress.is_answered());
    let explain = read(
        r#"{"type":"turn_started","turn":2,"request_id":"r-2","task":{"task":"explain","target":"Shop"},"model":"m","workspace_id":""}"#,
    );
    assert!(!after(&[explain, completed]).is_answered());
}

#[test]
fn the_end_decides_the_exit_code() {
    for (end, exit) in [
        (r#"{"end":"completed"}"#, Ending::Done),
        (
            r#"{"end":"cancelled","reason":"ctrl-c"}"#,
            Ending::Cancelled,
        ),
        (
            r#"{"end":"limit_reached","limit":"tokens"}"#,
            Ending::LimitReached,
        ),
        (
            r#"{"end":"failed","code":"verification_failed","message":"","hint":""}"#,
            Ending::Failed(ErrorCode::VerificationFailed),
        ),
        (
            r#"{"end":"failed","code":"provider_failed","message":"","hint":""}"#,
            Ending::Failed(ErrorCode::ProviderFailed),
        ),
        (
            r#"{"end":"failed","code":"unavailable","message":"","hint":""}"#,
            Ending::Failed(ErrorCode::Unavailable),
        ),
        (
            r#"{"end":"failed","code":"moon","message":"","hint":""}"#,
            Ending::Failed(ErrorCode::Internal),
        ),
        (
            r#"{"end":"evaporated"}"#,
            Ending::Failed(ErrorCode::Internal),
        ),
    ] {
        assert_eq!(after(&[finished(end)]).ending(), exit, "{end}");
    }
}

#[test]
fn the_last_verdict_counts_and_a_denial_outweighs_it() {
    let done = finished(r#"{"end":"completed"}"#);
    assert_eq!(
        after(&[tool("failed"), done.clone()]).ending(),
        Ending::VerificationFailed
    );
    let repaired = after(&[tool("failed"), tool("passed"), done.clone()]);
    assert_eq!(repaired.ending(), Ending::Done);
    assert_eq!(repaired.report().changed_files.len(), 1);
    assert_eq!(repaired.report().tool_calls, 2);
    let mut denied = after(&[tool("skipped"), done]);
    assert_eq!(denied.ending(), Ending::Done);
    denied.note_denied();
    assert_eq!(denied.ending(), Ending::Denied);
}

#[test]
fn the_latest_turn_starts_afresh() {
    let mut progress = Progress::new(Follow::Latest);
    progress.apply(&started(2, "a"));
    progress.apply(&tool("failed"));
    progress.apply(&finished(r#"{"end":"completed"}"#));
    progress.apply(&started(3, "b"));
    assert!(progress.end().is_none());
    assert_eq!(
        progress.report(),
        &TurnReport {
            turn: 3,
            ..TurnReport::default()
        }
    );
}

#[test]
fn a_last_check_that_the_policy_denies_leaves_the_turn_unchecked() {
    let events = [
        tool("passed"),
        read(
            r#"{"type":"tool_call_intended","turn":2,"call_id":"v","name":"verify","arguments":"{\"confirm\":true}"}"#,
        ),
        read(
            r#"{"type":"tool_call_finished","turn":2,"call_id":"v","status":"denied","output":{"inline":""},"accesses":[],"changes":[]}"#,
        ),
        finished(r#"{"end":"completed"}"#),
    ];
    assert!(matches!(after(&events).ending(), Ending::NotChecked(_)));
    assert_eq!(
        after(&events).allowing_unchecked(true).ending(),
        Ending::Done
    );
}

#[test]
fn a_deleted_file_is_not_called_changed() {
    let deletion = read(
        r#"{"type":"tool_call_finished","turn":2,"call_id":"d","status":"ok","output":{"inline":""},"accesses":[],
            "changes":[{"path":"lib/b.ex","before":{"inline":"x"},"after":null}]}"#,
    );
    assert_eq!(
        after(&[tool("passed"), deletion]).report().files_text(),
        "changed: lib/a.ex\ndeleted: lib/b.ex"
    );
}

#[test]
fn a_subtask_gets_the_money_that_recorded_subtasks_have_left() {
    let left_after = |micro_usd| {
        let mut progress = after(&[]);
        progress.asked.1.limits.micro_usd = Some(1_000);
        let used = ToolUse {
            name: RunSubtask::NAME.to_owned(),
            arguments: String::new(),
        };
        progress.calls.insert("c".to_owned(), used);
        progress.apply(&Event::ToolCallFinished {
            turn: 2,
            call_id: "c".to_owned(),
            status: "ok".to_owned(),
            output: aiex_contract::Content::Inline(RunSubtask::heading("s", micro_usd)),
            accesses: Vec::new(),
            changes: Vec::new(),
            verdict: None,
        });
        progress
            .for_subtask()
            .map(|(_, options)| options.limits.micro_usd)
    };
    assert_eq!(left_after(Some(300)), Some(Some(700)));
    assert_eq!(left_after(None), None);
}

//! The rest of a reply, after what it took for granted has failed.

use super::*;

const PUSH: &str = r#"{"argv":["sh","-c","git commit -am a && git push"]}"#;
const FORMAT: &str = r#"{"argv":["mix","format"]}"#;
const LOOK: &str = r#"{"argv":["git","status"]}"#;

/// The reply's first call has ended so, and its second is this command.
fn after(first: &str, status: &str, command: &str) -> State {
    let uses = vec![tool_use("t1", first), calling("t2", "run_command", command)];
    given(vec![
        ask(),
        intend(0),
        reply(0, uses),
        intend_tool("t1", first),
        finish_tool("t1", status),
    ])
}

fn refusal(state: &State) -> Option<String> {
    matches!(then(state), Some(Step::AnswerTools(_))).then(|| told(state).concat())
}

#[test]
fn writes_after_a_failed_edit_and_a_push_after_failed_tests_are_not_run() {
    for (first, status, command, expected) in [
        ("edit_file", "failed", FORMAT, Some("an edit before it")),
        ("edit_file", "failed", LOOK, None),
        ("edit_file", "ok", PUSH, None),
        ("run_tests", "failed", PUSH, Some("a check before it")),
        ("run_tests", "failed", FORMAT, None),
        ("read_file", "failed", PUSH, None),
    ] {
        let told = refusal(&after(first, status, command));
        assert_eq!(
            told.is_some(),
            expected.is_some(),
            "{first} {status} {command}: {told:?}"
        );
        assert!(
            told.unwrap_or_default()
                .contains(expected.unwrap_or_default())
        );
    }
}

#[test]
fn writes_after_new_words_of_the_person_are_not_run() {
    let steered = |command| {
        let mut state = after("read_file", "ok", command);
        let event = aiex_session::Event::TurnSteered {
            turn: 1,
            request_id: "r2".to_owned(),
            text: "stop".to_owned(),
        };
        state.evolve(&Recorded {
            seq: state.head + 1,
            at_unix_ms: NOW,
            actor: "user:ana".to_owned(),
            event,
        });
        refusal(&state)
    };
    assert!(steered(FORMAT).unwrap().contains("the user has written"));
    assert_eq!(steered(LOOK), None);
}

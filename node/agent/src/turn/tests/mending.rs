//! Calls that are the model's to mend, and a model that does not.

use super::*;

#[test]
fn what_nobody_can_carry_out_is_the_models_to_mend_and_nobodys_to_approve() {
    for (call, says) in [
        (
            calling("t1", "delete_file", "{}"),
            "there is no tool `delete_file` here.",
        ),
        (
            calling("t1", "write_file", r#"{"path": "lib/a"#),
            "arguments of `write_file` are not usable",
        ),
        (
            calling("t1", "write_file", r#"{"path": "lib/a.ex"}"#),
            "missing field `content`",
        ),
    ] {
        let state = given(vec![ask(), intend(0), reply(0, vec![call])]);
        assert!(told(&state)[0].contains(says), "{:?}", told(&state));
    }
}

#[test]
fn a_call_runs_as_it_is_meant() {
    let call = calling(
        "t1",
        "edit_file",
        r#"{"path": "a.ex", "old": "a", "new": "b"}"#,
    );
    let state = given(vec![ask(), intend(0), reply(0, vec![call])]);
    let Some(Step::IntendTools(calls)) = then(&state) else {
        panic!("{:?}", then(&state))
    };
    assert_eq!(
        calls[0].arguments,
        r#"{"edits":[{"new":"b","old":"a"}],"path":"a.ex"}"#
    );
}

/// Answers every call as the step says, and gives how often the model was asked until the turn ended.
fn asked_until_the_end(call: impl Fn(String) -> ContentBlock) -> (u32, TurnEnd) {
    let mut turn = vec![ask()];
    for number in 0..20 {
        let id = format!("t{number}");
        turn.extend([intend(number), reply(number, vec![call(id.clone())])]);
        match then(&given(turn.clone())) {
            Some(Step::Finish(end)) => return (number + 1, end),
            Some(Step::IntendTools(calls)) => {
                turn.push((Command::IntendToolCalls { calls }, Actor::Node));
                turn.push(finish_tool(&id, "ok"));
            }
            Some(Step::AnswerTools(answered)) => {
                for (call, text) in answered {
                    let calls = vec![call];
                    turn.push((Command::IntendToolCalls { calls }, Actor::Node));
                    let told = crate::session_actor::told(id.clone(), text);
                    turn.push((told, Actor::Node));
                }
            }
            other => panic!("{other:?}"),
        }
    }
    panic!("the turn does not end")
}

#[test]
fn a_model_that_goes_in_circles_is_told_and_then_stopped() {
    for (tool, arguments, calls_max, says) in [
        ("delete_file", "{}", 3, "there is no tool `delete_file`"),
        (
            "read_file",
            "{\"path\": \"lib",
            3,
            "arguments of `read_file` are not usable",
        ),
    ] {
        let (calls, end) = asked_until_the_end(|id| calling(&id, tool, arguments));
        assert_eq!(calls, calls_max, "{tool} {arguments}");
        let TurnEnd::Failed { message, .. } = end else {
            panic!("{end:?}")
        };
        assert!(message.contains(says), "{message}");
    }
}

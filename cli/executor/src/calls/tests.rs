//! Calls at a real tree, with the session's own rules in the place of a node.

mod desk;
mod guards;
mod histories;
mod needs;

use crate::PersonChoice;
use aiex_contract::Event;
use desk::{Desk, NodeKind};
use serde_json::json;

const EVERY_NODE: [NodeKind; 3] = [NodeKind::Recording, NodeKind::BelowLevel, NodeKind::Earlier];

#[test]
fn what_was_saved_while_a_question_was_open_is_asked_about_also_after_all() {
    for node in EVERY_NODE {
        let mut desk = Desk::new(node);
        desk.save("a.txt", Some("one\n"));
        desk.model_asks(vec![(
            "write_file",
            json!({"path": "a.txt", "content": "two\n"}),
        )]);
        desk.settle();
        desk.save("a.txt", Some("one\nmine\n"));
        desk.answer(PersonChoice::All);
        desk.settle();
        let again = desk.question.as_ref().expect("a second question");
        assert!(again.is_repeated && format!("{:?}", again.plan).contains("-mine"));
        assert_eq!(desk.files()["a.txt"], "one\nmine\n", "{node:?}");
    }
}

#[test]
fn a_call_is_planned_after_the_one_before_and_under_its_real_path() {
    for node in EVERY_NODE {
        let mut desk = Desk::new(node);
        desk.save("in/a.txt", Some("one\n"));
        let edit = |old, new| {
            (
                "edit_file",
                json!({"path": "a.txt", "edits": [{"old": old, "new": new}]}),
            )
        };
        desk.model_asks(vec![edit("one", "two"), edit("two", "three")]);
        for before in ["one\n", "two\n"] {
            desk.settle();
            let change = &desk.question.as_ref().expect("a question").changes[0];
            assert_eq!(
                (&*change.path, change.before.as_deref()),
                ("in/a.txt", Some(before))
            );
            desk.answer(PersonChoice::Yes);
        }
        desk.settle();
        assert_eq!(desk.files()["in/a.txt"], "three\n");
    }
}

#[test]
fn what_would_be_refused_is_put_to_nobody() {
    let mut desk = Desk::new(NodeKind::Recording);
    desk.model_asks(vec![
        ("run_command", json!({"argv": ["no-such-program"]})),
        ("write_file", json!({"path": ".git/config", "content": "x"})),
    ]);
    desk.settle();
    let statuses = desk.events.iter().filter_map(|event| match event {
        Event::ToolCallFinished { status, .. } => Some(status.as_str()),
        _ => None,
    });
    assert_eq!(Vec::from_iter(statuses), ["failed", "denied"]);
    assert!(desk.question.is_none());
}

#[test]
fn a_yes_to_an_earlier_plan_does_not_count() {
    let mut desk = Desk::new(NodeKind::Recording);
    desk.model_asks(vec![(
        "write_file",
        json!({"path": "a.txt", "content": "two\n"}),
    )]);
    desk.settle();
    let first = desk.question.as_ref().unwrap().digest.clone();
    desk.save("a.txt", Some("mine\n"));
    desk.answer(PersonChoice::Yes);
    desk.settle();
    assert!(!desk.colleague_approves(Some(first)) && !desk.colleague_approves(None));
    let second = desk.question.as_ref().unwrap().digest.clone();
    assert!(desk.colleague_approves(Some(second)));
    desk.settle();
    assert_eq!(desk.files()["a.txt"], "two\n");
}

#[test]
fn an_approved_call_is_not_run_again_from_another_state_directory() {
    let append = json!({"path": "a.txt", "edits": [{"old": "one\n", "new": "one\nmore\n"}]});
    for (node, call) in [
        (NodeKind::Recording, ("mcp__mail__send", json!({}))),
        (NodeKind::Earlier, ("mcp__mail__send", json!({}))),
        (NodeKind::Recording, ("edit_file", append)),
    ] {
        let mut desk = Desk::new(node);
        desk.save("a.txt", Some("one\n"));
        desk.model_asks(vec![call]);
        desk.settle();
        desk.answer(PersonChoice::Yes);
        while desk.runs == 0 {
            assert!((0..3).any(|line| desk.deliver(line)));
        }
        desk.crash(true);
        desk.settle();
        assert!(
            format!("{:?}", desk.events.last()).contains("not run again"),
            "{node:?}"
        );
        assert!(desk.runs == 1 && desk.question.is_none());
    }
}

#[test]
fn after_a_change_of_branch_nothing_is_written_until_the_model_knows() {
    let mut desk = Desk::of_a_session(NodeKind::Recording, false);
    let write = |path| ("write_file", json!({"path": path, "content": "x\n"}));
    desk.save(".git/HEAD", Some("ref: refs/heads/main\n"));
    desk.model_asks(vec![write("a.txt"), write("b.txt")]);
    desk.settle();
    desk.save(".git/HEAD", Some("ref: refs/heads/hotfix\n"));
    desk.answer(PersonChoice::Yes);
    desk.settle();
    assert!(desk.files().is_empty() && desk.warnings[0].contains("to hotfix"));
    assert!(format!("{:?}", desk.events).contains("HEAD moved during this turn"));
    desk.model_asks(vec![write("a.txt")]);
    desk.settle();
    desk.answer(PersonChoice::Yes);
    desk.settle();
    assert_eq!((desk.files().len(), desk.warnings.len()), (1, 1));
}

#[test]
fn an_unreported_edit_is_not_applied_again_from_another_state_directory() {
    for node in EVERY_NODE {
        let mut desk = Desk::new(node);
        desk.save("a.txt", Some("one\n"));
        desk.model_asks(vec![(
            "edit_file",
            json!({"path": "a.txt", "edits": [{"old": "one", "new": "one\ntwo"}]}),
        )]);
        desk.settle();
        desk.answer(PersonChoice::Yes);
        while desk.writes == 0 {
            assert!((0..3).any(|line| desk.deliver(line)));
        }
        desk.crash(true);
        desk.settle();
        desk.answer(PersonChoice::Yes);
        desk.settle();
        assert_eq!(desk.files()["a.txt"], "one\ntwo\n", "{node:?}");
    }
}

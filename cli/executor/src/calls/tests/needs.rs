//! Need × mode × policy × who answers: a call gets what the owner was shown and agreed to, and nothing else.

use crate::calls::{CallAction, Calls};
use crate::grants::ProjectGrants;
use crate::project_state::ProjectState;
use crate::rules::AllowRule;
use crate::tool_host::{self, ExecutorLocation, Limits, Preparation};
use crate::{Approver, CallQuestion, PersonChoice};
use aiex_contract::{Need, Restrictions, ToolCall};
use aiex_policy::{AccessRequest, Deed, TeamPolicy};
use aiex_proto::v1::ApprovalRequest;
use aiex_tools::{Attendance, PreparedCall};
use serde_json::json;
use std::sync::Arc;

const NEEDS: [&str; 6] = [
    "git",
    "host a.test:443",
    "hex",
    "service localhost:5432",
    "folder /usr",
    "outside",
];
/// Rules as effect, action and subject, with the needs that they leave open.
const POLICIES: [(&[[&str; 3]], &str); 9] = [
    (&[], "git host hex service folder outside"),
    (
        &[["deny", "model", "a/b"]],
        "git host hex service folder outside",
    ),
    (&[["deny", "grant", "*"]], ""),
    (
        &[["deny", "grant", "outside"]],
        "git host hex service folder",
    ),
    (&[["deny", "grant", "service *"]], "git host hex folder"),
    (&[["deny", "read", "secrets"]], "host hex service"),
    (&[["allow", "connect", "b.test"]], "git hex service folder"),
    (&[["approve", "risk", "network"]], "git hex service folder"),
    (
        &[
            ["allow", "connect", "b.test"],
            ["allow", "grant", "outside"],
        ],
        "git hex service folder outside",
    ),
];

#[derive(Debug, Clone, Copy, PartialEq)]
enum Mode {
    Ask,
    Yes,
    AcceptEdits,
    Auto,
    AllOfTurn,
    RuleForCommand,
}

#[derive(Debug, Clone, PartialEq)]
enum Answer {
    Owner(PersonChoice),
    Colleague,
    Nobody,
}

#[test]
fn nothing_gets_more_than_its_question_showed() {
    let place = tempfile::tempdir().unwrap();
    let root = place.path().join("tree");
    assert!(
        std::process::Command::new("git")
            .args(["init", "-q"])
            .arg(&root)
            .status()
            .unwrap()
            .success()
    );
    let state = ProjectState::open(&place.path().join("state")).unwrap();
    let open = |attendance, worker: Option<&str>| {
        tool_host::open(ExecutorLocation {
            attendance,
            worker: worker.map(Into::into),
            ..ExecutorLocation::new(root.clone(), state.clone())
        })
        .unwrap()
    };
    let (attended, others) = (
        open(Attendance::Asked, None),
        [
            open(Attendance::Nobody, None),
            open(Attendance::Asked, Some("w")),
        ],
    );
    for need in NEEDS {
        let arguments =
            json!({"argv": ["git", if need == "git" { "add" } else { "log" }], "needs": [need]});
        let call = ToolCall {
            call_id: "c".into(),
            name: "run_command".into(),
            arguments: arguments.to_string(),
        };
        assert!(
            attended.prepare(&call, &Restrictions::default()).is_err(),
            "{need} with an earlier node"
        );
        assert!(
            others
                .iter()
                .all(|it| it.prepare(&call, &restrictions(&[], &call)).is_err()),
            "{need}"
        );
        for (rules, left_open) in POLICIES {
            let prepared = attended.prepare(&call, &restrictions(rules, &call));
            assert_eq!(
                prepared.is_ok(),
                left_open.contains(need.split(' ').next().unwrap()),
                "{need} under {rules:?}: {prepared:?}"
            );
            prepared
                .into_iter()
                .for_each(|it| check_answers(&call, &Arc::new(it), need));
        }
    }
}

fn check_answers(call: &ToolCall, prepared: &Arc<PreparedCall>, need: &str) {
    use PersonChoice::{All, No, Rule, Yes};
    for mode in [
        Mode::Ask,
        Mode::Yes,
        Mode::AcceptEdits,
        Mode::Auto,
        Mode::AllOfTurn,
        Mode::RuleForCommand,
    ] {
        for answer in [Yes, All, Rule, No]
            .map(Answer::Owner)
            .into_iter()
            .chain([Answer::Colleague, Answer::Nobody])
        {
            let place = tempfile::tempdir_in("/dev/shm")
                .or_else(|_| tempfile::tempdir())
                .unwrap();
            let state = ProjectState::open(place.path()).unwrap();
            let (shown, given) = play(
                approver(&state, call, mode, &answer),
                call,
                prepared,
                &answer,
            );
            let is_remembered = answer == Answer::Owner(Rule) && need != "outside";
            let is_given = is_remembered || answer == Answer::Owner(Yes);
            assert_eq!(
                given,
                is_given.then_some(shown),
                "{need} {mode:?} {answer:?}"
            );
            assert!(given.is_none_or(|it| json!(it) == json!([need])));
            assert_eq!(
                ProjectGrants::read(&state).granted.len(),
                usize::from(is_remembered)
            );
        }
    }
}

fn restrictions(rules: &[[&str; 3]], call: &ToolCall) -> Restrictions {
    let rules = rules.iter().map(|[effect, action, on]| {
        format!(
            "[[rule]]\nname = '{action}'\neffect = '{effect}'\naction = '{action}'\non = ['{on}']\n"
        )
    });
    let request = AccessRequest {
        deed: Deed::of_call(&call.name, &call.arguments),
        ..Default::default()
    };
    Restrictions {
        covers_needs: true,
        ..TeamPolicy::parse(&String::from_iter(rules), &[])
            .unwrap()
            .decide(request)
            .restrictions
    }
}

fn approver(state: &ProjectState, call: &ToolCall, mode: Mode, answer: &Answer) -> Approver {
    let standing = match mode {
        Mode::AcceptEdits => crate::Mode::AcceptEdits,
        Mode::Auto => crate::Mode::Auto,
        Mode::Ask | Mode::Yes | Mode::AllOfTurn | Mode::RuleForCommand => crate::Mode::Ask,
    };
    let mut approver = Approver::new(state.clone(), mode == Mode::Yes, *answer != Answer::Nobody)
        .in_mode(crate::SharedMode::new(standing));
    if mode == Mode::RuleForCommand {
        AllowRule::of_prefix(&["git".to_owned()])
            .store(state, 0)
            .unwrap();
    } else if mode == Mode::AllOfTurn {
        let (reason, plan, digest, changes, is_repeated, open_needs) = Default::default();
        let call = ToolCall {
            call_id: "earlier".into(),
            ..call.clone()
        };
        approver
            .decide(
                &CallQuestion {
                    call,
                    reason,
                    plan,
                    digest,
                    changes,
                    is_repeated,
                    open_needs,
                    cautions: Vec::new(),
                    is_confined: false,
                    is_irreversible: false,
                },
                &PersonChoice::All,
            )
            .unwrap();
    }
    approver
}

/// The needs that were shown, and those with which it ran. The node hands it over whatever was answered.
fn play(
    approver: Approver,
    call: &ToolCall,
    prepared: &Arc<PreparedCall>,
    answer: &Answer,
) -> (Vec<Need>, Option<Vec<Need>>) {
    let mut calls = Calls::new(approver, Limits::default(), false, "here".into());
    let request = ApprovalRequest {
        call_id: "c".into(),
        name: call.name.clone(),
        arguments_json: call.arguments.clone(),
        is_for_planner: true,
        ..Default::default()
    };
    calls.requested(request).unwrap();
    calls.actions().unwrap();
    calls.prepared("c", Preparation::Ready(Arc::clone(prepared)));
    let shown = match calls.actions().unwrap().pop() {
        Some(CallAction::Ask(question)) => question.plan.unwrap().needs().to_vec(),
        _ => Vec::new(),
    };
    match answer {
        Answer::Owner(choice) => calls.chosen("c", choice.clone()).unwrap(),
        Answer::Colleague => calls
            .decided_elsewhere("c", true, "user:ben", true)
            .unwrap(),
        Answer::Nobody => {}
    }
    calls.called(call.clone(), "").unwrap();
    let given = calls
        .actions()
        .unwrap()
        .into_iter()
        .find_map(|action| match action {
            CallAction::Run(_, _, prepared) => Some(prepared.unwrap().effect.needs().to_vec()),
            _ => None,
        });
    (shown, given)
}

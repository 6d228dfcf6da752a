//! Questions that only a hook or `permissions.ask` puts.

use crate::calls::{CallAction, Calls};
use crate::project_state::ProjectState;
use crate::tool_host::{Limits, Preparation};
use crate::{Approver, PersonChoice};
use aiex_contract::{ExtraAccess, PlannedEffect, ToolCall};
use aiex_tools::PreparedCall;
use std::sync::Arc;

#[test]
fn a_no_to_a_guarded_read_goes_to_the_cluster_as_any_denial() {
    let place = tempfile::tempdir().unwrap();
    let approver = Approver::new(ProjectState::open(place.path()).unwrap(), false, true);
    let mut calls = Calls::new(approver, Limits::default(), false, "here".into());
    let call = ToolCall {
        call_id: "c".into(),
        name: "read_file".into(),
        arguments: r#"{"path": "a.txt"}"#.into(),
    };
    let mut prepared = PreparedCall::of_own_command(Vec::new());
    prepared.effect = PlannedEffect::Call {
        name: call.name.clone(),
        arguments: call.arguments.clone(),
        access: ExtraAccess::default(),
    };
    prepared.is_repeatable = true;
    prepared.cautions.push("a hook asks".into());
    calls.expect_guards("c");
    calls.called(call, "").unwrap();
    calls.actions().unwrap();
    calls.prepared("c", Preparation::Ready(Arc::new(prepared)));
    assert!(matches!(
        &calls.actions().unwrap()[..],
        [CallAction::Ask(_)]
    ));

    let choice = PersonChoice::Instead("read b.txt".into());
    calls.chosen("c", choice).unwrap();
    let actions = calls.actions().unwrap();
    assert!(
        matches!(actions.last(), Some(CallAction::Answer(decision, None)) if !decision.granted),
        "{actions:?}"
    );
    assert_eq!(calls.instead.as_deref(), Some("read b.txt"));
}

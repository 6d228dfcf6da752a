//! What the node makes of an executor's plan, and of its answers.

use super::harness::*;
use crate::{ExecutorInfo, Incoming};
use aiex_contract::{OWN_ANSWERS_TERM, PLANS_TERM};
use aiex_session::Event;
use serde_json::json;

async fn asked(policy: serde_json::Value, terms: &[&str]) -> (World, crate::Agent, Client, String) {
    let rename = json!({"operation": "rename_function", "target": "A.b/1", "name": "c"});
    let mut world = World::assembling(vec![vec![Line::Calls("refactor", rename.to_string())]]);
    world.config.approval = serde_json::from_value(policy).unwrap();
    let (agent, _) = world.node_with_session().await;
    let tools = ExecutorInfo {
        terms: terms.iter().map(ToString::to_string).collect(),
        ..Default::default()
    };
    let mut ana = Client::attach(&agent, world.session, 0, Some(tools)).await;
    ana.ask("r1").await;
    let call = ana.approval().await;
    (world, agent, ana, call)
}

#[tokio::test(start_paused = true)]
async fn a_refactoring_that_changes_a_migration_needs_the_approvals_of_one() {
    let (edits, migrations) = (
        json!({"when": ["edit"], "people": 2}),
        json!({"when": ["migration"], "people": 3}),
    );
    for policy in [json!([migrations]), json!([edits, migrations])] {
        let (world, _agent, mut ana, call_id) = asked(policy, &[PLANS_TERM]).await;
        let file = json!({"path": "priv/repo/migrations/1_a.exs", "before": "a", "after": "b", "diff": ""});
        let plan = json!({"made_by": "e", "kind": "change", "files": [file]}).to_string();
        ana.send(Incoming::PlanOffer { call_id, plan }).await;
        ana.approval().await;
        let last = world.events().await.pop().unwrap().event;
        assert!(
            matches!(&last, Event::ApprovalRequested { terms, .. } if terms.people == 3),
            "{last:?}"
        );
    }
}

#[tokio::test(start_paused = true)]
async fn the_words_of_an_executors_answer_do_not_make_it_count_elsewhere() {
    for (terms, expected) in [(&[OWN_ANSWERS_TERM][..], Some(false)), (&[], None)] {
        let (world, _agent, mut ana, call_id) = asked(json!([]), terms).await;
        ana.send(Incoming::ApprovalAnswer {
            call_id,
            granted: true,
            reason: "approved by the person".into(),
        })
        .await;
        ana.tool_call().await;
        let last = world.events().await.pop().unwrap().event;
        assert!(
            matches!(last, Event::ApprovalDecided { counts_elsewhere, .. } if counts_elsewhere == expected)
        );
    }
}

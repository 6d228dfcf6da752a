//! Several people in one session: roles, hand-over, presence, steering, approvals by more than one.

use super::harness::{Client, Ledger, Line, World, outcome, permit, says};
use crate::{Agent, Error, ExecutorInfo, Incoming, Outgoing};
use aiex_security::{SessionFork, SessionList, SessionRead, SessionWrite};
use aiex_session::SessionRole::{Approve, Drive, Watch};
use aiex_session::{ContentBlock, ErrorCode, SessionChange, SessionId, SessionRole, TurnEnd};
use serde_json::json;

const DENIED: Result<(), ErrorCode> = Err(ErrorCode::PermissionDenied);

struct Team {
    world: World,
    agent: Agent,
}

/// A model that runs a migration; ana owns the session.
fn migrating() -> World {
    let call = Line::Calls(
        "run_command",
        r#"{"argv":["mix","ecto.migrate"]}"#.to_owned(),
    );
    World::assembling(vec![vec![call], vec![says("done")], vec![says("more")]])
}

fn guarded() -> World {
    let mut world = migrating();
    let policy =
        json!([{"when": ["migration"], "people": 2, "from": ["role:lead"], "within_ms": 60_000}]);
    world.config.approval = serde_json::from_value(policy).unwrap();
    world
}

fn code<T>(result: Result<T, Error>) -> Result<(), ErrorCode> {
    match result {
        Ok(_) => Ok(()),
        Err(Error::Rejected { code, .. }) => Err(code),
        Err(other) => panic!("{other}"),
    }
}

impl Team {
    async fn of(world: World) -> Self {
        let (agent, _) = world.node_with_session().await;
        Self { world, agent }
    }

    async fn change(&self, user: &str, change: SessionChange) -> Result<(), ErrorCode> {
        code(
            self.agent
                .update(&permit(user, SessionWrite), self.world.session, change)
                .await,
        )
    }

    async fn share(
        &self,
        by: &str,
        with: &str,
        role: Option<SessionRole>,
    ) -> Result<(), ErrorCode> {
        self.change(
            by,
            SessionChange::Share {
                with: format!("user:{with}"),
                role,
            },
        )
        .await
    }

    async fn grant(&self, by: &str, call: &str) -> Result<(), ErrorCode> {
        self.change(
            by,
            SessionChange::Decide {
                call_id: call.to_owned(),
                granted: true,
                reason: String::new(),
            },
        )
        .await
    }

    async fn reads(&self, user: &str, session: SessionId) -> Result<(), ErrorCode> {
        code(
            self.agent
                .view(
                    &permit(user, SessionRead),
                    session,
                    None,
                    (false, usize::MAX),
                )
                .await,
        )
    }

    async fn join(&self, user: &str) -> Client {
        let (permit, tools) = (permit(user, SessionWrite), Some(ExecutorInfo::default()));
        let attachment = self
            .agent
            .attach(&permit, self.world.session, 0, tools)
            .await
            .unwrap();
        Client {
            attachment,
            seen: Vec::new(),
            shown: String::new(),
        }
    }

    /// Ana, and the call that she is asked about.
    async fn waiting(&self) -> (Client, String) {
        let mut ana = self.join("ana").await;
        ana.ask("r1").await;
        let call = ana.approval().await;
        (ana, call)
    }

    async fn is_decided(&self) -> bool {
        self.world.types().await.contains(&"approval_decided")
    }
}

#[tokio::test(start_paused = true)]
async fn a_team_gets_and_loses_access_and_viewers_may_only_watch() {
    let team = Team::of(migrating()).await;
    for (with, role, expected) in [
        ("team:pay", Some(Approve), Ok(())),
        ("team:pay", None, Ok(())),
        ("role:viewer", Some(Watch), Ok(())),
        (
            "role:viewer",
            Some(Approve),
            Err(ErrorCode::InvalidArgument),
        ),
        ("role:laed", Some(Watch), Err(ErrorCode::InvalidArgument)),
    ] {
        let with = with.to_owned();
        let change = SessionChange::Share { with, role };
        assert_eq!(team.change("ana", change).await, expected, "{role:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_colleague_is_asked_with_the_plan_and_a_new_plan_needs_both_again() {
    let team = Team::of(guarded()).await;
    let tools = ExecutorInfo {
        terms: vec![aiex_contract::PLANS_TERM.to_owned()],
        ..Default::default()
    };
    let mut ana = Client::attach(&team.agent, team.world.session, 0, Some(tools)).await;
    ana.ask("r1").await;
    let call = ana.approval().await;
    team.share("ana", "lea", Some(Approve)).await.unwrap();
    let mut lea = team.join("lea").await;
    for task in ["one", "two"] {
        let plan =
            json!({"made_by": "e", "kind": "command", "argv": [task], "env": {}}).to_string();
        ana.send(Incoming::PlanOffer {
            call_id: call.clone(),
            plan: plan.clone(),
        })
        .await;
        let shown = lea.until(|frame| match frame {
            Outgoing::ApprovalRequest { plan, .. } => Some(plan.clone().expect("a plan")),
            _ => None,
        });
        let shown = shown.await;
        assert_eq!(shown.text.shown(), plan);
        let yes = |plan: &str| SessionChange::ApprovePlan {
            call_id: call.clone(),
            plan: plan.to_owned(),
            reason: String::new(),
        };
        assert_eq!(
            team.change("lea", yes("0123456789ab")).await,
            Err(ErrorCode::Conflict)
        );
        team.change("ana", yes(&shown.digest)).await.unwrap();
        assert_eq!(team.world.types().await.last(), Some(&"approval_given"));
        team.change("lea", yes(&shown.digest)).await.unwrap();
        assert_eq!(ana.tool_call().await.0, call);
    }
}

#[tokio::test(start_paused = true)]
async fn a_watcher_sees_all_changes_nothing_and_can_be_sent_away() {
    let team = Team::of(migrating()).await;
    assert_eq!(team.reads("bob", team.world.session).await, DENIED);
    team.share("ana", "bob", Some(Watch)).await.unwrap();
    assert_eq!(
        team.agent
            .list(
                &permit("bob", SessionList),
                aiex_session::SessionQuery::default()
            )
            .await
            .unwrap()
            .sessions
            .len(),
        1
    );
    let (mut ana, call) = team.waiting().await;
    let mut bob = team.join("bob").await;
    bob.ask("r2").await;
    bob.answer(&call, true).await;
    bob.result(&call, outcome("forged")).await;
    bob.send(Incoming::CancelTurn {
        reason: String::new(),
    })
    .await;
    for _ in 0..4 {
        assert_eq!(bob.refusal().await.0, ErrorCode::PermissionDenied);
    }
    assert_eq!(team.share("bob", "bob", Some(Drive)).await, DENIED);

    // his executor is the newer one, and gets nothing
    ana.answer(&call, true).await;
    assert_eq!(
        ana.serve(&mut Ledger::default()).await,
        Some(TurnEnd::Completed)
    );
    bob.turn_end().await;
    assert_eq!(bob.seen, ana.seen);

    let fork = SessionId::from_bytes([8; 16]);
    team.agent
        .fork(
            &permit("ana", SessionFork),
            team.world.session,
            0,
            fork,
            None,
        )
        .await
        .unwrap();
    assert_eq!(team.reads("bob", fork).await, DENIED);
    team.share("ana", "bob", None).await.unwrap();
    assert_eq!(bob.refusal().await.0, ErrorCode::PermissionDenied);
    assert_eq!(bob.next().await, None);
    assert_eq!(team.reads("bob", team.world.session).await, DENIED);
}

#[tokio::test(start_paused = true)]
async fn a_hand_over_moves_the_tools_and_is_told() {
    let team = Team::of(migrating()).await;
    let (mut ana, _) = team.waiting().await;
    ana.send(Incoming::FollowPresence).await;
    team.share("ana", "bob", Some(Drive)).await.unwrap();
    let (mut bob, mut ledger) = (team.join("bob").await, Ledger::default());
    assert_eq!(bob.serve(&mut ledger).await, Some(TurnEnd::Completed));
    assert_eq!(ledger.asked.len(), 1);
    let roles: Vec<_> = ana
        .until(|frame| match frame {
            Outgoing::Presence(told) if told.clients.len() == 2 => {
                Some(told.clients.iter().map(|it| it.role).collect())
            }
            _ => None,
        })
        .await;
    assert_eq!(roles, [Approve, Drive]);
    ana.ask("r2").await;
    assert_eq!(ana.refusal().await.0, ErrorCode::PermissionDenied);
    assert_eq!(team.share("bob", "eve", Some(Watch)).await, DENIED);
    team.share("bob", "ana", Some(Drive)).await.unwrap();
    assert_eq!(team.world.state().await.access.members["user:bob"], Approve);
}

#[tokio::test(start_paused = true)]
async fn a_migration_needs_two_people_and_a_lead_also_on_the_next_node() {
    let mut team = Team::of(guarded()).await;
    team.share("ana", "bob", Some(Approve)).await.unwrap();
    let (_ana, call) = team.waiting().await;
    for user in ["ana", "ana", "bob"] {
        team.grant(user, &call).await.unwrap();
    }
    assert_eq!(team.grant("eve", &call).await, DENIED);
    assert!(!team.is_decided().await);
    team.agent.shutdown().await;
    team.agent = team.world.node().0;
    team.grant("lea", &call).await.unwrap();
    assert!(team.is_decided().await);
    assert_eq!(team.grant("lea", "another").await, DENIED);
}

#[tokio::test(start_paused = true)]
async fn one_lead_is_not_two_and_silence_denies() {
    let team = Team::of(guarded()).await;
    let (mut ana, call) = team.waiting().await;
    for _ in 0..2 {
        team.grant("lea", &call).await.unwrap();
    }
    assert!(!team.is_decided().await);
    team.world.pass_ms(60_000);
    assert!(team.grant("ana", &call).await.is_err());
    assert!(matches!(
        ana.turn_end().await,
        TurnEnd::Failed {
            code: ErrorCode::ApprovalDenied,
            ..
        }
    ));
}

#[tokio::test(start_paused = true)]
async fn a_request_lets_somebody_in_for_one_call() {
    let team = Team::of(migrating()).await;
    let (_ana, call) = team.waiting().await;
    let request = SessionChange::RequestApproval {
        call_id: call.clone(),
        from: vec!["user:bob".to_owned()],
        within_ms: 1_000,
    };
    team.change("ana", request).await.unwrap();
    team.grant("ana", &call).await.unwrap();
    assert!(!team.is_decided().await);
    assert_eq!(team.join("bob").await.approval().await, call);
    team.grant("bob", &call).await.unwrap();
    assert_eq!(team.reads("bob", team.world.session).await, DENIED);
}

#[tokio::test(start_paused = true)]
async fn steering_is_read_once_behind_the_open_call() {
    let team = Team::of(migrating()).await;
    let (mut ana, call) = team.waiting().await;
    let steer = SessionChange::Steer {
        request_id: "s".to_owned(),
        text: "in cents".to_owned(),
    };
    for _ in 0..2 {
        team.change("ana", steer.clone()).await.unwrap();
    }
    ana.answer(&call, true).await;
    ana.serve(&mut Ledger::default()).await;
    let messages = team.world.state().await.messages;
    assert!(matches!(
        messages[2].content[..],
        [ContentBlock::ToolResult { .. }]
    ));
    assert_eq!(
        messages[3].content,
        [ContentBlock::Text {
            text: "in cents".to_owned()
        }]
    );
}

#[tokio::test(start_paused = true)]
async fn beside_older_nodes_nothing_new_is_written_and_the_policy_still_holds() {
    let mut world = guarded();
    world.feature_level = 2;
    let team = Team::of(world).await;
    assert_eq!(
        team.share("ana", "bob", Some(Watch)).await,
        Err(ErrorCode::Conflict)
    );
    let (mut ana, mut ledger) = (team.join("ana").await, Ledger::default());
    ana.ask("r1").await;
    assert!(matches!(
        ana.serve(&mut ledger).await,
        Some(TurnEnd::Failed { .. })
    ));
    assert!(ledger.asked.is_empty());
    assert!(
        team.world
            .events()
            .await
            .iter()
            .all(|it| it.event.feature_level() <= 2)
    );
}

#[tokio::test(start_paused = true)]
async fn nobody_takes_over_in_the_middle_of_an_approved_call() {
    let team = Team::of(migrating()).await;
    let (_ana, call) = team.waiting().await;
    team.grant("ana", &call).await.unwrap();
    assert_eq!(
        team.share("ana", "bob", Some(Drive)).await,
        Err(ErrorCode::Conflict)
    );
}

#[tokio::test(start_paused = true)]
async fn a_request_expires_also_while_nobody_is_attached() {
    let mut team = Team::of(migrating()).await;
    let (_ana, call_id) = team.waiting().await;
    let from = vec!["user:bob".to_owned()];
    team.change(
        "ana",
        SessionChange::RequestApproval {
            call_id,
            from,
            within_ms: 60_000,
        },
    )
    .await
    .unwrap();
    team.agent.shutdown().await;
    team.agent = team.world.node().0;
    team.reads("bob", team.world.session).await.unwrap();
    team.world.pass_ms(60_000);
    assert_eq!(team.reads("bob", team.world.session).await, DENIED);
}

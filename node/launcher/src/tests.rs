//! Admission, supervision and the choice of a pool.

use crate::kubernetes::manifests::state_of_pod;
use crate::{
    Config, LaunchState, Launched, RowStage, SupervisorStep, WorkerRow, admitted, next_step,
};
use aiex_contract::background::{BackgroundStatus, WorkerJob};
use serde_json::json;

/// The order in which seven old tasks of one team and three new ones of another get a worker.
fn order(running_max: usize, team_running_max: usize) -> String {
    let config = Config {
        running_max,
        team_running_max,
        ..Config::default()
    };
    let row = |(team, asked_unix_ms): (char, i64)| WorkerRow {
        team: team.into(),
        asked_unix_ms,
        stage: RowStage::Queued,
        ..Default::default()
    };
    let mut rows = Vec::from_iter("aaaaaaabbb".chars().zip(0..).map(row));
    let (mut served, mut order) = (Vec::new(), Vec::new());
    for ended in 0..10 {
        for place in admitted(&Vec::from_iter(&rows), &config, &mut served) {
            rows[place].stage = RowStage::Admitted;
            order.push(place);
        }
        let running = || rows.iter().filter(|it| it.has_room());
        assert!(
            running().count() <= running_max
                && running().filter(|it| it.team == "a").count() <= team_running_max
        );
        rows[order[ended]].stage = RowStage::Resting;
    }
    order.iter().map(ToString::to_string).collect()
}

#[test]
fn teams_take_turns_within_the_limits() {
    for (all, team) in [(4, 4), (1, 1), (4, 1)] {
        assert_eq!(order(all, team), "0718293456");
    }
}

fn step(
    failures: u32,
    change: fn(&mut BackgroundStatus),
    seen: &LaunchState,
    now: i64,
) -> SupervisorStep {
    let worker = Launched {
        token_id: String::new(),
        namespace: String::new(),
        job: WorkerJob::Tools,
        at_unix_ms: 0,
        epoch: 0,
        outcomes: 0,
    };
    let row = WorkerRow {
        stage: RowStage::Launched(worker),
        failures,
        ..Default::default()
    };
    let mut session = BackgroundStatus {
        needs: Some(WorkerJob::Tools),
        ..Default::default()
    };
    session.state.work = Some(Box::new(aiex_contract::background::SentWork {
        executor: Some((String::new(), WorkerJob::Tools)),
        ..Default::default()
    }));
    change(&mut session);
    next_step(&row, &session, seen, &[&row], &Config::default(), now)
}

#[test]
fn only_workers_that_fail_without_progress_end_the_turn() {
    let ended = LaunchState::Ended("OOMKilled".into());
    assert!(
        matches!(step(3, |_| {}, &ended, 0), SupervisorStep::GiveUp { cause } if cause.ends_with("OOMKilled"))
    );
    assert!(matches!(
        step(
            3,
            |it| it.state.work.as_mut().unwrap().outcomes = 1,
            &ended,
            0
        ),
        SupervisorStep::Stop { failures: 1, .. }
    ));
}

#[test]
fn a_running_pod_that_is_silent_is_replaced() {
    assert_eq!(
        step(0, |it| it.state.epoch = 1, &LaunchState::Running, 1 << 30),
        SupervisorStep::Nothing
    );
    assert!(matches!(
        step(
            0,
            |it| (it.state.epoch, it.silent_ms) = (1, 16_000),
            &LaunchState::Running,
            0
        ),
        SupervisorStep::Stop { .. }
    ));
}

#[test]
fn a_pod_that_cannot_be_scheduled_says_why_and_is_given_up() {
    let seen = state_of_pod(
        &json!({"status": {"conditions": [{"type": "PodScheduled", "status": "False", "message": "1 Insufficient cpu"}]}}),
    );
    assert!(
        matches!(step(0, |_| {}, &seen, 1), SupervisorStep::Tell { reason, .. } if reason.ends_with("Insufficient cpu"))
    );
    assert!(
        matches!(step(0, |_| {}, &seen, 600_001), SupervisorStep::GiveUp { cause } if cause.ends_with("Insufficient cpu"))
    );
}

#[test]
fn a_pool_is_chosen_by_name_or_by_the_minor_version() {
    let config: Config = serde_json::from_value(
        json!({"pool": [{"name": "new", "elixir": "1.19.5"}, {"name": "old", "elixir": "1.17.0"}]}),
    )
    .unwrap();
    for (name, elixir, chosen) in [
        ("", "", Some("new")),
        ("", "1.17.3-otp-27", Some("old")),
        ("", "1.1", None),
        ("new", "1.17", Some("new")),
        ("x", "", None),
    ] {
        assert_eq!(
            config.pool_for(name, elixir).ok().map(|it| &*it.name),
            chosen
        );
    }
}

#[tokio::test]
async fn a_closed_address_where_nothing_listens_is_refused() {
    let socket = tokio::net::TcpSocket::new_v4().unwrap();
    socket.bind(([127, 0, 0, 1], 0).into()).unwrap();
    let address = socket.local_addr().unwrap();
    let check = async || crate::kubernetes::listening(&address.to_string()).await;
    assert!(
        check()
            .await
            .unwrap_err()
            .contains("workers.closed_address")
    );
    let _listener = socket.listen(1).unwrap();
    assert_eq!(check().await, Ok(address));
}

#[test]
fn time_in_a_queue_does_not_count_against_the_start() {
    let day = 86_400_000;
    assert!(matches!(
        step(0, |_| {}, &LaunchState::Queued, 1),
        SupervisorStep::Tell {
            is_queued: true,
            ..
        }
    ));
    assert!(
        matches!(step(0, |_| {}, &LaunchState::Queued, day), SupervisorStep::Move(RowStage::Launched(it)) if it.at_unix_ms == day)
    );
}

#[test]
fn a_forge_is_open_to_each_of_a_persons_teams() {
    let forge =
        json!({"url": "https://git.test/acme", "kind": "github", "token": "t", "teams": ["shop"]});
    let config: Config = serde_json::from_value(json!({"forge": [forge]})).unwrap();
    let is_open = |teams: [&str; 2]| {
        config
            .forge_for("https://git.test/acme/app", &teams.map(str::to_owned))
            .is_ok()
    };
    assert!(is_open(["billing", "shop"]));
    assert!(!is_open(["billing", "search"]));
}

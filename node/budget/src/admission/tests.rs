//! Which budgets bind an attempt, and what it costs them; over a real ledger on one node.

use super::*;
use crate::{Price, Rates};
use aiex_coordinator::{Config, Coordinator, StateMachine, StateTx, TimeOfDay};
use aiex_dialect::Usage;
use aiex_llm::{ErrorKind, Payer};
use std::sync::atomic::{AtomicI64, Ordering};

fn intent() -> Intent {
    Intent {
        payer: Payer {
            project: String::new(),
            user: "ana".to_owned(),
            token_id: Some("t1".to_owned()),
        },
        model: "large".to_owned(),
        target: "openai/gpt".to_owned(),
        input_tokens: 10,
        output_tokens_max: Some(20),
        ..Intent::default()
    }
}

#[test]
fn an_attempt_is_bound_by_everything_that_names_it() {
    let names = binding(&intent(), Some("core"), |_| true, |_| Vec::new());
    for (key, name) in &names {
        assert_eq!(
            binding(
                &intent(),
                Some("core"),
                |asked| asked == key,
                |_| Vec::new()
            ),
            [(key.clone(), name.clone())]
        );
    }
    for name in [
        "money/month/all",
        "requests/minute/team:core",
        "in-flight/moment/user:ana",
        "money/day/token:t1",
        "money/day/user:ana,model:large",
        "output-tokens/hour/model:large",
        "input-tokens/minute/model:openai/gpt",
    ] {
        let is_it = |(key, _): &&(Vec<u8>, Name)| key == name.as_bytes();
        assert_eq!(names.iter().filter(is_it).count(), 1, "{name}");
    }
    // Four measures in four windows, and calls at the same time.
    assert_eq!(names.len(), 8 * (4 * 4 + 1));
}

fn price() -> Price {
    let rates = Rates {
        input: 1_000_000,
        cache_read: 100_000,
        cache_write: 1_000_000,
        cache_write_long: None,
        output: 10_000_000,
    };
    Price {
        rates,
        ..Price::default()
    }
}

/// Nothing here is about sessions.
struct Nothing;

impl StateMachine for Nothing {
    fn apply(&self, _: &mut dyn StateTx, _: u64, _: &[u8]) -> Vec<u8> {
        Vec::new()
    }
}

const DAY_MS: i64 = 86_400_000;
const LIMIT: Duration = Duration::from_secs(20);

/// Looks until it holds.
async fn until(mut holds: impl AsyncFnMut() -> bool) {
    let mut looks = tokio::time::interval(Duration::from_millis(20));
    let held = async {
        while !holds().await {
            looks.tick().await;
        }
    };
    tokio::time::timeout(LIMIT, held).await.expect("it holds");
}

/// Starts a node without peers, at noon of day 20,000 of a clock that the test sets.
async fn start_alone(dir: &std::path::Path) -> (Budgets, Coordinator, Arc<AtomicI64>) {
    let now = Arc::new(AtomicI64::new(20_000 * DAY_MS + DAY_MS / 2));
    let clock = Arc::clone(&now);
    let config = Config {
        time_of_day: TimeOfDay(Arc::new(move || clock.load(Ordering::Relaxed))),
        ..Config::new(dir)
    };
    let (cluster, coordinator) = Coordinator::start(config, Arc::new(Nothing)).await.unwrap();
    let budgets = Budgets::open(cluster, &dir.join("calls")).unwrap();
    (budgets, coordinator, now)
}

/// Moves the clock, and does what the node's tasks would then do.
async fn move_clock(budgets: &Budgets, now: &AtomicI64, by_ms: i64) {
    now.fetch_add(by_ms, Ordering::Relaxed);
    budgets.inner.cluster.compare_clocks().await;
    budgets.begin_periods().await.unwrap();
}

/// Makes one call of Ana's, and waits until the cluster has counted it.
async fn call(budgets: &Budgets) {
    let admission = budgets.reserve(asking("ana", 10)).await.unwrap();
    let (usage, outcome) = (Usage::default(), Outcome::Answered);
    admission.settle(&Bill { usage, outcome });
    budgets.close_books().await.unwrap();
}

async fn used_of_each(budgets: &Budgets) -> Vec<u64> {
    let all = budgets.list().await.unwrap();
    all.iter().map(|budget| budget.used).collect()
}

fn asking(user: &str, output_tokens: u64) -> Intent {
    let mut intent = intent();
    intent.payer.user = user.to_owned();
    intent.input_tokens = 1_000;
    intent.output_tokens_max = Some(output_tokens);
    intent
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_attempt_is_paid_from_every_budget_that_binds_it() {
    let dir = tempfile::tempdir().unwrap();
    let (budgets, coordinator, now) = start_alone(dir.path()).await;
    assert_eq!(budgets.set_price("openai/gpt", price()).await.unwrap(), 1);
    assert_eq!(budgets.set_price("openai/gpt", price()).await.unwrap(), 1);
    budgets.set_team("ana", Some("core")).await.unwrap();
    let money: Name = "money/day/team:core".parse().unwrap();
    let tokens: Name = "output-tokens/month/model:openai/gpt".parse().unwrap();
    budgets.set(&money, 20_000, None).await.unwrap();
    budgets.set(&tokens, 1_500, None).await.unwrap();

    // 1000 in and 1000 out are reserved for 11000 millionths of a dollar.
    let admission = budgets.reserve(asking("ana", 1_000)).await.unwrap();
    let refused = budgets.reserve(asking("ana", 1_000)).await.err().unwrap();
    let ErrorKind::Budget { elsewhere, .. } = refused.kind else {
        panic!("{refused:?}")
    };
    assert_eq!(elsewhere, refused.message.contains("model:openai/gpt"));
    let usage = Usage {
        input: 1_000,
        cache_read: 500,
        output: 600,
        ..Usage::default()
    };
    let outcome = Outcome::Answered;
    admission.settle(&Bill { usage, outcome });
    let cost = 500 + 50 + 6_000;
    let used = async |name: &Name| {
        let all = budgets.list().await.unwrap();
        let standing = all.into_iter().find(|standing| standing.name == *name);
        standing.unwrap().used
    };
    until(async || used(&money).await == cost && used(&tokens).await == 600).await;

    // Somebody else has the model's budget only, and nobody more than is left of it.
    let admission = budgets.reserve(asking("ben", 900)).await.unwrap();
    let error = aiex_llm::Error::new(ErrorKind::Server, "down");
    let (usage, outcome) = (Usage::default(), Outcome::Refused(error));
    admission.settle(&Bill { usage, outcome });
    let refused = budgets.reserve(asking("ben", 2_000)).await.err().unwrap();
    assert!(refused.message.contains(&tokens.to_string()), "{refused}");

    // The cluster hears of it once; a call that was refused used nothing.
    budgets.close_books().await.unwrap();
    budgets.close_books().await.unwrap();
    let rows = budgets.usage(1).await.unwrap();
    assert_eq!(rows.len(), 1, "{rows:?}");
    let (row, figures) = (&rows[0].row, rows[0].figures);
    assert_eq!((&*row.user, &*row.team, row.day), ("ana", "core", 20_000));
    assert_eq!((figures.calls, figures.micro_usd), (1, cost));

    // The day is over, the month is not.
    move_clock(&budgets, &now, DAY_MS).await;
    assert_eq!((used(&money).await, used(&tokens).await), (0, 600));
    assert!(budgets.usage(1).await.unwrap().is_empty());
    assert_eq!(budgets.usage(2).await.unwrap().len(), 1);
    assert!(budgets.remove(&tokens).await.unwrap());
    assert!(!budgets.remove(&tokens).await.unwrap());
    coordinator.shutdown().await.unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_budget_of_output_tokens_caps_a_request_without_a_limit() {
    let dir = tempfile::tempdir().unwrap();
    let started = Coordinator::start(Config::new(dir.path()), Arc::new(Nothing)).await;
    let (cluster, coordinator) = started.unwrap();
    let budgets = Budgets::open(cluster, &dir.path().join("calls")).unwrap();
    for (user, amount, expected) in [
        ("ana", 10_000, Some(4_096)),
        ("ben", 100_000, Some(16_384)),
        ("cem", 1_000_000, None),
    ] {
        let name: Name = format!("output-tokens/day/user:{user}").parse().unwrap();
        budgets.set(&name, amount, None).await.unwrap();
        let intent = Intent {
            output_tokens_max: None,
            ..asking(user, 0)
        };
        // a slow ledger makes the node try a lower limit
        until(async || {
            let admission = budgets.reserve(intent.clone()).await;
            admission.is_ok_and(|admission| admission.output_limit() == expected)
        })
        .await;
    }
    coordinator.shutdown().await.unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn sign_on_changes_only_the_teams_that_it_manages() {
    let dir = tempfile::tempdir().unwrap();
    let started = Coordinator::start(Config::new(dir.path()), Arc::new(Nothing)).await;
    let (cluster, coordinator) = started.unwrap();
    let budgets = Budgets::open(cluster.clone(), &dir.path().join("calls")).unwrap();
    until(async || budgets.is_upgraded()).await;
    budgets.join_team("ana", "contractors").await.unwrap();
    for (team, expected) in [
        (None, "contractors"),
        (Some("shop"), "shop contractors"),
        (Some("web"), "web contractors"),
        (None, "contractors"),
    ] {
        let set = budgets.set_managed_team("ana", team, &["shop", "web"]);
        set.await.unwrap();
        until(async || {
            let known = crate::Memberships::local(&cluster).await.unwrap();
            known.teams_of("ana").eq(expected.split(' '))
        })
        .await;
    }
    coordinator.shutdown().await.unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_jump_of_years_starts_no_period_and_deletes_no_usage() {
    let dir = tempfile::tempdir().unwrap();
    let (budgets, coordinator, now) = start_alone(dir.path()).await;
    let name = "requests/day/user:ana".parse().unwrap();
    budgets.set(&name, 10, None).await.unwrap();
    call(&budgets).await;

    for (by_days, calls) in [(1_000, 2), (-2_000, 3), (1_000, 4)] {
        move_clock(&budgets, &now, by_days * DAY_MS).await;
        budgets.set(&name, 10, None).await.unwrap();
        call(&budgets).await;
        assert_eq!(used_of_each(&budgets).await, [calls]);
        assert_eq!(budgets.used_in_period(&name).await, Some(calls));
    }
    coordinator.shutdown().await.unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_budget_in_a_future_period_returns_with_what_was_used() {
    let dir = tempfile::tempdir().unwrap();
    let (budgets, coordinator, now) = start_alone(dir.path()).await;
    let quota = budgets.inner.cluster.quota();
    let names = [
        "requests/day/token:t1",
        "requests/day/user:ana",
        "requests/month/all",
    ];
    let names = names.map(|name| name.parse::<Name>().unwrap());
    for name in &names {
        budgets.set(name, 3, None).await.unwrap();
    }
    call(&budgets).await;

    // As release 0.5.0 left them: 500 days ahead, and used up since.
    for name in &names {
        quota.begin_period(&name.key(), 20_500, 3).await.unwrap();
    }
    assert_eq!(used_of_each(&budgets).await, [3, 3, 3]);
    // A node died in the middle of repairing one of them.
    let interrupted = aiex_coordinator::LimitKind::InFlight { most: 3 };
    let policy = aiex_coordinator::IsolationPolicy::Strict;
    quota
        .set_limit(&names[1].key(), interrupted, policy)
        .await
        .unwrap();

    for _ in 0..2 {
        budgets.begin_periods().await.unwrap();
        assert_eq!(used_of_each(&budgets).await, [1, 1, 1]);
    }
    call(&budgets).await;
    call(&budgets).await;
    let refused = budgets.reserve(asking("ana", 10)).await.err().unwrap();
    assert!(refused.message.contains("is used up"), "{refused}");

    move_clock(&budgets, &now, DAY_MS).await;
    assert_eq!(used_of_each(&budgets).await, [0, 0, 3]);
    coordinator.shutdown().await.unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_budget_is_not_used_up_while_its_rest_is_only_reserved() {
    let dir = tempfile::tempdir().unwrap();
    let (budgets, coordinator, _) = start_alone(dir.path()).await;
    let name = "requests/day/user:ana".parse().unwrap();
    budgets.set(&name, 1, None).await.unwrap();

    let running = budgets.reserve(asking("ana", 10)).await.unwrap();
    let refused = budgets.reserve(asking("ana", 10)).await.err().unwrap();
    assert!(refused.message.contains("is reserved"), "{refused}");
    let refusal = refused.refusal.unwrap();
    assert_eq!((refusal.retryable, refusal.code), (true, None));
    assert_eq!(refusal.retry_after_ms, Some(1_000));

    drop(running);
    call(&budgets).await;
    let refused = budgets.reserve(asking("ana", 10)).await.err().unwrap();
    assert!(
        refused.message.contains("is used up; try again in 12 h"),
        "{refused}"
    );
    coordinator.shutdown().await.unwrap();
}

#[test]
fn a_budget_that_was_stored_with_capitals_binds_every_spelling() {
    let mut intent = intent();
    intent.payer.user = "ana@example.com".into();
    let stored = |key: &[u8]| key == b"money/month/user:Ana@Example.com";
    assert_eq!(
        binding(&intent, None, stored, |_| vec!["Ana@Example.com".into()]).len(),
        1
    );
}

//! Where calls go while ownership moves. Time stands still but for the pauses.

use super::*;
use aiex_coordinator::NodeId;
use std::sync::Mutex;
use tonic::Request;
use tonic::transport::{Channel, Endpoint};

/// Owners as they are seen, look by look; the last one stays.
struct Seen(Mutex<Vec<Owner>>);

impl Seen {
    fn of(owners: &[Owner]) -> Self {
        Self(Mutex::new(owners.iter().rev().copied().collect()))
    }
}

impl Peers for Seen {
    fn owner(&self, _: ShardId) -> Owner {
        let mut owners = self.0.lock().unwrap();
        match owners.len() {
            1 => owners[0],
            _ => owners.pop().unwrap(),
        }
    }

    fn client_channel(&self, _: NodeId) -> Result<Channel, aiex_coordinator::Error> {
        Ok(Endpoint::from_static("http://127.0.0.1:1").connect_lazy())
    }

    fn others(&self) -> Vec<NodeId> {
        let owners = self.0.lock().unwrap();
        owners
            .contains(&THERE)
            .then_some(NodeId(2))
            .into_iter()
            .collect()
    }
}

const THERE: Owner = Owner::There(NodeId(2));

fn search(seen: &dyn Peers) -> OwnerSearch<'_> {
    OwnerSearch::begin(
        seen,
        Box::leak(Box::default()),
        ShardId(0),
        Caller::of(&Request::new(())),
    )
}

fn unavailable() -> Result<(), Refusal> {
    Err(no_owner())
}

/// A node without a replica: it names the preferred leader until it looks.
struct WithoutReplica(Mutex<Owner>);

impl Peers for WithoutReplica {
    fn owner(&self, _: ShardId) -> Owner {
        *self.0.lock().unwrap()
    }

    fn look_up_owner(&self, _: ShardId) -> futures_util::future::BoxFuture<'_, ()> {
        Box::pin(async { *self.0.lock().unwrap() = Owner::There(NodeId(3)) })
    }

    fn client_channel(&self, node: NodeId) -> Result<Channel, aiex_coordinator::Error> {
        Seen::of(&[]).client_channel(node)
    }

    fn others(&self) -> Vec<NodeId> {
        vec![NodeId(2), NodeId(3)]
    }
}

#[tokio::test(start_paused = true)]
async fn the_leader_is_looked_up_when_the_preferred_one_refuses_or_hangs() {
    for hangs in [false, true] {
        let peers = WithoutReplica(Mutex::new(THERE));
        let mut search = search(&peers);
        assert!(matches!(search.way().await, Ok(Way::There(it)) if it.node() == NodeId(2)));
        let tried = if hangs {
            let hanging = search.unless_deposed(std::future::pending());
            tokio::time::timeout(LAST_ANSWER * 3, hanging)
                .await
                .unwrap()
        } else {
            unavailable()
        };
        assert_eq!(search.settled(tried).await, None);
        assert!(matches!(search.way().await, Ok(Way::There(it)) if it.node() == NodeId(3)));
    }
}

#[tokio::test(start_paused = true)]
async fn an_election_is_only_a_pause() {
    let seen = Seen::of(&[Owner::Unknown, Owner::Unknown, Owner::Unknown, Owner::Here]);
    let mut search = search(&seen);
    assert!(matches!(search.way().await, Ok(Way::Here)));
    assert_eq!(search.settled(Ok(7)).await, Some(Ok(7)));
}

#[tokio::test(start_paused = true)]
async fn a_new_owner_is_asked_at_once() {
    let seen = Seen::of(&[THERE, THERE, Owner::Here]);
    let mut search = search(&seen);
    // the last pauses are long: only the change ends this one early
    search.tries = TRIES_MAX - 2;
    assert!(matches!(search.way().await, Ok(Way::There(_))));
    let begun = Instant::now();
    assert_eq!(search.settled(unavailable()).await, None);
    assert!(begun.elapsed() <= LOOK_EVERY * 3, "{:?}", begun.elapsed());
    assert!(matches!(search.way().await, Ok(Way::Here)));
}

#[tokio::test(start_paused = true)]
async fn an_owner_that_never_answers_is_given_up_in_time() {
    let seen = Seen::of(&[THERE]);
    let mut search = search(&seen);
    let begun = Instant::now();
    let mut tries = 0;
    let refusal = loop {
        assert!(matches!(search.way().await, Ok(Way::There(_))));
        tries += 1;
        if let Some(settled) = search.settled(unavailable()).await {
            break settled.unwrap_err();
        }
    };
    assert_eq!(tries, TRIES_MAX);
    assert!(refusal.retryable());
    // longer than a leader needs to be replaced, shorter than a person waits
    let took = begun.elapsed();
    assert!(took > Duration::from_secs(2), "{took:?}");
    assert!(took < Duration::from_secs(6), "{took:?}");
}

#[tokio::test(start_paused = true)]
async fn a_shard_without_a_leader_is_given_up_in_time() {
    let seen = Seen::of(&[Owner::Unknown]);
    let begun = Instant::now();
    let refusal = search(&seen).way().await.err().unwrap();
    assert!(refusal.retryable());
    assert!(begun.elapsed() < Duration::from_secs(6));
}

#[tokio::test(start_paused = true)]
async fn what_repeating_does_not_change_is_told_at_once() {
    let seen = Seen::of(&[Owner::Here]);
    let mut search = search(&seen);
    let wrong = Refusal::invalid("no", "");
    assert_eq!(
        search.settled::<()>(Err(wrong.clone())).await,
        Some(Err(wrong))
    );
}

#[tokio::test(start_paused = true)]
async fn a_node_alone_does_not_look_for_others() {
    let seen = Seen::of(&[Owner::Here]);
    let mut search = search(&seen);
    assert!(matches!(search.way().await, Ok(Way::Here)));
    let begun = Instant::now();
    assert_eq!(search.settled(unavailable()).await, Some(unavailable()));
    assert_eq!(begun.elapsed(), Duration::ZERO);
}

#[tokio::test(start_paused = true)]
async fn a_relayed_call_is_never_relayed_again_nor_kept_waiting() {
    let mut request = Request::new(());
    let mark = "1".parse().unwrap();
    request.metadata_mut().insert("aiex-relayed", mark);
    let begun = Instant::now();
    for owner in [THERE, Owner::Unknown] {
        let seen = Seen::of(&[owner]);
        let mut search = OwnerSearch::begin(
            &seen,
            Box::leak(Box::default()),
            ShardId(0),
            Caller::of(&request),
        );
        assert!(search.way().await.err().unwrap().retryable());
    }
    let seen = Seen::of(&[Owner::Here]);
    let mut search = OwnerSearch::begin(
        &seen,
        Box::leak(Box::default()),
        ShardId(0),
        Caller::of(&request),
    );
    assert!(matches!(search.way().await, Ok(Way::Here)));
    assert_eq!(
        search.settled(unavailable()).await,
        Some(unavailable()),
        "the first node looks again"
    );
    assert_eq!(begun.elapsed(), Duration::ZERO);
}

#[tokio::test(start_paused = true)]
async fn a_try_that_waited_is_repeated_for_a_new_owner_only() {
    for (then, is_repeated) in [(THERE, false), (Owner::Unknown, false), (Owner::Here, true)] {
        let seen = Seen::of(&[THERE, then]);
        let mut search = search(&seen);
        assert!(matches!(search.way().await, Ok(Way::There(_))));
        tokio::time::advance(RETRY_WINDOW).await;
        assert_eq!(search.settled(unavailable()).await.is_none(), is_repeated);
    }
}

#[tokio::test(start_paused = true)]
async fn overload_and_an_empty_budget_send_nothing_again() {
    let seen = Seen::of(&[THERE]);
    let mut search = search(&seen);
    assert!(search.way().await.is_ok());
    let overloaded = Refusal::overloaded(Duration::from_secs(1));
    let relayed = Refusal::of_status(&overloaded.clone().into()).unwrap();
    assert_eq!(
        search.settled::<()>(Err(relayed)).await,
        Some(Err(overloaded))
    );
    while search.retries.withdraw() {}
    assert_eq!(search.settled(unavailable()).await, Some(unavailable()));
}

#[tokio::test(start_paused = true)]
async fn a_silent_owner_is_left_when_another_has_taken_over() {
    let seen = Seen::of(&[THERE, THERE, Owner::Unknown, Owner::Here]);
    let (mut search, begun) = (search(&seen), Instant::now());
    assert!(search.way().await.is_ok());
    let tried = search.unless_deposed::<()>(std::future::pending()).await;
    assert_eq!(search.settled(tried).await, None);
    assert!(begun.elapsed() < Duration::from_secs(2));
}

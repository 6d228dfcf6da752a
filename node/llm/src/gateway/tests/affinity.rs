//! Conversations stay with the target that answered them.

use super::{Config, Player, ask_in, gateway_of, paused};
use std::time::Duration;

#[tokio::test(start_paused = true)]
async fn a_conversation_stays_where_it_was_answered() {
    let (a, b) = (Player::new("a", &[paused(5_000)]), Player::new("b", &[]));
    let gateway = gateway_of(Config::default(), &[&a, &b]);
    assert_eq!(ask_in("one", &gateway).await.unwrap(), "b");
    tokio::time::advance(Duration::from_secs(6)).await;
    assert_eq!(ask_in("one", &gateway).await.unwrap(), "b");
    assert_eq!(ask_in("another", &gateway).await.unwrap(), "a");
    // its cache is gone by then
    tokio::time::advance(Duration::from_secs(3_600)).await;
    assert_eq!(ask_in("one", &gateway).await.unwrap(), "a");
}

#[tokio::test(start_paused = true)]
async fn a_conversation_leaves_a_target_that_fails() {
    let (a, b) = (
        Player::new("a", &[paused(5_000)]),
        Player::new("b", &[super::Play::Answer, paused(5_000)]),
    );
    let gateway = gateway_of(Config::default(), &[&a, &b]);
    assert_eq!(ask_in("one", &gateway).await.unwrap(), "b");
    tokio::time::advance(Duration::from_secs(6)).await;
    assert_eq!(ask_in("one", &gateway).await.unwrap(), "a");
    tokio::time::advance(Duration::from_secs(6)).await;
    assert_eq!(ask_in("one", &gateway).await.unwrap(), "a");
}

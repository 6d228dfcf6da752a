//! The places of requests: how many there are, who reaches one, and when it is free again.

use super::in_flight::Running;
use super::*;
use crate::person::ApprovalChoice;
use serde_json::json;
use std::time::Duration;

#[test]
fn places_are_limited_and_free_again() {
    let in_flight = InFlight::default();
    let mut running: Vec<Running> = (0..REQUESTS_MAX)
        .map(|id| in_flight.begin(&json!(id)).expect("a place"))
        .collect();
    let twice = in_flight.begin(&json!(0)).expect_err("the id is in use");
    assert_eq!(twice.code(), "conflict");
    let full = in_flight.begin(&json!("more")).expect_err("no place");
    assert_eq!(full.code(), "limit_reached");
    running.pop();
    let last = in_flight.begin(&json!("more")).expect("a free place");
    let answer = ApprovalChoice {
        plan: None,
        call_id: "c".into(),
        words: "yes".into(),
    };
    assert!(in_flight.answer(&json!("more"), answer.clone()));
    assert!(in_flight.cancel(&json!("more")) && !in_flight.cancel(&json!("other")));
    drop(running);
    let leaving = last.leave();
    assert!(in_flight.begin(&json!("more")).is_ok(), "its id is free");
    assert_eq!(
        in_flight.wait(Duration::ZERO),
        1,
        "its last line is not written"
    );
    drop(leaving);
    assert_eq!(in_flight.wait(Duration::ZERO), 0);
    assert!(!in_flight.answer(&json!("more"), answer));
}

#[test]
fn requests_of_a_client_that_left_are_cancelled() {
    let in_flight = InFlight::default();
    let running = in_flight.begin(&json!(1)).expect("a place");
    let worker = std::thread::spawn(move || {
        let work = std::future::pending::<Result<(), Error>>();
        let ended = crate::runtime::to_end(running.interrupt().or(work));
        drop(running);
        ended
    });
    in_flight.finish(|| true);
    let ended = worker.join().expect("no panic");
    assert!(matches!(ended, Err(Error::Interrupted)), "{ended:?}");
}

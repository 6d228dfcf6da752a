//! The holder with a ledger beside it.

use super::*;
use crate::{
    IsolationPolicy, LimitKind, REFRESH_US,
    tests::ledger_fixture::{KEY, LedgerFixture, SECOND},
};

/// A holder that has `amount` of the desk's limit.
fn holder_of(fixture: &mut LedgerFixture, amount: u64) -> LeaseHolder {
    let mut holder = LeaseHolder::new(1, 1);
    holder.reserve(&[(KEY, amount)], fixture.now).unwrap_err();
    fixture.talk(&mut holder);
    holder
}

#[test]
fn all_or_none() {
    let mut fixture = LedgerFixture::rate(1, IsolationPolicy::Strict);
    let mut holder = holder_of(&mut fixture, 500);
    let denied = holder
        .reserve(&[(KEY, 300), (b"unknown", 1)], 0)
        .unwrap_err();
    assert_eq!(
        (&denied.key[..], denied.retry),
        (&b"unknown"[..], Retry::Ask)
    );
    assert_eq!(holder.available(KEY, 0), 500);
    fixture.pass(REFRESH_US);
    fixture.talk(&mut holder);
    let both = holder.reserve(&[(KEY, 300), (b"unknown", 1)], fixture.now);
    assert!(both.is_ok(), "a key without a limit is free: {both:?}");
}

#[test]
fn what_was_not_used_comes_back() {
    let used = [(KEY, 100)];
    for (outcome, left) in [
        (Outcome::Settled(&used), 400),
        (Outcome::Cancelled(&used), 400),
        (Outcome::Settled(&[]), 200),
        (Outcome::Unknown, 200),
        (Outcome::Refused, 500),
    ] {
        for kind in [LimitKind::Budget { cap: 500 }, rate_of(500)] {
            let mut fixture = LedgerFixture::new(1, kind, IsolationPolicy::Strict);
            let mut holder = holder_of(&mut fixture, 500);
            let mut reservation = holder.reserve(&[(KEY, 50)], 0).unwrap();
            holder.extend(&mut reservation, &[(KEY, 250)], 0).unwrap();
            assert!(holder.extend(&mut reservation, &[(KEY, 201)], 0).is_err());
            holder.settle(reservation, outcome, 0);
            assert_eq!(holder.available(KEY, 0), left, "{outcome:?} {kind:?}");
        }
    }
}

fn rate_of(burst: u64) -> LimitKind {
    LimitKind::Rate {
        rate: crate::Rate::per_day(1),
        burst,
    }
}

#[test]
fn places_come_back_whatever_happened() {
    for outcome in [Outcome::Unknown, Outcome::Refused, Outcome::Settled(&[])] {
        let mut fixture =
            LedgerFixture::new(1, LimitKind::InFlight { most: 1 }, IsolationPolicy::Strict);
        let mut holder = holder_of(&mut fixture, 1);
        let reservation = holder.reserve(&[(KEY, 1)], 0).unwrap();
        assert_eq!(holder.available(KEY, 0), 0);
        holder.settle(reservation, outcome, 0);
        assert_eq!(holder.available(KEY, 0), 1, "{outcome:?}");
    }
}

#[test]
fn a_dropped_reservation_counts_as_used() {
    let mut fixture =
        LedgerFixture::new(1, LimitKind::Budget { cap: 500 }, IsolationPolicy::Strict);
    let mut holder = holder_of(&mut fixture, 500);
    drop(holder.reserve(&[(KEY, 300)], 0).unwrap());
    fixture.live(SECOND, &mut [&mut holder]);
    assert_eq!(fixture.usage().spent, 300);
}

#[test]
fn a_refund_after_the_report_goes_to_the_ledger() {
    let mut fixture = LedgerFixture::rate(1, IsolationPolicy::Strict);
    let mut holder = holder_of(&mut fixture, 10_000);
    let all = holder.reserve(&[(KEY, 10_000)], 0).unwrap();
    fixture.live(2 * SECOND, &mut [&mut holder]);
    holder.settle(all, Outcome::Refused, fixture.now);
    assert!(holder.available(KEY, fixture.now) < 2_000);
    fixture.live(2 * SECOND, &mut [&mut holder]);
    let all = fixture.usage().free + holder.available(KEY, fixture.now);
    assert!(all > 9_900, "{all}");
}

#[test]
fn a_denial_says_when_to_come_back() {
    let mut fixture = LedgerFixture::rate(1, IsolationPolicy::Strict);
    let mut holder = holder_of(&mut fixture, 10_000);
    let all = holder.reserve(&[(KEY, 10_000)], 0).unwrap();
    let retry = |holder: &mut LeaseHolder, amount, now| {
        holder.reserve(&[(KEY, amount)], now).unwrap_err().retry
    };
    assert_eq!(retry(&mut holder, 10_001, 0), Retry::Never);
    assert_eq!(retry(&mut holder, 990, 0), Retry::Ask);
    fixture.talk(&mut holder);
    assert_eq!(retry(&mut holder, 990, 0), Retry::After(SECOND));
    assert_eq!(
        retry(&mut holder, 990, SECOND / 2),
        Retry::After(SECOND / 2)
    );
    assert_eq!(retry(&mut holder, 10, 0), Retry::After(SECOND / 10));
    assert_eq!(retry(&mut holder, 10, SECOND / 10), Retry::Ask);
    holder.settle(all, Outcome::Unknown, 0);
}

#[test]
fn a_limit_that_nobody_uses_is_forgotten() {
    let mut fixture = LedgerFixture::rate(2, IsolationPolicy::FLOOR);
    let mut holder = holder_of(&mut fixture, 100);
    let reservation = holder.reserve(&[(KEY, 100)], 0).unwrap();
    fixture.live(70 * SECOND, &mut [&mut holder]);
    assert_eq!(holder.indices.len(), 1, "still reserved");
    holder.settle(reservation, Outcome::Unknown, fixture.now);
    fixture.live(2 * SECOND, &mut [&mut holder]);
    assert!(holder.indices.is_empty());
    fixture.live(20 * SECOND, &mut [&mut holder]);
    assert_eq!(fixture.usage().free, 10_000, "the floor is back");
}

#[test]
fn many_limits_take_several_batches() {
    let mut fixture = LedgerFixture::rate(1, IsolationPolicy::Strict);
    let mut holder = LeaseHolder::new(1, 1);
    let count = 2 * crate::MAX_KEYS + 10;
    for key in 0..count {
        let key = key.to_be_bytes();
        holder.reserve(&[(&key, 1)], 0).unwrap_err();
    }
    let mut batches = 0;
    while fixture.talk(&mut holder).is_some() {
        batches += 1;
    }
    assert_eq!(batches, 3);
    for key in 0..count {
        let key = key.to_be_bytes();
        let _free = holder.reserve(&[(&key, 1)], 0).unwrap();
    }
}

#[test]
fn without_a_ledger_the_policy_decides() {
    for (policy, left) in [
        (IsolationPolicy::Strict, 0),
        (IsolationPolicy::FLOOR, 1_000),
        (IsolationPolicy::Open, 10_000),
    ] {
        let mut fixture = LedgerFixture::rate(2, policy);
        let mut holder = holder_of(&mut fixture, 100);
        let now = 20 * SECOND;
        let alone = holder.available(KEY, now);
        assert_eq!(alone, left, "{policy:?}");
        for asked in [now, now + SECOND] {
            holder.next_request(asked).unwrap();
        }
        let denied = holder.reserve(&[(KEY, alone + 1)], now + SECOND);
        let retry = denied.map_err(|denied| denied.retry).unwrap_err();
        assert!(matches!(retry, Retry::After(_) | Retry::Never), "{retry:?}");
    }
}

#[test]
fn a_ledger_that_has_not_answered_has_not_said_that_a_budget_is_used_up() {
    let mut fixture =
        LedgerFixture::new(1, LimitKind::Budget { cap: 1_000 }, IsolationPolicy::Strict);
    for mut holder in [holder_of(&mut fixture, 1), LeaseHolder::new(1, 1)] {
        let later = fixture.now + 10 * SECOND;
        // as when the first request came before the ledger knew the node
        for now in [later, later + REFRESH_US] {
            holder.next_request(now).unwrap();
        }
        let denied = holder
            .reserve(&[(KEY, 900)], later + REFRESH_US)
            .unwrap_err();
        assert_eq!(denied.retry, Retry::Ask);
    }
}

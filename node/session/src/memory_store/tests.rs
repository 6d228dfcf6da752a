//! The contract, on an executor of a few lines.

use super::MemoryStore;
use crate::store_suite::event_store_contract;
use aiex_contract::SessionId;
use std::pin::pin;
use std::sync::Arc;
use std::task::{Context, Poll, Wake, Waker};
use std::thread::Thread;

struct Unpark(Thread);

impl Wake for Unpark {
    fn wake(self: Arc<Self>) {
        self.0.unpark();
    }
}

fn block_on<F: Future>(future: F) -> F::Output {
    let waker = Waker::from(Arc::new(Unpark(std::thread::current())));
    let mut context = Context::from_waker(&waker);
    let mut future = pin!(future);
    loop {
        match future.as_mut().poll(&mut context) {
            Poll::Ready(output) => return output,
            Poll::Pending => std::thread::park(),
        }
    }
}

#[test]
fn it_passes_the_contract() {
    let mut next = 0u8;
    let fresh = || {
        next += 1;
        SessionId::from_bytes([next; 16])
    };
    let outcome = block_on(event_store_contract(&MemoryStore::new(), fresh));
    assert_eq!(outcome, Ok(()));
}

#[test]
fn a_waiter_on_another_thread_is_woken() {
    let store = Arc::new(MemoryStore::new());
    let session = SessionId::from_bytes([7; 16]);
    let waiter = {
        let store = Arc::clone(&store);
        std::thread::spawn(move || block_on(crate::EventStore::wait_beyond(&*store, session, 0)))
    };
    let append = crate::Append {
        session,
        owner_epoch: crate::UNCLAIMED,
        expected: crate::ExpectedSeq::Any,
        request_id: "r".to_owned(),
        actor: "node".to_owned(),
        at_unix_ms: 0,
        events: vec![crate::Event::SessionArchived],
        origins: Vec::new(),
        decisions: Vec::new(),
    };
    block_on(crate::EventStore::append(&*store, append)).unwrap();
    assert_eq!(waiter.join().unwrap(), Ok(1));
}

#[test]
fn a_change_of_owner_voids_claims_and_wakes_who_held_one() {
    use crate::{Append, EventStore, StoreError};
    let store = Arc::new(MemoryStore::new());
    let session = SessionId::from_bytes([7; 16]);
    let claim = || block_on(EventStore::claim(&*store, session)).unwrap();
    let old = claim();
    let append = |owner_epoch, id: &str| {
        block_on(store.append(Append {
            session,
            owner_epoch,
            expected: crate::ExpectedSeq::Any,
            request_id: id.to_owned(),
            actor: "node".to_owned(),
            at_unix_ms: 0,
            events: vec![crate::Event::SessionArchived],
            origins: Vec::new(),
            decisions: Vec::new(),
        }))
    };
    append(old, "1").unwrap();
    let holder = {
        let store = Arc::clone(&store);
        std::thread::spawn(move || block_on(store.lost(session, old)))
    };
    store.change_owner();
    holder.join().unwrap();
    // before the next owner has written anything
    assert_eq!(append(old, "2"), Err(StoreError::Elsewhere { owner: None }));
    assert_eq!(
        append(claim(), "2").map(|appended| appended.last_seq),
        Ok(2)
    );
}

//! Who may write a session: anybody until it has an owner, then the owner alone.

use super::{CaseResult, append, appended, equal, holds, ok, retitled};
use crate::event_store::{Append, EventStore, ExpectedSeq, OwnerEpoch, StoreError, UNCLAIMED};
use aiex_contract::SessionId;
use std::pin::pin;
use std::task::Poll;

pub(super) async fn judged(store: &dyn EventStore, session: SessionId) -> CaseResult {
    let write = |owner_epoch: OwnerEpoch, seq, id: &str| Append {
        owner_epoch,
        ..append(session, ExpectedSeq::Exact(seq), id, vec![retitled(id)])
    };
    let begin = write(UNCLAIMED, 0, "begin");
    equal(
        "begin",
        store.append(begin.clone()).await,
        Ok(appended(1, 1)),
    )?;
    let epoch = ok("claim", store.claim(session).await)?;
    holds("a claim is not the absence of one", epoch > UNCLAIMED)?;
    let again = ok("claim again", store.claim(session).await)?;
    holds("claims do not fall", again >= epoch)?;
    let owned = store.append(write(again, 1, "owned")).await;
    equal("the owner writes", owned, Ok(appended(2, 2)))?;

    let claimless = store.append(write(UNCLAIMED, 2, "claimless")).await;
    let elsewhere = matches!(claimless, Err(StoreError::Elsewhere { .. }));
    holds("an owned session takes its owner's word only", elsewhere)?;
    let late = store.append(write(UNCLAIMED, 1, "late")).await;
    let conflict = Err(StoreError::SeqConflict { actual: 2 });
    equal("a wrong number is told first", late, conflict)?;
    let repeat = ok("repeat", store.append(begin).await)?;
    holds("a repeat needs no claim", repeat.repeated)?;
    equal("nothing was written", store.head(session).await, Ok(2))?;

    holds(
        "it is not lost",
        !is_ready(store.lost(session, again)).await,
    )?;
    store.lost(session, UNCLAIMED).await;
    Ok(())
}

/// Looks once whether a future is done.
async fn is_ready(future: impl Future) -> bool {
    let mut future = pin!(future);
    std::future::poll_fn(|context| Poll::Ready(future.as_mut().poll(context).is_ready())).await
}

//! Appends without a request id: none is a repeat of another, and none takes effect twice.

use super::{CaseResult, append, appended, created, equal, retitled};
use crate::{EventStore, ExpectedSeq, SessionId, StoreError, UNNAMED};

pub(super) async fn judged(store: &dyn EventStore, session: SessionId) -> CaseResult {
    let first = || append(session, ExpectedSeq::Exact(0), "first", vec![created("x")]);
    let after = |seq| {
        append(
            session,
            ExpectedSeq::Exact(seq),
            UNNAMED,
            vec![retitled("y")],
        )
    };
    equal(
        "a named one",
        store.append(first()).await,
        Ok(appended(1, 1)),
    )?;
    equal(
        "an unnamed one",
        store.append(after(1)).await,
        Ok(appended(2, 2)),
    )?;
    let conflict = Err(StoreError::SeqConflict { actual: 2 });
    equal("its repeat", store.append(after(1)).await, conflict)?;
    equal(
        "the next one",
        store.append(after(2)).await,
        Ok(appended(3, 3)),
    )?;
    let again = store.append(first()).await.map(|it| it.repeated);
    equal("the named one is still known", again, Ok(true))
}

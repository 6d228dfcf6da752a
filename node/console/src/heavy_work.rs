//! Diffs, highlighting and the map's layout: off the async workers, and on few processors at a time.

use std::sync::LazyLock;
use tokio::runtime::{Handle, RuntimeFlavor};
use tokio::sync::Semaphore;

const PROCESSORS_PER_PLACE: usize = 4;

static PLACES: LazyLock<Semaphore> = LazyLock::new(|| {
    Semaphore::new(
        std::thread::available_parallelism()
            .map_or(1, |it| it.get().div_ceil(PROCESSORS_PER_PLACE)),
    )
});

/// Waits for its turn. The thread first gives its other tasks away, so `work` may borrow.
pub(crate) async fn heavy<T>(work: impl FnOnce() -> T) -> T {
    let _place = PLACES.acquire().await;
    match Handle::current().runtime_flavor() {
        RuntimeFlavor::MultiThread => tokio::task::block_in_place(work),
        _ => work(),
    }
}

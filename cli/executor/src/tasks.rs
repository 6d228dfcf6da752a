//! The one task that an executor starts: it reports footprints, and ends when its driver drops the set.

use tokio::task::JoinSet;

pub(crate) fn spawn_owned(work: impl Future<Output = ()> + Send + 'static) -> JoinSet<()> {
    let mut tasks = JoinSet::new();
    tasks.spawn(work);
    tasks
}

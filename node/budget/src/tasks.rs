//! Every task this crate starts: its owner and its end.

use std::io;

/// Works on the journal's file. Owner: the caller. Ends: with the disk's answer.
///
/// # Errors
/// The disk's.
pub(crate) async fn on_disk<T: Send + 'static>(
    work: impl FnOnce() -> io::Result<T> + Send + 'static,
) -> io::Result<T> {
    tokio::task::spawn_blocking(work)
        .await
        .map_err(io::Error::other)?
}

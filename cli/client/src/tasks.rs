//! Every task the client starts.
//!
//! | task | owner | ends |
//! |---|---|---|
//! | note stream | the client | with the client or its connection, or when no note came for a while |

/// Starts the task of a note stream.
#[allow(clippy::disallowed_methods, reason = "the one file that spawns")]
pub(crate) fn spawn_note_stream(stream: impl Future<Output = ()> + Send + 'static) {
    tokio::spawn(stream);
}

//! The async runtime, started for one piece of work.

use crate::error::Error;

/// Runs a future that handles interruptions itself. Threads that still run a tool do not hold the program back.
pub(crate) fn to_end<T>(future: impl Future<Output = Result<T, Error>>) -> Result<T, Error> {
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .map_err(|error| Error::internal(format!("cannot start the async runtime: {error}")))?;
    let result = runtime.block_on(future);
    runtime.shutdown_background();
    result
}

//! What a worker that is a child process removes when it ends. A pod takes all that with it.

use crate::warm_build::{SIGNATURES, TIMES};
use aiex_executor::Error;
use aiex_executor::tool_host::{self, ExecutorLocation, ToolHost};
use aiex_tools::Cancellation;
use std::path::Path;
use std::sync::{Arc, Mutex, PoisonError};

/// The tools in use, if any.
#[derive(Clone, Default)]
pub struct Leftovers(Arc<Mutex<Option<(ExecutorLocation, Cancellation)>>>);

impl Leftovers {
    pub(crate) async fn start_tools(&self, place: &ExecutorLocation) -> Result<ToolHost, Error> {
        let host = ToolHost::start(place.clone())?.ready().await?;
        *self.0.lock().unwrap_or_else(PoisonError::into_inner) =
            Some((place.clone(), host.executor.cancellation()));
        Ok(host)
    }

    /// Ends the worker's programs, drops its test databases, and empties its directory but for the log. Blocking.
    ///
    /// # Errors
    /// When a database is left.
    pub fn remove(&self, directory: &Path) -> Result<(), Error> {
        // held to the end, so that the job starts nothing new
        let mut in_use = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let dropped = in_use.take().map_or(Ok(()), |(place, programs)| {
            programs.cancel();
            place.background.stop_all();
            tool_host::open(place)?
                .drop_worker_databases()
                .map_err(|it| Error::internal(it.to_string()))
        });
        for name in ["tree", "trees", "state", "seed", "sent", "done", "git"] {
            // the node removes what is left
            std::fs::remove_dir_all(directory.join(name)).ok();
        }
        for name in [SIGNATURES, TIMES] {
            std::fs::remove_file(directory.join(name)).ok();
        }
        dropped
    }

    /// Does not return while the worker is ending: a call that this cancelled must not be reported as the model's failure.
    pub(crate) fn check_running(&self) -> Result<(), Error> {
        match *self.0.lock().unwrap_or_else(PoisonError::into_inner) {
            Some(_) => Ok(()),
            None => Err(Error::internal("the worker has ended")),
        }
    }
}

//! `aiex serve worker FILE`

use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use std::io;
use std::path::Path;
use tokio::signal::unix::{SignalKind, signal};

pub(super) fn run(invocation: &Invocation, path: &Path) -> Result<Exit, Error> {
    let is_child = path == Path::new("-");
    let text = if is_child {
        io::stdin().lines().next().unwrap_or(Ok(String::new()))
    } else {
        std::fs::read_to_string(path)
    };
    let launch: aiex_contract::background::WorkerLaunch = serde_json::from_str(
        &text.map_err(|error| Error::file("read", path, &error))?,
    )
    .map_err(|_| {
        Error::usage(
            "the worker's launch file is invalid, or from another version of aiex",
            "a node starts workers; ask for one with: aiex ask --background TEXT",
        )
    })?;
    let (leftovers, directory) = (aiex_worker::Leftovers::default(), launch.directory.clone());
    // its reports go on while its job blocks
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .worker_threads(1)
        .enable_all()
        .build()
        .map_err(|it| Error::internal(it.to_string()))?;
    let ended = runtime.block_on(async {
        // the first process of a pod ignores signals that it does not handle
        let mut terminated = signal(SignalKind::terminate()).map_err(|it| Error::internal(it.to_string()))?;
        let node_ended = async { tokio::io::copy(&mut tokio::io::stdin(), &mut tokio::io::sink()).await };
        tokio::select! {
            ended = aiex_worker::serve(launch, invocation.environment.variables.clone(), invocation.environment.database_numbers(), leftovers.clone()) => Ok(ended.map(|()| Exit::Done)?),
            _ = terminated.recv() => Ok(Exit::Done),
            _ = node_ended, if is_child => Ok(Exit::Done),
        }
    });
    if is_child && let Err(error) = leftovers.remove(&directory) {
        invocation.output.warn(&error.to_string());
    }
    // the job's thread still uses it until the process ends
    std::mem::forget(runtime);
    ended
}

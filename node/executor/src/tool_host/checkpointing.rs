//! Puts a checkpoint around every call that may change the tree. A store that fails costs the checkpoint, not the call.

use crate::now_unix_ms;
use aiex_checkpoints::{Checkpoints, Config, Evidence, Retention};
use aiex_tool_calls::headline;
use aiex_tool_calls::{Commit, FetchPage, RunTests};
use aiex_tool_calls::{Effect, effect_of};
use aiex_tools::{Executor, PreparedCall, ToolCall, ToolOutcome};

/// Removes old checkpoints on a thread that ends by itself, or with the program.
pub(super) fn prune_in_background(config: Config, retention: Retention) {
    std::thread::spawn(move || Checkpoints::open(&config, now_unix_ms())?.prune(retention));
}

/// Gives the outcome, and a warning when no checkpoint could be made.
pub(super) fn around(
    config: Option<&Config>,
    executor: &Executor,
    call: &ToolCall,
    prepared: Option<&PreparedCall>,
    run: impl FnOnce() -> ToolOutcome,
) -> (ToolOutcome, Option<String>) {
    let stays_outside = effect_of(&call.name) == Some(Effect::Read)
        || [RunTests::NAME, Commit::NAME, FetchPage::NAME].contains(&&*call.name);
    let Some(config) = config.filter(|_| !stays_outside) else {
        return (run(), None);
    };
    let open = || Checkpoints::open(config, now_unix_ms());
    // what an edit writes is kept also when it is ignored
    let paths = prepared.map_or_else(
        || executor.paths_to_write(call),
        |it| it.changes().into_iter().map(|file| file.path).collect(),
    );
    let paths = paths.into_iter().map(Into::into).collect();
    let label = headline(&call.name, &call.arguments);
    let begun = open().and_then(|mut store| store.begin(&label, &call.call_id, &paths));
    let outcome = run();
    let writers = executor.take_writers();
    let evidence = Evidence {
        texts: &outcome.changes,
        accesses: &outcome.accesses,
        writers: writers.as_ref(),
    };
    let failure = begun
        .and_then(|begun| open()?.finish(&begun, evidence))
        .err();
    (
        outcome,
        failure.map(|error| format!("no checkpoint was made: {error}; {}", error.hint())),
    )
}

//! Puts a checkpoint around every call that may change the tree. A store that fails costs the checkpoint, not the call.

use crate::now_unix_ms;
use aiex_checkpoints::{Checkpoints, Config, Evidence, Overwritten, Retention, named};
use aiex_contract::{FileAccess, IGNORED_KEPT, NO_COPY_KEPT, Writers};
use aiex_tool_calls::headline;
use aiex_tool_calls::{Commit, Evaluate, FetchPage, RunTests};
use aiex_tool_calls::{Effect, effect_of};
use aiex_tools::{Executor, PreparedCall, ToolCall, ToolOutcome};

/// Access records of one command for kept files, and for lost ones.
const RECORDED_MAX: usize = 100;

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
        || [
            RunTests::NAME,
            Evaluate::NAME,
            Commit::NAME,
            FetchPage::NAME,
        ]
        .contains(&&*call.name)
            && !prepared
                .and_then(|it| it.effect.access())
                .is_some_and(|it| it.is_outside());
    let Some(config) = config.filter(|_| !stays_outside) else {
        return (run(), None);
    };
    let open = || Checkpoints::open(config, now_unix_ms());
    let label = headline(&call.name, &call.arguments);
    let warning = |error: aiex_checkpoints::Error| {
        format!("no checkpoint was made: {error}; {}", error.hint())
    };
    if matches!(effect_of(&call.name), Some(Effect::Write | Effect::Check)) {
        // what an edit writes is kept also when it is ignored
        let paths = prepared.map_or_else(
            || executor.paths_to_write(call),
            |it| it.changes().into_iter().map(|file| file.path).collect(),
        );
        let paths = paths.into_iter().map(Into::into).collect();
        let begun = open().and_then(|mut store| store.begin(&label, &call.call_id, &paths));
        let (outcome, writers) = (run(), executor.take_writers());
        let finished =
            begun.and_then(|begun| open()?.finish(&begun, evidence(&outcome, writers.as_ref())));
        return (outcome, finished.err().map(warning));
    }
    let begun = open().and_then(|mut store| store.begin_command(&label, &call.call_id));
    let (mut outcome, writers) = (run(), executor.take_writers());
    let finished = begun
        .and_then(|begun| open()?.finish_command(&begun, evidence(&outcome, writers.as_ref())));
    let failure = finished.map(|it| record(&mut outcome, &it, config)).err();
    (outcome, failure.map(warning))
}

fn evidence<'a>(outcome: &'a ToolOutcome, writers: Option<&'a Writers>) -> Evidence<'a> {
    Evidence {
        texts: &outcome.changes,
        accesses: &outcome.accesses,
        writers,
    }
}

/// Only names go into the session; contents stay on this machine.
fn record(outcome: &mut ToolOutcome, overwritten: &Overwritten, config: &Config) {
    for (paths, reason, fate) in [
        (
            &overwritten.kept,
            IGNORED_KEPT,
            "ignored files, which `aiex undo` can restore",
        ),
        (
            &overwritten.lost,
            NO_COPY_KEPT,
            "files that cannot be restored",
        ),
    ] {
        if !paths.is_empty() {
            outcome.output += &format!("\n[overwrote or deleted {fate}: {}]\n", named(paths));
        }
        outcome
            .accesses
            .extend(paths.iter().take(RECORDED_MAX).map(|path| {
                FileAccess {
                    operation: config
                        .root
                        .join(path)
                        .symlink_metadata()
                        .map_or("delete", |_| "write")
                        .to_owned(),
                    path: path.display().to_string(),
                    decision: "allowed".to_owned(),
                    reason: reason.to_owned(),
                    size_bytes: 0,
                }
            }));
    }
}

//! Whether a function can be called in a test without harm, as far as its static calls tell.

use aiex_graph::{CodeGraph, Resolution};
use aiex_reading::side_effects::{Effect, SENDS, of_local, of_remote};
use std::collections::HashSet;

/// Most functions followed from one.
const MAX_FOLLOWED: usize = 400;
/// The module that lends a test its connection.
pub(super) const SANDBOX: &str = "Ecto.Adapters.SQL.Sandbox";
/// What a repo uses.
const REPOS: [&str; 2] = ["Ecto.Repo", "AshPostgres.Repo"];
/// Modules that open connections of their own, or end the transaction of a test.
#[rustfmt::skip]
const BESIDE_THE_SANDBOX: [&str; 6] = [SANDBOX, "Ecto.Migrator", "Ecto.Migration", "Postgrex", "Postgrex.Notifications", "MyXQL"];
/// Functions of a repo that do so. SQL as text may commit, or set a sequence.
#[rustfmt::skip]
const UNBOXING: [&str; 8] = [
    "query", "query!", "query_many", "query_many!", "start_link", "stop", "put_dynamic_repo", "disconnect_all",
];
const UNSANDBOXED: &str = "uses a database in a way that a test's transaction may not undo";

/// Why a function is not called, or only called with care.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum CallSafety {
    /// Nothing known stands against a call.
    Calm,
    /// May give another result next time, for the reason told: no value is recorded.
    Unstable(String),
    /// Has no effect but on the database: called inside a sandbox only.
    Database(DatabaseUse),
    /// Not called at all.
    Refused(String),
}

/// How a function uses the database.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct DatabaseUse {
    /// The first such call, in words.
    pub(super) reason: String,
    /// The Ecto repos that it names; none where it is given one.
    pub(super) repos: Vec<String>,
}

/// Judges a function by everything it reaches within the project.
pub(super) fn judge(graph: &CodeGraph, chunk_id: &str) -> CallSafety {
    let mut verdict = CallSafety::Calm;
    let mut database: Option<DatabaseUse> = None;
    let reached = reached(graph, chunk_id).into_iter();
    for call in reached.flat_map(|id| graph.calls_in(id)) {
        let told = |words: &str| {
            let module = call.module.as_ref().map(|module| format!("{module}."));
            let name = format!("{}{}", module.unwrap_or_default(), call.function);
            format!("{words} ({name}, line {})", call.line)
        };
        let effect = match &call.module {
            Some(module) if leaves_the_sandbox(graph, module, &call.function) => {
                return CallSafety::Refused(told(UNSANDBOXED));
            }
            Some(module) if is_repo(graph, module) => {
                let used = database.get_or_insert_with(|| DatabaseUse {
                    reason: told("uses a database"),
                    repos: Vec::new(),
                });
                if is_ecto_repo(graph, module) && !used.repos.contains(module) {
                    used.repos.push(module.clone());
                }
                None
            }
            Some(module) => of_remote(module, &call.function),
            None => of_local(&call.function),
        };
        match effect {
            // A message to nobody is no harm, and what answers it is another call.
            Some(Effect::Depends(SENDS)) => {}
            Some(Effect::Writes(words) | Effect::Depends(words)) => {
                return CallSafety::Refused(told(words));
            }
            Some(Effect::Reads(words)) if verdict == CallSafety::Calm => {
                verdict = CallSafety::Unstable(told(words));
            }
            Some(Effect::Reads(_)) => {}
            // Every test is a process of its own, and what differs from run to run is found by trying.
            Some(Effect::Asks(_) | Effect::Prints(_) | Effect::Keeps(_)) | None => {}
        }
    }
    database.map_or(verdict, CallSafety::Database)
}

/// Gives the ids of a chunk and of those it calls within the project, the nearest first.
pub(super) fn reached<'g>(graph: &'g CodeGraph, chunk_id: &'g str) -> Vec<&'g str> {
    let mut seen = HashSet::from([chunk_id]);
    let mut all = vec![chunk_id];
    let mut next = 0;
    while let Some(id) = all.get(next) {
        next += 1;
        for edge in graph.callees(id) {
            // A protocol's implementations are not all met by the inputs made here.
            if edge.resolution == Resolution::Protocol {
                continue;
            }
            if seen.len() < MAX_FOLLOWED && seen.insert(edge.to_chunk) {
                all.push(edge.to_chunk);
            }
        }
    }
    all
}

/// Whether a function may write to a database beside the transaction of a test, whatever else it does.
pub(super) fn may_commit(graph: &CodeGraph, chunk_id: &str) -> bool {
    let reached = reached(graph, chunk_id).into_iter();
    reached.flat_map(|id| graph.calls_in(id)).any(|call| {
        let module = call.module.as_ref();
        module.is_some_and(|module| leaves_the_sandbox(graph, module, &call.function))
    })
}

/// Whether a module of the project is an Ecto repo, whatever its name.
pub(super) fn is_ecto_repo(graph: &CodeGraph, module: &str) -> bool {
    let used = graph.module(module).into_iter();
    let mut used = used.flat_map(|(info, _)| &info.uses);
    used.any(|it| REPOS.contains(&it.module.as_str()))
}

/// An Ecto repo, or a module named `Repo` that wraps one or belongs to a dependency.
fn is_repo(graph: &CodeGraph, module: &str) -> bool {
    module.rsplit('.').next() == Some("Repo") || is_ecto_repo(graph, module)
}

fn leaves_the_sandbox(graph: &CodeGraph, module: &str, function: &str) -> bool {
    let is_sql = module == "Ecto.Adapters.SQL" || is_repo(graph, module);
    BESIDE_THE_SANDBOX.contains(&module) || (is_sql && UNBOXING.contains(&function))
}

//! Which functions are callbacks: those of behaviours in the project, and of well-known ones outside.

use aiex_graph::{CodeGraph, accepts};
use aiex_reading::module_facts::{ModuleForm, ModuleInfo};
use aiex_syntax::chunk::Chunk;

/// Behaviour and its callbacks, where `use` or `@behaviour` names it.
#[rustfmt::skip]
const KNOWN: &[(&str, &[(&str, u8)])] = &[
    ("GenServer", &[("init", 1), ("handle_call", 3), ("handle_cast", 2), ("handle_info", 2), ("handle_continue", 2), ("terminate", 2), ("code_change", 3), ("format_status", 1), ("format_status", 2)]),
    ("Supervisor", &[("init", 1)]),
    ("DynamicSupervisor", &[("init", 1)]),
    ("Application", &[("start", 2), ("stop", 1), ("prep_stop", 1), ("start_phase", 3), ("config_change", 3)]),
    ("Access", &[("fetch", 2), ("get_and_update", 3), ("pop", 2)]),
    ("Mix.Task", &[("run", 1)]),
    ("Plug", &[("init", 1), ("call", 2)]),
    ("Phoenix.LiveView", &[("mount", 3), ("render", 1), ("handle_event", 3), ("handle_params", 3), ("handle_info", 2), ("handle_call", 3), ("handle_cast", 2), ("handle_async", 3), ("terminate", 2)]),
    ("Phoenix.LiveComponent", &[("mount", 1), ("update", 2), ("update_many", 1), ("render", 1), ("handle_event", 3), ("handle_async", 3)]),
    ("Oban.Worker", &[("perform", 1), ("backoff", 1), ("timeout", 1)]),
];

/// Whether all callbacks of a module outside the project are known.
pub(in crate::refactor) fn is_known(behaviour: &str) -> bool {
    KNOWN.iter().any(|(name, _)| *name == behaviour)
}

/// Whether a function implements a callback of a behaviour that its module names.
pub(super) fn implements(graph: &CodeGraph, module: &ModuleInfo, chunk: &Chunk) -> bool {
    if module.form != ModuleForm::Module {
        return false;
    }
    let mut named = module
        .behaviours
        .iter()
        .chain(module.uses.iter().map(|used| &used.module));
    named.any(|behaviour| {
        let mut known = KNOWN
            .iter()
            .filter(|(name, _)| *name == behaviour.as_str())
            .flat_map(|(_, callbacks)| *callbacks);
        let own = graph
            .module(behaviour)
            .map(|(info, _)| info.callbacks.as_slice())
            .unwrap_or_default();
        known.any(|(name, arity)| accepts(chunk, name, *arity))
            || own.iter().any(|callback| {
                callback.kind == "callback" && accepts(chunk, &callback.name, callback.arity)
            })
    })
}

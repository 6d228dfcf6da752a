//! Which functions of a module get tests.

use aiex_syntax::chunk::{Chunk, ChunkKind, Doc, FunctionKind};

pub(super) fn is_testable(chunk: &Chunk) -> bool {
    is_callable(chunk) && chunk.doc != Doc::Hidden
}

/// Whether a test can call it by its name.
pub(super) fn is_callable(chunk: &Chunk) -> bool {
    let callable = matches!(
        chunk.kind,
        ChunkKind::Function {
            function: FunctionKind::Def | FunctionKind::Defdelegate
        }
    );
    callable
        && chunk
            .name
            .starts_with(|c: char| c == '_' || c.is_alphabetic())
}

/// Callbacks that only make sense inside the process or framework that calls them.
pub(super) fn is_process_callback(name: &str) -> bool {
    let known = [
        "init",
        "terminate",
        "code_change",
        "start",
        "stop",
        "run",
        "mount",
        "render",
        "call",
        "perform",
        "update",
    ];
    name.starts_with("handle_") || known.contains(&name)
}

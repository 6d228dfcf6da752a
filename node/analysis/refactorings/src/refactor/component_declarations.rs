//! `attr` and `slot` above a function component. They belong to whichever function comes next, across empty lines.

use crate::error::Error;
use aiex_reading::module_facts::FileAnalysis;
use aiex_syntax::chunk::{Chunk, ChunkKind, Span};

/// The macros of `Phoenix.Component` that describe the next function.
pub(super) const DECLARATIONS: [&str; 2] = ["attr", "slot"];

/// Why a function stays, to follow its name.
pub(super) const IS_COMPONENT: &str =
    "is a component, and its `attr` and `slot` would then apply to the next function";
pub(super) const HINT: &str =
    "change it by hand, together with these declarations and the tags that call it";

/// Refuses to take a function away from its declarations, or from the template that is its body.
///
/// # Errors
/// [`Error::Refused`] with the place of what would stay behind.
pub(super) fn refuse_parting(
    what: &'static str,
    file: &FileAnalysis,
    chunk: &Chunk,
) -> Result<(), Error> {
    let name = format!("{}/{}", chunk.name, chunk.arity.1);
    if let Some(span) = declaration_above(file, chunk) {
        return Err(Error::Refused {
            what,
            reason: format!("{name} {IS_COMPONENT}"),
            place: format!("{}:{}", file.path, span.end_line),
            hint: HINT,
        });
    }
    if chunk.clauses == 0 {
        return Err(Error::Refused {
            what,
            reason: format!("{name} is only declared here; its body is a template or is generated"),
            place: super::rename_preconditions::place(file, chunk),
            hint: "move it by hand, together with its template",
        });
    }
    Ok(())
}

/// The declaration before a function, if only attributes and comments stand between.
pub(super) fn declaration_above(file: &FileAnalysis, chunk: &Chunk) -> Option<Span> {
    let start = chunk.spans.first()?.start_byte;
    let others = file.chunks.iter().filter(|other| {
        other.module == chunk.module
            && !matches!(other.kind, ChunkKind::ModuleHeader | ChunkKind::Types)
    });
    let spans = others.flat_map(|other| other.spans.iter().map(move |span| (span, other)));
    let before = spans.filter(|(span, _)| span.end_byte <= start);
    let (span, above) = before.max_by_key(|(span, _)| span.end_byte)?;
    let declares =
        matches!(&above.kind, ChunkKind::Data { call } if DECLARATIONS.contains(&call.as_str()));
    (declares && chunk.arity == (1, 1)).then_some(*span)
}

//! The moved statements at their new depth.

use super::{Crossing, bound_value, listed};
use crate::refactor::checked_rewrite::Piece;
use crate::refactor::indentation::shifted;
use crate::refactor::parsed_file::ParsedFile;
use tree_sitter::Node;

/// The statements, with `indent` in front of every line but the first, and the results at the end.
pub(super) fn moved(
    file: &ParsedFile<'_>,
    nodes: &[Node<'_>],
    indent: &str,
    results: &[Crossing<'_>],
) -> Vec<Piece> {
    let (Some(first), Some(last)) = (nodes.first(), nodes.last()) else {
        return Vec::new();
    };
    let old = file.indent(first.start_byte());
    let mut pieces = Vec::new();
    // `x = value` at the end, with x as the only result, is the value.
    let value = bound_value(file, *last).filter(|(name, _)| match results {
        [only] => file.slice(*name) == only.name,
        _ => false,
    });
    if let Some((_, value)) = value {
        pieces.extend(shifted(
            file,
            (first.start_byte(), last.start_byte()),
            (old, indent),
        ));
        pieces.extend(shifted(
            file,
            (value.start_byte(), value.end_byte()),
            (old, indent),
        ));
        return pieces;
    }
    pieces.extend(shifted(
        file,
        (first.start_byte(), last.end_byte()),
        (old, indent),
    ));
    match results {
        [] => {}
        [only] => pieces.extend([Piece::Text(format!("\n{indent}")), only.piece()]),
        several => {
            pieces.push(Piece::Text(format!("\n{indent}")));
            pieces.extend(listed("{", several, "}"));
        }
    }
    pieces
}

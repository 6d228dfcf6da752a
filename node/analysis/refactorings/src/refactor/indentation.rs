//! Lines and their indentation: code that moves keeps its shape, texts in it keep their value.

use super::checked_rewrite::Piece;
use super::parsed_file::ParsedFile;
use tree_sitter::Node;

/// Copies a range and replaces the old indentation of its lines; the lines of a text keep theirs.
pub(super) fn shifted(
    file: &ParsedFile<'_>,
    (start, end): (usize, usize),
    (old, new): (&str, &str),
) -> Vec<Piece> {
    let mut pieces = Vec::new();
    let mut from = start;
    for (at, _) in file.text[start..end].match_indices('\n') {
        let line = start + at + 1;
        let rest = &file.text[line..end];
        let blanks = rest.len() - rest.trim_start_matches([' ', '\t']).len();
        let is_blank = rest
            .trim_start_matches([' ', '\t'])
            .starts_with(['\r', '\n']);
        if is_blank || in_plain_text(file, line) {
            continue;
        }
        pieces.push(Piece::Copy(from, line));
        pieces.push(Piece::from(new));
        from = line + blanks.min(old.len());
    }
    pieces.push(Piece::Copy(from, end));
    pieces
}

/// Whether a line begins inside a string that is no heredoc: its blanks belong to the value.
fn in_plain_text(file: &ParsedFile<'_>, line: usize) -> bool {
    let inside = file.root().descendant_for_byte_range(line, line);
    let quoted = std::iter::successors(inside, Node::parent)
        .find(|node| node.child_by_field_name("quoted_start").is_some());
    quoted.is_some_and(|node| {
        let opening = node
            .child_by_field_name("quoted_start")
            .map_or("", |opening| file.slice(opening));
        node.start_byte() < line && line < node.end_byte() && opening.len() < 3
    })
}

/// The end of a node's last line when only a comment follows on it, else the end of the node.
pub(super) fn end_of_line(file: &ParsedFile<'_>, node: Node<'_>) -> usize {
    let end = node.end_byte();
    let rest = file.text[end..]
        .split('\n')
        .next()
        .unwrap_or_default()
        .trim_end_matches('\r');
    if rest.trim().is_empty() || rest.trim_start().starts_with('#') {
        end + rest.trim_end().len()
    } else {
        end
    }
}

/// A range with its whole lines and one empty line beside it.
pub(super) fn whole_lines(text: &str, start: usize, end: usize) -> (usize, usize) {
    let line_start = text[..start].rfind('\n').map_or(0, |at| at + 1);
    let line_end = text[end..].find('\n').map_or(text.len(), |at| end + at + 1);
    if !text[line_start..start].trim().is_empty() {
        return (start, end);
    }
    let (above, below) = (&text[..line_start], &text[line_end..]);
    let empty_lines = ["\r\n", "\n"];
    let empty_above = empty_lines.iter().find(|line| {
        above
            .strip_suffix(**line)
            .is_some_and(|above| above.ends_with('\n'))
    });
    let empty_below = empty_lines.iter().find(|line| below.starts_with(**line));
    match (empty_above, empty_below) {
        (Some(empty), _) => (line_start - empty.len(), line_end),
        (None, Some(empty)) => (line_start, line_end + empty.len()),
        (None, None) => (line_start, line_end),
    }
}

//! Reads and adds options in Ash's DSL, where an option is either a keyword or a call in a `do` block.

use crate::refactor::Splice;
use crate::refactor::call_options::with_option;
use crate::refactor::indentation::end_of_line;
use crate::refactor::parsed_file::ParsedFile;
use aiex_syntax::{argument_nodes, call_name, do_block, keyword_value, named_children};
use tree_sitter::Node;

/// Returns the calls of this name that stand directly in the block of `outer`.
pub(super) fn calls_in<'t>(
    outer: Node<'t>,
    name: &str,
    text: &str,
) -> impl Iterator<Item = Node<'t>> {
    let statements = do_block(outer).into_iter().flat_map(named_children);
    statements.filter(move |statement| call_name(*statement, text) == Some(name))
}

/// Returns the value of an option of a section or an entity.
pub(super) fn option<'t>(call: Node<'t>, key: &str, text: &str) -> Option<Node<'t>> {
    keyword_value(call, key, text).or_else(|| {
        let setting = calls_in(call, key, text).next()?;
        argument_nodes(setting).into_iter().next()
    })
}

/// Adds options to an entity in the form that it already has. Returns `None` when its options are computed.
pub(super) fn add_to_entity(
    file: &ParsedFile<'_>,
    (entity, positional): (Node<'_>, usize),
    options: &[(&str, String)],
) -> Option<Splice> {
    if keyword_value(entity, "do", file.text).is_some() {
        return None;
    }
    if do_block(entity).is_some() {
        let lines = options.iter().map(|(key, value)| format!("{key} {value}"));
        return at_start_of_block(file, entity, &Vec::from_iter(lines));
    }

    let pairs = options.iter().map(|(key, value)| format!("{key}: {value}"));
    with_option(
        entity,
        positional,
        file.text,
        &Vec::from_iter(pairs).join(", "),
    )
}

/// Adds a line to a section of a module. A section that is missing is put after the module's last `use`.
pub(super) fn add_to_section(
    file: &ParsedFile<'_>,
    module: Node<'_>,
    section: &str,
    line: &str,
) -> Option<Splice> {
    if let Some(existing) = calls_in(module, section, file.text).next() {
        return at_start_of_block(file, existing, &[line.to_owned()]);
    }

    let used = calls_in(module, "use", file.text).last()?;
    let (end, start) = (line_ending(file.text), start_of_line(file.text, used));
    let added = format!("{end}{start}{section} do{start}  {line}{start}end");
    let position = end_of_line(file, used);
    Some(Splice::new(position, position, added))
}

fn at_start_of_block(file: &ParsedFile<'_>, call: Node<'_>, lines: &[String]) -> Option<Splice> {
    let position = end_of_line(file, do_block(call)?.child(0)?);
    let start = start_of_line(file.text, call);
    let mut added = String::from_iter(lines.iter().flat_map(|line| [&*start, "  ", line]));

    // In a block on one line, what follows `do` needs a line of its own.
    let rest = file.text[position..].trim_start_matches([' ', '\t']);
    if !rest.starts_with(['\r', '\n']) {
        added += &start;
    }
    Some(Splice::new(position, position, added))
}

/// Returns a line break, and the indentation of the line on which the node begins.
fn start_of_line(text: &str, node: Node<'_>) -> String {
    let line = text[..node.start_byte()].rsplit('\n').next().unwrap_or("");
    let indentation = &line[..line.len() - line.trim_start().len()];
    format!("{}{indentation}", line_ending(text))
}

fn line_ending(text: &str) -> &'static str {
    if text.contains("\r\n") { "\r\n" } else { "\n" }
}

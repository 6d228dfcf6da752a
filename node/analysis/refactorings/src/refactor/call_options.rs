//! The keyword options at the end of a call: reading them from a directive, and adding one.

use aiex_reading::module_facts::Directive;
use aiex_syntax::splice::Splice;
use aiex_syntax::{argument_nodes, arguments, keyword_value, named_children, parse_tree, slice};
use tree_sitter::Node;

/// The source text of one option of a `use`.
pub(super) fn option_of(used: &Directive, key: &str) -> Option<String> {
    let text = format!("use({})", used.options);
    let tree = parse_tree(&text)?;
    let value = keyword_value(tree.root_node().named_child(0)?, key, &text)?;
    Some(slice(value, &text).to_owned())
}

/// Adds `key: value` to a call whose options follow `positional` arguments; `None` when they are computed.
pub(super) fn with_option(
    call: Node<'_>,
    positional: usize,
    text: &str,
    option: &str,
) -> Option<Splice> {
    let all = argument_nodes(call);
    let before = match all.get(positional..)? {
        [] if all.is_empty() => return inside(arguments(call)?, option),
        [] => *all.last()?,
        [options] => {
            let is_list = options.kind() == "list";
            let keywords = match named_children(*options).as_slice() {
                [] if is_list => return inside(*options, option),
                [keywords] if is_list => *keywords,
                _ => *options,
            };
            let pairs = (keywords.kind() == "keywords").then(|| named_children(keywords))?;
            *pairs.last()?
        }
        _ => return None,
    };
    let gap = gap_before(text, before.start_byte());
    let end = before.end_byte();
    Some(Splice::new(end, end, format!(",{gap}{option}")))
}

/// Between empty brackets.
fn inside(brackets: Node<'_>, option: &str) -> Option<Splice> {
    let at = brackets.end_byte().checked_sub(1)?;
    Some(Splice::new(at, at, option))
}

/// What sets the next item off like the one at a byte: a line of its own, or a blank.
pub(super) fn gap_before(text: &str, start: usize) -> String {
    match text[..start].rsplit_once('\n') {
        Some((_, indent)) if indent.trim().is_empty() => format!("\n{indent}"),
        _ => " ".to_owned(),
    }
}

//! Names of modules in any text, told by their looks.

use aiex_syntax::{parse_tree, read_template_file, walk};
use std::ops::Range;

/// The places in a template that name a module, in the order of the text.
pub(in crate::refactor) fn names_in_template(path: &str, text: &str) -> Vec<Range<usize>> {
    let template = read_template_file(path, text);
    let tags = template.tags.into_iter();
    let mut found: Vec<Range<usize>> = tags.filter_map(|tag| tag.module).collect();
    if let Some(tree) = parse_tree(&template.code) {
        walk(tree.root_node(), |node| {
            // Behind a dot it is a part of a name, not one.
            if node.kind() == "alias" && !template.code[..node.start_byte()].ends_with('.') {
                found.push(node.byte_range());
            }
            true
        });
    }
    found.sort_by_key(|range| range.start);
    found
}

/// Words that look like module names in any text, with their place.
pub(in crate::refactor) fn names_in(text: &str) -> impl Iterator<Item = (usize, &str)> {
    let is_word = |c: char| c == '_' || c.is_ascii_alphanumeric();
    let mut at = 0;
    std::iter::from_fn(move || {
        while let Some(found) = text.get(at..)?.find(|c: char| c.is_ascii_uppercase()) {
            let start = at + found;
            let mut end = start;
            loop {
                end += text[end..]
                    .find(|c: char| !is_word(c))
                    .unwrap_or(text.len() - end);
                let more = text[end..]
                    .strip_prefix('.')
                    .is_some_and(|rest| rest.starts_with(|c: char| c.is_ascii_uppercase()));
                if !more {
                    break;
                }
                end += 1;
            }
            at = end;
            let bare = !text[..start]
                .ends_with(|c: char| matches!(c, '_' | '@' | '.') || c.is_alphanumeric());
            if bare {
                return Some((start, &text[start..end]));
            }
        }
        None
    })
}

/// The last part of a module's name.
pub(in crate::refactor) fn last(full: &str) -> &str {
    full.rsplit('.').next().unwrap_or(full)
}

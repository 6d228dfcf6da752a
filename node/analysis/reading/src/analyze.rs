//! One file's text to its modules, chunks and calls. Not: anything that needs a second file (`graph`).

mod alias_scope;
mod attributes;
mod call_walk;
mod calls;
mod clause_nodes;
mod definition_head;
mod definitions;
mod directives;
mod enclosing_blocks;
mod heex_calls;
mod module_level_statements;
mod modules;
mod scanned_definitions;
mod tests_dsl;
mod walk_state;

pub use clause_nodes::{Located, definitions};
pub use definition_head::parse_head;
pub(crate) use walk_state::ModuleScope;
pub(crate) use walk_state::Walker;

use crate::fallback_parser;
use crate::module_facts::{FileAnalysis, is_template_path};
use crate::otp;
use aiex_syntax as syntax;
use aiex_syntax::chunk::ParserUsed;
use aiex_syntax::{MAX_PARSED_BYTES, SyntaxTree};

/// Analyses any text as Elixir, or as a template when the path is that of one; never fails. What does not parse is read by
/// its indentation instead.
///
/// The result says which parser was used, for the file and for each chunk. Offsets are 32 bit: of a text above 4 GiB only the size is kept.
pub fn analyze_file(path: &str, text: &str) -> FileAnalysis {
    let Ok(size_bytes) = u32::try_from(text.len()) else {
        return empty(path, u32::MAX);
    };
    if is_template_path(path) {
        return heex_calls::template_file(path, text, size_bytes);
    }
    let tree = if text.len() > MAX_PARSED_BYTES {
        None
    } else {
        syntax::parse_tree(text)
    };
    let mut walker = Walker::new(path, text);
    let has_error = tree
        .as_ref()
        .is_none_or(|tree| tree.root_node().has_error());
    if let Some(tree) = &tree {
        walker.source(tree.root_node());
    }
    let mut analysis = walker.finish(size_bytes);
    analysis.has_error = syntax::marked(text).is_some();
    if has_error {
        analysis.has_error = true;
        fallback_parser::widen(&mut analysis, text);
    } else if let Some(tree) = tree.filter(|_| otp::declares(&analysis)) {
        let tree = SyntaxTree::of(text, tree);
        let declared = otp::declared_calls(&analysis, &tree);
        analysis.calls.extend(declared);
        analysis.calls.sort_by_key(|call| call.name_start_byte);
    }
    analysis
}

fn empty(path: &str, size_bytes: u32) -> FileAnalysis {
    FileAnalysis {
        path: path.to_owned(),
        size_bytes,
        lines: 0,
        parser: ParserUsed::Fallback,
        has_error: true,
        modules: Vec::new(),
        chunks: Vec::new(),
        calls: Vec::new(),
        closing_tags: Vec::new(),
        quoted: Vec::new(),
    }
}

#[cfg(test)]
mod tests;

//! HEEx, in `~H` and in files of its own: components are calls of one argument, and what its code calls is called from here.

use super::call_walk::Pass;
use super::walk_state::{ModuleScope, Walker};
use crate::module_facts::{Call, CallForm, FileAnalysis};
use aiex_syntax::chunk::ChunkKind;
use aiex_syntax::scope::is_template;
use aiex_syntax::{MAX_PARSED_BYTES, Tag, named_children, parse_tree, read_template_file, slice};
use std::ops::Range;
use tree_sitter::Node;

/// Analyses a file that is a template. Which module renders it, only the graph can know.
pub(super) fn template_file(path: &str, text: &str, size_bytes: u32) -> FileAnalysis {
    let mut walker = Walker::new(path, text);
    let mut scope = ModuleScope::default();
    let name = template_name(path);
    let chunk = walker.add_chunk(&scope, ChunkKind::Template, name, (1, 1));
    let lines = text.lines().count().max(1) as u32;
    walker.extend_to(&mut scope, chunk, (0, 1), (size_bytes, lines));
    for word in text.split_whitespace() {
        walker.tokens[chunk].extend_from_slice(word.as_bytes());
        walker.tokens[chunk].push(0);
    }
    let owner = walker.chunks[chunk].id.clone();
    if text.len() <= MAX_PARSED_BYTES {
        walker.template_text(&Pass::new(&scope, &owner), 0..text.len(), 0);
    }
    walker.finish(size_bytes)
}

/// `lib/shop_web/cart_html/show.html.heex` → `show`: the function it becomes.
fn template_name(path: &str) -> &str {
    let file = path.rsplit('/').next().unwrap_or(path);
    file.split('.').next().unwrap_or(file)
}

impl Walker<'_> {
    /// Adds the calls of a template in a sigil. Any other sigil has none.
    pub(super) fn template(&mut self, pass: &Pass<'_, '_>, sigil: Node<'_>) {
        let children = named_children(sigil);
        if let [name, content, ..] = children.as_slice()
            && is_template(slice(*name, self.text))
        {
            let row = content.start_position().row as u32;
            self.template_text(pass, content.byte_range(), row);
        }
    }

    /// Adds the calls of a template that fills a range of the text; `row` is that of its first line.
    fn template_text(&mut self, pass: &Pass<'_, '_>, range: Range<usize>, row: u32) {
        let start = range.start;
        let Some(text) = self.text.get(range) else {
            return;
        };
        let template = read_template_file(self.path, text);
        let (mut seen, mut line) = (0, row + 1);
        for tag in &template.tags {
            line += text[seen..tag.function.start].matches('\n').count() as u32;
            seen = tag.function.start;
            self.component(pass, (text, start), tag, line);
        }
        self.template_code(pass, &template.code, (start as u32, row));
    }

    /// `<.name …>`, `<Mod.name …>` and `</.name>`.
    fn component(
        &mut self,
        pass: &Pass<'_, '_>,
        (text, start): (&str, usize),
        tag: &Tag,
        line: u32,
    ) {
        let module = tag.module.clone().and_then(|module| text.get(module));
        let module = module.map(|module| self.environment.resolve(module));
        let function = text.get(tag.function.clone()).unwrap_or_default();
        let name = (
            (start + tag.function.start) as u32,
            (start + tag.function.end) as u32,
        );
        if !tag.closes {
            self.push_call(pass, module, function, name, line, 1, CallForm::Component);
        } else if pass.muted == 0 {
            self.closing_tags.push(Call {
                from_chunk: pass.owner.to_owned(),
                from_module: pass.scope.name.clone(),
                module,
                function: function.to_owned(),
                arity: 1,
                name_start_byte: name.0,
                name_end_byte: name.1,
                line,
                form: CallForm::Component,
                quoted: pass.quoted > 0,
            });
        }
    }

    /// The code is a text of its own; what is found there moves to where the template stands.
    fn template_code(&mut self, pass: &Pass<'_, '_>, code: &str, (start, row): (u32, u32)) {
        let Some(tree) = parse_tree(code) else {
            return;
        };
        let mut inner = Walker::new(self.path, code);
        inner.environment = std::mem::take(&mut self.environment);
        let mark = inner.environment.mark();
        inner.run(&mut pass.within(), tree.root_node());
        inner.environment.leave(mark);
        self.environment = inner.environment;
        let moved = |mut call: Call| {
            call.name_start_byte += start;
            call.name_end_byte += start;
            call.line += row;
            if call.form != CallForm::Component {
                call.form = CallForm::Template;
            }
            call
        };
        self.calls.extend(inner.calls.into_iter().map(moved));
        self.closing_tags
            .extend(inner.closing_tags.into_iter().map(moved));
    }
}

//! A view that is renamed without its controller, which found it by its own name, and is now told with `plug :put_view`.

use super::{Kept, Renamed, refuse};
use crate::error::Error;
use crate::refactor::controller_views::{ViewEnding, controller_of, phoenix_use, stem};
use crate::refactor::indentation::end_of_line;
use crate::refactor::parsed_file::ParsedFile;
use crate::refactor::{Splice, parsed, text_of};
use aiex_reading::module_facts::ModuleInfo;
use aiex_reading::otp::{ViewChoice, puts_view_for_later, view_choice};
use aiex_syntax::{call_name, do_block, named_children};
use tree_sitter::Node;

const HINT: &str =
    "rename the controller, which also renames its views; or name the view with `put_view` first";

pub(super) fn keep(renamed: Renamed<'_>, kept: &mut Kept) -> Result<(), Error> {
    let found = controller_of(renamed.graph, renamed.old);
    let Some((name, mut endings)) = found.filter(|(name, _)| !renamed.all.contains_key(name))
    else {
        return Ok(());
    };
    let Some((controller, home)) = renamed.graph.module(&name) else {
        return Ok(());
    };
    let text = text_of(renamed.sources, &home.path)?;
    let file = ParsedFile::new(&home.path, &text).ok_or_else(|| Error::BrokenFile {
        path: home.path.clone(),
    })?;
    let is_of_phoenix = phoenix_use(renamed.graph, &name).is_some();
    endings.retain(
        |it| match view_choice(controller, file.root(), &text, it.format.as_deref()) {
            ViewChoice::ByName => true,
            ViewChoice::Written => false,
            // A plug or a fallback controller may render with the view of this one.
            ViewChoice::NoRender => is_of_phoenix,
        },
    );
    if endings.is_empty() {
        return Ok(());
    }
    let may_plug = is_of_phoenix && !is_chosen_earlier(renamed, &endings)?;
    let Some(above) = last_directive(&file, controller).filter(|_| may_plug) else {
        let reason = format!("{name} finds its view {} by naming convention", renamed.old);
        let at = controller.span.start_byte as usize;
        return Err(refuse((&home.path, &text, at), reason, HINT));
    };
    let views = endings.iter().map(|ending| match &ending.format {
        Some(format) => format!("{format}: {}", renamed.new),
        None => renamed.new.to_owned(),
    });
    let views = views.collect::<Vec<_>>().join(", ");
    let (at, indent) = (end_of_line(&file, above), file.indent(above.start_byte()));
    let plug = format!("\n\n{indent}plug :put_view, {views}");
    kept.add(&home.path, Splice::new(at, at, plug));
    Ok(())
}

/// Whether a view is put before a controller runs, as in a pipeline. That one wins over the default, but not over a plug.
fn is_chosen_earlier(renamed: Renamed<'_>, endings: &[ViewEnding]) -> Result<bool, Error> {
    let graph = renamed.graph;
    for file in graph.files().filter(|it| it.path.ends_with(".ex")) {
        let text = text_of(renamed.sources, &file.path)?;
        if !text.contains("put_view") && !text.contains("put_new_view") {
            continue;
        }
        let tree = parsed(&file.path, &text)?;
        let mut others = file
            .modules
            .iter()
            .filter(|it| stem(graph, &it.name).is_none());
        if others.any(|module| {
            let mut formats = endings.iter().map(|it| it.format.as_deref());
            formats.any(|format| puts_view_for_later(module, tree.root_node(), &text, format))
        }) {
            return Ok(true);
        }
    }
    Ok(false)
}

/// The last of the directives that follow `use`: behind it the plug comes before all others.
fn last_directive<'t>(file: &'t ParsedFile<'_>, controller: &ModuleInfo) -> Option<Node<'t>> {
    let (start, end) = (controller.span.start_byte, controller.span.end_byte);
    let module = file
        .root()
        .named_descendant_for_byte_range(start as usize, end as usize)?;
    let statements = named_children(do_block(module)?);
    let name = |node: &Node<'_>| call_name(*node, file.text);
    let used = statements.iter().rposition(|it| name(it) == Some("use"))?;
    let is_directive =
        |it: &Node<'_>| matches!(name(it), Some("use" | "alias" | "import" | "require"));
    statements
        .into_iter()
        .skip(used)
        .take_while(is_directive)
        .last()
}

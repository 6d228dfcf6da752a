//! Function components: a file that `embed_templates` makes a function of has the function's name.

use crate::error::Error;
use crate::refactor::name_occurrences::FunctionGroup;
use crate::refactor::template_files::{TemplateFiles, embeds};
use crate::refactor::{FileEdit, Plan, text_of};
use aiex_graph::{CodeGraph, Target};
use aiex_reading::analyze_file;
use aiex_reading::module_facts::FileAnalysis;
use aiex_syntax::chunk::ChunkKind;
use aiex_syntax::source_provider::SourceText;
use std::sync::Arc;

/// The components that `use Phoenix.Component` imports.
const OF_PHOENIX: [&str; 12] = [
    "async_result",
    "dynamic_tag",
    "focus_wrap",
    "form",
    "inputs_for",
    "intersperse",
    "link",
    "live_component",
    "live_file_input",
    "live_img_preview",
    "live_title",
    "portal",
];

/// Refuses to give a component the name of one that every template has already.
///
/// # Errors
/// [`Error::BadFunctionName`].
pub(super) fn refuse_imported(
    graph: &CodeGraph,
    subject: &FunctionGroup,
    new_name: &str,
) -> Result<(), Error> {
    let has_them = || {
        let mut used = graph.uses_of(&subject.module).into_iter();
        used.any(|it| it.module == "Phoenix.Component" || it.module.starts_with("Phoenix.Live"))
    };
    if subject.accepts(1) && OF_PHOENIX.contains(&new_name) && has_them() {
        return Err(Error::BadFunctionName {
            name: new_name.to_owned(),
            reason: "templates import a component of this name from Phoenix.Component",
        });
    }
    Ok(())
}

/// Module and name of `Mod.name/1`, when a template file alone defines it.
pub(super) fn template_named(graph: &CodeGraph, reference: &str) -> Option<(String, String, u8)> {
    let (module, name) = reference.trim_end_matches("/1").rsplit_once('.')?;
    let Ok(Target::Module { name: module }) = graph.resolve(module) else {
        return None;
    };
    let chunk = graph.function(&module, name, 1)?;
    let is_embedded = chunk.kind == ChunkKind::Template && has_templates(graph, &module);
    is_embedded.then(|| (module, name.to_owned(), 1))
}

fn has_templates(graph: &CodeGraph, module: &str) -> bool {
    graph.module(module).is_some_and(|(_, file)| embeds(file))
}

/// Moves the templates that are the bodies of the renamed functions.
///
/// # Errors
/// [`Error::RenameRefused`] when no file name gives the new function.
pub(super) fn move_templates(
    plan: &mut Plan,
    (graph, sources): (&CodeGraph, &dyn SourceText),
    family: &[FunctionGroup],
    new_name: &str,
) -> Result<(), Error> {
    let templates = TemplateFiles::of(graph);
    for subject in family
        .iter()
        .filter(|it| it.accepts(1) && has_templates(graph, &it.module))
    {
        let is_body = |file: &&&FileAnalysis| file.chunks.iter().any(|it| it.name == subject.name);
        for template in templates.of_module(&subject.module).iter().filter(is_body) {
            let path = template.path.as_str();
            let moved = new_path(graph, path, subject, new_name);
            let moved_to = Some(moved.ok_or_else(|| Error::RenameRefused {
                reference: subject.reference(),
                reason: format!(
                    "it is defined by this template file, and renaming the file would not define {new_name}/1"
                ),
                place: path.to_owned(),
            })?);
            match plan.edits.iter_mut().find(|edit| edit.path == path) {
                Some(edit) => edit.moved_to = moved_to,
                None => plan.edits.push(FileEdit {
                    moved_to,
                    ..FileEdit::new(path, &text_of(sources, path)?, Vec::new())
                }),
            }
        }
    }
    Ok(())
}

/// A free path at which the module embeds the template under the new name.
fn new_path(graph: &CodeGraph, path: &str, subject: &FunctionGroup, new: &str) -> Option<String> {
    let (folder, name) = path.split_at(path.rfind('/').map_or(0, |at| at + 1));
    let (stem, ending) = name.split_once('.')?;
    let suffix = subject.name.strip_prefix(stem)?;
    let moved = format!("{folder}{}.{ending}", new.strip_suffix(suffix)?);
    let (_, owner) = graph.module(&subject.module)?;
    let files = [Arc::new(owner.clone()), Arc::new(analyze_file(&moved, ""))];
    let after = CodeGraph::build(&files);
    let defines = after.function(&subject.module, new, 1).is_some();
    (defines && graph.file(&moved).is_none()).then_some(moved)
}

//! The proof for a change of one file: its templates, which stand in other files, still find what they use.

use super::template_files::TemplateFiles;
use super::{FileEdit, apply, text_of};
use crate::error::Error;
use aiex_graph::CodeGraph;
use aiex_reading::analyze_file;
use aiex_reading::module_facts::FileAnalysis;
use aiex_syntax::source_provider::SourceText;

/// Refuses an edit that takes a function or an alias away from a template file.
///
/// # Errors
/// [`Error::Refused`] with the place in the template.
pub(super) fn check(
    graph: &CodeGraph,
    sources: &dyn SourceText,
    what: &'static str,
    edit: &FileEdit,
) -> Result<(), Error> {
    let templates = TemplateFiles::of(graph);
    let Some(before) = graph.file(&edit.path) else {
        return Ok(());
    };
    let modules = before.modules.iter();
    let own: Vec<_> = modules
        .flat_map(|it| templates.of_module(&it.name))
        .collect();
    if own.is_empty() {
        return Ok(());
    }
    let text = apply(&text_of(sources, &edit.path)?, &edit.splices);
    let after = analyze_file(&edit.path, &text.unwrap_or_default());
    let refuse = |name: &str, place| Error::Refused {
        what,
        reason: format!("a template of the module uses {name}, and would not find it any more"),
        place,
        hint: "change the template first",
    };
    let has = |file: &FileAnalysis, id: &str| file.chunks.iter().any(|chunk| chunk.id == id);
    for template in own {
        for call in &template.calls {
            let callee = graph.callee(template, call);
            if callee.is_some_and(|it| has(before, &it.id) && !has(&after, &it.id)) {
                let name = format!("{}/{}", call.function, call.arity);
                return Err(refuse(&name, format!("{}:{}", template.path, call.line)));
            }
        }
    }
    let meaning = |file: &FileAnalysis, short: &str| {
        let mut aliases = file.modules.iter().flat_map(|module| &module.aliases);
        aliases
            .rfind(|it| it.short == short)
            .map(|it| it.full.clone())
    };
    let mut names = templates.short_names(sources, Some(before))?.into_iter();
    match names.find(|(short, _)| meaning(before, short) != meaning(&after, short)) {
        Some((short, place)) => Err(refuse(&short, place)),
        None => Ok(()),
    }
}

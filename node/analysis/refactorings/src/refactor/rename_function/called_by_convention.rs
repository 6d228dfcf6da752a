//! What others call by its name although no text names it there: libraries, and code that `use` brings.

use super::super::escaping_modules::is_called;
use super::super::generated_functions::brought;
use super::super::name_occurrences::FunctionGroup;
use super::super::rename_preconditions::chunk_of;
use super::super::{Warning, Weight, text_of};
use super::family_index::FamilyIndex;
use crate::error::Error;
use aiex_graph::{CodeGraph, Edge, Resolution};
use aiex_reading::module_facts::{CallForm, Directive};
use aiex_reading::otp::WITHOUT_CALLBACKS;
use aiex_syntax::chunk::ChunkKind;
use aiex_syntax::source_provider::SourceText;

/// Modules whose `use` asks for nothing that a project could name otherwise, beside those that findings know.
const OF_ELIXIR: [&str; 6] = [
    "Bitwise",
    "ExUnit.Case",
    "ExUnit.CaseTemplate",
    "Mix.Project",
    "Mix.Task",
    "Task",
];

/// Refuses a function that a declaration asks for without naming it: `resources "/items", ItemController`, `plug Guard`.
///
/// # Errors
/// [`Error::RenameRefused`] with the place of the declaration.
pub(super) fn refuse_asked(
    graph: &CodeGraph,
    sources: &dyn SourceText,
    subject: &FunctionGroup,
) -> Result<(), Error> {
    let Some(chunk) = chunk_of(graph, subject) else {
        return Ok(());
    };
    let rendered = graph.callees(&chunk.id).into_iter().filter(|edge| {
        is_implied(edge) && edge.call.form == CallForm::Named && edge.call.function == subject.name
    });
    if let Some(edge) = rendered.into_iter().next() {
        return Err(Error::RenameRefused {
            reference: subject.reference(),
            reason: format!(
                "`render` finds {}.{}/1 by this name",
                edge.to_module, edge.call.function
            ),
            place: format!("{}:{}", edge.path, edge.call.line),
        });
    }
    for edge in graph.callers_of_chunk(&chunk.id) {
        let call = edge.call;
        let reason = match call.form {
            CallForm::Named if !is_implied(&edge) => match another(graph, &edge) {
                Some(other) => format!("the name here also refers to {other}"),
                None => continue,
            },
            _ if !is_implied(&edge) => continue,
            CallForm::Route => "`resources` routes requests to it by this name".to_owned(),
            CallForm::Child => "a supervisor calls it by this name to start its module".to_owned(),
            CallForm::Named => {
                let text = text_of(sources, edge.path)?;
                let declaration = text.lines().nth(call.line as usize - 1).unwrap_or_default();
                format!("`{}` requires a function of this name", declaration.trim())
            }
            _ => continue,
        };
        return Err(Error::RenameRefused {
            reference: subject.reference(),
            reason,
            place: format!("{}:{}", edge.path, call.line),
        });
    }
    Ok(())
}

/// Whether the name stands nowhere.
fn is_implied(edge: &Edge<'_>) -> bool {
    edge.call.name_start_byte == edge.call.name_end_byte
}

/// A second function that the same name leads to: `render(conn, :show)` may end in a page or in JSON.
fn another(graph: &CodeGraph, edge: &Edge<'_>) -> Option<String> {
    let file = graph.file(edge.path)?;
    let calls = file.calls.iter();
    let mut same = calls.filter(|call| call.name_start_byte == edge.call.name_start_byte);
    same.find_map(|call| {
        let other = graph
            .callee(file, call)
            .filter(|it| it.id != edge.to_chunk)?;
        Some(format!("{}.{}/{}", other.module, call.function, call.arity))
    })
}

/// Refuses a function that `use` of a module of the project defines, too: that one would answer to the old name.
///
/// # Errors
/// [`Error::RenameRefused`] with the place of the other definition.
pub(super) fn refuse_overriding(
    graph: &CodeGraph,
    sources: &dyn SourceText,
    subject: &FunctionGroup,
    family: &FamilyIndex<'_>,
) -> Result<(), Error> {
    let Some((module, _)) = graph.module(&subject.module) else {
        return Ok(());
    };
    let takes = |arity| subject.accepts(arity);
    match brought(graph, sources, module, &subject.name, takes)? {
        None => Ok(()),
        Some(other) if family.has(&other.by) => Ok(()),
        Some(other) => Err(Error::RenameRefused {
            reference: subject.reference(),
            reason: format!(
                "`use {}` also defines it, and calls of the old name would reach that definition",
                other.by
            ),
            place: other.place,
        }),
    }
}

/// Refuses to follow a call in quoted code that means a function of whoever uses the macro.
///
/// # Errors
/// [`Error::RenameRefused`] with the place of the call.
pub(super) fn refuse_quoted(
    graph: &CodeGraph,
    subject: &FunctionGroup,
    new_name: &str,
    edge: &Edge<'_>,
) -> Result<(), Error> {
    let call = edge.call;
    if !call.quoted || edge.resolution != Resolution::Local {
        return Ok(());
    }
    let users = graph.callers_of_chunk(&call.from_chunk);
    let mut users = users.iter().map(|user| user.call.from_module.as_str());
    let defines = |module: &&str| {
        let names = [call.function.as_str(), new_name];
        *module != subject.module
            && names
                .iter()
                .any(|name| graph.function(module, name, call.arity).is_some())
    };
    match users.find(defines) {
        None => Ok(()),
        Some(user) => Err(Error::RenameRefused {
            reference: subject.reference(),
            reason: format!(
                "quoted code calls it, and in {user} that may resolve to another function"
            ),
            place: format!("{}:{}", edge.path, call.line),
        }),
    }
}

/// A library that may call the function by its name: the module uses it, and nothing in the project calls the function.
pub(super) fn of_libraries(graph: &CodeGraph, subject: &FunctionGroup) -> Option<Warning> {
    let chunk = chunk_of(graph, subject)?;
    let (module, file) = graph.module(&subject.module)?;
    let is_public = matches!(chunk.kind, ChunkKind::Function { function } if function.is_public());
    if !is_public || is_called(graph, chunk) {
        return None;
    }
    let is_library = |name: &String| {
        let is_known =
            WITHOUT_CALLBACKS.contains(&name.as_str()) || OF_ELIXIR.contains(&name.as_str());
        !is_known && graph.module(name).is_none()
    };
    let used = module.uses.iter().find_map(|used: &Directive| {
        let mut all = std::iter::once(used.module.clone()).chain(graph.brought_uses(used));
        Some((all.find(is_library)?, used.line))
    });
    let behaves = || {
        let library = module.behaviours.iter().find(|name| is_library(name))?;
        Some((library.clone(), module.span.start_line))
    };
    let (library, line) = used.or_else(behaves)?;
    Some(Warning {
        weight: Weight::Code,
        path: file.path.clone(),
        line,
        message: format!(
            "{} uses {library}, which may call {}/{} by this name",
            subject.module, subject.name, subject.arity.1
        ),
    })
}

//! What a rename refuses before it looks at a single place.

use super::identifier::unfit;
use super::name_occurrences::FunctionGroup;
use super::view_callbacks;
use crate::error::Error;
use aiex_graph::{CodeGraph, accepts};
use aiex_reading::module_facts::{CallForm, FileAnalysis, ModuleForm, ModuleInfo};
use aiex_syntax::chunk::{Chunk, ChunkKind, FunctionKind};
use aiex_syntax::names::is_reserved;
use std::collections::HashMap;

/// Longest function name the BEAM takes, in bytes.
const MAX_NAME: usize = 255;

/// Functions and macros every module imports, and special forms: a function of the same name would be ambiguous.
const IMPORTED_EVERYWHERE: &str = " abs alias alias! and apply binary_part binary_slice binding bit_size byte_size case ceil cond dbg \
def defdelegate defexception defguard defguardp defimpl defmacro defmacrop defmodule defoverridable defp defprotocol defstruct \
destructure div elem exit floor fn for function_exported? get_and_update_in get_in hd if import in inspect is_atom is_binary \
is_bitstring is_boolean is_exception is_float is_function is_integer is_list is_map is_map_key is_nil is_number is_pid is_port \
is_reference is_struct is_tuple length macro_exported? make_ref map_size match? max min node not or pop_in put_elem put_in quote \
raise receive rem require reraise round self send spawn spawn_link spawn_monitor struct struct! super tap then throw tl \
to_charlist to_string to_timeout trunc try tuple_size unless unquote unquote_splicing update_in use var! with ";

/// Callbacks of well-known behaviours outside every project.
const KNOWN_CALLBACKS: [(&str, u8); 22] = [
    ("init", 1),
    ("handle_call", 3),
    ("handle_cast", 2),
    ("handle_info", 2),
    ("handle_continue", 2),
    ("terminate", 2),
    ("code_change", 3),
    ("format_status", 1),
    ("format_status", 2),
    ("start", 2),
    ("stop", 1),
    ("child_spec", 1),
    ("run", 1),
    ("call", 2),
    ("mount", 3),
    ("render", 1),
    ("handle_event", 3),
    ("handle_params", 3),
    ("update", 2),
    ("perform", 1),
    ("callback_mode", 0),
    ("exception", 1),
];

/// What the language calls of a module with `defexception`.
const OF_EXCEPTIONS: [(&str, u8); 3] = [("exception", 1), ("message", 1), ("blame", 2)];

/// What Mix asks the module of a `mix.exs`.
const OF_MIX_PROJECTS: [(&str, u8); 3] = [("project", 0), ("application", 0), ("cli", 0)];

/// Judges the new name by itself.
pub(super) fn new_name(name: &str) -> Result<(), Error> {
    let refuse = |reason| {
        Err(Error::BadFunctionName {
            name: name.to_owned(),
            reason,
        })
    };
    if let Some(reason) = unfit(name) {
        return refuse(reason);
    }
    if name.len() > MAX_NAME {
        return refuse("it is longer than 255 bytes");
    }
    if is_reserved(name) {
        return refuse("it is a reserved word");
    }
    if is_imported_everywhere(name) {
        return refuse("every module imports a function or macro of this name");
    }
    if name.starts_with("__") {
        return refuse("names that start with two underscores are reserved for the compiler");
    }
    Ok(())
}

/// Whether every module has a function or macro of this name without defining it.
pub(super) fn is_imported_everywhere(name: &str) -> bool {
    IMPORTED_EVERYWHERE.contains(&format!(" {name} "))
}

/// The functions that must be renamed together: the one asked for, or a callback with its implementations.
pub(super) fn family(
    graph: &CodeGraph,
    module: &ModuleInfo,
    file: &FileAnalysis,
    chunk: &Chunk,
) -> Result<Vec<FunctionGroup>, Error> {
    let subject = FunctionGroup {
        module: module.name.clone(),
        name: chunk.name.clone(),
        arity: chunk.arity,
    };
    let refuse = |reason: String| {
        Err(Error::RenameRefused {
            reference: subject.reference(),
            reason,
            place: place(file, chunk),
        })
    };
    if module.form != ModuleForm::Module {
        return refuse(
            "it belongs to a protocol, whose implementations may be anywhere".to_owned(),
        );
    }
    if !chunk
        .name
        .starts_with(|c: char| c == '_' || c.is_alphabetic())
        || chunk.name.starts_with("__")
    {
        return refuse("operators and compiler-defined functions cannot be renamed".to_owned());
    }
    if let Some(other) = sharing_an_arity(graph, chunk) {
        let other = format!("{}/{}", other.name, other.arity.1);
        return refuse(format!("{other} accepts the same number of arguments"));
    }
    if let Some(behaviour) = behaviour_of(graph, module, chunk) {
        return relatives(graph, &behaviour, chunk);
    }
    let declares = module
        .callbacks
        .iter()
        .any(|c| c.name == chunk.name && accepts(chunk, &c.name, c.arity));
    if declares {
        return relatives(graph, &module.name.clone(), chunk);
    }
    if accepts(chunk, "start_link", 1)
        && let Some(used) = module.uses.first()
    {
        let reason = format!("`use {}` may start it by this name", used.module);
        return refuse(reason);
    }
    let is_among = |callbacks: &[(&str, u8)]| {
        let mut callbacks = callbacks.iter();
        callbacks.any(|(name, arity)| accepts(chunk, name, *arity))
    };
    if is_among(&OF_EXCEPTIONS) && file.defines_exception(&module.name) {
        return refuse("it is called when the exception is raised".to_owned());
    }
    if is_among(&OF_MIX_PROJECTS) && module.uses.iter().any(|it| it.module == "Mix.Project") {
        return refuse("Mix calls it by this name".to_owned());
    }
    if let Some((reason, asked_at)) = view_callbacks::reason(graph, &subject) {
        return Err(Error::RenameRefused {
            reference: subject.reference(),
            reason,
            place: asked_at.unwrap_or_else(|| place(file, chunk)),
        });
    }
    let known = is_among(&KNOWN_CALLBACKS) && !is_update_action(graph, chunk);
    let outside = !module.uses.is_empty() || !module.behaviours.is_empty();
    if chunk.implements.is_some() || (known && outside) {
        return refuse("it implements a callback of a behaviour outside the project".to_owned());
    }
    Ok(vec![subject])
}

/// A controller's `update/2` is not the callback of a LiveView component.
fn is_update_action(graph: &CodeGraph, chunk: &Chunk) -> bool {
    chunk.name == "update"
        && graph
            .callers_of_chunk(&chunk.id)
            .iter()
            .any(|it| it.call.form == CallForm::Route)
}

/// Another function of the name that takes calls with as many arguments.
fn sharing_an_arity<'g>(graph: &'g CodeGraph, chunk: &Chunk) -> Option<&'g Chunk> {
    // Beside a template, a head without a body declares its attributes.
    let is_written = chunk.kind != ChunkKind::Template;
    graph.functions_of(&chunk.module).into_iter().find(|other| {
        let is_other = is_written && other.id != chunk.id && other.name == chunk.name;
        is_other && other.arity.0 <= chunk.arity.1 && chunk.arity.0 <= other.arity.1
    })
}

/// The behaviour of the project whose callback this function implements.
fn behaviour_of(graph: &CodeGraph, module: &ModuleInfo, chunk: &Chunk) -> Option<String> {
    let named = module
        .behaviours
        .iter()
        .chain(module.uses.iter().map(|u| &u.module))
        .chain(&chunk.implements);
    named
        .filter_map(|name| graph.module(name))
        .find_map(|(info, _)| {
            info.callbacks
                .iter()
                .any(|c| accepts(chunk, &c.name, c.arity))
                .then(|| info.name.clone())
        })
}

/// The behaviour itself and every module of the project that implements the callback.
fn relatives(
    graph: &CodeGraph,
    behaviour: &str,
    chunk: &Chunk,
) -> Result<Vec<FunctionGroup>, Error> {
    let subject = |module: &str, arity| FunctionGroup {
        module: module.to_owned(),
        name: chunk.name.clone(),
        arity,
    };
    let mut out = vec![subject(behaviour, chunk.arity)];
    for (info, _) in graph.modules().filter(|(info, _)| info.name != behaviour) {
        let implements = info.behaviours.iter().any(|b| b == behaviour)
            || info.uses.iter().any(|u| u.module == behaviour);
        let own = graph
            .functions_of(&info.name)
            .into_iter()
            .find(|c| accepts(c, &chunk.name, chunk.arity.1));
        if let Some(own) = own
            && implements
        {
            out.push(subject(&info.name, own.arity));
        }
    }
    match out
        .iter()
        .find_map(|member| bound_elsewhere(graph, member, behaviour))
    {
        None => Ok(out),
        Some((reason, place)) => Err(Error::RenameRefused {
            reference: format!("{behaviour}.{}/{}", chunk.name, chunk.arity.1),
            reason,
            place,
        }),
    }
}

/// Why one of a family cannot have another name: a second behaviour knows it by this one.
fn bound_elsewhere(
    graph: &CodeGraph,
    member: &FunctionGroup,
    behaviour: &str,
) -> Option<(String, String)> {
    let (info, file) = graph.module(&member.module)?;
    let fits = |name: &str, arity: u8| name == member.name && member.accepts(arity.into());
    let declares = info.callbacks.iter().any(|it| fits(&it.name, it.arity));
    let known = KNOWN_CALLBACKS
        .iter()
        .any(|(name, arity)| fits(name, *arity));
    let used = info.uses.iter().map(|used| &used.module);
    let mut named = info.behaviours.iter().chain(used);
    let outside = known && named.any(|name| graph.module(name).is_none());
    let reason = if declares && info.name != behaviour {
        format!("{} also declares a callback of this name", info.name)
    } else if outside {
        format!(
            "in {} it is also a callback from outside the project",
            info.name
        )
    } else {
        return None;
    };
    Some((reason, format!("{}:{}", file.path, info.span.start_line)))
}

/// Refuses a name that would meet another function: in a module of the family, in modules that import one, or imported into one.
pub(super) fn collisions(
    graph: &CodeGraph,
    family: &[FunctionGroup],
    new: &str,
) -> Result<(), Error> {
    for subject in family {
        for arity in subject.arity.0..=subject.arity.1 {
            if let Some(other) = graph.function(&subject.module, new, arity) {
                let place = graph
                    .chunk(&other.id)
                    .map_or_else(String::new, |(chunk, file)| place(file, chunk));
                return Err(Error::NameTaken {
                    module: subject.module.clone(),
                    name: new.to_owned(),
                    arity,
                    place,
                });
            }
        }
    }
    let members: Members<'_> = family.iter().map(|it| (it.module.as_str(), it)).collect();
    for file in graph.files() {
        for call in file
            .calls
            .iter()
            .filter(|c| c.module.is_none() && c.function == new)
        {
            let from = call.from_module.as_str();
            let seen = std::iter::once(from).chain(imported(graph, from));
            let mut seen = seen.filter_map(|module| members.get(module));
            if let Some(subject) = seen.find(|it| it.accepts(usize::from(call.arity))) {
                return Err(Error::RenameRefused {
                    reference: subject.reference(),
                    reason: format!("{from} already calls another {new}/{}", call.arity),
                    place: format!("{}:{}", file.path, call.line),
                });
            }
        }
    }
    importers(graph, &members, new)
}

/// A family by its modules.
type Members<'f> = HashMap<&'f str, &'f FunctionGroup>;

fn importers(graph: &CodeGraph, members: &Members<'_>, new: &str) -> Result<(), Error> {
    for (info, file) in graph.modules() {
        for subject in imported(graph, &info.name).filter_map(|module| members.get(module)) {
            let mut arities = subject.arity.0..=subject.arity.1;
            if let Some(arity) = arities.find(|it| graph.function(&info.name, new, *it).is_some()) {
                return Err(Error::RenameRefused {
                    reference: subject.reference(),
                    reason: format!(
                        "{} imports {} and defines {new}/{arity} itself",
                        info.name, subject.module
                    ),
                    place: format!("{}:{}", file.path, info.span.start_line),
                });
            }
        }
    }
    Ok(())
}

/// The modules that a module imports, by itself or by `use`.
fn imported<'g>(graph: &'g CodeGraph, module: &'g str) -> impl Iterator<Item = &'g str> {
    let own = graph.module(module).map(|(info, _)| &info.imports);
    let all = own
        .into_iter()
        .flatten()
        .chain(graph.brought_imports(module));
    all.map(|import| import.module.as_str())
}

/// Refuses when a macro may import the subject's module into others and they seem to call it.
pub(super) fn hidden_imports(
    graph: &CodeGraph,
    subject: &FunctionGroup,
    importer: &str,
) -> Result<(), Error> {
    for file in graph.files() {
        for call in file
            .calls
            .iter()
            .filter(|c| c.module.is_none() && c.function == subject.name)
        {
            // A template that no module renders is never compiled.
            let is_idle = file.is_template() && call.from_module.is_empty();
            let is_own = call.from_module == subject.module;
            if !subject.accepts(usize::from(call.arity)) || is_own || is_idle {
                continue;
            }
            if graph.leads_nowhere(file, call) {
                return Err(Error::RenameRefused {
                    reference: subject.reference(),
                    reason: format!(
                        "a macro in {importer} imports it, and this call may come from there"
                    ),
                    place: format!("{}:{}", file.path, call.line),
                });
            }
        }
    }
    Ok(())
}

/// The function behind a subject.
pub(super) fn chunk_of<'g>(graph: &'g CodeGraph, subject: &FunctionGroup) -> Option<&'g Chunk> {
    graph.function(&subject.module, &subject.name, subject.arity.1)
}

/// `path:line` of a chunk.
pub(super) fn place(file: &FileAnalysis, chunk: &Chunk) -> String {
    format!(
        "{}:{}",
        file.path,
        chunk.spans.first().map_or(0, |span| span.start_line)
    )
}

/// Whether a chunk is a function that can be renamed at all.
pub(super) fn is_function(chunk: &Chunk) -> bool {
    chunk.kind == ChunkKind::Template
        || matches!(&chunk.kind, ChunkKind::Function { function } if *function != FunctionKind::Defdelegate || !chunk.name.is_empty())
}

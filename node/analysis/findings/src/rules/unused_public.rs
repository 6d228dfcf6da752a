//! Public functions of an application that nothing mentions.
//!
//! Only for a whole project: a caller, a route, a test or a template may stand in any file. Libraries are left alone, their
//! callers are elsewhere; so are projects whose `.eex` templates are not at hand.

use super::missing_doc::{is_callback, is_deprecated};
use super::unused_private::renders_templates;
use super::{Hit, LintContext, Rule, Severity, word_search};
use aiex_graph::CodeGraph;
use aiex_graph::module_path::application;
use aiex_reading::module_facts::{FileAnalysis, ModuleForm, ModuleInfo};
use aiex_reading::otp::WITHOUT_CALLBACKS;
use aiex_syntax::chunk::{Chunk, ChunkKind, Doc, FunctionKind};
use aiex_syntax::source_provider::SourceText;
use std::collections::{HashMap, HashSet};

pub(super) const RULE: Rule = Rule {
    name: "unused_public",
    severity: Severity::Hint,
    summary: "a public function of an application is never referenced",
    reason: "no code, test, route or template of the project names it, and an application has no other callers",
    fix: "remove it, or write the test that shows what it is for",
    words: &["def"],
    check,
};

/// Names that a router, a release or a person at the console calls.
const CALLED_FROM_OUTSIDE: [&str; 10] = [
    "index", "show", "new", "create", "edit", "update", "delete", "main", "migrate", "rollback",
];

fn check(subject: &LintContext<'_>, hits: &mut Vec<Hit>) {
    let Some(surroundings) = subject.surroundings else {
        return;
    };
    let file = subject.file;
    // A module that builds names, or lists its own functions, may call any of them.
    let text = subject.text();
    if ["apply(", "__info__", "to_existing_atom", "to_atom"]
        .iter()
        .any(|word| text.contains(word))
    {
        return;
    }
    for chunk in &file.chunks {
        let is_dead = surroundings.unmentioned.contains(&chunk.id) && !is_deprecated(text, chunk);
        if is_dead
            && let Some(module) = subject.module(&chunk.module)
            && !is_callback(subject, module, chunk)
            && !renders_templates(subject, &chunk.module)
        {
            hits.push(Hit::new(
                subject.line_of(chunk),
                format!("{}/{} is never referenced", chunk.name, chunk.arity.1),
            ));
        }
    }
}

/// Finds the public functions of the project's applications whose names stand nowhere else.
pub(super) fn unmentioned(graph: &CodeGraph, sources: &dyn SourceText) -> HashSet<String> {
    let applications: Vec<&str> = graph
        .files()
        .filter_map(|file| file.path.strip_suffix("mix.exs"))
        .filter(|folder| {
            let text = sources.text(&format!("{folder}mix.exs"));
            text.is_some_and(|text| is_application(&text))
        })
        .collect();
    let mut wanted: HashMap<&str, Vec<&Chunk>> = HashMap::new();
    for file in graph.files() {
        let folder = application(&file.path);
        if applications.contains(&folder) && file.path[folder.len()..].starts_with("lib/") {
            let entered = entered_modules(graph, file);
            let chunks = file.chunks.iter().filter(|chunk| {
                entered.contains(&chunk.module.as_str()) && may_be_dead(graph, file, chunk)
            });
            for chunk in chunks {
                wanted.entry(&chunk.name).or_default().push(chunk);
            }
        }
    }
    let lacks_templates = !graph.files().any(FileAnalysis::is_template);
    for file in graph.files() {
        if wanted.is_empty() {
            break;
        }
        if let Some(text) = sources.text(&file.path) {
            if lacks_templates && has_templates(&text) {
                return HashSet::new();
            }
            strike(&mut wanted, Some(file), &text);
        }
    }

    let left = wanted.into_values().flatten();
    left.map(|chunk| chunk.id.clone()).collect()
}

/// The modules of a file that others call. Nobody calls into a module made for the console or for another program.
fn entered_modules<'f>(graph: &CodeGraph, file: &'f FileAnalysis) -> Vec<&'f str> {
    let is_entered = |module: &&ModuleInfo| {
        let functions = graph.functions_of(&module.name);
        functions.iter().any(|chunk| {
            let callers = graph.callers_of_chunk(&chunk.id);
            callers
                .iter()
                .any(|edge| edge.call.from_module != module.name)
        })
    };
    let entered = file.modules.iter().filter(is_entered);
    entered.map(|module| module.name.as_str()).collect()
}

/// Whether a text makes functions of `.eex` templates.
fn has_templates(text: &str) -> bool {
    [
        "use Phoenix.View",
        "EEx.function_from_file",
        "EEx.eval_file",
    ]
    .iter()
    .any(|word| text.contains(word))
}

/// Whether a project starts processes of its own and is no package for others.
fn is_application(project: &str) -> bool {
    let code = |line: &&str| !line.trim_start().starts_with('#');
    let says = |word| {
        let mut lines = project.lines().filter(code);
        lines.any(|line| word_search::stands_in(line, word))
    };
    says("mod:") && !says("package:")
}

/// What can be told without the texts.
fn may_be_dead(graph: &CodeGraph, file: &FileAnalysis, chunk: &Chunk) -> bool {
    let ChunkKind::Function {
        function: FunctionKind::Def | FunctionKind::Defdelegate | FunctionKind::Defmacro,
    } = chunk.kind
    else {
        return false;
    };
    let is_tool =
        file.has_error || file.path.contains("lib/mix/") || chunk.module.ends_with("Release");
    let has_example = matches!(&chunk.doc, Doc::Text(doc) if doc.contains("iex>"));
    let is_named = chunk.name.starts_with(|c: char| c.is_ascii_lowercase());
    let info = file
        .modules
        .iter()
        .find(|module| module.name == chunk.module);
    !is_tool
        && !has_example
        && is_named
        && chunk.implements.is_none()
        && !CALLED_FROM_OUTSIDE.contains(&chunk.name.as_str())
        && info.is_some_and(|info| {
            info.form == ModuleForm::Module && has_no_callbacks(graph, file, info)
        })
}

/// Whether no library can call a function of the module by a name that the library chose.
fn has_no_callbacks(graph: &CodeGraph, file: &FileAnalysis, module: &ModuleInfo) -> bool {
    // With one `@impl` the compiler wants it on all callbacks.
    let marks = |chunk: &Chunk| chunk.module == module.name && chunk.implements.is_some();
    let known =
        |name: &String| WITHOUT_CALLBACKS.contains(&name.as_str()) || graph.module(name).is_some();
    file.chunks.iter().any(marks)
        || module.uses.iter().map(|used| &used.module).all(known)
            && module.behaviours.iter().all(known)
}

/// Takes out every function whose name a text holds outside of the function itself.
fn strike(wanted: &mut HashMap<&str, Vec<&Chunk>>, file: Option<&FileAnalysis>, text: &str) {
    let is_word = |byte: u8| byte.is_ascii_alphanumeric() || byte == b'_' || !byte.is_ascii();
    let bytes = text.as_bytes();
    let mut at = 0;
    while at < bytes.len() {
        let start = at;
        while bytes.get(at).is_some_and(|byte| is_word(*byte)) {
            at += 1;
        }
        if at == start {
            at += 1;
            continue;
        }
        if !bytes[start].is_ascii_lowercase() {
            continue;
        }
        // `valid?` and `save!`
        let marked = bytes
            .get(at)
            .is_some_and(|byte| matches!(byte, b'?' | b'!'));
        for end in [at, at + usize::from(marked)] {
            let word = text.get(start..end).unwrap_or_default();
            if let Some(chunks) = wanted.get_mut(word) {
                chunks.retain(|chunk| file.is_some_and(|file| is_inside(chunk, file, start)));
                if chunks.is_empty() {
                    wanted.remove(word);
                }
            }
        }
    }
}

fn is_inside(chunk: &Chunk, file: &FileAnalysis, at: usize) -> bool {
    let mut spans = chunk.spans.iter();
    file.chunks.iter().any(|own| std::ptr::eq(own, chunk))
        && spans.any(|span| (span.start_byte as usize..span.end_byte as usize).contains(&at))
}

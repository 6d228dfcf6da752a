//! What a model's prompt stands on: the explanation of what a task is about, facts of the project, and modules that show
//! how it writes such things.

use crate::names_in_text::functions_in;
use crate::offline_engine::{EngineRefusal, IndexedSources, module_of, resolve};
use crate::prompt_context::item;
use aiex_analysis::module_gen::{self, ModuleKind, ModuleRequest, ProjectConventions};
use aiex_analysis::{ChunkKind, Target, explain, read_mix_file, render_markdown};
use aiex_context::{ProjectIndex, Tokenizer};
use aiex_session::{Shown, Task};

/// Facts take at most this share of the prompt, and each example this share of the room for code.
const FACTS_SHARE: u32 = 8;
const EXAMPLE_SHARE: u32 = 3;
/// Modules that are shown as examples, and how many are looked at to find some that fit.
const EXAMPLES: usize = 2;
const EXAMPLES_TRIED_MAX: usize = 12;
/// Stands where facts were left out.
const LEFT_OUT: &str = "(More is known; it is left out to save room. Read the files.)";

/// Facts as templates take them, and code that goes before what is searched for.
#[derive(Debug, Default)]
pub(crate) struct Facts {
    pub(crate) text: String,
    pub(crate) umbrella: bool,
    pub(crate) elixir_requirement: String,
    pub(crate) examples: Vec<Shown>,
}

/// Gathers what the index knows for a task, within a prompt of `prompt_tokens`. `question` is what a free request is about,
/// earlier ones included.
///
/// # Errors
/// A [`EngineRefusal`] as the offline engine gives it, when the task is about something that is not there or there already: a
/// model would make something up.
pub(crate) fn of_task(
    index: &ProjectIndex,
    task: &Task,
    question: &str,
    tokenizer: Tokenizer,
    prompt_tokens: u32,
) -> Result<Facts, EngineRefusal> {
    let mut facts = of_project(index);
    let text = match task {
        // a file that is no code has no facts, and is read by the model
        Task::Explain { target } if is_prose(index, target) => String::new(),
        Task::Explain { target } => explained(index, &resolve(index, target)?),
        Task::CreateTests { target, .. } => {
            let name = module_of(index, target)?;
            explained(index, &Target::Module { name })
        }
        // what cannot be resolved is found by the model, which may read everything
        Task::RenameFunction { target, .. } | Task::Refactor { target, .. } => {
            let target = resolve(index, target);
            target.map_or_else(|_| String::new(), |target| explained(index, &target))
        }
        Task::CreateModule { name, kind, .. } => {
            if let Some(kind) = ModuleKind::parse(kind) {
                let room = prompt_tokens / 4 / EXAMPLE_SHARE;
                facts.examples = examples(index, kind, name, tokenizer, room);
            }
            place_of(index, name)?
        }
        Task::Ask { .. } => related(index, question),
        Task::Undo { .. } => String::new(),
    };
    // documentation is quoted in the facts, and must not end them
    let text = text.replace("</facts>", "<\\/facts>");
    facts.text = within(tokenizer, &text, prompt_tokens / FACTS_SHARE);
    Ok(facts)
}

fn explained(index: &ProjectIndex, target: &Target) -> String {
    let explanation = explain(index.graph(), &IndexedSources(index), target);
    let facts = index.closed().noted(render_markdown(&explanation));
    facts.trim_end().to_owned()
}

/// Who calls what is in no single file: a question about it gets the facts of the function or module that it means.
fn related(index: &ProjectIndex, question: &str) -> String {
    const WORDS: [&str; 7] = [
        "affect", "break", "call", "depend", "impact", "uses", "used",
    ];
    let words =
        || question.split(|letter: char| !(letter.is_alphanumeric() || "._".contains(letter)));
    let asks = words().any(|word| {
        WORDS
            .iter()
            .any(|known| word.to_lowercase().starts_with(known))
    });
    if !asks {
        return String::new();
    }
    if let Some(function) = functions_in(question).find_map(|it| resolve(index, it).ok()) {
        let facts = explained(index, &function);
        return facts + &callers(index, &function).unwrap_or_default();
    }
    let is_module = |word: &&str| word.starts_with(|first: char| first.is_ascii_uppercase());
    let mut named = words().filter(is_module).filter_map(|word| {
        let name = word.trim_end_matches('.');
        index.graph().module(name).map(|_| name.to_owned())
    });
    let found = || {
        let hit = index.search(question, 1).into_iter().next()?;
        index
            .chunk(&hit.chunk_id)
            .map(|(chunk, _)| chunk.module.clone())
    };
    let module = named
        .next()
        .or_else(found)
        .filter(|module| !module.is_empty());
    module.map_or_else(String::new, |name| {
        explained(index, &Target::Module { name })
    })
}

/// The calling functions; an explanation names only their modules.
fn callers(index: &ProjectIndex, function: &Target) -> Option<String> {
    let graph = index.graph();
    let Target::Function {
        module,
        name,
        arity,
    } = function
    else {
        return None;
    };
    let lines = graph.callers(module, name, *arity).into_iter().map(|edge| {
        let (path, line) = (edge.path, edge.call.line);
        match graph
            .chunk_at(path, line)
            .filter(|it| matches!(it.kind, ChunkKind::Function { .. }))
        {
            Some(by) => format!(
                "\n- {}.{}/{} ({path}:{line})",
                by.module, by.name, by.arity.1
            ),
            None => format!("\n- {path}:{line}"),
        }
    });
    let lines = String::from_iter(lines);
    (!lines.is_empty()).then(|| format!("\n\n{module}.{name}/{arity} is called by:{lines}"))
}

fn is_prose(index: &ProjectIndex, target: &str) -> bool {
    index.graph().file(target).is_none() && index.paths().any(|path| path == target)
}

/// Of several `mix.exs` the one at the top counts, then the first that says something.
fn of_project(index: &ProjectIndex) -> Facts {
    let mut paths: Vec<&str> = index
        .paths()
        .filter(|path| *path == "mix.exs" || path.ends_with("/mix.exs"))
        .collect();
    paths.sort_by_key(|path| (path.matches('/').count(), *path));
    let read = |path: &str| index.source(path).map(|text| read_mix_file(&text));
    let mut projects = paths.into_iter().filter_map(read);
    let Some(top) = projects.next() else {
        return Facts::default();
    };
    let elixir = top.elixir.or_else(|| projects.find_map(|it| it.elixir));
    Facts {
        umbrella: top.apps_path.is_some(),
        elixir_requirement: elixir.unwrap_or_default(),
        ..Facts::default()
    }
}

/// Where a new module belongs.
fn place_of(index: &ProjectIndex, name: &str) -> Result<String, EngineRefusal> {
    let wanted = ModuleRequest {
        kind: ModuleKind::Plain,
        name,
        description: "",
        fields: &[],
    };
    let surroundings = ProjectConventions::read(index.graph(), &IndexedSources(index));
    let made = module_gen::create(&wanted, &surroundings);
    let made = made.map_err(|error| EngineRefusal::new(error.to_string(), error.hint()))?;
    Ok(format!(
        "`{name}` belongs in {}, its test in {}.",
        made.path, made.test_path
    ))
}

/// The nearest modules of a kind, whole.
fn examples(
    index: &ProjectIndex,
    kind: ModuleKind,
    name: &str,
    tokenizer: Tokenizer,
    tokens_max: u32,
) -> Vec<Shown> {
    let nearest = module_gen::examples(index.graph(), kind, name);
    let pieces = nearest.into_iter().take(EXAMPLES_TRIED_MAX);
    let pieces = pieces.filter_map(|(info, file)| {
        let (span, text) = (info.span, index.source(&file.path)?);
        let text = text.get(span.start_byte as usize..span.end_byte as usize)?;
        let (name, path, kind) = (&info.name, &file.path, kind.name());
        let text = format!(
            "{name}, an example of a {kind} module here:\n<file path=\"{path}\">\n{text}\n</file>"
        );
        Some(item("example", path, "an example of its kind", text))
    });
    let fitting = pieces.filter(|piece| tokenizer.count(&piece.text.shown()) <= tokens_max);
    fitting.take(EXAMPLES).collect()
}

/// As many whole lines as there is room for.
fn within(tokenizer: Tokenizer, text: &str, tokens_max: u32) -> String {
    let start = tokenizer.prefix(text, tokens_max);
    if start.len() == text.len() {
        return text.to_owned();
    }
    let whole = start.rfind('\n').map_or("", |end| &start[..end]);
    format!("{whole}\n{LEFT_OUT}")
}

//! Merges that are clean as text and that the compiler rejects: one side renames a function with our refactoring, and
//! the other copies a function that mentions its name. Mentions are found as text, so the graph does not pick its cases.

use super::{add_share, announced};
use crate::report::{Goal, Report};
use crate::{Bench, progress};
use aiex_analysis::{Chunk, ChunkKind, CodeGraph, analyze_file, refactor};
use aiex_tools::FileChange;
use anyhow::{Context as _, Result};
use rand::seq::SliceRandom as _;
use rand::{SeedableRng as _, rngs::StdRng};
use serde_json::json;
use std::collections::BTreeMap;
use std::io::{BufRead as _, BufReader, Write as _};
use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::Arc;

const MERGES: usize = 500;
const CALLERS_TRIED_MAX: usize = 3;
/// Of the two files that are compiled, which keeps a case below a few seconds.
const COMPILED_BYTES_MAX: usize = 30 << 10;

type Texts = BTreeMap<String, String>;
/// A function and the path of its file.
type Defined<'g> = (&'g Chunk, &'g String);

pub(super) fn measure(bench: &Bench, report: &mut Report) -> Result<()> {
    let projects = Vec::from_iter(
        bench
            .projects
            .iter()
            .filter(|it| it.join("mix.exs").exists()),
    );
    let mut told = Vec::new();
    for (number, project) in projects.iter().enumerate() {
        told.extend(of_project(
            project,
            (MERGES - told.len()) / (projects.len() - number),
            bench.seed,
        )?);
        progress(&format!(
            "{} rejected merges after {}",
            told.len(),
            project.display()
        ));
    }
    let share = (told.iter().filter(|it| **it).count(), told.len());
    add_share(
        report,
        "clean merges that the compiler rejects, announced",
        share,
        Goal::at_least(95.0),
    );
    Ok(())
}

/// For each rejected merge, whether both sides were told.
fn of_project(project: &Path, wanted: usize, seed: u64) -> Result<Vec<bool>> {
    let texts = sources(project)?;
    let graph = CodeGraph::build(&Vec::from_iter(
        texts
            .iter()
            .map(|(path, text)| Arc::new(analyze_file(path, text))),
    ));
    let chunks = graph
        .files()
        .flat_map(|file| file.chunks.iter().map(|it| (it, &file.path)));
    let mut functions =
        Vec::from_iter(chunks.filter(|it| matches!(it.0.kind, ChunkKind::Function { .. })));
    functions.shuffle(&mut StdRng::seed_from_u64(seed));
    let mut mix = Command::new("mix");
    mix.args(["run", "--no-start", "-e", include_str!("rejects.exs")])
        .env("MIX_ENV", "test")
        .current_dir(project);
    let mut compiler = mix
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::null())
        .spawn()?;
    let (mut cases, answers) = compiler
        .stdin
        .take()
        .zip(compiler.stdout.take())
        .context("no pipes")?;
    let mut answers = BufReader::new(answers)
        .lines()
        .map_while(Result::ok)
        .filter(|it| it.starts_with("rejected: "));
    let mut told = Vec::new();
    for &callee in &functions {
        let copies = functions
            .iter()
            .filter_map(|it| copy_of(*it, callee, &graph, &texts));
        let renamed = std::cell::LazyCell::new(|| rename(callee.0, &graph, &texts));
        for (copy, change) in copies.take(CALLERS_TRIED_MAX.min(wanted - told.len())) {
            let Some(source) = merged(&renamed, &change, callee.1) else {
                continue;
            };
            let first = source[..source.find(&copy).context("the merge lost the copy")?]
                .lines()
                .count()
                + 1;
            let modules = [callee.1, &change.path]
                .into_iter()
                .filter_map(|it| graph.file(it))
                .flat_map(|it| &it.modules);
            let case = json!({
                "path": change.path, "source": source, "name": callee.0.name, "lines": [first, first + copy.lines().count()],
                "modules": Vec::from_iter(modules.map(|it| &it.name)),
            });
            writeln!(cases, "{case}")?;
            if answers
                .next()
                .context("mix run has ended; it needs Elixir 1.18 and a project that compiles")?
                .ends_with("true")
            {
                let sides = announced([Vec::clone(&renamed), vec![change]], &graph);
                told.push(sides.iter().all(|it| !it.is_empty()));
                if told.last() == Some(&false) {
                    progress(&format!("missed: {} in\n{copy}", callee.0.id));
                }
            }
        }
    }
    drop(cases);
    compiler.wait()?;
    Ok(told)
}

fn sources(project: &Path) -> Result<Texts> {
    let mut texts = Texts::new();
    for entry in ignore::Walk::new(project.join("lib")).flatten() {
        if entry
            .path()
            .extension()
            .is_some_and(|it| it == "ex" || it == "heex")
        {
            texts.insert(
                entry.path().strip_prefix(project)?.display().to_string(),
                std::fs::read_to_string(entry.path())?,
            );
        }
    }
    Ok(texts)
}

/// Empty when the refactoring refuses.
fn rename(function: &Chunk, graph: &CodeGraph, texts: &Texts) -> Vec<FileChange> {
    let request = refactor::Request {
        operation: refactor::Refactoring::RenameFunction,
        target: format!("{}.{}/{}", function.module, function.name, function.arity.1),
        name: "renamed_by_a_colleague".to_owned(),
        mentions: false,
    };
    let edits = refactor::plan(graph, texts, &request)
        .into_iter()
        .flat_map(|it| it.edits);
    Vec::from_iter(edits.filter_map(|edit| {
        let before = texts.get(&edit.path)?;
        Some(FileChange {
            after: Some(refactor::apply(before, &edit.splices)?),
            before: Some(before.clone()),
            path: edit.path,
        })
    }))
}

/// A function under a new name, and the change that adds it at the end of its module.
fn copy_of(
    (caller, path): Defined<'_>,
    (callee, home): Defined<'_>,
    graph: &CodeGraph,
    texts: &Texts,
) -> Option<(String, FileChange)> {
    let (text, span) = (&texts[path], caller.spans.first()?);
    let whole = &text[span.start_byte as usize..span.end_byte as usize];
    let bytes = text.len() + if path == home { 0 } else { texts[home].len() };
    (caller.id != callee.id && bytes <= COMPILED_BYTES_MAX && whole.contains(&callee.name))
        .then_some(())?;
    let ChunkKind::Function { function } = caller.kind else {
        return None;
    };
    let head = format!("{} {}", function.keyword(), caller.name);
    let copy =
        whole[whole.find(&head)?..].replace(&head, &format!("{} copied", function.keyword()));
    let (name, leaf) = (&callee.name, callee.module.rsplit('.').next()?);
    let may_be_bare = path == home
        || !graph
            .functions_of(&caller.module)
            .iter()
            .any(|it| it.name == *name);
    let is_bare = [
        format!(" {name}("),
        format!("({name}("),
        format!("&{name}/"),
        format!("<.{name}"),
    ]
    .iter()
    .any(|it| copy.contains(it));
    (is_bare && may_be_bare || copy.contains(&format!("{leaf}.{name}"))).then_some(())?;
    let end = text
        .get(..graph.module(&caller.module)?.0.span.end_byte as usize)?
        .rfind('\n')?;
    let after = format!("{}\n\n{copy}{}", &text[..end], &text[end..]);
    Some((
        copy,
        FileChange {
            path: path.clone(),
            before: Some(text.clone()),
            after: Some(after),
        },
    ))
}

/// The merged files of callee and caller as one source; `None` when they do not merge.
fn merged(renamed: &[FileChange], copied: &FileChange, home: &str) -> Option<String> {
    let theirs = |path: &str| renamed.iter().find(|it| it.path == path)?.after.as_deref();
    let (base, callee) = (copied.before.as_deref()?, theirs(home)?);
    let caller = aiex_tool_calls::edit::three_way(
        base,
        copied.after.as_deref()?,
        theirs(&copied.path).unwrap_or(base),
    )?;
    Some(if copied.path == home {
        caller
    } else {
        format!("{callee}\n{caller}")
    })
}

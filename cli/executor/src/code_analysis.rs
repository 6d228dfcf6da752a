//! Lends the tools the code graph. Files that have not changed since the last call are not analysed again.

mod documentation;
mod refactoring;

use crate::compiler_facts;
use aiex_analysis::refactor::target_at;
use aiex_analysis::{Chunk, ChunkKind, CodeGraph, FileAnalysis, Target, analyze_file};
use aiex_contract::ClosedFiles;
use aiex_tool_calls::{CodeQuery, DocsTarget, QueryCode, Refactor};
use aiex_tools::{BuildFacts, CodeAnalysis, PlannedRefactoring, SourceTexts};
use serde_json::json;
use std::collections::HashMap;
use std::sync::{Arc, Mutex, PoisonError};

const ONLY_WRITTEN: &str = "[calls through a variable or `apply` are not detected]";

/// The last analysis of each file, with the hash of its text.
#[derive(Default)]
pub(crate) struct ElixirAnalysis(Mutex<HashMap<String, (blake3::Hash, Arc<FileAnalysis>)>>);

impl CodeAnalysis for ElixirAnalysis {
    fn query(
        &self,
        wanted: &QueryCode,
        sources: &SourceTexts,
        built: &BuildFacts,
    ) -> Result<String, String> {
        let (mut graph, named) = (self.graph(sources), wanted.target.trim());
        let target = target_at(&graph, sources, named)
            .map_or_else(|| graph.resolve(named), Ok)
            .map_err(|it| it.to_string());
        let is_module = named.starts_with(char::is_uppercase)
            && !sources.contains_key(named)
            && !named.ends_with(".md");
        if !is_module && wanted.query != CodeQuery::Findings && target.is_err() {
            return Err(format!(
                "`{named}` is not a module, function, or .ex, .exs or .heex file of the project"
            ));
        }
        let about = json!({"target": named});
        let (tool, arguments) = match wanted.query {
            CodeQuery::Outline => return outline(&graph, &target?),
            CodeQuery::Explain => ("explain_code", about),
            CodeQuery::Callers => ("find_references", about),
            CodeQuery::Tests => ("affected_tests", about),
            CodeQuery::Findings => {
                let file = target.ok().and_then(|it| file_of(&graph, &it));
                (
                    "list_findings",
                    json!({"path": file.map_or(named, |it| &it.path)}),
                )
            }
        };
        let answer = compiler_facts::answer(
            tool,
            &arguments,
            &mut graph,
            sources,
            &ClosedFiles::default(),
            built,
        )?;
        Ok(if wanted.query == CodeQuery::Callers {
            format!("{answer}\n{ONLY_WRITTEN}")
        } else {
            answer
        })
    }

    fn refactor(
        &self,
        wanted: &Refactor,
        sources: &SourceTexts,
    ) -> Result<PlannedRefactoring, String> {
        refactoring::planned(&self.graph(sources), sources, wanted)
    }

    fn documentation(
        &self,
        target: DocsTarget<'_>,
        with_source: bool,
        path: &str,
        text: &str,
    ) -> Option<String> {
        documentation::of(target, with_source, &analyze_file(path, text), text)
    }
}

impl ElixirAnalysis {
    fn graph(&self, sources: &SourceTexts) -> CodeGraph {
        let mut known = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        known.retain(|path, _| sources.contains_key(path));
        let mut files = Vec::new();
        for (path, text) in sources
            .iter()
            .filter(|(path, _)| aiex_analysis::is_analysed(path))
        {
            let hash = blake3::hash(text.as_bytes());
            let kept = known.remove(path).filter(|(then, _)| *then == hash);
            let file = kept.map_or_else(|| Arc::new(analyze_file(path, text)), |(_, file)| file);
            known.insert(path.clone(), (hash, Arc::clone(&file)));
            files.push(file);
        }
        CodeGraph::build(&files)
    }
}

fn file_of<'g>(graph: &'g CodeGraph, target: &Target) -> Option<&'g FileAnalysis> {
    match target {
        Target::File { path } | Target::Line { path, .. } => graph.file(path),
        Target::Module { name } | Target::Function { module: name, .. } => {
            graph.module(name).map(|(_, file)| file)
        }
    }
}

/// The definitions of the target's file, each with its lines.
fn outline(graph: &CodeGraph, target: &Target) -> Result<String, String> {
    let file =
        file_of(graph, target).ok_or("the module or function has no source file in the project")?;
    let line = |chunk: &Chunk| {
        let what = match &chunk.kind {
            ChunkKind::ModuleHeader => format!("head of defmodule {}", chunk.module),
            ChunkKind::Function { function } => {
                let keyword = format!("{function:?}").to_lowercase();
                format!("  {keyword} {}/{}", chunk.name, chunk.arity.1)
            }
            ChunkKind::Test { description } => format!("  test {description}"),
            ChunkKind::Data { .. }
            | ChunkKind::Types
            | ChunkKind::TestSetup
            | ChunkKind::Script
            | ChunkKind::Template => {
                format!("  {}", chunk.name)
            }
        };
        format!("\n{what}: {}", line_ranges(chunk))
    };
    Ok(file.path.clone() + &String::from_iter(file.chunks.iter().map(line)))
}

/// `3-9, 20-22`.
fn line_ranges(chunk: &Chunk) -> String {
    let ranges = chunk
        .spans
        .iter()
        .map(|it| format!("{}-{}", it.start_line, it.end_line));
    Vec::from_iter(ranges).join(", ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn answers_follow_the_files_as_they_are_now() {
        let analysis = ElixirAnalysis::default();
        let mut sources = SourceTexts::from([(
            "lib/a.ex".to_owned(),
            "defmodule Shop.A do\n  def one, do: two()\n  defp two, do: 2\nend\n".to_owned(),
        )]);
        let ask = |query, target: &str, sources: &SourceTexts| {
            let target = target.to_owned();
            analysis.query(
                &QueryCode { query, target },
                sources,
                &BuildFacts::default(),
            )
        };
        let outline = ask(CodeQuery::Outline, "Shop.A", &sources).unwrap();
        assert!(
            outline.ends_with("  def one/0: 2-2\n  defp two/0: 3-3"),
            "{outline}"
        );
        assert!(
            ask(CodeQuery::Callers, "Shop.A.one/0", &sources)
                .unwrap()
                .starts_with("none\n[")
        );
        let caller = "defmodule B do\n  alias Shop.A, as: X\n  def b, do: X.one()\nend\n";
        sources.insert("lib/b.ex".to_owned(), caller.to_owned());
        let callers = ask(CodeQuery::Callers, "Shop.A.one/0", &sources).unwrap();
        assert!(
            callers.starts_with("lib/b.ex:3 B calls Shop.A.one/0"),
            "{callers}"
        );
        assert!(ask(CodeQuery::Explain, "Shop.Nothing", &sources).is_err());
    }
}

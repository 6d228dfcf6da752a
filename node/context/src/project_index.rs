//! One workspace, understood: its graph, its texts, and search over its chunks. Immutable.

use crate::analysis_cache::IndexedFile;
use crate::content_store::ContentHash;
use crate::metrics::SEARCH_SECONDS;
use crate::ranking::{Chunks, Features, Question, RankedFile, measured, rank};
use crate::text_cache::{TextRead, Texts};
use aiex_graph::{CodeGraph, TRACED_CALLS_PATH, TracedCalls};
use aiex_reading::module_facts::FileAnalysis;
use aiex_session::{CLOSED_FILES_PATH, ClosedFiles, RULE_FILES_PATH, RuleFiles};
use aiex_syntax::chunk::{Chunk, ChunkKind, Span};
use metrics::histogram;
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::sync::Arc;
use std::time::Instant;

/// One result of a search.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct Hit {
    pub chunk_id: String,
    pub path: String,
    /// From the first to the last line of the chunk; other chunks may stand in between.
    pub span: Span,
    /// Comparable within one search only.
    pub score: f32,
    /// As a person would name it: `Shop.Cart.total/1`.
    pub title: String,
}

/// What an index holds.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub struct IndexSize {
    pub files: usize,
    pub analysed_files: usize,
    pub chunks: usize,
    pub source_bytes: u64,
    pub index_bytes: usize,
}

pub(crate) struct ProjectFile {
    pub(crate) path: String,
    pub(crate) hash: ContentHash,
    pub(crate) size_bytes: u64,
    pub(crate) indexed: Option<Arc<IndexedFile>>,
}

/// The index of one workspace.
pub struct ProjectIndex {
    workspace_id: String,
    files: Vec<ProjectFile>,
    graph: CodeGraph,
    closed: ClosedFiles,
    rule_files: RuleFiles,
    texts: Arc<Texts>,
}

impl ProjectIndex {
    /// Takes files in the order of their paths. `earlier` is the index of a state of the same project: what did not change
    /// since is taken from it.
    pub(crate) fn new(
        workspace_id: &str,
        mut files: Vec<ProjectFile>,
        texts: Arc<Texts>,
        earlier: Option<&Self>,
    ) -> Self {
        let traced: TracedCalls = take_json(TRACED_CALLS_PATH, &mut files, &texts);
        let closed = take_json(CLOSED_FILES_PATH, &mut files, &texts);
        let rule_files = take_json(RULE_FILES_PATH, &mut files, &texts);
        let analyses: Vec<Arc<FileAnalysis>> = files
            .iter()
            .filter_map(|file| Some(Arc::clone(&file.indexed.as_ref()?.analysis)))
            .collect();
        let mut graph = match earlier {
            Some(earlier) => CodeGraph::build_after(&earlier.graph, &analyses),
            None => CodeGraph::build(&analyses),
        };
        // A trace says nothing about a text that is another one now.
        graph.add_compiled(traced.iter().filter(|(path, of_file)| {
            files
                .binary_search_by(|file| file.path.cmp(path))
                .is_ok_and(|at| hex::encode(files[at].hash) == of_file.hash)
        }));
        Self {
            workspace_id: workspace_id.to_owned(),
            files,
            graph,
            closed,
            rule_files,
            texts,
        }
    }

    /// Gives the id of the workspace this is the index of.
    pub fn workspace_id(&self) -> &str {
        &self.workspace_id
    }

    /// Gives the graph over all Elixir files.
    pub const fn graph(&self) -> &CodeGraph {
        &self.graph
    }

    /// Gives what the policy kept out of the workspace.
    pub const fn closed(&self) -> &ClosedFiles {
        &self.closed
    }

    /// Gives all paths in order, also of files that are not Elixir.
    pub fn paths(&self) -> impl Iterator<Item = &str> {
        self.files.iter().map(|file| file.path.as_str())
    }

    /// Gives a file's text; `None` when there is no such file, it is not UTF-8, or its content
    /// was lost. May read the disk.
    pub fn source(&self, path: &str) -> Option<Arc<str>> {
        match self.texts.read(&self.file(path)?.hash) {
            Ok(TextRead::Text(text)) => Some(text),
            Ok(TextRead::Binary | TextRead::Missing) => None,
            Err(error) => {
                tracing::warn!(%error, path, "could not read the stored content of a project file");
                None
            }
        }
    }

    pub(crate) fn file(&self, path: &str) -> Option<&ProjectFile> {
        let files = &self.files;
        let at = files.binary_search_by(|file| file.path.as_str().cmp(path));
        files.get(at.ok()?)
    }

    pub(crate) const fn rule_files(&self) -> &RuleFiles {
        &self.rule_files
    }

    /// Ranks chunks for a question, best first, at most [`crate::HITS_MAX`]. The same index and
    /// question give the same answer everywhere.
    pub fn search<'q>(&self, question: impl Into<Question<'q>>, limit: usize) -> Vec<Hit> {
        let started = Instant::now();
        let files = self.ranked_files();
        let scored = rank(&files, &self.graph, question.into(), limit);
        let hits = scored.into_iter().map(|scored| {
            let analysis = files[scored.file].analysis;
            hit(&analysis.chunks[scored.chunk], &analysis.path, scored.score)
        });
        let hits = hits.collect();
        histogram!(SEARCH_SECONDS).record(started.elapsed());
        hits
    }

    /// Gives the chunks that a search chooses from, by id, with what its ranking knows of them: what it is trained on.
    pub fn candidates(&self, question: Question<'_>) -> Vec<(String, Features)> {
        let files = self.ranked_files();
        let chunks = Chunks::new(&files);
        let measured = measured(&chunks, &self.graph, question);
        let by_id = |(number, features)| (chunks.get(number).0.id.clone(), features);
        measured.into_iter().map(by_id).collect()
    }

    /// Gives a chunk and the analysis of its file.
    pub fn chunk(&self, chunk_id: &str) -> Option<(&Chunk, &FileAnalysis)> {
        self.graph.chunk(chunk_id)
    }

    /// Gives what the index holds.
    pub fn size(&self) -> IndexSize {
        let indexed = || self.files.iter().filter_map(|file| file.indexed.as_ref());
        IndexSize {
            files: self.files.len(),
            analysed_files: indexed().count(),
            chunks: indexed().map(|file| file.analysis.chunks.len()).sum(),
            source_bytes: self.files.iter().map(|file| file.size_bytes).sum(),
            index_bytes: indexed().map(|file| file.size_bytes()).sum(),
        }
    }

    /// Estimates its memory: address and bytes of each part. Other indexes may have the same parts.
    pub(crate) fn parts(&self) -> impl Iterator<Item = (usize, usize)> {
        let files = self.files.iter();
        let list: usize = files.map(|file| size_of_val(file) + file.path.len()).sum();
        let own = (
            std::ptr::from_ref(self).addr(),
            list + self.graph.own_bytes(),
        );
        let indexed = self.files.iter().filter_map(|file| file.indexed.as_ref());
        let analyses = indexed.map(|file| (Arc::as_ptr(file).addr(), file.size_bytes()));
        [own, self.graph.shared_bytes()].into_iter().chain(analyses)
    }

    fn ranked_files(&self) -> Vec<RankedFile<'_>> {
        let indexed = self.files.iter().filter_map(|file| file.indexed.as_ref());
        let ranked = indexed.map(|file| RankedFile {
            analysis: &file.analysis,
            postings: &file.postings,
        });
        ranked.collect()
    }
}

/// Takes out of the files one that is no source, but travels with them.
fn take_json<T>(path: &str, files: &mut Vec<ProjectFile>, texts: &Texts) -> T
where
    T: DeserializeOwned + Default,
{
    let Some(at) = files.iter().position(|file| file.path == path) else {
        return T::default();
    };
    let Ok(TextRead::Text(text)) = texts.read(&files.remove(at).hash) else {
        return T::default();
    };
    serde_json::from_str(&text).unwrap_or_else(|error| {
        tracing::warn!(%error, path, "could not read an uploaded project file");
        T::default()
    })
}

fn hit(chunk: &Chunk, path: &str, score: f32) -> Hit {
    Hit {
        chunk_id: chunk.id.clone(),
        path: path.to_owned(),
        span: covering(&chunk.spans),
        score,
        title: title(chunk, path),
    }
}

fn covering(spans: &[Span]) -> Span {
    let none = Span {
        start_byte: 0,
        end_byte: 0,
        start_line: 1,
        end_line: 1,
    };
    let first = spans
        .iter()
        .min_by_key(|span| span.start_byte)
        .unwrap_or(&none);
    let last = spans
        .iter()
        .max_by_key(|span| span.end_byte)
        .unwrap_or(&none);
    Span {
        end_byte: last.end_byte,
        end_line: last.end_line,
        ..*first
    }
}

fn title(chunk: &Chunk, path: &str) -> String {
    let module = &chunk.module;
    match &chunk.kind {
        ChunkKind::Function { .. } => match chunk.arity {
            (least, most) if least == most => format!("{module}.{}/{most}", chunk.name),
            (least, most) => format!("{module}.{}/{least}..{most}", chunk.name),
        },
        ChunkKind::ModuleHeader => format!("{module} (header)"),
        ChunkKind::Data { call } => format!("{module} {call}"),
        ChunkKind::Types => format!("{module} (types)"),
        ChunkKind::Test { description } => format!("{module} test \"{description}\""),
        ChunkKind::TestSetup => format!("{module} (test setup)"),
        ChunkKind::Script => format!("{path} (script)"),
        ChunkKind::Template => format!("{path} (template)"),
    }
}

//! The code graph of a project: definitions, who calls whom, which tests reach what.
//!
//! Built from the analyses of single files, never from text; cheap enough to build again after each change.

mod changed_definitions;
mod compiler_trace;
mod generated;
mod incremental;
mod memory;
mod name_index;
mod resolution;
mod similar_names;
mod target;
mod template_owners;
mod use_expansion;

pub use compiler_trace::{
    FunctionName, RecordedFunction, TRACED_CALLS_PATH, TracedCall, TracedCalls, TracedFile,
    read_trace,
};
pub use generated::{GeneratedFunction, IndirectCall};
pub use resolution::admits;
pub use similar_names::suggestion;
pub use target::{Target, Unresolved};
pub use template_owners::{module_aliases, resolve as resolve_alias};

use aiex_reading::module_facts::{Call, CallForm, FileAnalysis, ModuleForm, ModuleInfo};
use aiex_reading::otp::is_schema;
use aiex_syntax::chunk::{Chunk, ChunkKind};
use name_index::{ChunkPosition, NameIndex};
use std::collections::{BTreeMap, HashMap, HashSet, VecDeque};
use std::sync::Arc;
use use_expansion::Brought;

/// Calls between a test and what it is said to reach: longer chains prove nothing.
const MAX_REACH: u8 = 8;

/// How a call found its definition.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, serde::Serialize, serde::Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Resolution {
    /// The module is written.
    Remote,
    /// The same module.
    Local,
    /// By `import`.
    Import,
    /// By `defdelegate`.
    Delegate,
    /// From a protocol's function to its implementation; no text calls it.
    Protocol,
    /// `raise Mod`: the name is not written and the call's name range is empty.
    Exception,
    /// `use Mod` calls `Mod.__using__/1`; the name is not written.
    Use,
}

/// One call and the chunk it ends in.
#[derive(Debug, Clone, Copy, PartialEq, Eq, serde::Serialize)]
pub struct Edge<'g> {
    /// File the call stands in.
    pub path: &'g str,
    pub call: &'g Call,
    pub to_module: &'g str,
    pub to_chunk: &'g str,
    pub resolution: Resolution,
}

/// An edge as the graph keeps it: numbers, because there are many and every change of a file makes them anew.
#[derive(Debug, Clone, Copy)]
struct CompactEdge {
    file: u32,
    /// The chunk that it leaves, unless it stands outside of all.
    from: Option<ChunkPosition>,
    call: CallOrigin,
    to: ChunkPosition,
    resolution: Resolution,
}

/// Where the call of a link stands.
#[derive(Debug, Clone, Copy)]
enum CallOrigin {
    /// Among the calls of the link's file.
    Written(u32),
    /// Among those that no text shows as calls.
    Implied(u32),
}

/// A test that reaches a function, over `distance` calls (1: it calls it itself).
#[derive(Debug, Clone, Copy)]
pub struct TestReach<'g> {
    pub test: &'g Chunk,
    pub path: &'g str,
    pub distance: u8,
}

/// Definitions and calls of a whole project.
///
/// What is behind an `Arc` is shared with the graphs after changes that define nothing new.
#[derive(Debug, Default)]
pub struct CodeGraph {
    files: Vec<Arc<FileAnalysis>>,
    /// The same before templates were given to their modules.
    given: Vec<Arc<FileAnalysis>>,
    by_path: Arc<HashMap<String, usize>>,
    /// File and index of each module; of several with one name the first file in order.
    modules: Arc<BTreeMap<String, (usize, usize)>>,
    functions: Arc<HashMap<String, Vec<ChunkPosition>>>,
    exceptions: Arc<HashMap<String, ChunkPosition>>,
    schemas: Arc<HashMap<String, ChunkPosition>>,
    names: Arc<NameIndex>,
    /// By module, what `use` gives it.
    brought: Arc<HashMap<String, Brought>>,
    /// The number of each file's first chunk, if all chunks are counted through.
    first_chunks: Arc<Vec<usize>>,
    implied: Vec<Call>,
    compiled: generated::CompilerFacts,
    links: Vec<CompactEdge>,
    /// Where the links of each file begin; behind those of all files stand the ones of protocols, then traced ones.
    first_links: Vec<u32>,
    written_links: usize,
    /// Links that end in each chunk, counted through.
    incoming: Vec<Vec<u32>>,
    /// Links that leave each chunk.
    outgoing: Vec<Vec<u32>>,
}

impl CodeGraph {
    /// Builds the graph. Of two files with one path the later one counts.
    pub fn build(files: &[Arc<FileAnalysis>]) -> CodeGraph {
        let mut graph = CodeGraph::of_files(files);
        for index in 0..graph.files.len() {
            graph.define(index);
            Arc::make_mut(&mut graph.names).add_file(&graph.files, index);
        }
        graph.bring();
        graph.make_room();
        graph.connect();
        graph.connect_protocols();
        graph
    }

    /// A graph that has its files in order, templates given to their modules, and nothing else.
    fn of_files(files: &[Arc<FileAnalysis>]) -> CodeGraph {
        let mut graph = CodeGraph::default();
        let mut by_path = BTreeMap::new();
        for file in files {
            by_path.insert(file.path.as_str(), file);
        }
        graph.given = by_path.into_values().cloned().collect();
        graph.files.clone_from(&graph.given);
        template_owners::adopt(&mut graph.files);
        graph
    }

    fn make_room(&mut self) {
        let chunks = self.files.iter().map(|file| file.chunks.len()).sum();
        self.incoming = vec![Vec::new(); chunks];
        self.outgoing = vec![Vec::new(); chunks];
    }

    /// Returns all modules by name with their file.
    pub fn modules(&self) -> impl Iterator<Item = (&ModuleInfo, &FileAnalysis)> {
        self.modules
            .values()
            .map(|(file, module)| (&self.files[*file].modules[*module], &*self.files[*file]))
    }

    /// Returns all files in the order of their paths.
    pub fn files(&self) -> impl Iterator<Item = &FileAnalysis> {
        self.files.iter().map(|file| &**file)
    }

    /// Returns a module by its full name.
    pub fn module(&self, name: &str) -> Option<(&ModuleInfo, &FileAnalysis)> {
        let (file, module) = self.modules.get(name)?;
        Some((&self.files[*file].modules[*module], &self.files[*file]))
    }

    /// Returns the function group that `module.name/arity` calls, public or private.
    pub fn function(&self, module: &str, name: &str, arity: u8) -> Option<&Chunk> {
        let place = self.function_place(module, name, arity)?;
        Some(place.of(&self.files))
    }

    fn function_place(&self, module: &str, name: &str, arity: u8) -> Option<ChunkPosition> {
        let places = self.names.functions(&self.files, module, name);
        let accepting = places
            .iter()
            .find(|place| accepts(place.of(&self.files), name, arity));
        accepting.copied()
    }

    /// Returns the function groups of a module in source order.
    pub fn functions_of(&self, module: &str) -> Vec<&Chunk> {
        let places = self.functions.get(module).into_iter().flatten();
        places.map(|place| place.of(&self.files)).collect()
    }

    /// Returns a chunk and its file by the chunk's id.
    pub fn chunk(&self, id: &str) -> Option<(&Chunk, &FileAnalysis)> {
        let place = self.names.chunk(&self.files, id)?;
        Some((place.of(&self.files), &self.files[place.file as usize]))
    }

    /// Returns the smallest chunk that covers a line of a file.
    pub fn chunk_at(&self, path: &str, line: u32) -> Option<&Chunk> {
        let file = self.file(path)?;
        let covering = file.chunks.iter().filter_map(|chunk| {
            let span = chunk
                .spans
                .iter()
                .find(|span| (span.start_line..=span.end_line).contains(&line))?;
            Some((span.end_byte - span.start_byte, chunk))
        });
        covering
            .min_by_key(|(size, _)| *size)
            .map(|(_, chunk)| chunk)
    }

    /// Returns the calls of `module.name/arity` from anywhere, with protocol dispatch and delegates.
    pub fn callers(&self, module: &str, name: &str, arity: u8) -> Vec<Edge<'_>> {
        let place = self.function_place(module, name, arity);
        self.linked(&self.incoming, place).collect()
    }

    /// Returns the edges that end in a chunk.
    pub fn callers_of_chunk(&self, chunk_id: &str) -> Vec<Edge<'_>> {
        self.incoming_of(chunk_id).collect()
    }

    /// Returns the edges that leave a chunk, in source order.
    pub fn callees(&self, chunk_id: &str) -> Vec<Edge<'_>> {
        let place = self.names.chunk(&self.files, chunk_id);
        self.linked(&self.outgoing, place).collect()
    }

    /// Returns every call written in a chunk, also those that leave the project, then those that only the compiler saw.
    pub fn calls_in(&self, chunk_id: &str) -> Vec<&Call> {
        let place = self.names.chunk(&self.files, chunk_id);
        let calls = place.map(|place| &self.files[place.file as usize].calls);
        let calls = calls.into_iter().flatten();
        let written = calls.filter(|call| call.from_chunk == chunk_id);
        let links = self.linked(&self.outgoing, place).map(|edge| edge.call);
        let traced = links.filter(|call| call.form == CallForm::Traced);
        written.chain(traced).collect()
    }

    /// Returns the closing tags of a file that name a chunk: `</.name>`.
    pub fn closing_tags<'g>(
        &'g self,
        file: &'g FileAnalysis,
        chunk_id: &'g str,
    ) -> impl Iterator<Item = &'g Call> {
        file.closing_tags.iter().filter(move |tag| {
            let to = self.destination(file, tag);
            to.is_some_and(|(to, _)| to.of(&self.files).id == chunk_id)
        })
    }

    /// Returns the definition that a call of a file leads to.
    pub fn callee(&self, file: &FileAnalysis, call: &Call) -> Option<&Chunk> {
        let (place, _) = self.destination(file, call)?;
        Some(place.of(&self.files))
    }

    /// Returns true when a call or closing tag of a file leads to no definition of the project.
    pub fn leads_nowhere(&self, file: &FileAnalysis, call: &Call) -> bool {
        self.destination(file, call).is_none()
    }

    /// Returns true when template files were found that a module renders.
    pub fn renders_files(&self, module: &str) -> bool {
        let mut templates = self.files().filter(|file| file.is_template());
        templates.any(|file| file.chunks.iter().any(|chunk| chunk.module == module))
    }

    /// Returns all edges.
    pub fn edges(&self) -> impl ExactSizeIterator<Item = Edge<'_>> {
        self.links.iter().map(|link| self.edge(link))
    }

    /// Returns a file by its path.
    pub fn file(&self, path: &str) -> Option<&FileAnalysis> {
        self.by_path.get(path).map(|index| &*self.files[*index])
    }

    /// Returns the tests that reach a function within eight calls, nearest first; doctests count for documented examples.
    pub fn tests_reaching(&self, module: &str, name: &str, arity: u8) -> Vec<TestReach<'_>> {
        let Some(target) = self.function(module, name, arity) else {
            return Vec::new();
        };
        let mut reaches = self.doctests_of(module, target);
        let mut seen = HashSet::from([target.id.as_str()]);
        let mut queue = VecDeque::from([(target.id.as_str(), 0u8)]);
        while let Some((id, distance)) = queue.pop_front() {
            if distance >= MAX_REACH {
                continue;
            }
            for edge in self.incoming_of(id) {
                let from = edge.call.from_chunk.as_str();
                if from.is_empty() || !seen.insert(from) {
                    continue;
                }
                let Some((chunk, file)) = self.chunk(from) else {
                    continue;
                };
                match chunk.kind {
                    ChunkKind::Test { .. } => {
                        reaches.push(TestReach {
                            test: chunk,
                            path: &file.path,
                            distance: distance + 1,
                        });
                    }
                    _ => queue.push_back((from, distance + 1)),
                }
            }
        }
        reaches
    }

    /// Resolves what a person typed: a path, `path:line`, a module, `Mod.fun/1`, `Mod.fun`; a unique ending of a name will do.
    ///
    /// # Errors
    /// [`Unresolved`] with the nearest names, best first, when nothing or more than one thing fits.
    pub fn resolve(&self, target: &str) -> Result<Target, Unresolved> {
        target::resolve(self, target)
    }

    fn incoming_of(&self, id: &str) -> impl Iterator<Item = Edge<'_>> {
        self.linked(&self.incoming, self.names.chunk(&self.files, id))
    }

    fn linked<'g>(
        &'g self,
        links: &'g [Vec<u32>],
        place: Option<ChunkPosition>,
    ) -> impl Iterator<Item = Edge<'g>> {
        let links = place.map(|place| &links[self.number(place)]);
        let links = links.into_iter().flatten();
        links.map(|index| self.edge(&self.links[*index as usize]))
    }

    fn edge(&self, link: &CompactEdge) -> Edge<'_> {
        let (file, to) = (&self.files[link.file as usize], link.to.of(&self.files));
        Edge {
            path: &file.path,
            call: match link.call {
                CallOrigin::Written(call) => &file.calls[call as usize],
                CallOrigin::Implied(call) => &self.implied[call as usize],
            },
            to_module: &to.module,
            to_chunk: &to.id,
            resolution: link.resolution,
        }
    }

    /// The number of a chunk, all chunks counted through.
    fn number(&self, place: ChunkPosition) -> usize {
        self.first_chunks[place.file as usize] + place.chunk as usize
    }

    fn doctests_of<'g>(&'g self, module: &str, target: &Chunk) -> Vec<TestReach<'g>> {
        let has_example =
            matches!(&target.doc, aiex_syntax::chunk::Doc::Text(doc) if doc.contains("iex>"));
        let mut reaches = Vec::new();
        if !has_example {
            return reaches;
        }
        for file in self.files() {
            for chunk in &file.chunks {
                let is_doctest =
                    matches!(&chunk.kind, ChunkKind::Data { call } if call == "doctest");
                if is_doctest && resolution::doctest_covers(chunk, file, module) {
                    reaches.push(TestReach {
                        test: chunk,
                        path: &file.path,
                        distance: 1,
                    });
                }
            }
        }
        reaches
    }

    fn define(&mut self, index: usize) {
        let file = self.files[index].clone();
        Arc::make_mut(&mut self.by_path).insert(file.path.clone(), index);
        for (place, module) in file.modules.iter().enumerate() {
            Arc::make_mut(&mut self.modules)
                .entry(module.name.clone())
                .or_insert((index, place));
        }
        let counted = self
            .first_chunks
            .last()
            .map_or(0, |first| first + self.files[index - 1].chunks.len());
        Arc::make_mut(&mut self.first_chunks).push(counted);
        for (number, chunk) in (0..).zip(&file.chunks) {
            let place = ChunkPosition {
                file: index as u32,
                chunk: number,
            };
            match &chunk.kind {
                ChunkKind::Function { .. } => {
                    let functions = Arc::make_mut(&mut self.functions);
                    match functions.get_mut(&chunk.module) {
                        Some(known) => known.push(place),
                        None => {
                            functions.insert(chunk.module.clone(), vec![place]);
                        }
                    }
                }
                ChunkKind::Data { call } if call == "defexception" => {
                    Arc::make_mut(&mut self.exceptions).insert(chunk.module.clone(), place);
                }
                kind if is_schema(kind) => {
                    Arc::make_mut(&mut self.schemas).insert(chunk.module.clone(), place);
                }
                _ => {}
            }
        }
    }

    fn add_link(&mut self, link: CompactEdge) {
        let index = self.links.len() as u32;
        let to = self.number(link.to);
        self.incoming[to].push(index);
        if let Some(from) = link.from {
            let from = self.number(from);
            self.outgoing[from].push(index);
        }
        self.links.push(link);
    }

    fn implementations(&self) -> Vec<(String, String)> {
        let named = self.modules().filter_map(|(module, _)| match &module.form {
            ModuleForm::Implementation { protocol, .. } => {
                Some((protocol.clone(), module.name.clone()))
            }
            _ => None,
        });
        named.collect()
    }
}

/// Returns true when a call `name/arity` reaches this group.
pub fn accepts(chunk: &Chunk, name: &str, arity: u8) -> bool {
    chunk.name == name && (chunk.arity.0..=chunk.arity.1).contains(&arity)
}

#[cfg(test)]
mod tests;

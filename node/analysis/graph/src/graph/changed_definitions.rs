//! The graph after definitions have changed, or files have come or gone: of the other files, only the calls that the change
//! can affect are looked up anew. The rest keep their links, under the new numbers of files and chunks.

use super::{CallOrigin, ChunkPosition, CodeGraph, CompactEdge};
use aiex_reading::module_facts::{Call, CallForm, FileAnalysis};
use std::collections::{HashMap, HashSet};
use std::sync::Arc;

/// Changed files that one thread always looks up. Of more, and more than half of all, all processors do it.
const ALONE_FILES_MAX: usize = 64;

/// What became of a file of the earlier graph.
enum Successor {
    /// It is the same, and has this number now.
    Same(u32),
    /// It has this number and another text; the new number of each chunk whose name means what it meant.
    Changed(u32, Vec<Option<u32>>),
    Gone,
}

/// How two graphs differ in what calls can mean.
#[derive(Default)]
struct Differences<'g> {
    /// By the earlier number of each file.
    successors: Vec<Successor>,
    /// Names of functions that came, went, or have another module, arity or kind.
    functions: HashSet<&'g str>,
    /// Modules that came or went.
    modules: HashSet<&'g str>,
    /// Modules in which other imports or aliases may hold.
    scopes: HashSet<&'g str>,
}

impl CodeGraph {
    /// Gives the graph of `files`, and how many calls were looked up for it.
    pub(super) fn with_definitions(&self, files: &[Arc<FileAnalysis>]) -> (Self, usize) {
        let mut graph = Self::of_files(files);
        let unchanged: Vec<Option<usize>> = (graph.files.iter_mut())
            .map(|file| self.unchanged(file))
            .collect();
        for index in 0..graph.files.len() {
            graph.define(index);
        }
        let mut numbers = vec![None; self.files.len()];
        for (number, earlier) in (0..).zip(&unchanged) {
            if let Some(earlier) = earlier {
                numbers[*earlier] = Some(number);
            }
        }
        let mut names = self.names.renumbered(|file| numbers[file as usize]);
        let changed: Vec<usize> = (0..unchanged.len())
            .filter(|index| unchanged[*index].is_none())
            .collect();
        for index in &changed {
            names.add_file(&graph.files, *index);
        }
        graph.names = Arc::new(names);
        graph.bring();
        graph.make_room();
        let mut looked_up = 0;
        if changed.len() > ALONE_FILES_MAX.max(unchanged.len() / 2) {
            looked_up = graph.files().map(|file| file.calls.len()).sum();
            graph.connect();
        } else {
            let differences = Differences::between(self, &graph, &numbers);
            let links_of = |(index, earlier): (usize, &Option<usize>)| {
                let (mut links, due) = match earlier {
                    Some(earlier) => differences.kept_links(self, *earlier, index as u32),
                    None => (
                        Vec::new(),
                        (0..graph.files[index].calls.len() as u32).collect(),
                    ),
                };
                looked_up += due.len();
                links.extend(graph.resolved(index, due));
                links.sort_by_key(written_call);
                links
            };
            let links: Vec<_> = unchanged.iter().enumerate().map(links_of).collect();
            for (index, links) in links.into_iter().enumerate() {
                graph.connect_file(index, links);
            }
        }
        graph.connect_protocols();
        (graph, looked_up)
    }

    /// The number that a file has here, if it is the same. A template is made anew for its module; an equal one is shared.
    fn unchanged(&self, file: &mut Arc<FileAnalysis>) -> Option<usize> {
        let index = *self.by_path.get(&file.path)?;
        let known = &self.files[index];
        if file.is_template() && known == file {
            *file = Arc::clone(known);
        }
        Arc::ptr_eq(known, file).then_some(index)
    }
}

impl<'g> Differences<'g> {
    /// `numbers` has the new number of each file of `old` that is the same in `new`.
    fn between(old: &'g CodeGraph, new: &'g CodeGraph, numbers: &[Option<u32>]) -> Self {
        let mut found = Self::default();
        for (file, number) in old.files().zip(numbers) {
            let successor = match (number, new.by_path.get(&file.path)) {
                (Some(number), _) => Successor::Same(*number),
                (None, Some(index)) => {
                    let chunks = found.compare(file, &new.files[*index]);
                    Successor::Changed(*index as u32, chunks)
                }
                (None, None) => {
                    found.add_all(file);
                    Successor::Gone
                }
            };
            found.successors.push(successor);
        }
        for file in new.files().filter(|file| old.file(&file.path).is_none()) {
            found.add_all(file);
        }
        let came_or_went = |name: &&str| old.module(name).is_some() != new.module(name).is_some();
        found.modules = found.scopes.iter().copied().filter(came_or_went).collect();
        let brought = old.brought.keys().chain(new.brought.keys());
        let differing = brought.filter(|name| old.brought.get(*name) != new.brought.get(*name));
        found.scopes.extend(differing.map(String::as_str));
        found
    }

    fn add_all(&mut self, file: &'g FileAnalysis) {
        let names = file.chunks.iter().map(|chunk| chunk.name.as_str());
        self.functions.extend(names);
        self.add_scopes(file);
    }

    fn add_scopes(&mut self, file: &'g FileAnalysis) {
        let names = file.modules.iter().map(|module| module.name.as_str());
        self.scopes.extend(names);
    }

    /// Notes what differs between two texts of a file. Gives the new number of each old chunk whose name does not.
    fn compare(&mut self, old: &'g FileAnalysis, new: &'g FileAnalysis) -> Vec<Option<u32>> {
        self.add_scopes(old);
        self.add_scopes(new);
        let mut by_name: HashMap<&str, [Vec<usize>; 2]> = HashMap::new();
        for (side, file) in [old, new].into_iter().enumerate() {
            for (number, chunk) in file.chunks.iter().enumerate() {
                by_name.entry(&chunk.name).or_default()[side].push(number);
            }
        }
        let mut numbers = vec![None; old.chunks.len()];
        for (name, [before, after]) in by_name {
            let is_same = |(before, after): (&usize, &usize)| {
                let (old, new) = (&old.chunks[*before], &new.chunks[*after]);
                (&old.module, old.arity, &old.kind) == (&new.module, new.arity, &new.kind)
            };
            if before.len() != after.len() || !before.iter().zip(&after).all(is_same) {
                self.functions.insert(name);
                continue;
            }
            for (before, after) in before.into_iter().zip(after) {
                numbers[before] = Some(after as u32);
            }
        }
        numbers
    }

    /// Of an unchanged file, the links that hold, and the numbers of the calls to look up.
    fn kept_links(
        &self,
        old: &CodeGraph,
        earlier: usize,
        file: u32,
    ) -> (Vec<CompactEdge>, Vec<u32>) {
        let (mut kept, mut due) = (Vec::new(), Vec::new());
        let mut links = old.links[old.links_of(earlier)].iter().peekable();
        for (number, call) in (0..).zip(&old.files[earlier].calls) {
            let link = links.next_if(|link| written_call(link) == Some(number));
            if self.can_affect(call) {
                due.push(number);
            } else if let Some(link) = link {
                let from = link.from.and_then(|from| self.moved(from));
                match self.moved(link.to) {
                    Some(to) => kept.push(CompactEdge {
                        file,
                        from,
                        to,
                        ..*link
                    }),
                    None => due.push(number),
                }
            }
        }
        (kept, due)
    }

    fn can_affect(&self, call: &Call) -> bool {
        // these few end in a chunk that has another name than the call
        matches!(call.form, CallForm::Child | CallForm::Association)
            || call.function == "exception"
            || self.functions.contains(call.function.as_str())
            || self.scopes.contains(call.from_module.as_str())
            || call
                .module
                .as_deref()
                .is_some_and(|module| self.modules.contains(module))
    }

    fn moved(&self, place: ChunkPosition) -> Option<ChunkPosition> {
        match &self.successors[place.file as usize] {
            Successor::Same(file) => Some(ChunkPosition {
                file: *file,
                ..place
            }),
            Successor::Changed(file, chunks) => Some(ChunkPosition {
                file: *file,
                chunk: chunks[place.chunk as usize]?,
            }),
            Successor::Gone => None,
        }
    }
}

fn written_call(link: &CompactEdge) -> Option<u32> {
    match link.call {
        CallOrigin::Written(number) => Some(number),
        CallOrigin::Implied(_) => None,
    }
}

#[cfg(test)]
mod tests;

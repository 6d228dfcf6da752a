//! The graph after a change inside of functions: most edits leave every definition where it was, so only the calls of the
//! changed files are looked up anew.

use super::{CallOrigin, CodeGraph};
use aiex_reading::module_facts::{FileAnalysis, ModuleInfo};
use aiex_syntax::chunk::Chunk;
use std::sync::Arc;

/// Of more changed files, some will have changed a definition.
const CHANGED_MAX: usize = 16;

impl CodeGraph {
    /// Builds the graph of files of which most were the same before. Equal to [`CodeGraph::build`], and quickest where no
    /// definition changed and `files` are in the order of their paths.
    pub fn build_after(previous: &Self, files: &[Arc<FileAnalysis>]) -> Self {
        match previous.changed(files) {
            Some(changed) => previous.with(&changed, files),
            None => previous.with_definitions(files).0,
        }
    }

    /// The places of the files that differ; `None` when a definition does, or too much.
    fn changed(&self, files: &[Arc<FileAnalysis>]) -> Option<Vec<usize>> {
        if files.len() != self.given.len() {
            return None;
        }
        let mut changed = Vec::new();
        for (index, (old, new)) in self.given.iter().zip(files).enumerate() {
            if Arc::ptr_eq(old, new) {
                continue;
            }
            if changed.len() == CHANGED_MAX || !defines_the_same(old, new) || self.is_rendered(new)
            {
                return None;
            }
            changed.push(index);
        }
        Some(changed)
    }

    fn with(&self, changed: &[usize], files: &[Arc<FileAnalysis>]) -> Self {
        let mut graph = Self {
            files: self.files.clone(),
            given: files.to_vec(),
            by_path: Arc::clone(&self.by_path),
            modules: Arc::clone(&self.modules),
            functions: Arc::clone(&self.functions),
            exceptions: Arc::clone(&self.exceptions),
            schemas: Arc::clone(&self.schemas),
            names: Arc::clone(&self.names),
            brought: Arc::clone(&self.brought),
            first_chunks: Arc::clone(&self.first_chunks),
            ..Self::default()
        };
        for index in changed {
            graph.files[*index] = Arc::clone(&files[*index]);
        }
        graph.make_room();
        for index in 0..files.len() {
            if changed.contains(&index) {
                let written = graph.written(index);
                graph.connect_file(index, written);
            } else {
                graph.first_links.push(graph.links.len() as u32);
                graph.take_over(self, index);
            }
        }
        graph.connect_protocols();
        graph
    }

    /// Copies the links that the calls of a file made in an earlier graph.
    fn take_over(&mut self, earlier: &Self, file: usize) {
        let range = earlier.links_of(file);
        for link in &earlier.links[range] {
            match link.call {
                CallOrigin::Written(_) => self.add_link(*link),
                CallOrigin::Implied(call) => {
                    let call = earlier.implied[call as usize].clone();
                    self.imply(link.file, link.from, link.to, (call, link.resolution));
                }
            }
        }
    }

    /// The links of a file's calls and uses.
    pub(super) fn links_of(&self, file: usize) -> std::ops::Range<usize> {
        let first = |file: usize| self.first_links.get(file).map(|first| *first as usize);
        first(file).unwrap_or(0)..first(file + 1).unwrap_or(self.written_links)
    }

    /// Whether a template in a file of its own takes its names from a module of this file.
    fn is_rendered(&self, file: &FileAnalysis) -> bool {
        let mut templates = self.files().filter(|file| file.is_template());
        templates.any(|template| {
            let of_file = |chunk: &Chunk| file.modules.iter().any(|info| info.name == chunk.module);
            template.chunks.iter().any(of_file)
        })
    }
}

/// Whether everything that other files could mean stands at the same place in both. What `use` would bring is not compared:
/// files that quote directives count as different.
fn defines_the_same(old: &FileAnalysis, new: &FileAnalysis) -> bool {
    let same_chunk = |(old, new): (&Chunk, &Chunk)| {
        (&old.id, &old.kind, &old.name, old.arity) == (&new.id, &new.kind, &new.name, new.arity)
    };
    let same_module = |(old, new): (&ModuleInfo, &ModuleInfo)| {
        let uses = |info: &ModuleInfo| {
            let uses = info.uses.iter();
            uses.map(|used| (used.module.clone(), used.options.clone()))
                .collect::<Vec<_>>()
        };
        old.name == new.name && old.form == new.form && uses(old) == uses(new)
    };
    old.path == new.path
        && !new.is_template()
        && old.quoted.is_empty()
        && new.quoted.is_empty()
        && old.chunks.len() == new.chunks.len()
        && old.modules.len() == new.modules.len()
        && old.chunks.iter().zip(&new.chunks).all(same_chunk)
        && old.modules.iter().zip(&new.modules).all(same_module)
}

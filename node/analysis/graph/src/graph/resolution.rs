//! From a call as written to the definition it means.

use super::{CallOrigin, ChunkPosition, CodeGraph, CompactEdge, Resolution};
use aiex_reading::module_facts::{Call, CallForm, FileAnalysis, ModuleInfo};
use aiex_syntax::chunk::{Chunk, ChunkKind};
use std::sync::Arc;

/// Most threads that look for what calls mean.
const THREADS_MAX: usize = 8;

impl CodeGraph {
    /// Adds the links of all calls, file by file.
    pub(super) fn connect(&mut self) {
        for (index, links) in self.all_written().into_iter().enumerate() {
            self.connect_file(index, links);
        }
    }

    /// Adds the links of one file: those of its calls, and what its modules use.
    pub(super) fn connect_file(&mut self, index: usize, written: Vec<CompactEdge>) {
        self.first_links.push(self.links.len() as u32);
        for link in written {
            self.add_link(link);
        }
        let file = Arc::clone(&self.files[index]);
        for module in &file.modules {
            self.connect_uses(index, module);
        }
    }

    /// The links of the calls in each file. Threads take files in turns, so that none gets all the large ones.
    fn all_written(&self) -> Vec<Vec<CompactEdge>> {
        let threads = std::thread::available_parallelism().map_or(1, usize::from);
        let threads = threads.min(THREADS_MAX);
        let share = |first: usize| {
            let files = (first..self.files.len()).step_by(threads);
            files.map(|index| self.written(index)).collect::<Vec<_>>()
        };
        let mut shares: Vec<_> = std::thread::scope(|scope| {
            let others: Vec<_> = (1..threads)
                .map(|first| scope.spawn(move || share(first)))
                .collect();
            let own = std::iter::once(share(0));
            let joined = others.into_iter().map(|other| match other.join() {
                Ok(links) => links,
                Err(panic) => std::panic::resume_unwind(panic),
            });
            own.chain(joined).map(Vec::into_iter).collect()
        });
        let in_order = (0..self.files.len()).map(|index| shares[index % threads].next());
        in_order.map(Option::unwrap_or_default).collect()
    }

    /// The links of one file's calls.
    pub(super) fn written(&self, index: usize) -> Vec<CompactEdge> {
        self.resolved(index, 0..self.files[index].calls.len() as u32)
    }

    /// The links of some calls of a file, given by their numbers.
    pub(super) fn resolved(
        &self,
        index: usize,
        numbers: impl IntoIterator<Item = u32>,
    ) -> Vec<CompactEdge> {
        let file = &self.files[index];
        let mut links = Vec::new();
        // Calls stand in the order of the source, so the next one is mostly in the same chunk.
        let mut last: (&str, Option<ChunkPosition>) = ("", None);
        for number in numbers {
            let call = &file.calls[number as usize];
            if let Some((to, resolution)) = self.destination(file, call) {
                if call.from_chunk != last.0 {
                    let from = self.names.chunk(&self.files, &call.from_chunk);
                    last = (&call.from_chunk, from);
                }
                links.push(CompactEdge {
                    file: index as u32,
                    from: last.1,
                    call: CallOrigin::Written(number),
                    to,
                    resolution,
                });
            }
        }
        links
    }

    /// Whatever this reads of other files, `changed_definitions` must compare.
    pub(super) fn destination(
        &self,
        file: &FileAnalysis,
        call: &Call,
    ) -> Option<(ChunkPosition, Resolution)> {
        let Some(module) = &call.module else {
            return self.local_destination(file, call);
        };
        if call.form.is_declared() {
            return Some((self.declared(module, call)?, Resolution::Remote));
        }
        let delegates = call.form == CallForm::Delegate;
        if let Some(place) = self.visible(module, &call.from_module, &call.function, call.arity) {
            let resolution = if delegates {
                Resolution::Delegate
            } else if call.name_start_byte == call.name_end_byte {
                Resolution::Exception
            } else {
                Resolution::Remote
            };
            return Some((place, resolution));
        }
        if call.function == "exception" {
            let place = self.exceptions.get(module)?;
            return Some((*place, Resolution::Exception));
        }
        if self.modules.contains_key(module) {
            return None;
        }
        let full = self.through_brought(&call.from_module, module)?;
        let place = self.visible(&full, &call.from_module, &call.function, call.arity)?;
        Some((place, Resolution::Remote))
    }

    /// What a library calls because of a declaration. Without a `child_spec/1` of its own a module got one that starts it.
    fn declared(&self, module: &str, call: &Call) -> Option<ChunkPosition> {
        let visible = |name, arity| self.visible(module, &call.from_module, name, arity);
        match call.form {
            CallForm::Child => visible("child_spec", 1).or_else(|| visible("start_link", 1)),
            CallForm::Association => self.schemas.get(module).copied(),
            _ => visible(&call.function, call.arity),
        }
    }

    fn local_destination(
        &self,
        file: &FileAnalysis,
        call: &Call,
    ) -> Option<(ChunkPosition, Resolution)> {
        let (from, name, arity) = (&call.from_module, &call.function, call.arity);
        if let Some(place) = self.function_place(from, name, arity) {
            return Some((place, Resolution::Local));
        }
        // Of several modules with one name the one around the call counts; a template's is in another file.
        let own = file.modules.iter().find(|module| module.name == *from);
        let own = own.or_else(|| Some(self.module(from)?.0));
        let imports = own.into_iter().flat_map(|module| &module.imports);
        let mut admitting = imports
            .chain(self.brought_imports(from))
            .filter(|import| admits(&import.options, name, arity));
        let place = admitting.find_map(|import| self.visible(&import.module, from, name, arity))?;
        Some((place, Resolution::Import))
    }

    /// Returns a function another module may call, or any of the caller's own.
    fn visible(&self, module: &str, from: &str, name: &str, arity: u8) -> Option<ChunkPosition> {
        self.function_place(module, name, arity)
            .filter(|place| module == from || is_public(place.of(&self.files)))
    }

    fn connect_uses(&mut self, index: usize, module: &ModuleInfo) {
        for used in &module.uses {
            // `use ShopWeb, :html` ends in `ShopWeb.html/0`.
            let chosen = used.options.strip_prefix(':');
            let chosen = chosen.and_then(|name| name.split([',', ' ', '\n']).next());
            for (name, arity) in [("__using__", 1)]
                .into_iter()
                .chain(chosen.map(|name| (name, 0)))
            {
                let Some(to) = self.function_place(&used.module, name, arity) else {
                    continue;
                };
                let call = Call {
                    from_module: module.name.clone(),
                    line: used.line,
                    ..implied(&used.module, name, arity)
                };
                self.imply(index as u32, None, to, (call, Resolution::Use));
            }
        }
    }

    /// A protocol's function leads to the same function of every implementation.
    pub(super) fn connect_protocols(&mut self) {
        self.written_links = self.links.len();
        for (protocol, implementation) in self.implementations() {
            for declared in self.functions.get(&protocol).cloned().unwrap_or_default() {
                let chunk = declared.of(&self.files);
                let (name, arity) = (chunk.name.clone(), chunk.arity.1);
                let Some(own) = self.function_place(&implementation, &name, arity) else {
                    continue;
                };
                let call = Call {
                    from_chunk: chunk.id.clone(),
                    from_module: protocol.clone(),
                    ..implied(&implementation, &name, own.of(&self.files).arity.1)
                };
                let made = (call, Resolution::Protocol);
                self.imply(declared.file, Some(declared), own, made);
            }
        }
    }

    /// Adds a link whose call no text shows.
    pub(super) fn imply(
        &mut self,
        file: u32,
        from: Option<ChunkPosition>,
        to: ChunkPosition,
        made: (Call, Resolution),
    ) {
        let link = CompactEdge {
            file,
            from,
            call: CallOrigin::Implied(self.implied.len() as u32),
            to,
            resolution: made.1,
        };
        self.implied.push(made.0);
        self.add_link(link);
    }
}

/// A call that stands nowhere.
pub(super) fn implied(module: &str, function: &str, arity: u8) -> Call {
    Call {
        from_chunk: String::new(),
        from_module: String::new(),
        module: Some(module.to_owned()),
        function: function.to_owned(),
        arity,
        name_start_byte: 0,
        name_end_byte: 0,
        line: 0,
        form: CallForm::Plain,
        quoted: false,
    }
}

fn is_public(chunk: &Chunk) -> bool {
    match &chunk.kind {
        ChunkKind::Function { function } => function.is_public(),
        kind => *kind == ChunkKind::Template,
    }
}

/// Returns true when the options of an `import` (or `doctest`) let `name/arity` through.
pub fn admits(options: &str, name: &str, arity: u8) -> bool {
    if let Some(list) = option_list(options, "only:") {
        return lists(list, name, arity);
    }
    if let Some(list) = option_list(options, "except:") {
        return !lists(list, name, arity);
    }
    true
}

/// The bracketed list after a key; `None` also for `only: :macros`.
fn option_list<'s>(options: &'s str, key: &str) -> Option<&'s str> {
    let (_, after) = options.split_once(key)?;
    let after = after.trim_start().strip_prefix('[')?;
    after.split_once(']').map(|(list, _)| list)
}

fn lists(list: &str, name: &str, arity: u8) -> bool {
    list.split(',').any(|entry| {
        let Some((listed, number)) = entry.rsplit_once(':') else {
            return false;
        };
        listed.trim().trim_matches('"') == name && number.trim() == arity.to_string()
    })
}

/// Returns true when a `doctest` chunk runs the examples of a module.
pub(super) fn doctest_covers(chunk: &Chunk, file: &FileAnalysis, module: &str) -> bool {
    let Some((_, argument)) = chunk.name.split_once(' ') else {
        return false;
    };
    let is_name = |c: &char| c.is_alphanumeric() || matches!(c, '.' | '_');
    let written: String = argument.chars().take_while(is_name).collect();
    let info = file.modules.iter().find(|info| info.name == chunk.module);
    let full = info
        .and_then(|info| {
            info.aliases
                .iter()
                .rev()
                .find(|alias| alias.short == written)
        })
        .map_or(written.as_str(), |alias| alias.full.as_str());
    full == module
}

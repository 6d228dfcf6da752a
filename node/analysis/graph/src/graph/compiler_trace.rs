//! Calls that the compiler saw and no text shows: mostly, macros wrote them.
//!
//! The text of a trace has a line for each pair of functions, as `mix ai.index --trace` writes it; its fields have tabs
//! between them: path, line, module, function and arity of the caller, then of what it calls. Function and arity of the
//! caller are empty where a module's body calls.

use super::resolution::implied;
use super::{ChunkPosition, CodeGraph, Resolution};
use aiex_reading::module_facts::{Call, CallForm};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// Where a workspace has its [`TracedCalls`], as JSON. No working tree has this file.
pub const TRACED_CALLS_PATH: &str = ".aiex/traced-calls.json";

/// A function as the compiler names it: module, name and arity.
pub type FunctionName = (String, String, u8);

/// One call that the compiler saw in a file.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct TracedCall {
    pub line: u32,
    pub from_module: String,
    /// Name and arity; `None` in a module's body.
    pub from: Option<(String, u8)>,
    pub to: FunctionName,
    /// How it gets there, if no code calls it directly: `the route GET /cart`, `the behaviour Shop.Bank`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub through: Option<String>,
}

/// The calls in one file, and the text that was compiled.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TracedFile {
    /// BLAKE3 of the text, in hex.
    pub hash: String,
    pub calls: Vec<TracedCall>,
    /// Its functions without a `def` in the text; `None` when its BEAM files were not read.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub generated: Option<Vec<super::GeneratedFunction>>,
    /// What the test map says of the functions in question.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub recorded: Vec<RecordedFunction>,
}

/// A function, with the test files that ran it when they last passed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RecordedFunction {
    pub chunk_id: String,
    pub test_files: Vec<String>,
}

/// What a trace says of each file, by path.
pub type TracedCalls = BTreeMap<String, TracedFile>;

/// Reads the text of a trace; gives each call with its path. Lines that are none are left out.
pub fn read_trace(text: &str) -> impl Iterator<Item = (&str, TracedCall)> {
    text.lines().filter_map(|line| {
        let fields: Vec<&str> = line.split('\t').collect();
        let [path, line, from_module, from, with, to, called, arity] = fields.as_slice() else {
            return None;
        };
        let from = match with.parse() {
            Ok(arity) => Some(((*from).to_owned(), arity)),
            Err(_) if from.is_empty() => None,
            Err(_) => return None,
        };
        let call = TracedCall {
            through: None,
            line: line.parse().ok()?,
            from_module: (*from_module).to_owned(),
            from,
            to: ((*to).to_owned(), (*called).to_owned(), arity.parse().ok()?),
        };
        Some((*path, call))
    })
}

impl CodeGraph {
    /// Adds the calls of a file that lead to a function of the project and that no text shows. Gives them.
    ///
    /// They must be those of the text that was analysed.
    pub fn trace<'c>(&mut self, path: &str, calls: &'c [TracedCall]) -> Vec<&'c TracedCall> {
        let Some(file) = self.by_path.get(path).copied() else {
            return Vec::new();
        };
        let mut added = Vec::new();
        for call in calls {
            let (module, name, arity) = &call.to;
            let Some(to) = self
                .function_place(module, name, *arity)
                .filter(|_| call.through.is_none())
            else {
                added.extend(self.add_indirect(file, call).then_some(call));
                continue;
            };
            let from = self.traced_from(file, call);
            // a default argument makes a function call itself
            if from != Some(to) && !self.is_known(from, call, to) {
                self.add_traced(file as u32, from, call, to);
                added.push(call);
            }
        }
        added
    }

    /// The graph of what is written; `None` when this one has nothing else.
    pub fn without_traced(&self) -> Option<Self> {
        let mut implied = self.implied.iter();
        let has_traced = implied.any(|call| call.form == CallForm::Traced);
        has_traced.then(|| Self::build(&self.files))
    }

    /// The function of a traced call, else the chunk around it: a module's body, or what a macro made the function of.
    fn traced_from(&self, file: usize, call: &TracedCall) -> Option<ChunkPosition> {
        let named = call.from.as_ref().and_then(|(name, arity)| {
            let known = self.function_place(&call.from_module, name, *arity);
            known.filter(|place| place.file as usize == file)
        });
        named.or_else(|| {
            let around = self.chunk_at(&self.files[file].path, call.line)?;
            self.names.chunk(&self.files, &around.id)
        })
    }

    fn is_known(&self, from: Option<ChunkPosition>, call: &TracedCall, to: ChunkPosition) -> bool {
        let leaving = from.map(|from| &self.outgoing[self.number(from)]);
        let mut leaving = leaving.into_iter().flatten();
        // What `use` calls stands in no chunk.
        let mut arriving = self.linked(&self.incoming, Some(to)).map(|edge| edge.call);
        leaving.any(|link| self.links[*link as usize].to == to)
            || (call.from.is_none() || from.is_none())
                && arriving.any(|known| {
                    known.from_chunk.is_empty() && known.from_module == call.from_module
                })
    }

    fn add_traced(
        &mut self,
        file: u32,
        from: Option<ChunkPosition>,
        traced: &TracedCall,
        to: ChunkPosition,
    ) {
        let (module, name, arity) = &traced.to;
        let own = *module == traced.from_module;
        let call = Call {
            from_chunk: from.map_or_else(String::new, |from| from.of(&self.files).id.clone()),
            from_module: traced.from_module.clone(),
            line: traced.line,
            form: CallForm::Traced,
            ..implied(module, name, *arity)
        };
        let resolution = if own {
            Resolution::Local
        } else {
            Resolution::Remote
        };
        self.imply(file, from, to, (call, resolution));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use aiex_reading::analyze_file;
    use std::sync::Arc;

    const SOURCE: &str = "
defmodule Shop.Sum do
  defmacro twice(x), do: quote(do: unquote(plus()).add(unquote(x), unquote(x)))
  def add(a, b), do: a + b
  defp plus, do: __MODULE__
end
defmodule Shop.Cart do
  require Shop.Sum
  def total(x), do: Shop.Sum.twice(x)
end
";
    const TRACE: &str = "\
lib/shop.ex\t9\tShop.Cart\ttotal\t1\tShop.Sum\ttwice\t1
lib/shop.ex\t9\tShop.Cart\ttotal\t1\tShop.Sum\tadd\t2
lib/shop.ex\t9\tShop.Cart\ttotal\t1\tShop.Sum\tmade_by_a_macro\t0
lib/shop.ex\t7\tShop.Cart\t\t\tShop.Sum\tadd\t2
no call
";

    fn graph() -> CodeGraph {
        CodeGraph::build(&[Arc::new(analyze_file("lib/shop.ex", SOURCE))])
    }

    fn callers(graph: &CodeGraph) -> Vec<(u32, CallForm)> {
        let callers = graph.callers("Shop.Sum", "add", 2).into_iter();
        callers
            .map(|edge| (edge.call.line, edge.call.form))
            .collect()
    }

    #[test]
    fn calls_that_macros_write_become_edges_once() {
        let mut graph = graph();
        assert_eq!(callers(&graph), []);
        let calls: Vec<TracedCall> = read_trace(TRACE).map(|(_, call)| call).collect();
        assert_eq!(calls.len(), 4);
        let added = graph.trace("lib/shop.ex", &calls);
        assert_eq!(added, [&calls[1], &calls[3]]);
        let expected = [(9, CallForm::Traced), (7, CallForm::Traced)];
        assert_eq!(callers(&graph), expected);
        assert!(graph.trace("lib/shop.ex", &calls).is_empty());
        let total = graph.function("Shop.Cart", "total", 1).expect("a function");
        let called = graph.calls_in(&total.id).into_iter();
        let called: Vec<&str> = called.map(|call| call.function.as_str()).collect();
        assert_eq!(called, ["twice", "add"]);
    }

    #[test]
    fn refactorings_see_what_is_written_only() {
        let mut graph = graph();
        assert!(graph.without_traced().is_none());
        let calls: Vec<TracedCall> = read_trace(TRACE).map(|(_, call)| call).collect();
        graph.trace("lib/shop.ex", &calls);
        let written = graph.without_traced().expect("another graph");
        assert_eq!(callers(&written), []);
    }
}

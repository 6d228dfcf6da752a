//! Random edits of random projects: the graph that follows them is the one that is built from nothing.

use super::*;
use aiex_reading::analyze_file;
use std::collections::BTreeMap;

const SEEDS: u64 = 150;
const EDITS: usize = 25;

/// Few of each, so that they meet: two files define one module, an alias hides one, a template changes its owner.
const MODULES: [&str; 6] = ["A", "B", "A.B", "Web", "PageHTML", "CartLive"];
const NAMES: [&str; 7] = [
    "f",
    "g",
    "show",
    "render",
    "child_spec",
    "start_link",
    "exception",
];
const PATHS: [&str; 9] = [
    "lib/a.ex",
    "lib/b.ex",
    "lib/c.ex",
    "lib/cart_live.ex",
    "lib/cart_live.html.heex",
    "lib/page/f.html.heex",
    "lib/page/show.html.heex",
    "lib/web.ex",
    "test/a_test.exs",
];
/// `MOD`, `FUN` and `CALL` are filled in.
const STATEMENTS: [&str; 24] = [
    "def FUN(x), do: CALL",
    "def FUN(x), do: {CALL, CALL}",
    "def FUN(x), do: [CALL, CALL, CALL]",
    "def FUN(x, y \\\\ 1), do: CALL",
    "def FUN(x, y), do: CALL",
    "defp FUN(x), do: CALL",
    "defmacro FUN(x), do: CALL",
    "defdelegate FUN(x), to: MOD",
    "import MOD",
    "import MOD, only: [FUN: 1]",
    "alias MOD",
    "use MOD",
    "use MOD, :html",
    "defmacro __using__(_), do: quote(do: import(MOD))",
    "def html do\n quote do\n alias MOD, as: Short\n import MOD\n end\n end",
    "defmacro __using__(_) do\n quote do\n alias A.B\n alias MOD, as: Short\n use MOD, :html\n end\n end",
    "defexception [:message]",
    "schema \"t\" do\n belongs_to :b, MOD\n end",
    "def init(_), do: Supervisor.init([MOD], strategy: :one_for_one)",
    "embed_templates \"page/*\"",
    "plug :FUN",
    "test \"FUN\", do: CALL",
    "defimpl MOD do\n def FUN(x), do: CALL\n end",
    "defprotocol B do\n def FUN(x)\n end",
];
const CALLS: [&str; 7] = [
    "FUN(x)",
    "FUN(x, x)",
    "MOD.FUN(x)",
    "MOD.FUN(x, x)",
    "Short.FUN(x)",
    "B.FUN(x)",
    "raise(MOD)",
];

/// SplitMix64.
struct Dice(u64);

impl Dice {
    fn below(&mut self, end: usize) -> usize {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mixed = (self.0 ^ (self.0 >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        ((mixed ^ (mixed >> 31)) % end as u64) as usize
    }

    fn one_of(&mut self, all: &[&'static str]) -> &'static str {
        all[self.below(all.len())]
    }

    fn line(&mut self, path: &str) -> String {
        let mut line = match path.ends_with(".heex") {
            true => self.one_of(&["<.FUN />", "<MOD.FUN />", "<%= CALL %>"]),
            false => self.one_of(&STATEMENTS),
        }
        .to_owned();
        for (word, all) in [("CALL", &CALLS[..]), ("MOD", &MODULES), ("FUN", &NAMES)] {
            while line.contains(word) {
                line = line.replacen(word, self.one_of(all), 1);
            }
        }
        line
    }
}

/// By path: the module, its statements, and the analysis.
type Project = BTreeMap<&'static str, (&'static str, Vec<String>, Arc<FileAnalysis>)>;

fn edit(project: &mut Project, dice: &mut Dice) {
    let path = dice.one_of(&PATHS);
    let (mut module, mut lines) = match project.remove(path) {
        Some((module, lines, _)) => (module, lines),
        None => (
            dice.one_of(&MODULES),
            (0..7).map(|_| dice.line(path)).collect(),
        ),
    };
    let (at, other) = (dice.below(lines.len()), dice.below(lines.len()));
    match dice.below(10) {
        0 => return,
        1 => module = dice.one_of(&MODULES),
        2 => lines.swap(at, other),
        3 | 4 if lines.len() > 1 => drop(lines.remove(at)),
        5 | 6 => lines[at] = dice.line(path),
        _ => lines.insert(at, dice.line(path)),
    }
    let text = match path.ends_with(".heex") {
        true => lines.join("\n"),
        false => format!("defmodule {module} do\n{}\nend\n", lines.join("\n")),
    };
    project.insert(path, (module, lines, Arc::new(analyze_file(path, &text))));
}

fn files(project: &Project) -> Vec<Arc<FileAnalysis>> {
    project
        .values()
        .map(|(.., file)| Arc::clone(file))
        .collect()
}

fn assert_equal(graph: &CodeGraph, fresh: &CodeGraph, case: &str) {
    assert!(graph.files().eq(fresh.files()), "{case}");
    let edges = |graph| CodeGraph::edges(graph).collect::<Vec<_>>();
    assert_eq!(edges(graph), edges(fresh), "{case}");
    assert_eq!(graph.incoming, fresh.incoming, "{case}");
    assert_eq!(graph.outgoing, fresh.outgoing, "{case}");
    assert_eq!(graph.modules, fresh.modules, "{case}");
    for chunk in fresh.files().flat_map(|file| &file.chunks) {
        let places = |graph: &CodeGraph| {
            let (names, files) = (&graph.names, &graph.files);
            let functions = names.functions(files, &chunk.module, &chunk.name);
            (names.chunk(files, &chunk.id), functions.to_vec())
        };
        assert_eq!(places(graph), places(fresh), "{case}");
    }
}

#[test]
fn a_graph_that_follows_random_edits_equals_a_fresh_one() {
    let mut resolutions = HashSet::new();
    for seed in 0..SEEDS {
        let (mut dice, mut project) = (Dice(seed), Project::new());
        (0..12).for_each(|_| edit(&mut project, &mut dice));
        let mut graph = CodeGraph::build(&files(&project));
        for step in 0..EDITS {
            (0..=dice.below(4) / 2).for_each(|_| edit(&mut project, &mut dice));
            let files = files(&project);
            graph = CodeGraph::build_after(&graph, &files);
            let case = format!("seed {seed}, step {step}");
            assert_equal(&graph, &CodeGraph::build(&files), &case);
            resolutions.extend(graph.edges().map(|edge| edge.resolution));
        }
    }
    assert_eq!(resolutions.len(), 7, "every kind of edge: {resolutions:?}");
}

#[test]
fn a_new_function_costs_the_same_lookups_in_a_larger_project() {
    let file = |name: &str, body: &str| {
        let text = format!("defmodule {name} do\n{body}\nend\n");
        Arc::new(analyze_file(&format!("lib/{name}.ex"), &text))
    };
    for count in [10, 200] {
        let part = |number| file(&format!("P{number}"), "def run(x), do: Repo.all(x)");
        let mut files: Vec<_> = (0..count).map(part).collect();
        files.push(file("Waiting", "def run(x), do: Repo.one(Repo.all(x))"));
        files.push(file("Repo", "def all(x), do: x"));
        let before = CodeGraph::build(&files);
        files[count + 1] = file("Repo", "def one(x), do: all(x)\ndef all(x), do: x");
        files.push(file("Added", "def first(x), do: Repo.all(x)"));
        let (graph, looked_up) = before.with_definitions(&files);
        assert_eq!(looked_up, 3, "one each in Waiting, Repo and Added");
        assert_eq!(graph.callers("Repo", "one", 1).len(), 1);
        assert_equal(&graph, &CodeGraph::build(&files), "a new function");
        let (graph, _) = CodeGraph::build(&[]).with_definitions(&files);
        assert_equal(&graph, &CodeGraph::build(&files), "everything is new");
    }
}

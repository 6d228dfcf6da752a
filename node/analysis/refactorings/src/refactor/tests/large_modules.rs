//! The work for one place does not grow with the module around it.

use super::marked_changes::check;
use super::*;
use std::cell::Cell;

fn module(functions: usize, call: &str, last: &str) -> String {
    let function = |n| format!("  def step{n}(x), do: {call}\n");
    let functions: String = (0..functions).map(function).collect();
    format!("defmodule Api do\n{functions}{last}end\n")
}

#[test]
fn a_walk_of_one_function_visits_its_nodes_and_those_around_it() {
    for functions in [3, 300] {
        let text = module(functions, "{x, [x]}", "");
        let file = ParsedFile::new("a.ex", &text).expect("parses");
        let start = text
            .find(&format!("def step{}(", functions / 2))
            .expect("there");
        let end = start + text[start..].find('\n').expect("a line");
        let (mut visited, mut expected) = (Vec::new(), Vec::new());
        file.walk_range((start, end), |node| {
            visited.push(node);
            true
        });
        aiex_syntax::walk(file.root(), |node| {
            let reaches_in = node.start_byte() < end && start < node.end_byte();
            expected.extend(reaches_in.then_some(node));
            true
        });
        assert_eq!(visited, expected);
    }
}

struct Counting(Sources, Cell<usize>);

impl SourceText for Counting {
    fn text(&self, path: &str) -> Option<Cow<'_, str>> {
        self.1.set(self.1.get() + 1);
        self.0.text(path)
    }
}

#[test]
fn a_move_reads_a_file_as_often_for_many_calls_as_for_few() {
    for (operation, target, name) in [
        (Refactoring::MoveFunction, "Api.shared/1", "Other"),
        (Refactoring::SplitModule, "Api.{shared/1}", "Part"),
    ] {
        let reads = |functions| {
            let api = module(functions, "shared(x)", "  def shared(x), do: x\n");
            let files = sources(&[
                ("lib/api.ex", &api),
                ("lib/other.ex", "defmodule Other do\nend\n"),
            ]);
            let request = Request {
                operation,
                target: target.to_owned(),
                name: name.to_owned(),
                mentions: false,
            };
            let (graph, files) = (graph(&files), Counting(files, Cell::new(0)));
            let plan = plan(&graph, &files, &request).expect("planned");
            assert!(plan.places() > functions);
            files.1.get()
        };
        assert_eq!(reads(40), reads(2), "{operation:?}");
    }
}

#[test]
fn calls_inside_each_other_and_in_a_pipe_are_inlined_in_every_function() {
    let call = "«x |> wrap() |> wrap()→[[x]]» ++ «wrap({wrap(x), wrap(wrap(1))})→[{[x], [[1]]}]»";
    let call = format!("({})", call.replace(" ++ ", ") ++ ("));
    let text = module(200, &call, "«  defp wrap(y), do: [y]\n→»");
    check(
        Refactoring::InlineFunction,
        ("lib/api.ex:202:8", ""),
        &[("lib/api.ex", &text)],
    );
}

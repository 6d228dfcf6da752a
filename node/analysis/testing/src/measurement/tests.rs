//! The script's rows and the run's lines; what real Mix says of them is in `tests/suite/mix.rs`.

use super::*;
use crate::mutation::mutants;
use aiex_reading::analyze_file;

const CART: &str =
    "defmodule Shop.Cart do\n  def add(a, b), do: a + b\n\n  defp hidden(a), do: a\nend\n";

fn subject() -> (MeasuredFile, Vec<Mutant>) {
    let file = analyze_file("apps/shop/lib/shop/cart.ex", CART);
    let subject = MeasuredFile::new(&file, CART, Some("Shop.Cart")).expect("functions");
    (subject, mutants(&file, CART, "Shop.Cart"))
}

#[test]
fn the_script_names_sources_functions_and_mutants() {
    let (subject, mutants) = subject();
    let text = script(&MeasurementRequest {
        subjects: vec![subject],
        mutants,
        files: vec!["apps/shop/test/shop/cart_test.exs".to_owned()],
        candidates: Some("a \"b\" #{c}".to_owned()),
        budget_ms: 5_000,
        ..MeasurementRequest::default()
    });
    for part in [
        "def budget_ms, do: 5000",
        "{\"lib/shop/cart.ex\", 79, 3610580794, [{\"Shop.Cart\", \"add\", 2, 2, [{2, 2, 25, 49}]}, ",
        "{0, 0, 0, 46, 47, \"-\"}",
        "def files, do: [\"test/shop/cart_test.exs\"]",
        "def candidates, do: \"a \\\"b\\\" \\#{c}\"",
    ] {
        assert!(text.contains(part), "no {part} in\n{text}");
    }
}

#[test]
fn a_checksum_as_erlang_makes_it() {
    assert_eq!(adler32(b"Wikipedia"), 0x11E6_0398);
}

#[test]
fn what_was_printed_is_joined_with_what_was_asked() {
    let (subject, mutants) = subject();
    let wanted = MeasurementRequest {
        subjects: vec![subject],
        mutants: mutants.clone(),
        ..MeasurementRequest::default()
    };
    let printed = r#"noise
..{"aiex_measure": "lines", "subject": 0, "lines": 2, "hit": 1, "functions": "wn", "missed": [4]}
{"aiex_measure": "test", "name": "test add/2 gives 3", "hit": "0"}
{"aiex_mutant": 0, "end": "killed", "before": true, "by": "0"}
{"aiex_mutant": 7, "end": "survived"}
{"aiex_measure": "finished"}.
"#;
    let found = read(&wanted, printed);
    assert_eq!((found.kills(), found.stopped.clone()), ((1, 1), None));
    assert_eq!(found.mutants[0].mutant, mutants[0]);
    assert!(found.mutants[0].noticed_before && found.mutants[0].noticed_by.len() == 1);
    let functions = &found.coverage[0].functions;
    assert_eq!(
        (functions[0].reach, functions[1].reach),
        (Reach::Whole, Reach::Never)
    );
    assert_eq!(
        (functions[1].function.as_str(), functions[1].line),
        ("hidden/1", 4)
    );
    let cut = read(
        &wanted,
        "{\"aiex_measure\": \"left\", \"count\": 3}\n{\"aiex_mutant\": ",
    );
    assert!(
        cut.left == 3
            && cut
                .stopped
                .is_some_and(|reason| reason.contains("cut short"))
    );
}

const WEB: [(&str, &str); 8] = [
    (
        "lib/orders.ex",
        "defmodule Orders do\n  def list, do: []\nend\n",
    ),
    (
        "lib/order_controller.ex",
        "defmodule OrderController do\n  use Web, :controller\n  def index(_, _), do: Orders.list()\nend\n",
    ),
    (
        "lib/cart_live/index.ex",
        "defmodule CartLive.Index do\n  use Web, :live_view\n  def mount(_, _, s), do: s\nend\n",
    ),
    (
        "lib/badge.ex",
        "defmodule Badge do\n  use Phoenix.Component\n  def badge(a), do: a\nend\n",
    ),
    (
        "test/support/conn_case.ex",
        "defmodule ConnCase do\n  using do\n    quote do\n      import Phoenix.ConnTest\n    end\n  end\n  def row, do: 1\nend\n",
    ),
    (
        "test/order_controller_test.exs",
        "defmodule OrderControllerTest do\n  use ConnCase\n  test \"x\", do: get(ConnCase.row(), \"/\")\nend\n",
    ),
    (
        "test/cart_live_test.exs",
        "defmodule CartLiveTest do\n  use ConnCase\nend\n",
    ),
    (
        "test/other_test.exs",
        "defmodule OtherTest do\n  use ExUnit.Case\nend\n",
    ),
];

#[test]
fn tests_reach_modules_by_requests() {
    let files = WEB.map(|(path, text)| std::sync::Arc::new(analyze_file(path, text)));
    let graph = CodeGraph::build(&files);
    let (controller, live) = (WEB[5].0, WEB[6].0);
    assert_eq!(test_files(&graph, "OrderController"), [controller, live]);
    assert_eq!(test_files(&graph, "Orders"), [controller, live]);
    assert_eq!(test_files(&graph, "CartLive.Index"), [live, controller]);
    assert_eq!(test_files(&graph, "Badge"), [live, controller]);
    let mirrored = [
        analyze_file("lib/other.ex", "defmodule Other do\n  def f, do: 1\nend\n"),
        analyze_file(WEB[7].0, WEB[7].1),
    ];
    let mirrored = CodeGraph::build(&mirrored.map(std::sync::Arc::new));
    assert_eq!(test_files(&mirrored, "Other"), [WEB[7].0]);
    let sources = BTreeMap::from(WEB.map(|(path, text)| (path.to_owned(), text.to_owned())));
    for (test, tested) in [(controller, WEB[1].0), (live, WEB[2].0)] {
        let wanted = MeasurementRequest::of_tests(&graph, &sources, test, 0).expect("subjects");
        let subjects: Vec<&str> = wanted.subjects.iter().map(|it| it.path.as_str()).collect();
        assert_eq!(subjects, [tested], "and no fixture");
    }
}

#[test]
fn every_limit_that_is_met_is_named() {
    let mut sources = BTreeMap::new();
    for name in ["A", "B", "C", "D", "E"] {
        let text = format!("defmodule {name} do\n  def add(a, b), do: a + b\nend\n");
        sources.insert(format!("lib/{name}.ex"), text);
    }
    for number in 0..TEST_FILES_MAX + 2 {
        let calls = "[A.add(1, 2), B.add(1, 2), C.add(1, 2), D.add(1, 2), E.add(1, 2)]";
        let text = format!(
            "defmodule T{number}Test do\n  use ExUnit.Case\n  test \"x\" do\n    {calls}\n  end\nend\n"
        );
        sources.insert(format!("test/t{number}_test.exs"), text);
    }
    let files: Vec<_> = sources
        .iter()
        .map(|(path, text)| std::sync::Arc::new(analyze_file(path, text)))
        .collect();
    let graph = CodeGraph::build(&files);
    let wanted = MeasurementRequest::of_tests(&graph, &sources, "test/t0_test.exs", 1);
    let lines = wanted.expect("subjects").limits_met();
    assert_eq!(lines.len(), 3, "{lines:?}");
    assert!(lines[0].contains("a sample of 1 of the "), "{lines:?}");
    assert!(lines[1].contains("run, which leaves out 2;"), "{lines:?}");
    assert!(
        lines[2].contains("measured, which leaves out 1;"),
        "{lines:?}"
    );
    let coverage = MeasurementRequest::of_module(&graph, &sources, "A", 0).expect("functions");
    assert_eq!(coverage.limits_met(), [lines[1].as_str()]);
}

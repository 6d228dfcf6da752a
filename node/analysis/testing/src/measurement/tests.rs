//! The script's rows and the run's lines; what real Mix says of them is in `tests/mix.rs`.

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
        coverage_ms: None,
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

//! Pairs of changes, and what each side is told.

use super::*;
use aiex_contract::FileChange;
use aiex_graph::CodeGraph;
use std::sync::Arc;

const PRICE: &str = "defmodule Price do
  def plus(a, b) do
    sum = a + b
    # whole cents
    cents(sum)
  end

  # between

  defp cents(n), do: round(n)

  # last
end
";
const NOTHING: [&str; 0] = [];

fn change(path: &str, before: &str, after: &str) -> FileChange<String> {
    let text = |it: &str| (!it.is_empty()).then(|| it.to_owned());
    FileChange {
        path: path.to_owned(),
        before: text(before),
        after: text(after),
    }
}

fn price(old: &str, new: &str) -> FileChange<String> {
    change("lib/price.ex", PRICE, &PRICE.replace(old, new))
}

fn cart(body: &str) -> FileChange<String> {
    change(
        "lib/cart.ex",
        "",
        &format!("defmodule Cart do\n{body}\nend\n"),
    )
}

fn footprint(changes: &[FileChange<String>]) -> Footprint {
    let project = [
        (
            "lib/web.ex",
            "defmodule Web do\ndefmacro __using__(_) do\nquote do\nimport Price\nalias Price, as: P\nend\nend\nend",
        ),
        (
            "lib/page.ex",
            "defmodule Page do\nuse Web\nembed_templates \"page/*\"\nend",
        ),
    ];
    let graph = CodeGraph::build(
        &project.map(|(path, text)| Arc::new(aiex_reading::analyze_file(path, text))),
    );
    Footprint::new(changes.to_vec(), &graph, &Footprint::default())
}

/// What our side is told, then theirs.
fn told(ours: &[FileChange<String>], theirs: &[FileChange<String>]) -> Vec<String> {
    let (ours, theirs) = (footprint(ours), footprint(theirs));
    let both = [compare(&ours, &theirs), compare(&theirs, &ours)].concat();
    let loud = both
        .iter()
        .filter(|it| it.kind.urgency() != Urgency::Caller);
    loud.map(|it| format!("{} {}", it.kind.as_str(), it.name))
        .collect()
}

#[test]
fn the_merge_decides_between_conflict_and_overlap() {
    let ours = [price("a + b", "b + a")];
    assert_eq!(
        told(&ours, &[price("a + b", "a - b")]),
        ["same_lines Price.plus/2"; 2]
    );
    assert_eq!(
        told(&ours, &[price("cents(sum)", "sum")]),
        ["same_function Price.plus/2"; 2]
    );
    assert_eq!(told(&ours, &[price("round", "trunc")]), NOTHING);
    assert_eq!(told(&ours, &ours), NOTHING);
    let callers = compare(&footprint(&ours), &footprint(&[price("round", "trunc")]));
    assert_eq!(callers[0].kind, CollisionKind::CalleeChanged);
}

#[test]
fn line_ends_and_a_byte_order_mark_change_nothing() {
    let saved = format!(
        "\u{feff}{}",
        PRICE.replace("a + b", "b + a").replace('\n', "\r\n")
    );
    let ours = [change("lib/price.ex", PRICE, &saved)];
    assert_eq!(told(&ours, &[price("round", "trunc")]), NOTHING);
    assert_eq!(
        told(&ours, &[price("a + b", "0")]),
        ["same_lines Price.plus/2"; 2]
    );
}

#[test]
fn every_form_of_call_meets_every_form_of_removal() {
    for call in [
        cart("def f, do: Price.plus(1, 2)"),
        cart("alias Price, as: X\ndef f, do: 1 |> X.plus(2)"),
        cart("import Price\ndef f, do: &plus/2"),
        cart("use Web\ndef f, do: plus(1, 2)"),
        cart("use Web\ndef f, do: P.plus(1, 2)"),
        cart("defdelegate plus(a, b), to: Price"),
        change("lib/page/show.html.heex", "", "<p>{plus(1, 2)}</p>\n"),
    ] {
        let call = [call];
        for removal in [
            price("plus", "add"),
            price("a, b", "a, b, c"),
            price("def plus", "defp plus"),
            price("Price", "Cost"),
            price(PRICE, ""),
        ] {
            assert_eq!(
                told(&call, &[removal]),
                ["calls_removed Price.plus/2", "removes_called Price.plus/2"],
                "{call:?}"
            );
        }
        assert_eq!(told(&call, &[price("a, b", "a, b, c \\\\ 0")]), NOTHING);
        assert_eq!(
            told(&call, &[price("def plus(a, b) do", "de plus(a,")]),
            NOTHING
        );
    }
}

#[test]
fn a_local_call_breaks_only_when_its_name_is_gone() {
    let ours = [price("# last", "def zero, do: cents(0)")];
    assert_eq!(
        told(&ours, &[price("cents(", "whole(")])[0],
        "calls_removed Price.cents/1"
    );
    assert_eq!(told(&ours, &[price("Price", "Cost")]), NOTHING);
}

#[test]
fn functions_modules_and_migration_versions_are_added_once() {
    let added = |place| [price(place, "def zero, do: 0")];
    assert_eq!(
        told(&added("# last"), &added("# between")),
        ["added_twice Price.zero/0"; 2]
    );
    assert_eq!(
        told(
            &[cart("")],
            &[FileChange {
                path: "lib/c.ex".into(),
                ..cart("")
            }]
        ),
        ["added_twice Cart"; 2]
    );
    let migration = |name| {
        [change(
            &format!("priv/repo/migrations/{name}.exs"),
            "",
            "1\n",
        )]
    };
    assert_eq!(
        told(&migration("7_a"), &migration("7_b")),
        ["migration_version 7"; 2]
    );
    assert_eq!(told(&migration("7_a"), &migration("8_a")), NOTHING);
}

#[test]
fn a_moved_file_takes_the_other_change_along() {
    let moved = |to| [price(PRICE, ""), change(to, "", PRICE)];
    let edited = [price("a + b", "0")];
    assert_eq!(told(&moved("lib/a.ex"), &edited), NOTHING);
    assert_eq!(
        told(&moved("lib/a.ex"), &moved("lib/b.ex")),
        ["same_file "; 2]
    );
    assert_eq!(told(&[price(PRICE, "")], &edited), ["same_file "; 2]);
    assert_eq!(footprint(&moved("lib/a.ex")).changes(), moved("lib/a.ex"));
    assert!(
        footprint(&moved("lib/a.ex"))
            .without(|it| it == "lib/price.ex")
            .is_empty()
    );
}

#[test]
fn what_one_side_has_pulled_is_no_conflict() {
    let pulled = PRICE.replace("a + b", "b + a").replace("last", "final");
    let after = |old, new| [change("lib/price.ex", &pulled, &pulled.replace(old, new))];
    assert_eq!(
        told(&[price("a + b", "b + a")], &after("b + a", "0")),
        NOTHING
    );
    assert_eq!(
        told(&[price("round", "ceil")], &after("round", "floor")),
        ["same_lines Price.cents/1"; 2]
    );
    let call = cart("def f, do: Price.plus(1, 2)");
    let renamed = FileChange {
        before: call.after.clone(),
        ..cart("def f, do: Price.add(1, 2)")
    };
    assert_eq!(told(&[call], &[price("plus", "add"), renamed]), NOTHING);
}

#[test]
fn an_excerpt_is_a_hunk_at_the_collision() {
    let excerpt = footprint(&[price("# last", "# final")])
        .excerpt("lib/price.ex", 12)
        .unwrap();
    assert!(
        excerpt.starts_with("@@ -9,5 +9,5 @@\n")
            && excerpt.ends_with("-  # last\n+  # final\n end\n"),
        "{excerpt}"
    );
}

#[test]
fn the_board_keeps_the_latest_reports_within_its_limits() {
    let tree = |user: &str, number: i64, reported_unix_ms| {
        let key = TreeKey {
            user: user.into(),
            executor_id: number.to_string(),
            ..Default::default()
        };
        Arc::new(LiveTree {
            key,
            reported_unix_ms,
            ..Default::default()
        })
    };
    let mut board = FootprintBoard::default();
    board.put(tree("ana", 0, 2), true);
    board.put(tree("ana", 0, 1), false);
    assert_eq!(
        (
            board.news(None)[0].reported_unix_ms,
            board.news(Some(0)).len()
        ),
        (2, 0)
    );
    (0..300).for_each(|it| board.put(tree("ben", it, 10 + it), false));
    assert_eq!(
        (board.trees().count(), board.news(Some(300)).len()),
        (257, 1)
    );
    board.expire(24 * 3_600_000 + 309);
    assert_eq!(board.trees().count(), 1);
}

#[test]
fn the_board_knows_what_it_dropped_until_that_returns_or_expires() {
    let changed = footprint(&[price("a + b", "b + a")]);
    let tree = |number: i64, reported_unix_ms| {
        Arc::new(LiveTree {
            key: TreeKey::new("shop", "ben", &number.to_string(), ""),
            reported_unix_ms,
            footprint: changed.clone(),
            ..Default::default()
        })
    };
    let dropped = |board: &FootprintBoard| {
        Vec::from_iter(board.dropped().map(|tree| tree.key.executor_id.clone()))
    };
    let mut board = FootprintBoard::default();
    (0..=256).for_each(|number| board.put(tree(number, number), false));
    assert_eq!(dropped(&board), ["0"]);
    board.put(tree(0, 300), false);
    assert_eq!(dropped(&board), ["1"]);
    board.expire(24 * 3_600_000 + 2);
    assert_eq!(dropped(&board), NOTHING);
}

#[test]
fn the_session_of_a_dropped_tree_is_listed_until_it_is_forgotten() {
    let changed = footprint(&[price("a + b", "b + a")]);
    let session = aiex_contract::SessionId::from_bytes([1; 16]);
    let mut board = FootprintBoard::default();
    for number in 0..=256_i64 {
        let tree = LiveTree {
            key: TreeKey::new("shop", "ben", &number.to_string(), ""),
            session: (number == 0).then_some(session),
            reported_unix_ms: number,
            footprint: changed.clone(),
            ..Default::default()
        };
        board.put(Arc::new(tree), false);
    }
    assert_eq!((board.dropped().count(), board.sessions().len()), (1, 1));
    board.forget(|tree| tree.session == Some(session));
    assert_eq!((board.dropped().count(), board.sessions().len()), (0, 0));
}

#[test]
fn a_branch_that_was_made_from_another_parts_at_their_common_version() {
    let branch = |now| Footprint {
        versions: Arc::new(
            [(
                "lib/price.ex".to_owned(),
                vec![PRICE.replace("a + b", "b + a")],
            )]
            .into(),
        ),
        ..footprint(&[price("a + b", now)])
    };
    let conflicts =
        |one: &Footprint, other: &Footprint| compare(one, other).len() + compare(other, one).len();
    assert_eq!(conflicts(&branch("b + a"), &branch("1")), 0);
    assert_eq!(
        conflicts(&footprint(&[price("a + b", "b + a")]), &branch("1")),
        0
    );
    assert_eq!(conflicts(&branch("2"), &branch("1")), 2);
}

//! What is shown of a huge function is cut; its change is not.

use super::*;

const CLAUSES: usize = 5_000;

fn turn(task: Task) -> Turn {
    let padding = "x".repeat(90);
    let clause = |n| format!("  def number(\"{padding}{n}\"), do: {n}\n");
    let clauses: String = (0..CLAUSES).map(clause).collect();
    let text = format!("defmodule Codes do\n{clauses}end\n");
    Turn::beside(task, &[("lib/codes.ex", text.leak())])
}

fn answer(task: Task) -> String {
    let turn = turn(task);
    let reply = turn.engine.reply(&turn.request).unwrap();
    let stored = serde_json::to_string(&reply.content).unwrap();
    assert!(stored.len() < 1_000_000, "{}", stored.len());
    match &reply.content[..] {
        [ContentBlock::Text { text }] => text.clone(),
        other => panic!("{} blocks", other.len()),
    }
}

fn rename(dry_run: bool) -> Task {
    Task::RenameFunction {
        target: "Codes.number/1".to_owned(),
        new_name: "digit".to_owned(),
        dry_run,
    }
}

#[test]
fn an_explanation_counts_the_clauses_that_it_leaves_out_and_goes_on() {
    let target = "Codes.number/1".to_owned();
    let text = answer(Task::Explain { target });
    let shown = text.matches("\n- `number(").count();
    let note = format!(
        "- … and {} more, not shown (lib/codes.ex:{})\n\n## ",
        CLAUSES - shown,
        shown + 2
    );
    assert!(shown > 500 && text.contains(&note), "{shown}");
}

#[test]
fn a_dry_run_says_that_it_is_cut_and_the_change_is_whole() {
    let end = "```\n\nTruncated: the answer is too long. Without --dry-run the whole change is made: 5000 places in 1 file.\n";
    assert!(answer(rename(true)).ends_with(end));
    let (_, arguments) = turn(rename(false)).call();
    let places: Vec<aiex_tool_calls::ByteRanges> =
        serde_json::from_value(arguments["files"][0]["places"].clone()).unwrap();
    assert_eq!(
        places.iter().map(|it| it.steps.len()).sum::<usize>(),
        CLAUSES
    );
}

//! What is left of a conversation: the person's words first, then the state of files and tests.

use super::*;
use aiex_session::{ContentBlock, Message};

fn said(role: Role, text: &str) -> Message {
    Message {
        role,
        content: vec![ContentBlock::Text { text: text.into() }],
    }
}

fn called(name: &str, path: &str, output: &str, is_error: bool) -> [Message; 2] {
    let id = format!("{name} {path} {}", output.len());
    let call = ContentBlock::ToolUse {
        id: id.clone(),
        name: name.into(),
        arguments: format!("{{\"path\":\"{path}\"}}"),
    };
    let result = ContentBlock::ToolResult {
        failed_step: None,
        id,
        output: output.into(),
        is_error,
    };
    let message = |role, block| Message {
        role,
        content: vec![block],
    };
    [message(Role::Assistant, call), message(Role::User, result)]
}

fn summed_up(messages: &[Message], tokens_max: u32) -> String {
    let tokenizer = Tokenizer::o200k().unwrap();
    let earlier = Earlier::default().extended(messages, None, messages);
    let summed_up = earlier.summary(tokenizer, tokens_max).unwrap();
    assert!(tokenizer.count(&summed_up) <= tokens_max, "{summed_up}");
    summed_up
}

#[test]
fn the_state_of_files_and_tests_is_that_of_the_last_call() {
    let cart = "lib/cart.ex lines 1-9 of 9 hash 0123456789ab\ndefmodule Cart do\n  @doc \"\"\"\n      def example(a)\n  \"\"\"\n  def total([]), do: 0\n  def total([item | rest]) do\n  end\n  def add(cart, item), do: [item | cart]\n  defp sum(a), do: a\nend\n";
    let edit = "hash 0123456789ac lib/cart.ex\n--- a/lib/cart.ex\n+++ b/lib/cart.ex\n@@ -5,1 +5,1 @@\n-  def add(cart, item), do: [item | cart]\n+  def add(cart, item, count \\\\ 1), do: cart\ncompile passed\n";
    let failed = format!(
        "{edit}tests failed:\n  exit 2 after 9 ms (1 files)\n    1) test adds (CartTest)\n  3 tests, 1 failure\n"
    );
    let run = "exit 2 after 9 ms\n  1) test sums (CartTest)\n41 tests, 2 failures\n";
    let messages = [
        called("read_file", "lib/cart.ex", cart, false),
        called(
            "read_file",
            "README.md",
            "README.md lines 1-1 of 1 hash 0123456789ad\n9 tests, 9 failures\n",
            false,
        ),
        called("edit_file", "lib/cart.ex", &failed, false),
        called("run_command", "", run, true),
    ]
    .concat();
    let state = "
Tests and checks ended with: 41 tests, 2 failures: 1) test sums (CartTest)
Changed: lib/cart.ex
Looked at: README.md
Public functions of changed files, as they are now:
lib/cart.ex: Cart; total([]); add(cart, item, count \\\\ 1)";
    let summed_up = summed_up(&messages, 1_000);
    assert_eq!(summed_up.strip_prefix(HEAD), Some(state));
}

#[test]
fn the_words_of_the_person_are_cut_last() {
    let rule = "Columns are sorted by name.";
    let prose = "Some words about the weather. ".repeat(40);
    let messages: Vec<Message> = (0..20)
        .flat_map(|turn| {
            let asked = format!("Do part {turn}. {rule} And {turn} more.");
            [said(Role::User, &asked), said(Role::Assistant, &prose)]
        })
        .collect();
    let summed_up = summed_up(&messages, 1_200);
    assert_eq!(summed_up.matches(rule).count(), 20, "{summed_up}");
    assert_eq!(summed_up.matches("Answered: ").count(), 20, "{summed_up}");
}

#[test]
fn what_is_kept_has_a_bound_and_holds_the_first_and_the_newest_words() {
    let mut earlier = Earlier::default();
    let prose = "Some words about the weather. ".repeat(40);
    for part in 0..30 {
        let turn = |turn| {
            let path = format!("lib/part_{part}_{turn}.ex");
            let text = format!("{path} lines 1-1 of 1 hash 0\n  def total_{turn}(cart), do: 0\n");
            let asked = format!("Never skip part {part}.{turn}. {prose}");
            let words = [said(Role::User, &asked), said(Role::Assistant, &prose)];
            [words, called("read_file", &path, &text, false)].concat()
        };
        let messages: Vec<Message> = (0..100).flat_map(turn).collect();
        earlier = earlier.extended(&messages, None, &messages);
    }
    let kept = serde_json::to_string(&earlier).unwrap();
    assert!(kept.len() < 600 << 10, "{} bytes", kept.len());
    for wanted in [
        "Never skip part 0.",
        "Never skip part 29.",
        "lib/part_29_99.ex",
    ] {
        assert!(kept.contains(wanted), "{wanted}");
    }
}

#[test]
fn files_that_a_command_wrote_are_changed_ones() {
    let read = "lib/a.ex lines 1-1 of 1 hash 0123456789ab\n  def old(a), do: a\n";
    let ran = "exit 1 after 9 ms\n[write lib/a.ex]\n[create b.exs]\nprinted\n[write c.ex]\n";
    let messages = [
        called("read_file", "lib/a.ex", read, false),
        called("run_command", "", ran, true),
    ];
    let summed_up = summed_up(&messages.concat(), 1_000);
    assert!(
        summed_up.ends_with("\nChanged: b.exs, lib/a.ex"),
        "{summed_up}"
    );
}

#[test]
fn the_branch_is_kept_and_a_refused_edit_is_no_change() {
    let switched = "exit 0 after 9 ms\n\n[Git's HEAD moved to the branch fees]\n";
    let messages = [
        called("run_command", "", switched, true),
        called("edit_file", "made.ex", JOINED_EDIT_ANSWER, false),
        called("edit_file", "refused.ex", JOINED_EDIT_ANSWER, false),
        called(
            "edit_file",
            "last.ex",
            "not applied: two edits\nhash 0123456789ab made.ex\n",
            false,
        ),
    ];
    let state =
        "\nGit: HEAD moved to the branch fees\nChanged: made.ex\nLooked at: last.ex, refused.ex";
    assert_eq!(
        summed_up(&messages.concat(), 1_000).strip_prefix(HEAD),
        Some(state)
    );
}

//! Models that misbehave: each is told once or stopped soon, and nothing passes for done that was not.

mod capable;

use super::harness::{Line, World, end_of, says};
use crate::{Incoming, Outgoing, Prompt};
use aiex_contract::{FileChange, ToolOutcome, ToolStatus, Verdict, VerdictStep};
use aiex_session::StepStatus;
use aiex_session::{ContentBlock, Event, Task, TurnEnd};
use serde_json::{Value, json};

const FILES: [(&str, &str); 2] = [
    (
        "lib/cart.ex",
        "defmodule Cart do\n  def total(items), do: Enum.sum(items)\nend\n",
    ),
    (
        "test/cart_test.exs",
        "defmodule CartTest do\n  use ExUnit.Case\nend\n",
    ),
];

/// What became of a turn.
struct Story {
    end: TurnEnd,
    /// Calls of the model.
    asked: usize,
    /// Calls that an executor carried out, and those a person was asked about.
    run: Vec<String>,
    approved: usize,
    /// The last answer.
    answer: String,
    /// What the model read last.
    told: String,
}

impl Story {
    #[track_caller]
    fn fails_with(&self, says: &str) {
        let TurnEnd::Failed { message, .. } = &self.end else {
            panic!("{:?}", self.end)
        };
        assert!(message.contains(says), "{message}");
    }
}

async fn ask(text: &str, scripts: Vec<Vec<Line>>) -> Story {
    ask_with(crate::Tools::Few, text, scripts).await
}

/// Has a turn done with an executor that writes what it is told; code with `broken` in it does not compile.
async fn turn(task: Task, model: &str, scripts: Vec<Vec<Line>>) -> Story {
    turn_in(World::assembling(scripts), task, model).await
}

async fn ask_without_tools(text: &str, answers: &[&str]) -> Story {
    ask_with(
        crate::Tools::None,
        text,
        answers.iter().map(|it| vec![says(it)]).collect(),
    )
    .await
}

async fn ask_with(tools: crate::Tools, text: &str, scripts: Vec<Vec<Line>>) -> Story {
    let mut world = World::assembling(scripts);
    world.config.route = vec![crate::RouteLimits {
        model: "scripted".to_owned(),
        context_window: None,
        output_tokens_max: None,
        temperature: None,
        tools,
    }];
    let text = text.to_owned();
    turn_in(world, Task::ask(text), "").await
}

async fn turn_in(world: World, task: Task, model: &str) -> Story {
    let (agent, _) = world.node_with_session().await;
    let mut client = world.work(&agent, 0).await;
    let prompt = Prompt {
        request_id: "r1".to_owned(),
        task,
        model: model.to_owned(),
        workspace_id: world.project(&FILES),
    };
    client.send(Incoming::Prompt(prompt)).await;
    let (mut run, mut approved) = (Vec::new(), 0);
    let end = loop {
        match client.next().await.expect("the session let go") {
            Outgoing::ToolCall {
                call_id,
                name,
                arguments,
                ..
            } => {
                client.result(&call_id, outcome(&name, &arguments)).await;
                run.push(name);
            }
            Outgoing::ApprovalRequest { call_id, .. } => {
                approved += 1;
                client.answer(&call_id, true).await;
            }
            Outgoing::Event(recorded) => {
                if let Some(end) = end_of(&recorded.event) {
                    break end.clone();
                }
            }
            _ => {}
        }
    };
    agent.shutdown().await;
    let events = world.events().await;
    let answers = events
        .iter()
        .rev()
        .find_map(|recorded| match &recorded.event {
            Event::ModelReplied { content, .. } => Some(content),
            _ => None,
        });
    let text = |block: &ContentBlock| match block {
        ContentBlock::Text { text } => text.clone(),
        _ => String::new(),
    };
    Story {
        end,
        asked: world.model.asked().len(),
        run,
        approved,
        answer: answers.into_iter().flatten().map(text).collect(),
        told: world.model.told(),
    }
}

fn outcome(name: &str, arguments: &str) -> String {
    let arguments: Value = serde_json::from_str(arguments).unwrap();
    let writes = matches!(name, "write_file" | "edit_files");
    let broken = arguments["content"]
        .as_str()
        .is_some_and(|text| text.contains("broken"));
    let step = VerdictStep {
        obstacle: None,
        tests: None,
        name: "compile".to_owned(),
        status: if broken {
            StepStatus::Failed
        } else {
            StepStatus::Passed
        },
        detail: String::new(),
        duration_ms: 1,
    };
    let change = FileChange {
        path: arguments["path"].as_str().unwrap_or_default().to_owned(),
        before: None,
        after: Some("x".to_owned()),
    };
    let outcome = ToolOutcome {
        status: ToolStatus::Ok,
        output: format!("{name} done"),
        accesses: Vec::new(),
        changes: writes.then_some(change).into_iter().collect(),
        verdict: (writes || name == "verify").then_some(Verdict {
            warm: false,
            steps: vec![step],
        }),
    };
    serde_json::to_string(&outcome).unwrap()
}

fn write(path: &str, content: &str) -> Line {
    Line::Calls(
        "write_file",
        json!({ "path": path, "content": content }).to_string(),
    )
}

#[tokio::test(start_paused = true)]
async fn who_answers_nothing_is_asked_once_more() {
    for silence in [vec![], vec![Line::Thinks("Hm.")], vec![says(" \n")]] {
        let story = ask("why?", vec![silence.clone()]).await;
        story.fails_with("`scripted` returned an empty answer twice");
        assert_eq!(story.asked, 2);
        let story = ask("why?", vec![silence, vec![says("Because.")]]).await;
        assert_eq!(
            (story.end, story.answer.as_str()),
            (TurnEnd::Completed, "Because.")
        );
        assert!(
            story.told.contains("Your answer was empty"),
            "{}",
            story.told
        );
    }
}

#[tokio::test(start_paused = true)]
async fn an_answer_that_was_cut_off_says_so() {
    let story = ask("why?", vec![vec![says("Because of"), Line::IsCutOff]]).await;
    assert_eq!((story.end, story.asked), (TurnEnd::Completed, 1));
    let said = "(The answer stops here: it reached its limit of 16000 tokens.";
    assert!(story.answer.contains(said), "{}", story.answer);
}

#[tokio::test(start_paused = true)]
async fn a_call_that_was_cut_off_is_told_to_the_model_and_nobody_is_asked() {
    let cut = Line::Calls(
        "write_file",
        "{\"path\": \"lib/cart.ex\", \"content\": \"defmo".to_owned(),
    );
    let story = ask(
        "why?",
        vec![vec![cut, Line::IsCutOff], vec![says("Too long.")]],
    )
    .await;
    assert_eq!(
        (story.end, story.asked, story.approved),
        (TurnEnd::Completed, 2, 0)
    );
    assert!(
        story
            .told
            .contains("reached its limit of tokens in the middle of this call"),
        "{}",
        story.told
    );
}

#[tokio::test(start_paused = true)]
async fn a_tool_that_does_not_exist_is_the_models_to_mend() {
    let call = Line::Calls("delete_everything", "{}".to_owned());
    let story = ask("why?", vec![vec![call], vec![says("I see.")]]).await;
    assert_eq!(
        (story.end, story.approved, story.run.len()),
        (TurnEnd::Completed, 0, 0)
    );
    assert!(
        story.told.contains("the tools are read_file, list_files"),
        "{}",
        story.told
    );
}

#[tokio::test(start_paused = true)]
async fn a_call_written_as_text_is_carried_out() {
    let written = "<tool_call>{\"name\": \"write_file\", \"arguments\": {\"path\": \"lib/a.ex\", \"content\": \"\"\"\ndefmodule A do\nend\n\"\"\"}}</tool_call>";
    let story = ask(
        "write a module",
        vec![vec![says(written)], vec![says("Done.")]],
    )
    .await;
    assert_eq!(
        (story.end, story.run, story.approved),
        (TurnEnd::Completed, vec!["write_file".to_owned()], 1)
    );
}

#[tokio::test(start_paused = true)]
async fn a_whole_file_under_its_path_is_written_where_a_change_was_asked_for() {
    let file = |code: &str| {
        vec![says(&format!(
            "**lib/cart.ex**\n```elixir\n{code}```\nThat is it."
        ))]
    };
    let whole = "defmodule Cart do\n  def total(items), do: Enum.sum(items)\n  def count(items), do: length(items)\nend\n";
    let part = "defmodule Cart do\n  def count(items), do: length(items)\nend\n";
    for (request, code, files) in [
        ("Add count/1 to the cart", whole, 1),
        ("How would count/1 look?", whole, 0),
        ("Add count/1 to the cart", part, 0),
        ("Add count/1 to the cart", FILES[0].1, 0),
    ] {
        let story = ask(request, vec![file(code), vec![says("Done.")]]).await;
        assert_eq!(story.run.len(), files, "{request} {code}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_file_that_was_named_and_not_changed_is_said_to_the_model_then_to_the_person() {
    const REQUEST: &str = "Add count/1 to lib/cart.ex, and a test in test/cart_test.exs.";
    let (code, test) = (write("lib/cart.ex", "x"), write("test/cart_test.exs", "x"));
    let claim = || vec![says("Both are written.")];
    let story = ask(
        REQUEST,
        vec![vec![code.clone()], claim(), vec![test], claim()],
    )
    .await;
    assert_eq!(
        (story.run.len(), story.answer.as_str()),
        (2, "Both are written.")
    );
    let story = ask(REQUEST, vec![vec![code], claim()]).await;
    assert_eq!((&story.end, story.asked), (&TurnEnd::Completed, 3));
    let marked = "Not changed, though the request names it: `test/cart_test.exs`";
    assert!(story.answer.ends_with(marked), "{}", story.answer);
}

#[tokio::test(start_paused = true)]
async fn code_that_only_stands_in_the_answer_is_said_to_the_model_then_to_the_person() {
    let shown = || {
        vec![says(
            "Like this:\n```elixir\ndef count(items), do: length(items)\n```",
        )]
    };
    let done = vec![write("lib/cart.ex", "x")];
    let story = ask(
        "Add count/1 to the cart",
        vec![shown(), done, vec![says("Done.")]],
    )
    .await;
    assert_eq!((story.run.len(), story.answer.as_str()), (1, "Done."));
    let story = ask("Add count/1 to the cart", vec![shown()]).await;
    assert_eq!((&story.end, story.asked), (&TurnEnd::Completed, 2));
    assert!(
        story.answer.ends_with("No file was changed."),
        "{}",
        story.answer
    );
    let story = ask("How would count/1 look?", vec![shown()]).await;
    assert_eq!(story.asked, 1);
}

#[tokio::test(start_paused = true)]
async fn a_file_that_cannot_be_written_is_told_with_the_reason() {
    let file = |code: &str| vec![says(&format!("<file path=\"lib/cart.ex\">\n{code}</file>"))];
    let whole = FILES[0].1.replace("sum", "product");
    let broken = whole.replace("product(items)", "product(items");
    let request = "Let the cart multiply: change total/1.";
    let story = ask(
        request,
        vec![file(&broken), file(&whole), vec![says("Done.")]],
    )
    .await;
    assert_eq!((story.run.len(), story.answer.as_str()), (1, "Done."));
    let story = ask(request, vec![file(&broken)]).await;
    assert!(
        story
            .told
            .contains("Not written: `lib/cart.ex` cannot be parsed: line"),
        "{}",
        story.told
    );
    assert!(
        story.answer.contains("\nNot written: `lib/cart.ex`"),
        "{}",
        story.answer
    );
}

#[tokio::test(start_paused = true)]
async fn a_change_that_does_not_hold_is_said_to_the_model_then_to_the_person() {
    let broken = || vec![write("lib/cart.ex", "broken")];
    let mended = vec![write("lib/cart.ex", "x")];
    let done = || vec![says("Done.")];
    let story = ask("Fix lib/cart.ex", vec![broken(), done(), mended, done()]).await;
    assert_eq!(story.answer, "Done.");
    let story = ask("Fix lib/cart.ex", vec![broken(), done()]).await;
    assert_eq!(story.asked, 3);
    assert!(
        story
            .answer
            .ends_with("The last change did not pass verification: compile failed."),
        "{}",
        story.answer
    );
}

#[tokio::test(start_paused = true)]
async fn a_prompt_that_is_too_long_is_made_smaller() {
    let story = ask("why?", vec![vec![Line::HasWindow(4_096), says("Because.")]]).await;
    assert_eq!((&story.end, story.asked), (&TurnEnd::Completed, 2));
    assert_eq!(story.answer, "Because.");
    let story = ask("why?", vec![vec![Line::HasWindow(100), says("Because.")]]).await;
    assert!(
        matches!(story.end, TurnEnd::Failed { .. }),
        "{:?}",
        story.end
    );
    assert!(story.asked <= 3, "{} calls", story.asked);
}

fn create() -> Task {
    Task::CreateModule {
        name: "Shop.Gift".to_owned(),
        kind: "plain".to_owned(),
        description: "a card".to_owned(),
        fields: Vec::new(),
        dry_run: false,
    }
}

#[tokio::test(start_paused = true)]
async fn what_a_model_only_talks_of_creating_is_created_without_it() {
    let talk = || vec![vec![says("The module is written and its tests pass.")]];
    let story = turn(create(), "", talk()).await;
    assert_eq!((&story.end, story.asked), (&TurnEnd::Completed, 1));
    assert!(!story.run.is_empty(), "the engine did nothing");
    let tests = Task::CreateTests {
        doctests: false,
        target: "Cart".to_owned(),
        dry_run: false,
        proposed: String::new(),
    };
    let story = turn(tests, "", talk()).await;
    assert_eq!(story.asked, 1);
    assert_eq!(story.run.first().map(String::as_str), Some("run_tests"));
}

#[tokio::test(start_paused = true)]
async fn who_chose_a_model_hears_that_it_created_nothing() {
    let mut story = turn(create(), "other", vec![vec![says("It is written.")]]).await;
    story.fails_with("`other` wrote no file, so nothing was created");
    assert_eq!(story.asked, 2);
    story.run.retain(|tool| tool != "write_file");
    assert!(story.run.is_empty(), "{:?}", story.run);
}

fn marked(path: &str, code: &str) -> String {
    format!("<file path=\"{path}\">\n{code}\n</file>\n")
}

#[tokio::test(start_paused = true)]
async fn without_tools_the_files_of_an_answer_are_one_change_and_its_verdict_is_the_end() {
    let code = marked("lib/cart.ex", &FILES[0].1.replace("total", "sum"));
    let test = marked(
        "test/cart_test.exs",
        &FILES[1].1.replace("Case", "Case, async: true"),
    );
    let story = ask_without_tools("Rename total/1 to sum/1.", &[&(code.clone() + &test)]).await;
    assert_eq!(
        (story.end, story.asked, story.approved),
        (TurnEnd::Completed, 1, 1)
    );
    assert_eq!(story.run, ["edit_files"]);
    let half = code + &marked("test/cart_test.exs", "test \"sums\" do");
    let story = ask_without_tools("Rename total/1 to sum/1.", &[&half]).await;
    assert_eq!((story.run.len(), story.asked), (0, 2));
    assert!(story.answer.contains("Not written: `test/cart_test.exs`"));
    assert!(
        matches!(story.end, TurnEnd::Failed { .. }),
        "{:?}",
        story.end
    );
}

#[tokio::test(start_paused = true)]
async fn without_tools_a_failing_change_is_told_once() {
    let tries = [1, 2, 3].map(|n| marked("lib/cart.ex", &format!("def count(_), do: broken({n})")));
    let story = ask_without_tools("Add count/1.", &[&tries[0], &tries[1], &tries[2]]).await;
    assert_eq!((story.asked, story.run.len()), (2, 2));
    let story = ask_without_tools("Add count/1.", &[&tries[0]]).await;
    assert_eq!((story.asked, story.run.len()), (2, 1));
    assert!(
        story
            .answer
            .ends_with("did not pass verification: compile failed.")
    );
}

#[tokio::test(start_paused = true)]
async fn without_tools_words_alone_do_not_pass_for_a_change() {
    let story = ask_without_tools("Fix the total.", &["I fixed it."]).await;
    assert_eq!(
        (story.asked, story.answer.as_str()),
        (2, "I fixed it.\nNo file was changed.")
    );
}

#[tokio::test(start_paused = true)]
async fn without_tools_a_function_of_another_name_is_not_what_was_asked_for() {
    let [wrong, right] = ["empty", "empty?"]
        .map(|name| marked("lib/cart.ex", &format!("def {name}(it), do: it == []")));
    let story = ask_without_tools("Add a function empty?/1.", &[&wrong, &right]).await;
    assert_eq!((story.asked, story.run.len()), (2, 1));
}

#[tokio::test(start_paused = true)]
async fn without_tools_a_repair_of_another_file_does_not_hide_a_failure() {
    let first = marked("lib/cart.ex", "def count(_), do: broken()");
    let second = marked("test/cart_test.exs", "test \"counts\", do: :ok");
    let story = ask_without_tools("Add count/1.", &[&first, &second]).await;
    assert_eq!(story.run, ["write_file", "write_file", "verify"]);
    assert_eq!((story.end, story.asked), (TurnEnd::Completed, 2));
}

#[tokio::test(start_paused = true)]
async fn without_tools_the_named_function_needs_no_path() {
    let answer = "```elixir\ndef total(items) do\n  abs(Enum.sum(items))\nend\n```";
    let story = ask_without_tools("Make Cart.total/1 positive.", &[answer]).await;
    assert_eq!(story.run, ["write_file"]);
}

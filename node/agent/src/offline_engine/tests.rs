//! Given these results of the turn, the engine's next move is …

mod created_tests;
mod large_answers;

use super::*;
use aiex_context::{Config, ManifestEntry};
use aiex_session::{Message, Operation, Refactoring, Role};
use serde_json::json;

const CART: &str = r#"defmodule Shop.Cart do
  @moduledoc "A cart."

  @doc """
  Adds.

      iex> Shop.Cart.add(1, 2)
      3
  """
  @spec add(integer(), integer()) :: integer()
  def add(a, b), do: a + b

  def twice(n), do: add(n, n)
end
"#;

/// An engine over one project, and the transcript of a turn that grows call by call.
struct Turn {
    engine: AnalysisEngine,
    request: ModelRequest,
    _dir: tempfile::TempDir,
}

impl Turn {
    fn of(task: Task) -> Self {
        Self::beside(task, &[])
    }

    /// The same with further files in the project.
    fn beside(task: Task, more: &[(&'static str, &'static str)]) -> Self {
        let dir = tempfile::tempdir().unwrap();
        let store = WorkspaceStore::open(Config {
            dir: dir.path().to_owned(),
            ..Config::default()
        })
        .unwrap();
        let mut files = vec![
            ("lib/shop/cart.ex", CART),
            (
                "mix.exs",
                "defmodule Shop.MixProject do\n  defp deps, do: [{:till, path: \"../till\"}]\nend\n",
            ),
        ];
        files.extend(more);
        files.sort_unstable();
        let manifest: Vec<ManifestEntry> = files
            .iter()
            .map(|(path, text)| ManifestEntry {
                path: (*path).to_owned(),
                hash: *blake3::hash(text.as_bytes()).as_bytes(),
                size_bytes: text.len() as u64,
            })
            .collect();
        for (entry, (_, text)) in manifest.iter().zip(files) {
            store.put(&entry.hash, text.as_bytes()).unwrap();
        }
        let synced = store.sync("shop", &manifest).unwrap();
        let request = ModelRequest {
            wants_long_cache: false,
            model: OFFLINE.to_owned(),
            system: String::new(),
            messages: vec![Message {
                role: Role::User,
                content: vec![ContentBlock::Text {
                    text: task.instruction(),
                }],
            }],
            tools: Vec::new(),
            output_tokens_max: 1,
            temperature: None,
            call_id: "c".to_owned(),
            task,
            workspace_id: synced.workspace_id,
            payer: aiex_llm::Payer::default(),
            prompt_tokens: 0,
        };
        Self {
            engine: AnalysisEngine::new(Arc::new(store)),
            request,
            _dir: dir,
        }
    }

    fn reply(&self) -> Reply {
        let reply = self.engine.reply(&self.request).unwrap();
        let again = self.engine.reply(&self.request).unwrap();
        assert_eq!(reply, again, "the engine is not a function of the request");
        reply
    }

    /// The one call of the next reply.
    fn call(&self) -> (String, Value) {
        let calls: Vec<(String, Value)> = self
            .reply()
            .content
            .into_iter()
            .filter_map(|block| match block {
                ContentBlock::ToolUse {
                    name, arguments, ..
                } => Some((name, serde_json::from_str(&arguments).unwrap())),
                _ => None,
            })
            .collect();
        assert_eq!(calls.len(), 1, "{calls:?}");
        calls.into_iter().next().unwrap()
    }

    /// The text of a reply that asks for nothing.
    fn answer(&self) -> String {
        let reply = self.reply();
        assert_eq!(reply.stop, StopReason::EndTurn, "{:?}", reply.content);
        let texts = reply.content.into_iter().map(|block| match block {
            ContentBlock::Text { text } => text,
            other => panic!("{other:?}"),
        });
        texts.collect()
    }

    fn refusal(&self) -> Error {
        self.engine.reply(&self.request).unwrap_err()
    }

    /// Answers the call the engine makes next.
    fn answered(mut self, output: &str, is_error: bool) -> Self {
        let (name, arguments) = self.call();
        let id = format!("use-{}", self.request.messages.len());
        let message = |role, block| Message {
            role,
            content: vec![block],
        };
        let asked = ContentBlock::ToolUse {
            id: id.clone(),
            name,
            arguments: arguments.to_string(),
        };
        let result = ContentBlock::ToolResult {
            failed_step: output
                .lines()
                .filter_map(|it| it.split_once(" failed"))
                .map(|it| it.0.to_owned())
                .find(|it| !it.contains(' ')),
            id,
            output: output.to_owned(),
            is_error,
        };
        self.request.messages.push(message(Role::Assistant, asked));
        self.request.messages.push(message(Role::User, result));
        self
    }
}

fn create_module() -> Turn {
    Turn::of(Task::CreateModule {
        name: "Shop.Order".to_owned(),
        kind: "struct".to_owned(),
        description: String::new(),
        fields: Vec::new(),
        dry_run: false,
    })
}

#[test]
fn a_module_is_written_with_its_test_in_one_call() {
    let turn = create_module();
    let (tool, arguments) = turn.call();
    assert_eq!(tool, "edit_files");
    let paths: Vec<&str> = arguments["files"]
        .as_array()
        .unwrap()
        .iter()
        .map(|file| file["path"].as_str().unwrap())
        .collect();
    assert_eq!(paths, ["lib/shop/order.ex", "test/shop/order_test.exs"]);
    let turn = turn.answered("written\ncompile passed", false);
    assert!(turn.answer().contains("Created `Shop.Order`"));
}

#[test]
fn what_fails_its_verification_is_put_back() {
    let turn = create_module().answered("written\ncompile failed: undefined function", false);
    let (tool, arguments) = turn.call();
    assert_eq!(tool, "edit_files");
    let back = json!([
        { "path": "lib/shop/order.ex", "delete": true },
        { "path": "test/shop/order_test.exs", "delete": true },
    ]);
    assert_eq!(
        (&arguments["files"], &arguments["verify"]),
        (&back, &json!(false))
    );
    assert!(
        turn.answered("deleted", false)
            .answer()
            .contains("Nothing was changed")
    );
}

#[test]
fn an_executor_that_puts_files_back_is_believed() {
    for (output, is_error, expected) in [
        (
            "put back: the verification failed at compile: lib/a.ex:2: no\ncompile failed: no\n",
            true,
            "Nothing was changed: the verification failed at compile: lib/a.ex:2: no\nEvery file is as it was.\n",
        ),
        (
            "not put back: lib/a.ex was changed by someone else\ncompile failed: no\n",
            false,
            "The change failed verification, and its files could not be restored automatically: lib/a.ex was changed by someone else\nRun `aiex undo` to restore them.\n",
        ),
    ] {
        for turn in [create_module(), rename(false)] {
            let answered = turn.answered(output, is_error);
            let answer = answered.answer();
            assert!(answer.starts_with(expected), "{answer}");
        }
    }
}

#[test]
fn what_cannot_be_put_back_is_not_hidden() {
    let turn = create_module()
        .answered("written\ntests failed: 1 failure", false)
        .answered("lib/shop/order.ex changed since", true);
    let answer = turn.answer();
    assert!(
        answer.contains("changed since") && answer.contains("aiex undo"),
        "{answer}"
    );
}

fn rename(dry_run: bool) -> Turn {
    Turn::of(Task::RenameFunction {
        target: "Shop.Cart.add/2".to_owned(),
        new_name: "plus".to_owned(),
        dry_run,
    })
}

#[test]
fn a_rename_is_one_guarded_call_and_a_dry_run_none() {
    let (tool, arguments) = rename(false).call();
    assert_eq!(tool, "edit_files");
    let file = &arguments["files"][0];
    assert_eq!(file["path"], "lib/shop/cart.ex");
    assert_eq!(
        file["expected_hash"],
        json!(blake3::hash(CART.as_bytes()).to_hex().to_string())
    );
    assert_eq!(
        arguments["claim"],
        json!(["-def Shop.Cart.add/2", "+def Shop.Cart.plus/2"])
    );
    assert_eq!(arguments["put_back"], true);
    let done = rename(false).answered("compile passed", false).answer();
    assert!(
        done.contains("Done: rename Shop.Cart.add/2 to plus"),
        "{done}"
    );
    let unchecked = rename(false)
        .answered("compile skipped: it failed before", false)
        .answer();
    assert!(
        unchecked.starts_with("Changed: ") && unchecked.contains("no test ran"),
        "{unchecked}"
    );
    let preview = rename(true).answer();
    assert!(preview.contains("+  def plus(a, b)"), "{preview}");
    assert!(preview.contains("were not searched for"), "{preview}");
}

#[test]
fn a_short_name_is_not_guessed_where_a_hidden_file_may_define_it() {
    let closed = r#"{"rules": [{"paths": ["lib/cart.ex"], "except": [], "explanation": "denied"}], "named": ["lib/cart.ex"], "count": 1, "has_sources": true}"#;
    let explain = |target: &str, more: &[_]| {
        let target = target.to_owned();
        Turn::beside(Task::Explain { target }, more)
    };
    let hidden = [(aiex_contract::CLOSED_FILES_PATH, closed)];
    for target in ["Cart", "Cart.add/2"] {
        assert!(explain(target, &[]).answer().contains("Shop.Cart"));
        let refusal = explain(target, &hidden).refusal();
        assert!(refusal.message.contains("may mean Shop.Cart"), "{refusal}");
    }
    assert!(explain("Shop.Cart.add", &hidden).answer().contains("Adds."));
}

#[test]
fn a_refused_rename_ends_the_turn_with_the_reason() {
    let refusal = rename(false)
        .answered("lib/shop/cart.ex changed after it was read", true)
        .refusal();
    assert!(refusal.message.contains("nothing was changed"), "{refusal}");
}

#[test]
fn an_unused_variable_that_a_macro_reads_keeps_its_name() {
    let task = Task::Refactor {
        operation: Operation::Refactoring(Refactoring::UnderscoreUnused),
        target: "lib/shop/shown.ex".to_owned(),
        name: String::new(),
        mentions: false,
        dry_run: false,
    };
    let shown = "defmodule Shop.Shown do\n  def f(a, b), do: Shop.Macros.show()\nend\n";
    let turn = Turn::beside(task, &[("lib/shop/shown.ex", shown)]);
    let written = |turn: &Turn| turn.call().1["files"][0]["edits"][0]["new"].clone();
    assert_eq!(written(&turn), "  def f(_a, _b), do: Shop.Macros.show()\n");
    let turn = turn
        .answered(
            "changed\n+ f(_a, \"a\")\ncompile failed: undefined variable \"b\"",
            false,
        )
        .answered("put back", false);
    assert_eq!(written(&turn), "  def f(_a, b), do: Shop.Macros.show()\n");
    let done = turn.answered("changed\ncompile passed", false).answer();
    assert!(done.contains("kept `b`, which a macro reads"), "{done}");
}

#[test]
fn a_new_file_has_the_line_ends_of_the_one_it_is_made_from() {
    let task = Task::Refactor {
        operation: Operation::Refactoring(Refactoring::SplitModule),
        target: "Shop.Windows.{two/0}".to_owned(),
        name: "Shop.Two".to_owned(),
        mentions: false,
        dry_run: false,
    };
    let windows =
        "defmodule Shop.Windows do\r\n  def one, do: 1\r\n\r\n  def two, do: 2\r\nend\r\n";
    let (_, arguments) = Turn::beside(task, &[("lib/shop/windows.ex", windows)]).call();
    let files = arguments["files"].as_array().unwrap();
    let created = files.iter().find(|file| file["path"] == "lib/shop/two.ex");
    assert_eq!(
        created.unwrap()["content"],
        "defmodule Shop.Two do\r\n  def two, do: 2\r\nend\r\n"
    );
}

#[test]
fn without_a_project_there_is_nothing_to_look_at() {
    let mut turn = rename(false);
    turn.request.workspace_id = String::new();
    assert!(turn.refusal().hint.contains("inside a project"));
    turn.request.workspace_id = "0".repeat(64);
    assert_eq!(turn.refusal().kind, ErrorKind::Offline);
}

#[test]
fn a_name_that_is_not_here_may_be_in_a_project_beside() {
    let target = "Till.open/1".to_owned();
    for task in [
        Task::Explain {
            target: target.clone(),
        },
        Task::CreateTests {
            doctests: false,
            target: "Till".to_owned(),
            dry_run: false,
            proposed: String::new(),
        },
        Task::RenameFunction {
            target,
            new_name: "start".to_owned(),
            dry_run: false,
        },
    ] {
        let hint = Turn::of(task).refusal().hint;
        assert!(hint.contains("`till` (mix.exs:2)"), "{hint}");
    }
}

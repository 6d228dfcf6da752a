//! Random edits of every kind that a VM could remember: its verdict is that of `mix test` with a build from nothing.
//!
//! `AIEX_ROUNDS` and `AIEX_SEED` choose how many and which; `make test-verdicts` runs 500.

use aiex_contract::StepStatus;
use std::process::Command;

use crate::project::Project;
use serde_json::{Value, json};

/// A file with a digit at `@`, and an expression that gives the digit. Without the file it gives 0.
struct Knob {
    name: &'static str,
    path: &'static str,
    text: &'static str,
    expression: &'static str,
    may_be_deleted: bool,
}

const fn knob(
    name: &'static str,
    path: &'static str,
    text: &'static str,
    expression: &'static str,
) -> Knob {
    Knob {
        name,
        path,
        text,
        expression,
        may_be_deleted: false,
    }
}

#[rustfmt::skip]
const KNOBS: [Knob; 13] = [
    knob("Function", "lib/plain.ex", "defmodule Plain do\n  def value, do: @\nend\n", "Reader.function()"),
    knob("Struct", "lib/shape.ex", "defmodule Shape do\n  defstruct size: @\nend\n", "Reader.struct_default()"),
    knob("Field", "lib/row.ex", "defmodule Row do\n  defstruct [:field@]\nend\n", "Reader.struct_field()"),
    knob("Macro", "lib/macros.ex", "defmodule Macros do\n  defmacro value, do: @\nend\n", "Reader.macro()"),
    knob("Attribute", "lib/constant.ex", "defmodule Constant do\n  def value, do: @\nend\n", "Reader.attribute()"),
    knob("Process", "lib/start.ex", "defmodule Start do\n  def value, do: @\nend\n", "Agent.get(Kept, & &1)"),
    knob("Resource", "priv/value.txt", "@", "Reader.resource()"),
    knob("Support", "test/support/helper.ex", "defmodule Helper do\n  def value, do: @\nend\n", "Helper.value()"),
    knob("Setting", "config/config.exs", "import Config\nconfig :demo, built: @\n", "Reader.setting()"),
    knob("Runtime", "config/runtime.exs", "import Config\nconfig :demo, started: @\n", "Application.get_env(:demo, :started)"),
    Knob { may_be_deleted: true, ..knob("Implementation", "lib/sized_atom.ex", "defimpl Sized, for: Atom do\n  def size(_), do: @\nend\n", "Sized.size(:a)") },
    Knob { may_be_deleted: true, ..knob("Foreign", "lib/shape_text.ex", "defimpl String.Chars, for: Row do\n  def to_string(_), do: \"@\"\nend\n", "Reader.text()") },
    Knob { may_be_deleted: true, ..knob("Optional", "lib/optional.ex", "defmodule Optional do\n  def value, do: @\nend\n", "Reader.optional()") },
];

const MIXFILE: &str = r#"defmodule Demo.MixProject do
  use Mix.Project

  def project, do: [app: :demo, version: "0.1.0", elixirc_paths: ["lib", "test/support"]]
  def application, do: [mod: {Boot, []}]
end
"#;

const READER: &str = r#"defprotocol Sized do
  @fallback_to_any true
  def size(term)
end

defimpl Sized, for: Any do
  def size(_), do: 0
end

defmodule Reader do
  require Macros
  @constant Constant.value()
  @external_resource "priv/value.txt"
  @resource File.read!("priv/value.txt")
  @setting Application.compile_env(:demo, :built)

  def function, do: Plain.value()
  def struct_default, do: %Shape{}.size
  def struct_field, do: %Row{} |> Map.from_struct() |> Map.keys() |> hd() |> last_digit()
  def macro, do: Macros.value()
  def attribute, do: @constant
  def resource, do: String.to_integer(@resource)
  def setting, do: @setting
  def text, do: if(String.Chars.impl_for(%Row{}), do: last_digit(struct(Row)), else: 0)
  def optional, do: if(Code.ensure_loaded?(Optional), do: apply(Optional, :value, []), else: 0)
  defp last_digit(term), do: term |> to_string() |> String.last() |> String.to_integer()
end
"#;

impl Knob {
    fn source(&self, value: u64) -> Value {
        match value {
            0 => json!({"path": self.path, "delete": true}),
            _ => json!({"path": self.path, "content": self.text.replace('@', &value.to_string())}),
        }
    }

    fn test(&self, value: u64) -> Value {
        let (name, expression) = (self.name, self.expression);
        json!({
            "path": format!("test/{}_test.exs", name.to_lowercase()),
            "content": format!(
                "defmodule {name}Test do\n  use ExUnit.Case\n\n  test \"value\" do\n    assert {expression} == {value}\n  end\nend\n"
            ),
        })
    }
}

struct Trial {
    project: Project,
    state: u64,
    verdicts: usize,
    failed: usize,
    warm: usize,
}

impl Trial {
    fn new(seed: u64) -> Self {
        let project = Project::bare();
        project.put("mix.exs", MIXFILE);
        project.put("lib/reader.ex", READER);
        let boot = "defmodule Boot do\n  def start(_, _), do: Agent.start_link(&Start.value/0, name: Kept)\nend\n";
        project.put("lib/boot.ex", boot);
        project.put("test/test_helper.exs", "ExUnit.start()\n");
        for file in KNOBS.iter().flat_map(|it| [it.source(1), it.test(1)]) {
            let text = |key: &str| file[key].as_str().unwrap();
            project.put(text("path"), text("content"));
        }
        Self {
            project,
            state: seed,
            verdicts: 0,
            failed: 0,
            warm: 0,
        }
    }

    fn below(&mut self, end: u64) -> u64 {
        let hash = blake3::hash(&self.state.to_le_bytes());
        self.state = u64::from_le_bytes(hash.as_bytes()[..8].try_into().unwrap());
        self.state % end
    }

    /// Writes the files, and holds the verdict against Mix and against what the edit was meant to do.
    fn edit(&mut self, files: &[Value], passes: bool) {
        for file in files {
            self.project.run("read_file", json!({"path": file["path"]}));
        }
        let outcome = self.project.run("edit_files", json!({ "files": files }));
        let verdict = outcome.verdict.as_ref();
        let verdict = verdict.unwrap_or_else(|| panic!("{outcome:?}"));
        let build = tempfile::tempdir().unwrap();
        let fresh = Command::new("mix")
            .arg("test")
            .current_dir(self.project.path(""))
            .env("MIX_BUILD_ROOT", build.path())
            .output()
            .unwrap();
        let told = format!("edit {}: {files:?}\n{outcome:?}\n{fresh:?}", self.verdicts);
        assert_eq!(fresh.status.success(), passes, "{told}");
        assert_eq!(!verdict.has_failed(), passes, "{told}");
        assert!(
            !passes || verdict.steps[3].status == StepStatus::Passed,
            "{told}"
        );
        // a new VM would hide that the old one failed for no reason
        let is_read_anew = |file: &Value| {
            let path = file["path"].as_str().unwrap();
            path.starts_with("lib/") || path.starts_with("test/")
        };
        let stays = passes && self.verdicts > 0 && files.iter().all(is_read_anew);
        assert_eq!(verdict.warm, stays, "{told}");
        self.verdicts += 1;
        self.failed += usize::from(!passes);
        self.warm += usize::from(verdict.warm);
    }
}

#[test]
fn the_resident_vm_and_a_fresh_mix_agree_on_every_elixir() {
    let edits = aiex_soak::rounds(3);
    let mut trial = Trial::new(aiex_soak::seed(1));
    println!("AIEX_SEED={}", trial.state);
    let mut values = [1; KNOBS.len()];
    while (trial.verdicts as u64) < edits {
        let place = usize::try_from(trial.below(KNOBS.len() as u64)).unwrap();
        let (knob, old) = (&KNOBS[place], values[place]);
        let mut new = (old + trial.below(8)) % 9 + 1;
        if knob.may_be_deleted && old != 0 && trial.below(2) == 0 {
            new = 0;
        }
        values[place] = new;
        match trial.below(5) {
            0 => {
                trial.edit(&[knob.source(new)], false);
                trial.edit(&[knob.test(new)], true);
            }
            1 => {
                trial.edit(&[knob.source(new)], false);
                trial.edit(&[knob.source(old)], true);
                values[place] = old;
            }
            _ => trial.edit(&[knob.source(new), knob.test(new)], true),
        }
    }
    let Trial {
        verdicts,
        failed,
        warm,
        ..
    } = trial;
    println!("{verdicts} verdicts agree: {failed} failed, {warm} passed in a VM that had stayed");
}

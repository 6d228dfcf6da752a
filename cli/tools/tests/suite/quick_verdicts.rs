//! What a warm VM compiles again. Each module here notes its compilation in the file `runs`.

use crate::project::Project;
use crate::test_map::watched_change;

const LIB: &str = "lib/rates.ex";
const RATES: &str = "defmodule Rates do
defstruct size: :size1
def body, do: :body1
def early, do: inner()
defp inner, do: :early1
defmacro word, do: :word1
# more
end
";
const NOTE: &str = r#"defmodule Note do
defmacro __using__(name), do: File.write!("runs", name <> " ", [:append])
end
"#;
const USER: &str = r#"defmodule User do
use Note, "mix"
@early Rates.early()
def all, do: [@early, %Rates{}.size]
end
"#;
const TEST: &str = r#"defmodule RatesTest do
use ExUnit.Case, async: true
use Note, "test"
require Rates
test "all", do: assert([Rates.body(), Rates.word() | User.all()] == ~w(body1 word1 early1 size1)a)
end
"#;

/// Gives whether the verdict failed, and what was compiled.
fn save(project: &Project, path: &str, old: &str, new: &str) -> (bool, String) {
    let (verdict, compiled) = watched_change(project, path, old, new);
    assert!(verdict.warm || old.is_empty(), "{new}: {verdict:?}");
    (verdict.has_failed(), compiled)
}

#[test]
fn only_what_can_have_seen_an_edit_is_compiled() {
    let project = crate::test_map::shop(None, &[]);
    let test = "test/rates_test.exs";
    for (path, text) in [
        (LIB, RATES),
        ("lib/note.ex", NOTE),
        ("lib/user.ex", USER),
        (test, TEST),
    ] {
        project.put(path, text);
    }
    assert_eq!(
        save(&project, LIB, "", "# new\n"),
        (false, "mix test".into())
    );
    for (path, old, new, fails, compiled) in [
        (LIB, ":body1", ":body2", true, ""),
        (LIB, ":body2", "missing()", true, ""),
        (LIB, "missing()", "hd([:body1])", false, ""),
        (LIB, "early1", "early2", true, "mix"),
        (LIB, "early2", "early1", false, "mix"),
        (LIB, "word1", "word2", true, "mix test"),
        (LIB, "word2", "word1", false, "mix"),
        (LIB, "size1", "size2", true, "mix test"),
        (LIB, "size2", "size1", false, "mix"),
        (
            test,
            "require Rates",
            "require Rates\nDate.utc_today()",
            false,
            "test",
        ),
        (LIB, ":body1", ":body3", true, "test"),
    ] {
        assert_eq!(
            save(&project, path, old, new),
            (fails, compiled.into()),
            "{new}"
        );
    }
}

#[test]
fn an_umbrella_compiles_only_the_edited_file_too() {
    let project = Project::bare();
    let mix = |name, options| {
        format!(
            "defmodule {name} do\nuse Mix.Project\ndef project, do: [version: \"1.0.0\", {options}]\nend\n"
        )
    };
    project.put(".gitignore", "/runs\n");
    project.put("mix.exs", &mix("All", r#"apps_path: "apps""#));
    project.put("apps/a/mix.exs", &mix("A", "app: :a"));
    project.put(
        "apps/b/mix.exs",
        &mix("B", "app: :b, deps: [{:a, in_umbrella: true}]"),
    );
    let lib = "apps/a/lib/rates.ex";
    project.put(lib, RATES);
    project.put("apps/b/lib/note.ex", &NOTE.replace("runs", "../../runs"));
    project.put("apps/b/lib/user.ex", USER);
    project.put("apps/b/test/rates_test.exs", TEST);
    project.put("apps/b/test/test_helper.exs", "ExUnit.start()");
    assert_eq!(
        save(&project, lib, "", "# new\n"),
        (false, "mix test".into())
    );
    assert_eq!(
        save(&project, lib, ":body1", ":body2"),
        (true, String::new())
    );
    assert_eq!(
        save(&project, lib, ":body2", "hd([:body1])"),
        (false, String::new())
    );
    assert_eq!(
        save(&project, lib, "early1", "early2"),
        (true, "mix".into())
    );
}

//! The steps of a verdict, and what they share: how a step is made and described, and how sources are recognised.

pub(crate) mod checks;
pub(crate) mod closed_sources;
pub(crate) mod compile;
pub(crate) mod format;
pub(crate) mod migrations;
pub(crate) mod old_names;
pub(crate) mod parse;
pub(crate) mod test_changes;
pub(crate) mod tests;

use aiex_contract::{Obstacle, StepStatus, UNCHECKED, Verdict, VerdictStep};
use aiex_sandbox::output_sanitizing::clip;

/// Longest detail of one step, in bytes.
pub const DETAIL_BYTES_MAX: usize = 4_000;
/// Directories of a Mix project whose files its code or its tests may read.
const READ_BY_CODE: [&str; 6] = ["lib/", "config/", "test/", "priv/", "src/", "c_src/"];
/// What the compilers say of a source file that is wrong in itself, on any machine.
const SOURCE_ERRORS: [&str; 7] = [
    "(CompileError)",
    "(SyntaxError)",
    "(TokenMissingError)",
    "(MismatchedDelimiterError)",
    "(EEx.SyntaxError)",
    ".ParseError)",
    "syntax error before",
];

/// The four steps, in order.
pub const STEPS: [&str; 4] = ["parse", "format", "compile", "tests"];

pub fn step(
    name: &str,
    status: StepStatus,
    detail: impl Into<String>,
    duration_ms: u64,
) -> VerdictStep {
    VerdictStep {
        name: name.to_owned(),
        status,
        detail: clip(detail.into(), DETAIL_BYTES_MAX),
        duration_ms,
        obstacle: None,
        tests: None,
    }
}

/// A step that should have run and could not.
pub fn unchecked_step(name: &str, obstacle: Obstacle) -> VerdictStep {
    VerdictStep {
        detail: obstacle.cause.clone(),
        obstacle: Some(obstacle),
        ..step(name, StepStatus::Skipped, "", 0)
    }
}

/// Ends the climb before its next step.
pub fn stop_at(steps: &mut Vec<VerdictStep>, obstacle: Obstacle) {
    for name in STEPS.iter().skip(steps.len()) {
        steps.push(unchecked_step(name, obstacle.clone()));
    }
}

/// Marks every step from `from` on as skipped for one reason.
pub fn skip_rest(steps: &mut Vec<VerdictStep>, reason: &str) {
    for name in STEPS.iter().skip(steps.len()) {
        steps.push(step(name, StepStatus::Skipped, reason, 0));
    }
}

/// Says whether a path is Elixir source.
pub fn is_elixir(path: &str) -> bool {
    path.ends_with(".ex") || path.ends_with(".exs")
}

/// Says whether a change of the path can change what the project compiles to.
pub fn is_compiled(path: &str) -> bool {
    is_elixir(path)
        || [".eex", ".heex", ".leex", ".erl", ".hrl", "mix.lock"]
            .iter()
            .any(|end| path.ends_with(end))
}

/// Says whether a change of the path, relative to its Mix project, can change what the tests find.
pub fn is_checked(path: &str) -> bool {
    let is_read = READ_BY_CODE.iter().any(|it| path.starts_with(it));
    is_compiled(path) || (is_read && !path.starts_with("priv/static/"))
}

/// The directories of the Mix projects among some files. Those in a project's fixtures and examples are no part of its suite.
pub fn suite_projects<'f>(files: impl Iterator<Item = &'f str>) -> Vec<String> {
    let mut projects = Vec::new();
    for file in files {
        if file == "mix.exs" {
            return vec![".".to_owned()];
        }
        projects.extend(file.strip_suffix("/mix.exs").map(str::to_owned));
    }
    projects
}

/// Says whether the output of Mix has an error in a source file.
pub fn is_source_error(output: &str) -> bool {
    SOURCE_ERRORS.iter().any(|said| output.contains(said))
}

/// Compares two runs that failed before a test did, without the numbers of lines, ports and processes.
pub fn is_same_failure(one: &str, other: &str) -> bool {
    let words =
        |output| telling_line(output).map(|it| it.replace(|c: char| c.is_ascii_digit(), ""));
    words(one) == words(other)
}

/// The names that `defmodule`, `defprotocol` and `defimpl` give in a text, as written.
pub fn module_names(text: &str) -> Vec<String> {
    let mut names: Vec<String> = text
        .lines()
        .filter_map(|line| {
            let line = line.trim_start();
            let rest = line
                .strip_prefix("defmodule ")
                .or_else(|| line.strip_prefix("defprotocol "))?;
            let name: String = rest
                .trim_start()
                .chars()
                .take_while(|c| c.is_alphanumeric() || matches!(c, '_' | '.'))
                .collect();
            name.starts_with(char::is_uppercase)
                .then(|| name.trim_end_matches('.').to_owned())
        })
        .collect();
    names.sort();
    names.dedup();
    names
}

/// Says whether a text names a module, and not one that only begins or ends like it.
pub fn mentions(text: &str, module: &str) -> bool {
    let several = module.rsplit_once('.').is_some_and(|(parent, name)| {
        // alias Shop.{Cart, Price}
        text.split(&format!("{parent}.{{"))
            .skip(1)
            .filter_map(|rest| rest.split('}').next())
            .any(|names| names.split(',').any(|it| it.trim() == name))
    });
    several || names(text, module)
}

fn names(text: &str, module: &str) -> bool {
    text.match_indices(module).any(|(at, _)| {
        let before = text[..at].chars().next_back();
        let mut after = text[at + module.len()..].chars();
        let next = after.next();
        let joined = |c: char| c.is_alphanumeric() || c == '_';
        let nested = next == Some('.') && after.next().is_some_and(char::is_uppercase);
        !before.is_some_and(|c| joined(c) || c == '.') && !next.is_some_and(joined) && !nested
    })
}

/// Where the tests of a source file stand by convention: `lib/a/b.ex` → `test/a/b_test.exs`.
pub fn mirrored_test(path: &str) -> Option<String> {
    let (head, rest) = match path.strip_prefix("lib/") {
        Some(rest) => ("", rest),
        None => path.split_once("/lib/")?,
    };
    let stem = rest.strip_suffix(".ex")?;
    let slash = if head.is_empty() { "" } else { "/" };
    Some(format!("{head}{slash}test/{stem}_test.exs"))
}

/// Why a change did not verify, in one line; `None` when it did.
pub fn failure(verdict: &Verdict) -> Option<String> {
    let step = verdict.failed_step()?;
    let told = telling_line(&step.detail).map_or_else(String::new, |line| format!(": {line}"));
    Some(format!("the verification failed at {}{told}", step.name))
}

/// The line of a longer text that says most: the first failed test, the first error, or the first that is no heading.
/// One that ends in a colon goes on in the next.
pub fn telling_line(detail: &str) -> Option<String> {
    let lines = || {
        detail
            .lines()
            .map(str::trim)
            .filter(|line| !line.is_empty())
    };
    let is_failed_test = |line: &str| {
        let number = line.split_once(") ").map(|(number, _)| number);
        number.is_some_and(|number| number.parse::<u32>().is_ok())
    };
    let is_error = |line: &str| line.starts_with("** (") || line.starts_with("error: ");
    let is_heading = |line: &str| {
        let begins = ["exit ", "ended by ", "stopped at ", "Compiling ", "==> "];
        line.ends_with(':') || begins.iter().any(|begin| line.starts_with(begin))
    };
    let place = lines()
        .position(is_failed_test)
        .or_else(|| lines().position(is_error))
        .or_else(|| lines().position(|line| !is_heading(line)))?;
    let count = 1 + usize::from(lines().nth(place)?.ends_with(':'));
    Some(Vec::from_iter(lines().skip(place).take(count)).join(" "))
}

/// One line per step, for people and models.
pub fn describe(verdict: &Verdict) -> String {
    let line = |step: &VerdictStep| {
        let detail = match step.detail.trim_end() {
            "" => String::new(),
            line if !line.contains('\n') => format!(": {line}"),
            lines => format!(":\n  {}", lines.replace('\n', "\n  ")),
        };
        if step.has_only_old_failures() {
            return format!(
                "{} have {}{detail}\n",
                step.name,
                aiex_contract::NO_NEW_FAILURES
            );
        }
        format!("{} {}{detail}\n", step.name, step.status)
    };
    let mut text: String = verdict.steps_causes_first().into_iter().map(line).collect();
    if let Some(Obstacle { cause, remedy }) = verdict.obstacle() {
        text += &format!(
            "{UNCHECKED}{cause}\nThe cause is this machine, not the code. To fix it: {remedy}\n"
        );
    }
    text
}

#[cfg(test)]
mod text_tests {
    use super::*;

    #[test]
    fn finds_modules_and_mentions() {
        assert_eq!(
            module_names(
                "defmodule A.B do\n  defmodule C, do: nil\nend\n# defmodule X\ndefprotocol P do"
            ),
            ["A.B", "C", "P"]
        );
        for (text, expected) in [
            ("A.B.run(1)", true),
            ("alias A.B", true),
            ("A.B.C.run()", false),
            ("X.A.B.run()", false),
            ("A.Bee", false),
            ("%A.B{}", true),
            ("alias A.{X, B}", true),
            ("alias A.{X, Bee}", false),
        ] {
            assert_eq!(mentions(text, "A.B"), expected, "{text}");
        }
    }

    #[test]
    fn a_failure_is_told_by_the_line_that_says_most() {
        let told = |name: &str, detail: &str| {
            let steps = vec![
                step("parse", StepStatus::Passed, "", 0),
                step(name, StepStatus::Failed, detail, 0),
            ];
            failure(&Verdict { steps, warm: false }).unwrap()
        };
        for (name, detail, expected) in [
            (
                "compile",
                "exit 1 after 9 ms\nCompiling 2 files (.ex)\n== Compilation error in file lib/a.ex ==\n** (CompileError) lib/a.ex:2: undefined function d/0\n",
                "compile: ** (CompileError) lib/a.ex:2: undefined function d/0",
            ),
            (
                "compile",
                "the change leaves calls that fail when they run:\nlib/a.ex:2: A.b/0 is undefined",
                "compile: lib/a.ex:2: A.b/0 is undefined",
            ),
            (
                "tests",
                "exit 2 after 9 ms (1 files)\n\n  1) test adds (CartTest)\n     ** (RuntimeError) no\n",
                "tests: 1) test adds (CartTest)",
            ),
            (
                "format",
                "lib/a.ex is not formatted",
                "format: lib/a.ex is not formatted",
            ),
            ("tests", "exit 2 after 9 ms", "tests"),
        ] {
            assert_eq!(
                told(name, detail),
                format!("the verification failed at {expected}")
            );
        }
        assert_eq!(
            failure(&Verdict {
                steps: vec![step("parse", StepStatus::Skipped, "no", 0)],
                warm: false,
            }),
            None
        );
    }

    #[test]
    fn mirrors_paths() {
        assert_eq!(
            mirrored_test("lib/a/b.ex").as_deref(),
            Some("test/a/b_test.exs")
        );
        assert_eq!(
            mirrored_test("apps/web/lib/a.ex").as_deref(),
            Some("apps/web/test/a_test.exs")
        );
        assert_eq!(mirrored_test("config/config.exs"), None);
    }
}

//! The text that a file gets when a model writes it into its answer: whole, with a garbled line, or only in part.

use super::garbled_lines::without_broken_change;
use super::lost_arity::{lost_arity, made_private};
use crate::names_in_text::mentions;
use crate::small_model::removed_names::removed_names;
use crate::small_model::request_intent::removals;
use aiex_analysis::{FunctionKind, SyntaxError, merge_definitions, syntax_errors};

/// What stands where a model leaves code out.
const ELIDED: [&str; 4] = ["# ...", "# …", "# existing", "# rest of"];

/// A file that a model wrote, and what it is held against.
pub(super) struct Rewrite<'a> {
    pub(super) path: &'a str,
    /// Its present text; `None` for a new file.
    pub(super) there: Option<&'a str>,
    /// The person's words.
    pub(super) request: &'a str,
    /// Whether some of its definitions may stand for the whole.
    pub(super) may_merge: bool,
    /// The model saw only a part of the file, so its code cannot replace the whole.
    pub(super) must_merge: bool,
}

impl Rewrite<'_> {
    /// Gives the file's new text, or why `code` cannot be that. No function, test, route or field is lost unless the request says so.
    pub(super) fn text(&self, code: String) -> Result<String, String> {
        let text = self.whole_text(code)?;
        let there = self.there.filter(|_| is_elixir(self.path));
        match there.and_then(|there| made_private(there, &text, self.request)) {
            Some(function) => Err(format!(
                "would make `{function}` private, though the request does not name it for that"
            )),
            None => Ok(text),
        }
    }

    fn whole_text(&self, mut code: String) -> Result<String, String> {
        let elides = |code: &str| {
            let is_new = |mark: &&str| {
                code.matches(mark).count() > self.there.unwrap_or_default().matches(mark).count()
            };
            ELIDED.iter().any(is_new)
        };
        let partial = || "is not there as a whole".to_owned();
        if is_elixir(self.path)
            && let Some(error) = syntax_errors(&code).first()
        {
            let mended = with_last_end(&code).or_else(|| without_broken_change(self.there?, &code));
            code = mended.ok_or_else(|| unparsed(&code, error))?;
        }
        let Some(there) = self.there.filter(|_| is_elixir(self.path)) else {
            return if elides(&code) {
                Err(partial())
            } else {
                Ok(code)
            };
        };
        let (removals, removed) = (removals(self.request), removed_names(self.request));
        let is_lost = |&(keyword, name): &(&str, &str)| {
            let may_go = match keyword {
                "defmodule" if !code.contains("defmodule ") => false,
                // the compiler tells when it is still called
                "defp" | "defmacrop" => !removals.is_empty(),
                // their names are sentences
                "test" | "describe" | "property" => mentions(&removals, name),
                _ => mentions(&removed, name),
            };
            !may_go && definitions(&code).all(|(_, kept)| kept != name)
        };
        let kept = Vec::from_iter(declarations(&code));
        let dropped =
            declarations(there).find(|it| !kept.contains(it) && !mentions(&removed, it.1));
        // a merge would take only its functions
        if let Some((keyword, name)) = dropped.filter(|_| !kept.is_empty() && !self.must_merge) {
            return Err(format!("would lose `{keyword} {name}`"));
        }
        let lost = definitions(there).find(is_lost).or(dropped);
        let lost = lost
            .map(|(keyword, name)| format!("{keyword} {name}"))
            .or_else(|| lost_arity(there, &code, self.request));
        let reason = match lost {
            _ if self.must_merge => {
                "needs each function in valid Elixir, with all of its clauses".to_owned()
            }
            Some(lost) => format!("would lose `{lost}`"),
            None if elides(&code) => partial(),
            None => return Ok(code),
        };
        // a merge would bring back what is to go
        let merged = merge_definitions(there, &code).filter(|_| removals.is_empty());
        merged
            .filter(|merged| self.may_merge && !elides(merged))
            .ok_or(reason)
    }
}

/// A module that lacks nothing but its own `end`, with it.
fn with_last_end(code: &str) -> Option<String> {
    let code = code.trim_end();
    let closed = format!("{code}\nend\n");
    let is_open = code.starts_with("defmodule ") && !code.ends_with("\nend");
    (is_open && syntax_errors(&closed).is_empty()).then_some(closed)
}

/// Quotes the line: a model cannot count to it.
fn unparsed(code: &str, error: &SyntaxError) -> String {
    let line = code
        .lines()
        .nth((error.line as usize).saturating_sub(1))
        .map(str::trim);
    let quoted = line.map_or_else(String::new, |line| format!(" in `{line:.120}`"));
    format!(
        "cannot be parsed: line {}, {}{quoted}",
        error.line, error.message
    )
}

pub(super) fn is_elixir(path: &str) -> bool {
    path.ends_with(".ex") || path.ends_with(".exs")
}

/// Keyword and name of the modules, functions and tests of a text. A struct is named by its keyword.
pub(super) fn definitions(text: &str) -> impl Iterator<Item = (&str, &str)> {
    text.lines().filter_map(|line| {
        let (keyword, rest) = line.trim().split_once(' ')?;
        let name = match keyword {
            "test" | "describe" | "property" => rest.strip_prefix('"')?.split('"').next()?,
            "defstruct" | "defexception" => keyword,
            _ if ["defmodule", "defimpl", "defprotocol"].contains(&keyword)
                || FunctionKind::from_keyword(keyword).is_some() =>
            {
                rest.split(['(', ',', ' ']).next()?
            }
            _ => return None,
        };
        Some((keyword, name))
    })
}

/// Keyword and name of the routes, plugs, fields and attributes of a text.
fn declarations(text: &str) -> impl Iterator<Item = (&str, &str)> {
    const KEYWORDS: &str = "get post put patch delete live resources forward plug pipeline field belongs_to has_one has_many many_to_many embeds_one embeds_many attribute attr slot";
    text.lines().filter_map(|line| {
        let (keyword, rest) = line.trim().split_once([' ', '('])?;
        let is_named = rest.starts_with([':', '"']) || rest.starts_with(char::is_uppercase);
        let name = rest.split([',', ' ', ')']).next()?.trim_matches([':', '"']);
        (is_named && KEYWORDS.split(' ').any(|it| it == keyword)).then_some((keyword, name))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    const THERE: &str = "defmodule A do\n  def a(x), do: x\n\n  def b(x), do: x\nend\n";

    fn text(request: &str, may_merge: bool, code: &str) -> Result<String, String> {
        Rewrite {
            path: "lib/a.ex",
            there: Some(THERE),
            request,
            may_merge,
            must_merge: false,
        }
        .text(code.to_owned())
    }

    #[test]
    fn a_function_goes_only_when_the_request_says_so() {
        let renamed = THERE.replace("def b", "def bc");
        for request in ["Rename A.b/1 to c/1.", "Please remove the function `b`"] {
            assert_eq!(text(request, false, &renamed).as_ref(), Ok(&renamed));
        }
        for request in [
            "Add c/1 beside b/1.",
            "Add c/1. Do not remove b/1.",
            "Remove a/1 but keep b/1",
            "Remove the rounding from b/1",
        ] {
            assert_eq!(
                text(request, false, &renamed).unwrap_err(),
                "would lose `def b`"
            );
        }
    }

    #[test]
    fn a_function_becomes_private_only_when_the_request_says_so() {
        let private = THERE.replace("def b", "defp b");
        assert_eq!(
            text("Make b/1 private", false, &private).as_ref(),
            Ok(&private)
        );
        for may_merge in [false, true] {
            assert_eq!(
                text("Fix a/1", may_merge, &private).unwrap_err(),
                "would make `def b/1` private, though the request does not name it for that"
            );
        }
    }

    #[test]
    fn an_arity_that_the_answer_leaves_out_is_merged_back_or_missed() {
        let there = THERE.replace("b(x)", "a(x, _)");
        let text = |may_merge| {
            let rewrite = Rewrite {
                path: "lib/a.ex",
                there: Some(&there),
                request: "Fix a/1",
                may_merge,
                must_merge: false,
            };
            rewrite.text("defmodule A do\n  def a(x), do: 1\nend\n".to_owned())
        };
        assert_eq!(text(true), Ok(there.replacen("do: x", "do: 1", 1)));
        assert_eq!(text(false).unwrap_err(), "would lose `def a/2`");
    }

    #[test]
    fn a_merge_never_undoes_a_removal() {
        let empty = "defmodule A do\nend\n";
        assert_eq!(
            text("Remove a/1 and b/1", true, empty).as_deref(),
            Ok(empty)
        );
        assert_eq!(
            text("Remove a/1", true, empty).unwrap_err(),
            "would lose `def b`"
        );
        assert!(text("Rename A to B", true, &THERE.replace('A', "B")).is_ok());
    }

    #[test]
    fn a_part_is_merged_unless_a_function_itself_has_a_gap() {
        let merged = text(
            "Fix b/1",
            true,
            "defmodule A do\n  # ...\n  def b(x), do: 1\nend\n",
        );
        assert_eq!(merged, Ok(THERE.replace("b(x), do: x", "b(x), do: 1")));
        assert!(text("Fix b/1", true, "def b(x) do\n  # ...\n  x\nend\n").is_err());
        assert!(
            text("Fix b/1", true, "def b(x) do\n")
                .unwrap_err()
                .starts_with("cannot be parsed")
        );
    }

    #[test]
    fn a_module_gets_its_last_end_and_other_errors_are_quoted() {
        let changed = THERE.replace("do: x", "do: 1");
        assert_eq!(
            text("Fix it", false, &changed.replace("end\n", "")),
            Ok(changed)
        );
        let told = text("Fix it", false, &THERE.replacen("do: x", "do: x /= 1", 1)).unwrap_err();
        assert!(told.ends_with(" in `def a(x), do: x /= 1`"), "{told}");
    }

    #[test]
    fn other_files_are_taken_as_they_are() {
        for (path, there, code) in [
            ("README.md", Some("# Cart\n"), "# Shop\n"),
            ("config/config.exs", None, "import Config\n"),
        ] {
            let rewrite = Rewrite {
                path,
                there,
                request: "",
                may_merge: true,
                must_merge: false,
            };
            assert_eq!(rewrite.text(code.to_owned()).as_deref(), Ok(code));
        }
    }

    #[test]
    fn a_route_or_a_field_goes_only_when_the_request_says_so() {
        let there = "defmodule A do\n  get \"/cart\", C, :show\n  field(:age, :integer)\n  field :name\nend\n";
        for (line, request, lost) in [
            (1, "Add a route", Some("get /cart")),
            (2, "Add a field", Some("field age")),
            (1, "Remove the route for /cart", None),
            (2, "Remove the field age", None),
            (2, "Remove the default of age", Some("field age")),
        ] {
            let code = there.replace(there.lines().nth(line).unwrap(), "");
            let rewrite = Rewrite {
                path: "lib/a.ex",
                there: Some(there),
                request,
                may_merge: true,
                must_merge: false,
            };
            assert_eq!(
                rewrite.text(code).err(),
                lost.map(|it| format!("would lose `{it}`"))
            );
        }
    }
}

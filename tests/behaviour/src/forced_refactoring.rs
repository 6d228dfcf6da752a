//! Does a refused refactoring all the same, by replacing text, to see whether it would have been right.
//!
//! This is no proof: a program may do what it did with the arguments that it is called with, and something else with others. So what
//! keeps the values is an upper bound of what was refused without need.

use crate::Sources;
use crate::targeted_requests::{Word, call_length, words};
use crate::verdict::replace_word;
use aiex_analysis::refactor::{Refactoring, Request};

/// The changed program; `None` where replacing text cannot do it.
pub(crate) fn force(request: &Request, sources: &Sources) -> Option<Sources> {
    let changed = by_text(request, sources)?;
    (changed != *sources).then_some(changed)
}

fn by_text(request: &Request, sources: &Sources) -> Option<Sources> {
    let name = &request.name;
    match request.operation {
        Refactoring::RenameFunction => {
            let old = request.target.rsplit_once('/')?.0.rsplit('.').next()?;
            let renamed = sources
                .iter()
                .map(|(path, text)| (path.clone(), replace_word(text, old, name)));
            Some(renamed.collect())
        }
        Refactoring::RenameVariable => in_function(request, sources, |function, word| {
            Some(replace_word(function, word.text, name))
        }),
        Refactoring::InlineVariable => in_function(request, sources, |function, word| {
            let line = format!("{}{}{}", word.before, word.text, word.after);
            let value = word.after.strip_prefix(" = ")?.trim_end();
            let (before, after) = function.split_once(&line)?;
            // one line, and the name is not given again
            let opens = ["do", "fn", "->", "(", ","]
                .iter()
                .any(|it| value.ends_with(it));
            let whole = word.before.trim().is_empty() && !opens;
            let again = after.contains(&format!("{} = ", word.text));
            let inlined = replace_word(after, word.text, &format!("({value})"));
            let is_read = inlined != after;
            (whole && !again && is_read)
                .then(|| format!("{before}{}", inlined.trim_start_matches(['\r', '\n'])))
        }),
        Refactoring::ExtractVariable => in_function(request, sources, |function, word| {
            let length = call_length(word)?;
            let value: String = format!("{}{}", word.text, word.after)
                .chars()
                .take(length)
                .collect();
            let line = format!("{}{}{}", word.before, word.text, word.after);
            let start = word.before.len() - word.before.trim_start().len();
            let rest = &word.after[value.len() - word.text.len()..];
            let extracted = format!(
                "{}{name} = {value}\n{}{name}{rest}",
                &word.before[..start],
                word.before
            );
            Some(function.replacen(&line, &extracted, 1))
        }),
        Refactoring::ToPipe => in_function(request, sources, |function, word| {
            let length = call_length(word)?;
            let call: String = format!("{}{}", word.text, word.after)
                .chars()
                .take(length)
                .collect();
            let arguments = &call[word.text.len() + 1..call.len() - 1];
            let (first, others) = split_first(arguments);
            let dotted = word
                .before
                .rfind(|it: char| !(it.is_alphanumeric() || "._@".contains(it)));
            let start = dotted.map_or(0, |at| {
                at + word.before[at..].chars().next().map_or(1, char::len_utf8)
            });
            let (before, module) = word.before.split_at(start);
            let line = format!("{}{}{}", word.before, word.text, word.after);
            let rest = &word.after[call.len() - word.text.len()..];
            let piped = format!(
                "{before}(({first}) |> {module}{}({others})){rest}",
                word.text
            );
            Some(function.replacen(&line, &piped, 1))
        }),
        _ => None,
    }
}

/// Changes the text of the function around the place of the request.
fn in_function(
    request: &Request,
    sources: &Sources,
    change: impl Fn(&str, &Word<'_>) -> Option<String>,
) -> Option<Sources> {
    let mut parts = request.target.split([':', '-']);
    let (path, line, column) = (parts.next()?, parts.next()?, parts.next()?);
    let text = sources.get(path)?;
    let (line, column): (usize, usize) = (line.parse().ok()?, column.parse().ok()?);
    let words = words(path, text);
    let word = words
        .iter()
        .find(|word| word.line == line && word.column == column)?;
    let (start, end) = function_around(text, line - 1)?;
    let changed = change(&text[start..end], word)?;
    let mut forced = sources.clone();
    let text = [&text[..start], &changed, &text[end..]].concat();
    forced.insert(path.to_owned(), text);
    Some(forced)
}

/// The bytes from the `def` above a line, 0-based, to its `end`.
pub(crate) fn function_around(text: &str, line: usize) -> Option<(usize, usize)> {
    let lines: Vec<&str> = text.split_inclusive('\n').collect();
    let indentation = |line: &str| line.len() - line.trim_start().len();
    let first = (0..=line).rev().find(|number| {
        let trimmed = lines[*number].trim_start();
        trimmed.starts_with("def") && !trimmed.starts_with("defmodule")
    })?;
    let opens = lines[first].trim_end().ends_with(" do");
    let end = (first + 1..lines.len()).find(|number| {
        lines[*number].trim_start().starts_with("end")
            && indentation(lines[*number]) == indentation(lines[first])
    });
    let last = if opens { end? } else { first };
    let bytes = |lines: &[&str]| lines.iter().map(|line| line.len()).sum();
    (last >= line).then(|| (bytes(&lines[..first]), bytes(&lines[..=last])))
}

/// The first argument, and the others.
pub(crate) fn split_first(arguments: &str) -> (&str, &str) {
    let mut depth = 0usize;
    for (at, letter) in arguments.char_indices() {
        match letter {
            '(' | '[' | '{' => depth += 1,
            ')' | ']' | '}' => depth = depth.saturating_sub(1),
            ',' if depth == 0 => return (&arguments[..at], arguments[at + 1..].trim_start()),
            _ => {}
        }
    }
    (arguments, "")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_is_replaced_in_the_function_around() {
        const TEXT: &str = "defmodule A do\n  def f(x) do\n    n = g(x, 1)\n    n + n\n  end\n\n  def h(n), do: n\nend\n";
        for (operation, target, name, expected) in [
            (
                Refactoring::RenameVariable,
                "a.ex:3:5",
                "m",
                "    m = g(x, 1)\n    m + m\n",
            ),
            (
                Refactoring::InlineVariable,
                "a.ex:3:5",
                "",
                "  def f(x) do\n    (g(x, 1)) + (g(x, 1))\n",
            ),
            (
                Refactoring::ExtractVariable,
                "a.ex:3:9",
                "m",
                "    m = g(x, 1)\n    n = m\n",
            ),
            (
                Refactoring::ToPipe,
                "a.ex:3:9",
                "",
                "    n = ((x) |> g(1))\n",
            ),
            (
                Refactoring::RenameFunction,
                "A.h/1",
                "i",
                "  def i(n), do: n\n",
            ),
        ] {
            let sources = Sources::from([("a.ex".to_owned(), TEXT.to_owned())]);
            let (target, name) = (target.to_owned(), name.to_owned());
            let request = Request {
                operation,
                target,
                name,
                mentions: false,
            };
            let forced = force(&request, &sources).unwrap();
            assert!(forced["a.ex"].contains(expected), "{}", forced["a.ex"]);
            assert_eq!(
                forced["a.ex"].contains("def h(n), do: n"),
                operation != Refactoring::RenameFunction
            );
        }
    }
}

//! A request to change one named function, for a model without tools: it writes that function alone, because small models
//! garble what they only copy. Where no test will show a mistake, it is asked to reason first.

use crate::prompt_context::item;
use crate::request_intent::{asks_for_change, is_file, orders, removals};
use aiex_analysis::{Chunk, Target, syntax_errors};
use aiex_context::ProjectIndex;
use aiex_session::{Shown, Task};

const VERBS: [&str; 11] = [
    "adapt", "adjust", "change", "correct", "extend", "fix", "improve", "make", "mend", "repair",
    "simplify",
];
/// With one of these, more than the function may have to change.
const WIDENING: [&str; 12] = [
    "argument",
    "caller",
    "callers",
    "calls",
    "create",
    "everywhere",
    "module",
    "parameter",
    "test",
    "tests",
    "update",
    "write",
];
/// Told to be brief, or shown a whole file, a small model copies the file instead of reasoning.
pub(crate) const SYSTEM: &str = "You are an expert Elixir programmer.";
const DECLARATIONS: [&str; 5] = ["alias ", "defstruct ", "import ", "require ", "use "];
/// A longer function is shown like any other code, within the prompt's budget.
const EXCERPT_BYTES_MAX: usize = 2_000;
/// `/think` turns on the reasoning mode of SmolLM3 and Qwen3.
const REASON_FIRST: &str =
    " Reason step by step between <think> and </think>, then give the solution. /think";

/// `Shop.Cart.total/1`, if the task changes that function and nothing else.
pub(crate) fn named(task: &Task) -> Option<&str> {
    let text = task.to_carry_out()?;
    let ordered = orders(text, &VERBS).concat();
    let besides = orders(text, &["add", "create", "update", "write"]).concat();
    let is_wider = ordered
        .iter()
        .chain(&besides)
        .any(|it| WIDENING.contains(&&*plain(it).to_lowercase()))
        || !removals(text).is_empty()
        || text.split_whitespace().map(plain).any(is_file);
    let mut functions = functions_in(text);
    let first = functions.next()?;
    (asks_for_change(text) && !ordered.is_empty() && !is_wider && functions.all(|it| it == first))
        .then_some(first)
}

/// The words of a text that look like `total/1` or `Shop.Cart.total/1`.
pub(crate) fn functions_in(text: &str) -> impl Iterator<Item = &str> {
    text.split_whitespace().map(plain).filter(|word| {
        word.starts_with(char::is_alphabetic)
            && word
                .split_once('/')
                .is_some_and(|(_, arity)| arity.parse::<u8>().is_ok())
    })
}

/// The [`named`] function with its path, if the project has it in a file with one module.
pub(crate) fn located<'i>(task: &Task, index: &'i ProjectIndex) -> Option<(&'i str, &'i Chunk)> {
    let graph = index.graph();
    let Target::Function {
        module,
        name,
        arity,
    } = graph.resolve(named(task)?).ok()?
    else {
        return None;
    };
    let (function, file) = graph.chunk(&graph.function(&module, &name, arity)?.id)?;
    (file.modules.len() == 1).then_some((file.path.as_str(), function))
}

/// All the code that a reasoning model is shown: the function, below the one-line declarations of its module.
pub(crate) fn excerpt(task: &Task, index: &ProjectIndex) -> Option<Shown> {
    reasoning_request(task)?;
    let (path, function) = located(task, index)?;
    let text = index.source(path)?;
    let declarations = text
        .lines()
        .filter_map(|it| it.strip_prefix("  "))
        .filter(|line| {
            DECLARATIONS.iter().any(|it| line.starts_with(it)) && syntax_errors(line).is_empty()
        });
    let parts = function
        .spans
        .iter()
        .filter_map(|it| text.get(it.start_byte as usize..it.end_byte as usize));
    let lines = parts
        .flat_map(str::lines)
        .map(|it| it.strip_prefix("  ").unwrap_or(it));
    let lines = Vec::from_iter(declarations.chain(lines));
    let blocks = Vec::from_iter(lines.iter().map(|it| as_block(it))).join("\n");
    let code = if syntax_errors(&blocks).is_empty() {
        blocks
    } else {
        lines.join("\n")
    };
    (code.len() <= EXCERPT_BYTES_MAX).then(|| {
        item(
            "task",
            path,
            "the function to change",
            format!("```elixir\n{code}\n```"),
        )
    })
}

/// A small model keeps the form of a `do:` clause, which has no room for a second case.
fn as_block(line: &str) -> String {
    match line.split_once(", do: ") {
        Some((head, body)) if line.starts_with("def") => format!("{head} do\n  {body}\nend"),
        _ => line.to_owned(),
    }
}

pub(crate) fn how_to_change(name: &str) -> String {
    format!(
        "Answer with only the new function `{name}`, written with `do` and `end`, in one elixir code block."
    )
}

/// What the system prompt ends with. Reasoning takes several times as long, so not when a test shows the fault.
pub(crate) fn reasoning_request(task: &Task) -> Option<&'static str> {
    named(task)?;
    let mut words = task.to_carry_out()?.split_whitespace().map(plain);
    let is_tested = words.any(|it| matches!(it, "test" | "tests"));
    let is_declined = task.ask_options()?.effort.as_deref() == Some("none");
    (!is_tested && !is_declined).then_some(REASON_FIRST)
}

fn plain(word: &str) -> &str {
    word.trim_matches(|it: char| !it.is_alphanumeric())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_change_within_one_function_counts() {
        for (text, is_single, reasons) in [
            ("Make `A.sum/1` return 0 for nil.", true, true),
            ("Change A.sum/1: let it add 1.", true, true),
            (
                "A test fails in A.sum/1. Fix the code, not the test.",
                true,
                false,
            ),
            ("Fix the test of A.sum/1.", false, false),
            ("Fix A.sum/1. Add a test.", false, false),
            ("Fix A.sum/1 and its callers.", false, false),
            ("Fix A.sum/1 and count/1.", false, false),
            ("Fix A.sum/1 and README.md.", false, false),
            ("How would I fix A.sum/1?", false, false),
        ] {
            let task = Task::ask(text.to_owned());
            assert_eq!(named(&task), is_single.then_some("A.sum/1"), "{text}");
            assert_eq!(reasoning_request(&task).is_some(), reasons, "{text}");
        }
    }
}

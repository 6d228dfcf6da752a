//! A request to change one named function, for a model without tools: it writes that function alone, because small models
//! garble what they only copy.

use crate::names_in_text::{functions_in, is_file, plain};
use crate::prompt_context::item;
use crate::small_model::request_intent::{asks_for_change, orders, removals};
use aiex_analysis::{Chunk, Target, syntax_errors};
use aiex_context::ProjectIndex;
use aiex_session::{Shown, Task};

const VERBS: [&str; 10] = [
    "adapt", "adjust", "change", "correct", "extend", "fix", "improve", "make", "mend", "repair",
];
/// With one of these, the model may have to read or change more than the function.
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
const HOW: &str = "Reply with code only: the whole new function, in one code block. Keep the old code for all cases that do not change.";
const DECLARATIONS: [&str; 5] = ["alias ", "defstruct ", "import ", "require ", "use "];
/// A longer function is shown like any other code, within the prompt's budget.
const EXCERPT_BYTES_MAX: usize = 2_000;

/// `Shop.Cart.total/1`, if the task changes that function and nothing else.
fn named(task: &Task) -> Option<&str> {
    let text = task.to_carry_out()?;
    let mut words = text.split_whitespace().map(plain);
    let is_wider = words.any(|it| is_file(it) || WIDENING.contains(&&*it.to_lowercase()))
        || !removals(text).is_empty();
    let is_change = asks_for_change(text) && orders(text, &VERBS).iter().any(|it| !it.is_empty());
    let mut functions = functions_in(text);
    let first = functions.next()?;
    (is_change && !is_wider && functions.all(|it| it == first)).then_some(first)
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

/// All the code that the model is shown: the function, below the one-line declarations of its module.
pub(crate) fn excerpt(task: &Task, index: &ProjectIndex) -> Option<Shown> {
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
            format!("```elixir\n{code}\n```\n\n{HOW}"),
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_change_within_one_function_counts() {
        for (text, is_single) in [
            ("Make `A.sum/1` return 0 for nil.", true),
            ("Change A.sum/1: let it add 1.", true),
            (
                "A test fails in A.sum/1. Fix the code, not the test.",
                false,
            ),
            ("Fix the test of A.sum/1.", false),
            ("Fix A.sum/1. Add a test.", false),
            ("Fix A.sum/1 and its callers.", false),
            ("Fix A.sum/1 and count/1.", false),
            ("Fix A.sum/1 and README.md.", false),
            ("How would I fix A.sum/1?", false),
        ] {
            let task = Task::ask(text.to_owned());
            assert_eq!(named(&task), is_single.then_some("A.sum/1"), "{text}");
        }
    }
}

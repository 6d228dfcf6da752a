//! For a small model, the rename that a request begins with is made by the proved refactoring. What else the request asks
//! for goes to a subtask, which sees the files as they are then.

use crate::config::{Config, Tools};
use crate::request_intent::{asks_for_change, mentions};
use crate::turn::{Step, call_id};
use aiex_llm::OFFLINE;
use aiex_session::{ErrorCode, SessionId, State, ToolCallIntent, Turn, TurnEnd};
use aiex_tool_calls::{Refactor, RunSubtask};
use serde_json::{Value, json};

/// A clause of these words alone asks for what a rename does anyway.
const IMPLIED: &str = "all also and callers calls everywhere files in including its please project tests the too update whole";
/// These may narrow the rename; then the model gets the whole request.
const NARROWING: [&str; 6] = ["but", "don't", "except", "keep", "not", "only"];
const AROUND_NAMES: [char; 4] = ['`', ',', '.', ';'];

#[derive(Debug, PartialEq, Eq)]
struct LeadingRename {
    /// Of `refactor`.
    arguments: Value,
    /// With the new name in it; empty when nothing else is asked for.
    rest: String,
}

/// `None` where the model is asked: also when the rename was refused, or the turn is steered.
pub(crate) fn step(
    state: &State,
    turn: &Turn,
    session: SessionId,
    limits: &Config,
) -> Option<Step> {
    let is_small = turn.model != OFFLINE && limits.of_route(&turn.model, None).tools != Tools::All;
    let is_subtask = turn.task.ask_options()?.subtask_of.is_some();
    if !is_small || is_subtask || turn.model_calls > 0 || !state.steered_by.is_empty() {
        return None;
    }
    let LeadingRename { arguments, rest } = read(turn.task.to_carry_out()?)?;
    let call = |name: &str, arguments: Value| {
        Step::IntendTools(vec![ToolCallIntent {
            call_id: call_id("rename", session, turn.number, turn.tool_calls, 0),
            tool_use_id: None,
            name: name.to_owned(),
            arguments: arguments.to_string(),
        }])
    };
    let end = match &turn.finished_tool_calls[..] {
        [] => return Some(call(Refactor::NAME, arguments)),
        [renamed, ..] if renamed.status != "ok" => return None,
        [_] if !rest.is_empty() => return Some(call(RunSubtask::NAME, json!({"prompt": rest}))),
        [_, subtask, ..] if is_undone(&rest, subtask) => TurnEnd::Failed {
            code: ErrorCode::ProviderFailed,
            message: "the rename is done, but not the rest of the request".to_owned(),
            hint: "ask for the rest again, or try another model with --model".to_owned(),
        },
        _ => TurnEnd::Completed,
    };
    Some(Step::Finish(end))
}

fn is_undone(rest: &str, subtask: &aiex_session::FinishedToolCall) -> bool {
    match subtask.status.as_str() {
        _ if subtask.name != RunSubtask::NAME => false,
        "ok" => asks_for_change(rest) && subtask.changed_paths.is_empty(),
        status => status != "denied",
    }
}

/// Reads `Rename A.old/1 to new/1` or `Rename A to B`, and what follows.
fn read(text: &str) -> Option<LeadingRename> {
    let said = |word: &str| word.trim_matches(['`', ',', '.', ';', '!']).to_lowercase();
    let words = Vec::from_iter(text.split_inclusive(char::is_whitespace));
    let mut at = (0..words.len()).filter(|it| !words[*it].trim().is_empty());
    let mut next = |skipped: &[&str]| at.find(|it| !skipped.contains(&&*said(words[*it].trim())));
    let (verb, old) = (next(&["please"])?, next(&["the", "function", "module"])?);
    let (to, new) = (next(&[])?, next(&[])?);
    let is_narrowed = words
        .iter()
        .any(|it| NARROWING.contains(&&*said(it.trim())));
    if said(words[verb].trim()) != "rename"
        || words[to].trim() != "to"
        || is_narrowed
        || text.trim_end().ends_with('?')
    {
        return None;
    }
    let name = |at: usize| words[at].trim().trim_matches(AROUND_NAMES);
    let (arguments, renamed) = refactoring(name(old), name(new))?;
    let anew = |word: &str| match word.trim().trim_matches(AROUND_NAMES) == name(old) {
        true => word.replace(name(old), &renamed),
        false => word.to_owned(),
    };
    let rest = rest_of(&words[new..])?;
    let rest = String::from_iter(rest.split_inclusive(char::is_whitespace).map(anew));
    Some(LeadingRename {
        arguments,
        rest: about(&rest, &renamed),
    })
}

/// The arguments, and the whole new name.
fn refactoring(old: &str, new: &str) -> Option<(Value, String)> {
    let is_module = |name: &str| name.split('.').all(|it| it.starts_with(char::is_uppercase));
    let call = |operation, name| json!({"operation": operation, "target": old, "name": name});
    let Some((function, arity)) = old.split_once('/') else {
        return (is_module(old) && is_module(new))
            .then(|| (call("rename_module", new), new.to_owned()));
    };
    let (module, _) = function.rsplit_once('.')?;
    let name = new.strip_prefix(&format!("{module}.")).unwrap_or(new);
    let name = name.strip_suffix(&format!("/{arity}")).unwrap_or(name);
    (is_module(module) && !name.contains(['.', '/'])).then(|| {
        (
            call("rename_function", name),
            format!("{module}.{name}/{arity}"),
        )
    })
}

/// What follows the new name, which `words` begin with; `None` when it is no request of its own.
fn rest_of(words: &[&str]) -> Option<String> {
    let plain = |word: &str| word.trim().trim_matches([',', '.', ';']).to_lowercase();
    let is_implied =
        |word: &&&str| plain(word).is_empty() || IMPLIED.split(' ').any(|it| it == plain(word));
    let implied = words[1..].iter().take_while(is_implied).count();
    if implied + 1 == words.len() {
        return Some(String::new());
    }
    let joins = |word: &&str| plain(word) == "and" || word.trim_end().ends_with(['.', ';']);
    let begins = words[..=implied].iter().rposition(joins)? + 1;
    Some(words[begins..].concat().trim().to_owned())
}

/// Says what "it" is, and leaves the person's words as they are.
fn about(rest: &str, renamed: &str) -> String {
    let (verb, _) = rest.split_once(" it ").unwrap_or_default();
    match verb.to_lowercase().as_str() {
        "let" | "have" | "make" => format!("Change {renamed}: {rest}"),
        _ if rest.is_empty() || mentions(rest, renamed) => rest.to_owned(),
        _ => format!("{rest}\nThis is about {renamed}."),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_plain_rename_is_split_from_what_follows() {
        for (text, name, rest) in [
            (
                "Rename A.old/1 to new/1 everywhere, also in the tests.",
                "new",
                "",
            ),
            ("please rename the function `A.old/1` to `A.ok?`", "ok?", ""),
            ("Rename A.B to A.C and update all callers", "A.C", ""),
            (
                "Rename A.old/1 to new/1, and let it return 0.",
                "new",
                "Change A.new/1: let it return 0.",
            ),
            (
                "Rename A.old/1 to new. Add a test of A.old/1.",
                "new",
                "Add a test of A.new/1.",
            ),
            (
                "Rename A to B and update the README",
                "B",
                "update the README\nThis is about B.",
            ),
        ] {
            let read = read(text).expect(text);
            assert_eq!(
                (read.arguments["name"].as_str(), &*read.rest),
                (Some(name), rest)
            );
        }
    }

    #[test]
    fn anything_else_is_left_to_the_model() {
        for text in [
            "Rename A.old/1 to new/2",
            "Rename A.old/1 to B.new/1",
            "Rename A.old/1 to something better",
            "Rename A.old/1 to new in lib/a.ex",
            "Rename A.old/1 to new, and keep the old name",
            "Rename A.old/1 to new?",
            "Rename total to sum",
            "Move A to B",
            "Rename",
        ] {
            assert_eq!(read(text), None, "{text}");
        }
    }
}

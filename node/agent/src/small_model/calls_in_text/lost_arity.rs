//! Tells a public function that an answer leaves out, while its name stays, from one whose arity it changes.
//! Also finds one that it makes private.

use crate::names_in_text::{mentions, plain};
use crate::small_model::removed_names::removed_names;
use crate::small_model::request_intent::{affirmed, orders};
use aiex_analysis::{ChunkKind, FunctionKind, analyze_file};
use std::collections::BTreeMap;

/// Words between a verb and the function that it adds.
const FILLERS: [&str; 5] = ["a", "the", "new", "public", "function"];

/// The parts of "Change the function total/1 from def to defp", without the name.
const OPENS_PHRASE: [&str; 6] = ["change", "convert", "declare", "make", "mark", "turn"];
const JOINS_PHRASE: [&str; 20] = [
    "a",
    "and",
    "as",
    "be",
    "become",
    "def",
    "defguard",
    "defmacro",
    "from",
    "function",
    "functions",
    "helper",
    "in",
    "into",
    "macro",
    "must",
    "public",
    "should",
    "the",
    "to",
];
const PRIVATE: [&str; 4] = ["private", "defp", "defmacrop", "defguardp"];

/// The functions of a text, by name and number of parameters.
type Functions = BTreeMap<(String, u8), Function>;

struct Function {
    kind: FunctionKind,
    /// With all default arguments left out.
    arity_min: u8,
}

/// Returns a public function of `there` that `code` lacks though `request` does not remove it, as `def total/2`.
///
/// Each new arity of a name stands for one that is gone, unless the request adds it.
pub(super) fn lost_arity(there: &str, code: &str, request: &str) -> Option<String> {
    let (old, new) = (functions(there), functions(code));
    let removals = removed_names(request);
    let mut replacements: Vec<&str> = Vec::new();
    for (key, function) in &new {
        let (name, arity) = key;
        if function.kind.is_public() && !old.contains_key(key) && !adds(request, name, *arity) {
            replacements.push(name);
        }
    }
    for ((name, arity), function) in &old {
        let stays = new.iter().any(|((kept, arity_max), other)| {
            kept == name && (other.arity_min..=*arity_max).contains(arity)
        });
        if stays || !function.kind.is_public() || removes(&removals, &old, name, *arity) {
            continue;
        }
        let Some(replacement) = replacements.iter().position(|new| *new == name.as_str()) else {
            return Some(format!("{} {name}/{arity}", function.kind.keyword()));
        };
        replacements.swap_remove(replacement);
    }
    None
}

/// Returns a public function of `there` that is private in `code` though `request` does not ask for that, as `def total/2`.
pub(super) fn made_private(there: &str, code: &str, request: &str) -> Option<String> {
    let (old, new) = (functions(there), functions(code));
    let hidings = hidings(request, &old);
    let ((name, arity), function) = old.iter().find(|((name, arity), function)| {
        let is_private_now = new
            .get(&(name.clone(), *arity))
            .is_some_and(|it| !it.kind.is_public());
        function.kind.is_public() && is_private_now && !removes(&hidings, &old, name, *arity)
    })?;
    Some(format!("{} {name}/{arity}", function.kind.keyword()))
}

/// The words that name what a request wants private: "a/1 and b/1" of "Make a/1 and b/1 private".
///
/// Any other word in between ends such a phrase, as "use" does in "Make a/1 use a private helper".
fn hidings(request: &str, old: &Functions) -> String {
    let is_name = |word: &str| {
        let word = plain(word);
        let is_module_or_file = word.starts_with(char::is_uppercase) || word.contains('.');
        let is_function = word.contains('/') || old.keys().any(|(name, _)| plain(name) == word);
        is_module_or_file || is_function
    };
    let mut named = Vec::new();
    for sentence in affirmed(request) {
        // the first word may be a name, as in "total/1 should be private"
        let starts_with_name = sentence.first().is_some_and(|word| word.contains('/'));
        let mut phrase = starts_with_name.then(Vec::new);
        for word in sentence {
            let is_among = |words: &[&str]| words.contains(&plain(word).to_lowercase().as_str());
            if is_among(&PRIVATE) {
                named.extend(phrase.take().unwrap_or_default());
            } else if is_among(&OPENS_PHRASE) {
                phrase = Some(Vec::new());
            } else if is_name(word) {
                if let Some(phrase) = &mut phrase {
                    phrase.push(word);
                }
            } else if !is_among(&JOINS_PHRASE) {
                phrase = None;
            }
        }
    }
    named.join(" ")
}

fn functions(text: &str) -> Functions {
    let chunks = analyze_file("file.ex", text).chunks.into_iter();
    let functions = chunks.filter_map(|chunk| {
        let ChunkKind::Function { function: kind } = chunk.kind else {
            return None;
        };
        let (arity_min, arity_max) = chunk.arity;
        Some(((chunk.name, arity_max), Function { kind, arity_min }))
    });
    functions.collect()
}

/// True for "Add total/2", and not for "Add a parameter to total/1".
fn adds(request: &str, name: &str, arity: u8) -> bool {
    let function = format!("{name}/{arity}");
    let orders = orders(request, &["add", "create", "implement", "write"]);
    orders.iter().any(|order| {
        let object = order.iter().skip(1).find(|word| !FILLERS.contains(*word));
        object.is_some_and(|object| mentions(object, &function))
    })
}

/// "Remove total/1" removes only that arity, and "Remove total" all of them.
fn removes(removals: &str, old: &Functions, name: &str, arity: u8) -> bool {
    let mut named = Vec::new();
    for ((other, arity_max), function) in old {
        let is_named = |arity: u8| mentions(removals, &format!("{name}/{arity}"));
        if other == name && (function.arity_min..=*arity_max).any(is_named) {
            named.push(*arity_max);
        }
    }
    mentions(removals, name) && (named.is_empty() || named.contains(&arity))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A module with a `total` for each list of parameters.
    fn module(heads: &[&str]) -> String {
        let functions = heads
            .iter()
            .map(|head| format!("  def total({head}), do: 0\n"));
        format!("defmodule A do\n{}end\n", functions.collect::<String>())
    }

    fn check(there: &[&str], code: &[&str], request: &str, lost: Option<u8>) {
        assert_eq!(
            lost_arity(&module(there), &module(code), request),
            lost.map(|arity| format!("def total/{arity}")),
            "{there:?} to {code:?}: {request}"
        );
    }

    #[test]
    fn an_arity_goes_only_when_the_request_says_so() {
        let both = ["a", "a, b"];
        check(&both, &["a"], "Fix total/1", Some(2));
        check(&both, &["a"], "Remove total/1", Some(2));
        check(&both, &["a"], "Remove the rounding from total/2", Some(2));
        check(&both, &["a"], "Remove A.total/2", None);
        check(&both, &[], "Remove total", None);
        check(&both, &["a, b, c"], "Fix total", Some(2));
        check(&["a"], &["a, b"], "Add a function total/2", Some(1));
    }

    #[test]
    fn only_a_function_that_the_request_names_becomes_private() {
        let there = module(&["a"]);
        let code = there.replace("def total", "defp total");
        for (request, is_refused) in [
            ("Make total private", false),
            ("A.total/1 should be a defp", false),
            ("Hide the price in the list", true),
            ("Make count/1 private", true),
            ("Fix total/1. Add a private helper", true),
            ("Do not make total/1 private", true),
            ("Please make count/1 and `total/1` private.", false),
            ("Make the function total in lib/a.ex private", false),
            ("Turn total/1 into a private function", false),
            ("Fix count/1 and change total/1 from def to defp", false),
            ("Fix total/1 with a private helper", true),
            ("Add a private helper for total/1", true),
            ("Make total/1 use a private helper", true),
            ("Split total/1 into private functions", true),
            ("Fix total/1 and make count/1 private", true),
            ("Make a helper for total/1 private", true),
            ("Replace the loop in total/1", true),
            ("Hide the price in total/1", true),
        ] {
            let refused = made_private(&there, &code, request);
            assert_eq!(refused.is_some(), is_refused, "{request}");
        }
    }

    #[test]
    fn an_arity_may_change() {
        check(&["a"], &["a, b"], "Add a discount to total/1", None);
        check(&["a, b"], &["a"], "Make total/2 take only items", None);
        check(&["a", "a, b"], &["a, b", "a, b, c"], "Pass a rate", None);
        check(&["a", "a, b"], &[r"a, b \\ 0"], "Simplify total", None);
    }
}

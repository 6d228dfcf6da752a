//! Erlang terms read from bytes that anybody may have written.

use super::interpolation::given;
use super::{Hit, LintContext, Rule, Severity, is_quoted};
use aiex_syntax::{kinds, line, remote_name, slice, walk};

pub(super) const RULE: Rule = Rule {
    name: "unsafe_binary_to_term",
    severity: Severity::Warning,
    summary: "binary_to_term reads a term without the option :safe",
    reason: "untrusted input can fill the atom table, which crashes the node, and can contain executable functions",
    fix: "pass [:safe], which refuses new atoms but still admits functions; Plug.Crypto.non_executable_binary_to_term/2 \
          refuses both",
    words: &["binary_to_term"],
    check,
};

/// Words of a module that keeps terms in files of its own.
const OWN: [&str; 5] = ["File.read", "File.write", ":file.", ":beam_lib", "manifest"];

/// Words of a function that takes bytes from somebody else.
const FOREIGN: [&str; 7] = [
    "decode64", "conn", "params", "cookie", "recv", "{:tcp", "header",
];

fn check(subject: &LintContext<'_>, hits: &mut Vec<Hit>) {
    if subject.is_tooling() || subject.file.path.contains("lib/mix/") {
        return;
    }
    let text = subject.text();
    for clause in &subject.clauses {
        let body = slice(clause.node, text);
        let says = |text: &str, words: &[&str]| words.iter().any(|word| text.contains(word));
        let is_own = body.contains("term_to_binary") || says(text, &OWN) && !says(body, &FOREIGN);
        walk(clause.node, |node| {
            let reads = remote_name(node, text) == Some((":erlang", "binary_to_term"));
            if reads && !is_own && !is_quoted(node, clause.node, text) {
                let arguments = given(node, text);
                let is_literal = arguments
                    .first()
                    .is_some_and(|first| first.kind_id() == kinds().string);
                let is_safe = arguments.iter().skip(1).any(|options| {
                    let options = slice(*options, text);
                    options.contains("safe") || !options.starts_with('[')
                });
                if !is_literal && !is_safe {
                    hits.push(Hit::new(line(node), "binary_to_term without [:safe]"));
                }
            }
            true
        });
    }
}

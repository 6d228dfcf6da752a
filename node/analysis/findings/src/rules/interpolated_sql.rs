//! Values written into the text of a query.

use super::interpolation::{foreign, given, literal};
use super::{Hit, LintContext, Rule, Severity, is_quoted};
use aiex_syntax::{call_name, line, remote_name, slice, walk};
use tree_sitter::Node;

pub(super) const RULE: Rule = Rule {
    name: "interpolated_sql",
    severity: Severity::Warning,
    summary: "a value is interpolated into an SQL query",
    reason: "SQL injection: a quote in the value ends the string, and the rest is run as SQL",
    fix: "write $1 (or ? with MySQL and in fragments) in its place and pass the value as a parameter",
    words: &["query(", "query!(", "query_many", "fragment("],
    check,
};

/// Statements that take parameters; others, like `SET` and `CREATE`, take none.
const STATEMENTS: [&str; 5] = ["select", "insert", "update", "delete", "with"];

/// What stands before a value, not before the name of a table or column.
const BEFORE_VALUES: [&str; 9] = [
    "=", "<", ">", "'", "%", " like", " ilike", " limit", " offset",
];

fn check(subject: &LintContext<'_>, hits: &mut Vec<Hit>) {
    if subject.is_tooling() {
        return;
    }
    let text = subject.text();
    for clause in &subject.clauses {
        walk(clause.node, |node| {
            let is_fragment = call_name(node, text) == Some("fragment");
            if (is_fragment || runs_query(node, text)) && !is_quoted(node, clause.node, text) {
                let arguments = given(node, text).into_iter().take(2);
                let written = arguments.filter_map(|argument| literal(subject, argument));
                for query in written {
                    let values = foreign(query, text);
                    let injected = values
                        .iter()
                        .find(|value| is_fragment || is_value(query, **value, text));
                    if let Some(value) = injected {
                        let message = format!("{} in an SQL string", slice(*value, text));
                        hits.push(Hit::new(line(*value), message));
                    }
                }
            }
            true
        });
    }
}

fn runs_query(node: Node<'_>, text: &str) -> bool {
    remote_name(node, text).is_some_and(|(module, function)| {
        let module = module.rsplit('.').next().unwrap_or(module);
        let queries = matches!(function, "query" | "query!" | "query_many" | "query_many!");
        queries && (module.ends_with("Repo") || matches!(module, "SQL" | "Postgrex" | "MyXQL"))
    })
}

/// Whether an interpolation stands where a parameter could stand.
fn is_value(query: Node<'_>, value: Node<'_>, text: &str) -> bool {
    let before = text.get(query.start_byte()..value.start_byte());
    let before = before.unwrap_or_default().to_lowercase();
    let statement = before.trim_start_matches(|c: char| !c.is_alphabetic());
    // `~s(SELECT …)`
    let statement = statement.strip_prefix("s(").unwrap_or(statement);
    STATEMENTS.iter().any(|word| statement.starts_with(word))
        && BEFORE_VALUES
            .iter()
            .any(|word| before.trim_end().ends_with(word))
}

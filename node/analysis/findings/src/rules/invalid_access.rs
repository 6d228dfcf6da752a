//! `value[key]` on what has no keys: a list by position, a struct by field.

use super::value_inference::{Value, value};
use super::{Hit, LintContext, Rule, Severity, ancestors, is_quoted};
use aiex_syntax::{call_name, kinds, line, slice, target, walk};
use tree_sitter::Node;

pub(super) const LIST: Rule = Rule {
    name: "list_index",
    severity: Severity::Error,
    summary: "a list is indexed with brackets",
    reason: "brackets look up keys: on a list a number raises an ArgumentError",
    fix: "match the element in a pattern, or use Enum.at/2; for many look-ups by position use a tuple or a map",
    words: &["["],
    check: |subject, hits| {
        // Lists stand everywhere, and `x[0]` hardly ever.
        let bytes = subject.text().as_bytes();
        let is_index = |three: &[u8]| {
            !three[0].is_ascii_whitespace() && three[1] == b'[' && three[2].is_ascii_digit()
        };
        if bytes.windows(3).any(is_index) {
            check(subject, hits, &index);
        }
    },
};

pub(super) const STRUCT: Rule = Rule {
    name: "struct_access",
    severity: Severity::Error,
    summary: "a field of a struct is read with brackets",
    reason: "structs do not implement Access: the call raises an UndefinedFunctionError",
    fix: "write struct.field, which also fails early when the field is misspelt",
    words: &["[:"],
    check: |subject, hits| {
        // Without a struct in sight there is nothing to look for, and scopes cost time.
        if subject.text().contains('%') {
            check(subject, hits, &field);
        }
    },
};

/// Structs of libraries that are known to have no Access of their own.
const PLAIN_STRUCTS: [&str; 14] = [
    "Date",
    "DateTime",
    "Ecto.Changeset",
    "File.Stat",
    "MapSet",
    "NaiveDateTime",
    "Phoenix.LiveView.Socket",
    "Phoenix.Socket",
    "Plug.Conn",
    "Plug.Upload",
    "Range",
    "Regex",
    "Time",
    "URI",
];

/// What `use` brings no `fetch/2`.
const PLAIN_USES: [&str; 5] = ["Ecto.Schema", "GenServer", "Agent", "TypedStruct", "Task"];

/// Says what is wrong with an access to a value, by the key and the module around.
type Judge = dyn Fn(&LintContext<'_>, &str, Node<'_>, Node<'_>) -> Option<String>;

fn check(subject: &LintContext<'_>, hits: &mut Vec<Hit>, judge: &Judge) {
    let text = subject.text();
    for clause in &subject.clauses {
        walk(clause.node, |node| {
            if node.kind_id() == kinds().access_call
                && let (Some(of), Some(key)) =
                    (target(node), node.child_by_field_id(kinds().field_key))
                && let Some(message) = judge(subject, &clause.chunk.module, of, key)
                && !is_quoted(node, clause.node, text)
                && !is_meant_to_fail(node, clause.node, text)
            {
                hits.push(Hit::new(line(node), message));
            }
            true
        });
    }
}

fn index(subject: &LintContext<'_>, module: &str, of: Node<'_>, key: Node<'_>) -> Option<String> {
    let is_number = key.kind_id() == kinds().integer;
    let is_list = is_number && value(subject, module, of) == Some(Value::List);
    let text = subject.text();
    is_list.then(|| format!("{}[{}] on a list", shown(of, text), slice(key, text)))
}

fn field(subject: &LintContext<'_>, module: &str, of: Node<'_>, key: Node<'_>) -> Option<String> {
    let text = subject.text();
    if key.kind_id() != kinds().atom {
        return None;
    }
    let Value::Struct(name) = value(subject, module, of)? else {
        return None;
    };
    let key = slice(key, text);
    has_no_access(subject, &name).then(|| format!("{}[{key}] on a %{name}{{}}", shown(of, text)))
}

/// Whether a struct surely has no `fetch/2`, written or brought by a macro.
fn has_no_access(subject: &LintContext<'_>, name: &str) -> bool {
    let Some((info, file)) = subject.graph.module(name) else {
        return PLAIN_STRUCTS.contains(&name);
    };
    let brings_none = |used: &str| match subject.graph.module(used) {
        None => PLAIN_USES.contains(&used),
        Some((_, file)) => !file.calls.iter().any(|call| call.function == "fetch"),
    };
    subject.graph.function(name, "fetch", 2).is_none()
        && info.uses.iter().all(|used| brings_none(&used.module))
        && !file.has_error
}

fn is_meant_to_fail(node: Node<'_>, root: Node<'_>, text: &str) -> bool {
    ancestors(node, root)
        .any(|outer| call_name(outer, text).is_some_and(|name| name.starts_with("assert_raise")))
}

fn shown<'s>(node: Node<'_>, text: &'s str) -> &'s str {
    if node.kind_id() == kinds().identifier {
        slice(node, text)
    } else {
        "(…)"
    }
}

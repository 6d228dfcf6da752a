//! The changes that can be made inside one clause.

use super::Operator;
use aiex_syntax::{
    argument_nodes, call_name, kinds, left, named_children, operand, operator, remote_name, right,
    slice, target, walk,
};
use tree_sitter::Node;

/// Operators and what takes their place.
const OPERATORS: [(&str, &str, Operator); 18] = [
    ("==", "!=", Operator::Comparison),
    ("!=", "==", Operator::Comparison),
    ("===", "!==", Operator::Comparison),
    ("!==", "===", Operator::Comparison),
    ("<", "<=", Operator::Comparison),
    ("<=", "<", Operator::Comparison),
    (">", ">=", Operator::Comparison),
    (">=", ">", Operator::Comparison),
    ("in", "not in", Operator::Comparison),
    ("+", "-", Operator::Arithmetic),
    ("-", "+", Operator::Arithmetic),
    ("*", "+", Operator::Arithmetic),
    ("/", "*", Operator::Arithmetic),
    ("++", "--", Operator::Arithmetic),
    ("and", "or", Operator::Boolean),
    ("or", "and", Operator::Boolean),
    ("&&", "||", Operator::Boolean),
    ("||", "&&", Operator::Boolean),
];

/// Functions with an opposite of the same arguments.
const OPPOSITES: [(&str, &str); 13] = [
    ("div", "rem"),
    ("min", "max"),
    ("hd", "tl"),
    ("Enum.any?", "Enum.all?"),
    ("Enum.filter", "Enum.reject"),
    ("Enum.min", "Enum.max"),
    ("Enum.min_by", "Enum.max_by"),
    ("Enum.take", "Enum.drop"),
    ("List.first", "List.last"),
    ("String.upcase", "String.downcase"),
    ("String.starts_with?", "String.ends_with?"),
    ("Repo.get", "Repo.get!"),
    ("Repo.get_by", "Repo.get_by!"),
];

/// Functions of a changeset that take a list of fields.
const WITH_FIELDS: [&str; 2] = ["cast", "validate_required"];

/// Texts in these calls are for people: no test should depend on them.
const TOLD: [&str; 4] = ["raise", "reraise", "throw", "exit"];
const TOLD_BY: [&str; 4] = ["Logger", "IO", "Mix", "Mix.shell()"];

/// One replacement inside a clause.
pub(super) struct Mutation<'t> {
    pub(super) operator: Operator,
    /// Where it is said to be.
    pub(super) node: Node<'t>,
    pub(super) start: usize,
    pub(super) end: usize,
    pub(super) replacement: String,
}

impl<'t> Mutation<'t> {
    fn replace(operator: Operator, node: Node<'t>, replacement: impl Into<String>) -> Self {
        Self {
            operator,
            node,
            start: node.start_byte(),
            end: node.end_byte(),
            replacement: replacement.into(),
        }
    }

    pub(super) fn removal(operator: Operator, node: Node<'t>) -> Self {
        Self::replace(operator, node, "")
    }
}

/// Gives every change inside a definition, from the outside in.
pub(super) fn within<'t>(definition: Node<'t>, text: &str, add: &mut dyn FnMut(Mutation<'t>)) {
    walk(definition, |node| {
        let kind = node.kind_id();
        let kinds = kinds();
        if kind == kinds.binary_operator {
            binary(node, text, add);
        } else if kind == kinds.unary_operator {
            return unary(node, text, add);
        } else if kind == kinds.call {
            return node == definition || call(node, text, add);
        } else if kind == kinds.stab_clause {
            stab(node, add);
        } else if [kinds.do_block, kinds.else_block, kinds.body].contains(&kind) {
            statements(node, text, add);
        } else if kind == kinds.string {
            string(node, text, add);
            return named_children(node).len() > 1;
        } else if kind == kinds.sigil {
            return false;
        } else if kind == kinds.integer {
            integer(node, text, add);
        } else if kind == kinds.boolean {
            let other = if slice(node, text) == "true" {
                "false"
            } else {
                "true"
            };
            add(Mutation::replace(Operator::Constant, node, other));
        }
        true
    });
}

fn binary<'t>(node: Node<'t>, text: &str, add: &mut dyn FnMut(Mutation<'t>)) {
    let (Some(left), Some(right), Some(sign)) = (
        left(node),
        right(node),
        node.child_by_field_id(kinds().field_operator),
    ) else {
        return;
    };
    match operator(node, text) {
        "when" => {
            if !is_negated_by_others(right, text) {
                let opposite = format!("not ({})", slice(right, text));
                add(Mutation::replace(Operator::Guard, right, opposite));
            }
        }
        "|>" => add(Mutation {
            operator: Operator::Pipe,
            node: right,
            start: left.end_byte(),
            end: node.end_byte(),
            replacement: String::new(),
        }),
        name => {
            let known = OPERATORS.iter().find(|(from, _, _)| *from == name);
            if let Some((_, to, operator)) = known {
                add(Mutation::replace(*operator, sign, *to));
            }
        }
    }
}

/// A single comparison has its opposite among the comparisons already.
fn is_negated_by_others(condition: Node<'_>, text: &str) -> bool {
    matches!(
        operator(condition, text),
        "==" | "!=" | "===" | "!==" | "in" | "not" | "!"
    )
}

/// Returns whether there is more to find inside.
fn unary<'t>(node: Node<'t>, text: &str, add: &mut dyn FnMut(Mutation<'t>)) -> bool {
    let Some(operand) = operand(node) else {
        return true;
    };
    match operator(node, text) {
        "not" | "!" => add(Mutation::replace(
            Operator::Boolean,
            node,
            slice(operand, text),
        )),
        // `&1`, `&f/1`: the number is a name
        "&" => {
            return operand.kind_id() != kinds().integer && operator(operand, text) != "/";
        }
        "@" => return false,
        _ => {}
    }
    true
}

/// Returns whether there is more to find inside.
fn call<'t>(node: Node<'t>, text: &str, add: &mut dyn FnMut(Mutation<'t>)) -> bool {
    let remote = remote_name(node, text);
    let local = call_name(node, text);
    if local.is_some_and(|name| name == "quote" || TOLD.contains(&name))
        || remote.is_some_and(|(module, _)| TOLD_BY.contains(&module))
    {
        return false;
    }
    if matches!(local, Some("if" | "unless"))
        && let Some(condition) = argument_nodes(node).first().copied()
        && !is_negated_by_others(condition, text)
    {
        let opposite = format!("!({})", slice(condition, text));
        add(Mutation::replace(Operator::Branch, condition, opposite));
    }
    let of_changeset = remote.filter(|(module, _)| module.ends_with("Changeset"));
    let function = local.or(of_changeset.map(|(_, name)| name));
    if function.is_some_and(|name| WITH_FIELDS.contains(&name)) {
        fields(node, text, add);
    }
    let name = match (local, remote) {
        (Some(name), _) => name.to_owned(),
        (None, Some((module, name))) => format!("{module}.{name}"),
        (None, None) => return true,
    };
    let opposite = OPPOSITES.iter().find_map(|(one, other)| match &name {
        name if name == one => Some(*other),
        name if name == other => Some(*one),
        _ => None,
    });
    if let Some(opposite) = opposite
        && let Some(called) = target(node)
    {
        add(Mutation::replace(Operator::Call, called, opposite));
    }
    true
}

/// Each atom of a list of fields, in turn.
fn fields<'t>(call: Node<'t>, text: &str, add: &mut dyn FnMut(Mutation<'t>)) {
    let mut lists = argument_nodes(call).into_iter();
    let list = lists.rfind(|it| it.kind() == "list");
    let fields = list.map(named_children).unwrap_or_default();
    if fields.len() < 2 || fields.iter().any(|it| !slice(*it, text).starts_with(':')) {
        return;
    }
    for (at, field) in fields.iter().enumerate() {
        // with the comma after it, or before the last
        let (start, end) = match fields.get(at + 1) {
            Some(next) => (field.start_byte(), next.start_byte()),
            None => (fields[at - 1].end_byte(), field.end_byte()),
        };
        add(Mutation {
            start,
            end,
            ..Mutation::removal(Operator::Field, *field)
        });
    }
}

/// One of several clauses of `case`, `cond`, `receive`, `with … else` or `fn`.
fn stab<'t>(node: Node<'t>, add: &mut dyn FnMut(Mutation<'t>)) {
    let siblings = node.parent().map(named_children).unwrap_or_default();
    let is_clause = |other: &&Node<'_>| other.kind_id() == kinds().stab_clause;
    if siblings.iter().filter(is_clause).count() > 1 {
        add(Mutation::removal(Operator::Clause, node));
    }
}

/// Calls before the last statement are there for what they do.
fn statements<'t>(block: Node<'t>, text: &str, add: &mut dyn FnMut(Mutation<'t>)) {
    let kinds = kinds();
    let further = [
        kinds.else_block,
        kinds.rescue_block,
        kinds.catch_block,
        kinds.after_block,
    ];
    let mut all = named_children(block);
    all.retain(|child| !further.contains(&child.kind_id()));
    let Some((_, before)) = all.split_last() else {
        return;
    };
    for statement in before {
        let is_directive = matches!(
            call_name(*statement, text),
            Some("import" | "alias" | "require" | "use")
        );
        let is_told = remote_name(*statement, text).is_some_and(|(m, _)| TOLD_BY.contains(&m));
        if statement.kind_id() == kinds.call && !is_directive && !is_told {
            add(Mutation::removal(Operator::Statement, *statement));
        }
    }
}

fn string<'t>(node: Node<'t>, text: &str, add: &mut dyn FnMut(Mutation<'t>)) {
    let source = slice(node, text);
    let is_plain = !source.starts_with("\"\"\"") && named_children(node).len() <= 1;
    if is_plain && !source.contains("#{") {
        let other = if source == "\"\"" {
            "\"mutant\""
        } else {
            "\"\""
        };
        add(Mutation::replace(Operator::Constant, node, other));
    }
}

fn integer<'t>(node: Node<'t>, text: &str, add: &mut dyn FnMut(Mutation<'t>)) {
    let digits = slice(node, text).replace('_', "");
    if let Some(next) = digits.parse::<i64>().ok().and_then(|n| n.checked_add(1)) {
        add(Mutation::replace(
            Operator::Constant,
            node,
            next.to_string(),
        ));
    }
}

//! Sorts the aliases of each module, removes those never used, and writes them one by one or grouped.

use super::checked_rewrite::{Draft, Piece};
use super::module_references::{ModuleReferences, ReferenceKind};
use super::parsed_file::{ParsedFile, Rejection};
use super::request::Selection;
use aiex_syntax::{alias_text, argument_nodes, call_name, left, named_children, right, walk};
use tree_sitter::Node;

/// Code in other files may use the aliases of a module that says one of these.
const USED_BY_TEMPLATES: [&str; 8] = [
    "embed_template",
    "embed_text",
    "EEx.",
    "Phoenix.",
    ":html",
    ":view",
    ":live",
    ":component",
];

/// How aliases of one name space are written.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Style {
    Keep,
    Merge,
    Split,
}

/// One alias, or one statement that is kept as it is.
#[derive(Debug, Clone, PartialEq, Eq)]
struct AliasLine {
    /// What stands in front of the last part or of the braces.
    parent: String,
    members: Vec<String>,
    /// With `as:` or other options, word for word.
    options: String,
}

pub(super) fn organize_aliases<'a>(
    file: &'a ParsedFile<'a>,
    place: Selection,
    style: &str,
) -> Result<Draft<'a>, Rejection> {
    let style = match style {
        "" | "keep" => Style::Keep,
        "merge" => Style::Merge,
        "split" => Style::Split,
        other => {
            return Err(Rejection::new(
                0,
                format!("{other:?} is not a valid style"),
                "styles: keep, merge, split",
            ));
        }
    };
    let names = ModuleReferences::read(file.path, file.text);
    let keep_unused = USED_BY_TEMPLATES
        .iter()
        .any(|sign| file.text.contains(sign))
        || file.runs_examples();
    let mut removed = Vec::new();
    let mut draft = Draft::new(file);
    for run in runs(file) {
        let (Some(first), Some(last)) = (run.first(), run.last()) else {
            continue;
        };
        if last.end_byte() < place.start || place.end < first.start_byte() {
            continue;
        }
        let mut entries = Vec::new();
        for statement in &run {
            let mut entry = read(file, *statement);
            if !keep_unused {
                let unused = unused(&names, *statement);
                let mut flags = unused.iter();
                entry
                    .members
                    .retain(|_| flags.next().is_none_or(Option::is_none));
                removed.extend(unused.into_iter().flatten());
            }
            entries.push(entry);
        }
        entries.retain(|entry| !entry.members.is_empty());
        let lines = arranged(entries, style);
        let indent = file.indent(first.start_byte());
        if lines.is_empty() {
            let (start, _) = file.lines_of(*first);
            let (_, end) = file.lines_of(*last);
            draft.replace(start, end, Vec::new());
        } else {
            let text = lines.join(&format!("\n{indent}"));
            draft.replace(first.start_byte(), last.end_byte(), vec![Piece::Text(text)]);
        }
    }
    let mut modules = names.meant(str::to_owned);
    for full in removed {
        if let Some(at) = modules.iter().position(|module| *module == full) {
            modules.remove(at);
        }
    }
    draft.expect_modules(modules);
    Ok(draft)
}

/// Aliases on lines directly below each other; a comment or an empty line ends a run.
fn runs<'t>(file: &'t ParsedFile<'_>) -> Vec<Vec<Node<'t>>> {
    let mut runs: Vec<Vec<Node<'t>>> = Vec::new();
    walk(file.root(), |node| {
        if call_name(node, file.text) == Some("quote") {
            return false;
        }
        let is_plain = call_name(node, file.text) == Some("alias")
            && !file.slice(node).contains('#')
            && is_followable(node);
        if is_plain {
            let row = node.start_position().row;
            let joins = runs.last().and_then(|run| run.last()).is_some_and(|last| {
                last.end_position().row + 1 == row
                    && last.parent() == node.parent()
                    && !comment_behind(file, *last)
            });
            match runs.last_mut().filter(|_| joins) {
                Some(run) => run.push(node),
                None => runs.push(vec![node]),
            }
        }
        !is_plain
    });
    runs
}

fn comment_behind(file: &ParsedFile<'_>, node: Node<'_>) -> bool {
    file.text[node.end_byte()..]
        .split('\n')
        .next()
        .is_some_and(|rest| rest.contains('#'))
}

/// Names a module by an alias, not by something computed.
fn is_followable(statement: Node<'_>) -> bool {
    argument_nodes(statement).first().is_some_and(|target| {
        target.kind() == "alias"
            || target.kind() == "dot"
                && left(*target).is_some_and(|prefix| prefix.kind() == "alias")
                && right(*target).is_some_and(|members| {
                    members.kind() == "tuple"
                        && named_children(members)
                            .iter()
                            .all(|member| member.kind() == "alias")
                })
    })
}

fn read(file: &ParsedFile<'_>, statement: Node<'_>) -> AliasLine {
    let arguments = argument_nodes(statement);
    let Some(target) = arguments.first() else {
        return AliasLine {
            parent: String::new(),
            members: Vec::new(),
            options: String::new(),
        };
    };
    let options = file
        .text
        .get(target.end_byte()..statement.end_byte())
        .unwrap_or_default()
        .trim_end_matches(')');
    let (parent, members) = match (left(*target), right(*target)) {
        (Some(prefix), Some(members)) => {
            let members = named_children(members)
                .into_iter()
                .map(|member| alias_text(file.slice(member)));
            (alias_text(file.slice(prefix)), members.collect())
        }
        _ => {
            let written = alias_text(file.slice(*target));
            let (parent, member) = written.rsplit_once('.').unwrap_or(("", &written));
            (parent.to_owned(), vec![member.to_owned()])
        }
    };
    AliasLine {
        parent,
        members,
        options: options.to_owned(),
    }
}

/// For each alias of a statement, in order, its full name when nothing goes through it.
fn unused(names: &ModuleReferences, statement: Node<'_>) -> Vec<Option<String>> {
    let range = (statement.start_byte(), statement.end_byte());
    let own = names.found.iter().filter_map(|name| match name.role {
        ReferenceKind::Alias(index) | ReferenceKind::Member(index) => {
            Some((index, names.aliases.get(index)?))
        }
        _ => None,
    });
    let of_statement = own.filter(|(_, alias)| alias.statement == range);
    let is_used = |index: usize| names.found.iter().any(|name| name.through == Some(index));
    of_statement
        .map(|(index, alias)| (!alias.kept && !is_used(index)).then(|| alias.full.clone()))
        .collect()
}

fn join(parent: &str, member: &str) -> String {
    if parent.is_empty() {
        member.to_owned()
    } else {
        format!("{parent}.{member}")
    }
}

fn arranged(entries: Vec<AliasLine>, style: Style) -> Vec<String> {
    let mut all: Vec<AliasLine> = Vec::new();
    for mut entry in entries {
        entry.members.sort_by_key(|member| member.to_lowercase());
        let partner = all.iter_mut().find(|other| {
            style == Style::Merge
                && other.parent == entry.parent
                && !entry.parent.is_empty()
                && other.options.is_empty()
                && entry.options.is_empty()
        });
        match partner {
            Some(partner) => {
                partner.members.append(&mut entry.members);
                partner.members.sort_by_key(|member| member.to_lowercase());
            }
            None if style == Style::Split => {
                all.extend(entry.members.iter().map(|member| AliasLine {
                    members: vec![member.clone()],
                    ..entry.clone()
                }));
            }
            None => all.push(entry),
        }
    }
    let mut lines: Vec<String> = all.iter().map(line).collect();
    lines.sort_by_key(|line| line.replace('{', "").to_lowercase());
    lines
}

fn line(entry: &AliasLine) -> String {
    let target = match entry.members.as_slice() {
        [only] => join(&entry.parent, only),
        several => format!("{}.{{{}}}", entry.parent, several.join(", ")),
    };
    format!("alias {target}{}", entry.options)
}

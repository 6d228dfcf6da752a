//! `is_` in front of a function, and guards with a question mark.

use super::missing_doc::is_callback;
use super::{Hit, LintContext, Rule, Severity};
use aiex_reading::Located;
use aiex_reading::module_facts::ModuleForm;
use aiex_syntax::chunk::{ChunkKind, FunctionKind};
use aiex_syntax::line;
use std::collections::HashSet;

pub(super) const RULE: Rule = Rule {
    name: "predicate_name",
    severity: Severity::Hint,
    summary: "a function is named is_… like a guard, or a guard ends in a question mark",
    reason: "by convention, is_… is for guards, and other predicates end in a question mark",
    fix: "rename it",
    words: &[" is_", "defguard "],
    check,
};

fn check(subject: &LintContext<'_>, hits: &mut Vec<Hit>) {
    if subject.is_test() {
        return;
    }
    let mut seen = HashSet::new();
    for clause in &subject.clauses {
        if let Some((message, fix)) = misnamed(subject, clause)
            && seen.insert(&clause.chunk.id)
        {
            hits.push(Hit::new(line(clause.node), message).with_fix(fix));
        }
    }
}

fn misnamed(subject: &LintContext<'_>, clause: &Located<'_>) -> Option<(String, String)> {
    let chunk = clause.chunk;
    let ChunkKind::Function { function } = chunk.kind else {
        return None;
    };
    let name = chunk.name.as_str();
    let module = subject.module(&chunk.module)?;
    match function {
        FunctionKind::Def | FunctionKind::Defp => {
            let bare = name.strip_prefix("is_")?.trim_end_matches('?');
            // A behaviour or protocol chose the name, or it stands for the guard of the same name.
            let is_given = chunk.implements.is_some()
                || chunk.arity.1 == 0
                || module.form != ModuleForm::Module
                || is_callback(subject, module, chunk)
                || GUARDS.contains(&format!(" {name} "));
            (!is_given && !bare.is_empty()).then(|| {
                (
                    format!("{name}/{} is not a guard", chunk.arity.1),
                    format!("call it {bare}?"),
                )
            })
        }
        FunctionKind::Defguard => name.ends_with('?').then(|| {
            (
                format!(
                    "the guard {name}/{} is named like a function",
                    chunk.arity.1
                ),
                "start its name with is_ and drop the question mark".to_owned(),
            )
        }),
        _ => None,
    }
}

/// The guards of the kernel, which a module may describe or hand on.
const GUARDS: &str = " is_atom is_binary is_bitstring is_boolean is_exception is_float is_function is_integer is_list is_map \
is_map_key is_nil is_non_struct_map is_number is_pid is_port is_record is_reference is_struct is_tuple ";

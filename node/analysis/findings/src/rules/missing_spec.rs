//! Public functions left without a spec in a module that has them for the others.

use super::missing_doc::{is_callback, is_deprecated};
use super::{Hit, LintContext, Rule, Severity};
use aiex_graph::metrics::is_interface;
use aiex_reading::module_facts::ModuleForm;
use aiex_syntax::chunk::{Chunk, ChunkKind, FunctionKind};

/// Share of a module's public functions that must have a spec before the rest counts as forgotten.
const SPECIFIED_SHARE: f64 = 0.75;
/// Fewer specs than this are no habit.
const SPECIFIED_MIN: usize = 3;

pub(super) const RULE: Rule = Rule {
    name: "missing_spec",
    severity: Severity::Hint,
    summary: "a public function has no @spec, although others in its module do",
    reason: "without a spec, readers and Dialyzer cannot see the intended argument and return types",
    fix: "add @spec with the types of the arguments and the result",
    words: &["@spec"],
    check,
};

fn check(subject: &LintContext<'_>, hits: &mut Vec<Hit>) {
    if subject.is_tooling() {
        return;
    }
    for module in &subject.file.modules {
        if module.form != ModuleForm::Module {
            continue;
        }
        let is_function = |chunk: &Chunk| {
            let kind = ChunkKind::Function {
                function: FunctionKind::Def,
            };
            chunk.kind == kind && chunk.module == module.name
        };
        let interface: Vec<&Chunk> = subject
            .file
            .chunks
            .iter()
            .filter(|chunk| is_function(chunk) && is_interface(module, chunk))
            .filter(|chunk| !is_callback(subject, module, chunk))
            .collect();
        let (with, without): (Vec<&Chunk>, Vec<&Chunk>) =
            interface.iter().partition(|chunk| !chunk.specs.is_empty());
        if with.len() < SPECIFIED_MIN
            || (with.len() as f64) < interface.len() as f64 * SPECIFIED_SHARE
        {
            continue;
        }
        for chunk in without {
            let has_sibling = with.iter().any(|other| other.name == chunk.name);
            if !has_sibling && !is_deprecated(subject.text(), chunk) {
                let line = subject.line_of(chunk);
                hits.push(Hit::new(
                    line,
                    format!("{}/{} has no @spec", chunk.name, chunk.arity.1),
                ));
            }
        }
    }
}

//! Modules of a project that show how it writes one of a kind.

use super::ModuleKind;
use super::schema_idiom::has_table;
use aiex_graph::CodeGraph;
use aiex_reading::module_facts::{FileAnalysis, ModuleForm, ModuleInfo};
use std::cmp::Reverse;

/// Lists the modules of a kind, the nearest to a name first: those that share most of its namespace, then most of its words.
pub fn examples<'g>(
    graph: &'g CodeGraph,
    kind: ModuleKind,
    name: &str,
) -> Vec<(&'g ModuleInfo, &'g FileAnalysis)> {
    let mut found: Vec<_> = graph
        .modules()
        .filter(|(info, file)| is_library(file) && info.name != name && is_of(kind, info, file))
        .collect();
    found.sort_by_cached_key(|(info, _)| {
        let shared = Reverse((
            shared_parts(&info.name, name),
            shared_words(&info.name, name),
        ));
        (shared, info.name.clone())
    });
    found
}

fn is_library(file: &FileAnalysis) -> bool {
    let inside = file.path.starts_with("lib/") || file.path.contains("/lib/");
    inside && file.path.ends_with(".ex") && !file.has_error
}

fn is_of(kind: ModuleKind, info: &ModuleInfo, file: &FileAnalysis) -> bool {
    let uses = |wanted: &[&str]| {
        info.uses
            .iter()
            .any(|it| wanted.contains(&it.module.as_str()))
    };
    if info.form != ModuleForm::Module || file.defines_exception(&info.name) {
        return false;
    }
    match kind {
        ModuleKind::GenServer => uses(&["GenServer"]),
        ModuleKind::Supervisor => uses(&["Supervisor", "DynamicSupervisor"]),
        ModuleKind::Behaviour => !info.callbacks.is_empty(),
        ModuleKind::Schema => has_table(info, file),
        ModuleKind::Struct => info.struct_fields.is_some(),
        ModuleKind::Plain => {
            let plain = info.uses.is_empty() && info.behaviours.is_empty();
            plain && info.callbacks.is_empty() && info.struct_fields.is_none()
        }
    }
}

fn shared_parts(one: &str, other: &str) -> usize {
    let pairs = one.split('.').zip(other.split('.'));
    pairs.take_while(|(one, other)| one == other).count()
}

/// Of the last part: `PriceCache` and `UserCache` share one.
fn shared_words(one: &str, other: &str) -> usize {
    let words = |name: &str| super::underscore(name.rsplit('.').next().unwrap_or(name));
    let (one, other) = (words(one), words(other));
    one.split('_')
        .filter(|word| other.split('_').any(|it| it == *word))
        .count()
}

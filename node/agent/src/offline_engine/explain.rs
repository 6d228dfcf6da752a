//! Explains a file, a module or a function from the syntax tree.

use super::path_dependencies::{check_open, not_found};
use super::{EngineRefusal, IndexedSources};
use aiex_analysis::refactor::target_at;
use aiex_analysis::{Target, explain, render_markdown};
use aiex_context::ProjectIndex;

pub(super) fn run(index: &ProjectIndex, target: &str) -> Result<String, EngineRefusal> {
    let resolved = resolve(index, target)?;
    let explanation = explain(index.graph(), &IndexedSources(index), &resolved);
    Ok(index.closed().noted(render_markdown(&explanation)))
}

/// What a target names in the project.
pub(crate) fn resolve(index: &ProjectIndex, target: &str) -> Result<Target, EngineRefusal> {
    check_open(index, target)?;
    if let Some(found) = target_at(index.graph(), &IndexedSources(index), target) {
        return Ok(found);
    }
    let found = index.graph().resolve_any(target).map_err(|unresolved| {
        let hint = "name a file (lib/shop/cart.ex), a module (Shop.Cart) or a function (Shop.Cart.total/1)";
        not_found(index, unresolved.to_string(), hint)
    })?;
    check_unambiguous(index, target, &found)?;
    Ok(found)
}

/// `Cart` stands for `Shop.Cart` only if no module has that very name, and a source that was left out may have it.
fn check_unambiguous(
    index: &ProjectIndex,
    typed: &str,
    found: &Target,
) -> Result<(), EngineRefusal> {
    let (Target::Module { name: module } | Target::Function { module, .. }) = found else {
        return Ok(());
    };
    if typed.contains(module.as_str()) || !index.closed().may_hold_modules() {
        return Ok(());
    }
    let message = format!("`{typed}` may mean {module}, or a module in a file that cannot be read");
    Err(not_found(index, message, "give the module's full name"))
}

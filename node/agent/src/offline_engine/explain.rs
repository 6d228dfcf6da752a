//! Explains a file, a module or a function from the syntax tree.

use super::path_dependencies::or_outside;
use super::{EngineRefusal, IndexedSources};
use aiex_analysis::refactor::target_at;
use aiex_analysis::{Target, explain, render_markdown};
use aiex_context::ProjectIndex;

pub(super) fn run(index: &ProjectIndex, target: &str) -> Result<String, EngineRefusal> {
    let resolved = resolve(index, target)?;
    let explanation = explain(index.graph(), &IndexedSources(index), &resolved);
    Ok(render_markdown(&explanation))
}

/// What a target names in the project.
pub(crate) fn resolve(index: &ProjectIndex, target: &str) -> Result<Target, EngineRefusal> {
    if let Some(found) = target_at(index.graph(), &IndexedSources(index), target) {
        return Ok(found);
    }
    index.graph().resolve(target).map_err(|unresolved| {
        EngineRefusal::new(
            unresolved.to_string(),
            or_outside(
                index,
                "name a file (lib/shop/cart.ex), a module (Shop.Cart) or a function (Shop.Cart.total/1)",
            ),
        )
    })
}

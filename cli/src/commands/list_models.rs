//! `aiex list models`

use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use crate::present::table::table;
use aiex_proto::v1::{ListModelsRequest, ModelInfo};
use serde_json::json;

pub(super) fn run(invocation: &Invocation) -> Result<Exit, Error> {
    let reply =
        invocation.call(async |client| Ok(client.list_models(ListModelsRequest {}).await?))?;
    let models: Vec<_> = reply.models.iter().map(document).collect();
    let document = json!({"models": models, "default_model": reply.default_model});
    invocation.output.either(&document, |theme| {
        let rows: Vec<[String; 3]> = reply
            .models
            .iter()
            .map(|model| {
                let mark = if model.name == reply.default_model {
                    "default"
                } else {
                    ""
                };
                [model.name.clone(), mark.to_owned(), targets(model)]
            })
            .collect();
        table(["MODEL", "", "TARGETS"], &rows, "no models", theme)
    })?;
    Ok(Exit::Done)
}

fn document(model: &ModelInfo) -> serde_json::Value {
    let mut document = json!({"name": model.name, "targets": model.targets});
    for it in &model.health {
        document["health"][&it.target] = json!({"outcome": it.outcome, "age_ms": it.age_ms});
    }
    document
}

/// Each with the outcome of its last call, if it had one.
fn targets(model: &ModelInfo) -> String {
    let shown = |target: &String| match model.health.iter().find(|it| it.target == *target) {
        Some(it) if it.outcome == "ok" => format!("{target} (ok)"),
        Some(it) => format!(
            "{target} (failed {} s ago: {})",
            it.age_ms / 1_000,
            it.outcome
        ),
        None => target.clone(),
    };
    Vec::from_iter(model.targets.iter().map(shown)).join(", ")
}

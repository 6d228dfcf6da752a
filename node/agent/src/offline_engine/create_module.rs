//! A new module and its first test, from templates in the project's own layout.

use super::resumable_procedure::{Halt, Replay, ToolRequest};
use super::{EngineRefusal, IndexedSources, roll_back_if_failed};
use aiex_analysis::module_gen::{
    Field, GeneratedModule, ModuleKind, ModuleRequest, ProjectConventions, create,
};
use aiex_context::ProjectIndex;
use aiex_tool_calls::EditFiles;
use serde_json::json;

/// What was asked for.
pub(super) struct Order<'a> {
    pub(super) name: &'a str,
    pub(super) kind: &'a str,
    pub(super) description: &'a str,
    pub(super) fields: &'a [String],
    pub(super) dry_run: bool,
}

pub(super) fn run(
    index: &ProjectIndex,
    order: &Order<'_>,
    replay: &mut Replay,
) -> Result<String, Halt> {
    let kind = ModuleKind::parse(order.kind).ok_or_else(|| {
        let known: Vec<&str> = ModuleKind::ALL.iter().map(|kind| kind.name()).collect();
        EngineRefusal::new(
            format!("there is no module kind {:?}", order.kind),
            format!("kinds: {}", known.join(", ")),
        )
    })?;
    let fields = order.fields.iter().map(|field| Field::parse(field));
    let fields: Vec<Field> = fields.collect::<Result<_, _>>().map_err(refused)?;
    let wanted = ModuleRequest {
        kind,
        name: order.name,
        description: order.description,
        fields: &fields,
    };
    // the workspace of the turn is from before the module was written, so this holds after it too
    let surroundings = ProjectConventions::read(index.graph(), &IndexedSources(index));
    let generated = create(&wanted, &surroundings).map_err(refused)?;
    if order.dry_run {
        return Ok(preview(&generated));
    }
    let written = replay.call(EditFiles::NAME, || ToolRequest {
        text: format!("Writing {} and {}.\n", generated.path, generated.test_path),
        arguments: json!({
            "files": [
                { "path": generated.path, "content": generated.source },
                { "path": generated.test_path, "content": generated.test_source },
            ],
            "put_back": true,
        }),
    })?;
    if written.was_refused() {
        return Err(EngineRefusal::new(
            format!(
                "the module was not written: {}",
                first_line(&written.output)
            ),
            "if its file exists, choose another name or remove that file",
        )
        .into());
    }
    let originals = [
        json!({ "path": generated.path, "delete": true }),
        json!({ "path": generated.test_path, "delete": true }),
    ];
    if let Some(rollback) = roll_back_if_failed(&written, &originals, replay)? {
        return Ok(rollback.answer);
    }
    let mut done = format!(
        "Created `{}` ({}) in {} with a test in {}. No model was used: the module comes from a template.\n",
        generated.module,
        kind.name(),
        generated.path,
        generated.test_path,
    );
    if let Some(table) = &generated.table {
        done.push_str(&format!(
            "Its table needs a migration, which you can generate with: mix ecto.gen.migration create_{table}\n"
        ));
    }
    Ok(done)
}

fn refused(error: aiex_analysis::GenerationError) -> EngineRefusal {
    EngineRefusal::new(error.to_string(), error.hint())
}

fn preview(generated: &GeneratedModule) -> String {
    format!(
        "Would write {}:\n\n```elixir\n{}```\n\nand {}:\n\n```elixir\n{}```\n",
        generated.path, generated.source, generated.test_path, generated.test_source
    )
}

/// The first line of a tool's answer, for a message.
pub(super) fn first_line(text: &str) -> &str {
    text.lines()
        .find(|line| !line.trim().is_empty())
        .unwrap_or(text)
}

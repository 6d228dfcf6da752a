//! `aiex compare session A B`

use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use crate::present::amounts::dollars;
use crate::present::diff::painted;
use crate::present::table::table;
use crate::session_history::{known, whole};
use crate::theme::Theme;
use aiex_contract::{Content, Event, FileChange, TurnEnd, Usage};
use aiex_proto::v1::{ListModelsRequest, ListPricesRequest, ModelInfo, Price};
use aiex_tool_calls::edit::unified_diff;
use serde::Serialize;
use serde_json::json;
use std::collections::{BTreeMap, BTreeSet};

/// What one session did after the two parted.
#[derive(Debug, Default, Serialize)]
struct ForkOutcome {
    session_id: String,
    turns: u32,
    models: BTreeSet<String>,
    tool_calls: u32,
    usage: Usage,
    /// At today's prices; none when a model has no price.
    micro_dollars: Option<u64>,
    end: Option<TurnEnd>,
    verified: Option<bool>,
    /// From before its first change to after its last.
    #[serde(skip)]
    files: BTreeMap<String, FileChange>,
}

pub(super) fn run(
    invocation: &Invocation,
    first: &str,
    second: Option<&str>,
) -> Result<Exit, Error> {
    let ids = [
        invocation.session_id(Some(first))?,
        invocation.session_id(second)?,
    ];
    let (mut logs, routes, prices) = invocation.call(async |client| {
        let logs = [
            known(&whole(&client, &ids[0], 0).await?.1),
            known(&whole(&client, &ids[1], 0).await?.1),
        ];
        let routes = client.list_models(ListModelsRequest {}).await?.models;
        Ok((
            logs,
            routes,
            client
                .list_prices(ListPricesRequest::default())
                .await?
                .prices,
        ))
    })?;
    for log in &mut logs {
        // a fork copies none of these
        log.retain(|(_, event)| !event.event_type().starts_with("session_"));
    }
    let common = logs[0]
        .iter()
        .zip(&logs[1])
        .take_while(|(one, other)| one.1 == other.1)
        .count();
    let both =
        [0, 1].map(|side| ForkOutcome::of(&ids[side], &logs[side][common..], &routes, &prices));
    let diff = code_diff(&both);
    let document = json!({"common_events": common, "sessions": both, "diff": diff});
    invocation.output.either(&document, |theme| {
        let code = if diff.is_empty() {
            "both left the same code".to_owned()
        } else {
            painted(&diff, theme)
        };
        format!("{}\n\n{code}", figures(&both, theme))
    })?;
    Ok(Exit::Done)
}

impl ForkOutcome {
    fn of(
        session_id: &str,
        events: &[(u64, Event)],
        routes: &[ModelInfo],
        prices: &[Price],
    ) -> Self {
        let mut fork = Self {
            session_id: session_id.to_owned(),
            micro_dollars: Some(0),
            ..Self::default()
        };
        let mut route = None;
        for (_, event) in events {
            match event {
                Event::TurnStarted { .. } => (fork.turns, fork.end) = (fork.turns + 1, None),
                Event::TurnFinished { end, .. } => fork.end = Some(end.clone()),
                Event::ModelCallIntended { model, .. } => {
                    fork.models.insert(model.clone());
                    route = routes.iter().find(|route| route.name == *model);
                }
                Event::ModelReplied {
                    usage, provider, ..
                } if provider != "offline" => {
                    fork.usage = fork.usage.plus(*usage);
                    let target = route.and_then(|route| {
                        route
                            .targets
                            .iter()
                            .find(|it| it.split('/').next() == Some(provider))
                    });
                    let price = prices.iter().find(|price| Some(&price.model) == target);
                    fork.micro_dollars = fork
                        .micro_dollars
                        .zip(price)
                        .map(|(sum, price)| sum.saturating_add(cost(usage, price)));
                }
                Event::ToolCallFinished {
                    changes, verdict, ..
                } => {
                    fork.tool_calls += 1;
                    if let Some(verdict) = verdict {
                        fork.verified = verdict.obstacle().is_none().then(|| verdict.passed());
                    }
                    for change in changes {
                        let whole = fork
                            .files
                            .entry(change.path.clone())
                            .or_insert_with(|| change.clone());
                        whole.after.clone_from(&change.after);
                    }
                }
                _ => {}
            }
        }
        fork
    }
}

fn cost(usage: &Usage, price: &Price) -> u64 {
    let uncached = usage
        .input_tokens
        .saturating_sub(usage.cache_read_tokens)
        .saturating_sub(usage.cache_write_tokens);
    let parts = [
        (uncached, price.input),
        (usage.cache_read_tokens, price.cache_read),
        (usage.cache_write_tokens, price.cache_write),
        (usage.output_tokens, price.output),
    ];
    parts
        .iter()
        .fold(0_u64, |sum, (tokens, each)| {
            sum.saturating_add(tokens.saturating_mul(*each))
        })
        .div_ceil(1_000_000)
}

/// A file that only one of them changed is, for the other, what it was before that.
fn code_diff([first, second]: &[ForkOutcome; 2]) -> String {
    let left_by = |own: &ForkOutcome, other: &ForkOutcome, path: &str| {
        let content = own
            .files
            .get(path)
            .map(|it| &it.after)
            .or(other.files.get(path).map(|it| &it.before));
        content?.as_ref().map(Content::shown)
    };
    let paths: BTreeSet<_> = first.files.keys().chain(second.files.keys()).collect();
    paths
        .into_iter()
        .map(|path| {
            unified_diff(
                path,
                left_by(first, second, path).as_deref(),
                left_by(second, first, path).as_deref(),
            )
        })
        .collect()
}

fn figures(both: &[ForkOutcome; 2], theme: Theme) -> String {
    let row = |name: &str, cell: fn(&ForkOutcome) -> String| {
        [name.to_owned(), cell(&both[0]), cell(&both[1])]
    };
    let rows = [
        row("turns", |it| it.turns.to_string()),
        row("models", |it| Vec::from_iter(it.models.clone()).join(", ")),
        row("outcome", |it| {
            json!(it.end)["end"]
                .as_str()
                .unwrap_or("none")
                .replace('_', " ")
        }),
        row("verdict", |it| {
            it.verified
                .map_or("none", |passed| if passed { "passed" } else { "failed" })
                .to_owned()
        }),
        row("tool calls", |it| it.tool_calls.to_string()),
        row("tokens", |it| {
            format!(
                "{} in, {} out",
                it.usage.input_tokens, it.usage.output_tokens
            )
        }),
        row("cost", |it| {
            it.micro_dollars.map_or("no price".to_owned(), dollars)
        }),
    ];
    table(
        [
            "SINCE THEY PARTED",
            &both[0].session_id,
            &both[1].session_id,
        ],
        &rows,
        "",
        theme,
    )
}

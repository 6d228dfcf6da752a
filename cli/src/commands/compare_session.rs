//! `aiex compare session A B`

use crate::cost::PriceList;
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use crate::present::amounts::dollars;
use crate::present::diff::painted;
use crate::present::table::table;
use crate::session_history::{known, whole};
use crate::theme::Theme;
use aiex_contract::{Content, Event, FileChange, TurnEnd, Usage};
use aiex_executor::Replies;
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
    let (mut logs, prices) = invocation.call(async |client| {
        let logs = [
            known(&whole(&client, &ids[0], 0).await?.1),
            known(&whole(&client, &ids[1], 0).await?.1),
        ];
        Ok((logs, PriceList::fetch(&client).await?))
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
    let both = [0, 1].map(|side| ForkOutcome::of(&ids[side], &logs[side][common..], &prices));
    let diff = code_diff(&both);
    let document = json!({"common_events": common, "sessions": both, "diff": diff});
    invocation.output.either(&document, |theme| {
        let code = if diff.is_empty() {
            "both ended with the same code".to_owned()
        } else {
            painted(&diff, theme)
        };
        format!("{}\n\n{code}", figures(&both, theme))
    })?;
    Ok(Exit::Done)
}

impl ForkOutcome {
    fn of(session_id: &str, events: &[(u64, Event)], prices: &PriceList) -> Self {
        let mut fork = Self {
            session_id: session_id.to_owned(),
            ..Self::default()
        };
        let mut replies = Replies::default();
        for (_, event) in events {
            replies.apply(event);
            match event {
                Event::TurnStarted { .. } => (fork.turns, fork.end) = (fork.turns + 1, None),
                Event::TurnFinished { end, .. } => fork.end = Some(end.clone()),
                Event::ModelCallIntended { model, .. } => {
                    fork.models.insert(model.clone());
                }
                Event::ToolCallFinished {
                    changes, verdict, ..
                } => {
                    fork.tool_calls += 1;
                    if let Some(verdict) = verdict {
                        fork.verified = verdict.obstacle().is_none().then(|| !verdict.has_failed());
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
        (fork.usage, fork.micro_dollars) = (replies.total(), prices.of(&replies));
        fork
    }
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
        ["SINCE THE FORK", &both[0].session_id, &both[1].session_id],
        &rows,
        "",
        theme,
    )
}

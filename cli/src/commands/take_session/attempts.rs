//! Chooses among the attempts of a `--best-of`: one that is verified and changes something, then the most passed tests.

use crate::commands::show_worker::{headline, look};
use crate::error::Error;
use crate::output::Output;
use crate::session_history::since_turn;
use aiex_client::Client;
use aiex_contract::StepStatus;
use aiex_contract::background::{BackgroundPhase, BackgroundStatus};
use aiex_contract::{ErrorCode, Event, Verdict};
use aiex_worker::WorkerLink;

pub(super) async fn best(
    output: &Output,
    client: &Client,
    ids: &[String],
    waits: bool,
) -> Result<(String, BackgroundStatus), Error> {
    let mut ranked = Vec::new();
    for id in ids {
        let status = look(output, &WorkerLink::new(client.clone(), id.clone()), waits).await?;
        let Some(work) = status.work() else {
            return Err(Error::refused(
                ErrorCode::Conflict,
                format!(
                    "the --best-of attempt {id} is not on a worker; its changes may already be merged"
                ),
                "to merge this attempt anyway, add --this-attempt",
            ));
        };
        if !status.phase.is_at_rest() {
            return Err(super::unfinished(&status));
        }
        let events = since_turn(client, id, None).await?.events;
        let last = events.iter().rev().find_map(|(_, event)| match event {
            Event::ToolCallFinished { verdict, .. } => verdict.as_ref().map(passed_tests),
            Event::TurnStarted { .. } => Some(0),
            _ => None,
        });
        let last = work
            .present_report()
            .map(|it| passed_tests(&it.1.verdict))
            .filter(|it| *it > 0)
            .or(last);
        output.note(&format!(
            "{id}  passed tests: {}  {}",
            last.unwrap_or(0),
            headline(&status)
        ));
        ranked.push((
            (
                work.tree != work.request.tree,
                status.phase == BackgroundPhase::Done && status.reason.is_empty(),
                last,
            ),
            id.clone(),
            status,
        ));
    }
    let (_, id, status) = ranked
        .into_iter()
        .rev()
        .max_by_key(|it| it.0)
        .unwrap_or_default();
    output.note(&format!("taking {id}"));
    Ok((id, status))
}

/// Of `1 doctest, 12 tests, 0 failures in …`.
fn passed_tests(verdict: &Verdict) -> u64 {
    let step = verdict
        .steps
        .iter()
        .find(|it| it.name == "tests" && it.status == StepStatus::Passed);
    let words = Vec::from_iter(
        step.and_then(|it| it.detail.lines().next())
            .unwrap_or_default()
            .split(' '),
    );
    let count = |kinds: &[&str]| -> u64 {
        let named = words
            .windows(2)
            .filter(|it| kinds.iter().any(|kind| it[1].starts_with(kind)));
        named
            .flat_map(|it| it[0].parse::<u32>())
            .map(u64::from)
            .sum()
    };
    // a step passes with failures that the session did not cause
    count(&["test", "doctest", "propert", "feature"]).saturating_sub(count(&["failure"]))
}

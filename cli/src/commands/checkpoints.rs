//! `aiex create|list|show|tag|compare|export checkpoint` and `remove tag`: all that leaves the files alone.

use crate::args::CreateCheckpoint;
use crate::environment::{now_unix_ms, time_zone};
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use crate::present::checkpoint_diff::{between, text};
use crate::present::table::{table, time};
use crate::theme::Theme;
use aiex_checkpoints::{Checkpoint, Checkpoints};
use serde_json::json;
use std::path::Path;

/// Works on this project's store. Other processes wait meanwhile, so nothing is printed or asked inside.
pub(super) fn with_store<T>(
    invocation: &Invocation,
    work: impl FnOnce(&mut Checkpoints<'_>) -> Result<T, Error>,
) -> Result<T, Error> {
    let config = invocation.checkpoints(&invocation.workplace()?);
    invocation.background.record_writes();
    work(&mut Checkpoints::open(&config, now_unix_ms())?)
}

pub(super) fn create(invocation: &Invocation, args: &CreateCheckpoint) -> Result<Exit, Error> {
    let retention = invocation.settings(None)?.checkpoints;
    tell(invocation, |store| {
        let created = store.create(&args.label, args.tag.as_deref())?;
        store.prune(retention).map(|()| created)
    })
}

pub(super) fn tag(invocation: &Invocation, name: &str, tag: &str) -> Result<Exit, Error> {
    tell(invocation, |store| store.tag(store.find(name)?.number, tag))
}

pub(super) fn untag(invocation: &Invocation, tag: &str) -> Result<Exit, Error> {
    tell(invocation, |store| store.untag(tag))
}

pub(super) fn export(invocation: &Invocation, name: &str, directory: &Path) -> Result<Exit, Error> {
    let directory = invocation.environment.cwd.join(directory);
    with_store(invocation, |store| {
        Ok(store.export(store.find(name)?.tree(), &directory)?)
    })?;
    let shown = directory.display().to_string();
    invocation
        .output
        .either(&json!({"directory": shown}), |_| shown.clone())?;
    Ok(Exit::Done)
}

pub(super) fn list(invocation: &Invocation) -> Result<Exit, Error> {
    let all = with_store(invocation, |store| Ok(store.list()?))?;
    invocation
        .output
        .either(&json!({"checkpoints": all}), |theme| listed(&all, theme))?;
    Ok(Exit::Done)
}

pub(super) fn show(invocation: &Invocation, name: &str) -> Result<Exit, Error> {
    let (changes, found) = with_store(invocation, |store| {
        let found = store.find(name)?;
        Ok((between(store, found.before, found.tree())?, found))
    })?;
    let document = json!({"checkpoint": found, "changes": changes});
    invocation.output.either(&document, |theme| {
        format!("{}\n\n{}", listed(&[found], theme), text(&changes, theme))
    })?;
    Ok(Exit::Done)
}

pub(super) fn compare(
    invocation: &Invocation,
    from: &str,
    to: Option<&str>,
) -> Result<Exit, Error> {
    let changes = with_store(invocation, |store| {
        let from = store.find(from)?.tree();
        let to = match to {
            Some(name) => store.find(name)?.tree(),
            None => store.present(Some(from))?,
        };
        between(store, from, to)
    })?;
    invocation
        .output
        .either(&json!({"changes": changes}), |theme| text(&changes, theme))?;
    Ok(Exit::Done)
}

fn tell(
    invocation: &Invocation,
    work: impl FnOnce(&mut Checkpoints<'_>) -> Result<Checkpoint, aiex_checkpoints::Error>,
) -> Result<Exit, Error> {
    let checkpoint = with_store(invocation, |store| Ok(work(store)?))?;
    invocation.output.either(&checkpoint, |theme| {
        listed(std::slice::from_ref(&checkpoint), theme)
    })?;
    Ok(Exit::Done)
}

fn listed(checkpoints: &[Checkpoint], theme: Theme) -> String {
    let zone = time_zone();
    let rows: Vec<_> = checkpoints
        .iter()
        .map(|it| {
            let unfinished = it.after.map_or(" (not finished)", |_| "");
            [
                it.number.to_string(),
                time(it.at_unix_ms, &zone),
                it.tags.join(","),
                format!("{}{unfinished}", it.label),
            ]
        })
        .collect();
    table(
        ["CHECKPOINT", "TIME", "TAGS", "STEP"],
        &rows,
        "no checkpoints",
        theme,
    )
}

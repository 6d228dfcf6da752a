//! Appends of 256-byte events, acknowledged after fsync: the journal as a node uses it, and the consensus
//! below it alone.

use crate::Bench;
use crate::closed_loop::{self, Looped, Window};
use crate::disk_probe::{self, Probed};
use crate::report::{Line, Report};
use crate::session_node::{self, SessionNode};
use crate::sync_counter::SyncCounter;
use aiex_coordinator::{Config, Coordinator, StateMachine, StateTx};
use aiex_session::{ContentBlock, Event, EventStore as _, StopReason, Usage, encode};
use anyhow::Context as _;
use bytes::Bytes;
use std::sync::Arc;
use std::time::Duration;

const AREA: &str = "append";
const EVENT_BYTES: usize = 256;
const WRITERS: [usize; 2] = [1, 64];
const WINDOW: Window = Window {
    warm_up: Duration::from_secs(1),
    counted: Duration::from_secs(5),
};

pub(crate) fn measure(bench: &Bench, report: &mut Report) -> anyhow::Result<()> {
    let runtime = tokio::runtime::Runtime::new()?;
    let syncs = SyncCounter::install()?;
    runtime.block_on(through_journal(bench, &syncs, report))?;
    runtime.block_on(through_consensus(bench, report))
}

/// The whole way: seal, propose, sync, apply, answer.
async fn through_journal(
    bench: &Bench,
    syncs: &SyncCounter,
    report: &mut Report,
) -> anyhow::Result<()> {
    let folder = bench.folder("append-journal")?;
    let event = event_of(EVENT_BYTES)?;
    let mut first_session = 0;
    let node = SessionNode::start(&folder.join("node")).await?;
    for writers in WRITERS {
        let probed = disk_probe::run(&folder)?;
        let store = node.store()?;
        let sessions: Vec<_> = (first_session..first_session + writers)
            .map(session_node::session)
            .collect();
        first_session += writers;
        for session in &sessions {
            let first = session_node::append(*session, 0, vec![session_node::created()]);
            store.append(first).await.context("create a session")?;
        }
        let synced = syncs.count();
        let event = event.clone();
        let looped = closed_loop::run(writers, WINDOW, move |writer, nth| {
            let store = Arc::clone(&store);
            let append = session_node::append(sessions[writer], nth + 1, vec![event.clone()]);
            async move { Ok(store.append(append).await.map(drop)?) }
        })
        .await?;
        let synced = syncs.count() - synced;
        tell(report, "journal", writers, &looped, &probed);
        // syncs are counted over the warm-up too: its appends come at the same rate
        let appends = looped.per_second * WINDOW.whole().as_secs_f64();
        let shared = Line::new(
            AREA,
            format!("{}: syncs per append", who("journal", writers)),
            synced as f64 / appends.max(1.0),
            "",
        );
        report.add(shared);
    }
    node.stop().await
}

/// Entries of the same size into a machine that only keeps them.
async fn through_consensus(bench: &Bench, report: &mut Report) -> anyhow::Result<()> {
    let folder = bench.folder("append-consensus")?;
    let config = Config::new(folder.join("node"));
    let (handle, coordinator) = Coordinator::start(config, Arc::new(LastEntry)).await?;
    let entry = Bytes::from(vec![b'e'; EVENT_BYTES]);
    for writers in WRITERS {
        let probed = disk_probe::run(&folder)?;
        let (proposer, entry) = (handle.clone(), entry.clone());
        let looped = closed_loop::run(writers, WINDOW, move |writer, _| {
            let shard = proposer.shard_of(session_node::session(writer).as_bytes());
            let (handle, entry) = (proposer.clone(), entry.clone());
            async move { Ok(handle.propose(shard, entry).await.map(drop)?) }
        })
        .await?;
        tell(report, "consensus alone", writers, &looped, &probed);
    }
    coordinator.shutdown().await?;
    Ok(())
}

/// A machine whose state is its last entry.
struct LastEntry;

impl StateMachine for LastEntry {
    fn apply(&self, tx: &mut dyn StateTx, _index: u64, entry: &[u8]) -> Vec<u8> {
        tx.put(b"last", entry);
        Vec::new()
    }
}

fn tell(report: &mut Report, layer: &str, writers: usize, looped: &Looped, probed: &Probed) {
    let who = who(layer, writers);
    let (p50, p99) = (looped.times.median(), looped.times.percentile(99.0));
    let ratio = p50.as_secs_f64() / probed.median.as_secs_f64();
    let against = format!("{ratio:.1} × an fdatasync ({})", probed.words());
    report.add(Line::millis(AREA, format!("{who}: p50"), p50).note(against));
    report.add(Line::millis(AREA, format!("{who}: p99"), p99));
    let times = looped.per_second / probed.per_second;
    let against = format!(
        "{times:.1} × one writer's syncs ({:.0}/s)",
        probed.per_second
    );
    let rate = Line::new(AREA, format!("{who}: rate"), looped.per_second, "appends/s");
    report.add(rate.note(against));
}

fn who(layer: &str, writers: usize) -> String {
    let plural = if writers == 1 { "" } else { "s" };
    format!("{layer}, {writers} writer{plural}")
}

/// A model's reply that takes `bytes` as a stored event.
fn event_of(bytes: usize) -> anyhow::Result<Event> {
    let reply = |text: String| Event::ModelReplied {
        turn: 1,
        call_id: "call".to_owned(),
        provider: "bench".to_owned(),
        content: vec![ContentBlock::Text { text }],
        stop: StopReason::EndTurn,
        usage: Usage::default(),
    };
    let empty = encode(&reply(String::new()))?.len();
    let text = bytes
        .checked_sub(empty)
        .context("the event is larger without text")?;
    Ok(reply("x".repeat(text)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn events_have_the_size_they_are_said_to_have() {
        assert_eq!(encode(&event_of(EVENT_BYTES).unwrap()).unwrap().len(), 256);
        assert!(event_of(10).is_err());
    }
}

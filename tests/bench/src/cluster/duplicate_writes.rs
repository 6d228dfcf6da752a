//! Every note is sent twice, also at once and by way of different nodes: it must stand once.

use crate::Bench;
use crate::cluster::aiex::{Aiex, create_session};
use crate::report::{Goal, Line, Report};
use aiex_client::Client;
use aiex_proto::v1::{AddNoteRequest, GetSessionRequest};
use anyhow::{Context as _, ensure};
use std::time::Instant;
use tokio::task::JoinSet;

const AREA: &str = "repeats";
/// Clients side by side, each with a session of its own.
const CLIENTS: usize = 256;
/// Tries of one append, for an election in between.
const TRIES_MAX: usize = 50;

pub(crate) async fn measure(bench: &Bench, report: &mut Report) -> anyhow::Result<()> {
    let home = bench.folder("repeats")?;
    let aiex = Aiex::start(&bench.binaries, &home).await?;
    let clients = aiex.connect_each().await?;
    let notes = bench.repeats / 2 / CLIENTS;
    let started = Instant::now();
    let mut writers = JoinSet::new();
    for number in 0..CLIENTS {
        let (one, other) = (number % clients.len(), (number + 1) % clients.len());
        writers.spawn(write(clients[one].clone(), clients[other].clone(), notes));
    }
    let mut surplus = 0;
    while let Some(done) = writers.join_next().await {
        surplus += done.context("a writer failed")??;
    }
    let sent = 2 * notes * CLIENTS;
    let rate = sent as f64 / started.elapsed().as_secs_f64();
    let line = Line::new(
        AREA,
        format!("events too many or too few after {sent} appends"),
        surplus as f64,
        "",
    );
    let note = format!("{} notes, each sent twice; {rate:.0} appends/s", sent / 2);
    report.add(line.goal(Goal::at_most(0.0)).note(note));
    Ok(())
}

/// Leaves `count` notes in a new session, each twice. Gives by how many events the session differs from what it should be.
async fn write(one: Client, other: Client, count: usize) -> anyhow::Result<u64> {
    let session = create_session(&one).await?.to_string();
    let before = head(&one, &session).await?;
    for number in 0..count {
        let expected = before + 1 + number as u64;
        let note = AddNoteRequest {
            session_id: session.clone(),
            request_id: format!("note-{number}"),
            expected_seq: None,
            text: format!("note {number}"),
        };
        // every other one at once, so that neither is the first
        let (first, second) = if number % 2 == 0 {
            tokio::try_join!(send(&one, &note), send(&other, &note))?
        } else {
            (send(&one, &note).await?, send(&other, &note).await?)
        };
        ensure!(
            (first, second) == (expected, expected),
            "note {number} of {session} stands at {first} and {second}, not at {expected}"
        );
    }
    let after = head(&other, &session).await?;
    Ok(after.abs_diff(before + count as u64))
}

/// Sends until it is acknowledged, and gives its place.
async fn send(client: &Client, note: &AddNoteRequest) -> anyhow::Result<u64> {
    let mut tries = 0;
    loop {
        match client.add_note(note.clone()).await {
            Ok(reply) => return Ok(reply.seq),
            Err(error) if tries == TRIES_MAX => return Err(error.into()),
            Err(_) => tries += 1,
        }
    }
}

async fn head(client: &Client, session: &str) -> anyhow::Result<u64> {
    let request = GetSessionRequest {
        session_id: session.to_owned(),
        ..Default::default()
    };
    let detail = client.get(request).await?;
    Ok(detail
        .summary
        .context("a session without a summary")?
        .head_seq)
}

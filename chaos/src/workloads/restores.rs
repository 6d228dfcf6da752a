//! What people do around a quorum restore: they write and erase sessions, take backups and check the audit log.

pub(crate) mod operator;

use crate::history::restores::{Acknowledged, Contents, SessionContent};
use crate::seed::Random;
use aiex_client::{Client, Error, payload_of};
use aiex_proto::code::ErrorCode;
use aiex_proto::v1::{
    AddNoteRequest, CreateSessionRequest, EraseSessionRequest, GetSessionRequest,
};
use anyhow::{Context as _, Result, bail};
use std::collections::BTreeMap;
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// How long a call is repeated while the cluster says that it may work later.
const TRY_LIMIT: Duration = Duration::from_secs(60);
const RETRY_AFTER: Duration = Duration::from_millis(200);
/// The search for a session on a given shard fails after this many new sessions, because chance no longer explains it.
const CREATIONS_MAX: usize = 500;

/// Whether every replica is up while a note is written.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Exposure {
    Safe,
    SurvivorIsDown,
}

/// Writes and erases sessions, and remembers what the cluster has acknowledged.
pub(crate) struct Author {
    client: Client,
    random: Random,
    /// The shard of each session that was ever created.
    shards: BTreeMap<String, u32>,
    notes_written: usize,
    pub(crate) acknowledged: Acknowledged,
}

impl Author {
    pub(crate) fn new(client: Client, seed: u64) -> Self {
        Self {
            client,
            random: Random::new(seed, "author"),
            shards: BTreeMap::new(),
            notes_written: 0,
            acknowledged: Acknowledged::default(),
        }
    }

    /// Creates sessions until one is on `shard`, and returns that one.
    pub(crate) async fn create_on(&mut self, shard: u32) -> Result<String> {
        for _ in 0..CREATIONS_MAX {
            let request = CreateSessionRequest {
                request_id: format!("restores-{}", self.shards.len()),
                title: "restores".to_owned(),
                project: "chaos".to_owned(),
            };
            let created = insist(|| self.client.create(request.clone())).await?;
            self.shards
                .insert(created.session_id.clone(), created.shard);
            if created.shard == shard {
                return Ok(created.session_id);
            }
        }
        bail!("no new session is on shard {shard}")
    }

    /// Writes `count` notes into `session`, and a few into other sessions.
    ///
    /// A refused note is no error here: the checker finds the session unreadable.
    pub(crate) async fn write(&mut self, session: &str, count: u64, exposure: Exposure) {
        let all = Vec::from_iter(self.shards.keys().cloned());
        for _ in 0..count {
            self.write_one(session, exposure).await;
            if self.random.chance(30) {
                let other = &all[self.random.index(all.len())];
                self.write_one(other, exposure).await;
            }
        }
    }

    pub(crate) async fn erase(&mut self, session: &str) -> Result<()> {
        let request = EraseSessionRequest {
            session_id: session.to_owned(),
            reason: "chaos".to_owned(),
        };
        insist(|| self.client.erase_session(request.clone()))
            .await
            .context("erase a session")?;
        self.acknowledged.erased.insert(session.to_owned());
        Ok(())
    }

    /// Returns the erased sessions that can be read.
    pub(crate) async fn readable_erased(&self) -> Vec<String> {
        let mut readable = Vec::new();
        for session in &self.acknowledged.erased {
            if let SessionContent::Notes(_) = read(&self.client, session).await {
                readable.push(session.clone());
            }
        }
        readable
    }

    /// Reads every session that was ever created through `client`.
    pub(crate) async fn read_all(&self, client: &Client) -> Contents {
        let mut contents = Contents::new();
        for session in self.shards.keys() {
            contents.insert(session.clone(), read(client, session).await);
        }
        contents
    }

    async fn write_one(&mut self, session: &str, exposure: Exposure) {
        self.notes_written += 1;
        let text = format!("note-{}", self.notes_written);
        let request = AddNoteRequest {
            session_id: session.to_owned(),
            request_id: text.clone(),
            expected_seq: None,
            text: text.clone(),
        };
        if insist(|| self.client.add_note(request.clone()))
            .await
            .is_err()
        {
            return;
        }

        let Acknowledged {
            safe_notes,
            exposed_notes,
            ..
        } = &mut self.acknowledged;
        match exposure {
            Exposure::Safe => safe_notes.entry(session.to_owned()).or_default().push(text),
            Exposure::SurvivorIsDown => drop(exposed_notes.insert(text)),
        }
    }
}

async fn read(client: &Client, session: &str) -> SessionContent {
    let request = GetSessionRequest {
        session_id: session.to_owned(),
        include_events: true,
        ..GetSessionRequest::default()
    };
    match insist(|| client.get(request.clone())).await {
        Ok(detail) => {
            let notes = detail
                .events
                .iter()
                .filter(|event| event.r#type == "note_added");
            let text_of = |event| payload_of(event)["text"].as_str().map(str::to_owned);
            SessionContent::Notes(notes.filter_map(text_of).collect())
        }
        Err(error) if error.code == ErrorCode::NotFound => SessionContent::NotFound,
        Err(error) => SessionContent::Unreadable(error.message),
    }
}

async fn insist<T, F: Future<Output = Result<T, Error>>>(call: impl Fn() -> F) -> Result<T, Error> {
    let deadline = Instant::now() + TRY_LIMIT;
    loop {
        match call().await {
            Err(error) if error.retryable && Instant::now() < deadline => sleep(RETRY_AFTER).await,
            settled => return settled,
        }
    }
}

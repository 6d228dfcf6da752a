//! Writers with a client each, whose acknowledged notes are looked up afterwards by their numbers.

use super::aiex::Aiex;
use super::driver::{Calls, Driver, PAYLOAD_BYTES};
use aiex_client::Client;
use aiex_proto::v1::{AddNoteRequest, GetSessionRequest};
use anyhow::Result;
use async_trait::async_trait;
use std::collections::BTreeSet;
use std::sync::atomic::{AtomicU64, Ordering};
use tokio::sync::Mutex;

pub(super) struct NumberedNotes {
    writers: Vec<(String, Client)>,
    next: AtomicU64,
    acknowledged: Mutex<BTreeSet<u64>>,
}

impl NumberedNotes {
    pub(super) async fn connect(aiex: &Aiex, clients: usize) -> Result<Self> {
        Ok(Self {
            writers: aiex
                .sessions_at_leaders(clients, Calls::OwnConnection)
                .await?,
            next: AtomicU64::new(0),
            acknowledged: Mutex::default(),
        })
    }

    /// How many notes were acknowledged, and how many of those are not stored.
    pub(super) async fn count_lost(&self) -> Result<(usize, usize)> {
        let mut lost = self.acknowledged.lock().await.clone();
        let acknowledged = lost.len();
        for (session, client) in &self.writers {
            let request = GetSessionRequest {
                session_id: session.clone(),
                include_events: true,
                ..Default::default()
            };
            for event in client.get(request).await?.events {
                let payload: serde_json::Value = serde_json::from_str(&event.payload_json)?;
                if let Some(text) = payload["text"].as_str() {
                    lost.remove(&text.parse()?);
                }
            }
        }
        Ok((acknowledged, lost.len()))
    }
}

#[async_trait]
impl Driver for NumberedNotes {
    async fn append(&self, client: usize) -> Result<()> {
        let (session, client) = &self.writers[client];
        let number = self.next.fetch_add(1, Ordering::Relaxed);
        let note = AddNoteRequest {
            session_id: session.clone(),
            request_id: format!("note-{number}"),
            expected_seq: None,
            text: format!("{number:0PAYLOAD_BYTES$}"),
        };
        client.add_note_unmerged(note).await?;
        self.acknowledged.lock().await.insert(number);
        Ok(())
    }
}

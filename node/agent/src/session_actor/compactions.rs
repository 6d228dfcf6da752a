//! Keeps what the actor holds, and what the next one must replay, from growing: compactions and snapshots.

use super::SessionActor;
use crate::error::Error;
use crate::prompt::{self, Compacted};
use crate::session_memory::{SessionMemory, Unsaved};
use crate::tasks;
use aiex_context::Earlier;
use aiex_llm::OFFLINE;
use aiex_session::{Actor, Compaction, Event, Message};
use std::sync::Arc;

/// Bytes of messages from which a session that asks no model is compacted: nobody counts its tokens.
const UNCOUNTED_BYTES_MAX: usize = 2 << 20;

impl SessionActor {
    /// Carries out a compaction that a person asked for, unless it saves nothing.
    pub(super) async fn compact(&mut self, asked: Compaction, actor: &Actor) -> Result<(), Error> {
        self.dependencies
            .check_feature_level([Event::ConversationCompacted(asked)].iter())?;
        let (dependencies, memory) = (Arc::clone(&self.dependencies), self.memory());
        let work = move || {
            prompt::compacted(&dependencies, &memory, asked.strategy).map_err(|failure| {
                Error::Rejected {
                    code: failure.code,
                    message: failure.message,
                    hint: failure.hint,
                }
            })
        };
        if let Some(Compacted {
            compaction,
            earlier,
            ..
        }) = tasks::computing(work).await?
        {
            self.commit(vec![Event::ConversationCompacted(compaction)], actor)
                .await?;
            self.take_summary(earlier);
        }
        Ok(())
    }

    /// Writes the next compaction's summary while the model answers, or between turns. Owner of the task: the agent. Ends:
    /// with the summary.
    pub(super) fn prepare_compaction(&self) {
        if !self.dependencies.records_compactions()
            || ["", OFFLINE].contains(&&*self.state.last_model)
        {
            return;
        }
        let (dependencies, memory) = (Arc::clone(&self.dependencies), self.memory());
        self.tracker
            .spawn_blocking(move || prompt::prepare_compaction(&dependencies, &memory));
    }

    /// Takes over a summary that was written beside the actor, if it is of the same messages.
    pub(super) fn take_summary(&mut self, earlier: Arc<Earlier>) {
        if earlier == self.earlier {
            self.earlier = earlier;
        }
    }

    /// The compaction of all turns before the running one, when those have become large.
    pub(super) fn uncounted_compaction(&self) -> Option<Compaction> {
        let turn = self
            .state
            .turn
            .as_ref()
            .filter(|turn| turn.model_calls == 0)?;
        let before = self.state.messages.iter().take(turn.first_message);
        let is_large = before.map(Message::text_bytes).sum::<usize>() > UNCOUNTED_BYTES_MAX;
        (is_large && self.dependencies.records_compactions()).then(|| Compaction {
            kept_messages: self
                .state
                .turn_messages()
                .len()
                .try_into()
                .unwrap_or(u32::MAX),
            // whatever the window of the next model allows
            summary_tokens_max: u32::MAX,
            ..Compaction::default()
        })
    }

    /// Between turns only: a turn has limits, so its replay has, too. Owner of the task: the agent. Ends: with the save.
    pub(super) fn save_snapshot_if_due(&mut self) {
        if self.state.turn.is_some()
            || !self.unsaved.is_due()
            || !self.dependencies.records_compactions()
        {
            return;
        }
        self.unsaved = Unsaved::default();
        let (memory, session) = (self.memory(), self.session);
        let (store, stopping) = (Arc::clone(&self.dependencies.store), self.stopping.clone());
        tasks::spawn(&self.tracker, self.span(), async move {
            stopping
                .run_until_cancelled(memory.save(&*store, session))
                .await;
        });
    }

    fn memory(&self) -> SessionMemory {
        SessionMemory {
            state: self.state.clone(),
            earlier: Arc::clone(&self.earlier),
            unsaved: self.unsaved,
        }
    }
}

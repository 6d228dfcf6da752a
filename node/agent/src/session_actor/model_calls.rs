//! Model calls: assemble, record the intent, call, pass deltas on, record the outcome.
//!
//! Calling, and assembling a turn's first prompt, run in tasks of their own; the actor stays free to hear a cancel.

use super::append_events::Staged;
use super::model_tasks::{self, ModelTask};
use super::{ModelFailure, SessionActor};
use crate::answer_checks::{self, Answer};
use crate::check_against_project::{Doubts, Reading};
use crate::client_frames::{DeltaKind, Outgoing};
use crate::clock::{Moment, now};
use crate::config::PromptCache;
use crate::error::Error;
use crate::metrics;
use crate::offline_fallback;
use crate::prompt::{PreparedCall, PromptInput, prepare};
use crate::tasks;
use crate::turn::{Step, next_step, with_own_call_ids};
use aiex_llm::{OFFLINE, Reply, StreamEvent};
use aiex_session::{Command, Event, TurnEnd};
use std::sync::Arc;
use tokio_util::sync::{CancellationToken, DropGuard};
use tracing::Instrument;

/// Most text of an unfinished answer kept for clients that attach in the middle of it.
const SAID_BYTES_MAX: usize = 1 << 20;

/// A call being assembled or answered. Dropping it ends its task; the provider sees the connection close.
pub(super) struct ModelCall {
    call_id: String,
    token: CancellationToken,
    _ends_with_this: DropGuard,
    begun: Moment,
    /// How long the conversation was that its prompt is made of.
    messages: usize,
    /// The route that is asked, and the tokens that we counted in its prompt.
    counted: (String, u64),
    said: String,
    /// True when more was said than is kept.
    said_more: bool,
}

impl ModelCall {
    /// The text of the answer up to now; `None` when there is none, or too much of it.
    pub(super) fn said_so_far(&self) -> Option<&str> {
        (!self.said.is_empty() && !self.said_more).then_some(&*self.said)
    }

    fn says(&mut self, text: &str) {
        if self.said.len() + text.len() > SAID_BYTES_MAX {
            self.said_more = true;
        }
        if !self.said_more {
            self.said.push_str(text);
        }
    }
}

impl SessionActor {
    /// True while a task works on this call.
    pub(super) fn calls_model(&self, call_id: &str) -> bool {
        self.model_call
            .as_ref()
            .is_some_and(|call| call.call_id == call_id)
    }

    /// Begins a call by assembling its prompt; its intent is recorded when that is done.
    pub(super) fn begin_model_call(&mut self, call_id: String) {
        let Some(call) = PromptInput::of_turn(&self.state, &self.earlier, call_id.clone()) else {
            return;
        };
        if let Some(task) = self.open_model_call(call_id) {
            model_tasks::model_preparation(
                &self.tracker,
                task,
                Arc::clone(&self.dependencies),
                call,
            );
        }
    }

    fn open_model_call(&mut self, call_id: String) -> Option<ModelTask> {
        let token = CancellationToken::new();
        let task = self.model_task(&call_id, &token)?;
        self.model_call = Some(ModelCall {
            call_id,
            _ends_with_this: token.clone().drop_guard(),
            token,
            begun: now(),
            messages: self.state.messages.len(),
            counted: Default::default(),
            said: String::new(),
            said_more: false,
        });
        Some(task)
    }

    /// Records a tool's outcome. Where the model goes on after it, the intent of that call shares the append.
    pub(super) async fn record_and_go_on(
        &mut self,
        outcome: Command,
        tree: Option<aiex_session::Event>,
    ) -> Result<(), Error> {
        let mut staged = self.nothing_staged();
        self.stage(&mut staged, outcome)?;
        if let Some(tree) = tree.filter(|_| !staged.events.is_empty()) {
            self.stage_event(&mut staged, tree);
        }
        let next = match staged.events.is_empty() {
            true => None,
            false => self.prepare_next_call().await,
        };
        // what fails or is refused here does so again, and is dealt with, as a step of its own
        let next = next.filter(|prepared| self.stage_intent(&mut staged, prepared).is_ok());
        self.commit_staged(staged, Ok(())).await?;
        if let Some(prepared) = next {
            self.open_model_call(prepared.request.call_id.clone());
            self.send_prompt(prepared);
        }
        Ok(())
    }

    /// The actor waits for this, so it is not done where an index may have to be built.
    async fn prepare_next_call(&self) -> Option<PreparedCall> {
        let limits = &self.dependencies.config;
        let step = next_step(&self.state, self.session, None, limits, self.worked_ms());
        let Step::CallModel { call_id } = step.filter(|_| self.model_call.is_none())? else {
            return None;
        };
        let span = tracing::info_span!("model_prompt", call = %call_id);
        let call = PromptInput::of_turn(&self.state, &self.earlier, call_id);
        let (call, dependencies) = (
            call.filter(|it| it.model == OFFLINE || !it.looks_up())?,
            Arc::clone(&self.dependencies),
        );
        let work = tasks::computing(move || Ok(prepare(&dependencies, call)));
        work.instrument(span).await.ok()?.ok()
    }

    pub(super) async fn model_prepared(
        &mut self,
        call_id: &str,
        prepared: Result<Box<PreparedCall>, ModelFailure>,
    ) -> Result<(), Error> {
        if !self.calls_model(call_id) {
            return Ok(());
        }
        let prepared = match prepared {
            Ok(prepared) => *prepared,
            Err(failure) => return self.model_failed(call_id, failure).await,
        };
        let messages = self.model_call.as_ref().map(|call| call.messages);
        if !self.is_intended(call_id) && messages != Some(self.state.messages.len()) {
            // it was steered meanwhile
            self.ask_again(call_id);
            return Ok(());
        }
        let recorded = self.together(|actor, staged| actor.stage_intent(staged, &prepared));
        if let Err(error) = recorded.await {
            return self.end_impossible(error).await;
        }
        self.send_prompt(prepared);
        Ok(())
    }

    fn stage_intent(&mut self, staged: &mut Staged, prepared: &PreparedCall) -> Result<(), Error> {
        let uncounted = self
            .uncounted_compaction()
            .filter(|_| prepared.counted_tokens == 0);
        if !self.is_intended(&prepared.request.call_id) {
            let intent = Command::IntendModelCall {
                call_id: prepared.request.call_id.clone(),
                model: prepared.request.model.clone(),
                prompt_tokens: prepared.prompt_tokens,
                prompt_digest: prepared.digest.clone(),
                shown: prepared.shown.clone(),
                worked_ms: self.worked_ms(),
            };
            self.stage(staged, intent)?;
        }
        let counted = prepared.compacted.as_ref().map(|it| it.compaction);
        if let Some(compaction) = counted.or(uncounted) {
            self.stage_event(staged, Event::ConversationCompacted(compaction));
        }
        Ok(())
    }

    /// Asks the model, once the intent of the open call is committed.
    fn send_prompt(&mut self, mut prepared: PreparedCall) {
        prepared.request.wants_long_cache = match self.dependencies.config.prompt_cache {
            PromptCache::Auto => self.dependencies.lost_caches.has_lost(self.session),
            PromptCache::Short => false,
            PromptCache::Long => true,
        };
        if let Some(compacted) = prepared.compacted {
            if compacted.was_prepared {
                metrics::compaction_prepared();
            }
            self.take_summary(compacted.earlier);
        }
        if prepared.is_full {
            self.prepare_compaction();
        }
        let Some(call) = &mut self.model_call else {
            return;
        };
        call.counted = (prepared.request.model.clone(), prepared.counted_tokens);
        let token = call.token.clone();
        if let Some(task) = self.model_task(&prepared.request.call_id, &token) {
            let dependencies = Arc::clone(&self.dependencies);
            let turn = self.state.turn.as_ref();
            let reading = turn.and_then(|turn| Reading::of(&prepared.request, turn));
            model_tasks::model_call(
                &self.tracker,
                task,
                dependencies,
                prepared.request,
                reading,
                self.retries_of_call(),
            );
        }
    }

    fn model_task(&self, call_id: &str, token: &CancellationToken) -> Option<ModelTask> {
        Some(ModelTask {
            call_id: call_id.to_owned(),
            mailbox: self.own_mailbox.upgrade()?,
            cancel: token.clone(),
            turn: self.span(),
        })
    }

    /// Drops a running call; its provider sees the connection close.
    pub(super) fn end_model_call(&mut self) {
        if let Some(call) = self.model_call.take() {
            metrics::model_call("ended", call.begun.elapsed());
        }
    }

    pub(super) fn model_spoke(&mut self, call_id: &str, event: StreamEvent) {
        let Some(call) = self
            .model_call
            .as_mut()
            .filter(|call| call.call_id == call_id)
        else {
            return;
        };
        let (kind, text) = match event {
            StreamEvent::TextDelta(text) => {
                call.says(&text);
                (DeltaKind::Text, text)
            }
            StreamEvent::ThinkingDelta(text) => (DeltaKind::Thinking, text),
            StreamEvent::ToolUseStarted { name, .. } => (DeltaKind::Progress, name),
            // the whole reply comes by itself, once it was held against the project
            StreamEvent::Finished(_) => return,
        };
        let turn = self.state.turn.as_ref().map_or(0, |turn| turn.number);
        self.broadcast(&Outgoing::Delta { turn, kind, text });
    }

    pub(super) fn model_retries(&mut self, call_id: &str, why: &str) {
        let Some(call) = self
            .model_call
            .as_mut()
            .filter(|call| call.call_id == call_id)
        else {
            return;
        };
        (call.said, call.said_more) = Default::default();
        let (turn, text) = (
            self.state.turns,
            format!("{}{why}", aiex_contract::RETRYING),
        );
        self.broadcast(&Outgoing::Delta {
            turn,
            kind: DeltaKind::Progress,
            text,
        });
        self.broadcast(&Outgoing::AnswerRestarted { turn });
    }

    /// Records an answer, with what speaks against it and what comes of that.
    pub(super) async fn model_replied(
        &mut self,
        call_id: &str,
        reply: Reply,
        doubts: &Doubts,
    ) -> Result<(), Error> {
        if !self.calls_model(call_id) {
            return Ok(());
        }
        if let Some(call) = self.model_call.take() {
            metrics::model_call("ok", call.begun.elapsed());
            self.dependencies
                .lost_caches
                .learn(self.session, &reply.usage);
            let (ratios, (model, counted)) = (&self.dependencies.token_ratios, &call.counted);
            // where compactions are worked out anew each time, another ratio would move them
            if self.dependencies.records_compactions() {
                ratios.learn(model, *counted, reply.usage.input_tokens);
            }
        }
        let Some(turn) = &self.state.turn else {
            return Ok(());
        };
        let mut content = with_own_call_ids(reply.content, self.session, turn);
        let answer = Answer {
            turn,
            messages: self.state.turn_messages(),
            content: &content,
            stop: reply.stop,
            doubts,
        };
        let limits = &self.dependencies.config;
        let default_model = self.dependencies.gateway.default_model();
        let settled = answer_checks::settle(&answer, self.session, limits, default_model);
        content.extend(settled.remarks);
        content.extend(offline_fallback::remark(turn, &content));
        let record = Command::RecordModelReply {
            call_id: call_id.to_owned(),
            provider: reply.provider,
            content,
            stop: reply.stop,
            usage: reply.usage,
        };
        let mut commands = std::iter::once(record).chain(settled.commands);
        let recorded = self.together(|actor, staged| {
            commands.try_for_each(|command| actor.stage(staged, command))?;
            actor.stage_next_step(staged);
            Ok(())
        });
        match recorded.await {
            Ok(()) => Ok(()),
            // a reply that cannot be recorded would be asked for, and paid for, again and again
            Err(error) => self.end_impossible(error).await,
        }
    }

    /// Forgets a call whose intent stands: the next step repeats it, with a prompt made anew.
    pub(super) fn ask_again(&mut self, call_id: &str) {
        if self.calls_model(call_id) {
            self.end_model_call();
        }
    }

    /// The call was retried already: the failure ends the turn, in the same append, unless the offline engine goes on.
    pub(super) async fn model_failed(
        &mut self,
        call_id: &str,
        failure: ModelFailure,
    ) -> Result<(), Error> {
        if !self.calls_model(call_id) {
            return Ok(());
        }
        if let Some(call) = self.model_call.take() {
            metrics::model_call("failed", call.begun.elapsed());
        }
        let mut commands = Vec::new();
        if self.is_intended(call_id) {
            commands.push(Command::RecordModelFailure {
                call_id: call_id.to_owned(),
                code: failure.code,
                message: failure.message.clone(),
                retryable: failure.retryable,
            });
            let default_model = self.dependencies.gateway.default_model();
            let turn = self.state.turn.as_ref();
            if turn.is_some_and(|turn| offline_fallback::holds(turn, default_model)) {
                return self.commands(commands).await;
            }
        }
        commands.push(Command::FinishTurn {
            end: TurnEnd::Failed {
                code: failure.code,
                message: failure.message,
                hint: failure.hint,
            },
        });
        self.commands(commands).await
    }

    fn is_intended(&self, call_id: &str) -> bool {
        let turn = self.state.turn.as_ref();
        turn.and_then(|turn| turn.open_model_call.as_ref())
            .is_some_and(|open| open.call_id == call_id)
    }
}

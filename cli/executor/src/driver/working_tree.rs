//! Keeps track of what the model knows of the working tree: the files of its prompts, and Git's `HEAD`.

use super::{Config, Driver};
use crate::tool_host::ToolHost;
use crate::{Error, Frontend, Notice};
use aiex_client::event_of;
use aiex_contract::{AskOptions, ErrorCode, Event, TurnEnd};
use aiex_project_files::Head;
use aiex_tool_calls::Verify;

/// Forks of forks that are followed to a session that has run here.
const FORK_DEPTH_MAX: usize = 8;

pub(super) fn follow_session(host: &ToolHost, config: &Config) -> Result<(), Error> {
    let followed = config.began_unix_ms.map_or(Ok(()), |began| {
        host.executor.follow_session(&config.session_id, began)
    });
    followed.map_err(|error| Error::refused(ErrorCode::Internal, error.to_string(), error.hint()))
}

/// Tells the tools what they need to know of the followed turn.
pub(super) fn note_turn(
    host: &ToolHost,
    config: &Config,
    event: &Event,
    is_live: bool,
) -> Result<(), Error> {
    let tools = &host.executor;
    match event {
        Event::TurnStarted { turn, task, .. } => tools
            .begin_turn(&config.session_id, *turn, task)
            .map_err(|error| {
                Error::refused(ErrorCode::Internal, error.to_string(), error.hint())
            })?,
        Event::TurnSteered { text, .. } => tools.note_request(text),
        // the calls of a subtask have steps of their own
        Event::ToolCallFinished {
            call_id,
            changes,
            output,
            ..
        } if !is_live
            && !changes.is_empty()
            && super::subtask_session(&output.shown()).is_none() =>
        {
            tools.note_earlier_change(call_id);
        }
        _ => {}
    }
    Ok(())
}

/// A file in an earlier prompt may have been read again since.
pub(super) fn note_prompt(host: &ToolHost, event: &Event, is_live: bool) {
    if let Event::ModelCallIntended { shown, .. } = event {
        for file in shown.iter().filter(|it| !it.version.is_empty()) {
            host.executor
                .note_shown(&file.source, &file.version, is_live && file.is_whole());
        }
    }
}

impl<F: Frontend> Driver<F> {
    /// Gives a fork the work of its origin, before its first turn here.
    pub(super) async fn inherit_work(&self) -> Result<(), Error> {
        let tools = &self.host.executor;
        let fork = &self.config.session_id;
        let mut session = fork.clone();
        let mut turns = None;
        for _ in 0..FORK_DEPTH_MAX {
            if tools.knows_session(&session) {
                let inherited =
                    turns.map_or(Ok(()), |turns| tools.inherit_session(fork, &session, turns));
                return inherited.map_err(|error| {
                    Error::refused(ErrorCode::Internal, error.to_string(), error.hint())
                });
            }
            // an origin may be erased, or somebody else's; the verdict then says that it has no base
            let Ok(events) = self.events_of(&session).await else {
                break;
            };
            let Some(Event::SessionCreated {
                forked_from: Some(origin),
                ..
            }) = events.first().and_then(event_of)
            else {
                break;
            };
            let started = events
                .iter()
                .filter(|event| event.r#type == "turn_started")
                .count();
            turns = turns.or(started.try_into().ok());
            session = origin.session.to_string();
        }
        Ok(())
    }

    /// Tells the node what only this working tree knows of a free request.
    pub(super) async fn complete(&mut self, options: &mut AskOptions) {
        let tools = std::sync::Arc::clone(&self.host.executor);
        let session_id = self.config.session_id.clone();
        let limits = &self.config.limits;
        let may_check = !options.plan
            && !limits.dry_run
            && options.subtask_of.is_none()
            && limits.refusal(Verify::NAME).is_none();
        let look = move || {
            (
                tools.situation(),
                may_check && tools.has_unchecked_work_of(&session_id),
            )
        };
        (options.situation, options.has_unchecked_work) =
            tokio::task::spawn_blocking(look).await.unwrap_or_default();
        self.progress.awaits_check = options.has_unchecked_work;
        if options.has_unchecked_work {
            // a frontend that is gone fails the next notice, too
            self.frontend
                .show(Notice::Remark(
                    "earlier changes of this session have not passed a check with the current files",
                ))
                .ok();
        }
    }

    /// A turn that completes has said so by its verdict.
    pub(super) async fn tell_unchecked_work(&mut self) -> Result<(), F::Error> {
        let was_cut_short = self
            .progress
            .end()
            .is_some_and(|end| *end != TurnEnd::Completed);
        let tools = std::sync::Arc::clone(&self.host.executor);
        let look = move || tools.has_unchecked_work();
        if was_cut_short
            && self.config.tree.is_some()
            && tokio::task::spawn_blocking(look).await.unwrap_or(true)
        {
            self.frontend.show(Notice::Warning("this session's changes have not passed a check; its next turn ends with one, or run: aiex verify changes"))?;
        }
        Ok(())
    }

    pub(super) fn look_at_head(&mut self) -> Result<(), F::Error> {
        // a worker's directory may lie in a repository that is not the project's
        let head = self
            .config
            .began_unix_ms
            .and_then(|_| Head::of(&self.host.location.project_root));
        let warning = self.calls.head_is(head);
        warning.map_or(Ok(()), |it| self.frontend.show(Notice::Warning(&it)))
    }
}

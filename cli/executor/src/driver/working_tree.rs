//! Keeps track of what the model knows of the working tree: the files of its prompts, and Git's `HEAD`.

use super::{Config, Driver};
use crate::tool_host::ToolHost;
use crate::{Error, Frontend, Notice};
use aiex_contract::{ErrorCode, Event};
use aiex_project_files::Head;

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
        Event::ToolCallFinished { changes, .. } if !is_live => changes
            .iter()
            .for_each(|it| tools.note_earlier_change(&it.path)),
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

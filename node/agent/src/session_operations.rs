//! Who may look at a session, and what its next prompt would hold.

use crate::agent::Agent;
use crate::error::Error;
use crate::prompt::{PromptInput, assembled};
use crate::session_memory::SessionMemory;
use crate::tasks;
use aiex_context::Assembled;
use aiex_security::{Marker, Permit, SessionRead};
use aiex_session::{
    ContentBlock, ErrorCode, KeptConversation, Message, Participant, Role, STANDING_KINDS,
    SessionId, SessionSummary, Task, project,
};
use std::sync::Arc;

/// What `aiex show context` asks.
#[derive(Debug, Clone, Default)]
pub struct ContextQuestion {
    /// Empty: the session's last prompt.
    pub prompt: String,
    pub workspace_id: String,
    pub model: String,
}

impl Agent {
    /// Refuses a session that the permit does not reach and that is not shared with its holder.
    pub(crate) async fn check_member<A: Marker>(
        &self,
        permit: &Permit<A>,
        session: SessionId,
    ) -> Result<(), Error> {
        self.summary(permit, session).await.map(drop)
    }

    pub(crate) fn check_role<A: Marker>(
        &self,
        permit: &Permit<A>,
        summary: &SessionSummary,
    ) -> Result<(), Error> {
        let Err(mut refusal) = permit.covers(&summary.owner) else {
            return Ok(());
        };
        let mut access = summary.access.clone();
        access.expire(self.dependencies().clock.now_unix_ms());
        let person = participant(permit);
        refusal.hint = format!(
            "ask its owner to run: aiex share session --with {}",
            person.user
        );
        access
            .role_of(&summary.owner, &person)
            .map(drop)
            .ok_or_else(|| denied(refusal))
    }

    /// Who owns a session.
    ///
    /// # Errors
    /// [`Error::SessionNotFound`] or the store's.
    pub async fn owner(&self, session: SessionId) -> Result<String, Error> {
        let first = self.dependencies().store.read(session, 0, 1).await;
        let first = match first {
            Err(aiex_session::StoreError::NotFound) => return Err(Error::SessionNotFound(session)),
            other => other?,
        };
        let summary: SessionSummary = project(&first);
        match first.is_empty() {
            true => Err(Error::SessionNotFound(session)),
            false => Ok(summary.owner),
        }
    }

    /// What the next model call of the session would contain, item by item; `None` for a session not begun.
    ///
    /// # Errors
    /// As [`Agent::summary`], and when the prompt cannot be assembled.
    pub async fn show_context(
        &self,
        permit: &Permit<SessionRead>,
        session: Option<SessionId>,
        wanted: ContextQuestion,
    ) -> Result<Assembled, Error> {
        let memory = match session {
            None => SessionMemory::default(),
            Some(session) => {
                self.check_member(permit, session).await?;
                SessionMemory::load(&*self.dependencies().store, session).await?
            }
        };
        let dependencies = Arc::clone(self.dependencies());
        tasks::computing(move || {
            let call = context_call(memory, wanted);
            let shown = assembled(&dependencies, &call).map(|prompt| prompt.assembled);
            shown.map_err(|failure| Error::Rejected {
                code: failure.code,
                message: failure.message,
                hint: failure.hint,
            })
        })
        .await
    }
}

/// The call that would be made: the given prompt, or the session's last one.
fn context_call(
    SessionMemory { state, earlier, .. }: SessionMemory,
    wanted: ContextQuestion,
) -> PromptInput {
    let KeptConversation {
        mut messages,
        shown,
        ..
    } = state.conversation();
    let is_prompt = |message: &Message| {
        message.role == Role::User
            && message
                .content
                .iter()
                .any(|block| matches!(block, ContentBlock::Text { .. }))
    };
    let mut task = Task::ask(wanted.prompt.clone());
    let last_prompt = messages.iter().rposition(is_prompt);
    let turn_begins = match last_prompt {
        Some(index) if wanted.prompt.is_empty() => {
            if let Some(ContentBlock::Text { text }) = messages[index].content.first() {
                task = Task::ask(text.clone());
            }
            messages.truncate(index + 1);
            index
        }
        _ => {
            let text = wanted.prompt;
            let texts = std::iter::once(text).chain(state.notes.unread());
            messages.push(Message {
                role: Role::User,
                content: texts.map(|text| ContentBlock::Text { text }).collect(),
            });
            messages.len() - 1
        }
    };
    let mut with_request = shown.get(&turn_begins).into_iter().flatten();
    PromptInput {
        was_cut_off: false,
        is_first: with_request.all(|item| STANDING_KINDS.contains(&&*item.kind)),
        call_id: String::new(),
        model: if wanted.model.is_empty() {
            state.last_model
        } else {
            wanted.model
        },
        earlier,
        task,
        workspace_id: wanted.workspace_id,
        messages,
        turn_begins,
        project: state.project,
        payer: state.owner,
        shown,
        external_tools: state.external_tools,
    }
}

/// The holder of a permit, as sessions know people.
pub fn participant<A: Marker>(permit: &Permit<A>) -> Participant {
    let principal = permit.principal();
    Participant {
        user: principal.user.clone(),
        teams: if principal.worker_of().is_some() {
            Vec::new()
        } else {
            principal.teams.clone()
        },
        roles: principal
            .roles
            .iter()
            .map(ToString::to_string)
            .chain(
                principal
                    .worker_of()
                    .map(|_| aiex_contract::background::WORKER.to_owned()),
            )
            .collect(),
    }
}

pub(crate) fn denied(denied: aiex_security::Denied) -> Error {
    Error::Rejected {
        code: ErrorCode::PermissionDenied,
        message: denied.message,
        hint: denied.hint,
    }
}

pub(crate) fn wrong_point(error: aiex_session::Error) -> Error {
    Error::Rejected {
        code: ErrorCode::InvalidArgument,
        message: error.to_string(),
        hint: "`aiex show session --events` lists the events with their numbers".to_owned(),
    }
}

//! The verdict on another agent's session in one working tree, for its hook and its MCP server alike.

use std::{path::Path, time::Duration};

use aiex_contract::{ErrorCode, Restrictions, ToolOutcome, Verdict};
use aiex_executor::tool_host::ToolHost;
use aiex_tool_calls::Verify;
use aiex_tools::{Caller, Deadline, GuestChanges, TestChangeRule, VerdictPurpose, VerdictRequest};

use super::registry::GuestSession;
use crate::{
    error::Error,
    invocation::{Invocation, Workplace},
    runtime::to_end,
    single_calls::with_offers,
};

/// In the project's state, with the key of the work that it is about.
const LAST_VERDICT: &str = "guest-verdict.json";

pub(crate) struct GuestTree<'g> {
    invocation: &'g Invocation,
    workplace: Workplace,
    host: ToolHost,
    /// How long the agent waits.
    timeout: Duration,
    /// The tests end somewhat earlier, so that those which have finished keep their records.
    deadline: Deadline,
}

impl<'g> GuestTree<'g> {
    pub(crate) fn open(
        invocation: &'g Invocation,
        root: &Path,
        timeout: Duration,
    ) -> Result<Self, Error> {
        let workplace = invocation.workplace_at(root)?;
        let starting =
            ToolHost::start(invocation.tools_place(&workplace, &invocation.settings(None)?))?;
        Ok(Self {
            host: to_end(async { Ok(starting.ready().await?) })?,
            invocation,
            workplace,
            timeout,
            deadline: Deadline::after(timeout * 8 / 10),
        })
    }

    pub(crate) fn note_base(&self, session: &GuestSession) -> Result<(), Error> {
        self.host
            .executor
            .guest_work(&session.id)
            .and_then(aiex_tools::GuestWork::begin)
            .map_err(unrecorded)
    }

    /// Returns what the session has changed, or `None` if it has changed nothing. This starts no VM.
    pub(crate) fn changes(&self, session: &GuestSession) -> Result<Option<GuestChanges>, Error> {
        let work = self
            .host
            .executor
            .guest_work(&session.id)
            .map_err(unrecorded)?;
        work.changes(session.began_unix_s).map_err(unrecorded)
    }

    pub(crate) fn known_verdict(&self, key: &str) -> Option<Verdict> {
        let (known, verdict): (String, _) = self.workplace.state.read(LAST_VERDICT)?;
        (known == key).then_some(verdict)
    }

    /// Gives the verdict on the session's changes, and remembers it.
    pub(crate) fn verify(
        &mut self,
        session: &GuestSession,
        changes: GuestChanges,
        restrictions: Restrictions,
    ) -> Result<ToolOutcome, Error> {
        if let Some(reason) = self.workplace.limits().refusal(Verify::NAME) {
            return Err(Error::refused(
                ErrorCode::PermissionDenied,
                reason,
                "change .aiex.toml, or run mix test yourself",
            ));
        }
        self.workplace.check_deny_lists()?;

        // What an incomplete base lacks may be a change to any file.
        let paths = Vec::from_iter((!changes.base.is_whole).then(|| ".".to_owned()));
        let request = VerdictRequest {
            caller: Caller::OtherAgent,
            paths,
            test_changes: TestChangeRule::Enforce,
            deadline: Some(self.deadline),
            ..VerdictRequest::new(VerdictPurpose::Request, changes.base)
        };

        let limit = self.timeout * 9 / 10;
        let outcome = to_end(async {
            let mut answered = self.host.verify_restricted(request, restrictions)?;
            let verifying = self.invocation.interrupt.or(with_offers(
                &mut self.host,
                self.invocation,
                &mut answered,
            ));

            let ended = tokio::time::timeout(limit, verifying).await;
            if let Ok(Ok(outcome)) = ended {
                self.invocation.output.rest();
                return Ok(outcome);
            }

            // The tests must have stopped before this program ends.
            self.host.cancel();
            if !answered.is_terminated() {
                answered.await.ok();
            }
            if let Ok(Err(error)) = ended {
                return Err(error);
            }

            Err(Error::refused(
                ErrorCode::LimitReached,
                format!(
                    "verification did not finish in {} s, and the agent waits no longer",
                    limit.as_secs()
                ),
                "run: aiex verify changes",
            ))
        })?;

        // If a file was saved meanwhile, the verdict is not about the present work.
        let key = changes.key;
        if let Some(verdict) = &outcome.verdict
            && verdict.obstacle().is_none()
            && self
                .changes(session)?
                .is_some_and(|present| present.key == key)
        {
            self.workplace.state.write(LAST_VERDICT, &(key, verdict))?;
        }
        Ok(outcome)
    }
}

fn unrecorded(error: aiex_tools::Error) -> Error {
    Error::refused(
        ErrorCode::Internal,
        error.to_string(),
        "run: aiex verify changes",
    )
}

//! The verdict on another agent's session in one working tree, for its hook and its MCP server alike.

use super::registry::GuestSession;
use crate::error::Error;
use crate::invocation::{Invocation, Workplace};
use crate::runtime::to_end;
use aiex_contract::{ErrorCode, Restrictions, ToolCall, ToolOutcome, Verdict};
use aiex_executor::tool_host::ToolHost;
use aiex_tool_calls::Verify;
use std::path::Path;
use std::time::Duration;

/// In the project's state, with the key of the work that it is about.
const LAST_VERDICT: &str = "guest-verdict.json";

pub(crate) struct GuestTree<'g> {
    invocation: &'g Invocation,
    workplace: Workplace,
    host: ToolHost,
    /// How long the agent waits.
    timeout: Duration,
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
        })
    }

    pub(crate) fn note_base(&self, session: &GuestSession) -> Result<(), Error> {
        self.host
            .executor
            .guest_work(&session.id)
            .and_then(aiex_tools::GuestWork::begin)
            .map_err(unrecorded)
    }

    /// A key that is the same for the same work; `None` without any. Starts no VM.
    pub(crate) fn work(&self, session: &GuestSession) -> Result<Option<String>, Error> {
        let work = self
            .host
            .executor
            .guest_work(&session.id)
            .map_err(unrecorded)?;
        // tests that end by their own limit keep their records
        work.prepare_verdict(session.began_unix_s, self.timeout * 8 / 10)
            .map_err(unrecorded)
    }

    pub(crate) fn known_verdict(&self, key: &str) -> Option<Verdict> {
        let (known, verdict): (String, _) = self.workplace.state.read(LAST_VERDICT)?;
        (known == key).then_some(verdict)
    }

    /// Of the work with this key.
    pub(crate) fn verify(
        &mut self,
        session: &GuestSession,
        key: &str,
        call_id: String,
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
        let call = ToolCall {
            call_id,
            name: Verify::NAME.to_owned(),
            arguments: "{}".to_owned(),
        };
        let limit = self.timeout * 9 / 10;
        let outcome = to_end(async {
            let verifying = crate::single_calls::call_under(
                &mut self.host,
                self.invocation,
                call,
                restrictions,
            );
            if let Ok(outcome) = tokio::time::timeout(limit, verifying).await {
                return outcome;
            }
            self.host.cancel();
            self.host.idle().await;
            Err(Error::refused(
                ErrorCode::LimitReached,
                format!(
                    "verification did not finish in {} s, and the agent waits no longer",
                    limit.as_secs()
                ),
                "run: aiex verify changes",
            ))
        })?;
        // a file may have been saved meanwhile
        if let Some(verdict) = &outcome.verdict
            && verdict.obstacle().is_none()
            && self.work(session)?.as_deref() == Some(key)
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

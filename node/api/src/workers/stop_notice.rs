//! Tells a pull request's readers that a follow-up failed or was cancelled. No worker is left to answer it, so the node does.

use aiex_contract::background::{BackgroundPhase, BackgroundStatus};
use aiex_forge::{ForgeFailure, ForgeRepository};
use aiex_session::SessionId;
use std::collections::{BTreeMap, BTreeSet};

pub(super) struct StopNotice {
    number: u64,
    key: String,
    markdown: String,
}

impl StopNotice {
    /// The cause is left out: budgets and providers' errors are not for all who can read the pull request.
    pub(super) fn of(session: SessionId, status: &BackgroundStatus) -> Option<Self> {
        let end = match status.phase {
            BackgroundPhase::Failed => "stopped with an error",
            BackgroundPhase::Cancelled => "was cancelled",
            _ => return None,
        };
        let (number, key) = status.owed_answer(&session.to_string())?;
        let markdown = format!(
            "The last follow-up {end}, so this pull request may lack its changes. For details, run `aiex show worker {session}`."
        );
        Some(Self {
            number,
            key,
            markdown,
        })
    }
}

/// The key of each session's last notice. It only saves requests: the forge knows what was posted.
#[derive(Default)]
pub(super) struct PostedNotices(BTreeMap<SessionId, String>);

impl PostedNotices {
    pub(super) async fn post_once(
        &mut self,
        repository: &ForgeRepository,
        session: SessionId,
        notice: &StopNotice,
    ) {
        if self.0.get(&session) == Some(&notice.key) {
            return;
        }
        if let Err(error) = repository
            .post_stop_notice(notice.number, &notice.key, &notice.markdown)
            .await
        {
            tracing::warn!(%session, cause = error.message, "could not comment on the pull request");
            // the next round tries again, unless that cannot help
            if error.kind != ForgeFailure::Refused {
                return;
            }
        }
        self.0.insert(session, notice.key.clone());
    }

    pub(super) fn keep_only(&mut self, sessions: &BTreeSet<SessionId>) {
        self.0.retain(|session, _| sessions.contains(session));
    }
}

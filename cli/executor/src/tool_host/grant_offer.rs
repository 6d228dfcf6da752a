//! A question about grants, on its way from the thread for tools to the person and back.

use super::HostEvent;
use crate::grants::ProjectGrants;
use crate::project_state::ProjectState;
use aiex_tools::{Cancellation, Grant};
use std::sync::mpsc::{RecvTimeoutError, SyncSender, sync_channel};
use std::time::Duration;
use tokio::sync::mpsc;

const PAUSE: Duration = Duration::from_millis(100);
/// Five minutes: the node waits ten for a call.
const PAUSES_MAX: usize = 3_000;

/// Dropping it is no answer: the person is asked again another time.
#[derive(Debug)]
pub struct GrantOffer {
    pub grants: Vec<Grant>,
    answer: SyncSender<bool>,
}

impl GrantOffer {
    pub fn answer(self, is_granted: bool) {
        let _too_late = self.answer.send(is_granted);
    }
}

/// What the executor calls. It waits for the answer, and keeps it for the project.
pub(super) fn asking(
    events: mpsc::WeakSender<HostEvent>,
    state: ProjectState,
    cancelled: Cancellation,
) -> impl Fn(&[Grant]) -> Option<bool> {
    move |grants| {
        let (answer, answered) = sync_channel(1);
        let offer = GrantOffer {
            grants: grants.to_vec(),
            answer,
        };
        events
            .upgrade()?
            .blocking_send(HostEvent::Offer(offer))
            .ok()?;
        let waits = (0..PAUSES_MAX).take_while(|_| !cancelled.is_wanted());
        let mut answers = waits.map(|_| answered.recv_timeout(PAUSE));
        let is_granted = answers
            .find(|it| *it != Err(RecvTimeoutError::Timeout))?
            .ok()?;
        // it holds for this command all the same
        let _asked_again = ProjectGrants::decide(&state, grants, is_granted);
        Some(is_granted)
    }
}

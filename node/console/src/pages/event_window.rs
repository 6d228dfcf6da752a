//! The last events of a session, read backwards within limits.

use crate::heavy_work::heavy_read;
use crate::problem::Fetched;
use crate::viewer::Viewer;
use aiex_contract::{Event, Recorded, SessionAccess};
use aiex_display::{PendingCall, pending_calls};
use aiex_proto::v1;

const BATCH_EVENTS: u64 = 50;
/// Reading stops after the batch that passes this many bytes for each event that was wanted, or the maximum.
const BYTES_PER_EVENT: usize = 20 << 10;
const BYTES_MAX: usize = 64 << 20;
/// More than the calls of one reply make.
const STEP_EVENTS_MAX: usize = 2000;

#[derive(Default)]
pub(super) struct EventWindow {
    pub(super) summary: v1::SessionSummary,
    pub(super) events: Vec<Recorded>,
    /// The last event that was not read; 0 when the window reaches the beginning.
    pub(super) before: u64,
}

impl EventWindow {
    /// About `count` events up to `until` (0: the head), fewer once one of them `is_first`.
    pub(super) async fn read(
        viewer: &Viewer,
        id: &str,
        until: u64,
        count: usize,
        is_first: impl Fn(&Event) -> bool,
    ) -> Fetched<Self> {
        heavy_read(Self::read_batches(viewer, id, until, count, is_first)).await
    }

    async fn read_batches(
        viewer: &Viewer,
        id: &str,
        until: u64,
        count: usize,
        is_first: impl Fn(&Event) -> bool,
    ) -> Fetched<Self> {
        let mut window = Self {
            before: until,
            ..Self::default()
        };
        let mut bytes = 0;
        loop {
            let mut wanted = v1::ReadEventsRequest {
                session_id: id.to_owned(),
                after_seq: 0,
                until_seq: window.before,
                last: Some(BATCH_EVENTS),
            };
            let mut batch = Vec::new();
            loop {
                let reply = viewer.read_events(wanted.clone()).await?;
                if window.summary.head_seq == 0 {
                    window.summary = reply.summary.unwrap_or_default();
                }
                if wanted.until_seq == 0 {
                    wanted.until_seq = window.summary.head_seq;
                }
                wanted.after_seq = reply.events.last().map_or(wanted.until_seq, |it| it.seq);
                bytes += reply
                    .events
                    .iter()
                    .map(|it| it.payload_json.len())
                    .sum::<usize>();
                batch.extend(reply.events.into_iter().filter_map(recorded));
                if wanted.after_seq >= wanted.until_seq {
                    break;
                }
            }
            window.before = wanted.until_seq.saturating_sub(BATCH_EVENTS);
            let is_whole = window.before == 0 || batch.iter().any(|it| is_first(&it.event));
            window.events.splice(..0, batch);
            if is_whole
                || window.events.len() >= count
                || bytes > BYTES_MAX.min(count * BYTES_PER_EVENT)
            {
                return Ok(window);
            }
        }
    }

    /// Enough for [`Self::pending`].
    pub(super) async fn last_step(viewer: &Viewer, id: &str) -> Fetched<Self> {
        Self::read(viewer, id, 0, STEP_EVENTS_MAX, |it| {
            matches!(it, Event::ModelReplied { .. } | Event::TurnStarted { .. })
        })
        .await
    }

    pub(super) fn was_planned_again(&self, call: &str, until: u64) -> bool {
        let is_plan = |it: &&Recorded| {
            it.seq <= until
                && matches!(&it.event, Event::CallPlanned { call_id, .. } if call_id == call)
        };
        self.events.iter().filter(is_plan).count() > 1
    }

    pub(super) fn was_decided(&self, call: &str) -> bool {
        self.events.iter().any(
            |it| matches!(&it.event, Event::ApprovalDecided { call_id, .. } if call_id == call),
        )
    }

    /// The calls that wait for an approval, and who may do what.
    pub(super) fn pending(&self) -> (Vec<PendingCall>, SessionAccess) {
        let (mut calls, access) = pending_calls(
            &self.summary.owner,
            &self.summary.members,
            self.events.iter().map(|it| it.event.clone()),
        );
        calls.retain(|it| {
            it.approval
                .as_ref()
                .is_none_or(|it| it.terms.expires_unix_ms > crate::html::format::now_ms())
        });
        (calls, access)
    }
}

pub(super) fn recorded(event: v1::SessionEvent) -> Option<Recorded> {
    Some(Recorded {
        seq: event.seq,
        at_unix_ms: event.at_unix_ms,
        actor: event.actor,
        event: serde_json::from_str(&event.payload_json).ok()?,
    })
}

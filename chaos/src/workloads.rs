//! What clients do while faults happen: leave notes, look at heads, follow sessions; run an agent's turns; or ask models.

pub(crate) mod background_tasks;
pub(crate) mod calls;
pub(crate) mod clocks;
pub(crate) mod event_streams;
pub(crate) mod governance;
pub(crate) mod lists;
pub(crate) mod notes;
pub(crate) mod publication;
pub(crate) mod restores;
pub(crate) mod session_heads;
pub(crate) mod turns;

use crate::recorder::Recorder;
use aiex_client::Client;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

/// What every client is given. It ends by itself soon after [`Shift::end`].
#[derive(Debug, Clone)]
pub(crate) struct Shift {
    pub(crate) sessions: Arc<[String]>,
    pub(crate) recorder: Recorder,
    over: Arc<AtomicBool>,
}

impl Shift {
    pub(crate) fn begin(sessions: Vec<String>, recorder: Recorder) -> Self {
        Self {
            sessions: sessions.into(),
            recorder,
            over: Arc::default(),
        }
    }

    /// Sends everybody home.
    pub(crate) fn end(&self) {
        self.over.store(true, Ordering::Relaxed);
    }

    fn goes_on(&self) -> bool {
        !self.over.load(Ordering::Relaxed)
    }
}

/// One client with its place in the crowd, from which its dice follow.
#[derive(Debug)]
pub(crate) struct Visitor {
    pub(crate) client: Client,
    pub(crate) number: u32,
    pub(crate) seed: u64,
}

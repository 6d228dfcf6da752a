//! How the room of a prompt is shared out, and when it is full.

/// What a compaction keeps as it is.
pub(super) const NEWEST: Share = Share {
    percent: 15,
    tokens_min: 8_000,
    percent_max: 35,
};
/// The most that the ledger may take of the room, in percent.
pub(super) const LEDGER: u32 = 20;
/// Leaves room for a whole ledger and a further step.
const BESIDE_LEDGER: u32 = 70;
/// How far a conversation may pass its share while the compaction is prepared.
const WAITING: u32 = 15;

/// A share of the room, in percent. Small windows are used further, or a model would forget a file before it changes it.
pub(super) struct Share {
    percent: u32,
    tokens_min: u32,
    percent_max: u32,
}

impl Share {
    pub(super) fn of(&self, room: u32) -> u32 {
        let wanted = share(room, self.percent).max(self.tokens_min);
        wanted.min(share(room, self.percent_max))
    }
}

pub(super) fn share(room: u32, percent: u32) -> u32 {
    room / 100 * percent + room % 100 * percent / 100
}

/// When the messages since the last compaction are enough for the next.
pub(super) fn full_at(percent: u32, has_ledger: bool) -> Share {
    Share {
        percent,
        tokens_min: 20_000,
        percent_max: if has_ledger {
            BESIDE_LEDGER
        } else {
            percent.max(BESIDE_LEDGER)
        },
    }
}

/// Up to this share of the room a compaction waits for the next prompt.
pub(super) fn may_wait(percent: u32, has_ledger: bool) -> u32 {
    (percent + WAITING).min(if has_ledger { 100 - LEDGER } else { 98 })
}

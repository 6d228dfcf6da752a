//! Text for people: tables, diffs, verdicts, transcripts. Pure: data in, text out.

pub(crate) mod amounts;
pub(crate) mod checkpoint_diff;
pub(crate) mod diff;
pub(crate) mod failed_call;
pub(crate) mod flame_graph;
pub(crate) mod html_escape;
pub(crate) mod plan;
pub(crate) mod preview;
pub(crate) mod prices;
pub(crate) mod table;
pub(crate) mod take_back;
pub(crate) mod team_events;
pub(crate) mod transcript;
pub(crate) mod unpriced_models;
pub(crate) mod verification_line;

#[cfg(test)]
mod tests;

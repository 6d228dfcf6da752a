//! The conflict radar: merges the unmerged changes of two working trees on trial, and names what would break.
//!
//! Not here: who may be told, and how footprints travel.

mod board;
mod compare;
mod file_facts;
mod footprint;

#[cfg(test)]
mod tests;
mod trial_merge;

pub use board::{FootprintBoard, LiveTree, TreeKey};
pub use compare::{Collision, CollisionKind, Urgency, compare};
pub use footprint::Footprint;

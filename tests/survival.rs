//! What survives `kill -9`: sessions, edits, order.

#![allow(clippy::print_stdout, reason = "a run tells its seed and its counts")]

mod kill_nine;
mod owner_dies;
mod seed;

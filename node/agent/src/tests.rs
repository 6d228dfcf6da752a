//! The agent as a whole, over a store in memory and a scripted model. Time is paused: no test waits for a clock.

mod append_only_prompts;
mod approvals;
mod attaching;
mod failures;
mod fallback;
mod grounding;
mod harness;
mod judged_plans;
mod limits;
mod long_sessions;
mod misbehaving;
mod notes;
mod ownership;
mod takeover;
mod team;
mod turns;

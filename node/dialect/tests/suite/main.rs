//! Every dialect against every other: requests, whole answers, streams, and what breaks them.
#![allow(clippy::unwrap_used, reason = "a test that panics has failed")]

mod calls;
mod conversions;
mod current_models;
mod frames;
mod mutations;
mod replies;
mod reply_samples;
mod request_samples;
mod resellers;
mod untranslatable;

//! The boundary around tools and commands, tried for real, and only on what these tests make themselves.
#![allow(clippy::unwrap_used, clippy::expect_used, unreachable_pub, dead_code)]

mod escapes;
mod git;
mod limits;
mod ordinary_user;
#[path = "../kit/project.rs"]
mod project;
mod restrictions;
mod shell;

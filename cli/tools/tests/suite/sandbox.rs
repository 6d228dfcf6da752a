//! The boundary around tools and commands, tried for real, and only on what these tests make themselves.

mod escapes;
mod git;
mod guards;
mod limits;
mod local_git;
mod ordinary_user;
mod restrictions;
mod shell;

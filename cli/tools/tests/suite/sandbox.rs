//! The boundary around tools and commands, tried for real, and only on what these tests make themselves.

mod escapes;
mod git;
mod limits;
mod ordinary_user;
mod restrictions;
mod shell;

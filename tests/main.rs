//! The whole-system suites, in one executable. `.config/nextest.toml` says which tests may run together.

mod cluster;
mod gateway;
mod security;
mod session;
mod survival;
mod tidy;

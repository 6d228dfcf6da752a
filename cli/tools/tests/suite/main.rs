//! The tools on real projects, with real Mix and the real sandbox.
#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::print_stdout,
    unreachable_pub,
    dead_code
)]

mod background_writes;
mod claims;
mod crash;
mod dependencies;
mod elsewhere;
mod evaluation;
mod mix;
mod mix_test;
mod ordinary_mistakes;
mod planted_files;
mod project;
mod quick_verdicts;
mod random_edits;
mod resident_vm;
mod sandbox;
mod session_base;
mod subfolder;
mod test_changes;
mod test_map;
mod tmp_dir;
mod verification;

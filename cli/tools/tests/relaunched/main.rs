//! Tests in which the sandbox starts this program again. That needs a `main` of its own, so they are not in `suite`.
#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::print_stdout,
    unreachable_pub,
    dead_code
)]

mod auto_mode;
mod egress;
mod features;
mod landlock;
#[path = "../suite/project.rs"]
mod project;

use libtest_mimic::{Arguments, Trial};

fn main() -> std::process::ExitCode {
    aiex_tools::sandbox::reexec_main_if_child();
    let mut trials = Vec::new();
    for (module, tests) in [
        ("auto_mode", auto_mode::TESTS),
        ("egress", egress::TESTS),
        ("features", features::TESTS),
        ("landlock", landlock::TESTS),
    ] {
        for (name, test) in tests {
            trials.push(Trial::test(format!("{module}::{name}"), move || {
                test();
                Ok(())
            }));
        }
    }
    libtest_mimic::run(&Arguments::from_args(), trials).exit_code()
}

//! Random refactorings of random programs, judged by what the programs do: each is compiled and run before and after, and everything that it gives,
//! raises and sends is compared.
//!
//! The programs are full of what tools go wrong at: functions that a library calls by name, nested modules, macros that read code. All of it comes
//! from a seed, so that anybody can repeat a run. Not here: real projects with their own tests, which `aiex-bench --only refactorings` takes.

mod findings;
mod forced_refactoring;
mod grammar;
mod program;
mod program_slice;
mod random_requests;
mod run;
mod shrink;
mod sources;
mod targeted_requests;
mod template;
mod verdict;
mod vm;

pub use findings::{Figure, Findings, program};
pub use random_requests::Draw;
pub use run::{Config, run};
pub use sources::{Sources, carry_out};

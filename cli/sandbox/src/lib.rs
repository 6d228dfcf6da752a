//! This crate runs commands behind a boundary that the kernel enforces. Probes test the boundary before we rely on it.
//!
//! A kind of sandbox is called a tier. Linux has these, from the best to the worst:
//!
//! 1. Bubblewrap with seccomp gives a command its own view of the files, its own processes and its own loopback.
//! 2. Landlock with seccomp restricts the files, and imitates a loopback with unix sockets.
//! 3. Commands run without a sandbox, which the policy has to allow explicitly.
//!
//! On macOS, Seatbelt takes the place of the first two. A command prefix that the person has granted replaces all of
//! them. The probes choose the tier at its first use, so a tool that is installed but does not work is never chosen.
#![cfg_attr(
    not(target_os = "linux"),
    allow(dead_code, reason = "parts of the Linux tiers")
)]

mod background;
#[cfg(target_os = "linux")]
mod bubblewrap;
mod container;
mod error;
mod forwarder;
mod grant;
mod job;
#[cfg(target_os = "linux")]
mod landlock;
mod limits;
mod masks;
#[cfg(not(target_os = "linux"))]
mod no_write_watch;
mod offspring;
mod output_buffer;
pub mod output_sanitizing;
mod outside;
mod probe;
mod process;
mod process_table;
mod published_port;
mod reexec;
mod remedy;
mod resident;
mod sandbox;
mod seatbelt;
#[cfg(target_os = "linux")]
mod seccomp;
mod service_gate;
mod services;
mod tier;
mod watchdog;
#[cfg(target_os = "linux")]
mod write_watch;

pub use background::BackgroundProcess;
pub use container::FOLDER as CONTAINER_FOLDER;
pub use forwarder::receive_listener;
pub use job::{Access, Finished, Job, Mount};
pub use limits::CommandLimits;
pub use masks::Masks;
#[cfg(not(target_os = "linux"))]
pub use no_write_watch::NoWriteWatch as WriteWatch;
pub use process::ServerProcess;
pub use reexec::reexec_main_if_child;
pub use resident::ResidentProcess;
pub use service_gate::{ServiceGate, TEST_TASK_VARIABLE};
pub use services::{accept_next, is_listening};
pub use tier::Tier;
#[cfg(target_os = "linux")]
pub use write_watch::WriteWatch;

pub use error::SandboxError;
pub use grant::{Grant, is_loopback};
pub use sandbox::{Sandbox, SandboxPolicy, SandboxSite};

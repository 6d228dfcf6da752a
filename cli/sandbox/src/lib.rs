//! Runs commands behind a boundary that the kernel keeps, proved by probes before it is relied on.
//!
//! Best first: bubblewrap (own file system view, own processes, own network with loopback only) plus
//! seccomp; Landlock plus seccomp (a loopback over unix sockets); nothing, which the policy must allow by name.
//! macOS has Seatbelt in the place of the first two. A command prefix that the person granted takes the place of all.
//! The tier is what probes found at first use, not what is installed.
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

//! The web console: pages rendered on the node, below `/console`.
//!
//! It has no data and no rights of its own. Every page calls the client contract with its viewer's token.

mod actions;
mod assets;
mod config;
mod guard;
mod heavy_work;
mod html;
mod live;
mod pages;
mod problem;
mod routes;
mod sign_in;
mod task_actions;
mod viewer;

pub use assets::assets;
pub use config::{Config, ConsoleUrl, NodeAccess};
pub use heavy_work::at_low_priority;
pub use live::{Revisions, Topic};
pub use routes::pages;

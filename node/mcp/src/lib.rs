//! The Model Context Protocol in both directions, with and without a handshake (2025-11-25 and 2026-07-28).
//!
//! The one door for `rmcp`. It also has the tools that a node and the terminal program both offer.

mod client;
pub mod code_tools;
mod oauth;
mod server;

pub use client::{Error, INSTRUCTIONS_HEADING, McpAnswer, McpClient, is_on_loopback};
pub use oauth::{OAuthLogin, RegisteredClient};
pub use server::{OfferedTool, ToolReply, Toolbox, serve_http, serve_stdio};

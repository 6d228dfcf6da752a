//! Talks to models: one request and one reply shape, several wire dialects behind them.
//!
//! A [`Gateway`] owns routes, pacing, circuit breakers and failover; a [`Provider`] speaks one
//! dialect to one base URL and never retries; a [`Meter`] admits and counts every attempt; [`Templates`] renders the system prompts. Nothing here decides what to ask: that is
//! the agent's. No environment and no file is read here: secrets come through a
//! [`SecretResolver`]. Only AWS's own crates look for their credentials themselves.

mod breaker;
mod client_answer;
mod client_call;
mod client_error;
mod clock;
mod config;
mod embedding_call;
mod error;
mod gateway;
mod http_provider;
mod key_reference;
mod metering_trait;
mod metrics;
mod offline;
mod provider;
mod rate_limiter;
mod request;
mod retry;
mod stream;
mod tasks;
mod template;
mod translate;

pub use client_answer::{ClientAnswer, ClientBody, ClientChunk};
pub use client_call::{ClientCall, ClientStep, ClientSteps};
pub use config::{
    AwsConfig, BreakerConfig, Config, Dialect, ProviderConfig, ProviderTimeouts, RetryConfig,
    RouteConfig, TimeoutConfig,
};
pub use embedding_call::{EmbeddingAnswer, EmbeddingCall};
pub use error::{Error, ErrorKind, OPEN_FILES_HINT, Stage};
pub use gateway::{Gateway, ModelRoute, TargetHealth};
pub use key_reference::{SecretRef, SecretResolver, SecretString, check_key};
pub use metering_trait::{Bill, Intent, Meter, Outcome, Payer, Reservation, Unlimited};
pub use provider::{OfflineEngine, Provider};
pub use request::{ModelRequest, ToolSpec};
pub use stream::{Reply, ReplyStream, StreamEvent};
pub use template::{PromptContext, RenderJob, TEMPLATE_BYTES_MAX, Templates};

/// The name of the route, provider and model that need no model at all.
pub const OFFLINE: &str = "offline";

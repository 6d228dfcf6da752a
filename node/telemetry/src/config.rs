//! What the operator may choose.

use crate::install::filter;
use crate::{Error, traces};
use serde::{Deserialize, Serialize};
use std::borrow::Cow;

/// Removes secrets from a text; what comes out is safe to log.
pub type Redact = fn(&str) -> Cow<'_, str>;

/// The shape of log lines on stderr.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Deserialize, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum LogFormat {
    /// One JSON object a line.
    #[default]
    Json,
    /// One readable line an event.
    Text,
}

/// How traces are sent; the names are OpenTelemetry's.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize, Serialize)]
pub enum TraceProtocol {
    #[serde(rename = "grpc")]
    Grpc,
    #[serde(rename = "http/protobuf", alias = "http")]
    Http,
}

/// Settings of the telemetry section.
#[derive(Debug, Clone, PartialEq, Deserialize, Serialize)]
#[serde(default, deny_unknown_fields)]
pub struct Config {
    pub log_format: LogFormat,
    /// Directives as `info,aiex_llm=debug`.
    pub log_filter: String,
    /// An OTLP receiver, as `http://127.0.0.1:4317` or `https://…`. Without it no trace leaves the process.
    pub trace_endpoint: Option<String>,
    /// Default: HTTP for an endpoint with a path or the port 4318, else gRPC.
    pub trace_protocol: Option<TraceProtocol>,
    /// Directives for spans and events that go into traces.
    pub trace_filter: String,
    /// Share of new traces that are sampled, 0 to 1; a caller's decision goes first.
    pub trace_ratio: f64,
}

impl Default for Config {
    fn default() -> Self {
        Self {
            log_format: LogFormat::Json,
            log_filter: "info".into(),
            trace_endpoint: None,
            trace_protocol: None,
            trace_filter: "info".into(),
            trace_ratio: 1.0,
        }
    }
}

impl Config {
    /// Says what is wrong with the settings, before anything is installed.
    ///
    /// # Errors
    /// As [`crate::install`].
    pub fn check(&self) -> Result<(), Error> {
        filter("log_filter", "info", &self.log_filter)?;
        filter("trace_filter", "info", &self.trace_filter)?;
        traces::check(self)
    }
}

/// What the process says about itself, and how it hides secrets.
#[derive(Debug, Clone)]
pub struct Process {
    /// Label `node` of every metric and attribute of every trace; empty: none.
    pub node: String,
    pub version: String,
    pub redact: Redact,
}

//! Calls the tools of another MCP server. It offers that server nothing: no files, no model, no questions to the person.

use crate::ToolReply;
use aiex_contract::ExternalTool;
use rmcp::RoleClient;
use rmcp::model::{
    CallToolRequestParams, ClientCapabilities, ClientConfig, Implementation, ProtocolVersion,
};
use rmcp::service::{ClientLifecycleMode, ClientServiceExt as _, RunningService};
use rmcp::transport::streamable_http_client::StreamableHttpClientTransportConfig;
use rmcp::transport::{IntoTransport, StreamableHttpClientTransport};
use serde_json::{Map, Value};
use std::process::{ChildStdin, ChildStdout};

/// Why the other side cannot be spoken to.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct Error(String);

impl Error {
    pub(crate) fn of(cause: impl std::error::Error) -> Self {
        let mut last: &dyn std::error::Error = &cause;
        while let Some(source) = last.source() {
            last = source;
        }
        Self(last.to_string())
    }
}

/// A connection; it ends when dropped. Nothing here has a time limit: the caller sets one.
pub struct McpClient(RunningService<RoleClient, ClientConfig>);

impl McpClient {
    /// Connects to a program that was started with pipes.
    pub async fn over_pipes(stdin: ChildStdin, stdout: ChildStdout) -> Result<Self, Error> {
        let reader = tokio::process::ChildStdout::from_std(stdout).map_err(Error::of)?;
        let writer = tokio::process::ChildStdin::from_std(stdin).map_err(Error::of)?;
        Self::over((reader, writer)).await
    }

    /// Connects by HTTP. Such a server is in no sandbox, so it must be on this machine, and no redirect is followed.
    pub async fn on_loopback(url: &str) -> Result<Self, Error> {
        let parsed = reqwest::Url::parse(url).map_err(Error::of)?;
        if !matches!(parsed.host_str(), Some("localhost" | "127.0.0.1" | "[::1]")) {
            return Err(Error(format!("{url} is not on this machine")));
        }
        let _installed_before = rustls::crypto::ring::default_provider().install_default();
        let http = reqwest::Client::builder()
            .no_proxy()
            .redirect(reqwest::redirect::Policy::none())
            .build()
            .map_err(Error::of)?;
        Self::over(StreamableHttpClientTransport::with_client(
            http,
            StreamableHttpClientTransportConfig::with_uri(url),
        ))
        .await
    }

    /// The server's tools, sorted by their names.
    pub async fn tools(&self) -> Result<Vec<ExternalTool>, Error> {
        let mut tools = self.0.list_all_tools().await.map_err(Error::of)?;
        tools.sort_by(|one, other| one.name.cmp(&other.name));
        Ok(tools
            .into_iter()
            .map(|tool| ExternalTool {
                input_schema: tool.schema_as_json_value(),
                name: tool.name.into_owned(),
                description: tool.description.unwrap_or_default().into_owned(),
            })
            .collect())
    }

    /// Calls a tool and gives the text of its answer.
    pub async fn call(
        &self,
        name: &str,
        arguments: Map<String, Value>,
    ) -> Result<ToolReply, Error> {
        let request = CallToolRequestParams::new(name.to_owned()).with_arguments(arguments);
        let result = self.0.call_tool(request).await.map_err(Error::of)?;
        let texts: Vec<_> = result
            .content
            .iter()
            .map(|block| {
                block
                    .as_text()
                    .map_or("[left out: not text]", |text| &text.text)
            })
            .collect();
        let text = match &result.structured_content {
            Some(value) if texts.is_empty() => value.to_string(),
            _ => texts.join("\n"),
        };
        Ok(if result.is_error == Some(true) {
            Err(text)
        } else {
            Ok(text)
        })
    }

    async fn over<E: std::error::Error + Send + Sync + 'static, A>(
        transport: impl IntoTransport<RoleClient, E, A>,
    ) -> Result<Self, Error> {
        let either_era = ClientLifecycleMode::Auto {
            preferred_versions: vec![ProtocolVersion::LATEST],
            legacy_version: Some(ProtocolVersion::LATEST_WITH_INITIALIZE),
        };
        let config = ClientConfig::new(ClientCapabilities::default(), identity());
        config
            .serve_with_lifecycle(transport, either_era)
            .await
            .map(Self)
            .map_err(Error::of)
    }
}

pub(crate) fn identity() -> Implementation {
    Implementation::new("aiex", env!("CARGO_PKG_VERSION"))
}

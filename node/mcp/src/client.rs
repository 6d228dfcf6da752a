//! Calls the tools of another MCP server. It offers that server nothing: no files, no model, no questions to the person.

use aiex_contract::ExternalTool;
use rmcp::RoleClient;
use rmcp::model::{
    CallToolRequestParams, ClientCapabilities, ClientConfig, Implementation, ProtocolVersion,
};
use rmcp::service::{
    ClientInitializeError, ClientLifecycleMode, ClientServiceExt as _, RunningService, ServiceError,
};
use rmcp::transport::streamable_http_client::{
    StreamableHttpClientTransportConfig, StreamableHttpError,
};
use rmcp::transport::{
    AuthClient, DynamicTransportError, IntoTransport, StreamableHttpClientTransport,
};
use serde_json::{Map, Value};
use std::path::Path;
use std::process::{ChildStdin, ChildStdout};

/// A server's instructions follow the description of its first tool, where every node and every provider takes them.
pub const INSTRUCTIONS_HEADING: &str = "\n\nFor all tools of this server:\n";
const INSTRUCTIONS_CHARS_MAX: usize = 4_000;

/// Why the other side cannot be spoken to.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    #[error("it needs a login, or rejects the credentials (HTTP 401)")]
    Unauthorized { challenge: Option<String> },
    #[error("{0}")]
    Other(String),
}

/// What a tool answered.
#[derive(Debug, Default)]
pub struct McpAnswer {
    pub text: String,
    /// In base64.
    pub images: Vec<String>,
    pub is_error: bool,
}

impl Error {
    pub(crate) fn of(cause: impl std::error::Error) -> Self {
        let mut last: &dyn std::error::Error = &cause;
        while let Some(source) = last.source() {
            last = source;
        }
        Self::Other(last.to_string())
    }

    fn of_transport(cause: DynamicTransportError) -> Self {
        match cause
            .error
            .downcast_ref::<StreamableHttpError<reqwest::Error>>()
        {
            Some(StreamableHttpError::Client(error)) => Self::of(error),
            _ => Self::of(&*cause.error),
        }
    }

    fn of_start(cause: ClientInitializeError) -> Self {
        match cause {
            _ if cause.is_authorization_required() => Self::Unauthorized {
                challenge: cause.auth_challenge().map(str::to_owned),
            },
            ClientInitializeError::LegacyFallbackFailed { fallback, .. } => {
                Self::of_start(*fallback)
            }
            ClientInitializeError::ExpectedInitResponse(_)
            | ClientInitializeError::ExpectedInitResult(_) => {
                Self::Other("its first answer is not an MCP handshake".to_owned())
            }
            ClientInitializeError::TransportError { error, .. } => Self::of_transport(error),
            other => Self::of(other),
        }
    }

    fn of_request(cause: ServiceError) -> Self {
        match cause {
            _ if cause.is_authorization_required() => Self::Unauthorized {
                challenge: cause.auth_challenge().map(str::to_owned),
            },
            ServiceError::TransportSend(error) => Self::of_transport(error),
            other => Self::of(other),
        }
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

    /// Connects by HTTP, with the OAuth tokens in the file `login` if it exists. No redirect is followed.
    pub async fn over_http(
        url: &str,
        headers: &[(String, String)],
        login: &Path,
    ) -> Result<Self, Error> {
        check_url(url)?;
        let _installed_before = rustls::crypto::ring::default_provider().install_default();
        let header = |(name, value): &(String, String)| {
            let read = http::HeaderName::try_from(name)
                .ok()
                .zip(http::HeaderValue::try_from(value).ok());
            read.ok_or_else(|| Error::Other(format!("{name} is not a valid HTTP header")))
        };
        let http = reqwest::Client::builder()
            .default_headers(headers.iter().map(header).collect::<Result<_, _>>()?)
            .redirect(reqwest::redirect::Policy::none());
        let http = if is_on_loopback(url) {
            http.no_proxy()
        } else {
            http
        };
        let (http, config) = (
            http.build().map_err(Error::of)?,
            StreamableHttpClientTransportConfig::with_uri(url),
        );
        if !login.exists() {
            return Self::over(StreamableHttpClientTransport::with_client(http, config)).await;
        }
        let mut manager = crate::oauth::manager(url, login).await?;
        manager.initialize_from_store().await.map_err(Error::of)?;
        Self::over(StreamableHttpClientTransport::with_client(
            AuthClient::new(http, manager),
            config,
        ))
        .await
    }

    /// The server's tools, sorted by their names.
    pub async fn tools(&self) -> Result<Vec<ExternalTool>, Error> {
        let mut tools = self.0.list_all_tools().await.map_err(Error::of_request)?;
        tools.sort_by(|one, other| one.name.cmp(&other.name));
        let instructions = self
            .0
            .peer_info()
            .and_then(|server| server.instructions.clone())
            .filter(|text| !text.trim().is_empty());
        let mut instructions = instructions
            .map(|text| format!("{INSTRUCTIONS_HEADING}{text:.INSTRUCTIONS_CHARS_MAX$}"));
        Ok(tools
            .into_iter()
            .map(|tool| ExternalTool {
                input_schema: tool.schema_as_json_value(),
                name: tool.name.into_owned(),
                description: tool.description.unwrap_or_default().into_owned()
                    + instructions.take().as_deref().unwrap_or_default(),
            })
            .collect())
    }

    /// Calls a tool.
    pub async fn call(
        &self,
        name: &str,
        arguments: Map<String, Value>,
    ) -> Result<McpAnswer, Error> {
        let request = CallToolRequestParams::new(name.to_owned()).with_arguments(arguments);
        let result = self.0.call_tool(request).await.map_err(Error::of_request)?;
        let (mut texts, mut images) = (Vec::new(), Vec::new());
        for block in &result.content {
            let block = serde_json::json!(block);
            let field = |path: &str| {
                block
                    .pointer(path)
                    .and_then(Value::as_str)
                    .unwrap_or_default()
            };
            match field("/type") {
                "text" => texts.push(field("/text").to_owned()),
                "image" => images.push(field("/data").to_owned()),
                "resource_link" => texts.push(format!(
                    "[link: {} {}] {}",
                    field("/name"),
                    field("/uri"),
                    field("/description")
                )),
                "resource" if field("/resource/blob").is_empty() => texts.push(format!(
                    "[resource: {}]\n{}",
                    field("/resource/uri"),
                    field("/resource/text")
                )),
                "resource" if field("/resource/mimeType").starts_with("image/") => {
                    images.push(field("/resource/blob").to_owned());
                }
                "resource" => texts.push(format!(
                    "[left out: the binary resource {}]",
                    field("/resource/uri")
                )),
                kind => texts.push(format!("[left out: {kind}]")),
            }
        }
        let text = match &result.structured_content {
            Some(value) if texts.is_empty() => value.to_string(),
            _ => texts.join("\n"),
        };
        Ok(McpAnswer {
            text,
            images,
            is_error: result.is_error == Some(true),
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
            .map_err(Error::of_start)
    }
}

pub(crate) fn identity() -> Implementation {
    Implementation::new("aiex", env!("CARGO_PKG_VERSION"))
}

/// True for the address of a server on this machine.
#[must_use]
pub fn is_on_loopback(url: &str) -> bool {
    reqwest::Url::parse(url)
        .is_ok_and(|it| matches!(it.host_str(), Some("localhost" | "127.0.0.1" | "[::1]")))
}

pub(crate) fn check_url(url: &str) -> Result<(), Error> {
    let is_safe = url.starts_with("https://") || url.starts_with("http://") && is_on_loopback(url);
    is_safe.then_some(()).ok_or_else(|| {
        Error::Other("an address that is not on this machine must begin with https://".to_owned())
    })
}

//! Serves tools on standard input and output, or one HTTP request at a time, so that any node can answer the next.

use crate::client::{Error, identity};
use bytes::Bytes;
use rmcp::model::{
    CacheScope, CallToolRequestParams, CallToolResponse, CallToolResult, ContentBlock,
    ListToolsResult, PaginatedRequestParams, ServerCapabilities, ServerConfig, Tool,
    ToolAnnotations,
};
use rmcp::service::{RequestContext, ServerInitializeError};
use rmcp::transport::streamable_http_server::session::never::NeverSessionManager;
use rmcp::transport::{StreamableHttpServerConfig, StreamableHttpService};
use rmcp::{ErrorData, RoleServer, ServerHandler, ServiceExt as _};
use serde_json::Value;
use std::convert::Infallible;
use std::sync::Arc;

const REQUEST_BYTES_MAX: usize = 64 << 10;
/// Longest answer: it goes into somebody's prompt.
const ANSWER_BYTES_MAX: usize = 64 << 10;
const LIST_VALID_MS: u64 = 60_000;

/// A tool as it is announced.
#[derive(Debug, Clone)]
pub struct OfferedTool {
    pub name: &'static str,
    pub description: &'static str,
    pub input_schema: Value,
    pub read_only: bool,
}

/// What the calling model reads: the answer, or what went wrong.
pub type ToolReply = Result<String, String>;

/// What is served.
pub trait Toolbox: Send + Sync + 'static {
    fn tools(&self) -> Vec<OfferedTool>;

    /// For the model's prompt; some clients show it no tool until it searches for one.
    fn instructions(&self) -> Option<&'static str> {
        None
    }

    /// True for a tool that is not read-only, but overwrites nothing and stays on this machine.
    fn is_harmless(&self, _name: &str) -> bool {
        false
    }

    /// Runs one of [`Toolbox::tools`]. The future is dropped when the client cancels.
    fn call(&self, name: &str, arguments: Value) -> impl Future<Output = ToolReply> + Send;
}

/// Serves until the input ends.
///
/// # Errors
/// When the client does not speak the protocol.
pub async fn serve_stdio(toolbox: impl Toolbox) -> Result<(), Error> {
    match McpServer(Arc::new(toolbox))
        .serve(rmcp::transport::stdio())
        .await
    {
        Ok(running) => running.waiting().await.map(drop).map_err(Error::of),
        Err(ServerInitializeError::ConnectionClosed(_)) => Ok(()),
        Err(error) => Err(Error::of(error)),
    }
}

/// Answers a request whose caller is authenticated already.
pub async fn serve_http<B>(
    toolbox: impl Toolbox,
    request: http::Request<B>,
) -> http::Response<impl http_body::Body<Data = Bytes, Error = Infallible>>
where
    B: http_body::Body<Error: std::fmt::Display> + Send + 'static,
{
    let toolbox = Arc::new(toolbox);
    // a node has names that it does not know; pages of other sites are kept out by their origin
    let config = StreamableHttpServerConfig::default()
        .disable_allowed_hosts()
        .with_allowed_origins(["http://localhost:*", "http://127.0.0.1:*"])
        .with_legacy_session_mode(false)
        .with_json_response(true)
        .with_max_request_body_bytes(REQUEST_BYTES_MAX);
    let server = move || Ok(McpServer(Arc::clone(&toolbox)));
    StreamableHttpService::new(server, Arc::new(NeverSessionManager::default()), config)
        .handle(request)
        .await
}

struct McpServer<T>(Arc<T>);

impl<T: Toolbox> ServerHandler for McpServer<T> {
    fn get_info(&self) -> ServerConfig {
        let mut info = ServerConfig::new(ServerCapabilities::builder().enable_tools().build())
            .with_server_info(identity());
        info.instructions = self.0.instructions().map(str::to_owned);
        info
    }

    async fn list_tools(
        &self,
        _: Option<PaginatedRequestParams>,
        _: RequestContext<RoleServer>,
    ) -> Result<ListToolsResult, ErrorData> {
        let tools = self.0.tools().into_iter().map(|tool| {
            let schema = tool.input_schema.as_object().cloned().unwrap_or_default();
            let is_harmless = tool.read_only || self.0.is_harmless(tool.name);
            Tool::new(tool.name, tool.description, schema).with_annotations(
                ToolAnnotations::new()
                    .read_only(tool.read_only)
                    .destructive(!is_harmless)
                    .open_world(!is_harmless),
            )
        });
        Ok(ListToolsResult::with_all_items(tools.collect())
            .with_ttl_ms(LIST_VALID_MS)
            .with_cache_scope(CacheScope::Private))
    }

    async fn call_tool(
        &self,
        request: CallToolRequestParams,
        context: RequestContext<RoleServer>,
    ) -> Result<CallToolResponse, ErrorData> {
        if !self.0.tools().iter().any(|tool| tool.name == request.name) {
            return Err(ErrorData::invalid_params(
                format!("there is no tool {}", request.name),
                None,
            ));
        }
        let call = self
            .0
            .call(&request.name, request.arguments.unwrap_or_default().into());
        let result = match context.ct.run_until_cancelled(call).await {
            Some(Ok(text)) => CallToolResult::success(bounded(text)),
            Some(Err(text)) => CallToolResult::error(bounded(text)),
            None => CallToolResult::error(bounded("cancelled".to_owned())),
        };
        Ok(result.into())
    }
}

fn bounded(mut text: String) -> Vec<ContentBlock> {
    if text.len() > ANSWER_BYTES_MAX {
        text.truncate(text.floor_char_boundary(ANSWER_BYTES_MAX));
        text.push_str("\n[cut here: ask for less]");
    }
    vec![ContentBlock::text(text)]
}

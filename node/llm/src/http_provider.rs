//! The rim: carries a dialect's bytes over HTTP, and holds the waits of one attempt.
//!
//! Never retries, never follows a redirect (a key must not travel), never reads more than its limits.

mod aws_signing;
mod body;
mod connect_errors;
mod descriptions;
mod embeddings_and_counts;
mod headers;
mod model_quirks;
mod passthrough;
mod refused_tools;
mod scheduler_yield;
mod streaming;

pub(crate) use headers::ProviderHeaders;

use crate::client_call::{ClientCall, ClientSteps};
use crate::config::{ProviderConfig, TimeoutConfig};
use crate::embedding_call::{EmbeddingAnswer, EmbeddingCall};
use crate::error::{Error, ErrorKind, Stage};
use crate::offline::events_of;
use crate::provider::Provider;
use crate::request::ModelRequest;
use crate::stream::{Reply, ReplyStream};
use crate::translate::{self, UnnamedReply, tools_as_text};
use aiex_dialect::{Dialect, Misdirected, Quirks, Refusal};
use aws_signing::AwsSigner;
use body::Body;
use bytes::Bytes;
use futures_util::future::BoxFuture;
use futures_util::stream;
use futures_util::{FutureExt, StreamExt};
use http::header::{ACCEPT, CONTENT_TYPE};
use http::{HeaderMap, HeaderName, HeaderValue};
use model_quirks::Learned;
use secrecy::{ExposeSecret, SecretString};
use std::sync::Arc;
use std::time::Duration;
use streaming::Streaming;
use tokio::time::timeout;

/// Most bytes of a request's body.
const REQUEST_BYTES_MAX: usize = 32 << 20;
/// Most bytes of a streamed or whole answer, framing included.
const ANSWER_BYTES_MAX: usize = 64 << 20;
/// Most bytes read of a refusal.
const REFUSAL_BYTES_MAX: usize = 64 << 10;
/// Most idle connections kept to one host.
const IDLE_CONNECTIONS_MAX: usize = 32;
/// How long an idle connection is kept.
const IDLE_MS: u64 = 60_000;

/// Speaks one dialect to one base URL. Clones share what was learnt.
#[derive(Clone)]
pub(crate) struct HttpProvider {
    options: Arc<ProviderConfig>,
    timeouts: TimeoutConfig,
    dialect: Dialect,
    client: reqwest::Client,
    headers: Arc<ProviderHeaders>,
    aws: Option<Arc<AwsSigner>>,
    learned: Arc<Learned>,
}

impl HttpProvider {
    /// Prepares calls; nothing is sent.
    pub(crate) fn new(
        mut options: ProviderConfig,
        headers: ProviderHeaders,
        timeouts: TimeoutConfig,
        client: reqwest::Client,
    ) -> Result<Self, Error> {
        let dialect = options.dialect.wire().ok_or_else(|| {
            let name = options.dialect.name();
            let message = format!("provider dialect {name:?} does not use HTTP");
            Error::config("llm.provider.dialect", message)
        })?;
        options.base_url = options.base_url.trim().to_owned();
        Ok(Self {
            aws: options
                .aws
                .clone()
                .map(|it| AwsSigner::new(it, &timeouts).map(Arc::new))
                .transpose()?,
            options: Arc::new(options),
            timeouts,
            dialect,
            client,
            headers: Arc::new(headers),
            learned: Arc::default(),
        })
    }

    /// What every call carries, with the key as it is now.
    fn headers(&self) -> Result<HeaderMap, Error> {
        let mut headers = self.headers.now(self.dialect, &self.options.name)?;
        headers.insert(CONTENT_TYPE, HeaderValue::from_static("application/json"));
        Ok(headers)
    }

    fn quirks(&self, model: &str) -> Quirks {
        Quirks {
            legacy_max_tokens: self.options.legacy_max_tokens,
            output_tokens: self.output_limit(model),
            echo_reasoning: self.options.echo_reasoning,
            cache_marks: self.options.prompt_cache && model.contains("claude"),
            eager_arguments: false,
        }
    }

    fn attempt(&self, model: &str, call_id: &str) -> Attempt {
        Attempt {
            dialect: self.spoken(model),
            timeouts: self.timeouts.clone(),
            provider: self.options.name.clone(),
            base_url: self.options.base_url.clone(),
            model: model.to_owned(),
            call_id: call_id.to_owned(),
            own_words: false,
            aws: self.aws.clone(),
            of_session: false,
            learned: Arc::clone(&self.learned),
        }
    }

    /// A call of a model with its address and headers, still without a body.
    fn prepared(&self, attempt: &Attempt, stream: bool) -> Result<reqwest::RequestBuilder, Error> {
        let accept = match stream {
            true => attempt.dialect.stream_type(),
            false => "application/json",
        };
        let base_url = &self.options.base_url;
        let url = attempt.dialect.url(base_url, &attempt.model, stream);
        self.request(url, &attempt.call_id, accept)
    }

    fn request(
        &self,
        url: String,
        call_id: &str,
        accept: &'static str,
    ) -> Result<reqwest::RequestBuilder, Error> {
        let mut headers = self.headers()?;
        if let Ok(call_id) = HeaderValue::from_str(call_id) {
            headers.insert(HeaderName::from_static("idempotency-key"), call_id.clone());
            headers.insert(HeaderName::from_static("x-client-request-id"), call_id);
        }
        headers.insert(ACCEPT, HeaderValue::from_static(accept));
        Ok(self.client.post(url).headers(headers))
    }

    /// The body of a call. Equal requests give equal bytes.
    fn body(&self, attempt: &Attempt, request: &ModelRequest) -> Result<Bytes, Error> {
        let without_tools = (self.lacks_tools(&attempt.model) && !request.tools.is_empty())
            .then(|| tools_as_text::written(request));
        let request = without_tools.as_ref().unwrap_or(request);
        let mut fitted = translate::request(&attempt.model, request, &self.options)?;
        translate::fit_to_target::fit(
            &mut fitted,
            attempt.dialect,
            self.described(&attempt.model),
            request,
        );
        let refused = self.learned.refused_tools.of(&attempt.model);
        refused.leave_out(&mut fitted);
        let eager_arguments = self.options.stream
            && !refused.eager_arguments
            && aiex_session::ModelName::of(&attempt.model).is_some();
        let body = attempt.dialect.write_request(
            &fitted,
            Quirks {
                eager_arguments,
                ..self.quirks(&attempt.model)
            },
        );
        let body = attempt.amended(Bytes::from(body.map_err(translate::error)?));
        if body.len() > REQUEST_BYTES_MAX {
            let message = format!("the request is larger than {REQUEST_BYTES_MAX} bytes");
            let kind = ErrorKind::ContextTooLong {
                window_tokens: None,
            };
            return Err(Error::new(kind, message));
        }
        Ok(body)
    }
}

/// One client for all providers of a gateway: building it loads the system's certificates.
pub(crate) fn client(timeouts: &TimeoutConfig, loopback: bool) -> Result<reqwest::Client, Error> {
    // the node installs its own provider at start; this only serves programs that did not
    if rustls::crypto::CryptoProvider::get_default().is_none() {
        let _already_there = rustls::crypto::ring::default_provider().install_default();
    }
    let mut builder = reqwest::Client::builder()
        .connect_timeout(Duration::from_millis(timeouts.connect_ms))
        .pool_max_idle_per_host(IDLE_CONNECTIONS_MAX)
        .pool_idle_timeout(Duration::from_millis(IDLE_MS))
        .tcp_nodelay(true)
        .redirect(reqwest::redirect::Policy::none())
        .retry(reqwest::retry::never())
        .user_agent(concat!("aiex/", env!("CARGO_PKG_VERSION")));
    if loopback {
        builder = builder.no_proxy();
    }
    builder.build().map_err(|error| {
        Error::config(
            "llm.provider",
            format!("could not create the HTTP client: {error}"),
        )
    })
}

/// True when the base URL is on this machine, where no proxy may stand between.
pub(crate) fn is_loopback(base_url: &str) -> bool {
    let host = reqwest::Url::parse(base_url)
        .ok()
        .and_then(|url| url.host_str().map(str::to_owned));
    host.is_some_and(|host| {
        let bare = host.trim_matches(['[', ']']);
        bare == "localhost"
            || bare
                .parse()
                .is_ok_and(|ip: std::net::IpAddr| ip.is_loopback())
    })
}

fn header_of(key: &SecretString, provider: &str) -> Result<HeaderValue, Error> {
    let mut value = HeaderValue::from_str(key.expose_secret().trim()).map_err(|_| {
        let message =
            format!("the key of provider {provider:?} has characters not allowed in a header");
        Error::config("llm.provider.key", message)
    })?;
    value.set_sensitive(true);
    Ok(value)
}

impl Provider for HttpProvider {
    fn name(&self) -> &str {
        &self.options.name
    }

    fn needs_redaction(&self) -> bool {
        self.options.redact
    }

    fn uses_key(&self, name: &str) -> bool {
        self.headers.secrets().any(|key| key.is_kept_as(name))
    }

    fn description(&self, model: &str) -> aiex_session::ModelDescription {
        self.described(model)
    }

    fn describe(&self, model: &str) -> BoxFuture<'static, ()> {
        descriptions::learn(self.clone(), model.to_owned()).boxed()
    }

    fn speaks(&self, model: &str, dialect: Dialect) -> bool {
        self.dialect == dialect || self.spoken(model) == dialect
    }

    fn call(
        &self,
        model: &str,
        request: &ModelRequest,
    ) -> BoxFuture<'static, Result<ReplyStream, Error>> {
        let mut attempt = self.attempt(model, &request.call_id);
        attempt.of_session = true;
        let body = self.body(&attempt, request);
        let prepared = self.prepared(&attempt, self.options.stream);
        let remark = self.learned.refused_tools.of(model).remark(request);
        async move {
            let events = attempt.start(prepared?.body(body?)).await?;
            Ok(refused_tools::with_remark(events, remark))
        }
        .boxed()
    }

    fn pass(
        &self,
        model: &str,
        call: &ClientCall,
    ) -> BoxFuture<'static, Result<ClientSteps, Error>> {
        if !self.lacks_output_limit(model, call) {
            return passthrough::pass(self, model, call);
        }
        let (provider, model, call) = (self.clone(), model.to_owned(), call.clone());
        async move {
            embeddings_and_counts::learn_output_limit(&provider, &model, &call.call_id).await;
            passthrough::pass(&provider, &model, &call).await
        }
        .boxed()
    }

    fn embed(
        &self,
        model: &str,
        call: &EmbeddingCall,
    ) -> BoxFuture<'static, Result<EmbeddingAnswer, Error>> {
        embeddings_and_counts::embed(self, model, call)
    }

    fn count_input(
        &self,
        model: &str,
        call: &ClientCall,
    ) -> BoxFuture<'static, Result<Option<u64>, Error>> {
        embeddings_and_counts::count_input(self, model, call)
    }
}

/// What one attempt needs after the provider let go of it.
struct Attempt {
    dialect: Dialect,
    timeouts: TimeoutConfig,
    provider: String,
    base_url: String,
    model: String,
    call_id: String,
    /// The client's body goes on as it is.
    own_words: bool,
    /// The agent asks, not somebody's own tool.
    of_session: bool,
    aws: Option<Arc<AwsSigner>>,
    learned: Arc<Learned>,
}

impl Attempt {
    async fn start(self, request: reqwest::RequestBuilder) -> Result<ReplyStream, Error> {
        let (mut body, is_whole) = self.ask(request, self.timeouts.first_byte_ms).await?;
        if is_whole {
            let text = body
                .collect(ANSWER_BYTES_MAX)
                .await
                .map_err(Error::billed)?;
            let reply = self.dialect.parse_reply(&text, &self.call_id);
            let answer = reply.map_err(translate::error).and_then(translate::answer);
            let answer = answer.map_err(Error::billed)?;
            let events = events_of(self.reply(answer)).into_iter().map(Ok);
            return Ok(stream::iter(events).boxed());
        }
        let streaming = Streaming::new(self, body);
        let events = stream::unfold(streaming, |mut streaming| async move {
            let event = streaming.next().await?;
            Some((event, streaming))
        });
        Ok(events.boxed())
    }

    /// As [`Self::send`], and learns from a refusal.
    async fn ask(
        &self,
        request: reqwest::RequestBuilder,
        patience_ms: u64,
    ) -> Result<(Body, bool), Error> {
        let sent = request.try_clone();
        let answered = self.send(request, patience_ms).await;
        answered.map_err(|mut error| {
            let sent = sent.and_then(|sent| sent.build().ok());
            let body = sent.as_ref().and_then(|sent| sent.body()?.as_bytes());
            self.learn(
                &mut error,
                &Bytes::copy_from_slice(body.unwrap_or_default()),
            );
            error
        })
    }

    /// Sends, and gives the answer's body and whether it comes whole.
    async fn send(
        &self,
        request: reqwest::RequestBuilder,
        patience_ms: u64,
    ) -> Result<(Body, bool), Error> {
        let request = match &self.aws {
            Some(aws) => aws.signed(request).await?,
            None => request,
        };
        let patience = Duration::from_millis(patience_ms);
        let response = match timeout(patience, request.send()).await {
            Err(_) => return Err(timed_out(Stage::FirstByte, patience_ms).billed()),
            Ok(Err(error)) => return Err(self.not_sent(&error)),
            Ok(Ok(response)) => response,
        };
        let (status, headers) = (response.status(), response.headers().clone());
        let url = response.url().clone();
        let kind = headers.get(CONTENT_TYPE).map(HeaderValue::as_bytes);
        let is = |name: &[u8]| kind.is_some_and(|kind| kind.starts_with(name));
        let mut body = Body::new(Box::pin(response.bytes_stream()), &self.timeouts);
        if status.is_success() && !is(b"text/html") {
            return Ok((body, is(b"application/json")));
        }
        // a refusal whose text does not come is still a refusal
        let text = body.collect(REFUSAL_BYTES_MAX).await.unwrap_or_default();
        let status = status.as_u16();
        if let Some(found) = Misdirected::of(status, &headers, &text) {
            let error = connect_errors::misdirected(&found, &url, &self.base_url, self.dialect);
            return Err(error);
        }
        let refusal = Refusal::from_provider(status, &headers, &text);
        Err(translate::refused(refusal))
    }

    fn reply(&self, answer: UnnamedReply) -> Reply {
        Reply {
            provider: self.provider.clone(),
            model: self.model.clone(),
            content: answer.content,
            stop: answer.stop,
            usage: answer.usage,
        }
    }

    fn not_sent(&self, error: &reqwest::Error) -> Error {
        if error.is_connect() && error.is_timeout() {
            let hint = "check base_url, and the firewalls between the node and the provider";
            return timed_out(Stage::Connect, self.timeouts.connect_ms).with_hint(hint);
        }
        if error.is_connect() {
            return connect_errors::unreachable(&self.provider, error);
        }
        let cause = connect_errors::last_cause(error);
        let message = format!("the connection broke before an answer came: {cause}");
        // the request may have arrived
        Error::new(ErrorKind::Cut, message).billed()
    }
}

fn timed_out(stage: Stage, after_ms: u64) -> Error {
    let message = format!("the provider timed out: {stage} took more than {after_ms} ms");
    Error::new(ErrorKind::Timeout { stage }, message)
}

#[cfg(test)]
mod tests;

//! Signs requests with SigV4. AWS's own chain finds the credentials, in the environment, in files or at a metadata service.

use crate::config::AwsConfig;
use crate::error::{Error, ErrorKind};
use aws_config::default_provider::credentials::DefaultCredentialsChain;
use aws_config::provider_config::ProviderConfig;
use aws_config::{BehaviorVersion, Region};
use aws_credential_types::Credentials;
use aws_credential_types::provider::ProvideCredentials as _;
use aws_sigv4::http_request::{SignableBody, SignableRequest, SigningSettings, sign};
use aws_sigv4::sign::v4::SigningParams;
use aws_smithy_runtime_api::box_error::BoxError;
use aws_smithy_runtime_api::client::http::{
    HttpConnector, HttpConnectorFuture, SharedHttpConnector, http_client_fn,
};
use aws_smithy_runtime_api::client::orchestrator::{HttpRequest, HttpResponse};
use aws_smithy_runtime_api::client::result::ConnectorError;
use http::HeaderValue;
use reqwest::RequestBuilder;
use std::time::{Duration, SystemTime};
use tokio::sync::Mutex;

/// Credentials are renewed so long before they expire, and after so long in any case.
const RENEW: Duration = Duration::from_secs(300);
const ASK_AGAIN_AFTER: Duration = Duration::from_secs(5);
const LOAD_WITHIN: Duration = Duration::from_secs(10);
const ANSWER_BYTES_MAX: usize = 256 << 10;

pub(super) struct AwsSigner {
    config: AwsConfig,
    connector: CredentialsConnector,
    /// The last outcome, and when to ask again.
    known: Mutex<(Result<Credentials, String>, SystemTime)>,
}

impl AwsSigner {
    pub(super) fn new(config: AwsConfig, timeouts: &crate::TimeoutConfig) -> Result<Self, Error> {
        let connector = CredentialsConnector {
            direct: super::client(timeouts, true)?,
            proxied: super::client(timeouts, false)?,
            patience: LOAD_WITHIN,
        };
        Ok(Self {
            config,
            connector,
            known: Mutex::new((Err(String::new()), SystemTime::UNIX_EPOCH)),
        })
    }

    pub(super) async fn signed(&self, request: RequestBuilder) -> Result<RequestBuilder, Error> {
        let credentials = self.credentials().await.map_err(|cause| {
            Error::new(ErrorKind::Unreachable, format!("could not get AWS credentials: {cause}"))
                .with_hint("run aws sso login, give the node an IAM role, or set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY for it")
        })?;
        self.sign(request, credentials).map_err(|cause| {
            Error::config(
                "llm.provider.aws",
                format!("could not sign the request: {cause}"),
            )
        })
    }

    async fn credentials(&self) -> Result<Credentials, String> {
        let mut known = self.known.lock().await;
        if now() >= known.1 {
            let loaded = Box::pin(self.load()).await.map_err(|error| {
                let cause = std::iter::successors(Some(&*error as &dyn std::error::Error), |it| {
                    it.source()
                })
                .last();
                cause.map(ToString::to_string).unwrap_or_default()
            });
            if let Err(cause) = &loaded {
                tracing::warn!(cause, "could not get AWS credentials");
            }
            *known = renewed(known.0.clone().ok(), loaded, now());
        }
        known.0.clone()
    }

    async fn load(&self) -> Result<Credentials, BoxError> {
        let connector = self.connector.clone();
        let http = http_client_fn(move |settings, _| {
            let patience = settings.read_timeout().unwrap_or(LOAD_WITHIN);
            SharedHttpConnector::new(CredentialsConnector {
                patience,
                ..connector.clone()
            })
        });
        let settings = ProviderConfig::without_region()
            .with_behavior_version(Some(BehaviorVersion::latest()))
            .with_http_client(http);
        let chain = DefaultCredentialsChain::builder()
            .configure(settings)
            .region(Region::new(self.config.region.clone()))
            .build()
            .await;
        Ok(tokio::time::timeout(LOAD_WITHIN, chain.provide_credentials()).await??)
    }

    fn sign(
        &self,
        request: RequestBuilder,
        credentials: Credentials,
    ) -> Result<RequestBuilder, BoxError> {
        let (client, request) = request.build_split();
        let mut request = request?;
        let identity = credentials.into();
        let parameters = SigningParams::builder()
            .identity(&identity)
            .region(&self.config.region)
            .name(&self.config.service)
            .time(now())
            .settings(SigningSettings::default())
            .build()?;
        let headers = request
            .headers()
            .iter()
            .filter_map(|(name, value)| Some((name.as_str(), value.to_str().ok()?)));
        let body = request
            .body()
            .and_then(reqwest::Body::as_bytes)
            .unwrap_or_default();
        let signable = SignableRequest::new(
            request.method().as_str(),
            request.url().as_str(),
            headers,
            SignableBody::Bytes(body),
        )?;
        let (instructions, _) = sign(signable, &parameters.into())?.into_parts();
        for header in instructions.into_parts().0 {
            let mut value = HeaderValue::from_str(header.value())?;
            value.set_sensitive(true);
            request.headers_mut().insert(header.name(), value);
        }
        Ok(RequestBuilder::from_parts(client, request))
    }
}

#[allow(
    clippy::disallowed_methods,
    reason = "a signature carries the time of day"
)]
fn now() -> SystemTime {
    SystemTime::now()
}

/// What to use from `now` on, and until when. Credentials outlast a failure to renew them.
fn renewed(
    last: Option<Credentials>,
    loaded: Result<Credentials, String>,
    now: SystemTime,
) -> (Result<Credentials, String>, SystemTime) {
    let soon = now + ASK_AGAIN_AFTER;
    match loaded {
        Ok(fresh) => {
            let due = fresh
                .expiry()
                .map_or(now + RENEW, |it| (it - RENEW).clamp(soon, now + RENEW));
            (Ok(fresh), due)
        }
        Err(cause) => {
            let valid = last.filter(|it| it.expiry().is_some_and(|it| it > soon + RENEW / 5));
            let due = if valid.is_some() {
                now + RENEW / 5
            } else {
                soon
            };
            (valid.ok_or(cause), due)
        }
    }
}

/// Carries the chain's requests, so that it needs no second TLS stack.
#[derive(Debug, Clone)]
struct CredentialsConnector {
    /// For metadata services, which speak plain HTTP: a proxy would see the credentials.
    direct: reqwest::Client,
    proxied: reqwest::Client,
    patience: Duration,
}

impl CredentialsConnector {
    async fn exchange(self, request: HttpRequest) -> Result<HttpResponse, BoxError> {
        let client = if request.uri().starts_with("https:") {
            self.proxied
        } else {
            self.direct
        };
        let request = request
            .try_into_http1x()?
            .map(|body| body.bytes().unwrap_or_default().to_vec());
        let mut request = reqwest::Request::try_from(request)?;
        *request.timeout_mut() = Some(self.patience);
        let mut response = client.execute(request).await?;
        let mut body = Vec::new();
        while let Some(chunk) = response.chunk().await? {
            body.extend(chunk);
            if body.len() > ANSWER_BYTES_MAX {
                return Err("the answer is too large for credentials".into());
            }
        }
        let mut answer = HttpResponse::new(response.status().into(), body.into());
        *answer.headers_mut() = response.headers().clone().try_into()?;
        Ok(answer)
    }
}

impl HttpConnector for CredentialsConnector {
    fn call(&self, request: HttpRequest) -> HttpConnectorFuture {
        let exchange = self.clone().exchange(request);
        HttpConnectorFuture::new(async { exchange.await.map_err(ConnectorError::io) })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn credentials_are_renewed_early_and_outlast_a_failure_while_they_are_valid() {
        let at = |seconds: u64| SystemTime::UNIX_EPOCH + Duration::from_secs(1_000 + seconds);
        let until = |seconds| Credentials::new("id", "secret", None, Some(at(seconds)), "test");
        for (last, loaded, used, due) in [
            (None, Some(3_600), Some(3_600), 300),
            (Some(9), Some(400), Some(400), 100),
            (None, Some(60), Some(60), 5),
            (Some(200), None, Some(200), 60),
            (Some(30), None, None, 5),
        ] {
            let found = renewed(
                last.map(until),
                loaded.map(until).ok_or_else(String::new),
                at(0),
            );
            assert_eq!((found.0.ok(), found.1), (used.map(until), at(due)));
        }
    }
}

//! HTTP requests to one issuer, and how its answers map to errors.
//!
//! Discovery and keys are read each time: sign-ons are rare, and a key that was withdrawn is never trusted.

use crate::config::{is_loopback, protected};
use crate::metadata::ProviderMetadata;
use crate::{Error, id_token};
use reqwest::{RequestBuilder, StatusCode};
use serde_json::Value;
use std::time::Duration;
use url::{Url, form_urlencoded};

const ANSWER_WITHIN: Duration = Duration::from_secs(8);
const ANSWER_BYTES_MAX: usize = 1 << 20;

pub(crate) struct IssuerClient {
    issuer: String,
    client: reqwest::Client,
}

pub(crate) struct IssuerResponse {
    url: Url,
    status: StatusCode,
    body: Vec<u8>,
    /// Null when the body is not JSON.
    json: Value,
}

impl IssuerClient {
    pub(crate) fn new(issuer: &str) -> Result<Self, Error> {
        let mut client = reqwest::Client::builder()
            .timeout(ANSWER_WITHIN)
            .redirect(reqwest::redirect::Policy::none());
        if is_loopback(&protected(issuer)?) {
            client = client.no_proxy();
        }
        Ok(Self {
            issuer: issuer.to_owned(),
            client: client.build().map_err(unreachable)?,
        })
    }

    pub(crate) async fn discover(&self) -> Result<ProviderMetadata, Error> {
        let issuer = &self.issuer;
        let url = format!(
            "{}/.well-known/openid-configuration",
            issuer.trim_end_matches('/')
        );
        let metadata = send(self.client.get(url)).await?.document()?;
        match field(&metadata, "issuer")? {
            named if named == issuer => Ok(ProviderMetadata(metadata)),
            named => Err(Error::Protocol(format!(
                "the issuer in [sign_on] is {issuer:?}, but the provider reports {named:?}"
            ))),
        }
    }

    pub(crate) async fn keys(&self, metadata: &ProviderMetadata) -> Result<Value, Error> {
        send(self.client.get(metadata.endpoint("jwks_uri")?))
            .await?
            .document()
    }

    /// Reads the claims at the userinfo endpoint, which sends JSON or a signed JWT (Core 5.3.2).
    pub(crate) async fn userinfo(
        &self,
        metadata: &ProviderMetadata,
        keys: &Value,
        tokens: &Value,
    ) -> Result<Value, Error> {
        let request = self.client.get(metadata.endpoint("userinfo_endpoint")?);
        let response = send(request.bearer_auth(field(tokens, "access_token")?)).await?;
        response.check()?;
        let signed = id_token::signed_claims(String::from_utf8_lossy(&response.body).trim(), keys);
        signed.map_or_else(|| response.document(), Ok)
    }

    /// Posts a form; `basic` is the client's id and secret for the Authorization header.
    pub(crate) async fn post(
        &self,
        url: Url,
        form: &[(&str, &str)],
        basic: Option<(&str, &str)>,
    ) -> Result<IssuerResponse, Error> {
        let body = form_urlencoded::Serializer::new(String::new())
            .extend_pairs(form)
            .finish();
        let mut request = self
            .client
            .post(url)
            .header("content-type", "application/x-www-form-urlencoded")
            .body(body);
        if let Some((id, secret)) = basic {
            let encoded =
                |text: &str| form_urlencoded::byte_serialize(text.as_bytes()).collect::<String>();
            request = request.basic_auth(encoded(id), Some(encoded(secret)));
        }
        send(request).await
    }
}

impl IssuerResponse {
    /// The OAuth error code. Providers disagree about the HTTP status that goes with each.
    pub(crate) fn error(&self) -> Option<&str> {
        self.json["error"].as_str()
    }

    /// Fails unless the request succeeded.
    pub(crate) fn check(&self) -> Result<(), Error> {
        let Self { url, status, .. } = self;
        let told = || aiex_destination::with_reason(status, &self.body);
        if status.is_server_error() || *status == 429 {
            return Err(Error::Unreachable(format!("it returned {}", told())));
        }
        let error = match self.error() {
            Some(error) => error,
            None if status.is_success() => return Ok(()),
            None => return Err(Error::Protocol(format!("{url} returned {}", told()))),
        };
        let reason = self.json["error_description"].as_str().unwrap_or(error);
        let message = format!("the identity provider refused: {reason:.200}");
        Err(match error {
            "invalid_grant"
            | "access_denied"
            | "expired_token"
            | "authorization_declined"
            | "interaction_required"
            | "login_required"
            | "not_allowed"
            | "consent_required" => Error::Refused(message),
            "temporarily_unavailable" => Error::Unreachable(format!("{reason:.200}")),
            _ => Error::Protocol(message),
        })
    }

    /// The JSON object of a request that succeeded.
    pub(crate) fn document(self) -> Result<Value, Error> {
        self.check()?;
        if self.json.is_object() {
            return Ok(self.json);
        }
        Err(Error::Protocol(format!(
            "{} returned {} without JSON",
            self.url, self.status
        )))
    }
}

pub(crate) fn field<'a>(answer: &'a Value, name: &str) -> Result<&'a str, Error> {
    let text = answer[name].as_str().filter(|text| !text.is_empty());
    text.ok_or_else(|| Error::Protocol(format!("the identity provider returned no {name}")))
}

pub(crate) fn endpoint(answer: &Value, name: &str) -> Result<Url, Error> {
    protected(field(answer, name)?)
}

async fn send(request: RequestBuilder) -> Result<IssuerResponse, Error> {
    let request = request.header("accept", "application/json");
    let mut response = request.send().await.map_err(unreachable)?;
    let mut body = Vec::new();
    while body.len() < ANSWER_BYTES_MAX
        && let Some(chunk) = response.chunk().await.map_err(unreachable)?
    {
        body.extend(chunk);
    }
    Ok(IssuerResponse {
        url: response.url().clone(),
        status: response.status(),
        json: serde_json::from_slice(&body).unwrap_or_default(),
        body,
    })
}

fn unreachable(error: reqwest::Error) -> Error {
    let causes = std::iter::successors(Some(&error as &dyn std::error::Error), |error| {
        error.source()
    });
    Error::Unreachable(causes.last().map(ToString::to_string).unwrap_or_default())
}

//! The calls to the provider: discovery, the code flow with PKCE, the device flow (RFC 8628) and renewal.
//!
//! Discovery and keys are read each time: sign-ons are rare, and a key that was withdrawn is never believed.

use crate::config::{is_loopback, protected};
use crate::{Config, Error, Identity, id_token};
use base64::prelude::{BASE64_URL_SAFE_NO_PAD as BASE64, Engine as _};
use reqwest::RequestBuilder;
use ring::digest::{SHA256, digest};
use ring::rand::{SystemRandom, generate};
use secrecy::{ExposeSecret as _, SecretString};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::time::Duration;
use url::{Url, form_urlencoded};

const ANSWER_WITHIN: Duration = Duration::from_secs(8);
const ANSWER_BYTES_MAX: usize = 1 << 20;
const DEVICE_GRANT: &str = "urn:ietf:params:oauth:grant-type:device_code";
/// Between two polls, unless the provider says.
const POLL_S: u64 = 5;

/// The cluster as a client of the provider.
pub struct RelyingParty {
    pub config: Config,
    secret: Option<SecretString>,
    client: reqwest::Client,
}

/// What the person is to do.
pub struct BegunSignOn {
    pub url: String,
    /// The code flow's `state`, or the device flow's code that the person compares.
    pub code: String,
    pub poll_s: u64,
    pub pending: PendingSignOn,
}

/// What finishes a sign-on; secret.
#[derive(Serialize, Deserialize)]
pub enum PendingSignOn {
    Code {
        verifier: String,
        nonce: String,
        redirect_uri: String,
    },
    Device {
        device_code: String,
    },
}

/// How far the person is.
pub enum SignOnStep {
    Done(Identity),
    Waiting { slow_down: bool },
}

impl RelyingParty {
    /// Asks nobody yet.
    pub fn new(config: Config, secret: Option<SecretString>) -> Result<Self, Error> {
        let mut client = reqwest::Client::builder()
            .timeout(ANSWER_WITHIN)
            .redirect(reqwest::redirect::Policy::none());
        if is_loopback(&protected(&config.issuer)?) {
            client = client.no_proxy();
        }
        Ok(Self {
            client: client.build().map_err(unreachable)?,
            config,
            secret,
        })
    }

    /// Begins the code flow, which ends at this port of the person's own machine.
    pub async fn begin_in_browser(&self, port: u16) -> Result<BegunSignOn, Error> {
        let mut url = endpoint(&self.discover().await?, "authorization_endpoint")?;
        let (state, nonce, verifier) = (random()?, random()?, random()?);
        let redirect_uri = format!("http://127.0.0.1:{port}/callback");
        url.query_pairs_mut().extend_pairs([
            ("response_type", "code"),
            ("client_id", &self.config.client_id),
            ("redirect_uri", &redirect_uri),
            ("scope", &self.config.scopes.join(" ")),
            // the condition for offline_access
            ("prompt", "consent"),
            ("state", &state),
            ("nonce", &nonce),
            (
                "code_challenge",
                &BASE64.encode(digest(&SHA256, verifier.as_bytes())),
            ),
            ("code_challenge_method", "S256"),
        ]);
        Ok(BegunSignOn {
            url: url.into(),
            code: state,
            poll_s: 0,
            pending: PendingSignOn::Code {
                verifier,
                nonce,
                redirect_uri,
            },
        })
    }

    /// Begins the device flow.
    pub async fn begin_on_device(&self) -> Result<BegunSignOn, Error> {
        let url = endpoint(&self.discover().await?, "device_authorization_endpoint")?;
        let answer = accepted(
            self.post(url, &[("scope", &self.config.scopes.join(" "))])
                .await?,
        )?;
        let url = endpoint(&answer, "verification_uri_complete")
            .or_else(|_| endpoint(&answer, "verification_uri"))?;
        Ok(BegunSignOn {
            url: url.into(),
            code: field(&answer, "user_code")?.to_owned(),
            poll_s: answer["interval"].as_u64().unwrap_or(POLL_S),
            pending: PendingSignOn::Device {
                device_code: field(&answer, "device_code")?.to_owned(),
            },
        })
    }

    /// Redeems the browser's `code`, or polls once.
    pub async fn finish(
        &self,
        pending: &PendingSignOn,
        code: &str,
        now_unix_ms: i64,
    ) -> Result<SignOnStep, Error> {
        match pending {
            PendingSignOn::Code {
                verifier,
                nonce,
                redirect_uri,
            } => {
                let form = [
                    ("grant_type", "authorization_code"),
                    ("code", code),
                    ("code_verifier", verifier),
                    ("redirect_uri", redirect_uri),
                ];
                self.redeem(&form, Some(nonce), now_unix_ms).await
            }
            PendingSignOn::Device { device_code } => {
                self.redeem(
                    &[("grant_type", DEVICE_GRANT), ("device_code", device_code)],
                    None,
                    now_unix_ms,
                )
                .await
            }
        }
    }

    /// Asks who the person is by now.
    pub async fn renew(&self, refresh_token: &str, now_unix_ms: i64) -> Result<Identity, Error> {
        let form = [
            ("grant_type", "refresh_token"),
            ("refresh_token", refresh_token),
        ];
        let SignOnStep::Done(mut identity) = self.redeem(&form, None, now_unix_ms).await? else {
            return Err(Error::Unreachable("it asked to retry later".to_owned()));
        };
        identity
            .refresh_token
            .get_or_insert_with(|| refresh_token.to_owned());
        Ok(identity)
    }

    async fn redeem(
        &self,
        form: &[(&str, &str)],
        nonce: Option<&str>,
        now_unix_ms: i64,
    ) -> Result<SignOnStep, Error> {
        let provider = self.discover().await?;
        // first: a grant can be redeemed only once
        let keys = json(self.client.get(endpoint(&provider, "jwks_uri")?)).await?;
        let answer = self
            .post(endpoint(&provider, "token_endpoint")?, form)
            .await?;
        if let Some(word @ ("authorization_pending" | "slow_down")) = answer["error"].as_str() {
            return Ok(SignOnStep::Waiting {
                slow_down: word == "slow_down",
            });
        }
        let answer = accepted(answer)?;
        let claims = id_token::verify(
            field(&answer, "id_token")?,
            &keys,
            &self.config,
            nonce,
            now_unix_ms,
        )?;
        self.config
            .identity(&claims, answer["refresh_token"].as_str().map(str::to_owned))
            .map(SignOnStep::Done)
    }

    async fn discover(&self) -> Result<Value, Error> {
        let issuer = &self.config.issuer;
        let provider = json(self.client.get(format!(
            "{}/.well-known/openid-configuration",
            issuer.trim_end_matches('/')
        )))
        .await?;
        match field(&provider, "issuer")? {
            named if named == issuer => Ok(provider),
            named => Err(Error::Protocol(format!(
                "sign_on.issuer is {issuer:?}, but the provider reports {named:?}"
            ))),
        }
    }

    async fn post(&self, url: Url, form: &[(&str, &str)]) -> Result<Value, Error> {
        let client_id = &self.config.client_id;
        let body = form_urlencoded::Serializer::new(String::new())
            .extend_pairs(form)
            .append_pair("client_id", client_id)
            .finish();
        let mut request = self
            .client
            .post(url)
            .header("content-type", "application/x-www-form-urlencoded")
            .body(body);
        if let Some(secret) = &self.secret {
            let encoded =
                |text: &str| form_urlencoded::byte_serialize(text.as_bytes()).collect::<String>();
            request = request.basic_auth(encoded(client_id), Some(encoded(secret.expose_secret())));
        }
        json(request).await
    }
}

async fn json(request: RequestBuilder) -> Result<Value, Error> {
    let mut response = request
        .header("accept", "application/json")
        .send()
        .await
        .map_err(unreachable)?;
    let (status, mut body) = (response.status(), Vec::new());
    if status.is_server_error() || status == 429 {
        return Err(Error::Unreachable(format!("it returned {status}")));
    }
    while body.len() < ANSWER_BYTES_MAX
        && let Some(chunk) = response.chunk().await.map_err(unreachable)?
    {
        body.extend(chunk);
    }
    serde_json::from_slice(&body)
        .map_err(|_| Error::Protocol(format!("{} returned {status} without JSON", response.url())))
}

fn accepted(answer: Value) -> Result<Value, Error> {
    let Some(error) = answer["error"].as_str() else {
        return Ok(answer);
    };
    let told = format!(
        "the identity provider refused: {:.200}",
        answer["error_description"].as_str().unwrap_or(error)
    );
    Err(match error {
        "invalid_grant" | "access_denied" | "expired_token" => Error::Refused(told),
        _ => Error::Protocol(told),
    })
}

fn field<'a>(answer: &'a Value, name: &str) -> Result<&'a str, Error> {
    answer[name]
        .as_str()
        .ok_or_else(|| Error::Protocol(format!("the identity provider returned no {name}")))
}

fn endpoint(answer: &Value, name: &str) -> Result<Url, Error> {
    protected(field(answer, name)?)
}

fn random() -> Result<String, Error> {
    let bytes = generate::<[u8; 32]>(&SystemRandom::new())
        .map_err(|_| Error::Protocol("the system's random generator failed".to_owned()))?;
    Ok(BASE64.encode(bytes.expose()))
}

fn unreachable(error: reqwest::Error) -> Error {
    let causes = std::iter::successors(Some(&error as &dyn std::error::Error), |error| {
        error.source()
    });
    Error::Unreachable(causes.last().map(ToString::to_string).unwrap_or_default())
}

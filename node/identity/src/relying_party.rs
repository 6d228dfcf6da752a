//! The flows: authorization code and device (RFC 8628), both with PKCE; renewal; revocation (RFC 7009); and the
//! exchange of a CI job's ID token.

use crate::config::ClientAuth;
use crate::issuer::{IssuerClient, IssuerResponse, endpoint, field};
use crate::metadata::ProviderMetadata;
use crate::{Config, Error, Identity, WorkloadGrant, claims, id_token, workload};
use base64::prelude::{BASE64_URL_SAFE_NO_PAD as BASE64, Engine as _};
use ring::digest::{SHA256, digest};
use ring::rand::{SystemRandom, generate};
use secrecy::{ExposeSecret as _, SecretString};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::collections::BTreeMap;

const DEVICE_GRANT: &str = "urn:ietf:params:oauth:grant-type:device_code";
/// Between two polls, unless the provider says.
const POLL_S: u64 = 5;

/// The cluster as a client of the provider.
pub struct RelyingParty {
    pub config: Config,
    secret: Option<SecretString>,
    /// The provider and the issuers of workloads. No other is ever contacted.
    issuers: BTreeMap<String, IssuerClient>,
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
        /// Absent in a ticket from an older node.
        verifier: Option<String>,
    },
}

/// How far the person is.
pub enum SignOnStep {
    Done(Identity),
    Waiting { slow_down: bool },
}

/// A refresh that the provider granted.
pub struct RenewedSignOn {
    /// The token for the next attempt, even if `identity` is an error: the old one may be spent.
    pub refresh_token: String,
    pub identity: Result<Identity, Error>,
}

impl RelyingParty {
    /// Asks nobody yet.
    pub fn new(config: Config, secret: Option<SecretString>) -> Result<Self, Error> {
        let mut issuers = BTreeMap::new();
        let of_workloads = config.workload.iter().map(|rule| &rule.issuer);
        for issuer in of_workloads.chain(config.has_provider().then_some(&config.issuer)) {
            if !issuers.contains_key(issuer) {
                issuers.insert(issuer.clone(), IssuerClient::new(issuer)?);
            }
        }
        Ok(Self {
            config,
            secret,
            issuers,
        })
    }

    /// Begins the code flow, which ends at this port of the person's own machine.
    pub async fn begin_in_browser(&self, port: u16) -> Result<BegunSignOn, Error> {
        let metadata = self.provider()?.discover().await?;
        let mut url = metadata.endpoint("authorization_endpoint")?;
        let (state, nonce, verifier) = (random()?, random()?, random()?);
        let redirect_uri = format!("http://127.0.0.1:{port}/callback");
        url.query_pairs_mut().extend_pairs([
            ("response_type", "code"),
            ("client_id", &self.config.client_id),
            ("redirect_uri", &redirect_uri),
            ("scope", &metadata.scope(&self.config)),
            ("state", &state),
            ("nonce", &nonce),
            ("code_challenge", &challenge(&verifier)),
            ("code_challenge_method", "S256"),
        ]);
        if let Some(prompt) = metadata.prompt(&self.config) {
            url.query_pairs_mut().append_pair("prompt", prompt);
        }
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
        const ENDPOINT: &str = "device_authorization_endpoint";
        let metadata = self.provider()?.discover().await?;
        let verifier = random()?;
        let form = [
            ("client_id", self.config.client_id.as_str()),
            ("scope", &metadata.scope(&self.config)),
            ("code_challenge", &challenge(&verifier)),
            ("code_challenge_method", "S256"),
        ];
        // At this endpoint some providers read the client only from the form, and others reject it there beside an
        // Authorization header. The metadata does not say which, and the request is safe to repeat.
        let mut response = self.post(&metadata, ENDPOINT, &form).await?;
        if self.secret.is_some()
            && matches!(response.error(), Some("invalid_request" | "invalid_client"))
        {
            response = self.post(&metadata, ENDPOINT, &form[1..]).await?;
        }
        let answer = response.document()?;
        let url = endpoint(&answer, "verification_uri_complete")
            // Google's spelling
            .or_else(|_| endpoint(&answer, "verification_url"))
            .or_else(|_| endpoint(&answer, "verification_uri"))?;
        Ok(BegunSignOn {
            url: url.into(),
            code: field(&answer, "user_code")?.to_owned(),
            poll_s: answer["interval"].as_u64().unwrap_or(POLL_S),
            pending: PendingSignOn::Device {
                device_code: field(&answer, "device_code")?.to_owned(),
                verifier: Some(verifier),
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
        let (form, nonce) = match pending {
            PendingSignOn::Code {
                verifier,
                nonce,
                redirect_uri,
            } => {
                let form = vec![
                    ("grant_type", "authorization_code"),
                    ("code", code),
                    ("code_verifier", verifier),
                    ("redirect_uri", redirect_uri),
                ];
                (form, Some(nonce.as_str()))
            }
            PendingSignOn::Device {
                device_code,
                verifier,
            } => {
                let mut form = vec![("grant_type", DEVICE_GRANT), ("device_code", device_code)];
                form.extend(verifier.as_deref().map(|it| ("code_verifier", it)));
                (form, None)
            }
        };
        let (metadata, keys, response) = self.redeem(&form).await?;
        if let Some(word @ ("authorization_pending" | "slow_down")) = response.error() {
            return Ok(SignOnStep::Waiting {
                slow_down: word == "slow_down",
            });
        }
        let tokens = response.document()?;
        let token = field(&tokens, "id_token")?;
        let claims = id_token::verify(token, &keys, &self.config, nonce, now_unix_ms)?;
        let claims = self.complete(claims, &metadata, &keys, &tokens).await?;
        claims::identity(&self.config, &claims, field(&tokens, "refresh_token").ok())
            .map(SignOnStep::Done)
    }

    /// Asks who the person is by now. The caller must compare the subject with that of the login.
    pub async fn renew(
        &self,
        refresh_token: &str,
        now_unix_ms: i64,
    ) -> Result<RenewedSignOn, Error> {
        let form = [
            ("grant_type", "refresh_token"),
            ("refresh_token", refresh_token),
        ];
        let (metadata, keys, response) = self.redeem(&form).await?;
        let tokens = response.document()?;
        let refresh_token = field(&tokens, "refresh_token").unwrap_or(refresh_token);
        let identity = async {
            // A refresh need not return an ID token (Core 12.2).
            let claims = if let Ok(token) = field(&tokens, "id_token") {
                let claims = id_token::verify(token, &keys, &self.config, None, now_unix_ms)?;
                self.complete(claims, &metadata, &keys, &tokens).await?
            } else {
                self.provider()?.userinfo(&metadata, &keys, &tokens).await?
            };
            claims::identity(&self.config, &claims, Some(refresh_token))
        };
        Ok(RenewedSignOn {
            identity: identity.await,
            refresh_token: refresh_token.to_owned(),
        })
    }

    /// Revokes a refresh token. Returns false when the provider has no endpoint for it, or it is switched off.
    pub async fn revoke(&self, refresh_token: &str) -> Result<bool, Error> {
        const ENDPOINT: &str = "revocation_endpoint";
        if !self.config.revoke_at_logout {
            return Ok(false);
        }
        let metadata = self.provider()?.discover().await?;
        if !metadata.has(ENDPOINT) {
            return Ok(false);
        }
        let form = [
            ("token", refresh_token),
            ("token_type_hint", "refresh_token"),
        ];
        let response = self.post(&metadata, ENDPOINT, &form).await?;
        // Some providers report a token that has already ended as an error.
        if response.error() != Some("invalid_token") {
            response.check()?;
        }
        Ok(true)
    }

    /// Verifies the ID token of a CI job, and finds the `[[sign_on.workload]]` that admits it.
    pub async fn exchange(&self, token: &str, now_unix_ms: i64) -> Result<WorkloadGrant, Error> {
        let refused = |what: &str| Error::Refused(format!("the ID token {what}"));
        let rules = &self.config.workload;
        let issuer = id_token::unverified_issuer(token)
            .ok_or_else(|| refused("is not a JWT with an issuer"))?;
        let has_rule = rules.iter().any(|rule| rule.issuer == issuer);
        let Some(client) = self.issuers.get(&issuer).filter(|_| has_rule) else {
            let issuer = format!("{issuer:?}");
            return Err(refused(&format!(
                "has the issuer {issuer:.200}, which no [[sign_on.workload]] names"
            )));
        };
        let keys = client.keys(&client.discover().await?).await?;
        let claims =
            id_token::current_claims(token, &keys, &issuer, now_unix_ms).map_err(refused)?;
        workload::grant(rules, &claims)
    }

    /// The digests of all `[[sign_on.workload]]`.
    pub fn workload_rules(&self) -> Vec<String> {
        self.config
            .workload
            .iter()
            .map(workload::WorkloadRule::digest)
            .collect()
    }

    fn provider(&self) -> Result<&IssuerClient, Error> {
        let provider = self.issuers.get(&self.config.issuer);
        provider.ok_or_else(|| Error::Protocol("sign_on.issuer is not set".to_owned()))
    }

    /// Returns the metadata, the keys and the token response. The keys come first: a grant can be redeemed only once.
    async fn redeem(
        &self,
        form: &[(&str, &str)],
    ) -> Result<(ProviderMetadata, Value, IssuerResponse), Error> {
        let metadata = self.provider()?.discover().await?;
        let keys = self.provider()?.keys(&metadata).await?;
        let response = self.post(&metadata, "token_endpoint", form).await?;
        Ok((metadata, keys, response))
    }

    /// Asks userinfo if the ID token lacks a claim (Core 5.4).
    async fn complete(
        &self,
        claims: Value,
        metadata: &ProviderMetadata,
        keys: &Value,
        tokens: &Value,
    ) -> Result<Value, Error> {
        let missing = claims::missing(&self.config, &claims);
        let Some(missing) = missing.filter(|_| metadata.has("userinfo_endpoint")) else {
            return Ok(claims);
        };
        match self.provider()?.userinfo(metadata, keys, tokens).await {
            Ok(userinfo) => claims::merge(claims, &userinfo),
            // Never `Unreachable`: the client would retry with a grant that is spent.
            Err(error) => Err(Error::Protocol(format!(
                "the ID token has no claim {missing:?}, and userinfo could not be read: {error}; {}",
                claims::received(&claims)
            ))),
        }
    }

    /// Posts a form with the client's credentials, by exactly one method (RFC 6749, 2.3).
    async fn post(
        &self,
        metadata: &ProviderMetadata,
        endpoint: &str,
        form: &[(&str, &str)],
    ) -> Result<IssuerResponse, Error> {
        let url = metadata.endpoint(endpoint)?;
        let id = self.config.client_id.as_str();
        let secret = self.secret.as_ref().map(|it| it.expose_secret());
        if let (Some(secret), ClientAuth::Basic) =
            (secret, metadata.client_auth(&self.config, endpoint))
        {
            return self.provider()?.post(url, form, Some((id, secret))).await;
        }
        let mut form = form.to_vec();
        if !form.contains(&("client_id", id)) {
            form.push(("client_id", id));
        }
        form.extend(secret.map(|secret| ("client_secret", secret)));
        self.provider()?.post(url, &form, None).await
    }
}

fn challenge(verifier: &str) -> String {
    BASE64.encode(digest(&SHA256, verifier.as_bytes()))
}

fn random() -> Result<String, Error> {
    let bytes = generate::<[u8; 32]>(&SystemRandom::new())
        .map_err(|_| Error::Protocol("the system's random generator failed".to_owned()))?;
    Ok(BASE64.encode(bytes.expose()))
}

//! Tells a program that its task has ended, signed as Standard Webhooks describes.

use aiex_destination::{REASON_BYTES_MAX, with_reason};
use base64::prelude::{BASE64_STANDARD, Engine as _};
use ring::hmac;
use std::net::SocketAddr;
use std::time::Duration;
use url::Url;

const ANSWER_WITHIN: Duration = Duration::from_secs(5);
const KEY_BYTES_MIN: usize = 24;

/// An address that the policy allows, resolved once.
pub struct Webhook {
    url: Url,
    addresses: Vec<SocketAddr>,
}

/// Reads `whsec_BASE64`.
///
/// # Errors
/// When it has another form.
pub fn webhook_key(secret: &str) -> Result<Vec<u8>, String> {
    let key = BASE64_STANDARD
        .decode(secret.trim_start_matches("whsec_"))
        .ok()
        .filter(|it| it.len() >= KEY_BYTES_MIN);
    key.ok_or_else(|| format!("workers.webhook_secret is not {KEY_BYTES_MIN} or more bytes in base64; make one with: openssl rand -base64 32"))
}

impl Webhook {
    /// # Errors
    /// When it is no HTTP address, or its host is not among `hosts`.
    pub async fn resolve(url: &str, hosts: Vec<String>) -> Result<Self, String> {
        let url = Url::parse(url)
            .ok()
            .filter(|it| matches!(it.scheme(), "http" | "https"))
            .ok_or("it is not an http or https URL")?;
        let authority = format!(
            "{}:{}",
            url.host_str().unwrap_or_default(),
            url.port_or_known_default().unwrap_or(0)
        );
        let resolved = tokio::task::spawn_blocking(move || {
            aiex_destination::listed_addresses(&authority, &hosts)
        });
        Ok(Self {
            addresses: resolved.await.map_err(|it| it.to_string())??,
            url,
        })
    }

    /// A repeat has the same `id`.
    ///
    /// # Errors
    /// Why the receiver did not take it.
    pub async fn send(
        self,
        key: &[u8],
        id: &str,
        now_unix_s: i64,
        body: String,
    ) -> Result<(), String> {
        let signature = hmac::sign(
            &hmac::Key::new(hmac::HMAC_SHA256, key),
            format!("{id}.{now_unix_s}.{body}").as_bytes(),
        );
        let client = reqwest::Client::builder()
            .timeout(ANSWER_WITHIN)
            .redirect(reqwest::redirect::Policy::none())
            .no_proxy()
            .resolve_to_addrs(self.url.host_str().unwrap_or_default(), &self.addresses)
            .build()
            .map_err(|it| it.to_string())?;
        let request = client
            .post(self.url)
            .header("content-type", "application/json")
            .header("webhook-id", id)
            .header("webhook-timestamp", now_unix_s)
            .header(
                "webhook-signature",
                format!("v1,{}", BASE64_STANDARD.encode(signature)),
            );
        let mut answer = request
            .body(body)
            .send()
            .await
            .map_err(|it| it.without_url().to_string())?;
        if answer.status().is_success() {
            return Ok(());
        }
        let mut body = Vec::new();
        while body.len() < REASON_BYTES_MAX
            && let Ok(Some(chunk)) = answer.chunk().await
        {
            body.extend(chunk);
        }
        Err(format!(
            "the webhook's receiver answered {}",
            with_reason(answer.status(), &body)
        ))
    }
}

//! Places outside the cluster that keep its checkpoints, so that it cannot tell another history later.

use crate::Error;
use aiex_audit::TreeHead;
use rusty_s3::{Bucket, Credentials, S3Action as _, UrlStyle};
use secrecy::{ExposeSecret as _, SecretString};
use serde::{Deserialize, Serialize};
use std::path::PathBuf;
use std::time::Duration;
use tokio::io::AsyncWriteExt as _;
use url::Url;

const SENT_WITHIN: Duration = Duration::from_secs(5);
const SIGNED_FOR: Duration = Duration::from_secs(900);

/// One `[[audit.sink]]`. A `secret` is `env:NAME` or `file:PATH`.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "snake_case", deny_unknown_fields)]
pub enum SinkConfig {
    File {
        path: PathBuf,
    },
    /// RFC 5424 over TCP, `host:port`.
    Syslog {
        address: String,
    },
    /// POST; the secret is a bearer token.
    Webhook {
        url: String,
        secret: Option<String>,
    },
    /// An object for each checkpoint.
    S3 {
        url: String,
        bucket: String,
        region: String,
        access_key_id: String,
        secret: String,
    },
}

impl SinkConfig {
    /// The reference to its secret.
    pub const fn secret(&mut self) -> Option<&mut String> {
        match self {
            Self::Webhook { secret, .. } => secret.as_mut(),
            Self::S3 { secret, .. } => Some(secret),
            Self::File { .. } | Self::Syslog { .. } => None,
        }
    }
}

/// A sink that is ready. Each gets the same line, `{"checkpoint": NOTE}`.
pub enum CheckpointSink {
    File(PathBuf),
    Syslog(String),
    Webhook(reqwest::Client, Url, Option<SecretString>),
    S3(reqwest::Client, Bucket, Credentials),
}

impl CheckpointSink {
    /// Checks the settings and sends nothing.
    pub fn new(config: SinkConfig, secret: Option<SecretString>) -> Result<Self, Error> {
        let client = || {
            reqwest::Client::builder()
                .redirect(reqwest::redirect::Policy::none())
                .build()
                .map_err(failed)
        };
        let parsed = |url: &str| {
            Url::parse(url)
                .ok()
                .filter(|url| ["http", "https"].contains(&url.scheme()))
                .ok_or_else(|| failed("its url is not an http or https URL"))
        };
        Ok(match config {
            SinkConfig::File { path } => Self::File(path),
            SinkConfig::Syslog { address } => Self::Syslog(address),
            SinkConfig::Webhook { url, .. } => Self::Webhook(client()?, parsed(&url)?, secret),
            SinkConfig::S3 {
                url,
                bucket,
                region,
                access_key_id,
                ..
            } => {
                let bucket =
                    Bucket::new(parsed(&url)?, UrlStyle::Path, bucket, region).map_err(failed)?;
                Self::S3(
                    client()?,
                    bucket,
                    Credentials::new(access_key_id, secret.unwrap_or_default().expose_secret()),
                )
            }
        })
    }

    /// Hands one signed checkpoint over, within five seconds.
    pub async fn send(&self, head: &TreeHead, note: &str) -> Result<(), Error> {
        let line = format!("{}\n", serde_json::json!({"checkpoint": note}));
        let sent = tokio::time::timeout(SENT_WITHIN, self.send_line(head, line)).await;
        sent.map_err(|_| failed("it did not answer in time"))?
            .map_err(|error| {
                let causes =
                    std::iter::successors(Some(&*error as &dyn std::error::Error), |error| {
                        error.source()
                    });
                failed(
                    causes
                        .map(ToString::to_string)
                        .collect::<Vec<_>>()
                        .join(": "),
                )
            })
    }

    async fn send_line(
        &self,
        head: &TreeHead,
        line: String,
    ) -> Result<(), Box<dyn std::error::Error + Send + Sync>> {
        let request = match self {
            Self::File(path) => {
                let mut file = tokio::fs::File::options()
                    .create(true)
                    .append(true)
                    .open(path)
                    .await?;
                file.write_all(line.as_bytes()).await?;
                file.flush().await?;
                return Ok(file.sync_data().await?);
            }
            Self::Syslog(address) => {
                // facility "log audit", severity "informational"
                let message = format!("<110>1 - - aiex - checkpoint - {line}");
                return Ok(tokio::net::TcpStream::connect(address)
                    .await?
                    .write_all(message.as_bytes())
                    .await?);
            }
            Self::Webhook(client, url, None) => client.post(url.clone()),
            Self::Webhook(client, url, Some(token)) => {
                client.post(url.clone()).bearer_auth(token.expose_secret())
            }
            Self::S3(client, bucket, credentials) => {
                // a second history must not overwrite the first
                let name = format!(
                    "{}/{}-{:012}-{}.json",
                    head.name,
                    head.log,
                    head.size,
                    uuid::Uuid::new_v4().simple()
                );
                client.put(bucket.put_object(Some(credentials), &name).sign(SIGNED_FOR))
            }
        };
        let answer = request
            .header("content-type", "application/json")
            .body(line)
            .send()
            .await;
        match answer.map_err(reqwest::Error::without_url)?.status() {
            status if status.is_success() => Ok(()),
            status => Err(format!("it returned {status}").into()),
        }
    }
}

fn failed(reason: impl ToString) -> Error {
    Error::Sink(reason.to_string())
}

//! Places outside the cluster that keep its checkpoints, so that it cannot tell another history later.

mod s3;
mod syslog;

use crate::Error;
use aiex_audit::TreeHead;
use aiex_destination::{REASON_BYTES_MAX, with_reason};
use s3::{S3Config, S3Sink};
use secrecy::{ExposeSecret as _, SecretString};
use serde::{Deserialize, Serialize};
use std::path::PathBuf;
use std::time::Duration;
use syslog::SyslogSink;
use tokio::io::AsyncWriteExt as _;
use url::Url;

const SENT_WITHIN: Duration = Duration::from_secs(5);

type SendError = Box<dyn std::error::Error + Send + Sync>;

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
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        tls: bool,
    },
    /// POST; the secret is a bearer token.
    Webhook {
        url: String,
        secret: Option<String>,
    },
    /// An object for each checkpoint.
    S3(S3Config),
}

impl SinkConfig {
    /// The reference to its secret.
    pub const fn secret(&mut self) -> Option<&mut String> {
        match self {
            Self::Webhook { secret, .. } => secret.as_mut(),
            Self::S3(config) => config.secret.as_mut(),
            Self::File { .. } | Self::Syslog { .. } => None,
        }
    }
}

/// A sink that is ready. Each gets the same line, `{"checkpoint": NOTE}`.
pub enum CheckpointSink {
    File(PathBuf),
    Syslog(SyslogSink),
    Webhook(reqwest::Client, Url, Option<SecretString>),
    S3(reqwest::Client, S3Sink),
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
            SinkConfig::Syslog { address, tls } => Self::Syslog(SyslogSink::new(address, tls)?),
            SinkConfig::Webhook { url, .. } => Self::Webhook(client()?, parsed(&url)?, secret),
            SinkConfig::S3(config) => Self::S3(
                client()?,
                S3Sink::new(parsed(&config.url)?, config, secret)?,
            ),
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

    async fn send_line(&self, head: &TreeHead, line: String) -> Result<(), SendError> {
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
            Self::Syslog(server) => return server.send(&line).await,
            Self::Webhook(client, url, None) => client.post(url.clone()),
            Self::Webhook(client, url, Some(token)) => {
                client.post(url.clone()).bearer_auth(token.expose_secret())
            }
            Self::S3(client, bucket) => bucket.request(client, head, &line).await?,
        };
        let answer = request
            .header("content-type", "application/json")
            .body(line)
            .send()
            .await;
        let mut answer = answer.map_err(reqwest::Error::without_url)?;
        if answer.status().is_success() {
            return Ok(());
        }
        let mut body = Vec::new();
        while body.len() < REASON_BYTES_MAX
            && let Ok(Some(chunk)) = answer.chunk().await
        {
            body.extend(chunk);
        }
        if let Self::Webhook(_, _, Some(token)) = self {
            body = String::from_utf8_lossy(&body)
                .replace(token.expose_secret(), "[token]")
                .into();
        }
        Err(format!("it returned {}", with_reason(answer.status(), &body)).into())
    }
}

fn failed(reason: impl ToString) -> Error {
    Error::Sink(reason.to_string())
}

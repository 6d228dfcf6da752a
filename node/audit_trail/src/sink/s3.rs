//! An object for each checkpoint, in a bucket that may have Object Lock.

use super::{SendError, failed};
use crate::Error;
use aiex_audit::TreeHead;
use base64::prelude::{BASE64_STANDARD, Engine as _};
use rusty_s3::{Bucket, Credentials, S3Action as _, UrlStyle};
use secrecy::{ExposeSecret as _, SecretString};
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};
use std::path::{Path, PathBuf};
use std::time::Duration;
use tokio::io::AsyncReadExt as _;
use url::Url;

const SIGNED_FOR: Duration = Duration::from_secs(900);
const CREDENTIALS_BYTES_MAX: u64 = 64 << 10;
/// Object Lock refuses an upload without a checksum.
const CHECKSUM: &str = "x-amz-checksum-sha256";

/// The settings of `kind = "s3"`.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct S3Config {
    pub(super) url: String,
    bucket: String,
    region: String,
    prefix: Option<String>,
    access_key_id: Option<String>,
    pub(super) secret: Option<String>,
    /// JSON as AWS's `credential_process` prints it. Read for each upload, because session tokens expire.
    credentials_file: Option<PathBuf>,
}

/// A bucket, and how to sign for it.
pub struct S3Sink {
    bucket: Bucket,
    prefix: String,
    keys: S3Keys,
}

enum S3Keys {
    Fixed(Credentials),
    InFile(PathBuf),
}

impl S3Sink {
    pub(super) fn new(
        url: Url,
        config: S3Config,
        secret: Option<SecretString>,
    ) -> Result<Self, Error> {
        let keys = match (config.access_key_id, secret, config.credentials_file) {
            (Some(id), Some(secret), None) => {
                S3Keys::Fixed(Credentials::new(id, secret.expose_secret()))
            }
            (None, None, Some(file)) => S3Keys::InFile(file),
            _ => {
                return Err(failed(
                    "set either access_key_id and secret, or credentials_file",
                ));
            }
        };
        Ok(Self {
            bucket: Bucket::new(url, UrlStyle::Path, config.bucket, config.region)
                .map_err(failed)?,
            prefix: config.prefix.unwrap_or_default(),
            keys,
        })
    }

    pub(super) async fn request(
        &self,
        client: &reqwest::Client,
        head: &TreeHead,
        body: &str,
    ) -> Result<reqwest::RequestBuilder, SendError> {
        let credentials = match &self.keys {
            S3Keys::Fixed(credentials) => credentials.clone(),
            S3Keys::InFile(file) => read_credentials(file)
                .await
                .map_err(|error| format!("{}: {error}", file.display()))?,
        };
        // a second history must not overwrite the first
        let name = format!(
            "{}/{}/{}-{:012}-{}.json",
            self.prefix.trim_end_matches('/'),
            head.name,
            head.log,
            head.size,
            uuid::Uuid::new_v4().simple()
        );
        let checksum = BASE64_STANDARD.encode(Sha256::digest(body));
        let mut put = self
            .bucket
            .put_object(Some(&credentials), name.trim_start_matches('/'));
        put.headers_mut().insert(CHECKSUM, checksum.as_str());
        Ok(client.put(put.sign(SIGNED_FOR)).header(CHECKSUM, &checksum))
    }
}

async fn read_credentials(file: &Path) -> Result<Credentials, SendError> {
    let mut text = String::new();
    tokio::fs::File::open(file)
        .await?
        .take(CREDENTIALS_BYTES_MAX)
        .read_to_string(&mut text)
        .await?;
    let json: serde_json::Value = serde_json::from_str(text.trim_start_matches('\u{feff}'))?;
    match ["AccessKeyId", "SecretAccessKey", "SessionToken"].map(|name| json[name].as_str()) {
        [Some(id), Some(secret), Some(token)] => Ok(Credentials::new_with_token(id, secret, token)),
        [Some(id), Some(secret), None] => Ok(Credentials::new(id, secret)),
        _ => Err("AccessKeyId or SecretAccessKey is missing".into()),
    }
}

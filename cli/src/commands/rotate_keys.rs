//! `aiex rotate keys`

use crate::args::RotateKeys;
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use crate::output::Output;
use aiex_client::Client;
use aiex_proto::v1::{
    ReplaceAuditKeysRequest, ReplaceMasterKeyRequest, RotateClusterKeyRequest,
    ShowClusterKeyRequest,
};
use serde_json::json;
use std::path::Path;
use std::time::Duration;
use tokio::time::Instant;

const KEY_FILE_BYTES_MAX: u64 = 4 << 10;
/// How often the versions are counted during the wait.
const LOOK_EVERY: Duration = Duration::from_secs(1);
/// How long the cluster may stay silent before the wait is given up; the rotation goes on.
const SILENCE_MAX: Duration = Duration::from_secs(60);

pub(super) fn run(invocation: &Invocation, args: &RotateKeys) -> Result<Exit, Error> {
    // until every node has followed, the public keys that it names for auditors are not all new
    let wait = args.wait || args.audit_keys;
    let master_key = args
        .master_key
        .as_ref()
        .map(|file| read_key(&invocation.environment.cwd.join(file)))
        .transpose()?;
    let version = invocation.call(async |client| {
        let mut begun = None;
        if let Some(key) = master_key {
            begun = Some(client.replace_master_key(key).await?);
        }
        // after it, so that who has the old master key never sees them
        if args.audit_keys {
            begun = Some(
                client
                    .replace_audit_keys(ReplaceAuditKeysRequest {})
                    .await?,
            );
        }
        let version = match begun {
            Some(begun) => begun.version,
            None => {
                client
                    .rotate_cluster_key(RotateClusterKeyRequest {})
                    .await?
                    .version
            }
        };
        if wait {
            over(&client, &invocation.output).await?;
        }
        Ok(version)
    })?;
    let document = json!({"version": version, "over": wait});
    invocation.output.either(&document, |_| match wait {
        true => format!("all data is encrypted with version {version} of the cluster's key"),
        false => format!(
            "version {version} of the cluster's key is in use; existing data is being re-encrypted, see: aiex show keys"
        ),
    })?;
    if args.master_key.is_some() {
        invocation.output.note("the master key was replaced: new backups need the new key, earlier ones the old key; update cluster.master_key wherever it is set");
    }
    if args.audit_keys {
        invocation.output.note("auditors need the new public keys, and the old ones for earlier exports: aiex show audit --keys");
    }
    Ok(Exit::Done)
}

fn read_key(file: &Path) -> Result<ReplaceMasterKeyRequest, Error> {
    let key = aiex_secret::binary_key(&super::saved_file::bytes(file, KEY_FILE_BYTES_MAX)?);
    let key = key.ok_or_else(|| {
        Error::usage(
            format!("{} does not contain a valid master key", file.display()),
            "generate a master key with: openssl rand -hex 32",
        )
    })?;
    Ok(ReplaceMasterKeyRequest {
        key: key.to_vec().into(),
    })
}

/// Waits until there is one version.
async fn over(client: &Client, output: &Output) -> Result<(), Error> {
    let mut heard = Instant::now();
    let mut last_notice = None;
    loop {
        match client.show_cluster_key(ShowClusterKeyRequest {}).await {
            Ok(counted) => {
                heard = Instant::now();
                let Some((_, old @ [_, ..])) = counted.versions.split_last() else {
                    return Ok(());
                };
                let sessions: u64 = old.iter().map(|version| version.sessions).sum();
                output.progress(&format!(
                    "{sessions} sessions and at most {} audit records still use an old key",
                    counted.records_left
                ));

                let notice = super::show_keys::awaited_nodes(&counted);
                if let Some(new) = notice.as_ref().filter(|_| notice != last_notice) {
                    output.warn(new);
                }
                last_notice = notice;
            }
            Err(error) if error.retryable && heard.elapsed() < SILENCE_MAX => {
                output.progress(&error.message);
            }
            Err(error) => return Err(error.into()),
        }
        tokio::time::sleep(LOOK_EVERY).await;
    }
}

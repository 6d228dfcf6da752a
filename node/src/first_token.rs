//! The first administrator's token: without one nobody can enter a cluster.
//!
//! Its file is written before the token opens anything, so a start that cannot write it leaves nothing behind. One that
//! was written and never used may have been lost with its file, and is replaced when the file is gone.
//! A file with content is never overwritten, except inside the data directory, where the private node keeps its own.

use crate::args::Args;
use crate::config::Config;
use crate::secrets;
use aiex_governance::{Entrance, TokenDirectory};
use aiex_security::{AccessRole, MintedToken, NewToken, PresentedToken, write_secret_file};
use anyhow::Context as _;
use secrecy::ExposeSecret as _;
use std::path::{Path, PathBuf};

const NOT_ACCEPTED: &str =
    "the token was written, but may not be valid; delete its file and start the node again";

/// The file for the first token cannot be written.
#[derive(Debug, thiserror::Error)]
#[error("the first admin token cannot be written to {path}: {reason}", path = path.display())]
pub(crate) struct Unwritable {
    path: PathBuf,
    reason: String,
}

/// What a start was told about administrators' tokens.
pub(crate) struct FirstTokens {
    user: String,
    given: Option<PresentedToken>,
    file: Option<PathBuf>,
    recovery_file: Option<PathBuf>,
    data_dir: PathBuf,
}

impl FirstTokens {
    pub(crate) fn new(args: &Args, config: &Config) -> anyhow::Result<Self> {
        Ok(Self {
            user: args.bootstrap_user.clone(),
            given: secrets::optional(config.cluster.first_token.as_deref(), secrets::first_token)?,
            file: args.bootstrap_token_file.clone(),
            recovery_file: args.new_admin_token.clone(),
            data_dir: config.node.data_dir.clone(),
        })
    }

    /// A token file from before this start shows that its command has made a cluster already.
    pub(crate) async fn sign_of_earlier_cluster(&self) -> Option<String> {
        if self.recovery_file.is_some() {
            return Some("--new-admin-token is for an existing cluster".to_owned());
        }
        let file = self.file.as_ref()?;
        self.must_keep(file)
            .await
            .then(|| format!("the token file {} already exists", file.display()))
    }

    /// Makes the tokens that are due.
    ///
    /// # Errors
    /// [`Unwritable`], or the registry's.
    pub(crate) async fn make(&self, tokens: &TokenDirectory) -> anyhow::Result<()> {
        self.recover(tokens).await?;
        let administrator = self.administrator("first token");
        let mut entrance = tokens.entrance().await?;
        if let (Entrance::Closed, Some(given)) = (&entrance, &self.given) {
            tokens.accept_given(given, administrator.clone()).await?;
            entrance = tokens.entrance().await?;
        }
        let Some(file) = &self.file else {
            if entrance == Entrance::Closed {
                tracing::warn!(
                    "no valid admin token exists; start once with --bootstrap-token-file FILE"
                );
            }
            return Ok(());
        };
        let kept = file.clone();
        if tokio::task::spawn_blocking(move || holds(&kept, &entrance)).await? {
            return Ok(());
        }
        if self.must_keep(file).await {
            tracing::warn!(file = %file.display(), "the token file has no valid admin token, and is not overwritten; move it away and start again");
            return Ok(());
        }
        let minted = tokens.mint_first(administrator)?;
        save(file, &minted).await?;
        let accepted = tokens.accept_first(&minted.record).await;
        accepted.context(NOT_ACCEPTED)
    }

    async fn recover(&self, tokens: &TokenDirectory) -> anyhow::Result<()> {
        let Some(file) = &self.recovery_file else {
            return Ok(());
        };
        // A service manager repeats the command line.
        if has_content(file).await {
            tracing::warn!(file = %file.display(), "--new-admin-token is ignored: its file already exists");
            return Ok(());
        }
        let minted = tokens.mint_first(self.administrator("recovery token"))?;
        save(file, &minted).await?;
        tokens
            .accept_recovered(minted.record)
            .await
            .context(NOT_ACCEPTED)?;
        tracing::warn!(file = %file.display(), "created an administrator token; revoke the lost one with: aiex revoke token ID");
        Ok(())
    }

    async fn must_keep(&self, file: &Path) -> bool {
        file.parent() != Some(self.data_dir.as_path()) && has_content(file).await
    }

    fn administrator(&self, label: &str) -> NewToken {
        NewToken {
            user: self.user.clone(),
            roles: vec![AccessRole::Admin, AccessRole::Lead, AccessRole::Operator],
            scopes: Vec::new(),
            label: label.to_owned(),
            lifetime_ms: 0,
        }
    }
}

async fn has_content(file: &Path) -> bool {
    tokio::fs::metadata(file)
        .await
        .is_ok_and(|found| found.is_file() && found.len() > 0)
}

async fn save(file: &Path, minted: &MintedToken) -> anyhow::Result<()> {
    let file = file.to_owned();
    let text = format!("{}\n", minted.text.expose_secret());
    Ok(tokio::task::spawn_blocking(move || write(&file, text.as_bytes())).await??)
}

/// Returns true if `file` need not be written: an administrator is there, or it has the token that waits for its first use.
fn holds(file: &Path, entrance: &Entrance) -> bool {
    match entrance {
        Entrance::Closed => false,
        Entrance::Open => {
            if !file.exists() {
                tracing::info!(
                    file = %file.display(),
                    "the cluster has an administrator already, so no first token is written; if all admin tokens are lost, start once with --new-admin-token FILE"
                );
            }
            true
        }
        Entrance::Unused(id) => {
            let text = std::fs::read_to_string(file).unwrap_or_default();
            PresentedToken::parse(&text).is_ok_and(|token| token.id() == id)
        }
    }
}

/// Replaces a regular file.
fn write(file: &Path, text: &[u8]) -> Result<(), Unwritable> {
    let refuse = |reason: String| Unwritable {
        path: file.to_owned(),
        reason,
    };
    match std::fs::metadata(file) {
        Ok(found) if found.is_dir() => return Err(refuse("it is a folder".to_owned())),
        Ok(found) if !found.is_file() => return Err(refuse("it is not a regular file".to_owned())),
        _ => {}
    }
    match std::fs::remove_file(file) {
        Err(error) if error.kind() != std::io::ErrorKind::NotFound => {
            return Err(refuse(error.to_string()));
        }
        _ => {}
    }
    write_secret_file(file, text).map_err(|error| {
        let cause = std::error::Error::source(&error).map(ToString::to_string);
        refuse(cause.unwrap_or_else(|| error.to_string()))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_cannot_be_written_is_named_and_left_alone() {
        let home = tempfile::tempdir().unwrap();
        let folder = home.path().join("mount");
        std::fs::create_dir(&folder).unwrap();
        let plain = home.path().join("plain");
        std::fs::write(&plain, "mine").unwrap();
        for (file, reason) in [
            (folder.clone(), "it is a folder"),
            (plain.join("token"), "Not a directory"),
            (PathBuf::from("/dev/null"), "it is not a regular file"),
        ] {
            let refused = write(&file, b"text").unwrap_err().to_string();
            assert!(refused.contains(reason), "{refused}");
            assert!(refused.contains(file.to_str().unwrap()), "{refused}");
        }
        assert!(folder.is_dir() && Path::new("/dev/null").exists());
    }

    #[test]
    fn a_missing_folder_is_made_and_an_old_token_replaced() {
        let home = tempfile::tempdir().unwrap();
        let file = home.path().join("new").join("token");
        write(&file, b"one").unwrap();
        write(&file, b"two").unwrap();
        assert_eq!(std::fs::read(&file).unwrap(), b"two");
    }
}

//! The first administrator's token: without one nobody can enter a cluster.
//!
//! Its file is written before the token opens anything, so a start that cannot write it leaves nothing behind. One that
//! was written and never used may have been lost with its file, and is replaced when the file is gone.

use crate::args::Args;
use aiex_api::{Entrance, TokenDirectory};
use aiex_security::{AccessRole, NewToken, PresentedToken, write_secret_file};
use anyhow::Context as _;
use secrecy::ExposeSecret as _;
use std::path::{Path, PathBuf};

/// The file for the first token cannot be written.
#[derive(Debug, thiserror::Error)]
#[error("the first token cannot be written to {path}: {reason}", path = path.display())]
pub(crate) struct Unwritable {
    path: PathBuf,
    reason: String,
}

/// When nobody can enter the cluster: takes the token that is `given`, or makes one if a file for it is named.
///
/// # Errors
/// [`Unwritable`], or the register's.
pub(crate) async fn make(
    tokens: &TokenDirectory,
    args: &Args,
    given: Option<&PresentedToken>,
) -> anyhow::Result<()> {
    let administrator = NewToken {
        user: args.bootstrap_user.clone(),
        roles: vec![AccessRole::Admin, AccessRole::Lead, AccessRole::Operator],
        scopes: Vec::new(),
        label: "first token".to_owned(),
        lifetime_ms: 0,
    };
    let mut entrance = tokens.entrance().await?;
    if let (Entrance::Closed, Some(given)) = (&entrance, given) {
        tokens.accept_given(given, administrator.clone()).await?;
        entrance = tokens.entrance().await?;
    }
    let Some(file) = args.bootstrap_token_file.clone() else {
        if entrance == Entrance::Closed {
            tracing::warn!(
                "no valid admin token exists; start once with --bootstrap-token-file FILE"
            );
        }
        return Ok(());
    };
    let kept = file.clone();
    let is_there = tokio::task::spawn_blocking(move || holds(&kept, &entrance)).await?;
    if is_there {
        return Ok(());
    }
    let minted = tokens.mint_first(administrator)?;
    let text = format!("{}\n", minted.text.expose_secret());
    tokio::task::spawn_blocking(move || write(&file, text.as_bytes())).await??;
    let accepted = tokens.accept_first(&minted.record).await;
    accepted.context("the first token was written, but is not valid yet; start the node again")
}

/// Returns true if `file` need not be written: an administrator is there, or it has the token that waits for its first use.
fn holds(file: &Path, entrance: &Entrance) -> bool {
    match entrance {
        Entrance::Closed => false,
        Entrance::Open => {
            if !file.exists() {
                tracing::info!(
                    file = %file.display(),
                    "the cluster has an administrator already, so no first token is written; create more with: aiex create token"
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

/// Writes the token in the place of one of an earlier cluster, which opens nothing any more.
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

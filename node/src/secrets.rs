//! The node's only look at the environment and at secret files, for references in the configuration.
//!
//! Not at what the cluster keeps: that is known only when the node serves, and changes.

use aiex_llm::{SecretRef, SecretString};
use aiex_secret::{Flaw, binary_key};
use aiex_security::{
    ClusterSecret, KEY_FILE_BYTES, MasterKeyStore, PresentedToken, read_secret_file,
};
use anyhow::Context as _;
use secrecy::ExposeSecret as _;
use std::ffi::OsString;
use std::fs::File;
use std::io::Read as _;
use std::os::unix::ffi::OsStringExt as _;
use std::path::Path;

/// Most bytes of a secret, in whatever stands around it.
const SECRET_BYTES_MAX: u64 = 64 << 10;

const CLUSTER_KEY_MISPLACED: &str = "cluster:NAME is for provider keys only";

/// Turns a reference into a key: [`provider_key`] or [`placeholder`].
pub(crate) type Resolve = fn(&SecretRef) -> Result<SecretString, String>;

/// Stands in for a secret without reading it, for parts that are built only to check their settings.
pub(crate) fn placeholder(reference: &SecretRef) -> Result<SecretString, String> {
    match reference {
        SecretRef::Env(_) | SecretRef::File(_) => Ok(SecretString::from("placeholder".to_owned())),
        SecretRef::Cluster(_) => Err(CLUSTER_KEY_MISPLACED.to_owned()),
    }
}

/// Resolves the key of a provider from `env:NAME` or `file:PATH`, or says why not in words safe to show.
pub(crate) fn provider_key(reference: &SecretRef) -> Result<SecretString, String> {
    read(reference, aiex_secret::key)
}

/// The same for what all nodes of a cluster share, which may be any text that is long enough.
pub(crate) fn cluster_secret(reference: &SecretRef) -> Result<ClusterSecret, String> {
    let text = read(reference, aiex_secret::phrase)?;
    ClusterSecret::parse(&text).map_err(|error| format!("{error}; {}", error.hint()))
}

/// The same for the one that is being replaced; `None` when its file or variable does not exist.
pub(crate) fn previous_cluster_secret(
    reference: &SecretRef,
) -> Result<Option<ClusterSecret>, String> {
    match reference {
        SecretRef::Env(name) if std::env::var_os(name).is_none() => Ok(None),
        SecretRef::File(path) if matches!(std::fs::exists(path), Ok(false)) => Ok(None),
        _ => cluster_secret(reference).map(Some),
    }
}

/// The same for the first administrator's token.
pub(crate) fn first_token(reference: &SecretRef) -> Result<PresentedToken, String> {
    let text = read(reference, aiex_secret::key)?;
    PresentedToken::parse(text.expose_secret()).map_err(|error| {
        format!(
            "{error}; generate one with: echo aiex_$(openssl rand -hex 8)_$(openssl rand -hex 32)"
        )
    })
}

/// The same for the master key, in any form of [`master_key_copy`].
pub(crate) fn master_key(reference: &SecretRef) -> Result<[u8; KEY_FILE_BYTES], String> {
    let (place, saved) = saved(reference)?;
    binary_key(&saved).ok_or_else(|| {
        format!("{place} is not a valid master key; generate one with: openssl rand -hex 32")
    })
}

/// Resolves a setting that may be absent, with one of the functions above.
pub(crate) fn optional<T>(
    setting: Option<&str>,
    resolve: fn(&SecretRef) -> Result<T, String>,
) -> anyhow::Result<Option<T>> {
    let resolved = setting.map(|reference| resolve(&reference.parse()?));
    resolved.transpose().map_err(anyhow::Error::msg)
}

/// Reads a copy of a master key file: its bytes as they are, or as people carry them, behind a line end, in hexadecimal or in
/// base64.
pub(crate) fn master_key_copy(
    path: &Path,
    store: &MasterKeyStore,
) -> anyhow::Result<[u8; KEY_FILE_BYTES]> {
    let saved = read_secret_file(path)?;
    let saved = saved.with_context(|| format!("there is no key file {}", path.display()))?;
    binary_key(&store.unwrapped(saved)?).with_context(|| {
        let path = path.display();
        format!("{path} is not a master key of {KEY_FILE_BYTES} bytes; copy keys/master.key from a node again")
    })
}

fn read(
    reference: &SecretRef,
    take_out: impl Fn(&[u8]) -> Result<String, Flaw>,
) -> Result<SecretString, String> {
    let (place, saved) = saved(reference)?;
    let secret = take_out(&saved).map_err(|flaw| format!("{place} has no valid secret: {flaw}"))?;
    Ok(SecretString::from(secret))
}

/// Where a reference leads, in words, and what is there.
fn saved(reference: &SecretRef) -> Result<(String, Vec<u8>), String> {
    Ok(match reference {
        SecretRef::Env(name) => {
            let value = std::env::var_os(name).map(OsString::into_vec);
            let value =
                value.ok_or_else(|| format!("the environment variable {name} is not set"))?;
            (format!("the environment variable {name}"), value)
        }
        SecretRef::File(path) => {
            let read = read_file(path).map_err(|error| format!("{path}: {error}"))?;
            (path.clone(), read)
        }
        SecretRef::Cluster(_) => return Err(CLUSTER_KEY_MISPLACED.to_owned()),
    })
}

fn read_file(path: &str) -> std::io::Result<Vec<u8>> {
    let mut saved = Vec::new();
    let file = File::open(path)?;
    file.take(SECRET_BYTES_MAX + 1).read_to_end(&mut saved)?;
    match saved.len() as u64 {
        0..=SECRET_BYTES_MAX => Ok(saved),
        _ => Err(std::io::Error::other(format!(
            "more than {SECRET_BYTES_MAX} bytes; too large for a secret"
        ))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use base64::Engine as _;
    use base64::engine::general_purpose::STANDARD;

    #[test]
    fn a_file_that_holds_no_secret_is_named_and_its_content_is_not() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("key").to_str().unwrap().to_owned();
        let reference = SecretRef::File(path.clone());
        for (saved, reason) in [
            ("", "it is empty"),
            ("# mine\nsk-1\n", "it has 2 lines"),
            ("sk 1", "white space"),
        ] {
            std::fs::write(&path, saved).unwrap();
            let refused = provider_key(&reference).map(|_| ()).unwrap_err();
            assert!(refused.contains(&path), "{refused}");
            assert!(refused.contains(reason), "{refused}");
            assert!(!refused.contains("sk"), "{refused}");
        }
        std::fs::write(&path, vec![b'a'; 70_000]).unwrap();
        let refused = provider_key(&reference).map(|_| ()).unwrap_err();
        assert!(refused.contains("more than"), "{refused}");
    }

    #[test]
    fn a_copied_master_key_is_the_key() {
        // Bytes that end like a line are not cut.
        for key in [[7; KEY_FILE_BYTES], [b'\n'; KEY_FILE_BYTES]] {
            let hexadecimal: String = key.iter().map(|byte| format!("{byte:02x}")).collect();
            let copies = [
                key.to_vec(),
                [&key[..], b"\n"].concat(),
                hexadecimal.clone().into_bytes(),
                format!("{}\r\n", hexadecimal.to_uppercase()).into_bytes(),
                format!("MASTER_KEY=\"{}\"\n", STANDARD.encode(key)).into_bytes(),
            ];
            for copy in copies {
                assert_eq!(binary_key(&copy), Some(key), "{copy:?}");
            }
        }
        for other in [
            &b""[..],
            &[7; 31],
            &[7; 34],
            b"a key of another kind, in words and blanks",
        ] {
            assert_eq!(binary_key(other), None, "{other:?}");
        }
    }
}

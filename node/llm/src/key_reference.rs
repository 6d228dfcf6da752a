//! Where a provider's key is, not the key: `env:NAME`, `file:PATH` or `cluster:NAME`.
//!
//! The caller resolves the first two, because this crate reads neither the environment nor files. A file, and what the
//! cluster keeps, may change at any time: every call takes the newest key that the gateway knows.

use crate::error::{Error, ErrorKind};
use secrecy::ExposeSecret;
pub use secrecy::SecretString;
use std::collections::BTreeMap;
use std::str::FromStr;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, PoisonError, RwLock};

/// A reference to a secret, safe to print.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum SecretRef {
    /// The environment variable of that name.
    Env(String),
    /// The trimmed content of that file.
    File(String),
    /// The key that the cluster keeps under that name.
    Cluster(String),
}

impl FromStr for SecretRef {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        match text.split_once(':') {
            Some(("env", name)) if !name.is_empty() => Ok(Self::Env(name.to_owned())),
            Some(("file", path)) if !path.is_empty() => Ok(Self::File(path.to_owned())),
            Some(("cluster", name)) if !name.is_empty() => Ok(Self::Cluster(name.to_owned())),
            // the text itself is not repeated: it may be a key somebody pasted here
            _ => Err(
                "a key is given by reference: \"env:NAME\", \"file:PATH\" or \"cluster:NAME\""
                    .to_owned(),
            ),
        }
    }
}

/// Turns a reference into the secret.
pub trait SecretResolver {
    /// Gives the secret, or why there is none, in words safe to show.
    fn resolve(&self, reference: &SecretRef) -> Result<SecretString, String>;
}

impl<F> SecretResolver for F
where
    F: Fn(&SecretRef) -> Result<SecretString, String>,
{
    fn resolve(&self, reference: &SecretRef) -> Result<SecretString, String> {
        self(reference)
    }
}

/// Checks that a provider's key can stand in a header, where every provider wants it.
///
/// # Errors
/// Why not, without the key.
pub fn check_key(key: &SecretString) -> Result<(), String> {
    let plain = http::HeaderValue::from_str(key.expose_secret().trim());
    plain.map(drop).map_err(|_| {
        "the key has characters not allowed in a header; give only the key, on one line".to_owned()
    })
}

/// The keys that the cluster keeps, by name, as a node has heard of them last. Clones are the same.
#[derive(Debug, Clone, Default)]
pub(crate) struct ProviderKeys(Arc<RwLock<BTreeMap<String, SecretString>>>);

impl ProviderKeys {
    /// Takes new keys in, and gives the names of those that differ.
    pub(crate) fn replace(&self, keys: BTreeMap<String, SecretString>) -> Vec<String> {
        let mut known = self.0.write().unwrap_or_else(PoisonError::into_inner);
        let is_new = |(name, key): &(&String, &SecretString)| {
            known.get(*name).map(ExposeSecret::expose_secret) != Some(key.expose_secret())
        };
        let changed = keys.iter().filter(is_new);
        let changed = changed.map(|(name, _)| name.clone()).collect();
        *known = keys;
        changed
    }

    fn get(&self, name: &str) -> Result<SecretString, Error> {
        let known = self.0.read().unwrap_or_else(PoisonError::into_inner);
        known.get(name).cloned().ok_or_else(|| {
            let message = format!("the cluster has no key named {name:?}");
            Error::new(ErrorKind::Auth, message).with_hint(format!(
                "an administrator can add it: aiex create key {name}"
            ))
        })
    }
}

/// A file, and the key that it held last.
#[derive(Debug)]
pub(crate) struct KeyFile {
    reference: SecretRef,
    key: RwLock<SecretString>,
    is_unusable: AtomicBool,
}

impl KeyFile {
    pub(crate) fn key(&self) -> SecretString {
        self.key
            .read()
            .unwrap_or_else(PoisonError::into_inner)
            .clone()
    }

    /// Reads the file again. A missing or half-written file keeps the old key. Blocks.
    pub(crate) fn reload(&self, secrets: &dyn SecretResolver) -> Reloaded {
        let read = secrets
            .resolve(&self.reference)
            .and_then(|key| check_key(&key).map(|()| key));
        let was_unusable = self.is_unusable.swap(read.is_err(), Ordering::Relaxed);
        match read {
            Err(why) if !was_unusable => Reloaded::BecameUnusable(why),
            Ok(key) if key.expose_secret() != self.key().expose_secret() => {
                *self.key.write().unwrap_or_else(PoisonError::into_inner) = key;
                Reloaded::NewKey
            }
            Ok(_) | Err(_) => Reloaded::Unchanged,
        }
    }
}

/// What reading a key's file again has found.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Reloaded {
    Unchanged,
    NewKey,
    /// With the reason, which is safe to show.
    BecameUnusable(String),
}

/// Where a provider takes its key from.
#[derive(Debug, Clone)]
pub(crate) enum KeySource {
    Fixed(SecretString),
    File(Arc<KeyFile>),
    Cluster { name: String, keys: ProviderKeys },
}

impl KeySource {
    /// Resolves the key of the provider at `key_path` unless the cluster keeps it.
    pub(crate) fn of(
        reference: &str,
        key_path: &str,
        secrets: &dyn SecretResolver,
        keys: &ProviderKeys,
    ) -> Result<Self, Error> {
        let parsed = reference.parse();
        let parsed = parsed.map_err(|message: String| Error::config(key_path, message))?;
        if let SecretRef::Cluster(name) = parsed {
            let keys = keys.clone();
            return Ok(Self::Cluster { name, keys });
        }
        let key = secrets.resolve(&parsed).map_err(|why| {
            Error::config(key_path, format!("{key_path}: {why}"))
                .with_hint("set the variable or create the file, readable by the node only")
        })?;
        Ok(match parsed {
            SecretRef::File(_) => Self::File(Arc::new(KeyFile {
                reference: parsed,
                key: RwLock::new(key),
                is_unusable: AtomicBool::new(false),
            })),
            SecretRef::Env(_) | SecretRef::Cluster(_) => Self::Fixed(key),
        })
    }

    /// The key for the next call.
    pub(crate) fn key(&self) -> Result<SecretString, Error> {
        match self {
            Self::Fixed(key) => Ok(key.clone()),
            Self::File(file) => Ok(file.key()),
            Self::Cluster { name, keys } => keys.get(name),
        }
    }

    /// True for the key that the cluster keeps under this name.
    pub(crate) fn is_kept_as(&self, wanted: &str) -> bool {
        matches!(self, Self::Cluster { name, .. } if name == wanted)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pasted_key_is_refused_and_not_repeated() {
        let message = "sk-live-abc".parse::<SecretRef>().unwrap_err();
        assert!(!message.contains("abc"), "{message}");
        assert_eq!("env:KEY".parse(), Ok(SecretRef::Env("KEY".into())));
        assert_eq!("file:/a:b".parse(), Ok(SecretRef::File("/a:b".into())));
        assert_eq!("cluster:a".parse(), Ok(SecretRef::Cluster("a".into())));
        assert!("env:".parse::<SecretRef>().is_err());
    }

    #[test]
    fn a_key_fits_into_a_header() {
        assert_eq!(check_key(&" sk-test\n".into()), Ok(()));
        let why = check_key(&"# my key\nsk-test".into()).unwrap_err();
        assert!(!why.contains("test"), "{why}");
    }

    #[test]
    fn a_file_that_vanishes_is_reported_once_each_time() {
        let there = |_: &SecretRef| Ok(SecretString::from("one"));
        let gone = |_: &SecretRef| Err("it is missing".to_owned());
        let source = KeySource::of("file:a", "k", &there, &ProviderKeys::default());
        let Ok(KeySource::File(file)) = source else {
            panic!("{source:?}");
        };
        for _ in 0..2 {
            let reported = Reloaded::BecameUnusable("it is missing".to_owned());
            assert_eq!(file.reload(&gone), reported);
            assert_eq!(file.reload(&gone), Reloaded::Unchanged);
            assert_eq!(file.key().expose_secret(), "one");
            assert_eq!(file.reload(&there), Reloaded::Unchanged);
        }
    }

    #[test]
    fn a_kept_key_is_the_newest_one() {
        let keys = ProviderKeys::default();
        let nowhere = |_: &SecretRef| Err("not asked".to_owned());
        let source = KeySource::of("cluster:a", "k", &nowhere, &keys).unwrap();
        let missing = source.key().unwrap_err();
        assert!(missing.hint.contains("aiex create key a"), "{missing}");
        let told = |key: &str| keys.replace([("a".to_owned(), SecretString::from(key))].into());
        assert_eq!(told("one"), ["a"]);
        assert!(told("one").is_empty());
        assert_eq!(told("two"), ["a"]);
        assert_eq!(source.key().unwrap().expose_secret(), "two");
        assert!(source.is_kept_as("a") && !source.is_kept_as("b"));
    }
}

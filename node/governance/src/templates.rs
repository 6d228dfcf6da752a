//! The cluster's own templates of prompts: every change is a version of its own in the register.

use crate::Refusal;
use aiex_coordinator::{Handle, RegistryEntry};
use aiex_llm::Templates;
use aiex_proto::code::ErrorCode;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// Name space of templates in the cluster's register.
pub const NAMESPACE: &str = "templates";
/// Versions of a template that are kept, the one in force among them.
const VERSIONS_KEPT: u32 = 5;
/// Between the name and the version in a key; no name has it.
const SEPARATOR: u8 = 0;

/// One version of a template.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Version {
    /// Absent: the built-in one is used again.
    pub source: Option<String>,
    pub set_by: String,
    pub set_unix_ms: i64,
}

/// Every kept version by name and number.
pub type Versions = BTreeMap<String, BTreeMap<u32, Version>>;

/// Reads entries of the register; what a newer release wrote differently is left out.
pub fn all(entries: &[RegistryEntry]) -> Versions {
    let mut all = Versions::new();
    for entry in entries {
        let read = || {
            let (name, version) = entry.key.split_last_chunk::<4>()?;
            let name = std::str::from_utf8(name.strip_suffix(&[SEPARATOR])?).ok()?;
            let stored = serde_json::from_slice(&entry.value).ok()?;
            Some((name.to_owned(), u32::from_be_bytes(*version), stored))
        };
        if let Some((name, version, stored)) = read() {
            all.entry(name).or_default().insert(version, stored);
        }
    }
    all
}

/// The sources that stand in the place of built-in ones.
pub fn in_force(all: &Versions) -> BTreeMap<String, String> {
    let newest = all.iter().filter_map(|(name, versions)| {
        let (_, newest) = versions.last_key_value()?;
        Some((name.clone(), newest.source.clone()?))
    });
    newest.collect()
}

/// Reads and changes the templates of a cluster.
pub struct TemplateShelf {
    coordinator: Handle,
    templates: Templates,
}

impl TemplateShelf {
    pub const fn new(coordinator: Handle, templates: Templates) -> Self {
        Self {
            coordinator,
            templates,
        }
    }

    pub async fn versions(&self) -> Result<Versions, Refusal> {
        Ok(all(&self.coordinator.registry_list(NAMESPACE).await?))
    }

    /// Puts a new version in force and gives its number. Who was a moment slower than somebody else is refused.
    pub async fn set(&self, name: &str, version: Version) -> Result<u32, Refusal> {
        let versions = self.versions().await?;
        let mut sources = in_force(&versions);
        match &version.source {
            Some(source) => sources.insert(name.to_owned(), source.clone()),
            None => sources.remove(name),
        };
        if Templates::built_in_source(name).is_none() {
            return Err(unknown(name));
        }
        if let Err(refusal) = self.check(sources).await {
            // An earlier release may have stored several templates that fail now. They are reset one after the other.
            let is_repair =
                version.source.is_none() && self.check(in_force(&versions)).await.is_err();
            if !is_repair {
                return Err(refusal);
            }
        }
        let kept = versions.get(name);
        let last = kept.and_then(|kept| kept.last_key_value());
        let number = last.map_or(0, |(number, _)| *number).saturating_add(1);
        let value = serde_json::to_vec(&version).map_err(|error| {
            tracing::error!(%error, "could not serialize a prompt template for storage");
            let message = "the template cannot be stored";
            Refusal::new(ErrorCode::Internal, message, "see the node's log")
        })?;
        let (key, request_id) = (key(name, number), uuid::Uuid::now_v7().to_string());
        let coordinator = &self.coordinator;
        let put = coordinator.registry_put(NAMESPACE, &key, Some(0), &value, &request_id);
        put.await?;
        let old = kept.into_iter().flat_map(BTreeMap::keys);
        for old in old.filter(|old| **old + VERSIONS_KEPT <= number) {
            self.forget(name, *old).await;
        }
        Ok(number)
    }

    async fn check(&self, sources: BTreeMap<String, String>) -> Result<(), Refusal> {
        let templates = self.templates.clone();
        let checked = crate::blocking(move || Ok(templates.check(&sources))).await??;
        checked.map_err(|error| Refusal::invalid(error.message, hint(&error.hint)))
    }

    /// One too many does no harm: the next change tries again.
    async fn forget(&self, name: &str, version: u32) {
        let (key, request_id) = (key(name, version), uuid::Uuid::now_v7().to_string());
        let coordinator = &self.coordinator;
        let forgotten = coordinator.registry_delete(NAMESPACE, &key, None, &request_id);
        if let Err(error) = forgotten.await {
            tracing::debug!(%error, "could not remove an old template version");
        }
    }
}

pub fn unknown(name: &str) -> Refusal {
    let known: Vec<_> = Templates::names().collect();
    Refusal::new(
        ErrorCode::NotFound,
        format!("there is no template {name:?}"),
        format!("templates are {}", known.join(", ")),
    )
}

fn hint(hint: &str) -> &str {
    match hint {
        "" => "docs/operations.md lists what a prompt template may use",
        hint => hint,
    }
}

fn key(name: &str, version: u32) -> Vec<u8> {
    [name.as_bytes(), &[SEPARATOR], &version.to_be_bytes()].concat()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn entry(name: &str, version: u32, source: Option<&str>) -> RegistryEntry {
        let stored = Version {
            source: source.map(str::to_owned),
            set_by: "ann".to_owned(),
            set_unix_ms: 7,
        };
        RegistryEntry {
            key: key(name, version),
            version: 1,
            value: serde_json::to_vec(&stored).unwrap(),
        }
    }

    #[test]
    fn the_newest_version_of_each_is_in_force() {
        let damaged = RegistryEntry {
            value: b"rubbish".to_vec(),
            ..entry("ask", 300, None)
        };
        let entries = [
            entry("ask", 2, Some("two")),
            entry("ask", 256, Some("newest")),
            entry("refactor", 1, Some("one")),
            entry("refactor", 2, None),
            damaged,
        ];
        let all = all(&entries);
        assert_eq!(all["ask"].len(), 2);
        let expected = [("ask".to_owned(), "newest".to_owned())];
        assert_eq!(in_force(&all), expected.into());
    }
}

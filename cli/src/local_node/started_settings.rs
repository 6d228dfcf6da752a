//! What a node was told when it started: `node.toml`, the files and variables that it names, and the shell's own settings.
//!
//! Only hashes are kept, to see later that something else would be told today.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::Read as _;
use std::path::Path;

/// Most bytes read of a file: settings and keys are short.
const FILE_BYTES_MAX: u64 = 1 << 20;
/// Digits kept of a hash.
const HASH_DIGITS: usize = 32;

/// By the name of a file or a variable the hash of its content.
pub(crate) type Settings = BTreeMap<String, String>;

/// What a node started now would be told.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Told {
    pub(super) settings: Settings,
    /// Variables that `node.toml` names and this shell does not have.
    pub(super) missing: Vec<String>,
}

impl Told {
    /// Reads the settings. `shell` are the variables that every node takes, `variable` looks up one that is named.
    pub(super) fn read(
        node_config: &Path,
        node_dir: &Path,
        shell: Vec<(String, String)>,
        variable: impl Fn(&str) -> Option<Vec<u8>>,
    ) -> Self {
        let mut told = Self::default();
        for (name, value) in shell {
            told.settings.insert(name, hash(value.as_bytes()));
        }
        let Some(bytes) = content(node_config) else {
            return told;
        };
        told.settings
            .insert(node_config.display().to_string(), hash(&bytes));
        // Every text in quotes that names a variable or a file, whichever key it belongs to.
        let text = String::from_utf8_lossy(&bytes);
        for named in text.split(['"', '\'', '\n']) {
            if let Some(name) = named.strip_prefix("env:") {
                match variable(name) {
                    Some(value) => {
                        told.settings.insert(name.to_owned(), hash(&value));
                    }
                    None => told.missing.push(name.to_owned()),
                }
            } else if named.starts_with("file:") || named.starts_with('/') {
                let path = node_dir.join(named.strip_prefix("file:").unwrap_or(named));
                if let Some(bytes) = content(&path) {
                    told.settings
                        .insert(path.display().to_string(), hash(&bytes));
                }
            }
        }
        told
    }

    /// What is different from `earlier`. A variable that only this shell lacks is no change.
    pub(super) fn changed_since(&self, earlier: &Settings, node_config: &Path) -> Vec<String> {
        let is_new = |(name, hash): &(&String, &String)| earlier.get(*name) != Some(hash);
        let changed = self.settings.iter().filter(is_new);
        let mut changed: Vec<String> = changed.map(|(name, _)| name.clone()).collect();
        let config = node_config.display().to_string();
        if earlier.contains_key(&config) && !self.settings.contains_key(&config) {
            changed.push(config);
        }
        changed
    }
}

fn content(path: &Path) -> Option<Vec<u8>> {
    let file = File::open(path).ok()?;
    if !file.metadata().ok()?.is_file() {
        return None;
    }
    let mut bytes = Vec::new();
    file.take(FILE_BYTES_MAX).read_to_end(&mut bytes).ok()?;
    Some(bytes)
}

fn hash(bytes: &[u8]) -> String {
    let mut hex = blake3::hash(bytes).to_hex().to_string();
    hex.truncate(HASH_DIGITS);
    hex
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::fs;

    const CONFIG: &str = "[[llm.provider]]\nbase_url = \"http://127.0.0.1:1\"\nkey = \"env:SHOP_KEY\"\n[cluster]\nsecret = 'file:secret' # \"file:absent\"\n";

    #[test]
    fn every_change_of_what_a_node_is_told_is_named() {
        let dir = tempfile::tempdir().expect("a directory");
        let config = dir.path().join("node.toml");
        let read = |shell: &[(&str, &str)], key: Option<&str>| {
            let shell = shell
                .iter()
                .map(|(name, value)| ((*name).to_owned(), (*value).to_owned()));
            Told::read(&config, dir.path(), shell.collect(), |name| {
                (name == "SHOP_KEY")
                    .then(|| key.map(|key| key.as_bytes().to_vec()))
                    .flatten()
            })
        };
        let nothing = read(&[], None);
        assert_eq!(nothing, Told::default());
        fs::write(&config, CONFIG).expect("a file");
        fs::write(dir.path().join("secret"), "one").expect("a file");
        let first = read(&[("AIEX__NODE__X", "1")], Some("k"));
        let since = |now: &Told, then: &Told| now.changed_since(&then.settings, &config);
        let shown = config.display().to_string();
        assert!(since(&first, &first).is_empty());
        assert!(since(&first, &nothing).contains(&shown));
        assert_eq!(since(&nothing, &first), [shown.as_str()], "it was removed");

        let elsewhere = read(&[], None);
        assert!(
            since(&elsewhere, &first).is_empty(),
            "a shell without the key"
        );
        assert_eq!(elsewhere.missing, ["SHOP_KEY"]);
        assert_eq!(since(&read(&[], Some("new")), &first), ["SHOP_KEY"]);
        assert_eq!(
            since(&read(&[("AIEX__NODE__X", "2")], None), &first),
            ["AIEX__NODE__X"]
        );
        fs::write(dir.path().join("secret"), "two").expect("a file");
        assert_eq!(
            since(&read(&[], None), &first),
            [dir.path().join("secret").display().to_string()]
        );
        fs::write(&config, CONFIG.replace(":1\"", ":2\"")).expect("a file");
        assert!(since(&read(&[], None), &first).contains(&shown));
    }

    #[test]
    fn secrets_are_not_kept() {
        let dir = tempfile::tempdir().expect("a directory");
        let config = dir.path().join("node.toml");
        fs::write(&config, CONFIG).expect("a file");
        let told = Told::read(&config, dir.path(), Vec::new(), |_| {
            Some(b"s3cret".to_vec())
        });
        assert!(!format!("{told:?}").contains("s3cret"));
    }
}

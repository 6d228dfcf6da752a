//! Reads and replaces one of another agent's files. Its link, mode and byte order mark stay.

use super::entries::SettingsEntry;
use super::{json_settings, toml_settings};
use crate::error::Error;
use std::fs;
use std::io::{ErrorKind, Read as _};
use std::path::{Path, PathBuf};

/// Claude Code keeps histories in one of them.
const FILE_MIB_MAX: u64 = 64;

/// A file's new text, not yet written.
#[derive(Debug)]
pub(crate) struct SettingsChange {
    pub(crate) path: PathBuf,
    text: String,
}

impl SettingsEntry {
    pub(crate) fn added_to(&self, text: &str) -> Result<String, String> {
        match self {
            Self::Hooks(command) => {
                json_settings::edited(text, |top| json_settings::add_hooks(top, command))
            }
            Self::JsonServer { list, fields } => {
                json_settings::edited(text, |top| json_settings::add_server(top, list, fields))
            }
            Self::TomlServer { command, variables } => {
                toml_settings::add_server(text, command, variables)
            }
        }
    }

    pub(crate) fn removed_from(&self, text: &str) -> Result<String, String> {
        if text.trim().is_empty() {
            return Ok(text.to_owned());
        }
        match self {
            Self::Hooks(_) => json_settings::edited(text, |top| {
                json_settings::remove_hooks(top);
                Ok(())
            }),
            Self::JsonServer { list, .. } => json_settings::edited(text, |top| {
                json_settings::remove_server(top, list);
                Ok(())
            }),
            Self::TomlServer { .. } => toml_settings::remove_server(text),
        }
    }
}

impl SettingsChange {
    /// Of the files that `edit` would change. Fails as a whole, so that no set-up is left half done.
    pub(crate) fn plan(
        entries: &[(PathBuf, SettingsEntry)],
        edit: fn(&SettingsEntry, &str) -> Result<String, String>,
    ) -> Result<Vec<Self>, Error> {
        let mut changes = Vec::new();
        for (path, entry) in entries {
            let refused = |reason| {
                Error::usage(
                    format!("{} cannot be edited: {reason}", path.display()),
                    "correct that file, and try again; nothing was changed",
                )
            };
            let whole = read(path).map_err(refused)?;
            let (mark, old) =
                whole.split_at(whole.len() - whole.trim_start_matches('\u{feff}').len());
            let new = edit(entry, old).map_err(refused)?;
            if new == old {
                continue;
            }
            if fs::metadata(path).is_ok_and(|file| file.permissions().readonly()) {
                return Err(refused("it is read-only".to_owned()));
            }
            changes.push(Self {
                path: path.clone(),
                text: [mark, &new].concat(),
            });
        }
        Ok(changes)
    }

    pub(crate) fn write(&self) -> Result<(), Error> {
        let failed = |error| Error::file("write", &self.path, &error);
        let real = self
            .path
            .canonicalize()
            .unwrap_or_else(|_| self.path.clone());
        let earlier = fs::metadata(&real);
        real.parent()
            .map_or(Ok(()), fs::create_dir_all)
            .map_err(failed)?;
        aiex_executor::project_state::replace_file(&real, self.text.as_bytes())?;
        earlier
            .map_or(Ok(()), |file| {
                fs::set_permissions(&real, file.permissions())
            })
            .map_err(failed)
    }
}

fn read(path: &Path) -> Result<String, String> {
    let mut bytes = Vec::new();
    match fs::File::open(path)
        .and_then(|file| file.take(FILE_MIB_MAX << 20).read_to_end(&mut bytes))
    {
        Err(error) if error.kind() != ErrorKind::NotFound => Err(error.to_string()),
        Err(_) if path.is_symlink() => Err("it is a link to a missing file".to_owned()),
        Ok(length) if length as u64 == FILE_MIB_MAX << 20 => {
            Err(format!("it has {FILE_MIB_MAX} MiB or more"))
        }
        Ok(_) | Err(_) => String::from_utf8(bytes)
            .ok()
            .filter(|text| !text.contains('\0'))
            .ok_or_else(|| "it is not UTF-8".to_owned()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn entries() -> [SettingsEntry; 3] {
        let command = vec!["/bin/aiex".to_owned(), "--integration".to_owned()];
        [
            SettingsEntry::Hooks("'/bin/aiex' serve hook claude".to_owned()),
            SettingsEntry::JsonServer {
                list: "mcp",
                fields: serde_json::json!({"command": command}),
            },
            SettingsEntry::TomlServer {
                command,
                variables: vec!["DATABASE_URL".to_owned()],
            },
        ]
    }

    #[test]
    fn adding_twice_is_adding_once_and_removing_gives_the_old_bytes() {
        let [hooks, json, toml] = &entries();
        let commented =
            "// mine\n{\n\t\"z\": 1.50, // why\n\t/* more */\n\t\"a\": \"\\u00fc\" // last\n}\n";
        let used = "{\n  \"hooks\": {\n    \"Stop\": [\n      {\"hooks\": [{\"command\": \"say\"}]},\n    ],\n  },\n}\n";
        let tables =
            "# mine\nmodel='m' # why\n\n[mcp_servers.other]\nurl = \"u\"\n\n[tui]\n# end\n";
        for (entry, text) in [
            (hooks, commented),
            (hooks, used),
            (json, commented),
            (toml, tables),
            (toml, ""),
        ] {
            for text in [
                text.to_owned(),
                format!("\u{feff}{}", text.replace('\n', "\r\n")),
            ] {
                let place = tempfile::tempdir().unwrap();
                let real = place.path().join("real");
                let linked = [(place.path().join("link"), entry.clone())];
                fs::write(&real, &text).unwrap();
                std::os::unix::fs::symlink(&real, &linked[0].0).unwrap();
                let plan = |edit| SettingsChange::plan(&linked, edit).unwrap();
                plan(SettingsEntry::added_to)[0].write().unwrap();
                assert!(
                    read(&real).unwrap().contains("/bin/aiex")
                        && plan(SettingsEntry::added_to).is_empty()
                );
                plan(SettingsEntry::removed_from)[0].write().unwrap();
                assert_eq!(read(&real).unwrap(), text);
            }
        }
    }

    #[test]
    fn what_is_not_understood_is_refused() {
        let [hooks, json, toml] = &entries();
        for (entry, text) in [
            (hooks, "{\"a\": 1 \"b\": 2}"),
            (hooks, "[]"),
            (hooks, r#"{"hooks": {"Stop": 1}}"#),
            (json, r#"{"mcp": {"aiex": {"url": ""}}}"#),
            (toml, "a = "),
            (toml, "mcp_servers = 1"),
        ] {
            assert!(entry.added_to(text).is_err(), "{text}");
        }
    }
}

//! Agents' settings that have no fixed place: those in folders, and skills, commands and subagents.
//!
//! They stay writable, as some are the fixtures of tests. What code has written there is put aside afterwards. The earlier
//! text comes back, since it may hold a deny list.

use std::{collections::BTreeMap, os::unix::fs::MetadataExt as _, path::Path};

use aiex_contract::{Writers, path_matches};
use aiex_project::{Root, TextFile, Walk, WorkspacePath};

use super::agent_settings::{ASIDE, PLACES, is_agent_setting, is_put_aside, rename_aside};
use crate::{FileChange, error::Result};

const NOT_SEARCHED: &str = "the project has too many files to search it for agents' settings";
/// Of all texts that are kept to be put back.
const KEPT_BYTES_MAX: u64 = 16 << 20;

/// A file that may be a setting, as it was at one look.
#[derive(Clone)]
struct SettingVersion {
    inode: u64,
    changed: (i64, i64),
    mode: u32,
    /// `None` for a link, for what is no readable text, and beyond [`KEPT_BYTES_MAX`].
    text: Option<TextFile>,
}

impl SettingVersion {
    fn is_same(&self, other: &Self) -> bool {
        match (&self.text, &other.text) {
            (Some(one), Some(another)) => one.hash == another.hash && self.mode == other.mode,
            _ => (self.inode, self.changed) == (other.inode, other.changed),
        }
    }
}

type SettingVersions = BTreeMap<WorkspacePath, SettingVersion>;

/// The settings of a project, as they were before its code ran.
pub(super) struct InnerSettings {
    project: Root,
    /// `None` when not all directories could be searched.
    before: Option<SettingVersions>,
}

impl InnerSettings {
    /// `found` is what [`super::inner_repositories::search`] gave.
    pub(super) fn of(project: &Root, found: Option<&Walk>) -> Self {
        Self {
            before: found.map(|found| versions(project, found)),
            project: project.clone(),
        }
    }

    /// Gives a remark on each that the code may have written since the last look, and disables it if `may_disable` agrees.
    pub(super) fn look(
        &mut self,
        found: Option<&Walk>,
        writers: Option<&Writers>,
        may_disable: impl Fn(&Path) -> bool,
    ) -> Vec<String> {
        let now = found.map(|found| versions(&self.project, found));
        let before = std::mem::replace(&mut self.before, now);
        let Some((before, now)) = before.zip(self.before.as_ref()) else {
            return vec![NOT_SEARCHED.to_owned()];
        };
        let (mut remarks, mut disabled) = (Vec::new(), Vec::new());
        for (file, version) in now {
            let (path, earlier) = (Path::new(file.as_str()), before.get(file));
            let may_be_own = earlier.is_none_or(|earlier| !earlier.is_same(version))
                && writers.is_none_or(|writers| {
                    path.ancestors()
                        .any(|above| writers.may_have_written(above))
                });
            if !may_be_own || !self.is_setting(file) {
                continue;
            }
            // with its folder, so it is still the person's
            let was_moved = before.iter().any(|(old_file, old)| {
                old.inode == version.inode
                    && old.is_same(version)
                    && Path::new(old_file.as_str()).file_name() == path.file_name()
            });
            let done = if may_disable(path) && !was_moved {
                disabled.push(file.clone());
                self.disable(file, earlier)
            } else {
                "it was left as it is, so check it".to_owned()
            };
            remarks.push(format!(
                "{file} tells an agent what to run, and was written while this ran; {done}"
            ));
        }
        if let Some(now) = &mut self.before {
            for file in disabled {
                match before.get(&file) {
                    Some(earlier) => now.insert(file, earlier.clone()),
                    None => now.remove(&file),
                };
            }
        }
        remarks
    }

    /// Says what was done.
    fn disable(&self, file: &WorkspacePath, earlier: Option<&SettingVersion>) -> String {
        let root = self.project.location();
        if let (_, Err(error)) = rename_aside(root, &root.join(file.as_str())) {
            return format!("renaming it failed, so check it: {error}");
        }
        let restored = match earlier.map(|earlier| &earlier.text) {
            None => String::new(),
            Some(None) => ", and no copy of the earlier one was kept".to_owned(),
            Some(Some(text)) => self.restore(file, text).map_or_else(
                |error| format!(", and the earlier text could not be put back: {error}"),
                |()| ", and the earlier text was put back".to_owned(),
            ),
        };
        format!("it was renamed to end in {ASIDE}{restored}; use write_file")
    }

    fn restore(&self, file: &WorkspacePath, text: &TextFile) -> Result<()> {
        Ok(self
            .project
            .write_text(file, &text.content, Some(text.owner), ".aiex-setting.tmp")?)
    }

    fn is_setting(&self, file: &WorkspacePath) -> bool {
        let is_markdown = file.as_str().to_lowercase().ends_with(".md");
        let change = FileChange {
            path: file.to_string(),
            before: None,
            after: is_markdown
                .then(|| self.project.read_text(file).ok())
                .flatten()
                .map(|text| text.content),
        };
        // a link in the place of the folder brings all that is behind it
        is_agent_setting(&change) || Path::new(file.as_str()).ends_with(".claude")
    }
}

fn versions(project: &Root, found: &Walk) -> SettingVersions {
    let files = found.files.iter().chain(&found.links);
    let (mut versions, mut room) = (SettingVersions::new(), KEPT_BYTES_MAX);
    for file in files.filter(|file| may_be_setting(file)) {
        let Ok(metadata) = project.location().join(file.as_str()).symlink_metadata() else {
            continue;
        };
        let fits = metadata.len() <= room;
        let text = fits.then(|| project.read_text(file).ok()).flatten();
        if text.is_some() {
            room -= metadata.len();
        }
        let version = SettingVersion {
            inode: metadata.ino(),
            changed: (metadata.ctime(), metadata.ctime_nsec()),
            mode: metadata.mode(),
            text,
        };
        versions.insert(file.clone(), version);
    }
    versions
}

fn may_be_setting(file: &WorkspacePath) -> bool {
    if file.as_str().split('/').any(|name| name == "deps") {
        return false;
    }
    let path = file.as_str().to_lowercase();
    let is_near = path.ends_with(".claude")
        || path.contains(".claude/") && path.ends_with(".md")
        || PLACES.iter().any(|place| path.contains(place));
    // those at the top are read-only or absent
    is_near && !is_put_aside(&path) && !PLACES.iter().any(|place| path_matches(place, &path))
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::{super::inner_repositories::search, *};

    fn put(project: &Root, path: &str, text: &str) {
        let place = project.location().join(path);
        fs::create_dir_all(place.parent().unwrap()).unwrap();
        fs::write(place, text).unwrap();
    }

    fn text(project: &Root, path: &str) -> Option<String> {
        fs::read_to_string(project.location().join(path)).ok()
    }

    #[test]
    fn what_the_code_wrote_is_put_aside_and_the_earlier_text_comes_back() {
        let place = tempfile::tempdir().unwrap();
        let project = &Root::open(place.path(), true).unwrap();
        for path in ["old/.mcp.json", "same/.mcp.json", "from/.mcp.json"] {
            put(project, path, "old");
        }
        let mut settings = InnerSettings::of(project, search(project).as_ref());
        fs::rename(place.path().join("from"), place.path().join("to")).unwrap();
        let written = [
            ("apps/x/.claude/settings.json", "{}", None),
            (".claude/skills/a/SKILL.md", "hooks:", None),
            (".claude/skills/b/SKILL.md", "name: b", Some("name: b")),
            ("deps/x/.mcp.json", "{}", Some("{}")),
            ("old/.mcp.json", "new", Some("old")),
            ("same/.mcp.json", "old", Some("old")),
            ("to/.mcp.json", "old", Some("old")),
        ];
        let mut writers = Writers::default();
        for (path, content, _) in written {
            put(project, path, content);
            writers.alone.insert(path.into());
        }
        put(project, "mine/.mcp.json", "{}");
        let remarks = settings.look(search(project).as_ref(), Some(&writers), |_| true);
        assert_eq!(remarks.len(), 4, "{remarks:?}");
        for (path, _, left) in written {
            assert_eq!(text(project, path).as_deref(), left, "{path}");
        }
        assert_eq!(text(project, "old/.mcp.json.disabled").unwrap(), "new");

        for may_disable in [false, true] {
            let path = format!("{may_disable}/.mcp.json");
            put(project, &path, "{}");
            let remarks = settings.look(search(project).as_ref(), None, |_| may_disable);
            assert_eq!(remarks.len(), 1, "{remarks:?}");
            assert_eq!(text(project, &path).is_none(), may_disable);
        }
        assert!(text(project, "mine/.mcp.json").is_some());
        assert_eq!(settings.look(None, None, |_| true), [NOT_SEARCHED]);
    }
}

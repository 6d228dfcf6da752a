//! The files that tell an agent what to run. Whoever writes one has code run later, outside of any sandbox.
//!
//! A file tool writes them only after a yes of its own. A command sees them read-only, and what it adds is put aside.

use std::{
    collections::BTreeMap,
    fs,
    os::unix::fs::MetadataExt as _,
    path::{Path, PathBuf},
};

use aiex_contract::{Writers, path_matches};

use crate::{
    FileChange, Root,
    path::WorkspacePath,
    walk::{WalkFilter, walk},
};

const PLACES: [&str; 15] = [
    ".claude/settings.json",
    ".claude/settings.local.json",
    ".claude/hooks",
    ".mcp.json",
    ".codex",
    ".cursor/hooks.json",
    ".cursor/mcp.json",
    ".gemini/settings.json",
    ".github/hooks",
    ".vscode/mcp.json",
    "opencode.json",
    "opencode.jsonc",
    ".opencode/opencode.json",
    ".opencode/plugin",
    ".opencode/plugins",
];
/// In the head of a skill, command or subagent.
const KEYS: [&str; 4] = ["hooks:", "allowed-tools:", "permissionMode:", "mcpServers:"];
const ASIDE: &str = ".disabled";

pub(super) fn is_agent_setting(change: &FileChange) -> bool {
    let is_in = |place: &str| {
        path_matches(place, &change.path) || path_matches(&format!("*/{place}"), &change.path)
    };
    let has_key = |text: &String| {
        text.lines()
            .any(|line| KEYS.iter().any(|key| line.starts_with(key)))
    };
    PLACES.into_iter().any(is_in) || is_in(".claude") && change.after.iter().any(has_key)
}

/// True for a name that [`AbsentSettings::put_aside`] gives.
pub(super) fn is_put_aside(name: &str) -> bool {
    name.trim_end_matches('_').ends_with(ASIDE)
}

/// Whether they exist or not.
pub(super) fn places(root: &Path) -> impl Iterator<Item = PathBuf> {
    PLACES.into_iter().map(|place| root.join(place))
}

/// Those that a command could create.
pub(super) struct AbsentSettings(Vec<PathBuf>);

impl AbsentSettings {
    pub(super) fn of(root: &Path) -> Self {
        Self(places(root).filter(|place| !place.exists()).collect())
    }

    /// With those that Git would run or read.
    pub(super) fn with(mut self, of_git: Vec<PathBuf>) -> Self {
        self.0.extend(of_git);
        self
    }

    pub(super) fn covers(&self, path: &Path) -> bool {
        self.0.iter().any(|place| path.starts_with(place))
    }

    /// `is_wanted` gets each path from the project's top.
    pub(super) fn only(&self, root: &Path, is_wanted: impl Fn(&Path) -> bool) -> Self {
        let is_wanted = |place: &&PathBuf| place.strip_prefix(root).is_ok_and(&is_wanted);
        Self(self.0.iter().filter(is_wanted).cloned().collect())
    }

    /// Renames those that are there now, and says so.
    pub(super) fn put_aside(self, root: &Path) -> Vec<String> {
        let renamed = |place: PathBuf| {
            // a link on the way may lead out of the project
            let link = place
                .ancestors()
                .take_while(|above| *above != root)
                .filter(|above| above.is_symlink())
                .last();
            let place = link.unwrap_or(&place);
            let mut names = (0..100).map(|more| {
                PathBuf::from(format!("{}{ASIDE}{}", place.display(), "_".repeat(more)))
            });
            let aside = names
                .find(|name| name.symlink_metadata().is_err())
                .unwrap_or_default();
            let done = fs::rename(place, aside).map_or_else(
                |error| format!("renaming it failed, so check it: {error}"),
                |()| format!("it was renamed to end in {ASIDE}; use write_file"),
            );
            format!(
                "{} tells an agent or Git what to run, so a command may not create it; {done}",
                place.strip_prefix(root).unwrap_or(place).display()
            )
        };
        self.0
            .into_iter()
            .filter(|place| place.exists())
            .map(renamed)
            .collect()
    }
}

/// Inode and change time of each file.
type Stamps = BTreeMap<WorkspacePath, (u64, i64, i64)>;

/// The files that may be settings and have no fixed place: those in folders, and skills, commands and subagents.
pub(super) struct InnerSettings {
    project: Root,
    /// `None` when not all directories could be searched.
    before: Option<Stamps>,
}

impl InnerSettings {
    pub(super) fn of(project: &Root) -> Self {
        Self {
            before: stamps(project),
            project: project.clone(),
        }
    }

    /// Gives a remark on each that the code may have written since the last look. Only a new file that `writers` show to
    /// be the code's alone is renamed; another may be the person's.
    pub(super) fn look(&mut self, root: &Path, writers: Option<&Writers>) -> Vec<String> {
        let before = std::mem::replace(&mut self.before, stamps(&self.project));
        let Some((before, now)) = before.zip(self.before.as_ref()) else {
            return Vec::new();
        };
        let mut remarks = Vec::new();
        for (file, stamp) in now {
            let path = Path::new(file.as_str());
            let is_own = writers.is_some_and(|writers| writers.alone.contains(path));
            let may_be_own = before.get(file) != Some(stamp)
                && writers.is_none_or(|writers| {
                    path.ancestors()
                        .any(|above| writers.may_have_written(above))
                });
            if !(is_own || may_be_own) || !self.is_setting(file) {
                continue;
            }
            // a moved file keeps its inode
            let existed = before.contains_key(file) || before.values().any(|old| old.0 == stamp.0);
            if is_own && !existed {
                remarks.extend(AbsentSettings(vec![root.join(path)]).put_aside(root));
            } else {
                remarks.push(format!(
                    "{file} tells an agent what to run, and was written while this ran; it was left as it is, so check it"
                ));
            }
        }
        remarks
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

fn stamps(project: &Root) -> Option<Stamps> {
    let filter = WalkFilter::AllBut(&["_build", "deps", "node_modules", ".git"]);
    let found = walk(project, &WorkspacePath::root(), filter)
        .ok()
        .filter(|found| !found.truncated)?;
    let may_be_setting = |file: &WorkspacePath| {
        let path = file.as_str().to_lowercase();
        let is_near = path.contains(".claude") || PLACES.iter().any(|place| path.contains(place));
        // those at the top are read-only or absent
        is_near && !is_put_aside(&path) && !PLACES.iter().any(|place| path_matches(place, &path))
    };
    let files = found.files.into_iter().chain(found.links);
    let stamped = files.filter(may_be_setting).filter_map(|file| {
        let metadata = project
            .location()
            .join(file.as_str())
            .symlink_metadata()
            .ok()?;
        Some((
            file,
            (metadata.ino(), metadata.ctime(), metadata.ctime_nsec()),
        ))
    });
    Some(stamped.collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_new_inner_setting_of_the_command_is_renamed() {
        let project = tempfile::tempdir().unwrap();
        let root = project.path();
        let put = |path: &str, text: &str| {
            fs::create_dir_all(root.join(path).parent().unwrap()).unwrap();
            fs::write(root.join(path), text).unwrap();
        };
        put("old/.mcp.json", "");
        put("from/.mcp.json", "");
        let mut settings = InnerSettings::of(&Root::open(root, true).unwrap());
        fs::rename(root.join("from"), root.join("to")).unwrap();
        let written = [
            ("apps/x/.claude/settings.json", "{}", false),
            (".claude/skills/a/SKILL.md", "hooks:", false),
            (".claude/skills/b/SKILL.md", "name: b", true),
            ("old/.mcp.json", "{}", true),
            ("to/.mcp.json", "", true),
        ];
        let mut writers = Writers::default();
        for (path, text, _) in written {
            put(path, text);
            writers.alone.insert(path.into());
        }
        put("mine/.mcp.json", "{}");
        assert_eq!(settings.look(root, Some(&writers)).len(), 4);
        for (path, _, stays) in written {
            assert_eq!(root.join(path).exists(), stays, "{path}");
        }

        put("unwatched/.mcp.json", "{}");
        assert_eq!(settings.look(root, None).len(), 1);
        assert!(root.join("mine/.mcp.json").exists() && root.join("unwatched/.mcp.json").exists());
    }
}

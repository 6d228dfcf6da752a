//! The files that tell an agent what to run. Whoever writes one has code run later, outside of any sandbox.
//!
//! A file tool writes them only after a yes of its own. A command sees them read-only, and what it adds is put aside.

use std::{
    fs, io,
    path::{Path, PathBuf},
};

use aiex_contract::path_matches;

use crate::FileChange;

pub(super) const PLACES: [&str; 15] = [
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
pub(super) const ASIDE: &str = ".disabled";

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

/// True for a name that [`rename_aside`] gives.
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
            let (place, renamed) = rename_aside(root, &place);
            let done = renamed.map_or_else(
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

/// Renames a file or directory, or the first link on the way to it. Gives what it has tried to rename.
pub(super) fn rename_aside<'p>(root: &Path, place: &'p Path) -> (&'p Path, io::Result<()>) {
    // a link on the way may lead out of the project
    let link = place
        .ancestors()
        .take_while(|above| *above != root)
        .filter(|above| above.is_symlink())
        .last();
    let place = link.unwrap_or(place);
    let aside = (0..100)
        .map(|more| PathBuf::from(format!("{}{ASIDE}{}", place.display(), "_".repeat(more))))
        .find(|name| name.symlink_metadata().is_err())
        .unwrap_or_default();
    (place, fs::rename(place, aside))
}

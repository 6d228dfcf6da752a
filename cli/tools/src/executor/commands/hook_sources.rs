//! The project's sources as a hook that may not edit them gets them.

use std::{collections::BTreeSet, path::PathBuf};

use aiex_project::{Root, WalkFilter, WorkspacePath, walk};
use aiex_sandbox::{Access, Mount};

use super::hook_inputs::shell_line;
use crate::error::Result;

/// The top-level entries that are or hold sources. A hook often keeps a log, so it may write the others.
pub(super) struct HookSources {
    entries: Vec<PathBuf>,
    /// Each with its target. No mount can cover a symbolic link.
    links: Vec<(PathBuf, PathBuf)>,
}

impl HookSources {
    pub(super) fn find(root: &Root) -> Result<Self> {
        let found = walk(root, &WorkspacePath::root(), WalkFilter::Sources)?;
        let paths = found.files.iter().chain(&found.links);
        let tops: BTreeSet<&str> = paths
            .filter_map(|path| path.as_str().split('/').next())
            .filter(|name| *name != ".claude" && !name.ends_with(".log"))
            .collect();
        let (mut entries, mut links) = (Vec::new(), Vec::new());
        for entry in tops.into_iter().map(|name| root.location().join(name)) {
            match entry.read_link() {
                Ok(target) => links.push((entry, target)),
                Err(_) => entries.push(entry),
            }
        }
        Ok(Self { entries, links })
    }

    pub(super) fn read_only(&self) -> impl Iterator<Item = Mount> {
        let entries = self.entries.iter();
        entries.map(|entry| Mount::same(entry, Access::Read))
    }

    /// A sentence for each link that is no longer as it was found.
    pub(super) fn changed_links(&self) -> impl Iterator<Item = String> {
        let links = self.links.iter();
        let changed = links.filter(|(link, target)| link.read_link().ok().as_ref() != Some(target));
        changed.map(|(link, target)| {
            let paths = [target, link].map(|path| path.to_string_lossy());
            // no -f: what took its place may be the person's own save
            let command = shell_line(&["ln", "-s", "--", &paths[0], &paths[1]]);
            format!(
                "the symbolic link {} to {} was removed or replaced while it ran; to restore it, move away whatever took its place, then run: {command}",
                link.file_name().unwrap_or_default().display(),
                target.display()
            )
        })
    }
}

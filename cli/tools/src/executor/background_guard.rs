//! Disables what a background command leaves for other programs to run, and finds the forbidden files that it creates.
//! It may run for hours, so what the sandbox saw somebody else create meanwhile is left alone.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    path::{Path, PathBuf},
};

use aiex_contract::{BY_COMMAND_ALONE, DURING_COMMAND, Writers};
use aiex_project::Root;
use aiex_project_files::is_fetched_or_built;
use aiex_sandbox::Masks;

use super::{
    Executor,
    agent_settings::AbsentSettings,
    forbidden_files::{Breaches, ForbiddenFiles},
    inner_repositories::{InnerRepositories, search},
    inner_settings::InnerSettings,
};
use crate::ToolOutcome;

/// Made before the command starts.
pub(super) struct BackgroundGuard {
    project: Root,
    settings: AbsentSettings,
    inner_settings: InnerSettings,
    repositories: Option<InnerRepositories>,
    /// Each `.git` that it has written. A harmless one may get its hooks later.
    written: BTreeSet<PathBuf>,
    /// The texts that edits have given to those settings meanwhile, by their path from the project's top.
    approved: BTreeMap<PathBuf, String>,
    /// A remark that stays true is made once.
    said: Vec<String>,
    /// With the masks that it started under. `None` where no rule is about files.
    forbidden: Option<(ForbiddenFiles, Masks)>,
    /// Each breach is told once.
    told_breaches: BTreeSet<String>,
}

impl BackgroundGuard {
    pub(super) fn start(tools: &Executor, masks: Option<Masks>) -> Self {
        let project = tools.workspace.project().clone();
        let found = search(&project);
        Self {
            settings: AbsentSettings::of(project.location()).with(tools.git().absent_settings()),
            inner_settings: InnerSettings::of(&project, found.as_ref()),
            repositories: InnerRepositories::of(tools, found.as_ref()),
            written: BTreeSet::new(),
            approved: BTreeMap::new(),
            said: Vec::new(),
            forbidden: masks.map(|masks| (ForbiddenFiles::of(tools), masks)),
            told_breaches: BTreeSet::new(),
            project,
        }
    }

    pub(super) fn accept(&mut self, edit: &ToolOutcome) {
        // a hook's or a test's write was not shown to anybody
        let is_by_command = |path: &str| {
            edit.accesses.iter().any(|access| {
                access.path == path && [DURING_COMMAND, BY_COMMAND_ALONE].contains(&&*access.reason)
            })
        };
        for change in &edit.changes {
            if let Some(text) = &change.after
                && self
                    .settings
                    .covers(&self.project.location().join(&change.path))
                && !is_by_command(&change.path)
            {
                self.approved
                    .insert(PathBuf::from(&change.path), text.clone());
            }
        }
    }

    /// `writers` are the command's since the last look; without them, it may have written anything. Gives a remark on each.
    pub(super) fn look(&mut self, writers: Option<&Writers>) -> Vec<String> {
        let root = self.project.location();
        let mut remarks = self
            .settings
            .only(root, |place| {
                may_have_created(writers, root, place) && !is_approved(&self.approved, root, place)
            })
            .put_aside(root);
        let found = search(&self.project);
        // it may run for hours, so without this evidence the change is likely the person's
        let is_seen = |path: &Path| {
            writers.is_some_and(|writers| {
                writers.alone.contains(path) || writers.shared.contains(path)
            })
        };
        let mut lasting = self.inner_settings.look(found.as_ref(), writers, is_seen);
        // after a search, each remark on a setting is about a new write
        if found.is_some() {
            remarks.append(&mut lasting);
        }
        if let Some(repositories) = &self.repositories {
            lasting.extend(repositories.disable_planted(found.as_ref(), false, |git| {
                if may_have_created(writers, root, git) {
                    self.written.insert(git.to_owned());
                }
                self.written.contains(git)
            }));
        }
        let before = std::mem::replace(&mut self.said, lasting.clone());
        remarks.extend(
            lasting
                .into_iter()
                .filter(|remark| !before.contains(remark)),
        );
        remarks
    }

    /// Those that are new. `writers` are as for [`Self::look`].
    pub(super) fn breaches(&mut self, writers: Option<&Writers>) -> Breaches {
        let Some((forbidden, before)) = &self.forbidden else {
            return Breaches::default();
        };
        let root = self.project.location();
        let mut changed =
            forbidden.changed_since(before, |place| may_have_created(writers, root, place));
        changed.retain(|breach| self.told_breaches.insert(breach.to_string()));
        Breaches::of(&changed, "a background command")
    }
}

/// True when an edit has written into the place, and all that is there now is what edits wrote.
fn is_approved(approved: &BTreeMap<PathBuf, String>, root: &Path, place: &Path) -> bool {
    let found = root.join(place);
    let has_link = place
        .ancestors()
        .any(|above| above != Path::new("") && root.join(above).is_symlink());
    if has_link || !approved.keys().any(|path| path.starts_with(place)) {
        return false;
    }
    if let Ok(mut entries) = fs::read_dir(&found) {
        return entries.all(|entry| {
            entry.is_ok_and(|entry| is_approved(approved, root, &place.join(entry.file_name())))
        });
    }
    approved.get(place).is_some_and(|text| {
        let has_size = |file: fs::Metadata| file.is_file() && file.len() == text.len() as u64;
        found.metadata().is_ok_and(has_size)
            && fs::read(&found).is_ok_and(|bytes| bytes == text.as_bytes())
    })
}

fn may_have_created(writers: Option<&Writers>, root: &Path, place: &Path) -> bool {
    let Some(writers) = writers.filter(|writers| !writers.has_gaps) else {
        return true;
    };
    let mut written = writers.alone.iter().chain(&writers.shared);
    let is_unwatched =
        |above: &Path| is_fetched_or_built(&root.join(above), above.iter().count() == 1);
    written.any(|path| path.starts_with(place) || place.starts_with(path))
        || place.ancestors().skip(1).any(is_unwatched)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn without_a_watch_only_what_an_edit_wrote_stays() {
        let place = tempfile::tempdir().unwrap();
        let project = Root::open(place.path(), true).unwrap();
        let root = project.location();
        let mut guard = BackgroundGuard {
            project: project.clone(),
            settings: AbsentSettings::of(root),
            inner_settings: InnerSettings::of(&project, search(&project).as_ref()),
            repositories: None,
            written: BTreeSet::new(),
            approved: BTreeMap::new(),
            said: Vec::new(),
            forbidden: None,
            told_breaches: BTreeSet::new(),
        };
        fs::create_dir(root.join(".codex")).unwrap();
        for path in [".mcp.json", ".codex/config.toml"] {
            fs::write(root.join(path), "{}").unwrap();
            guard.approved.insert(path.into(), "{}".to_owned());
        }
        assert_eq!(guard.look(None), [""; 0]);

        for path in [".mcp.json", ".codex/hooks.json"] {
            fs::write(root.join(path), "[]").unwrap();
        }
        assert_eq!(guard.look(None).len(), 2);
        assert!(!root.join(".mcp.json").exists() && !root.join(".codex").exists());
    }
}

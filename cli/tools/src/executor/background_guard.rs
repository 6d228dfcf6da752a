//! Disables what a background command leaves for other programs to run. It may run for hours, so what the sandbox saw
//! somebody else create meanwhile is left alone.

use std::{
    collections::BTreeSet,
    path::{Path, PathBuf},
};

use aiex_contract::Writers;
use aiex_project_files::is_fetched_or_built;

use super::{Executor, agent_settings::AbsentSettings, inner_repositories::InnerRepositories};

/// Made before the command starts.
pub(super) struct BackgroundGuard {
    root: PathBuf,
    settings: AbsentSettings,
    repositories: Option<InnerRepositories>,
    /// Each `.git` that it has written. A harmless one may get its hooks later.
    written: BTreeSet<PathBuf>,
    /// A remark that stays true is made once.
    said: Vec<String>,
}

impl BackgroundGuard {
    pub(super) fn start(tools: &Executor) -> Self {
        let root = tools.config.project_root.clone();
        Self {
            settings: AbsentSettings::of(&root),
            repositories: InnerRepositories::of(tools),
            written: BTreeSet::new(),
            said: Vec::new(),
            root,
        }
    }

    /// `writers` are the command's since the last look; without them, it may have written anything. Gives a remark on each.
    pub(super) fn look(&mut self, writers: Option<&Writers>) -> Vec<String> {
        let root = &self.root;
        let mut remarks = self
            .settings
            .only(root, |place| may_have_created(writers, root, place))
            .put_aside(root);
        if let Some(repositories) = &self.repositories {
            let now = repositories.disable_planted(false, |git| {
                if may_have_created(writers, root, git) {
                    self.written.insert(git.to_owned());
                }
                self.written.contains(git)
            });
            let before = std::mem::replace(&mut self.said, now.clone());
            remarks.extend(now.into_iter().filter(|remark| !before.contains(remark)));
        }
        remarks
    }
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

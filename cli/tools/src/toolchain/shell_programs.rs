//! What a sandbox must lend so that the programs on the person's `PATH` run. Never a whole prefix: `~/.cargo` and `~/.local`
//! also hold credentials.

use std::{
    collections::BTreeSet,
    fs,
    path::{Path, PathBuf},
};

use super::{STORES, SYSTEM, SearchPath, is_program, needed_by};

/// Beside a `bin`.
const PARTS: [&str; 5] = ["lib", "lib64", "libexec", "include", "pyvenv.cfg"];
/// bubblewrap's time grows with the square of its mounts.
const LENT_MAX: usize = 128;
const PROGRAMS_MAX: usize = 2_000;
/// Windows' programs under WSL, and snaps, do not start in a sandbox.
const FOREIGN: [&str; 2] = ["/mnt/c", "/snap"];

impl SearchPath {
    /// Real paths, none inside another. Shims are left out: their version manager does not work in a sandbox.
    pub(crate) fn installations(&self, may_lend: impl Fn(&Path) -> bool) -> Vec<PathBuf> {
        let is_wanted = |it: &PathBuf| {
            !SYSTEM
                .iter()
                .chain(&FOREIGN)
                .any(|known| it.starts_with(known))
                && may_lend(it)
        };
        let real = self.0.iter().flat_map(|it| it.canonicalize());
        let directories =
            Vec::from_iter(real.filter(|it| !it.ends_with("shims")).filter(is_wanted));
        let entries = directories.iter().flat_map(|it| {
            fs::read_dir(it)
                .into_iter()
                .flatten()
                .flatten()
                .take(PROGRAMS_MAX)
        });
        let links = entries.filter(|it| it.file_type().is_ok_and(|it| it.is_symlink()));
        let targets = links
            .flat_map(|it| it.path().canonicalize())
            .filter(|it| is_program(it));
        let targets = BTreeSet::from_iter(targets.map(|it| {
            it.parent()
                .filter(|it| it.ends_with("bin"))
                .unwrap_or(&it)
                .to_owned()
        }));
        let mut lent: Vec<PathBuf> = Vec::new();
        for place in directories
            .iter()
            .chain(&targets)
            .flat_map(|it| with_libraries(it))
        {
            if lent.len() < LENT_MAX
                && !lent.iter().any(|it| place.starts_with(it))
                && !place.is_symlink()
                && place.exists()
                && is_wanted(&place)
            {
                lent.retain(|it| !it.starts_with(&place));
                lent.push(place);
            }
        }
        lent
    }

    /// With the project's own directories last, so that a session cannot replace `git` there.
    pub(crate) fn with_last(mut self, project: &Path) -> Self {
        self.0.sort_by_key(|it| {
            it.starts_with(project) || it.canonicalize().is_ok_and(|it| it.starts_with(project))
        });
        self
    }
}

fn with_libraries(place: &Path) -> Vec<PathBuf> {
    if STORES.iter().any(|it| place.starts_with(it)) || place.iter().any(|it| it == "Cellar") {
        return needed_by(place);
    }
    let is_version = |it: &&Path| {
        it.ancestors()
            .nth(2)
            .is_some_and(|it| it.ends_with("installs"))
    };
    if let Some(version) = place.ancestors().find(is_version) {
        return vec![version.to_owned()];
    }
    let parts = PARTS
        .iter()
        .filter(|_| place.ends_with("bin"))
        .map(|it| place.with_file_name(it));
    [place.to_owned()].into_iter().chain(parts).collect()
}

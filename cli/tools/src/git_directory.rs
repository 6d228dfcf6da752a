//! Where Git keeps a project's history, for a `mix.exs` that takes its version from there.

use std::{
    fs,
    path::{Path, PathBuf},
};

/// The `.git` at or above the project, and the directories that it leads to. The home directory's own does not count.
///
/// Project code can make a `.git` file, so one that leads elsewhere counts only where Git has left the way back.
pub(crate) fn git_directories(project: &Path, home: Option<&Path>) -> Vec<PathBuf> {
    let is_home = |it: &&Path| home.is_some_and(|home| home.starts_with(it));
    let mut tops = project
        .ancestors()
        .filter(|it| *it == project || !is_home(it));
    let Some(top) = tops.find(|it| {
        it.join(".git")
            .symlink_metadata()
            .is_ok_and(|it| !it.is_symlink())
    }) else {
        return Vec::new();
    };
    let entry = top.join(".git");
    let named = |directory: &Path, file: &Path, before: &str| {
        let text = fs::read_to_string(file.is_file().then_some(file)?).ok()?;
        let path = text
            .lines()
            .find_map(|line| line.trim().strip_prefix(before))?;
        directory.join(path.trim()).canonicalize().ok()
    };
    let mut found = vec![entry.clone()];
    if let Some(own) = named(top, &entry, "gitdir:").filter(|it| !it.starts_with(top)) {
        let is_worktree = named(&own, &own.join("gitdir"), "") == Some(entry);
        let is_submodule = named(&own, &own.join("config"), "worktree =").as_deref() == Some(top);
        if is_worktree || is_submodule {
            found.extend(named(&own, &own.join("commondir"), ""));
            found.push(own);
        }
    }
    found
}

/// The place of a worktree's project in the main checkout, or in the bare repository. `None` unless that repository
/// lists the worktree: anybody can write a `.git` file.
pub fn main_checkout(project: &Path) -> Option<PathBuf> {
    let [entry, common, own] = <[_; 3]>::try_from(git_directories(project, None)).ok()?;
    let top = common
        .parent()
        .filter(|_| common.ends_with(".git"))
        .unwrap_or(&common);
    let inner = project.strip_prefix(entry.parent()?).ok()?;
    (own.parent()? == common.join("worktrees")).then(|| top.iter().chain(inner).collect())
}

/// The same project in each other worktree that its repository lists.
pub fn other_worktrees(project: &Path) -> Vec<PathBuf> {
    let found = git_directories(project, None);
    let inner = found
        .first()
        .and_then(|entry| project.strip_prefix(entry.parent()?).ok());
    let listed = found
        .iter()
        .flat_map(|git| fs::read_dir(git.join("worktrees")))
        .flatten()
        .flatten();
    let projects = listed.filter_map(|entry| {
        let named = fs::read_to_string(entry.path().join("gitdir")).ok()?;
        entry
            .path()
            .join(named.trim())
            .parent()?
            .join(inner?)
            .canonicalize()
            .ok()
    });
    projects.filter(|other| other != project).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_worktree_that_the_repository_lists_has_a_main_checkout() {
        let place = tempfile::tempdir().unwrap();
        let top = place.path().canonicalize().unwrap();
        for (own, is_listed) in [
            ("main/.git/worktrees/second", true),
            ("forged/worktrees/second", false),
        ] {
            let own = top.join(own);
            fs::create_dir_all(&own).unwrap();
            fs::create_dir_all(top.join("second/app")).unwrap();
            fs::write(
                top.join("second/.git"),
                format!("gitdir: {}", own.display()),
            )
            .unwrap();
            fs::write(
                own.join("gitdir"),
                top.join("second/.git").display().to_string(),
            )
            .unwrap();
            fs::write(
                own.join("commondir"),
                top.join("main/.git").display().to_string(),
            )
            .unwrap();
            assert_eq!(
                main_checkout(&top.join("second/app")),
                is_listed.then(|| top.join("main/app"))
            );
        }
    }

    #[test]
    fn follows_a_worktree_and_no_forged_file() {
        let place = tempfile::tempdir().unwrap();
        let home = place.path().canonicalize().unwrap();
        for (name, text) in [
            (".git/HEAD", ""),
            ("plain/mix.exs", ""),
            ("main/api/mix.exs", ""),
            ("main/.git/worktrees/fix/gitdir", "../../../../fix/.git\n"),
            ("main/.git/worktrees/fix/commondir", "../..\n"),
            ("fix/.git", "gitdir: ../main/.git/worktrees/fix\n"),
            ("forged/.git", "gitdir: ../main/.git/worktrees/fix\n"),
        ] {
            fs::create_dir_all(home.join(name).parent().unwrap()).unwrap();
            fs::write(home.join(name), text).unwrap();
        }
        for (project, expected) in [
            ("plain", &[][..]),
            ("main/api", &["main/.git"]),
            ("fix", &["fix/.git", "main/.git", "main/.git/worktrees/fix"]),
            ("forged", &["forged/.git"]),
        ] {
            let expected: Vec<PathBuf> = expected.iter().map(|it| home.join(it)).collect();
            assert_eq!(git_directories(&home.join(project), Some(&home)), expected);
        }
    }
}

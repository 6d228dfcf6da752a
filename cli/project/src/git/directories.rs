//! Finds the directories in which Git keeps a project's history, so that the sandbox can lend them.

use std::{
    fs,
    path::{Path, PathBuf},
};

/// Returns the `.git` at or above the project, and then the directories that it leads to. The work tree's own is last.
///
/// A repository that holds the `home` directory does not count. The project's code can write a `.git` file, so a file
/// that leads elsewhere counts only if Git has recorded the way back there.
pub fn git_directories(project: &Path, home: Option<&Path>) -> Vec<PathBuf> {
    let holds_home = |directory: &Path| home.is_some_and(|home| home.starts_with(directory));
    let has_git = |directory: &&Path| {
        let entry = directory.join(".git").symlink_metadata();
        entry.is_ok_and(|entry| !entry.is_symlink())
    };

    let mut tops = project
        .ancestors()
        .filter(|directory| *directory == project || !holds_home(directory));
    let Some(top) = tops.find(has_git) else {
        return Vec::new();
    };

    let entry = top.join(".git");
    let mut found = vec![entry.clone()];
    let Some(own) = named_path(top, ".git", "gitdir:").filter(|own| !own.starts_with(top)) else {
        return found;
    };

    let is_worktree = named_path(&own, "gitdir", "") == Some(entry);
    let is_submodule = named_path(&own, "config", "worktree =").as_deref() == Some(top);
    if is_worktree || is_submodule {
        found.extend(named_path(&own, "commondir", ""));
        found.push(own);
    }
    found
}

/// Returns the place of a worktree's project in the main checkout, or in the bare repository.
///
/// Returns `None` unless that repository lists the worktree, because anybody can write a `.git` file.
pub fn main_checkout(project: &Path) -> Option<PathBuf> {
    let [entry, common, own] = <[_; 3]>::try_from(git_directories(project, None)).ok()?;
    let top = common
        .parent()
        .filter(|_| common.ends_with(".git"))
        .unwrap_or(&common);
    let inner = project.strip_prefix(entry.parent()?).ok()?;

    (own.parent()? == common.join("worktrees")).then(|| top.iter().chain(inner).collect())
}

/// Returns the same project in each other worktree that its repository lists.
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

/// Returns the real path that follows `key` in a line of one of the directory's files.
fn named_path(directory: &Path, file: &str, key: &str) -> Option<PathBuf> {
    let file = Some(directory.join(file)).filter(|file| file.is_file())?;
    let text = fs::read_to_string(file).ok()?;

    let path = text
        .lines()
        .find_map(|line| line.trim().strip_prefix(key))?;
    directory.join(path.trim()).canonicalize().ok()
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
            let expected: Vec<PathBuf> = expected.iter().map(|path| home.join(path)).collect();
            assert_eq!(git_directories(&home.join(project), Some(&home)), expected);
        }
    }
}

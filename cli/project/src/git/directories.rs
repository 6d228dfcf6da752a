//! Finds the directories in which Git keeps a project's history, so that the sandbox can lend them.

use std::{
    collections::BTreeSet,
    fs,
    os::unix::fs::MetadataExt as _,
    path::{Path, PathBuf},
};

/// A repository may borrow objects from at most this many others.
const LENDERS_MAX: usize = 16;
/// At most this many of a work tree's files are looked for in an index.
const SAMPLED_FILES_MAX: usize = 200;
/// An entry of the index begins with the time of its file's last change of status, and has the inode at this offset.
const INODE_OFFSET: usize = 20;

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
    } else if has_checked_out(&own, top) {
        found.push(own);
    }
    found
}

/// Returns the directories from which a repository borrows objects, as a clone with `--reference` does.
pub fn borrowed_objects(git_directories: &[PathBuf]) -> Vec<PathBuf> {
    let mut borrowers = Vec::from_iter(git_directories.iter().map(|git| git.join("objects")));
    let mut found = Vec::new();

    while let Some(objects) = borrowers.pop() {
        let list = Some(objects.join("info/alternates")).filter(|list| list.is_file());
        let lines = list
            .and_then(|list| fs::read_to_string(list).ok())
            .unwrap_or_default();

        for lender in lines
            .lines()
            .flat_map(|line| objects.join(line).canonicalize())
        {
            // Nothing but the objects of a repository is lent.
            let is_of_repository =
                lender.ends_with("objects") && lender.with_file_name("HEAD").is_file();
            if is_of_repository
                && lender != objects
                && !found.contains(&lender)
                && found.len() < LENDERS_MAX
            {
                found.push(lender.clone());
                borrowers.push(lender);
            }
        }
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

/// Returns true if the index of a Git directory knows one of the files in `top` by its inode and its time.
///
/// That is the only trace of its work tree that `--separate-git-dir` leaves, and no program can choose these numbers.
fn has_checked_out(git: &Path, top: &Path) -> bool {
    let (mut directories, mut files) = (vec![top.to_owned()], BTreeSet::new());
    while let Some(directory) = directories
        .pop()
        .filter(|_| files.len() < SAMPLED_FILES_MAX)
    {
        for entry in fs::read_dir(directory).into_iter().flatten().flatten() {
            match entry.metadata() {
                Ok(found) if found.is_dir() => directories.insert(0, entry.path()),
                // The index keeps the lower 32 bits of each number.
                Ok(found) => drop(files.insert([found.ctime() as u32, found.ino() as u32])),
                Err(_) => {}
            }
        }
    }

    let index = Some(git.join("index")).filter(|index| index.is_file());
    let index = index
        .and_then(|index| fs::read(index).ok())
        .unwrap_or_default();
    index.windows(INODE_OFFSET + 4).any(|entry| {
        let numbers = entry.first_chunk().zip(entry.last_chunk());
        numbers
            .is_some_and(|(time, inode)| files.contains(&[*time, *inode].map(u32::from_be_bytes)))
    })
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

//! Finds the skills outside of the project: the person's own, and the repository's above it. Tools may read their folders.

use crate::rule_files::repository_top;
use crate::source_hashes;
use aiex_contract::{FrontMatter, OutsideSkill, SKILL_FOLDERS};
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

const SKILLS_MAX: usize = 200;
pub(crate) const SKILL_FILE: &str = "SKILL.md";
/// More than a node shows of a description.
const DESCRIPTION_CHARS_MAX: usize = 1_000;

/// The folder of each skill. A repository's symbolic links count only where they stay in it.
pub fn skill_folders(project: &Path, home: Option<&Path>) -> BTreeSet<PathBuf> {
    let root = project
        .canonicalize()
        .unwrap_or_else(|_| project.to_owned());
    let top = repository_top(&root, home);
    let of_repository = of_repository(&root, top).filter(|(_, real)| is_within(real, top));
    let all = of_repository
        .chain(home.into_iter().flat_map(below))
        .map(|(_, real)| real);
    all.filter(|real| !real.starts_with(&root) && !root.starts_with(real))
        .collect()
}

/// Each skill's name, the path under which a model can read it, and its description. The person's own come last.
pub fn named_skills(root: &Path, home: Option<&Path>) -> Vec<[String; 3]> {
    let top = repository_top(root, home);
    let mut all = Vec::from_iter(of_repository(root, top).filter(|(_, real)| is_within(real, top)));
    all.reverse();
    all.extend(home.into_iter().flat_map(below));
    all.into_iter()
        .filter_map(|(named, real)| {
            let file = real.join(SKILL_FILE);
            let about =
                FrontMatter::read(&String::from_utf8_lossy(&source_hashes::read(&file).ok()?))
                    .description();
            Some([
                named.file_name()?.to_str()?.to_owned(),
                file.strip_prefix(root)
                    .unwrap_or(&file)
                    .to_str()?
                    .to_owned(),
                about,
            ])
        })
        .collect()
}

/// For each place with too many skills, the first entry that is left out, and why.
pub fn skills_beyond_limit(root: &Path, home: Option<&Path>) -> Vec<(PathBuf, String)> {
    let top = repository_top(root, home);
    let places = root.ancestors().take_while(|place| place.starts_with(top));
    let first_left_out: BTreeSet<PathBuf> = places
        .filter_map(first_beyond_limit)
        .chain(home.and_then(first_beyond_limit))
        .collect();
    let reason = format!(
        "it and any later skills there are beyond the limit of {SKILLS_MAX} for one directory"
    );
    first_left_out
        .into_iter()
        .map(|path| (path, reason.clone()))
        .collect()
}

/// The skills from the project up to the repository's top, each as it is named and where it really is.
pub(crate) fn of_repository(root: &Path, top: &Path) -> impl Iterator<Item = (PathBuf, PathBuf)> {
    root.ancestors()
        .take_while(move |it| it.starts_with(top))
        .flat_map(below)
}

pub(crate) fn is_within(real: &Path, top: &Path) -> bool {
    real.strip_prefix(top)
        .is_ok_and(|it| !it.iter().any(|name| name == ".git"))
}

fn entries(base: &Path) -> impl Iterator<Item = std::fs::DirEntry> {
    SKILL_FOLDERS
        .iter()
        .flat_map(|it| std::fs::read_dir(base.join(it)))
        .flatten()
        .flatten()
}

fn first_beyond_limit(base: &Path) -> Option<PathBuf> {
    entries(base).nth(SKILLS_MAX).map(|entry| entry.path())
}

fn below(base: &Path) -> impl Iterator<Item = (PathBuf, PathBuf)> {
    entries(base).take(SKILLS_MAX).filter_map(|entry| {
        let real = entry.path().canonicalize().ok()?;
        let file = real.join(SKILL_FILE).symlink_metadata().ok()?;
        file.is_file().then(|| (entry.path(), real))
    })
}

/// What a node is told of them.
pub(crate) fn listed(project: &Path, home: Option<&Path>) -> Vec<OutsideSkill> {
    let read = |folder: PathBuf| {
        let file = folder.join(SKILL_FILE);
        let bytes = source_hashes::read(&file).ok()?;
        // in another encoding it is still listed; the tool that reads it then names the cause
        let text = String::from_utf8_lossy(&bytes);
        let skill = Some(FrontMatter::read(&text)).filter(FrontMatter::is_for_models)?;
        // the rest is sent only when the model reads it
        Some(OutsideSkill {
            path: file.to_str()?.to_owned(),
            head: format!(
                "---\ndescription: {:.DESCRIPTION_CHARS_MAX$}\n---\n",
                skill.description()
            ),
        })
    };
    skill_folders(project, home)
        .into_iter()
        .filter_map(read)
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::{fs, os::unix::fs::symlink};

    #[test]
    fn a_skill_in_latin_1_is_listed() {
        let home = tempfile::tempdir().unwrap();
        let folder = home.path().join(".claude/skills/menu");
        fs::create_dir_all(&folder).unwrap();
        let text = b"---\ndescription: Plans a menu\n---\nCaf\xe9";
        fs::write(folder.join(SKILL_FILE), text).unwrap();
        let found = listed(&home.path().join("shop"), Some(home.path()));
        assert_eq!(found[0].head, "---\ndescription: Plans a menu\n---\n");
    }

    #[test]
    fn a_persons_links_are_followed_and_a_repositorys_only_within_it() {
        let place = tempfile::tempdir().unwrap();
        let home = place.path().canonicalize().unwrap();
        for folder in [
            "kept/mine",
            "kept/private",
            "repo/.agents/skills/release",
            "repo/.git",
            "repo/api/.claude",
            "repo/api/tools/deploy",
            ".claude/skills",
        ] {
            fs::create_dir_all(home.join(folder)).unwrap();
            fs::write(
                home.join(folder).join(SKILL_FILE),
                "---\r\ndescription: Does it\r\n---\r\nOne\r\nTwo",
            )
            .unwrap();
        }
        symlink("../../kept/mine", home.join(".claude/skills/mine")).unwrap();
        symlink(
            "../../../kept/private",
            home.join("repo/.agents/skills/stolen"),
        )
        .unwrap();
        symlink("../tools", home.join("repo/api/.claude/skills")).unwrap();
        let found = listed(&home.join("repo/api"), Some(&home));
        let paths = found
            .iter()
            .map(|it| it.path.strip_prefix(home.to_str().unwrap()).unwrap());
        assert_eq!(
            Vec::from_iter(paths),
            [
                "/kept/mine/SKILL.md",
                "/repo/.agents/skills/release/SKILL.md"
            ]
        );
        assert_eq!(found[0].head, "---\ndescription: Does it\n---\n");
        let person = crate::rule_files::PersonalPlaces::default();
        let found = crate::rule_files::FoundRules::find(
            &home.join("repo/api"),
            &crate::ExcludedFiles::default(),
            &person,
            &Default::default(),
        );
        assert_eq!(
            found.list.skills.last().unwrap().path,
            "tools/deploy/SKILL.md"
        );
        assert!(found.skipped[0].path.ends_with("stolen"));
    }

    #[test]
    fn the_first_skill_beyond_the_limit_is_named() {
        let place = tempfile::tempdir().unwrap();
        let (home, project) = (place.path(), place.path().join("shop"));
        for number in 0..SKILLS_MAX {
            fs::create_dir_all(home.join(format!(".agents/skills/{number}"))).unwrap();
        }
        assert!(skills_beyond_limit(&project, Some(home)).is_empty());
        let last = home.join(".claude/skills/last");
        fs::create_dir_all(&last).unwrap();
        assert_eq!(skills_beyond_limit(&project, Some(home))[0].0, last);
    }
}

//! Finds the skills outside of the project: the person's own, and the repository's above it. Tools may read their folders.

use crate::rule_files::repository_top;
use crate::source_hashes;
use aiex_contract::{OutsideSkill, SKILL_FOLDERS};
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

const SKILLS_MAX: usize = 200;
const SKILL_FILE: &str = "SKILL.md";
/// More than a node shows of a description.
const DESCRIPTION_CHARS_MAX: usize = 1_000;

/// The folder of each skill. Those of a repository count only where no symbolic link is on the way.
pub fn skill_folders(project: &Path, home: Option<&Path>) -> BTreeSet<PathBuf> {
    let root = project
        .canonicalize()
        .unwrap_or_else(|_| project.to_owned());
    let top = repository_top(&root, home);
    let above = root
        .ancestors()
        .skip(1)
        .take_while(|it| it.starts_with(top));
    let bases = above.map(|it| (it, false)).chain(home.map(|it| (it, true)));
    let mut found = BTreeSet::new();
    for (base, is_personal) in bases {
        let entries = SKILL_FOLDERS
            .iter()
            .flat_map(|it| std::fs::read_dir(base.join(it)))
            .flatten()
            .flatten();
        found.extend(entries.take(SKILLS_MAX).filter_map(|entry| {
            let real = entry.path().canonicalize().ok()?;
            let is_skill = real
                .join(SKILL_FILE)
                .symlink_metadata()
                .is_ok_and(|it| it.is_file());
            let is_apart = !real.starts_with(&root) && !root.starts_with(&real);
            (is_skill && is_apart && (is_personal || real == entry.path())).then_some(real)
        }));
    }
    found
}

/// What a node is told of them.
pub(crate) fn listed(project: &Path, home: Option<&Path>) -> Vec<OutsideSkill> {
    let read = |folder: PathBuf| {
        let file = folder.join(SKILL_FILE);
        let text = String::from_utf8(source_hashes::read(&file).ok()?).ok()?;
        Some(OutsideSkill {
            path: file.to_str()?.to_owned(),
            head: head(&text),
        })
    };
    skill_folders(project, home)
        .into_iter()
        .filter_map(read)
        .collect()
}

/// The front matter and the first line after it. The rest is sent only when the model reads it.
fn head(text: &str) -> String {
    let text = text.trim_start_matches('\u{feff}').replace("\r\n", "\n");
    let parts = text
        .strip_prefix("---\n")
        .and_then(|it| it.split_once("\n---"));
    let (front, body) = parts.unwrap_or(("", &text));
    let description = front.find("description:").map_or("", |at| &front[at..]);
    let first = body
        .lines()
        .find(|it| !it.trim().is_empty())
        .unwrap_or_default();
    format!("---\n{description:.DESCRIPTION_CHARS_MAX$}\n---\n{first:.DESCRIPTION_CHARS_MAX$}")
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::{fs, os::unix::fs::symlink};

    #[test]
    fn a_persons_links_are_followed_and_a_repositorys_are_not() {
        let place = tempfile::tempdir().unwrap();
        let home = place.path().canonicalize().unwrap();
        for folder in [
            "kept/mine",
            "kept/private",
            "repo/.agents/skills/release",
            "repo/.git",
            "repo/api",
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
        assert_eq!(found[0].head, "---\ndescription: Does it\n---\nOne");
    }
}

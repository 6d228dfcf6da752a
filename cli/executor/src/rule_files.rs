//! Finds the rules for agents: the person's own, and those of each directory from the repository's top down to the
//! project, with what they link to and import.
//!
//! A repository's files lead only to Markdown in that repository.

use crate::ExcludedFiles;
use crate::rules_for::RulesFor;
use crate::source_hashes::{self, Skipped, SourceFile};
use aiex_contract::ClosedFiles;
use aiex_contract::{RULE_FILE_NAMES, RuleFile, RuleFiles};
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

const FILES_MAX: usize = 50;
/// Entries of a rules folder that are looked at.
const RULE_ENTRIES_MAX: usize = 1_000;
/// Of a file outside of the project; these travel together as one.
const OUTSIDE_BYTES_MAX: usize = 64 << 10;
/// Far above what a node lists, so that it can say how many it leaves out.
const DEPENDENCIES_MAX: usize = 5_000;
const OF_DEPENDENCY: &str = "usage-rules.md";

/// The person's places that matter for rules.
#[derive(Debug, Clone, Default)]
pub struct PersonalPlaces {
    /// A repository of dotfiles there is not the project's.
    pub home: Option<PathBuf>,
    /// Their rules for all projects; it need not exist.
    pub rules: Option<PathBuf>,
    pub purpose: RulesFor,
}

/// What was found.
#[derive(Debug, Default)]
pub(crate) struct FoundRules {
    pub(crate) list: RuleFiles,
    /// Those of the list that lie in the project.
    pub(crate) sources: Vec<SourceFile>,
    pub(crate) skipped: Vec<Skipped>,
    /// The files whose imports were followed.
    pub(crate) importers: Vec<String>,
}

impl FoundRules {
    pub(crate) fn find(
        root: &Path,
        excluded: &ExcludedFiles,
        person: &PersonalPlaces,
        closed: &ClosedFiles,
    ) -> Self {
        let root = root.canonicalize().unwrap_or_else(|_| root.to_owned());
        let top = repository_top(&root, person.home.as_deref());
        let mut search = RuleSearch {
            root: &root,
            top,
            home: person.home.as_deref(),
            purpose: &person.purpose,
            excluded,
            seen: BTreeSet::new(),
            texts: BTreeSet::new(),
            closed,
            found: Self::default(),
        };
        let is_there = |place: &PathBuf| place.symlink_metadata().is_ok();
        if let Some(own) = person.rules.clone().filter(is_there) {
            search.add(&own, true);
        }
        for place in person
            .home
            .iter()
            .filter(|it| *it != top)
            .flat_map(|it| of_claude(it))
            .filter(is_there)
        {
            search.add(&place, true);
        }
        let directories = Vec::from_iter(root.ancestors().take_while(|it| it.starts_with(top)));
        for directory in directories.into_iter().rev() {
            let places = RULE_FILE_NAMES
                .iter()
                .map(|name| directory.join(name))
                .chain(of_claude(directory))
                .chain([directory.join("CLAUDE.local.md")]);
            for place in places.filter(is_there) {
                search.add(&place, false);
            }
        }
        search.found.list.of_dependencies = of_dependencies(&root);
        search.found.list.skills = crate::skills::listed(&root, person.home.as_deref());
        search.add_linked_skills();
        for (place, reason) in crate::skills::skills_beyond_limit(&root, person.home.as_deref()) {
            // A node finds the project's own skills among its files, however many they are.
            if !place.starts_with(&root) {
                let path = search.name(&place);
                search.found.skipped.push(Skipped { path, reason });
            }
        }
        person.purpose.adapt(&mut search.found.list);
        search.found
    }

    /// The list as it is sent; `None` where a node comes to the same without it.
    pub(crate) fn list_json(&self) -> Option<Vec<u8>> {
        let is_usual = match &self.list.files[..] {
            [] => true,
            [RuleFile::Inside(path)] => RULE_FILE_NAMES.contains(&path.as_str()),
            _ => false,
        };
        let is_needed =
            !is_usual || !self.list.of_dependencies.is_empty() || !self.list.skills.is_empty();
        serde_json::to_vec(&self.list).ok().filter(|_| is_needed)
    }
}

struct RuleSearch<'s> {
    root: &'s Path,
    top: &'s Path,
    home: Option<&'s Path>,
    purpose: &'s RulesFor,
    excluded: &'s ExcludedFiles,
    closed: &'s ClosedFiles,
    seen: BTreeSet<PathBuf>,
    /// Each with its directory: teams keep `CLAUDE.md` as a copy of `AGENTS.md`.
    texts: BTreeSet<(PathBuf, String)>,
    found: FoundRules,
}

impl RuleSearch<'_> {
    /// `is_personal`: the person named it, not the repository.
    fn add(&mut self, place: &Path, is_personal: bool) {
        if let Err(reason) = self.try_add(place, is_personal) {
            let path = self.name(place);
            self.found.skipped.push(Skipped { path, reason });
        }
    }

    /// Skills that a link leads to in the project. They are sent as its files, so that the policy can close them.
    fn add_linked_skills(&mut self) {
        for (named, real) in crate::skills::of_repository(self.root, self.top) {
            let file = real.join(crate::skills::SKILL_FILE);
            let path = self.name(&file);
            let is_linked = real.starts_with(self.root)
                && !aiex_contract::SKILL_FOLDERS
                    .iter()
                    .any(|it| path.starts_with(it));
            let text = if !crate::skills::is_within(&real, self.top) {
                Err("it links to a place outside of the repository".to_owned())
            } else if is_linked
                && !self.is_excluded(&file)
                && !self.found.list.skills.iter().any(|it| it.path == path)
            {
                source_hashes::read(&file)
            } else {
                continue;
            };
            match text {
                Ok(text) => {
                    self.found.sources.push(SourceFile::of(&path, &text));
                    self.found.list.skills.push(aiex_contract::OutsideSkill {
                        path,
                        head: String::new(),
                    });
                }
                Err(reason) => self.found.skipped.push(Skipped {
                    path: self.name(&named),
                    reason,
                }),
            }
        }
    }

    fn try_add(&mut self, place: &Path, is_personal: bool) -> Result<(), String> {
        let real = place.canonicalize().map_err(|error| error.to_string())?;
        if !is_personal {
            self.check_reach(&real)?;
        }
        if !self.seen.insert(real.clone()) || self.is_excluded(&real) && !is_personal {
            return Ok(());
        }
        if self.seen.len() > FILES_MAX {
            return Err(format!("there are more than {FILES_MAX} rule files"));
        }
        let text = String::from_utf8(source_hashes::read(&real)?).ok();
        let text = text
            .filter(|it| !it.contains('\0'))
            .ok_or("it is not UTF-8")?;
        if text.len() > OUTSIDE_BYTES_MAX && !real.starts_with(self.root) {
            return Err(format!("it has more than {OUTSIDE_BYTES_MAX} bytes"));
        }
        if !self.texts.insert((real.with_file_name(""), text.clone())) {
            return Ok(());
        }
        let name = self.name(&real);
        let is_in_project = real.starts_with(self.root);
        let is_inside = is_in_project && !self.purpose.stays_behind(&name);
        self.found.list.files.push(if is_inside {
            self.found
                .sources
                .push(SourceFile::of(&name, text.as_bytes()));
            RuleFile::Inside(name)
        } else {
            let text = text.clone();
            RuleFile::Outside {
                name,
                text,
                is_in_project,
            }
        });
        let is_personal = is_personal && !real.starts_with(self.top);
        let name = self.name(&real);
        if self.closed.covers(&name) {
            return Ok(());
        }
        for import in imports(&text) {
            self.found.importers.push(name.clone());
            let at_home = import.strip_prefix("~/").zip(self.home);
            let (path, base) = at_home.unwrap_or((import, real.parent().unwrap_or(self.top)));
            self.add(&base.join(path), is_personal);
        }
        Ok(())
    }

    fn check_reach(&self, real: &Path) -> Result<(), &'static str> {
        let inner = real.strip_prefix(self.top).ok();
        let inner = inner.filter(|it| !it.iter().any(|name| name == ".git"));
        let inner = inner.ok_or("a rule file may not link outside the repository")?;
        let path = inner
            .to_str()
            .filter(|it| !it.contains(|it: char| it == '\\' || it.is_control()));
        let is_rules = path.is_some_and(is_markdown);
        is_rules
            .then_some(())
            .ok_or("a rule file may link only to Markdown files")
    }

    fn is_excluded(&self, real: &Path) -> bool {
        real.strip_prefix(self.root)
            .is_ok_and(|path| self.excluded.covers(path))
    }

    /// As seen from the project. The person's own paths are not told to the team.
    fn name(&self, place: &Path) -> String {
        let above = self
            .root
            .ancestors()
            .take_while(|it| it.starts_with(self.top));
        let mut inner = above
            .enumerate()
            .filter_map(|(up, it)| Some((up, place.strip_prefix(it).ok()?)));
        match inner.next() {
            Some((up, path)) => format!("{}{}", "../".repeat(up), path.display()),
            None => format!(
                "personal {}",
                place.file_name().unwrap_or_default().display()
            ),
        }
    }
}

/// The project itself where it is in no repository.
pub fn repository_top<'r>(root: &'r Path, home: Option<&Path>) -> &'r Path {
    let home = home.and_then(|it| it.canonicalize().ok());
    let is_below_home = |place: &&Path| !home.as_ref().is_some_and(|it| it.starts_with(place));
    let mut places = root.ancestors().take_while(is_below_home);
    places.find(|it| it.join(".git").exists()).unwrap_or(root)
}

/// `.claude/CLAUDE.md`, and the Markdown files below `.claude/rules`.
fn of_claude(directory: &Path) -> Vec<PathBuf> {
    let walk = ignore::WalkBuilder::new(directory.join(".claude/rules"))
        .standard_filters(false)
        .follow_links(true)
        .sort_by_file_name(Ord::cmp)
        .build();
    let rules = walk
        .take(RULE_ENTRIES_MAX)
        .flatten()
        .map(ignore::DirEntry::into_path)
        .filter(|it| it.to_str().is_some_and(is_markdown));
    [directory.join(".claude/CLAUDE.md")]
        .into_iter()
        .chain(rules)
        .collect()
}

fn is_markdown(path: &str) -> bool {
    path.ends_with(".md") || path.ends_with(".mdc")
}

/// `@PATH.md`, outside of code.
fn imports(text: &str) -> impl Iterator<Item = &str> {
    let mut is_code = false;
    let prose = text
        .trim_start_matches('\u{feff}')
        .lines()
        .filter(move |line| {
            is_code ^= line.trim_start().starts_with("```");
            !is_code
        });
    let words = prose
        .flat_map(|line| line.split('`').step_by(2))
        .flat_map(str::split_whitespace);
    let paths = words.filter_map(|word| {
        word.trim_end_matches(['.', ',', ';', ':', ')'])
            .strip_prefix('@')
    });
    paths.filter(|path| is_markdown(path))
}

fn of_dependencies(root: &Path) -> Vec<String> {
    let entries = std::fs::read_dir(root.join("deps"))
        .into_iter()
        .flatten()
        .flatten();
    let names = entries.filter_map(|it| it.file_name().into_string().ok());
    let paths = names.map(|name| format!("deps/{name}/{OF_DEPENDENCY}"));
    let paths = BTreeSet::from_iter(paths.filter(|path| root.join(path).is_file()));
    paths.into_iter().take(DEPENDENCIES_MAX).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::fs;

    /// A text that begins with `-> ` makes a link. The project is `repo/api`.
    fn find(files: &[(&str, &str)], exclude: &[String]) -> (Vec<String>, Vec<String>, FoundRules) {
        let home = tempfile::tempdir().unwrap();
        for (path, text) in [(".git/HEAD", ""), ("repo/api/mix.exs", "")]
            .iter()
            .chain(files)
        {
            let place = home.path().join(path);
            fs::create_dir_all(place.parent().unwrap()).unwrap();
            match text.strip_prefix("-> ") {
                Some(target) => std::os::unix::fs::symlink(target, place).unwrap(),
                None => fs::write(place, text).unwrap(),
            }
        }
        let person = PersonalPlaces {
            home: Some(home.path().to_owned()),
            rules: Some(home.path().join("config/AGENTS.md")),
            purpose: RulesFor::ThisMachine,
        };
        let root = home.path().join("repo/api");
        let found = FoundRules::find(
            &root,
            &ExcludedFiles::of_globs(&root, None, exclude).unwrap(),
            &person,
            &closed(),
        );
        let name = |file: &RuleFile| file.name().to_owned();
        let skipped = found
            .skipped
            .iter()
            .map(|it| format!("{}: {}", it.path, it.reason));
        (
            found.list.files.iter().map(name).collect(),
            skipped.collect(),
            found,
        )
    }

    #[test]
    fn rules_come_from_the_person_from_above_from_links_and_from_imports() {
        let files = [
            ("AGENTS.md", "of dotfiles"),
            ("config/AGENTS.md", "@~/notes/me.md"),
            ("notes/me.md", ""),
            ("repo/.git/HEAD", ""),
            (
                "repo/CLAUDE.md",
                "\u{feff}@docs/money.md, `@no.md` @doc\r\n```\r\n@no.md\r\n```",
            ),
            ("repo/docs/money.md", "@../CLAUDE.md"),
            ("repo/api/AGENTS.md", "-> .rules/team.md"),
            ("repo/api/CLAUDE.md", "second"),
            ("repo/api/.rules/team.md", "@../private/a.md"),
            ("repo/api/private/a.md", ""),
            ("repo/api/deps/ash/usage-rules.md", ""),
        ];
        let (names, skipped, found) = find(&files, &["private".into()]);
        let expected = [
            "personal AGENTS.md",
            "personal me.md",
            "../CLAUDE.md",
            "../docs/money.md",
            ".rules/team.md",
            "CLAUDE.md",
        ];
        assert_eq!(
            (names, skipped),
            (expected.map(str::to_owned).to_vec(), vec![])
        );
        assert_eq!(found.list.of_dependencies, ["deps/ash/usage-rules.md"]);
        assert_eq!(found.sources.len(), 2);
    }

    #[test]
    fn a_repository_gets_nothing_read_that_is_not_its_markdown() {
        let files = [
            ("secret.md", "s3cret"),
            ("repo/.git/a.md", "s3cret"),
            ("repo/.env", "s3cret"),
            ("repo/AGENTS.md", "-> .env"),
            (
                "repo/api/AGENTS.md",
                "@../../secret.md @../.git/a.md @link.md @../.env",
            ),
            ("repo/api/link.md", "-> ../../secret.md"),
        ];
        let (names, skipped, found) = find(&files, &[]);
        assert_eq!((names, skipped.len()), (vec!["AGENTS.md".to_owned()], 4));
        assert_eq!(
            skipped[3],
            "link.md: a rule file may not link outside the repository"
        );
        assert_eq!(found.list_json(), None);
    }

    #[test]
    fn without_a_repository_nothing_above_counts() {
        assert_eq!(
            find(&[("AGENTS.md", ""), ("repo/AGENTS.md", "")], &[]).0,
            [""; 0]
        );
    }

    fn closed() -> ClosedFiles {
        let rule = aiex_contract::PathRule {
            paths: vec!["closed.md".into()],
            except: Vec::new(),
            explanation: String::new(),
        };
        ClosedFiles::among(["closed.md"], &[rule])
    }

    #[test]
    fn what_an_unreadable_file_imports_is_not_sent() {
        let files = [
            ("repo/api/AGENTS.md", "@closed.md\n"),
            ("repo/api/closed.md", "@more.md\n"),
            ("repo/api/more.md", "x"),
        ];
        assert_eq!(find(&files, &[]).0, ["AGENTS.md", "closed.md"]);
    }

    #[test]
    fn the_rules_of_claude_code_count_beside_agents_md_but_a_copy_does_not() {
        let files = [
            (".claude/CLAUDE.md", "a"),
            ("repo/api/AGENTS.md", "b"),
            ("repo/api/CLAUDE.md", "b"),
            ("repo/api/.claude/CLAUDE.md", "c"),
            ("repo/api/.claude/rules/db/ecto.md", "d"),
            ("repo/api/CLAUDE.local.md", "e"),
            ("diary/a.md", "f"),
            ("repo/api/.claude/rules/out", "-> ../../../../diary"),
        ];
        let (names, skipped, _) = find(&files, &[]);
        assert_eq!(
            names,
            [
                "personal CLAUDE.md",
                "AGENTS.md",
                ".claude/CLAUDE.md",
                ".claude/rules/db/ecto.md",
                "CLAUDE.local.md"
            ]
        );
        assert_eq!(skipped.len(), 1);
    }
}

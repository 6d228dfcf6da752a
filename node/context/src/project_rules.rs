//! The text of a project's rules for agents: what always holds, then where to look up the rest.

use crate::ProjectIndex;
use aiex_session::{FrontMatter, RULE_FILE_NAMES, RuleFile, SKILL_FOLDERS};

/// Lines of one list of places.
const LISTED_MAX: usize = 100;
/// Characters of a skill's description.
const DESCRIPTION_CHARS_MAX: usize = 500;

/// All rules as one text.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ProjectRules {
    /// What it is made of, for a person.
    pub source: String,
    pub text: String,
}

impl ProjectIndex {
    /// Gives the project's rules for agents. Only a model that `can_read` files is told where more of them are.
    pub fn rules(&self, can_read: bool) -> Option<ProjectRules> {
        let files = self.standing_rules();
        let mut sources = Vec::from_iter(files.iter().map(|(name, _)| name.clone()));
        let mut parts = match &files[..] {
            [(_, only)] => vec![only.clone()],
            several => Vec::from_iter(
                several
                    .iter()
                    .map(|(name, text)| format!("## {name}\n\n{}", text.trim())),
            ),
        };
        let is_open = |path: &&String| self.closed().explanation(path).is_none();
        let lists = [
            (
                "rules of directories",
                "Directories with rules of their own, which come with the first file that you read there",
                self.rules_below(),
            ),
            (
                "rules of dependencies",
                "Before you use one of these dependencies, read its rules",
                self.rule_files()
                    .of_dependencies
                    .iter()
                    .filter(is_open)
                    .cloned()
                    .collect(),
            ),
            (
                "skills",
                "Skills. When one fits the request, read its file first",
                self.skills(),
            ),
        ];
        for (kind, heading, mut lines) in
            lists.into_iter().filter(|it| can_read && !it.2.is_empty())
        {
            sources.push(format!("{kind} ({})", lines.len()));
            if lines.len() > LISTED_MAX {
                let more = lines.split_off(LISTED_MAX).len();
                lines.push(format!("and {more} more"));
            }
            parts.push(format!("{heading}:\n- {}", lines.join("\n- ")));
        }
        (!parts.is_empty()).then(|| ProjectRules {
            source: sources.join(", "),
            text: parts.join("\n\n"),
        })
    }

    /// Names and texts.
    fn standing_rules(&self) -> Vec<(String, String)> {
        let inside = |path: &str| match self.closed().explanation(path) {
            Some(_) => Some((
                format!("{path} (closed by the policy)"),
                "You may not read it.".to_owned(),
            )),
            None => Some((path.to_owned(), plain(&self.source(path)?))),
        };
        let listed = &self.rule_files().files;
        if listed.is_empty() {
            return Vec::from_iter(RULE_FILE_NAMES.into_iter().find_map(inside));
        }
        let read = listed.iter().filter_map(|file| match file {
            RuleFile::Inside(path) => inside(path),
            RuleFile::Outside { name, text, .. } => Some((name.clone(), plain(text))),
        });
        read.collect()
    }

    /// The paths of the rules of directories below the top, without a `CLAUDE.md` that is a copy of its `AGENTS.md`.
    #[must_use]
    pub fn rules_below(&self) -> Vec<String> {
        let [first, second] = RULE_FILE_NAMES;
        let counts = |path: &&str| {
            path.rsplit_once('/').is_some_and(|(directory, name)| {
                let is_copy =
                    || self.version(&format!("{directory}/{first}")) == self.version(path);
                name == first || name == second && !is_copy()
            })
        };
        self.paths().filter(counts).map(str::to_owned).collect()
    }

    fn skills(&self) -> Vec<String> {
        let is_skill = |path: &&str| {
            path.ends_with("/SKILL.md") && SKILL_FOLDERS.iter().any(|it| path.starts_with(it))
        };
        let line = |path: &str, text: &str| {
            let skill = FrontMatter::read(text);
            skill
                .is_for_models()
                .then(|| format!("{path}: {:.DESCRIPTION_CHARS_MAX$}", skill.description()))
        };
        let inside = self.paths().filter(is_skill);
        let inside = inside.filter_map(|path| line(path, &self.source(path)?));
        let outside = self.rule_files().skills.iter();
        inside
            .chain(outside.filter_map(|skill| {
                line(
                    &skill.path,
                    self.source(&skill.path).as_deref().unwrap_or(&skill.head),
                )
            }))
            .collect()
    }
}

/// Without a byte-order mark and carriage returns.
fn plain(text: &str) -> String {
    text.trim_start_matches('\u{feff}').replace("\r\n", "\n")
}

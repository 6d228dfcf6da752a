//! Reads a path as people write it in `exclude`, the policy and the deny lists.
//!
//! All three lists close files. So where a spelling has several readings, such as `/app/keys` in a project at `/app`, the
//! entry covers them all. The result is a set of plain patterns for the matcher in `aiex_contract`.
//!
//! The Hex package reads deny lists in Elixir. `cli/elixir/test/path_spellings.json` holds both to the same answers.

mod choices;
mod origin;

pub use origin::PathOrigin;

use aiex_contract::{PathRule, Star};

/// A bare name in a rule does not reach into these folders: a rule about `test` or `config` would stop every build.
const NOT_AUTHORED: [&str; 7] = [
    "deps",
    "_build",
    "*/_build",
    "node_modules",
    "*/node_modules",
    ".git",
    ".elixir_ls",
];
const HOME_SPELLINGS: [&str; 3] = ["~", "$HOME", "${HOME}"];

/// The list that an entry stands in. Spellings mean the same in both, but the wildcards differ as they always have.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PathList {
    /// `*` stays within a name, and a final `/` matches only folders.
    Exclude,
    /// The policy, or a deny list. `*` also crosses `/`.
    Rule,
}

/// Why an entry probably does not do what its author meant.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum PathFlaw {
    #[error("it is empty, so it matches nothing")]
    Empty,
    #[error("a `[` or `{{` in it is not closed")]
    Unclosed,
    #[error(
        "its braces and `**/` give more than {} patterns",
        choices::PATTERNS_MAX
    )]
    TooManyChoices,
    #[error("`!` does not make an exception")]
    Negated,
    #[error(
        "it matches nothing, because variables, drive letters and other users' homes are not expanded; write the path from the project's root"
    )]
    NotExpanded,
    #[error("it matches nothing, because it lies outside of the project")]
    Outside,
}

/// One entry of a list, with all its readings.
#[derive(Debug, Clone)]
pub struct PathEntry {
    list: PathList,
    /// Patterns that start at the project's root.
    from_root: Vec<String>,
    /// Patterns for a bare name inside any folder.
    in_folders: Vec<String>,
    /// Patterns for places outside of the project, as `~/.ssh` or `etc/ssl`. A deny list guards folder grants with them.
    outside: Vec<String>,
    flaw: Option<PathFlaw>,
}

impl PathEntry {
    /// Reads an entry. Without an origin, as in the policy, only paths that are relative to the project can match.
    pub fn read(written: &str, list: PathList, origin: Option<&PathOrigin<'_>>) -> Self {
        let mut entry = Self {
            list,
            from_root: Vec::new(),
            in_folders: Vec::new(),
            outside: Vec::new(),
            flaw: None,
        };

        let trimmed = trim(written);
        let path = match list {
            PathList::Exclude => trimmed.trim_start_matches('!'),
            PathList::Rule => trimmed,
        };
        if path.is_empty() {
            entry.flaw = Some(PathFlaw::Empty);
            return entry;
        }

        // A backslash may be an escape or the separator of Windows, and a name may really end in a space.
        let mut spellings = vec![path.replace('\\', "/"), path.to_owned()];
        spellings.extend((written != trimmed).then(|| written.to_owned()));
        spellings.dedup();

        let mut is_inside = None;
        for spelling in &spellings {
            for choice in choices::of_braces(spelling) {
                entry.add_readings(&choice, origin);
            }
            // The first spelling is the likely one, so it decides about the warning.
            is_inside.get_or_insert(!entry.from_root.is_empty());
        }

        entry.flaw = flaw_of(trimmed).or((is_inside == Some(false)).then_some(PathFlaw::Outside));
        entry
    }

    /// Returns what deserves a warning. The entry still covers what its text can name.
    pub const fn flaw(&self) -> Option<PathFlaw> {
        self.flaw
    }

    /// True when the entry covers this path of the project. The path of a folder ends in `/`.
    pub fn covers(&self, path: &str) -> bool {
        let mut patterns = self.from_root.iter().chain(&self.in_folders);
        patterns.any(|pattern| self.list.star().covers(pattern, path))
    }

    /// Returns the patterns that start at the project's root, or nothing if the entry also matches inside any folder.
    pub fn anchored_patterns(&self) -> &[String] {
        if self.in_folders.is_empty() {
            &self.from_root
        } else {
            &[]
        }
    }

    fn add_readings(&mut self, spelling: &str, origin: Option<&PathOrigin<'_>>) {
        let is_bare_name = !spelling.trim_end_matches('/').contains('/');
        let below_home = below_home(spelling);
        let (levels_up, names) = normalise(spelling);
        let relative = names.join("/");

        let mut inside = Vec::new();
        if let Some(below) = below_home {
            let home = origin.and_then(|origin| origin.home);
            if let Some((origin, home)) = origin.zip(home) {
                inside = origin.patterns_below(home, below, self.list);
            }
            let (_, names) = normalise(below);
            let shown = format!("~/{}", names.join("/"));
            self.outside.extend(choices::of_depths(&shown, self.list));
        } else {
            if levels_up == 0 {
                let pattern = if names.is_empty() { "*" } else { &relative };
                inside = choices::of_depths(pattern, self.list);
            }
            if let Some(origin) = origin {
                inside.extend(origin.other_readings(spelling, is_bare_name, self.list));
            }
            if let Some(origin) = origin.filter(|_| inside.is_empty()) {
                let absolute = origin::joined(origin.directory, spelling);
                self.outside
                    .extend(choices::of_depths(&absolute[1..], self.list));
            }
        }

        let only_folders = self.list == PathList::Exclude && spelling.ends_with('/');
        let ending = if only_folders && !names.is_empty() {
            "/**"
        } else {
            ""
        };
        for pattern in inside {
            push_new(&mut self.from_root, pattern + ending);
        }

        // In a rule, a leading star already reaches every depth.
        let reaches_deeper = self.list == PathList::Rule && spelling.starts_with('*');
        if is_bare_name && !names.is_empty() && below_home.is_none() && !reaches_deeper {
            let pattern = format!("{}{relative}{ending}", self.list.any_folders());
            push_new(&mut self.in_folders, pattern);
        }
    }
}

impl PathList {
    const fn star(self) -> Star {
        match self {
            Self::Exclude => Star::WithinName,
            Self::Rule => Star::AnyText,
        }
    }

    /// The plain pattern for one or more folders.
    const fn any_folders(self) -> &'static str {
        match self {
            Self::Exclude => "**/",
            Self::Rule => "*/",
        }
    }
}

/// Turns entries into the rules that an executor enforces.
///
/// Only what a rule restricts is read widely. Its exceptions stay literal, so that no stored policy protects less.
pub(crate) fn path_rules(
    entries: &[PathEntry],
    except: &[String],
    explanation: String,
) -> Vec<PathRule> {
    let paths = entries
        .iter()
        .flat_map(|entry| entry.from_root.iter().chain(&entry.outside));
    let except = except
        .iter()
        .flat_map(|path| choices::of_depths(unanchored(path), PathList::Rule));
    let written = PathRule {
        paths: paths.cloned().collect(),
        except: except.collect(),
        explanation,
    };

    let in_folders = Vec::from_iter(entries.iter().flat_map(|entry| &entry.in_folders).cloned());
    if in_folders.is_empty() {
        return vec![written];
    }
    let mut deeper = PathRule {
        paths: in_folders,
        ..written.clone()
    };
    deeper.except.extend(NOT_AUTHORED.map(str::to_owned));
    vec![written, deeper]
}

/// Removes a leading `/` or `./`.
pub(crate) fn unanchored(path: &str) -> &str {
    path.strip_prefix('/')
        .or_else(|| path.strip_prefix("./"))
        .unwrap_or(path)
}

/// Removes the spaces and quotes that come with a pasted path.
pub(crate) fn trim(written: &str) -> &str {
    let text = written.trim();
    let unquoted = ['"', '\'']
        .into_iter()
        .find_map(|quote| text.strip_prefix(quote)?.strip_suffix(quote));
    unquoted.unwrap_or(text)
}

/// Returns how many levels a path first goes up, and its names without `.`, `..` and empty ones.
pub(crate) fn normalise(path: &str) -> (usize, Vec<&str>) {
    let (mut levels_up, mut names) = (0, Vec::new());
    for name in path.split('/') {
        match name {
            "" | "." => {}
            ".." if names.pop().is_none() => levels_up += 1,
            ".." => {}
            name => names.push(name),
        }
    }
    (levels_up, names)
}

fn below_home(path: &str) -> Option<&str> {
    let (first, below) = path.split_once('/').unwrap_or((path, ""));
    HOME_SPELLINGS.contains(&first).then_some(below)
}

fn flaw_of(trimmed: &str) -> Option<PathFlaw> {
    let path = trimmed.replace('\\', "/");
    let has_drive =
        matches!(path.as_bytes(), [letter, b':', b'/', ..] if letter.is_ascii_alphabetic());
    // Without a folder, `~*` or `$x` is just a file's name.
    let has_variable =
        path.starts_with(['$', '%', '~']) && path.contains('/') && below_home(&path).is_none();

    if choices::has_unclosed_bracket(trimmed) {
        Some(PathFlaw::Unclosed)
    } else if choices::are_too_many(trimmed) {
        Some(PathFlaw::TooManyChoices)
    } else if trimmed.starts_with('!') {
        Some(PathFlaw::Negated)
    } else {
        (has_drive || has_variable).then_some(PathFlaw::NotExpanded)
    }
}

fn push_new(patterns: &mut Vec<String>, pattern: String) {
    if !patterns.contains(&pattern) {
        patterns.push(pattern);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rule_spares_fetched_code_and_its_exceptions_start_at_the_root() {
        for (pattern, path, is_covered) in [
            ("test", "_build/test/a.beam", false),
            ("deps", "deps/plug/mix.exs", true),
            ("*.key", "public/a.key", false),
            ("*.key", "priv/public/a.key", true),
        ] {
            let entry = PathEntry::read(pattern, PathList::Rule, None);
            let rules = path_rules(&[entry], &["public".into()], String::new());
            let found = rules.iter().any(|rule| rule.covers(path));
            assert_eq!(found, is_covered, "{pattern} {path}");
        }
    }

    #[test]
    fn an_entry_with_endless_choices_is_named_and_not_expanded() {
        for written in [
            "{a,b}".repeat(40),
            "**/a/".repeat(40),
            "{".repeat(5_000) + &"}".repeat(5_000),
        ] {
            let entry = PathEntry::read(&written, PathList::Exclude, None);
            assert_eq!(entry.flaw(), Some(PathFlaw::TooManyChoices));
        }
    }
}

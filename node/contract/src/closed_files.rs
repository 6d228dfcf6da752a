//! The files that rules about reading keep out of a workspace, a search or a check. They are not absent, so whoever
//! answers without them says so.

use crate::restrictions::PathRule;
use serde::{Deserialize, Serialize};

/// Where a workspace keeps its [`ClosedFiles`], as JSON.
pub const CLOSED_FILES_PATH: &str = ".aiex/closed-files.json";

/// Paths that a remark names; the rest is counted.
const NAMED_MAX: usize = 5;
/// What tells a path from the name of a module or a function.
const FILE_ENDINGS: [&str; 6] = [".ex", ".exs", ".heex", ".eex", ".leex", ".md"];

/// What was left out; the default is nothing.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct ClosedFiles {
    /// Those that close at least one file.
    rules: Vec<PathRule>,
    named: Vec<String>,
    count: usize,
    /// Whether one of them is an Elixir source.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    has_sources: bool,
}

impl ClosedFiles {
    /// True when a rule that closed one of the files covers this path.
    pub fn covers(&self, path: &str) -> bool {
        self.rules.iter().any(|rule| rule.covers(path))
    }

    /// Finds the paths that one of the rules covers.
    pub fn among<'p>(paths: impl IntoIterator<Item = &'p str>, rules: &[PathRule]) -> Self {
        let mut closed = Self::default();
        for path in paths {
            let Some(rule) = rules.iter().find(|rule| rule.covers(path)) else {
                continue;
            };
            if !closed.rules.contains(rule) {
                closed.rules.push(rule.clone());
            }
            if closed.named.len() < NAMED_MAX {
                closed.named.push(path.to_owned());
            }
            closed.count += 1;
            closed.has_sources |= path.ends_with(".ex");
        }
        closed
    }

    /// True when nothing was left out.
    pub const fn is_empty(&self) -> bool {
        self.count == 0
    }

    /// False when none of the files is an Elixir source.
    pub const fn may_hold_modules(&self) -> bool {
        self.has_sources
    }

    /// Why a path is closed: `denied by the policy's rule "billing"`.
    pub fn explanation(&self, path: &str) -> Option<&str> {
        let rule = self.rules.iter().find(|rule| rule.covers(path))?;
        Some(&rule.explanation)
    }

    /// The refusal of a target that names a closed file, or a place in one: `lib/a.ex:12`.
    pub fn denial(&self, target: &str) -> Option<String> {
        let path = target.split(':').next()?.trim_start_matches("./");
        FILE_ENDINGS.iter().find(|end| path.ends_with(**end))?;
        Some(format!("reading `{path}` is {}", self.explanation(path)?))
    }

    /// One sentence that names files and rules; `None` when nothing was left out.
    pub fn remark(&self) -> Option<String> {
        if self.is_empty() {
            return None;
        }
        let rules = Vec::from_iter(self.rules.iter().map(|rule| rule.explanation.as_str()));
        let more = match self.count.saturating_sub(self.named.len()) {
            0 => String::new(),
            more => format!(" and {more} more"),
        };
        let (rules, named) = (rules.join(" or "), self.named.join(", "));
        Some(format!("Left out, as reading is {rules}: {named}{more}"))
    }

    /// An answer with the remark as its last paragraph.
    pub fn noted(&self, answer: String) -> String {
        match self.remark() {
            Some(remark) => format!("{}\n\n{remark}\n", answer.trim_end()),
            None => answer,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn rule(path: &str) -> PathRule {
        PathRule {
            paths: vec![path.to_owned()],
            except: vec!["mix.exs".to_owned()],
            explanation: format!("denied by {path}"),
        }
    }

    #[test]
    fn a_remark_names_the_first_files_and_only_rules_that_close_some() {
        let paths = ["mix.exs", "a/1", "a/2", "a/3", "a/4", "b/5", "b/6", "b/7"];
        let closed = ClosedFiles::among(paths, &["a", "b", "c"].map(rule));
        assert_eq!(
            closed.remark().unwrap(),
            "Left out, as reading is denied by a or denied by b: a/1, a/2, a/3, a/4, b/5 and 2 more"
        );
        assert_eq!(ClosedFiles::among(paths, &[rule("c")]).remark(), None);
    }

    #[test]
    fn only_a_path_is_denied_as_a_target() {
        let closed = ClosedFiles::among(["lib/a.ex"], &[rule("*")]);
        for (target, is_denied) in [
            ("./lib/a.ex:12:9", true),
            ("mix.exs", false),
            ("Shop.hello/0", false),
        ] {
            assert_eq!(closed.denial(target).is_some(), is_denied, "{target}");
        }
    }
}

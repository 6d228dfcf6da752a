//! How a question is put: subjects of commits and requests ask for a change, docs tell what a function does.

/// Words that such requests begin with. They say what is to be done to the code, not what it does.
const CHANGES: &[&str] = &[
    "add",
    "allow",
    "avoid",
    "change",
    "check",
    "clean",
    "convert",
    "correct",
    "create",
    "delete",
    "deprecate",
    "disable",
    "don",
    "drop",
    "emit",
    "enable",
    "ensure",
    "expose",
    "extract",
    "fix",
    "fixed",
    "fixes",
    "handle",
    "hide",
    "ignore",
    "implement",
    "improve",
    "include",
    "introduce",
    "keep",
    "let",
    "limit",
    "log",
    "make",
    "merge",
    "move",
    "normalize",
    "optimize",
    "pass",
    "prefer",
    "prevent",
    "raise",
    "reduce",
    "refactor",
    "remove",
    "rename",
    "replace",
    "require",
    "return",
    "rework",
    "rewrite",
    "send",
    "set",
    "show",
    "simplify",
    "skip",
    "sort",
    "split",
    "stop",
    "store",
    "support",
    "switch",
    "track",
    "unify",
    "update",
    "upgrade",
    "use",
    "validate",
    "wrap",
];

/// How a question is put; the forest is told the number.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum QueryKind {
    Words = 0,
    /// "Fix rounding of totals"
    Change = 1,
    /// "Rounds a total"
    Description = 2,
}

impl QueryKind {
    pub(super) fn of(text: &str) -> Self {
        let mut words = text.split(|c: char| !c.is_alphanumeric());
        let first = words.find(|word| !word.is_empty());
        let first = first.unwrap_or_default().to_lowercase();
        if CHANGES.binary_search(&first.as_str()).is_ok() {
            Self::Change
        } else if first.ends_with('s') {
            Self::Description
        } else {
            Self::Words
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::search_terms::terms;

    #[test]
    fn the_first_word_tells() {
        assert!(CHANGES.is_sorted());
        // the first term of such a question is left out: it must be this word and no other
        assert!(CHANGES.iter().all(|word| terms(word).len() == 1));
        for (text, manner) in [
            ("Fix rounding of totals", QueryKind::Change),
            ("`Rounds` a total", QueryKind::Description),
            ("rounding totals", QueryKind::Words),
            ("Do not round totals", QueryKind::Words),
            ("", QueryKind::Words),
        ] {
            assert_eq!(QueryKind::of(text), manner, "{text}");
        }
    }
}

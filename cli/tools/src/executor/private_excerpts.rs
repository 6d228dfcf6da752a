//! Takes excerpts of private files out of a command's output.
//!
//! Mix tasks may read private files, because the application needs them. But the compiler and the formatter quote the
//! lines that they complain about, and the output of a command goes to the model.

use std::cell::LazyCell;

use aiex_contract::Restrictions;
use aiex_project::WorkspacePath;

use super::Executor;

/// Shorter lines, such as `end`, are in every file and tell nothing.
const LETTERS_MIN: usize = 4;
const WITHHELD: &str = " [a line of a private file is not shown]";

impl Executor {
    /// Returns the output of a command without the lines that it quotes from private files.
    pub(super) fn without_private_excerpts(&self, output: &str) -> String {
        // Most outputs quote nothing, and then no file needs to be read.
        let sources = LazyCell::new(|| self.under(&Restrictions::default()).private_sources());

        withhold_excerpts(output, |letters| match &*sources {
            Some(sources) => sources.iter().any(|source| source.contains(letters)),
            // The project is too large to list, so any line may be from a denied file.
            None => !self.config.policy.deny_list.unreadable.is_empty(),
        })
    }

    /// Returns the letters and digits of each private text file, or `None` if the files could not all be listed.
    ///
    /// The ending of a name does not matter, because a plugin of the formatter may quote from any kind of file.
    fn private_sources(&self) -> Option<Vec<String>> {
        let policy = &self.config.policy;
        let is_private = |path: &WorkspacePath| {
            let lists = [&policy.deny_list, &policy.ask_list];
            let mut rules = lists.iter().flat_map(|list| &list.unreadable);
            rules.any(|rule| rule.covers(path.as_str())) || self.is_secret(path)
        };

        let mut files = self.files(true)?;
        files.retain(is_private);

        let texts = files
            .iter()
            .map(|path| self.workspace.project().text_or_empty(path.as_str()));
        Some(texts.map(|text| letters_and_digits(&text)).collect())
    }
}

/// Replaces the quoted part of each excerpt line for whose letters and digits `is_private` returns true.
fn withhold_excerpts(output: &str, is_private: impl Fn(&str) -> bool) -> String {
    let mut result = String::with_capacity(output.len());

    for line in output.split_inclusive('\n') {
        let private_margin = split_excerpt(line).and_then(|(margin, quoted)| {
            let letters = letters_and_digits(quoted);
            (letters.len() >= LETTERS_MIN && is_private(&letters)).then_some(margin)
        });

        match private_margin {
            Some(margin) => result.extend([margin, WITHHELD, "\n"]),
            None => result.push_str(line),
        }
    }

    result
}

/// Splits a line such as `12 │ code` of the compiler or `12 13 +|code` of the formatter after its bar.
fn split_excerpt(line: &str) -> Option<(&str, &str)> {
    let (numbers, quoted) = line.split_once(['|', '│'])?;
    let is_margin = numbers.contains(|character: char| character.is_ascii_digit())
        && numbers
            .chars()
            .all(|character| character.is_ascii_digit() || " +-".contains(character));

    is_margin.then(|| line.split_at(line.len() - quoted.len()))
}

/// The formatter changes spaces, line breaks, parentheses and quotes, so only the rest of a line can be compared.
fn letters_and_digits(text: &str) -> String {
    let characters = text.chars();
    characters
        .filter(|character| character.is_alphanumeric())
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quoted_lines_go_also_after_formatting_and_all_else_stays() {
        let private =
            letters_and_digits("config   :shop,  pin: 1234567, key: fetch \"plum\"\nend\n");
        let withhold = |line| withhold_excerpts(line, |letters| private.contains(letters));

        for quoted in [
            "  3 │ config   :shop,  pin: 1234567, key: fetch \"plum\"",
            "  3 | config   :shop,  pin: 1234567, ...",
            "3   -|config   :shop,  pin: 1234567, key: fetch \"plum\"",
            "  4 +|  pin: 1_234_567,",
            "  5 +|  key: fetch(\"plum\")",
        ] {
            assert!(withhold(quoted).trim_end().ends_with(WITHHELD), "{quoted}");
        }

        for other in [
            "  3 │ def rate, do: 19\n",
            "4 4  |end\n",
            "    │     ~~~\n",
            "config :shop\n",
        ] {
            assert_eq!(withhold(other), other);
        }
    }
}

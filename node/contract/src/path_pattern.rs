//! The one matcher for paths. It serves `exclude`, the policy and the deny lists.
//!
//! It takes patterns in their plain form: relative to the project, with `/` between names, and without `.`, `..` or
//! braces. `aiex_policy::PathEntry` turns what people write into that form.
//!
//! | in a pattern | matches |
//! |---|---|
//! | `**` | any text |
//! | `*` | what [`Star`] says |
//! | `?` | one character of a name |
//! | `[a-z]`, `[!a-z]` | one character of a name that is in the class, or is not |
//! | `\*` | the character after the backslash |
//!
//! Letters match in either case, because some file systems ignore it. A class and an escape also match their own text,
//! so a file such as `[id].heex` is covered by a pattern that is simply its path.

/// How far a single `*` reaches.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Star {
    /// It also crosses `/`, as in the policy and the deny lists.
    AnyText,
    /// It stays within one name, as in `exclude`.
    WithinName,
}

/// One step of a pattern.
#[derive(Debug, Clone, Copy)]
enum Token<'p> {
    Character(char),
    Escaped(char),
    AnyCharacter,
    /// What stands between the brackets.
    Class(&'p str),
    Star,
    DoubleStar,
}

/// True when the pattern of a [`crate::PathRule`] matches the path or a directory above it.
pub fn path_matches(pattern: &str, path: &str) -> bool {
    Star::AnyText.covers(pattern, path)
}

/// Replaces each wildcard and escape with `*`, for a program that reads patterns in its own way. The result covers at
/// least what the pattern covers.
pub fn with_stars_only(pattern: &str) -> String {
    let widened = tokens(pattern).map(|(token, _)| match token {
        Token::Character(character) if !"[\\".contains(character) => character,
        _ => '*',
    });
    widened.collect()
}

impl Star {
    /// True when the pattern matches the path or a directory above it.
    pub fn covers(self, pattern: &str, path: &str) -> bool {
        let ends = self.match_ends(pattern.trim_end_matches('/'), path);
        ends.into_iter()
            .any(|end| end == path.len() || path[end..].starts_with('/'))
    }

    /// True when the pattern matches the whole text.
    pub fn fits(self, pattern: &str, text: &str) -> bool {
        self.match_ends(pattern, text).contains(&text.len())
    }

    /// Returns the lengths of all beginnings of `text` that the pattern matches, in rising order.
    ///
    /// Following all of them at once needs no backtracking, so a pattern with many stars stays quick.
    fn match_ends(self, pattern: &str, text: &str) -> Vec<usize> {
        let mut ends = vec![0];

        for (token, written) in tokens(pattern) {
            match token {
                Token::DoubleStar => ends = Self::AnyText.ends_after_star(&ends, text),
                Token::Star => ends = self.ends_after_star(&ends, text),
                Token::Character(_) | Token::AnyCharacter => advance(&mut ends, token, text),
                Token::Escaped(_) | Token::Class(_) => {
                    let mut as_text = ends.clone();
                    for character in written.chars() {
                        advance(&mut as_text, Token::Character(character), text);
                    }

                    advance(&mut ends, token, text);
                    ends.extend(as_text);
                    ends.sort_unstable();
                    ends.dedup();
                }
            }
            if ends.is_empty() {
                break;
            }
        }
        ends
    }

    fn ends_after_star(self, starts: &[usize], text: &str) -> Vec<usize> {
        let mut ends = Vec::new();

        for &start in starts {
            // The star from an earlier start has already passed this place.
            if ends.last().is_some_and(|&last| last >= start) {
                continue;
            }
            let limit = match self {
                Self::AnyText => None,
                Self::WithinName => text[start..].find('/').map(|slash| start + slash),
            };
            let reached = start..=limit.unwrap_or(text.len());
            ends.extend(reached.filter(|&end| text.is_char_boundary(end)));
        }
        ends
    }
}

/// Moves each end over one character that the token accepts, and drops the ends where there is none.
fn advance(ends: &mut Vec<usize>, token: Token<'_>, text: &str) {
    ends.retain_mut(|end| {
        let Some(found) = text[*end..].chars().next() else {
            return false;
        };
        *end += found.len_utf8();

        match token {
            Token::Character(wanted) | Token::Escaped(wanted) => is_same_letter(wanted, found),
            Token::Class(class) => found != '/' && class_accepts(class, found),
            Token::AnyCharacter | Token::Star | Token::DoubleStar => found != '/',
        }
    });
}

fn is_same_letter(one: char, other: char) -> bool {
    if one.is_ascii() && other.is_ascii() {
        one.eq_ignore_ascii_case(&other)
    } else {
        one.to_lowercase().eq(other.to_lowercase())
    }
}

fn class_accepts(class: &str, found: char) -> bool {
    // Ignoring the case in a negated class would make it cover less.
    if let Some(members) = class.strip_prefix(['!', '^']) {
        return !is_member(members, found);
    }
    let mut cases = found.to_lowercase().chain(found.to_uppercase());
    is_member(class, found) || cases.any(|case| is_member(class, case))
}

fn is_member(members: &str, found: char) -> bool {
    let members = Vec::from_iter(members.chars());
    let mut rest = &members[..];

    while let [first, others @ ..] = rest {
        let (last, later) = match others {
            ['-', last, later @ ..] => (last, later),
            _ => (first, others),
        };
        if (*first..=*last).contains(&found) {
            return true;
        }
        rest = later;
    }
    false
}

/// Splits a pattern into its tokens, each with its text.
fn tokens(mut pattern: &str) -> impl Iterator<Item = (Token<'_>, &str)> {
    std::iter::from_fn(move || {
        let mut characters = pattern.chars();
        let (token, length) = match (characters.next()?, characters.next()) {
            ('*', Some('*')) => (Token::DoubleStar, 2),
            ('*', _) => (Token::Star, 1),
            ('?', _) => (Token::AnyCharacter, 1),
            ('\\', Some(escaped)) => (Token::Escaped(escaped), 1 + escaped.len_utf8()),
            ('[', _) if let Some(class) = class_at_start(pattern) => {
                (Token::Class(class), class.len() + 2)
            }
            (character, _) => (Token::Character(character), character.len_utf8()),
        };

        let (written, rest) = pattern.split_at(length);
        pattern = rest;
        Some((token, written))
    })
}

/// Returns what stands between the `[` at the start of the text and its `]`, or `None` if the class is not closed.
pub fn class_at_start(text: &str) -> Option<&str> {
    let inside = text.strip_prefix('[')?;
    let members = inside.strip_prefix(['!', '^']).unwrap_or(inside);

    // A `]` in the first place is a member, as in a shell.
    let (end, _) = members
        .match_indices(']')
        .find(|(position, _)| *position > 0)?;
    Some(&inside[..inside.len() - members.len() + end])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pattern_covers_whole_names_and_what_is_below_them() {
        for (pattern, path, is_covered) in [
            ("config", "config/prod.exs", true),
            ("config/", "Config/prod.exs", true),
            ("config", "configuration.md", false),
            ("schlüssel", "SCHLÜSSEL/a", true),
            ("*.pem", "priv/cert/a.pem", true),
            ("ab*ba", "aba", false),
            ("*/migrations", "priv/repo/migrations/1.exs", true),
            ("key?.pem", "keyß.pem", true),
            ("a?b", "a/b", false),
            ("[a-c]1", "B1", true),
            ("[!a-c]1", "b1", false),
            ("[!A-Z]1", "b1", true),
            ("[]-]", "-", true),
            ("[id].heex", "[id].heex", true),
            ("a[", "a[", true),
            (r"a\*", "a*", true),
            (r"a\*", "ab", false),
            (r"a\b", r"a\b", true),
        ] {
            assert_eq!(path_matches(pattern, path), is_covered, "{pattern} {path}");
            assert!(!is_covered || path_matches(&with_stars_only(pattern), path));
        }
    }

    #[test]
    fn only_a_double_star_always_crosses_folders() {
        assert!(!Star::WithinName.covers("lib/*.ex", "lib/a/b.ex"));
        assert!(Star::WithinName.covers("lib/*", "lib/a/b.ex"));
        assert!(Star::WithinName.covers("lib/**.ex", "lib/a/b.ex"));
        assert!(Star::WithinName.covers("**/b*.ex", "b/a/bc.ex"));
    }

    #[test]
    fn many_stars_need_no_backtracking() {
        let pattern = "*a".repeat(200) + "b";
        assert!(!path_matches(&pattern, &"a".repeat(1_000)));
    }
}

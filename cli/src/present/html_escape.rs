//! Text for pages: what comes from the code can never become markup.

use std::borrow::Cow;

/// Makes a text safe between tags and in quoted attributes. Control characters, which no page may have, are left out.
pub(crate) fn escape(text: &str) -> Cow<'_, str> {
    let is_control = |c: char| c.is_control() && c != '\n' && c != '\t';
    let is_special = |c: char| matches!(c, '<' | '>' | '&' | '"' | '\'') || is_control(c);
    if !text.contains(is_special) {
        return Cow::Borrowed(text);
    }
    let mut safe = String::with_capacity(text.len() + 16);
    for c in text.chars() {
        match c {
            '<' => safe.push_str("&lt;"),
            '>' => safe.push_str("&gt;"),
            '&' => safe.push_str("&amp;"),
            '"' => safe.push_str("&quot;"),
            '\'' => safe.push_str("&#39;"),
            c if is_control(c) => {}
            c => safe.push(c),
        }
    }
    Cow::Owned(safe)
}

/// Escapes a sentence; what it has between backticks becomes code.
pub(crate) fn prose(text: &str) -> String {
    let safe = escape(text);
    if safe.matches('`').count() % 2 == 1 {
        return safe.into_owned();
    }
    let parts = safe
        .split('`')
        .enumerate()
        .map(|(number, part)| match number % 2 {
            0 => part.to_owned(),
            _ => format!("<code>{part}</code>"),
        });
    parts.collect()
}

/// A number as people read it: `12,345`.
pub(crate) fn number(value: u64) -> String {
    let digits = value.to_string();
    let mut text = String::new();
    for (at, digit) in digits.chars().enumerate() {
        if at > 0 && (digits.len() - at).is_multiple_of(3) {
            text.push(',');
        }
        text.push(digit);
    }
    text
}

/// `1 module`, `2 modules`.
pub(crate) fn count(value: usize, noun: &str) -> String {
    let ending = if value == 1 { "" } else { "s" };
    format!("{} {noun}{ending}", number(value as u64))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn code_cannot_become_markup() {
        assert_eq!(
            escape("<a href=\"x\">&'\u{1b}\0\n</a>"),
            "&lt;a href=&quot;x&quot;&gt;&amp;&#39;\n&lt;/a&gt;"
        );
        assert!(matches!(escape("Shop.Cart é"), Cow::Borrowed(_)));
    }

    #[test]
    fn code_in_sentences_looks_like_code() {
        assert_eq!(
            prose("use `a -> b`, not `c`"),
            "use <code>a -&gt; b</code>, not <code>c</code>"
        );
        assert_eq!(prose("one ` alone"), "one ` alone");
    }

    #[test]
    fn numbers_are_for_people() {
        assert_eq!(
            [0, 999, 1_000, 1_234_567].map(number),
            ["0", "999", "1,000", "1,234,567"]
        );
        assert_eq!(count(1, "module"), "1 module");
        assert_eq!(count(0, "module"), "0 modules");
    }
}

//! Cuts the text behind a name into the parts that Elixir, shell, YAML and their like have in common.
//!
//! It keeps no state, because a name may stand inside a string or a comment, at any depth of JSON quoting.

use crate::values::is_key_byte;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Lexeme<'a> {
    Space,
    /// With the line number that a file listing puts behind it.
    LineBreak,
    /// The content of quotes or of a sigil, if it has no spaces.
    Quoted(&'a str),
    /// The numbers of a binary that is long enough for a key.
    Bytes(&'a str),
    Word(&'a str),
    Sign(char),
}

const BINARY_BYTES_MIN: usize = 16;

/// Returns the first lexeme and its length.
pub(crate) fn first(text: &str) -> Option<(Lexeme<'_>, usize)> {
    let escapes = span(text, |byte| byte == b'\\');
    let rest = &text[escapes..];
    let sign = rest.chars().next()?;
    let as_sign = (Lexeme::Sign(sign), sign.len_utf8());
    let (lexeme, length) = match sign {
        'n' if escapes > 0 => (Lexeme::LineBreak, 1 + line_number(&rest[1..])),
        'r' | 't' | '\n' if escapes > 0 => (Lexeme::Space, 1),
        '\n' => (Lexeme::LineBreak, 1 + line_number(&rest[1..])),
        ' ' | '\t' | '\r' => (Lexeme::Space, 1 + span(&rest[1..], |byte| byte == b' ')),
        '"' | '\'' | '`' => quoted(rest, 1, sign).unwrap_or(as_sign),
        '~' => sigil(rest).unwrap_or(as_sign),
        '<' => binary(rest).unwrap_or(as_sign),
        _ => match word(rest) {
            "" | "-" => as_sign,
            word => (Lexeme::Word(word), word.len()),
        },
    };
    Some((lexeme, escapes + length))
}

/// The start of `text` in the alphabet of keys, with the padding of base64.
pub(crate) fn word(text: &str) -> &str {
    let length = span(text, is_key_byte);
    if length == 0 {
        return "";
    }
    let padded = length + span(&text[length..], |byte| byte == b'=');
    let is_assignment = text[padded..].bytes().next().is_some_and(is_key_byte);
    &text[..if is_assignment { length } else { padded }]
}

/// A value without quotes. It may hold signs, and ends before the next field of a query or connection string.
pub(crate) fn unquoted(text: &str) -> &str {
    let is_field = |rest: &str| {
        let name = span(rest, |byte| {
            byte.is_ascii_alphabetic() || b"_-".contains(&byte)
        });
        name > 0 && rest[name..].starts_with('=')
    };
    let end = text.bytes().enumerate().position(|(at, byte)| match byte {
        b'"' | b'\'' | b'`' | b'\\' => true,
        b'&' | b';' | b',' => is_field(&text[at + 1..]),
        b'<' => text[at..].starts_with("</"),
        _ => byte <= b' ',
    });
    &text[..end.unwrap_or(text.len())]
}

/// How many bytes at the start pass `test`.
pub(crate) fn span(text: &str, test: impl Fn(u8) -> bool) -> usize {
    text.bytes().take_while(|byte| test(*byte)).count()
}

fn quoted(text: &str, start: usize, closer: char) -> Option<(Lexeme<'_>, usize)> {
    let opener = text.as_bytes()[start - 1];
    // stopping at the next opener keeps a row of unclosed sigils linear
    let end = start
        + span(&text[start..], |byte| {
            byte > b' ' && byte != opener && char::from(byte) != closer
        });
    let content = text[start..end]
        .trim_end_matches("\\n")
        .trim_end_matches('\\');
    let is_literal = text[end..].starts_with(closer) && !content.contains("\\n");
    is_literal.then_some((Lexeme::Quoted(content), end + 1))
}

fn sigil(text: &str) -> Option<(Lexeme<'_>, usize)> {
    let closer = match text[1..]
        .strip_prefix(['s', 'S', 'c', 'C', 'w'])?
        .chars()
        .next()?
    {
        '(' => ')',
        '[' => ']',
        '{' => '}',
        same @ ('|' | '/') => same,
        '"' | '\'' | '\\' => return Some((Lexeme::Space, 2)),
        _ => return None,
    };
    quoted(text, 3, closer)
}

fn binary(text: &str) -> Option<(Lexeme<'_>, usize)> {
    let inside = text.strip_prefix("<<")?;
    let length = span(inside, |byte| {
        byte.is_ascii_hexdigit() || b"x, \r\n".contains(&byte)
    });
    let numbers = &inside[..length];
    (numbers.split(',').count() >= BINARY_BYTES_MIN).then_some((Lexeme::Bytes(numbers), length + 2))
}

fn line_number(line: &str) -> usize {
    let length = span(line, |byte| byte == b' ' || byte.is_ascii_digit());
    let is_numbered = line[length..].starts_with('\t') || line[length..].starts_with("\\t");
    if is_numbered { length } else { 0 }
}

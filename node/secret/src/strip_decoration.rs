//! What stands around a secret and does not belong to it.

/// What opens a quotation, and what closes it.
const QUOTES: [(char, char); 7] = [
    ('"', '"'),
    ('\'', '\''),
    ('`', '`'),
    ('“', '”'),
    ('‘', '’'),
    ('„', '“'),
    ('«', '»'),
];
/// Words before an assignment, in shells and Dockerfiles.
const ASSIGNING: [&str; 4] = ["export ", "set ", "ENV ", "$env:"];
/// Names of headers that carry a key.
const HEADERS: [&str; 3] = ["authorization", "x-api-key", "api-key"];

/// A key or a token without its wrapping; it has no white space itself.
pub(crate) fn unwrap_key(text: &str) -> &str {
    peel(text, |text| {
        unquoted(text)
            .or_else(|| assigned(text))
            .or_else(|| header(text))
            .or_else(|| behind_word(text, "bearer"))
    })
}

/// Cuts white space, and characters that nobody sees: byte order marks, zero width spaces, the zero behind a C string.
pub(crate) fn trim(text: &str) -> &str {
    let is_unseen = |c: char| {
        c.is_whitespace() || matches!(c, '\0' | '\u{feff}' | '\u{200b}'..='\u{200f}' | '\u{2060}')
    };
    text.trim_matches(is_unseen)
}

/// The name of a constant or an environment variable: `OPENAI_API_KEY`.
pub(crate) fn is_constant_name(name: &str) -> bool {
    let starts_well = name.starts_with(|c: char| c.is_ascii_uppercase() || c == '_');
    let is_part = |c: char| c.is_ascii_uppercase() || c.is_ascii_digit() || c == '_';
    starts_well && name.chars().all(is_part)
}

/// Takes off one wrapping after the other. Each makes the text shorter, so it ends.
fn peel<'a>(text: &'a str, outer: impl Fn(&'a str) -> Option<&'a str>) -> &'a str {
    let mut inner = trim(text);
    while let Some(less) = outer(inner) {
        inner = trim(less);
    }
    inner
}

/// The text inside of quotes that begin and end it and are nowhere else.
fn unquoted(text: &str) -> Option<&str> {
    QUOTES.iter().find_map(|(open, close)| {
        let inner = text.strip_prefix(*open)?.strip_suffix(*close)?;
        (!inner.contains([*open, *close])).then_some(inner)
    })
}

/// The value of `NAME=value`, also behind `export` and with spaces around the sign.
fn assigned(text: &str) -> Option<&str> {
    let told = ASSIGNING.iter().find_map(|word| text.strip_prefix(word));
    let (name, value) = told.unwrap_or(text).split_once('=')?;
    let (name, value) = (name.trim(), value.trim());
    let is_name = match told {
        Some(_) => name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_'),
        None => is_constant_name(name) || is_setting_name(name),
    };
    // Encoded bytes end with such signs, too.
    let is_padding = !value.is_empty() && value.bytes().all(|byte| byte == b'=');
    let is_ending = value.is_empty() && told.is_none() && !name.contains('_');
    (is_name && !is_padding && !is_ending).then_some(value)
}

/// `api_key`, `openai_api_key`: lower case, of several words.
fn is_setting_name(name: &str) -> bool {
    let is_part = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '_';
    let last = name.rsplit_once('_').map(|(_, last)| last);
    matches!(last, Some("key" | "token" | "secret")) && name.chars().all(is_part)
}

/// The value of a header, or of a line of YAML: behind a colon and a space.
fn header(text: &str) -> Option<&str> {
    let (name, value) = text.split_once(": ")?;
    let name = unquoted(name).unwrap_or(name);
    let is_header = HEADERS.iter().any(|known| name.eq_ignore_ascii_case(known));
    (is_header || is_constant_name(name) || is_setting_name(name)).then_some(value)
}

fn behind_word<'a>(text: &'a str, word: &str) -> Option<&'a str> {
    let (first, rest) = text.split_once(char::is_whitespace)?;
    first.eq_ignore_ascii_case(word).then_some(rest)
}

//! Secrets as people save them: the secret itself out of what a file, a variable or a pipe holds.
//!
//! Editors add marks and line ends, `.env` files a name and quotes, tools that copy headers a `Bearer`. All of that is taken
//! off where it cannot be part of the secret. Pure: who reads the file says which one it was. Nothing here repeats a secret.

mod decoding;
mod strip_decoration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use thiserror::Error;

/// Why a text holds no secret, in words safe to show.
#[derive(Clone, Copy, Debug, Error, PartialEq, Eq)]
pub enum Flaw {
    /// Nothing is left without white space, marks and quotes.
    #[error("it is empty")]
    Empty,
    /// Neither UTF-8 nor UTF-16.
    #[error("it is not text; save it as UTF-8")]
    NotText,
    /// A key or a token is one line.
    #[error("it has {lines} lines; a key is one line, without comments")]
    Lines {
        /// Lines that are not blank.
        lines: usize,
    },
    /// A variable that nobody replaced by its value.
    #[error("it is the name of a variable, not its value")]
    Unexpanded,
    /// JSON, PEM and the like.
    #[error("expected a bare key, found JSON or PEM")]
    Document,
    /// White space, or what no header may have.
    #[error("it has white space or characters not valid in a key")]
    Characters,
}

/// Returns a key or a token, which goes into a header: printable ASCII without white space.
///
/// ```
/// for saved in ["sk-1\r\n", "\u{feff}sk-1", "export OPENAI_API_KEY=\"sk-1\"", "Bearer sk-1"] {
///     assert_eq!(aiex_secret::key(saved.as_bytes()).as_deref(), Ok("sk-1"));
/// }
/// ```
///
/// # Errors
/// A [`Flaw`] when there is none.
pub fn key(saved: &[u8]) -> Result<String, Flaw> {
    let text = decoding::text(saved)?;
    let lines = text
        .lines()
        .filter(|line| !strip_decoration::trim(line).is_empty());
    let lines = lines.count();
    let inner = strip_decoration::unwrap_key(&text);
    match inner {
        "" => Err(Flaw::Empty),
        _ if is_document(inner) => Err(Flaw::Document),
        _ if lines > 1 => Err(Flaw::Lines { lines }),
        _ if is_unexpanded(inner) => Err(Flaw::Unexpanded),
        _ if !inner.bytes().all(|byte| byte.is_ascii_graphic()) => Err(Flaw::Characters),
        _ => Ok(inner.to_owned()),
    }
}

/// Returns a secret that people may choose freely: any text, also of several words or lines.
///
/// Quotes or a mark around it are a part of it. Many hold the same one, and who reads it otherwise is a stranger to them.
///
/// # Errors
/// [`Flaw::Empty`] and [`Flaw::NotText`].
pub fn phrase(saved: &[u8]) -> Result<String, Flaw> {
    let text = match std::str::from_utf8(saved) {
        Ok(text) => text.trim().to_owned(),
        Err(_) => strip_decoration::trim(&decoding::text(saved)?).to_owned(),
    };
    match text.is_empty() {
        true => Err(Flaw::Empty),
        false => Ok(text),
    }
}

fn is_document(text: &str) -> bool {
    let is_json = text.starts_with('{') && text.ends_with('}');
    is_json || text.starts_with("-----BEGIN ") || text.starts_with("<?xml")
}

/// `$NAME`, `${NAME}` and `%NAME%`.
fn is_unexpanded(text: &str) -> bool {
    let shell = text.strip_prefix('$');
    let braced = shell.and_then(|rest| rest.strip_prefix('{')?.strip_suffix('}'));
    let windows = text
        .strip_prefix('%')
        .and_then(|rest| rest.strip_suffix('%'));
    let name = braced.or(shell).or(windows);
    name.is_some_and(|name| name.contains('_') && strip_decoration::is_constant_name(name))
}

/// Returns the text of a whole file, without a byte order mark and with plain line ends.
///
/// # Errors
/// [`Flaw::NotText`].
pub fn document(saved: &[u8]) -> Result<String, Flaw> {
    Ok(decoding::text(saved)?
        .trim_start_matches('\u{feff}')
        .replace("\r\n", "\n"))
}

/// Returns a key of 32 bytes: as they are, behind a line end, in hexadecimal or in base64.
pub fn binary_key(saved: &[u8]) -> Option<[u8; 32]> {
    let (bytes, line_end) = saved.split_at_checked(32)?;
    if matches!(line_end, b"" | b"\n" | b"\r\n") {
        return bytes.try_into().ok();
    }
    let text = key(saved).ok()?;
    let pair = |at: usize| u8::from_str_radix(text.get(at..at + 2)?, 16).ok();
    let hexadecimal: Option<Vec<u8>> = (0..text.len()).step_by(2).map(pair).collect();
    let is_whole = |bytes: &Vec<u8>| bytes.len() == 32;
    let decoded = hexadecimal.filter(is_whole);
    let decoded = decoded.or_else(|| STANDARD.decode(text).ok())?;
    decoded.try_into().ok()
}

#[cfg(test)]
mod tests;

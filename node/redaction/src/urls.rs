//! Finds credentials in front of the host of a URL.

use crate::values::{PASSWORD_BYTES_MIN, is_key, is_password, is_random, is_template};
use memchr::memmem;

/// Parts of the passwords of examples and of development databases.
const STOCK_WORDS: [&str; 8] = [
    "pass", "secret", "token", "key", "postgres", "change", "example", "redacted",
];

/// Shows `keep` each password, and each key that stands in place of a user, as in a Sentry DSN.
pub(crate) fn find(text: &str, keep: &mut dyn FnMut(&str)) {
    let mut schemes = memmem::find_iter(text.as_bytes(), "://").peekable();
    while let Some(at) = schemes.next() {
        let rest = &text[at + "://".len()..schemes.peek().copied().unwrap_or(text.len())];
        let end = rest.find([' ', '\t', '\r', '\n', '"', '\\', '`']);
        let Some((user, password, location)) = split(&rest[..end.unwrap_or(rest.len())]) else {
            continue;
        };
        if is_password(password) || is_private_word(password, user, location) {
            keep(password);
        }
        if is_key(user) {
            keep(user);
        }
    }
}

/// User, password and the rest. People do not escape passwords, so one may hold `/` or `@`.
fn split(url: &str) -> Option<(&str, &str, &str)> {
    let host_end = |from: usize| {
        url[from..]
            .find(['/', '\''])
            .map_or(url.len(), |it| from + it)
    };
    let mut at = url[..host_end(url.find('@')?)].rfind('@')?;
    // in `user:p@zk39/xQ@db`, what is no domain name and has no port is more of the password
    while let Some((next, _)) = url[at + 1..].split_once('@')
        && url[..at].contains(':')
        && !is_host(&url[at + 1..host_end(at)])
        && !next.contains(['\'', ',', '?'])
    {
        at += next.len() + 1;
    }
    let (credentials, location) = url.split_at(at);
    let (user, password) = credentials.split_once(':').unwrap_or((credentials, ""));
    let is_port = password
        .split_once(['/', '?', '\'', ','])
        .is_some_and(|(port, _)| port.len() > 1 && port.parse::<u16>().is_ok());
    (!is_port && !user.contains(['/', '?', '['])).then_some((user, password, location))
}

fn is_host(text: &str) -> bool {
    let is_plain = text
        .bytes()
        .all(|it| it.is_ascii_alphanumeric() || b".:-".contains(&it));
    let has_ending = text
        .rsplit_once(['.', ':'])
        .is_some_and(|it| !it.1.contains(char::is_uppercase));
    text == "localhost" || is_plain && has_ending
}

/// Here even a word is a password, unless it is a stock word or also names the user or the database.
fn is_private_word(password: &str, user: &str, location: &str) -> bool {
    let has = |word: &&str| {
        password
            .as_bytes()
            .windows(word.len())
            .any(|it| it.eq_ignore_ascii_case(word.as_bytes()))
    };
    let is_mask = password.bytes().all(|byte| b"*xX.".contains(&byte));
    (password.len() >= PASSWORD_BYTES_MIN || is_random(password))
        && !is_mask
        && !is_template(password)
        && !STOCK_WORDS.iter().any(has)
        && !user.contains(password)
        && !location.contains(password)
}

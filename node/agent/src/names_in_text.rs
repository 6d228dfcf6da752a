//! Finds the names of files and functions in a text, in any language.

const EXTENSIONS: [&str; 12] = [
    "ex", "exs", "heex", "eex", "leex", "md", "json", "yml", "yaml", "toml", "css", "js",
];

/// Whether a text has a name as a whole, not as a part of a longer one.
pub(crate) fn mentions(text: &str, name: &str) -> bool {
    let continues = |c: char| c.is_alphanumeric() || "_?!".contains(c);
    !name.is_empty()
        && text.match_indices(name).any(|(at, _)| {
            !text[..at].ends_with(continues) && !text[at + name.len()..].starts_with(continues)
        })
}

pub(crate) fn is_file(path: &str) -> bool {
    let name = path.rsplit('/').next().unwrap_or_default();
    let is_letter = |letter: char| letter.is_alphanumeric() || "_-./".contains(letter);
    path.chars().all(is_letter)
        && name
            .rsplit_once('.')
            .is_some_and(|(stem, extension)| !stem.is_empty() && EXTENSIONS.contains(&extension))
}

/// The words of a text that look like `total/1` or `Shop.Cart.total/1`.
pub(crate) fn functions_in(text: &str) -> impl Iterator<Item = &str> {
    text.split_whitespace().map(plain).filter(|word| {
        word.starts_with(char::is_alphabetic)
            && word
                .split_once('/')
                .is_some_and(|(_, arity)| arity.parse::<u8>().is_ok())
    })
}

pub(crate) fn plain(word: &str) -> &str {
    word.trim_matches(|it: char| !it.is_alphanumeric())
}

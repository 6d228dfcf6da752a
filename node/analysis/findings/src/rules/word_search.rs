//! Names as whole words of a text.

/// The places where a name stands as a whole word.
pub(super) fn places<'s>(text: &'s str, name: &'s str) -> impl Iterator<Item = usize> + 's {
    let is_word = |c: Option<char>| c.is_some_and(|c| c.is_alphanumeric() || c == '_');
    text.match_indices(name).filter_map(move |(at, name)| {
        let before = text[..at].chars().next_back();
        let after = text[at + name.len()..].chars().next();
        (!is_word(before) && !is_word(after)).then_some(at)
    })
}

/// Whether a name stands in a text as a whole word.
pub(super) fn stands_in(text: &str, name: &str) -> bool {
    places(text, name).next().is_some()
}

//! What a request names with `@`.

/// Later mentions of one request are ignored.
pub const MENTIONS_MAX: usize = 256;

/// The words after `@`, without punctuation or a line number. `\ ` stands for a space. Each is given once, and one more than
/// [`MENTIONS_MAX`] shows that there are too many.
pub fn mentioned(request: &str) -> Vec<String> {
    let escaped = request.replace("\\ ", "\0");
    let names = escaped.split_whitespace().filter_map(|word| {
        let name = word
            .trim_start_matches(['(', '`', '"', '\''])
            .strip_prefix('@')?;
        let name = name.split(':').next()?.trim_start_matches("./");
        let name = name.trim_end_matches(['.', ',', ';', '?', '!', ')', '`', '"', '\'']);
        (!name.is_empty()).then(|| name.replace('\0', " "))
    });
    let mut seen = std::collections::BTreeSet::new();
    names
        .filter(|it| seen.insert(it.clone()))
        .take(MENTIONS_MAX + 1)
        .collect()
}

#[cfg(test)]
mod tests {
    #[test]
    fn punctuation_and_addresses_are_left_out() {
        assert_eq!(
            super::mentioned("see @docs/a\\ b.md, (@./.iex.exs:3) a@b.test @ @Dockerfile?"),
            ["docs/a b.md", ".iex.exs", "Dockerfile"]
        );
    }

    #[test]
    fn pasted_attributes_do_not_use_up_the_limit() {
        assert_eq!(
            super::mentioned(&("@doc ".repeat(300) + "@a.ex")),
            ["doc", "a.ex"]
        );
        let many = String::from_iter((0..300).map(|it| format!("@{it}.ex ")));
        assert!(super::mentioned(&many).len() > super::MENTIONS_MAX);
    }
}

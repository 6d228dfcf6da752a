//! What a request names with `@`.

/// Later mentions of one request are ignored.
const MENTIONS_MAX: usize = 256;

/// The words after `@`, without punctuation or a line number. `\ ` stands for a space.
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
    names.take(MENTIONS_MAX).collect()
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
}

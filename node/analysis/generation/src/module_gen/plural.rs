//! Names of tables: the last word of a schema's name in plural, as people write it.

/// What no rule makes.
const IRREGULAR: [(&str, &str); 10] = [
    ("child", "children"),
    ("criterion", "criteria"),
    ("foot", "feet"),
    ("leaf", "leaves"),
    ("man", "men"),
    ("person", "people"),
    ("quiz", "quizzes"),
    ("shelf", "shelves"),
    ("tooth", "teeth"),
    ("woman", "women"),
];
/// Words without a plural of their own.
const UNCOUNTED: [&str; 9] = [
    "data",
    "equipment",
    "feedback",
    "information",
    "media",
    "metadata",
    "money",
    "news",
    "series",
];

/// Gives the plural of an underscored name: `order_item` → `order_items`. A plural stays as it is.
pub(super) fn plural(name: &str) -> String {
    let (before, word) = name
        .rsplit_once('_')
        .map_or(("", name), |(before, word)| (&name[..=before.len()], word));
    format!("{before}{}", of_word(word))
}

fn of_word(word: &str) -> String {
    if UNCOUNTED.contains(&word) {
        return word.to_owned();
    }
    if let Some((_, plural)) = IRREGULAR.iter().find(|(singular, _)| *singular == word) {
        return (*plural).to_owned();
    }
    let ends = |endings: &[&str]| endings.iter().any(|ending| word.ends_with(ending));
    if let Some(stem) = word.strip_suffix("is") {
        return format!("{stem}es");
    }
    if ends(&["ss", "us", "as", "x", "z", "ch", "sh"]) {
        return format!("{word}es");
    }
    if ends(&["s"]) {
        return word.to_owned();
    }
    match word.strip_suffix('y') {
        Some(stem) if !stem.ends_with(['a', 'e', 'i', 'o', 'u']) => format!("{stem}ies"),
        _ => format!("{word}s"),
    }
}

#[cfg(test)]
mod tests {
    use super::plural;

    #[test]
    fn the_last_word_becomes_plural() {
        for (name, expected) in [
            ("order", "orders"),
            ("order_item", "order_items"),
            ("category", "categories"),
            ("survey", "surveys"),
            ("address", "addresses"),
            ("status", "statuses"),
            ("alias", "aliases"),
            ("analysis", "analyses"),
            ("tax", "taxes"),
            ("batch", "batches"),
            ("contact_person", "contact_people"),
            ("house", "houses"),
            ("orders", "orders"),
            ("metadata", "metadata"),
        ] {
            assert_eq!(plural(name), expected);
        }
    }
}

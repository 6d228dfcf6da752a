//! Names of functions and variables, by the rules of Elixir: letters of every script, composed, and no mixture of scripts.

use icu_normalizer::ComposingNormalizerBorrowed;
use icu_properties::props::{GeneralCategory, IdContinue, IdStart, Script};
use icu_properties::{CodePointMapData, CodePointSetData};

/// Scripts that one word may mix, as Japanese, Chinese and Korean do.
const TOGETHER: [&[Script]; 3] = [
    &[
        Script::Latin,
        Script::Han,
        Script::Hiragana,
        Script::Katakana,
    ],
    &[Script::Latin, Script::Han, Script::Bopomofo],
    &[Script::Latin, Script::Han, Script::Hangul],
];

/// Says why Elixir takes a name neither for a function nor for a variable; `None` when it does.
pub fn unfit(name: &str) -> Option<&'static str> {
    let stem = name.strip_suffix(['?', '!']).unwrap_or(name);
    if !stem.starts_with(begins) {
        return Some("it must start with a lower-case letter");
    }
    let continues = |c: char| c == '_' || CodePointSetData::new::<IdContinue>().contains(c);
    if !stem.chars().all(continues) {
        return Some("only letters, digits and underscores, and one ? or ! at the end");
    }
    if !ComposingNormalizerBorrowed::new_nfc().is_normalized(stem) {
        return Some("accented letters must be in Unicode normal form NFC");
    }
    if !stem.split('_').all(is_of_one_script) {
        return Some("it mixes look-alike letters from different scripts");
    }
    None
}

fn begins(first: char) -> bool {
    let category = CodePointMapData::<GeneralCategory>::new().get(first);
    let is_capital = matches!(
        category,
        GeneralCategory::UppercaseLetter | GeneralCategory::TitlecaseLetter
    );
    first == '_' || !is_capital && CodePointSetData::new::<IdStart>().contains(first)
}

fn is_of_one_script(word: &str) -> bool {
    let script = |c| CodePointMapData::<Script>::new().get(c);
    let belongs_to_all = |script: &Script| matches!(*script, Script::Common | Script::Inherited);
    let mut scripts = word.chars().map(script).filter(|it| !belongs_to_all(it));
    let Some(first) = scripts.next() else {
        return true;
    };
    let rest: Vec<Script> = scripts.filter(|it| *it != first).collect();
    let fits = |set: &&[Script]| set.contains(&first) && rest.iter().all(|it| set.contains(it));
    rest.is_empty() || TOGETHER.iter().any(fits)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_those_that_elixir_takes() {
        for good in [
            "total",
            "_x",
            "x1",
            "valid?",
            "save!",
            "fläche",
            "größe",
            "привет",
            "λ",
            "変数",
            "http_сервер",
            "日本語x",
        ] {
            assert_eq!(unfit(good), None, "{good}");
        }
        for (bad, reason) in [
            ("", "must start with"),
            ("?", "must start with"),
            ("Total", "must start with"),
            ("Öl", "must start with"),
            ("1a", "must start with"),
            ("a-b", "only letters"),
            ("a?b", "only letters"),
            ("a b", "only letters"),
            ("a€", "only letters"),
            ("fla\u{308}che", "NFC"),
            ("аdmin", "different scripts"),
        ] {
            let found = unfit(bad).unwrap_or_default();
            assert!(found.contains(reason), "{bad}: {found:?}");
        }
    }
}

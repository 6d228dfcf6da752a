//! Ways to write a secret, and code that only resembles one. All inputs are model-written.
//!
//! The files have one form a line. `⏎` is a line break, and `§` with a letter is a generated value: see [`value`].

use super::scan;
use proptest::prelude::*;
use serde_json::json;

const DRAWS: u8 = 5;

fn forms(file: &str) -> impl Iterator<Item = String> {
    file.lines().map(|line| line.replace('⏎', "\n"))
}

fn value(kind: &str, form: &str, draw: u8) -> String {
    let mut bytes = blake3::Hasher::new()
        .update(form.as_bytes())
        .update(&[draw])
        .finalize_xof();
    let mut pick = |alphabet: &str, length: usize| -> String {
        let mut picks = vec![0; length];
        bytes.fill(&mut picks);
        picks
            .iter()
            .map(|it| char::from(alphabet.as_bytes()[usize::from(*it) % alphabet.len()]))
            .collect()
    };
    let letters: String = ('A'..='Z').chain('a'..='z').collect();
    let with = |signs| format!("{letters}0123456789{signs}");
    let hex = "0123456789abcdef";
    match kind {
        "a" => pick(&with(""), 24),
        "b" => pick(&with("+/"), 43) + "=",
        "c" => pick(&format!("{}234567", &letters[..26]), 32),
        "h" => pick(hex, 32),
        "l" => pick(&letters, 15),
        "p" => pick(&letters, 2) + &pick(&with("!@#%^&*(~|"), 14),
        "s" => pick(&with("+/"), 8),
        "u" => [8, 4, 4, 4, 12].map(|length| pick(hex, length)).join("-"),
        "w" => format!("Marmalade{}!", pick(&hex[..10], 4)),
        "y" => pick(&with("-_"), 40),
        _ => panic!("unknown kind of value in {form}"),
    }
}

/// True when no six bytes of the value are left, whether the text is plain, a numbered listing or JSON.
fn is_hidden(form: &str, draw: u8) -> bool {
    let (before, after) = form.split_once('§').expect(form);
    let secret = value(&after[..1], form, draw);
    let text = format!("{before}{secret}{}\n", &after[1..]);
    let listing = text.lines().map(|line| format!("12\t{line}\r\n")).collect();
    [json!({"content": text}).to_string(), listing, text]
        .iter()
        .all(|text| {
            let hidden = scan(text).and_then(|found| found.hide(text));
            hidden.is_some_and(|hidden| {
                (6..=secret.len()).all(|end| !hidden.contains(&secret[end - 6..end]))
            })
        })
}

fn missed(file: &str) -> Vec<String> {
    forms(file)
        .filter(|form| !(0..DRAWS).all(|draw| is_hidden(form, draw)))
        .collect()
}

#[test]
fn secrets_are_hidden_as_people_write_them() {
    let missed = missed(include_str!("secrets.txt"));
    assert!(missed.is_empty(), "{missed:#?}");
}

/// These forms include some that no rule covers. No rule was made from `unseen_secrets.txt`.
#[test]
fn at_least_95_percent_of_further_forms_are_hidden() {
    for file in [
        include_str!("more_secrets.txt"),
        include_str!("unseen_secrets.txt"),
    ] {
        let missed = missed(file);
        let total = forms(file).count();
        println!("missed {} of {total}: {missed:#?}", missed.len());
        assert!(missed.len() * 20 <= total);
    }
}

#[test]
fn code_that_resembles_a_secret_stays() {
    let is_changed = |code: &String| {
        scan(code)
            .or_else(|| scan(&json!([code]).to_string()))
            .is_some()
    };
    let changed: Vec<_> = forms(include_str!("code.txt")).filter(is_changed).collect();
    assert!(changed.is_empty(), "{changed:#?}");
}

#[test]
fn only_the_value_is_hidden() {
    let numbers = "7, 201, 33, 90, 14, 250, 61, 8, 177, 42, 99, 3, 128, 76, 215, 54";
    for (before, secret, after) in [
        ("key: <<", numbers, ">>"),
        ("ecto://shop:", "a/b@c(d9Zq", "@db/shop?user=a@b"),
        ("ecto://shop:", "p@Zk39/xQw7Lm", "@db.example/shop"),
        ("DB=\"Server=db;Uid=sa;Pwd=", "LwuDAzsMmjIShZ", ";\""),
        ("https://ci:", "bluegiraffe", "@Git.Example.com/tax@v1"),
        ("ecto://shop:", "bluegiraffe", "@db/shop"),
        ("/hook?token=", "Zq81hTk0Wm52", "&page=2"),
        ("Uid=sa;Password=", "Zq81hTk0Wm52", ";Encrypt=yes"),
        ("${DB_PASS:-", "Zq81hTk0Wm52", "}"),
        ("secret: [\"", "Zq81hTk0Wm52xLp9", "\", \"eu-west-1\"]"),
        (
            "--build-arg-secret NPM_TOKEN=",
            "Zq81hTk0Wm52xLp9Rv73nBc4",
            "",
        ),
    ] {
        let text = format!("{before}{secret}{after}");
        let found = scan(&text).expect(&text);
        let placeholder = found.hide(secret).expect(&text);
        assert_eq!(
            found.hide(&text).unwrap(),
            format!("{before}{placeholder}{after}")
        );
    }
}

/// Such as a small image, or sealed reasoning.
#[test]
fn a_field_of_base64_alone_stays() {
    for draw in 0..DRAWS {
        assert!(scan(&value("b", "field", draw)).is_none());
    }
}

/// Quadratic time would take many minutes here.
#[test]
fn long_repetitions_are_read_once() {
    for unit in ["key.", "PASS=", "key ~s(", "://a:", "a1"] {
        scan(&format!("TOKEN={}", unit.repeat(50_000)));
    }
}

proptest! {
    #[test]
    fn any_text_comes_back(text in r#"(key|PASS|token|://|value|~s|<<|Zq81hTk0|[-=:@/,.&|(){}"'\\n \n\té§]){0,40}"#) {
        if let Some(found) = scan(&text) {
            prop_assert_eq!(found.hide(&text).and_then(|it| found.restore(&it)), Some(text));
        }
    }
}

//! Planted secrets leave, code stays, and the answer gets them back however it is cut.

mod forms;

use crate::{Config, Placeholders, SecretScanner, rewrite_json_strings};
use proptest::prelude::*;
use serde_json::json;

/// Where `%` stands for 40 random characters.
const PLACES: [&str; 18] = [
    "secret_key_base:\n    \"%\"",
    "password: % # prod",
    "key.pem:3:%AbCdEfGhIjKlMnOpQrStUvWx\n",
    "%\n-----END EC PRIVATE KEY-----",
    "ghp_%",
    "line\nsk-ant-%",
    "config :shop, secret_key_base: \"%\"",
    "@api_key \"%\"",
    "%{\"client_secret\" => \"%\"}",
    "System.get_env(\"DB_PASSWORD\") || \"%\"",
    "System.get_env(\"API_TOKEN\", \"%\")",
    "export AWS_SECRET_ACCESS_KEY=%\n",
    "db:\r\n  password: %\r\n",
    "ecto://shop:%@db/shop",
    "authorization: Bearer %",
    "1\t-----BEGIN RSA PRIVATE KEY-----\n2\t%\n3\t-----END RSA PRIVATE KEY-----",
    "-----BEGIN PRIVATE KEY-----\n%",
    "customer no. %",
];

fn scan(text: &str) -> Option<Placeholders> {
    let patterns = [(
        "customer".to_owned(),
        r"customer no\. ([[:alnum:]]+)".to_owned(),
    )]
    .into();
    SecretScanner::new(&Config { patterns })
        .unwrap()
        .scan(&Default::default(), |search| search(text))
        .unwrap()
}

proptest! {
    #[test]
    fn a_planted_secret_leaves_and_comes_back(secret in "[A-Za-z0-9]{38}a7", place in 0..PLACES.len(), quoted: bool, piece in 1..30_usize) {
        let (before, after) = PLACES[place].rsplit_once('%').unwrap();
        let text = format!("A {before}{secret}{after}");
        let text = if quoted { json!({"content": text}).to_string() } else { text };
        let found = scan(&text).expect(&text);
        let hidden = found.hide(&text).unwrap();
        prop_assert!(!hidden.contains(&secret[..12]) && !hidden.contains(&secret[28..]), "{hidden}");
        let mut held = String::new();
        let pieces = hidden.as_bytes().chunks(piece).map(|piece| found.restore_piece(&mut held, str::from_utf8(piece).unwrap()));
        prop_assert_eq!(pieces.collect::<String>() + &held, text);
    }

    #[test]
    fn any_bytes_can_be_walked(text in r#"["\\:{}\n u8da]{0,40}"#) {
        prop_assert_eq!(rewrite_json_strings(text.as_bytes(), &["a", ""], |_, _| None), None);
    }
}

#[test]
fn ordinary_code_stays() {
    for code in [
        "password: \"postgres\"",
        "ecto://postgres:postgres@localhost/shop",
        "secret_key_base: System.get_env(\"SECRET_KEY_BASE\")",
        "token: \"#{prefix}_v2\"",
        "token = Base.encode64(bytes)\n",
        "secret: \"S3_SECRET_NAME\"",
        "task-supervisor-with-a-long-name-1",
    ] {
        assert!(scan(code).is_none(), "{code}");
    }
}

#[test]
fn values_are_seen_decoded_and_all_else_keeps_its_bytes() {
    let json = br#"{"a" : "\u0041\ud83d", "n": 1.50, "b": ["\/"]}"#;
    let changed = rewrite_json_strings(json, &[], |field, text| {
        text.starts_with('A').then(|| format!("{}\n", field.key))
    });
    assert_eq!(
        changed.unwrap(),
        br#"{"a" : "a\n", "n": 1.50, "b": ["\/"]}"#
    );
}

#[test]
fn a_string_ends_at_the_first_quote_that_is_not_escaped() {
    let mut values = Vec::new();
    rewrite_json_strings(
        br#"["a\\", "b\"c", "\\\"", "", "d\\\\"]"#,
        &[],
        |_, text| {
            values.push(text.to_owned());
            None
        },
    );
    assert_eq!(values, ["a\\", "b\"c", "\\\"", "", "d\\\\"]);
}

#[test]
fn a_free_form_object_ends_with_its_brace() {
    let json = br#"[{"in": {}}, {"a": "1", "in" : {"b": {"in": {"c": "}"}}, "d": ["2"]}, "e": "3"}, {"in": ["4"]}]"#;
    let mut free = Vec::new();
    rewrite_json_strings(json, &["in"], |field, text| {
        free.extend(field.is_free_form.then(|| text.to_owned()));
        None
    });
    assert_eq!(free, ["}", "2"]);
}

#[test]
fn a_secret_is_known_again_without_what_gave_it_away() {
    let first = scan("password: \"hunter2hunter2\"").unwrap();
    let next = |text| {
        SecretScanner::new(&Config::default())
            .unwrap()
            .scan(&first.seen(), |search| search(text))
            .unwrap()
            .unwrap()
    };
    let hidden = next("it is hunter2hunter2").hide("hunter2hunter2").unwrap();
    assert_eq!(next("go on").restore(&hidden).unwrap(), "hunter2hunter2");
    assert!(next("go on").counts().is_empty());
}

#[test]
fn a_password_with_an_at_sign_and_a_slash_is_hidden_whole() {
    for password in ["h7@qz91/kw-3x", "h7@qz/9_1@k/w3x", "h7/qz@91.Kw/3x"] {
        let text = format!("see ecto://app:{password}@db.internal/shop");
        let hidden = scan(&text).expect(&text).hide(&text).unwrap();
        assert!(
            !hidden.contains("h7")
                && !hidden.contains("3x")
                && hidden.ends_with("@db.internal/shop"),
            "{hidden}"
        );
    }
}

//! Removes secrets from text that goes to logs and error messages.
//!
//! Works by shape, so it also hides what only looks like a secret: hiding too much is the better
//! mistake. Not a filter for prompts: those need file rules and known values as well.

use aiex_redaction::TOKEN_SHAPES;
use regex::{Regex, RegexSet};
use std::borrow::Cow;
use std::sync::LazyLock;

/// What logs hide besides [`TOKEN_SHAPES`], and looser forms of two of those: kind, hint and pattern. What group `keep` matched stays; the rest of the match is replaced.
/// Patterns are ASCII and never match a quote or backslash at their end, so that redacted JSON
/// stays JSON. The hint is in every match: all patterns at once take a hundred times as long as all hints.
const RULES: &[(&str, &str, &str)] = &[
    (
        "private_key",
        "-----BEGIN",
        r"(?s)-----BEGIN [A-Z0-9 ]{0,40}PRIVATE KEY(?: BLOCK)?-----.*?(?:-----END [A-Z0-9 ]{0,40}PRIVATE KEY(?: BLOCK)?-----|\z)",
    ),
    (
        "aiex_token",
        // every log line has a target that begins with aiex_
        "aiex_[0-9a-f]{4}",
        r"aiex_[0-9a-f]{16}_[A-Za-z0-9_-]{16,}",
    ),
    ("api_key", "sk-", r"(?-u:\b)sk-[A-Za-z0-9_-]{16,}"),
    (
        "bearer",
        "(?i-u:bearer|authorization)",
        r#"(?P<keep>(?i-u:\bbearer|authorization\\?["']?[ ]*[:=][ ]*\\?["']?[a-z]{2,16})[ ]+)[A-Za-z0-9._~+/-]{8,}=*"#,
    ),
    (
        "url_password",
        "://",
        r"(?P<keep>[a-z][a-z0-9+.-]{1,20}://[A-Za-z0-9._~%-]{0,64}:)[A-Za-z0-9._~%!$&*+=-]{1,256}@",
    ),
    (
        "field",
        "(?i-u:key|secret|passw|(?:access|auth|refresh|bearer)[_-]token)",
        r#"(?P<keep>(?i-u:(?:api[_-]?key|secret|secret[_-](?:access[_-])?key|passwd|password|private[_-]key|(?:access|auth|refresh|bearer)[_-]token)\\?["']?[ ]*(?:=>|[:=])[ ]*\\?["']?))[A-Za-z0-9._~+/@!$%^*=-]{6,}"#,
    ),
];

struct Rules {
    hints: RegexSet,
    each: Vec<(&'static str, Regex)>,
}

static COMPILED: LazyLock<Option<Rules>> = LazyLock::new(|| {
    let tokens = TOKEN_SHAPES.map(|(kind, hint, it)| (kind, hint, format!(r"(?-u:\b)(?:{it})")));
    let mut rules = Vec::from_iter(
        RULES
            .iter()
            .map(|&(kind, hint, it)| (kind, hint, it.to_owned())),
    );
    // after the private key, whose text may look like anything
    rules.splice(1..1, tokens);
    let each = rules
        .iter()
        .map(|(kind, _, it)| Some((*kind, Regex::new(it).ok()?)));
    Some(Rules {
        hints: RegexSet::new(rules.iter().map(|(_, hint, _)| hint)).ok()?,
        each: each.collect::<Option<_>>()?,
    })
});

/// Replaces every secret by `[redacted:<kind>]`. Text without one comes back as it is, uncopied.
pub fn redact(text: &str) -> Cow<'_, str> {
    let Some(rules) = COMPILED.as_ref() else {
        // fail closed: a test proves that this build's rules compile
        return Cow::Borrowed("[redacted: the rules do not compile]");
    };
    let hits = rules.hints.matches(text);
    let mut result = Cow::Borrowed(text);
    for index in &hits {
        let (kind, pattern) = &rules.each[index];
        let replacement = format!("${{keep}}[redacted:{kind}]");
        let replaced = pattern.replace_all(&result, replacement.as_str());
        if let Cow::Owned(changed) = replaced {
            result = Cow::Owned(changed);
        }
    }
    result
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn secrets_go_and_their_surroundings_stay() {
        let cases = [
            (
                "login with aiex_0123456789abcdef_AbCdEf-hIjKlMnOpQrStUv_xYz ok",
                "login with [redacted:aiex_token] ok",
            ),
            (
                "key sk-ant-api03-AbCdEfGhIjKlMnOp, next",
                "key [redacted:api_key], next",
            ),
            ("id AKIAIOSFODNN7EXAMPLE.", "id [redacted:aws_key_id]."),
            (
                r#"{"authorization":"Bearer abc.def-ghi_jkl=="}"#,
                r#"{"authorization":"Bearer [redacted:bearer]"}"#,
            ),
            (
                "Authorization: Basic YW5uOnBhc3M=",
                "Authorization: Basic [redacted:bearer]",
            ),
            (
                "postgres://app:hunter22@db/shop",
                "postgres://app:[redacted:url_password]db/shop",
            ),
            (
                r#"{"password":"correct-horse"}"#,
                r#"{"password":"[redacted:field]"}"#,
            ),
            (
                r#"{\"api_key\": \"a1b2c3d4\"}"#,
                r#"{\"api_key\": \"[redacted:field]\"}"#,
            ),
            (
                "AWS_SECRET_ACCESS_KEY=wJalrXUtnFEMI/K7MDENG",
                "AWS_SECRET_ACCESS_KEY=[redacted:field]",
            ),
            (
                "a -----BEGIN RSA PRIVATE KEY-----\nMIIE\n-----END RSA PRIVATE KEY----- b",
                "a [redacted:private_key] b",
            ),
            (
                "cut -----BEGIN PRIVATE KEY-----\\nMIIE",
                "cut [redacted:private_key]",
            ),
            (
                "ghp_abcdefghijklmnopqrstuvwxyz0123456789",
                "[redacted:github_token]",
            ),
            ("glpat-0123456789_abcdefXYZ", "[redacted:gitlab_token]"),
            ("gsk_0123456789abcdefghijkl", "[redacted:api_key]"),
            ("xai-0123456789abcdefghijkl", "[redacted:api_key]"),
            ("sk_live_0123456789abcdef", "[redacted:stripe_key]"),
            ("xoxb-0123456789-abc", "[redacted:slack_token]"),
            (
                "AIzaSyA0123456789abcdefghijklmnopqrstuv",
                "[redacted:google_key]",
            ),
            (
                "hf_abcdefghijklmnopqrstuvwxyz0123456789",
                "[redacted:registry_token]",
            ),
            ("AUTH-TOKEN: abcdef", "AUTH-TOKEN: [redacted:field]"),
            (
                "eyJhbGciOiJIUzI1NiJ9.eyJzdWIiOiJhbm4ifQ.c2lnbmF0dXJl",
                "[redacted:jwt]",
            ),
        ];
        for (text, expected) in cases {
            assert_eq!(redact(text), expected, "{text}");
            assert_eq!(redact(expected), expected, "a second pass changes nothing");
        }
    }

    #[test]
    fn ordinary_lines_are_not_copied() {
        for text in [
            "",
            "turn 3 finished: 812 tokens in 40 ms",
            r#"{"token_id":"0123456789abcdef","session":"0198-aa"}"#,
            "def token(conn), do: conn.assigns.token",
            "field :password, :string, redact: true",
            "the task-list is risk-free",
            "https://hexdocs.pm/ecto/Ecto.html#module:foo",
            "Ünïcödé ☃ sk-",
        ] {
            assert!(
                matches!(redact(text), Cow::Borrowed(same) if same == text),
                "{text}"
            );
        }
    }

    #[test]
    fn a_real_token_never_survives() {
        use secrecy::ExposeSecret;
        for _ in 0..50 {
            let request = crate::NewToken {
                user: "ann".into(),
                roles: vec![crate::AccessRole::Viewer],
                scopes: Vec::new(),
                label: String::new(),
                lifetime_ms: 0,
            };
            let minted = crate::mint(request, 0).unwrap();
            let text = minted.text.expose_secret();
            for line in [
                format!("x{text}"),
                format!("\"{text}\""),
                format!("t={text}&u=1"),
            ] {
                let secret = &text[22..];
                assert!(!redact(&line).contains(secret), "{line}");
            }
        }
    }
}

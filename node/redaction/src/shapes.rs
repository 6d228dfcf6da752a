//! What secrets look like. Where a pattern has groups, the first that took part is the secret.
//!
//! Stricter than the rules for logs: what is hidden here is missing from the code that a model works on.

/// Before a token: no letter or digit, unless it ends an escape such as `\n`.
const START: &str = r"(?:(?-u:\b)|\\[nrt])";
const SECRET_NAME: &str = r"(?:secret|passw(?:or)?d|passphrase|token|salt|(?:api|access|private|signing|encryption|license)[_-]?key)";

/// Tokens with a shape of their own, for prompts and for logs: kind, a quick pattern that is in every match, and the pattern.
pub const TOKEN_SHAPES: [(&str, &str, &str); 12] = [
    (
        "aiex_token",
        r"aiex_[0-9a-f]{4}",
        r"aiex_[0-9a-f]{16}_[A-Za-z0-9_-]{16,}",
    ),
    (
        "api_key",
        r"sk-|gsk_|xai-|pplx-",
        r"(?:sk-|gsk_|xai-|pplx-)[A-Za-z0-9_-]{20,}",
    ),
    (
        "aws_key_id",
        r"AKIA|ASIA|ABIA|ACCA",
        r"(?:AKIA|ASIA|ABIA|ACCA)[A-Z2-7]{16}(?-u:\b)",
    ),
    (
        "github_token",
        r"gh[pousr]_|github_pat_",
        r"gh[pousr]_[A-Za-z0-9]{36,}|github_pat_[A-Za-z0-9_]{22,}",
    ),
    (
        "gitlab_token",
        r"gl(?:pat|dt|rt|ptt)-",
        r"gl(?:pat|dt|rt|ptt)-[A-Za-z0-9_-]{20,}",
    ),
    (
        "slack_token",
        r"xox|xapp-|hooks\.slack",
        r"(?:xox[abeoprs]|xapp)-[A-Za-z0-9-]{10,}|hooks\.slack\.com/services/[A-Za-z0-9/]{20,}",
    ),
    (
        "google_key",
        r"AIza|GOCSPX-|ya29\.",
        r"(?:AIza|GOCSPX-|ya29\.)[A-Za-z0-9_-]{24,}",
    ),
    (
        "stripe_key",
        r"k_live_|k_test_|whsec_",
        r"(?:[sr]k_(?:live|test)|whsec)_[A-Za-z0-9]{16,}",
    ),
    (
        "sendgrid_key",
        r"SG\.",
        r"SG\.[A-Za-z0-9_-]{16,}\.[A-Za-z0-9_-]{16,}",
    ),
    (
        "registry_token",
        r"npm_|hf_|dckr_pat_|pypi-",
        r"(?:npm_|hf_|dckr_pat_)[A-Za-z0-9]{27,}|pypi-[A-Za-z0-9_-]{40,}",
    ),
    (
        "infrastructure_token",
        r"dop_v1_|fo1_|fm2_|hvs\.|glsa_|shpat_|AGE-SECRET",
        r"(?:dop_v1_|fo1_|fm2_|hvs\.|glsa_|shpat_|AGE-SECRET-KEY-1)[A-Za-z0-9_+/=-]{30,}",
    ),
    (
        "jwt",
        r"eyJ",
        r"eyJ[A-Za-z0-9_-]{8,}\.eyJ[A-Za-z0-9_-]{8,}\.[A-Za-z0-9_-]*",
    ),
];

pub(crate) const PRIVATE_KEY: &str = "private_key";
/// Known by its surroundings only.
pub(crate) const PASSWORD: &str = "password";

/// Kinds and patterns, the more telling first.
pub(crate) fn built_in() -> Vec<(String, String)> {
    let upper = SECRET_NAME.to_uppercase();
    let by_surroundings = [
        format!(
            r#"(?i-u:{SECRET_NAME}(?:[_-]?(?:key|base|access))*)\\*["']? *(?:=>|[:=,]|\) *\|\||)(?:[ \t\r\n]|\\[nrt])*(?:[0-9]+\t *)?\\*["']([!#-&(-\[\]-~]{{8,}})\\*["']"#
        ),
        // .env and YAML
        format!(r#"{upper}(?:_(?:KEY|BASE|ACCESS))*=([!#-&(-\[\]-~]{{8,}})"#),
        format!(
            r"(?i-u:{SECRET_NAME}(?:_(?:key|base|access))*) ?[:=] ?([A-Za-z0-9+/=_!@-]{{12,}})(?: +#|[\r\n\\]|$)"
        ),
        r"://[A-Za-z0-9._~%-]*:([A-Za-z0-9._~%!$&*+=-]{8,})@".to_owned(),
        r"(?:Bearer|Basic) ([A-Za-z0-9._~+/=-]{16,})".to_owned(),
    ];
    let key = r"-----BEGIN [A-Z ]*PRIVATE KEY[A-Z ]*-----((?:-?[^-])*)".to_owned();
    let tokens = TOKEN_SHAPES.map(|(kind, _, pattern)| (kind, format!("{START}({pattern})")));
    // a search or a range of lines shows a key without its header
    let line = r"(?:^|[ \t\n:]|\\[nt])([A-Za-z0-9+/]{64,76})(?:\r|\\|(?m:$))".to_owned();
    let last = r"([A-Za-z0-9+/=]+)[\r\n\\][ \t\n\\rn0-9]*-----END [A-Z ]*PRIVATE".to_owned();
    let all = [(PRIVATE_KEY, key), (PRIVATE_KEY, line), (PRIVATE_KEY, last)]
        .into_iter()
        .chain(tokens)
        .chain(by_surroundings.map(|pattern| (PASSWORD, pattern)));
    all.map(|(kind, pattern)| (kind.to_owned(), pattern))
        .collect()
}

/// False for `postgres`, `DATABASE_PASSWORD`, `encode_base64` and `#{token}`: a found value is hidden wherever it stands.
pub(crate) fn looks_random(value: &str) -> bool {
    let has = |class: fn(&u8) -> bool| value.as_bytes().iter().any(class);
    let (lower, upper, digit) = (
        has(u8::is_ascii_lowercase),
        has(u8::is_ascii_uppercase),
        has(u8::is_ascii_digit),
    );
    let is_code = ["#{", "${", "$(", "{{", "<%", "://"]
        .iter()
        .any(|mark| value.contains(mark));
    let is_name =
        !(lower && upper) && value.contains('_') && value.split('_').all(|word| word.len() < 12);
    let is_mixed = lower
        && upper
        && (value.len() >= 24 || value.contains(['!', '@', '#', '%', '&', '*', '+']));
    !is_code && !is_name && (digit && (lower || upper) || is_mixed)
}

//! What secrets look like. Where a pattern has groups, the first that took part is the secret.
//!
//! Stricter than the rules for logs: what is hidden here is missing from the code that a model works on.

use regex::Regex;

/// Before a token: no letter or digit, unless it ends an escape such as `\n`.
const START: &str = r"(?:(?-u:\b)|\\[nrt])";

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

/// A search or a range of lines shows a key without its header.
const KEY_LINE: &str = r"(?:^|[ \t\n:]|\\[nt])([A-Za-z0-9+/]{64,76})(?:\r|\\|(?m:$))";

/// Passwords that have a fixed place instead of a name. Each begins with literals, which are searched quickly.
const PLACES: [&str; 12] = [
    // a signed token or session cookie of Phoenix
    r"SFMyNTY\.([A-Za-z0-9_.-]{30,})",
    r"/(?:reset[_-]password|log[_-]in|confirm|confirm[_-]email)/([A-Za-z0-9_-]{32,})",
    r#"uthorization[\\"']*[:,] [\\"']*[A-Z][A-Za-z-]+ ([A-Za-z0-9._~+/=-]{20,})"#,
    r#"AKIA[A-Z2-7]{16}[\\"',: ]+([A-Za-z0-9+/=]{40,})"#,
    r#"echo (?:-n )?[\\"']*([!#-&(-\[\]-~]{8,})[\\"']* (?:\| [a-z ]*(?:login|secret)|> [!-~]*cookie)"#,
    // an ODBC connection string
    r";(?:PWD|[Pp]wd)=([A-Za-z0-9][!#-&(-:<-\[\]-_a-~]{7,})",
    // .pgpass
    r":5432:[a-z0-9_*-]+:[a-z0-9_*-]+:([!#-&(-\[\]-~]{8,})",
    r"(?:Bearer|Basic) ([A-Za-z0-9._~+/=-]{16,})",
    r#"curl (?:[^\n]|\\\n)*?(?:-u|--user) \\*["']?[!#-9;-~]*:([!#-&(-\[\]-_a-~]{8,})"#,
    r#"(?:mysql|mariadb|mongosh|sqlcmd|sshpass|redis-cli|login)[^\n;&|\\]*? -[pPa] ?\\*["']?([!#-&(-9;-\[\]-_a-~]{8,})"#,
    r"(?:IDENTIFIED BY|identified by) '([!-&(-~]{8,})'",
    r"(?:/api/webhooks/[0-9]+/|telegram\.org/bot[0-9]+:)([A-Za-z0-9_-]{20,})",
];

/// Kinds and patterns, the more telling first.
pub(crate) fn built_in() -> Vec<(String, String)> {
    let key = r"-----BEGIN [A-Z ]*PRIVATE KEY[A-Z ]*-----((?:-?[^-])*)";
    let last = r"([A-Za-z0-9+/=]+)[\r\n\\][ \t\n\\rn0-9]*-----END [A-Z ]*PRIVATE";
    let keys = [key, KEY_LINE, last].map(|pattern| (PRIVATE_KEY, pattern.to_owned()));
    let tokens = TOKEN_SHAPES.map(|(kind, _, pattern)| (kind, format!("{START}({pattern})")));
    let places = PLACES.map(|pattern| (PASSWORD, pattern.to_owned()));
    let all = keys.into_iter().chain(tokens).chain(places);
    all.map(|(kind, pattern)| (kind.to_owned(), pattern))
        .collect()
}

/// Rules out the patterns of [`built_in`] for most texts. One pattern for all would have too many literals to be quick.
pub(crate) struct ShapeFilter {
    token_starts: Regex,
    tokens: Regex,
    places: Regex,
    key_line: Regex,
}

impl ShapeFilter {
    pub(crate) fn new() -> Result<Self, regex::Error> {
        let tokens = TOKEN_SHAPES.map(|(_, _, pattern)| pattern).join("|");
        Ok(Self {
            token_starts: Regex::new(&TOKEN_SHAPES.map(|(_, quick, _)| quick).join("|"))?,
            tokens: Regex::new(&format!("{START}(?:{tokens})"))?,
            places: Regex::new(&format!(
                "-----(?:BEGIN|END) [A-Z ]*PRIVATE|{}",
                PLACES.join("|")
            ))?,
            key_line: Regex::new(KEY_LINE)?,
        })
    }

    pub(crate) fn may_match(&self, text: &str) -> bool {
        // a line of 64 bytes covers a whole block of 32; the minimum rules out most blocks without a branch
        let is_base64 = |block: &[u8]| {
            block.iter().copied().min() >= Some(b'+')
                && block
                    .iter()
                    .all(|byte| byte.is_ascii_alphanumeric() || matches!(byte, b'+' | b'/'))
        };
        self.token_starts.is_match(text) && self.tokens.is_match(text)
            || self.places.is_match(text)
            || text.as_bytes().chunks_exact(32).any(is_base64) && self.key_line.is_match(text)
    }
}

//! Finds the names that announce a secret, such as `DB_PASS`, `--auth-key` and `clientSecret`.

use regex::Regex;

/// Every name has one of these, in lower case, upper case or capitalised.
const STEMS: [&str; 20] = [
    "totp", "psk", "sasl", "secret", "pass", "pwd", "_pw", "token", "salt", "pepper", "key",
    "cookie", "auth", "cred", "bearer", "licen", "sig", "crypt", "hmac", "jwk",
];
/// Also at the end of a word, as in `PGPASSWORD`.
const SECRET_ENDINGS: [&str; 14] = [
    "secret",
    "password",
    "passwd",
    "passphrase",
    "token",
    "salt",
    "apikey",
    "accesskey",
    "secretkey",
    "privatekey",
    "authkey",
    "setcookie",
    "requirepass",
    "masterauth",
];
/// A longer word is cut at its front.
const WORD_BYTES_MAX: usize = 16;

/// How much a name says about its value.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum NameEvidence {
    /// `password`: a person may have chosen the value.
    Strong,
    /// `key`: only a generated value is a secret.
    Weak,
    /// `public_key`, `token_id`: the value is no secret, however it looks.
    Contrary,
}

/// A name and its place in a text.
#[derive(Debug, Clone, Copy)]
pub(crate) struct SecretName {
    pub(crate) start: usize,
    pub(crate) end: usize,
    pub(crate) evidence: NameEvidence,
}

/// Spelled out, because a few literals are searched several times as fast as a case-insensitive pattern.
pub(crate) fn stems_pattern() -> String {
    let spellings = STEMS.map(|stem| {
        let upper = stem.to_uppercase();
        format!("{stem}|{upper}|{}{}", &upper[..1], &stem[1..])
    });
    spellings.join("|")
}

/// Returns the first name at or after `from`.
pub(crate) fn next_name(stems: &Regex, text: &str, mut from: usize) -> Option<SecretName> {
    let is_part = |byte: &u8| byte.is_ascii_alphanumeric() || matches!(byte, b'_' | b'-');
    loop {
        let stem = stems.find_at(text, from)?.start();
        let mut start = stem - text[from..stem].bytes().rev().take_while(is_part).count();
        let end = stem + text[stem..].bytes().take_while(is_part).count();
        // the letter of an escape such as `\n`
        start += usize::from(start < stem && text[..start].ends_with('\\'));
        if let Some(evidence) = evidence(&text[start..end]) {
            return Some(SecretName {
                start,
                end,
                evidence,
            });
        }
        from = end;
    }
}

/// True for a label such as `client_id` or `ref`, whose value is no secret.
pub(crate) fn is_metadata(label: &str) -> bool {
    words(label).last().map(role) == Some(NamePart::Metadata)
}

/// True where even a generated value is no secret: behind `id`, `public_key`, `author` or `ssh-ed25519`.
pub(crate) fn is_public_label(label: &str) -> bool {
    is_metadata(label)
        || evidence(label) == Some(NameEvidence::Contrary)
        || label.starts_with("ssh-")
        || ["author", "user", "h1", "nonce", "cursor", "etag"].contains(&label)
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum NamePart {
    Secret,
    /// Names a secret after another word: `RELEASE_COOKIE`.
    Ambiguous,
    Key,
    /// Makes a following `key` a secret.
    Private,
    /// Makes a following `key` no secret.
    Public,
    Related,
    Metadata,
    /// Changes nothing: `secret_key_base`.
    Suffix,
    Other,
}

fn evidence(name: &str) -> Option<NameEvidence> {
    use NamePart::{Ambiguous, Key, Metadata, Other, Private, Public, Related, Secret, Suffix};
    // Vault's name for the password of a role
    if name.ends_with("secret_id") || name.ends_with("SECRET_ID") {
        return Some(NameEvidence::Weak);
    }
    let mut evidence = None;
    // `--cookie` and `COOKIE` are settings, while `cookie` is any variable
    let is_setting = name.starts_with('-') || matches!(name, "COOKIE" | "AUTH");
    let mut previous = is_setting.then_some(Other);
    for role in words(name).map(role) {
        evidence = match (previous, role) {
            (Some(Public), Key) => Some(NameEvidence::Contrary),
            (_, Secret)
            | (Some(_), Ambiguous)
            | (Some(Private | Secret | Ambiguous | Related), Key) => Some(NameEvidence::Strong),
            (_, Ambiguous | Key | Related) => Some(NameEvidence::Weak),
            (_, Metadata) => evidence.and(Some(NameEvidence::Contrary)),
            (_, Private | Public | Other) if evidence == Some(NameEvidence::Strong) => {
                Some(NameEvidence::Weak)
            }
            (_, Private | Public | Other | Suffix) => evidence,
        };
        previous = Some(role);
    }
    evidence
}

fn role(word: &[u8]) -> NamePart {
    let word = &word[word.len().saturating_sub(WORD_BYTES_MAX)..];
    let mut buffer = [0; WORD_BYTES_MAX];
    let lower = &mut buffer[..word.len()];
    lower.copy_from_slice(word);
    lower.make_ascii_lowercase();
    match &*lower {
        b"pass" | b"pw" | b"psk" | b"pepper" | b"sshpass" | b"storepass" | b"keypass" => {
            NamePart::Secret
        }
        b"cookie" | b"auth" | b"pwd" => NamePart::Ambiguous,
        b"api" | b"access" | b"private" | b"master" | b"encryption" => NamePart::Private,
        b"public" | b"pub" | b"publishable" | b"site" | b"cache" | b"primary" | b"foreign"
        | b"idempotency" | b"partition" | b"sort" | b"object" | b"gpg" | b"recv" => {
            NamePart::Public
        }
        b"secrets" | b"passwords" | b"tokens" | b"credential" | b"credentials" | b"creds"
        | b"authorization" | b"authenticate" | b"bearer" | b"license" | b"licence" | b"sig"
        | b"sign" | b"signer" | b"signing" | b"encrypt" | b"decrypt" | b"hmac" | b"jwk"
        | b"signature" | b"sasl" | b"totp" | b"crypto" => NamePart::Related,
        b"id" | b"ids" | b"kid" | b"sid" | b"uuid" | b"name" | b"username" | b"path" | b"file"
        | b"dir" | b"url" | b"uri" | b"type" | b"hash" | b"digest" | b"checksum" | b"sha"
        | b"fingerprint" | b"ref" | b"version" | b"arn" | b"challenge" | b"pubkey" => {
            NamePart::Metadata
        }
        b"base" | b"phrase" | b"value" | b"confirmation" | b"prod" | b"production" | b"staging"
        | b"old" | b"new" => NamePart::Suffix,
        word if SECRET_ENDINGS
            .iter()
            .any(|it| word.ends_with(it.as_bytes())) =>
        {
            NamePart::Secret
        }
        word if word.ends_with(b"key") || word == b"keys" => NamePart::Key,
        word if word.ends_with(b"pass") || word.ends_with(b"keybase") => NamePart::Related,
        _ => NamePart::Other,
    }
}

/// Splits snake, kebab and camel case.
fn words(name: &str) -> impl Iterator<Item = &[u8]> {
    let parts = name.as_bytes().split(|byte| !byte.is_ascii_alphabetic());
    parts.flat_map(|part| {
        part.chunk_by(|left, right| left.is_ascii_uppercase() || right.is_ascii_lowercase())
    })
}

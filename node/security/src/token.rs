//! Access tokens: opaque, 256 bits, shown once, stored as a hash.
//!
//! Text form: `aiex_<id>_<secret>`. The id is public and finds the record; the secret carries a
//! checksum, so that a typing error is told apart from a wrong token without a look-up. A first token that an operator
//! makes with other tools has 64 hexadecimal digits as its secret, and no checksum.

use crate::entropy::random_bytes;
use crate::{AccessRole, Action, Error, Principal};
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use secrecy::SecretString;
use serde::{Deserialize, Serialize};
use zeroize::Zeroizing;

/// The longest life of a token that expires at all: ten years.
pub const TOKEN_LIFETIME_MS_MAX: u64 = 10 * 366 * 24 * 3_600 * 1_000;

const PREFIX: &str = "aiex_";
const ID_BYTES: usize = 8;
const SECRET_BYTES: usize = 32;
const CHECKSUM_BYTES: usize = 4;
const SECRET_TEXT_BYTES: usize = (SECRET_BYTES + CHECKSUM_BYTES) / 3 * 4;
const USER_BYTES_MAX: usize = 128;
const LABEL_BYTES_MAX: usize = 256;
const HASH_CONTEXT: &str = "aiex 2026 token secret v1";
const CHECKSUM_CONTEXT: &str = "aiex 2026 token checksum v1";

/// What the cluster keeps of a token. Holds no secret; still not for everybody's eyes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct TokenRecord {
    pub token_id: String,
    pub user: String,
    pub roles: Vec<AccessRole>,
    /// See [`Principal::scopes`].
    #[serde(default)]
    pub scopes: Vec<String>,
    pub label: String,
    pub created_unix_ms: i64,
    /// 0: does not expire.
    pub expires_unix_ms: i64,
    pub revoked: bool,
    /// BLAKE3 of the secret, bound to the id; hexadecimal.
    pub hash: String,
    /// The node that made the first token of a cluster, until somebody presents it: it may have been lost on its way.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub unused_on: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sign_on: Option<SignOnRecord>,
    /// For a token of the console: the token that it was made from, and ends with.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub parent: Option<String>,
}

/// What a token has that an identity provider vouched for.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SignOnRecord {
    /// Of a CI job: the digest of the rule that admitted it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rule: Option<String>,
    /// The provider's name for the account.
    pub subject: String,
    /// No renewal reaches beyond this.
    pub ends_unix_ms: i64,
    /// Hash and end of the secret before the last renewal, which calls under way still carry.
    pub previous: Option<(String, i64)>,
    /// True once an administrator has revoked it: only then may another account have the user's name.
    pub frees_name: bool,
    /// When a newer login took its place. It opens nothing since then, but what was started with it goes on.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub replaced_unix_ms: Option<i64>,
}

impl TokenRecord {
    /// A new secret under the same id, so that what runs in the token's name goes on.
    pub fn renewed(&self, request: NewToken, now_unix_ms: i64) -> Result<MintedToken, Error> {
        let mut next = mint_as(self.token_id.clone(), request, now_unix_ms)?;
        next.record.created_unix_ms = self.created_unix_ms;
        next.record.parent.clone_from(&self.parent);
        let previous = Some((self.hash.clone(), self.expires_unix_ms));
        next.record.sign_on = self.sign_on.clone().map(|sign_on| SignOnRecord {
            previous,
            ..sign_on
        });
        Ok(next)
    }

    /// See [`SignOnRecord::replaced_unix_ms`].
    pub fn replaced_unix_ms(&self) -> Option<i64> {
        self.sign_on.as_ref()?.replaced_unix_ms
    }

    /// Says why the token no longer opens anything, if so.
    pub const fn still_valid(&self, now_unix_ms: i64) -> Result<(), Error> {
        match self.left_ms(now_unix_ms) {
            _ if self.revoked => Err(Error::TokenRevoked),
            Some(0) => Err(Error::TokenExpired),
            _ => Ok(()),
        }
    }

    /// Gives how much longer it lives; `None` for one that does not expire.
    pub const fn left_ms(&self, now_unix_ms: i64) -> Option<u64> {
        if self.expires_unix_ms == 0 {
            return None;
        }
        let left = self.expires_unix_ms.saturating_sub(now_unix_ms);
        Some(if left > 0 { left.unsigned_abs() } else { 0 })
    }
}

/// What a new token is for.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NewToken {
    pub user: String,
    pub roles: Vec<AccessRole>,
    /// See [`Principal::scopes`].
    pub scopes: Vec<String>,
    pub label: String,
    /// 0: does not expire.
    pub lifetime_ms: u64,
}

/// A fresh token: the text for its owner, the record for the cluster.
#[derive(Debug)]
pub struct MintedToken {
    /// The only copy of the secret.
    pub text: SecretString,
    pub record: TokenRecord,
}

/// A token as a caller presented it, in the right form but not yet believed.
pub struct PresentedToken {
    id: String,
    secret: Zeroizing<[u8; SECRET_BYTES]>,
}

impl PresentedToken {
    /// Reads the text form. Fails on any other shape, and on a wrong checksum.
    pub fn parse(text: &str) -> Result<Self, Error> {
        let text = text.trim();
        let rest = text.strip_prefix(PREFIX).ok_or(Error::TokenMalformed)?;
        let (id, encoded) = rest.split_once('_').ok_or(Error::TokenMalformed)?;
        let lower_hex = |byte: u8| byte.is_ascii_digit() || (b'a'..=b'f').contains(&byte);
        if id.len() != ID_BYTES * 2 || !id.bytes().all(lower_hex) {
            return Err(Error::TokenMalformed);
        }
        if encoded.len() != SECRET_TEXT_BYTES {
            let plain = blake3::Hash::from_hex(encoded).map_err(|_| Error::TokenMalformed)?;
            return Ok(Self {
                id: id.to_owned(),
                secret: Zeroizing::new(plain.into()),
            });
        }
        let decoded = URL_SAFE_NO_PAD
            .decode(encoded)
            .map_err(|_| Error::TokenMalformed)?;
        let decoded = Zeroizing::new(decoded);
        let mut secret = Zeroizing::new([0_u8; SECRET_BYTES]);
        let (body, sum) = decoded
            .split_at_checked(SECRET_BYTES)
            .ok_or(Error::TokenMalformed)?;
        secret.copy_from_slice(body);
        if sum != checksum(id, &secret) {
            return Err(Error::TokenChecksum);
        }
        Ok(Self {
            id: id.to_owned(),
            secret,
        })
    }

    /// Makes the record that lets this token in. Fails on unacceptable fields.
    pub fn record(&self, request: NewToken, now_unix_ms: i64) -> Result<TokenRecord, Error> {
        Ok(TokenRecord {
            roles: checked_roles(&request)?,
            hash: hash(&self.id, &self.secret).to_hex().to_string(),
            token_id: self.id.clone(),
            user: request.user,
            scopes: request.scopes,
            label: request.label,
            created_unix_ms: now_unix_ms,
            expires_unix_ms: match request.lifetime_ms {
                0 => 0,
                lifetime => now_unix_ms.saturating_add_unsigned(lifetime),
            },
            revoked: false,
            unused_on: String::new(),
            sign_on: None,
            parent: None,
        })
    }

    /// Gives the public id, to find the record by.
    pub fn id(&self) -> &str {
        &self.id
    }
}

/// Makes a token. `now_unix_ms` is the creation time. Fails on unacceptable fields.
pub fn mint(request: NewToken, now_unix_ms: i64) -> Result<MintedToken, Error> {
    mint_as(
        hex::encode(random_bytes::<ID_BYTES>()?.as_ref()),
        request,
        now_unix_ms,
    )
}

/// As [`mint`], with an id that `voucher` decides, so that a second token for it cannot be stored.
pub fn mint_for(voucher: &str, request: NewToken, now_unix_ms: i64) -> Result<MintedToken, Error> {
    let digest = blake3::derive_key("aiex token id of a voucher", voucher.as_bytes());
    mint_as(hex::encode(&digest[..ID_BYTES]), request, now_unix_ms)
}

fn mint_as(id: String, request: NewToken, now_unix_ms: i64) -> Result<MintedToken, Error> {
    let secret = random_bytes::<SECRET_BYTES>()?;
    let mut bytes = Zeroizing::new(secret.to_vec());
    bytes.extend_from_slice(&checksum(&id, &secret));
    let encoded = Zeroizing::new(URL_SAFE_NO_PAD.encode(bytes.as_slice()));
    Ok(MintedToken {
        text: SecretString::from(format!("{PREFIX}{id}_{}", encoded.as_str())),
        record: PresentedToken { id, secret }.record(request, now_unix_ms)?,
    })
}

/// Believes a presented token, or says why not. The secret is compared in constant time and
/// before the state, so that only a true owner learns that a token expired or was revoked.
pub fn verify(
    record: &TokenRecord,
    presented: &PresentedToken,
    now_unix_ms: i64,
) -> Result<Principal, Error> {
    let given = hash(&presented.id, &presented.secret);
    // `blake3::Hash` compares in constant time
    let is_given = |kept: &str| {
        blake3::Hash::from_hex(kept).is_ok_and(|kept| kept == given)
            && record.token_id == presented.id
    };
    if !is_given(&record.hash) {
        let previous = record
            .sign_on
            .as_ref()
            .and_then(|sign_on| sign_on.previous.as_ref());
        let (_, end) = previous
            .filter(|(kept, _)| is_given(kept))
            .ok_or(Error::TokenUnknown)?;
        if now_unix_ms >= *end {
            return Err(Error::TokenExpired);
        }
    }
    record.still_valid(now_unix_ms)?;
    if record.replaced_unix_ms().is_some() {
        return Err(Error::TokenReplaced);
    }
    Ok(Principal {
        teams: Vec::new(),
        user: record.user.clone(),
        roles: record.roles.clone(),
        scopes: record.scopes.clone(),
        token_id: record.token_id.clone(),
    })
}

fn checked_roles(request: &NewToken) -> Result<Vec<AccessRole>, Error> {
    let refuse = |field, reason: &str| {
        Err(Error::Request {
            field,
            reason: reason.into(),
        })
    };
    let mut roles = request.roles.clone();
    roles.sort_unstable();
    roles.dedup();
    match request {
        r if r.user.trim().is_empty() => refuse("user", "it is empty"),
        r if r.user.len() > USER_BYTES_MAX => refuse("user", "it is above 128 bytes"),
        r if r.user.chars().any(char::is_control) => refuse("user", "it has control characters"),
        r if r.label.len() > LABEL_BYTES_MAX => refuse("label", "it is above 256 bytes"),
        r if r.label.chars().any(char::is_control) => refuse("label", "it has control characters"),
        r if r.lifetime_ms > TOKEN_LIFETIME_MS_MAX => refuse("lifetime", "it is above ten years"),
        r if !r.scopes.iter().all(|scope| is_scope(scope)) => {
            refuse("scope", "it is not an action or a group of actions")
        }
        _ if roles.is_empty() => refuse("roles", "at least one is needed"),
        _ => Ok(roles),
    }
}

fn is_scope(scope: &str) -> bool {
    Action::ALL.iter().any(|action| action.is_in(scope))
}

fn hash(id: &str, secret: &[u8; SECRET_BYTES]) -> blake3::Hash {
    let mut hasher = blake3::Hasher::new_derive_key(HASH_CONTEXT);
    hasher.update(id.as_bytes()).update(secret);
    hasher.finalize()
}

fn checksum(id: &str, secret: &[u8; SECRET_BYTES]) -> [u8; CHECKSUM_BYTES] {
    let mut hasher = blake3::Hasher::new_derive_key(CHECKSUM_CONTEXT);
    hasher.update(id.as_bytes()).update(secret);
    let mut sum = [0; CHECKSUM_BYTES];
    hasher.finalize_xof().fill(&mut sum);
    sum
}

#[cfg(test)]
mod tests {
    use super::*;
    use secrecy::ExposeSecret;

    const NOW: i64 = 1_800_000_000_000;

    fn request() -> NewToken {
        NewToken {
            user: "ann".into(),
            roles: vec![AccessRole::Admin, AccessRole::Developer, AccessRole::Admin],
            scopes: vec!["model".into()],
            label: "laptop".into(),
            lifetime_ms: 1_000,
        }
    }

    #[test]
    fn a_minted_token_opens_its_own_record_only() {
        let first = mint(request(), NOW).unwrap();
        let second = mint(request(), NOW).unwrap();
        let shown = PresentedToken::parse(first.text.expose_secret()).unwrap();
        let principal = verify(&first.record, &shown, NOW).unwrap();
        assert_eq!(principal.user, "ann");
        assert_eq!(principal.roles, [AccessRole::Developer, AccessRole::Admin]);
        assert_eq!(principal.scopes, ["model"]);
        assert_eq!(principal.token_id, shown.id());
        assert!(matches!(
            verify(&second.record, &shown, NOW),
            Err(Error::TokenUnknown)
        ));
        let renamed = TokenRecord {
            token_id: shown.id().into(),
            ..second.record
        };
        assert!(matches!(
            verify(&renamed, &shown, NOW),
            Err(Error::TokenUnknown)
        ));
    }

    #[test]
    fn expiry_and_revocation_hold() {
        let minted = mint(request(), NOW).unwrap();
        let shown = PresentedToken::parse(minted.text.expose_secret()).unwrap();
        assert!(verify(&minted.record, &shown, NOW + 999).is_ok());
        assert!(matches!(
            verify(&minted.record, &shown, NOW + 1_000),
            Err(Error::TokenExpired)
        ));
        let revoked = TokenRecord {
            revoked: true,
            ..minted.record
        };
        assert!(matches!(
            verify(&revoked, &shown, NOW),
            Err(Error::TokenRevoked)
        ));
        let forever = mint(
            NewToken {
                lifetime_ms: 0,
                ..request()
            },
            NOW,
        )
        .unwrap();
        let shown = PresentedToken::parse(forever.text.expose_secret()).unwrap();
        assert!(verify(&forever.record, &shown, i64::MAX).is_ok());
    }

    #[test]
    fn every_change_of_one_character_is_noticed() {
        let minted = mint(request(), NOW).unwrap();
        let text = minted.text.expose_secret();
        for at in 0..text.len() {
            let mut bytes = text.as_bytes().to_vec();
            bytes[at] = if bytes[at] == b'a' { b'b' } else { b'a' };
            let changed = String::from_utf8(bytes).unwrap();
            assert!(PresentedToken::parse(&changed).is_err(), "{at}");
        }
        for wrong in [
            "",
            "aiex_",
            "aiex__",
            "Bearer x",
            &text[1..],
            &format!("{text}a"),
            "ä",
        ] {
            assert!(
                matches!(PresentedToken::parse(wrong), Err(Error::TokenMalformed)),
                "{wrong}"
            );
        }
    }

    #[test]
    fn neither_record_nor_debug_shows_the_secret() {
        let minted = mint(request(), NOW).unwrap();
        let secret = minted
            .text
            .expose_secret()
            .rsplit_once(&minted.record.token_id)
            .unwrap()
            .1;
        let stored = serde_json::to_string(&minted.record).unwrap();
        assert!(!stored.contains(&secret[1..]));
        assert!(!format!("{minted:?}").contains(&secret[1..]));
        assert_eq!(
            serde_json::from_str::<TokenRecord>(&stored).unwrap(),
            minted.record
        );
    }

    #[test]
    fn unacceptable_requests_are_refused() {
        let long = "x".repeat(257);
        for (changed, field) in [
            (
                NewToken {
                    user: " ".into(),
                    ..request()
                },
                "user",
            ),
            (
                NewToken {
                    user: "a\nb".into(),
                    ..request()
                },
                "user",
            ),
            (
                NewToken {
                    user: long.clone(),
                    ..request()
                },
                "user",
            ),
            (
                NewToken {
                    label: long,
                    ..request()
                },
                "label",
            ),
            (
                NewToken {
                    scopes: vec!["model".into(), "everything".into()],
                    ..request()
                },
                "scope",
            ),
            (
                NewToken {
                    roles: vec![],
                    ..request()
                },
                "roles",
            ),
            (
                NewToken {
                    lifetime_ms: u64::MAX,
                    ..request()
                },
                "lifetime",
            ),
        ] {
            match mint(changed, NOW) {
                Err(Error::Request { field: named, .. }) => assert_eq!(named, field),
                other => panic!("{field}: {other:?}"),
            }
        }
    }
}

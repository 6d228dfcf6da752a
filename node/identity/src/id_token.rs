//! Verifies an ID token (OpenID Connect Core 3.1.3.7). RS256 and ES256 only, with the provider's published keys only.

use crate::claims::names;
use crate::{Config, Error};
use base64::prelude::{BASE64_URL_SAFE_NO_PAD as BASE64, Engine as _};
use ring::signature::{
    ECDSA_P256_SHA256_FIXED, RSA_PKCS1_2048_8192_SHA256, RsaPublicKeyComponents, UnparsedPublicKey,
};
use serde_json::Value;

/// How far the provider's clock may be from ours.
pub(crate) const LEEWAY_S: f64 = 60.0;

/// Gives the claims.
pub(crate) fn verify(
    token: &str,
    keys: &Value,
    config: &Config,
    nonce: Option<&str>,
    now_unix_ms: i64,
) -> Result<Value, Error> {
    let wrong = |what: &str| Error::Protocol(format!("the provider's ID token {what}"));
    let claims = current_claims(token, keys, &config.issuer, now_unix_ms).map_err(wrong)?;
    let client = config.client_id.as_str();
    if !names(&claims["aud"], client) || claims.get("azp").is_some_and(|party| party != client) {
        return Err(wrong("is for another client"));
    }
    if nonce.is_some_and(|nonce| claims["nonce"] != nonce) {
        return Err(wrong("belongs to another sign-on"));
    }
    Ok(claims)
}

/// Checks signature, issuer and times. The caller must check the audience.
pub(crate) fn current_claims(
    token: &str,
    keys: &Value,
    issuer: &str,
    now_unix_ms: i64,
) -> Result<Value, &'static str> {
    let claims = signed_claims(token, keys)
        .ok_or("is not signed with one of the issuer's keys by RS256 or ES256")?;
    let now = now_unix_ms as f64 / 1000.0;
    let checks = [
        (claims["iss"] == issuer, "has a different issuer"),
        (
            claims["exp"]
                .as_f64()
                .is_some_and(|end| now < end + LEEWAY_S),
            "has expired; compare the clocks",
        ),
        (
            claims
                .get("nbf")
                .is_none_or(|start| start.as_f64().is_some_and(|start| start < now + LEEWAY_S)),
            "is not valid yet; compare the clocks",
        ),
    ];
    checks
        .iter()
        .find(|(holds, _)| !holds)
        .map_or(Ok(claims), |(_, what)| Err(*what))
}

/// The issuer that a token names, only to choose among the configured ones.
pub(crate) fn unverified_issuer(token: &str) -> Option<String> {
    json(token.split('.').nth(1)?)?["iss"]
        .as_str()
        .map(str::to_owned)
}

pub(crate) fn signed_claims(token: &str, keys: &Value) -> Option<Value> {
    let (signed, signature) = token.rsplit_once('.')?;
    let (header, claims) = signed.split_once('.')?;
    let (header, signature) = (
        json(header).filter(|header| header.get("crit").is_none())?,
        BASE64.decode(signature).ok()?,
    );
    let verifies = |key: &Value| {
        let number = |name: &str| BASE64.decode(key[name].as_str()?).ok();
        match (header["alg"].as_str()?, key["kty"].as_str()?) {
            ("RS256", "RSA") => {
                let n = number("n")?
                    .into_iter()
                    .skip_while(|byte| *byte == 0)
                    .collect();
                RsaPublicKeyComponents { n, e: number("e")? }
                    .verify(&RSA_PKCS1_2048_8192_SHA256, signed.as_bytes(), &signature)
                    .ok()
            }
            ("ES256", "EC") => {
                let point = [vec![4], number("x")?, number("y")?].concat();
                UnparsedPublicKey::new(&ECDSA_P256_SHA256_FIXED, point)
                    .verify(signed.as_bytes(), &signature)
                    .ok()
            }
            _ => None,
        }
    };
    keys["keys"]
        .as_array()?
        .iter()
        .filter(|key| key["use"] != "enc")
        .find_map(verifies)?;
    json(claims)
}

fn json(part: &str) -> Option<Value> {
    serde_json::from_slice(&BASE64.decode(part).ok()?).ok()
}

#[cfg(test)]
mod tests {
    use super::*;
    use ring::rand::SystemRandom;
    use ring::signature::{ECDSA_P256_SHA256_FIXED_SIGNING as ES256, EcdsaKeyPair, KeyPair as _};
    use serde_json::json;

    /// A token and the keys of who signed it.
    fn signed(algorithm: &str, claims: &Value) -> (String, Value) {
        let random = SystemRandom::new();
        let pair = EcdsaKeyPair::generate_pkcs8(&ES256, &random).unwrap();
        let pair = EcdsaKeyPair::from_pkcs8(&ES256, pair.as_ref(), &random).unwrap();
        let text = [&json!({"alg": algorithm}), claims]
            .map(|part| BASE64.encode(part.to_string()))
            .join(".");
        let signature = BASE64.encode(pair.sign(&random, text.as_bytes()).unwrap());
        let (x, y) = pair.public_key().as_ref()[1..].split_at(32);
        (
            format!("{text}.{signature}"),
            json!({"keys": [{"kty": "EC", "x": BASE64.encode(x), "y": BASE64.encode(y)}]}),
        )
    }

    #[test]
    fn an_id_token_must_be_signed_current_and_for_this_sign_on() {
        let config: Config =
            serde_json::from_value(json!({"issuer": "i", "client_id": "c"})).unwrap();
        let believes = |(token, keys): (String, Value)| {
            verify(&token, &keys, &config, Some("n"), 1_000_000).is_ok()
        };
        let sound = json!({"iss": "i", "aud": ["c"], "exp": 1_100, "nonce": "n"});
        assert!(believes(signed("ES256", &sound)));
        assert!(!believes((
            signed("ES256", &sound).0,
            signed("ES256", &sound).1
        )));
        for algorithm in ["none", "HS256", "RS256"] {
            assert!(!believes(signed(algorithm, &sound)), "{algorithm}");
        }
        let texts = ["iss", "aud", "azp", "exp", "nbf", "nonce"].map(|claim| (claim, json!("x")));
        for (claim, value) in texts
            .into_iter()
            .chain([("exp", json!(900)), ("nbf", json!(1_100))])
        {
            let mut claims = sound.clone();
            claims[claim] = value;
            assert!(!believes(signed("ES256", &claims)), "{claims}");
        }
    }
}

//! Which ID tokens of CI jobs are exchanged, and which rules are accepted.

use crate::scripted_issuer::{DISCOVERY, NOW_MS, ScriptedIssuer, assert_fails, with};
use aiex_identity::Config;
use serde_json::{Value, json};

fn rule(issuer: &str) -> Value {
    let claims = json!({"project": "41", "ref": "release/*"});
    json!({"issuer": issuer, "audience": "app", "claims": claims, "user": "ci", "roles": ["viewer"]})
}

fn job(changes: Value) -> Value {
    with(json!({"project": 41, "ref": "release/2"}), changes)
}

#[tokio::test]
async fn a_job_must_match_the_whole_rule() {
    let ci = ScriptedIssuer::start(json!({}));
    let party = ci.party(
        json!({"issuer": null, "client_id": null, "group": null, "workload": [rule(&ci.url)]}),
    );
    let grant = party
        .exchange(&ci.sign(job(json!({}))), NOW_MS)
        .await
        .unwrap();
    assert_eq!(grant.token.user, "ci");
    assert_eq!(grant.token.lifetime_ms, 3_600_000);
    for (changes, message) in [
        (json!({"project": "410"}), "project = \"410\""),
        (json!({"project": null}), "project = null"),
        (json!({"ref": "pre-release/2"}), "ref = \"pre-release/2\""),
        (json!({"aud": "vault"}), "aud = \"vault\""),
        (json!({"exp": 4_000}), "has expired"),
        (json!({"nbf": 5_500}), "not valid yet"),
    ] {
        assert_fails(
            party.exchange(&ci.sign(job(changes)), NOW_MS).await,
            message,
        );
    }
    assert_fails(party.exchange("null", NOW_MS).await, "not a JWT");
}

#[tokio::test]
async fn a_rule_trusts_only_its_own_issuer() {
    let [people, ci, other, unknown] = [(); 4].map(|()| ScriptedIssuer::start(json!({})));
    let of_other = with(rule(&other.url), json!({"claims": {"project": "9"}}));
    let party = people.party(json!({"workload": [rule(&ci.url), of_other]}));
    for (signer, named, message) in [
        (&people, &people, "has the issuer"),
        (&unknown, &unknown, "has the issuer"),
        (&other, &ci, "is not signed"),
        (&other, &other, "project = 41"),
    ] {
        let token = signer.sign(job(json!({"iss": named.url})));
        assert_fails(party.exchange(&token, NOW_MS).await, message);
    }
    assert!(unknown.requests(DISCOVERY).is_empty());
}

#[test]
fn an_unsafe_or_ineffective_rule_is_rejected() {
    for (changes, message) in [
        (json!({"claims": {}}), "every job"),
        (json!({"claims": {"sub": "*", "aud": "app"}}), "every job"),
        (json!({"claims": {"sub": "a/*/b"}}), "only at its end"),
        (json!({"audience": ""}), "audience"),
        (json!({"issuer": "http://ci.test"}), "https"),
        (json!({"roles": ["admin"]}), "admin"),
        (json!({"scopes": ["sesion"]}), "scope"),
        (json!({"token_ms": 0}), "token_ms"),
    ] {
        let settings = json!({"workload": [with(rule("https://ci.test"), changes)]});
        assert_fails(
            serde_json::from_value::<Config>(settings).unwrap().check(),
            message,
        );
    }
}

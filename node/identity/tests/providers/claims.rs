//! Where claims come from, and what a refusal says about them.

use crate::scripted_issuer::{ScriptedIssuer, assert_fails, person, with};
use aiex_identity::Error;
use serde_json::json;

#[tokio::test]
async fn userinfo_is_read_only_for_a_missing_claim() {
    let issuer = ScriptedIssuer::start(json!({}));
    issuer.login(json!({})).await.unwrap();
    assert!(issuer.requests("/userinfo").is_empty());
    issuer.once("/userinfo", 200, issuer.sign(person()));
    for name in ["email", "email_verified", "groups"] {
        issuer.issues(with(person(), json!({name: null})));
        assert_eq!(issuer.login(json!({})).await.unwrap().user, "kim@shop.test");
    }
    assert_eq!(
        issuer.requests("/userinfo"),
        vec![json!({"authorization": "Bearer a"}); 3]
    );
}

#[tokio::test]
async fn userinfo_cannot_vouch_for_another_account_or_address() {
    let issuer = ScriptedIssuer::start(json!({}));
    for (token, userinfo, message) in [
        (json!({}), json!({"sub": "8"}), "different accounts"),
        (json!({}), json!({"sub": null}), "no text claim \"sub\""),
        (json!({"email": "lee@shop.test"}), json!({}), "not verified"),
        (
            json!({"email_verified": true}),
            json!({"email_verified": false}),
            "not verified",
        ),
        (json!({"groups": []}), json!({}), "in no group"),
    ] {
        issuer.issues(token);
        issuer.always("/userinfo", 200, with(person(), userinfo));
        assert_fails(issuer.login(json!({})).await, message);
    }
}

#[tokio::test]
async fn a_claim_may_be_nested_or_named_by_a_url() {
    let issuer = ScriptedIssuer::start(json!({}));
    issuer.issues(with(
        person(),
        json!({"realm": {"id": 1}, "https://shop.test/r": "beam"}),
    ));
    issuer.always(
        "/userinfo",
        200,
        json!({"sub": "7", "realm": {"roles": ["beam"]}}),
    );
    for name in ["realm.roles", "https://shop.test/r"] {
        issuer.login(json!({"groups_claim": name})).await.unwrap();
    }
}

#[tokio::test]
async fn a_refusal_names_what_was_received() {
    let issuer = ScriptedIssuer::start(json!({"userinfo_endpoint": null}));
    for (changes, message, ends_login) in [
        (
            json!({"groups": ["/beam", "ops"]}),
            r#""groups": "/beam", "ops""#,
            true,
        ),
        (
            json!({"groups": vec!["größe"; 900]}),
            "... (900 in all)",
            true,
        ),
        (json!({"groups": null, "memberOf": []}), "memberOf", true),
        (json!({"email_verified": null}), "\"oid\"", true),
        (json!({"email": null, "upn": "k"}), "upn", false),
        (
            json!({"groups": null, "hasgroups": true}),
            "left out",
            false,
        ),
        (
            json!({"groups": null, "_claim_names": {"groups": "s"}}),
            "left out",
            false,
        ),
    ] {
        issuer.issues(with(person(), changes));
        let result = issuer.login(json!({})).await;
        assert_eq!(
            matches!(result, Err(Error::Refused(_))),
            ends_login,
            "{message}"
        );
        assert_fails(result, message);
    }
}

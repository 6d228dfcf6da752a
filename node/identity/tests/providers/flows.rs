//! What each flow sends, and which responses it accepts.

use crate::scripted_issuer::{NOW_MS, ScriptedIssuer, assert_fails, fields};
use aiex_identity::{Error, SignOnStep};
use base64::prelude::{BASE64_URL_SAFE_NO_PAD as BASE64, Engine as _};
use ring::digest::{SHA256, digest};
use serde_json::json;

#[tokio::test]
async fn scopes_and_prompt_follow_the_metadata_unless_they_are_set() {
    let all = "openid email groups offline_access";
    let few = json!({"scopes_supported": ["email", "profile"]});
    let entra = json!({"cloud_instance_name": "cloud.test"});
    for (metadata, settings, scope, prompt) in [
        (&json!({}), json!({}), all, Some("consent")),
        (&json!({}), json!({"prompt": ""}), all, None),
        (&few, json!({}), "openid email", None),
        (
            &few,
            json!({"user_claim": "oid"}),
            "openid email profile",
            None,
        ),
        (&few, json!({"scopes": ["openid", "x"]}), "openid x", None),
        (&entra, json!({}), all, None),
        (&entra, json!({"prompt": "login"}), all, Some("login")),
    ] {
        let party = ScriptedIssuer::start(metadata.clone()).party(settings);
        let url = party.begin_in_browser(9).await.unwrap().url;
        let query = fields(url.split_once('?').unwrap().1.as_bytes());
        assert_eq!(query["scope"], scope);
        assert_eq!(query["prompt"].as_str(), prompt, "{url}");
    }
}

#[tokio::test]
async fn the_client_authenticates_by_one_method() {
    let (basic, post) = ("client_secret_basic", "client_secret_post");
    let in_header = json!(["Basic YXBwOnM=", null, null]);
    let in_form = json!([null, "app", "s"]);
    for (offered, secret, chosen, expected) in [
        (json!(null), Some("s"), None, &in_header),
        (json!([post, basic]), Some("s"), None, &in_header),
        (json!([post]), Some("s"), None, &in_form),
        (json!([basic]), Some("s"), Some(post), &in_form),
        (json!([basic]), None, None, &json!([null, "app", null])),
    ] {
        let issuer =
            ScriptedIssuer::start(json!({"token_endpoint_auth_methods_supported": offered}));
        let settings = json!({"client_secret": secret, "client_auth": chosen});
        issuer.login(settings.clone()).await.unwrap();
        issuer.party(settings).revoke("r").await.unwrap();
        for path in ["/token", "/revocation"] {
            let request = &issuer.requests(path)[0];
            let sent = ["authorization", "client_id", "client_secret"].map(|name| &request[name]);
            assert_eq!(&json!(sent), expected);
        }
    }
}

#[tokio::test]
async fn the_device_flow_uses_pkce_and_drops_a_client_id_that_is_rejected() {
    let issuer = ScriptedIssuer::start(json!({}));
    let path = "/device_authorization";
    issuer.always(
        path,
        200,
        json!({"device_code": "d", "user_code": "U", "verification_url": issuer.url}),
    );
    issuer.once(path, 400, json!({"error": "invalid_request"}));
    issuer.login(json!({"client_secret": "s"})).await.unwrap();
    let begun = issuer.requests(path);
    assert_eq!(begun[0]["client_id"], "app");
    assert!(begun[1]["client_id"].is_null());
    let verifier = &issuer.requests("/token")[0]["code_verifier"];
    let hash = digest(&SHA256, verifier.as_str().unwrap().as_bytes());
    assert_eq!(begun[1]["code_challenge"], BASE64.encode(hash));
}

#[tokio::test]
async fn polling_accepts_any_status_and_the_ticket_of_an_older_node() {
    let issuer = ScriptedIssuer::start(json!({}));
    let party = issuer.party(json!({}));
    let pending = serde_json::from_value(json!({"Device": {"device_code": "d"}})).unwrap();
    let poll = || party.finish(&pending, "", NOW_MS);
    issuer.once("/token", 428, json!({"error": "authorization_pending"}));
    assert!(matches!(
        poll().await,
        Ok(SignOnStep::Waiting { slow_down: false })
    ));
    issuer.once("/token", 429, json!({"error": "slow_down"}));
    assert!(matches!(
        poll().await,
        Ok(SignOnStep::Waiting { slow_down: true })
    ));
    issuer.once("/token", 400, json!({"error": "authorization_declined"}));
    assert!(matches!(poll().await, Err(Error::Refused(_))));
    issuer.once("/token", 200, json!({"access_token": "a"}));
    assert_fails(poll().await, "no id_token");
    assert!(matches!(poll().await, Ok(SignOnStep::Done(_))));
}

#[tokio::test]
async fn a_renewal_needs_no_id_token_and_never_loses_the_refresh_token() {
    let issuer = ScriptedIssuer::start(json!({}));
    let party = issuer.party(json!({}));
    issuer.once("/token", 200, json!({"access_token": "a"}));
    let renewed = party.renew("old", NOW_MS).await.unwrap();
    assert_eq!(renewed.identity.unwrap().refresh_token.unwrap(), "old");

    issuer.always("/userinfo", 503, "");
    for id_token in [None, Some(issuer.sign(json!({}))), Some("junk".to_owned())] {
        issuer.once(
            "/token",
            200,
            json!({"access_token": "a", "refresh_token": "new", "id_token": id_token}),
        );
        let renewed = party.renew("old", NOW_MS).await.unwrap();
        assert_eq!(renewed.refresh_token, "new");
        assert!(matches!(
            renewed.identity,
            Err(Error::Unreachable(_) | Error::Protocol(_))
        ));
    }
}

#[tokio::test]
async fn revocation_reports_what_happened() {
    let issuer = ScriptedIssuer::start(json!({}));
    let switched_off = issuer.party(json!({"revoke_at_logout": false}));
    assert_eq!(switched_off.revoke("kept").await, Ok(false));
    let party = issuer.party(json!({}));
    assert_eq!(party.revoke("r").await, Ok(true));
    assert_eq!(issuer.requests("/revocation")[0]["token"], "r");
    issuer.once("/revocation", 400, json!({"error": "invalid_token"}));
    assert_eq!(party.revoke("r").await, Ok(true));
    issuer.once("/revocation", 401, "");
    assert_fails(party.revoke("r").await, "401");
    let without = ScriptedIssuer::start(json!({"revocation_endpoint": null}));
    assert_eq!(without.party(json!({})).revoke("r").await, Ok(false));
}

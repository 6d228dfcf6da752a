//! Maps a provider's claims to a user, roles and a team. A refusal lists the claims or groups that were received.

use crate::{Config, Error};
use aiex_security::AccessRole;
use serde_json::Value;
use std::collections::BTreeSet;

/// Bounds a list in a message, which travels in a header and goes to the audit log.
const LIST_CHARACTERS_MAX: usize = 500;

/// A person as the provider vouches for them now.
pub struct Identity {
    /// The provider's own name for the account, which never changes.
    pub subject: String,
    pub user: String,
    pub roles: Vec<AccessRole>,
    pub team: Option<String>,
    pub refresh_token: Option<String>,
}

pub(crate) fn identity(
    config: &Config,
    claims: &Value,
    refresh_token: Option<&str>,
) -> Result<Identity, Error> {
    let user = user(config, claims)?;
    let received = claim(claims, &config.groups_claim);
    let groups = config
        .group
        .iter()
        .filter(|group| names(received, &group.name));
    let roles: BTreeSet<_> = groups.clone().flat_map(|group| &group.roles).collect();
    if roles.is_empty() {
        return Err(no_role(config, claims, user));
    }
    Ok(Identity {
        subject: text(claims, "sub")?.to_owned(),
        user: user.to_owned(),
        roles: roles.into_iter().copied().collect(),
        team: groups.filter_map(|group| group.team.clone()).next(),
        refresh_token: refresh_token.map(str::to_owned),
    })
}

/// The first claim that is needed and that userinfo might still supply.
pub(crate) fn missing<'a>(config: &'a Config, claims: &Value) -> Option<&'a str> {
    let needed = [
        Some(config.user_claim.as_str()),
        (config.user_claim == "email").then_some("email_verified"),
        (!has_group_overage(config, claims)).then_some(config.groups_claim.as_str()),
    ];
    needed
        .into_iter()
        .flatten()
        .find(|name| claim(claims, name).is_null())
}

/// Adds userinfo to the claims of an ID token. Where both have a claim, the ID token wins.
pub(crate) fn merge(mut claims: Value, userinfo: &Value) -> Result<Value, Error> {
    if text(&claims, "sub")? != text(userinfo, "sub")? {
        return Err(Error::Protocol(
            "userinfo and the ID token are for different accounts".to_owned(),
        ));
    }
    // `email_verified` applies only to the address that it came with.
    if claims["email"].is_null() {
        claims["email_verified"] = Value::Null;
    } else if userinfo
        .get("email")
        .is_some_and(|it| *it != claims["email"])
        && claims["email_verified"].is_null()
    {
        claims["email_verified"] = false.into();
    }
    fill(&mut claims, userinfo);
    Ok(claims)
}

/// Looks up a claim by its whole name, which may be a URL, or else as a path such as `realm_access.roles`.
pub(crate) fn claim<'a>(claims: &'a Value, name: &str) -> &'a Value {
    claims
        .get(name)
        .unwrap_or_else(|| name.split('.').fold(claims, |outer, key| &outer[key]))
}

/// The items of a list, or the single value.
pub(crate) fn values(claim: &Value) -> &[Value] {
    claim
        .as_array()
        .map_or(std::slice::from_ref(claim), Vec::as_slice)
}

/// True when a claim is this text, or a list that has it.
pub(crate) fn names(claim: &Value, wanted: &str) -> bool {
    values(claim).iter().any(|one| one == wanted)
}

/// Lists the names of the claims, without their values.
pub(crate) fn received(claims: &Value) -> String {
    let all = claims.as_object().into_iter().flatten();
    let present = all.filter(|(_, value)| !value.is_null());
    format!(
        "claims received: {}",
        list(present.map(|(name, _)| name.clone()))
    )
}

pub(crate) fn list(items: impl Iterator<Item = String>) -> String {
    let items: Vec<_> = items.collect();
    let text = items.join(", ");
    match text.chars().count() {
        0 => "none".to_owned(),
        1..=LIST_CHARACTERS_MAX => text,
        _ => format!("{text:.LIST_CHARACTERS_MAX$}... ({} in all)", items.len()),
    }
}

/// The JSON parser's nesting limit bounds the recursion.
fn fill(known: &mut Value, more: &Value) {
    if known.is_null() {
        known.clone_from(more);
    } else if let (Some(known), Some(more)) = (known.as_object_mut(), more.as_object()) {
        for (name, value) in more {
            fill(known.entry(name).or_insert(Value::Null), value);
        }
    }
}

fn user<'a>(config: &Config, claims: &'a Value) -> Result<&'a str, Error> {
    let user = text(claims, &config.user_claim)?;
    let verified = &claims["email_verified"];
    if config.user_claim != "email" || *verified == true || *verified == "true" {
        return Ok(user);
    }
    let mut message = format!("the identity provider has not verified the address {user}");
    if verified.is_null() {
        message += &format!(
            "; if it never sends email_verified, set sign_on.user_claim to a claim that users cannot change: \"oid\" for Microsoft Entra, otherwise \"sub\"; {}",
            received(claims)
        );
    }
    Err(Error::Refused(message))
}

fn text<'a>(claims: &'a Value, name: &str) -> Result<&'a str, Error> {
    claim(claims, name).as_str().ok_or_else(|| {
        Error::Protocol(format!(
            "the identity provider sent no text claim {name:?}; {}",
            received(claims)
        ))
    })
}

fn has_group_overage(config: &Config, claims: &Value) -> bool {
    !claims["_claim_names"][&config.groups_claim].is_null()
        || config.groups_claim == "groups" && claims["hasgroups"] == true
}

fn no_role(config: &Config, claims: &Value, user: &str) -> Error {
    let name = &config.groups_claim;
    match claim(claims, name) {
        // Not a refusal, which would revoke the login: the user may still be in the group.
        Value::Null if has_group_overage(config, claims) => Error::Protocol(format!(
            "the identity provider left out the groups of {user}, as Microsoft Entra does above 200 groups; assign app roles and set sign_on.groups_claim = \"roles\""
        )),
        Value::Null => Error::Refused(format!(
            "the identity provider sent no claim {name:?} for {user}; check the user's groups, sign_on.groups_claim and sign_on.scopes; {}",
            received(claims)
        )),
        groups => Error::Refused(format!(
            "{user} is in no group that has a role in this cluster; groups in the claim {name:?}: {}",
            list(values(groups).iter().map(Value::to_string))
        )),
    }
}

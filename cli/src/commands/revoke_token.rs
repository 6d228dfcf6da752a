//! `aiex revoke token ID` and `aiex revoke tokens --user NAME`

use super::unknown_names;
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use aiex_proto::code::ErrorCode;
use aiex_proto::v1::{ListTokensRequest, RevokeTokenRequest, TokenInfo, WhoAmIRequest};
use serde_json::json;

pub(super) fn run(invocation: &Invocation, token_id: String) -> Result<Exit, Error> {
    let request = RevokeTokenRequest {
        token_id: token_id.clone(),
    };
    invocation.call(async |client| Ok(client.revoke_token(request).await?))?;
    invocation
        .output
        .either(&json!({"revoked": token_id}), |_| {
            format!("revoked {token_id}")
        })?;
    Ok(Exit::Done)
}

pub(super) fn of_user(invocation: &Invocation, user: &str) -> Result<Exit, Error> {
    let revoked = invocation.call(async |client| {
        let caller = client.who_am_i(WhoAmIRequest {}).await?;
        let mut tokens = client.list_tokens(ListTokensRequest {}).await?.tokens;
        tokens.retain(|token| is_owned_by(token, user) && needs_revoking(token, &caller.user));
        // It may be the last one of an administrator.
        let own = caller.token_id;
        if tokens.iter().any(|it| it.token_id == own) {
            tokens.retain(|it| it.token_id != own);
            invocation.output.warn(&format!(
                "the token that you are using stays valid; to revoke it too: aiex revoke token {own}"
            ));
        }
        for token in &tokens {
            client
                .revoke_token(RevokeTokenRequest {
                    token_id: token.token_id.clone(),
                })
                .await?;
        }
        Ok(tokens)
    })?;
    if revoked.is_empty() {
        unknown_names::warn(invocation, vec![format!("user:{user}")]);
        return Err(Error::refused(
            ErrorCode::NotFound,
            format!("found no token of {user:?} to revoke"),
            "see: aiex list tokens; only admins can revoke other users' tokens",
        ));
    }
    let ids = Vec::from_iter(revoked.iter().map(|it| it.token_id.as_str()));
    invocation
        .output
        .either(&json!({"user": user, "revoked": ids}), |_| {
            format!("revoked {}", ids.join(", "))
        })?;
    if revoked.iter().any(|it| it.renewable_until_unix_ms > 0) {
        invocation.output.note("this person can log in again until the identity provider removes them from their groups");
    }
    Ok(Exit::Done)
}

fn is_owned_by(token: &TokenInfo, user: &str) -> bool {
    token.user == user || user.contains('@') && token.user.eq_ignore_ascii_case(user)
}

/// A login that has ended still reserves its user's name, until somebody else revokes it.
fn needs_revoking(token: &TokenInfo, caller: &str) -> bool {
    let reserves_name = token.renewable_until_unix_ms > 0 && !token.frees_name;
    !token.revoked || reserves_name && token.user != caller
}

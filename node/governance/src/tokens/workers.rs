//! Tokens of workers: each is for one session, and ends when the sender's token is revoked, not when that expires.

use super::TokenDirectory;
use crate::Refusal;
use aiex_proto::code::ErrorCode;
use aiex_security::{AccessRole, MintedToken, NewToken, TokenRecord, WORKER_SCOPE, mint};
use aiex_session::SessionId;

impl TokenDirectory {
    /// Makes a token that opens nothing until it is stored. `None` when the sender's has been revoked.
    pub async fn mint_for_worker(
        &self,
        user: &str,
        parent: &str,
        session: SessionId,
        lifetime_ms: u64,
    ) -> Result<Option<MintedToken>, Refusal> {
        let wanted = NewToken {
            user: user.to_owned(),
            roles: vec![AccessRole::Developer],
            scopes: Vec::new(),
            label: "worker".to_owned(),
            lifetime_ms,
        };
        let mut token = mint(wanted, self.clock.now_unix_ms()).map_err(Refusal::internal)?;
        token.record.scopes = vec![format!("{WORKER_SCOPE}{session}")];
        token.record.parent = Some(parent.to_owned());
        Ok((!self.has_lost_access(parent).await?).then_some(token))
    }

    /// The token that a console's token was made from: a task outlasts signing out, but not a revocation of that.
    pub async fn origin_of(&self, token_id: &str) -> Result<String, Refusal> {
        Ok(self
            .look_up(token_id)
            .await?
            .parent
            .unwrap_or_else(|| token_id.to_owned()))
    }

    pub async fn remove_of_worker(&self, token_id: &str) -> Result<(), Refusal> {
        match self.find(token_id).await? {
            Some((token, _)) => self.remove(&token).await,
            None => Ok(()),
        }
    }

    pub(super) async fn has_lost_access(&self, parent: &str) -> Result<bool, Refusal> {
        match self.look_up(parent).await {
            Ok(it) => Ok(it.revoked
                || !it
                    .roles
                    .iter()
                    .any(|role| matches!(role, AccessRole::Developer | AccessRole::Lead))),
            // a CI job's token is removed soon after it has expired
            Err(removed) if removed.code == ErrorCode::Unauthenticated => Ok(false),
            Err(error) => Err(error),
        }
    }
}

pub(super) fn is_of_worker(token: &TokenRecord) -> bool {
    token
        .scopes
        .iter()
        .any(|scope| scope.starts_with(WORKER_SCOPE))
}

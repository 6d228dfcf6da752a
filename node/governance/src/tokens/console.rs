//! Tokens of the console. A ticket is a token that lives a minute and can only be exchanged, once, for a new secret.

use super::TokenDirectory;
use super::workers::is_of_worker;
use crate::Refusal;
use aiex_proto::code::ErrorCode;
use aiex_security::{Action, MintedToken, NewToken, TokenRecord, mint};
use secrecy::ExposeSecret as _;

const TICKET_MS: u64 = 60_000;
const SIGNED_IN_MS: u64 = 12 * 3_600_000;
/// Of one person; one more removes the oldest.
const TOKENS_MAX: usize = 20;
/// An earlier release would not end such a token with its parent.
const LEVEL: u32 = 4;
/// What the pages need.
const ACTIONS: &[Action] = {
    use Action::*;
    &[
        ProfileRead,
        SessionRead,
        SessionWrite,
        SessionCreate,
        SessionList,
        SessionFork,
        SessionArchive,
        SessionExport,
        WorkspaceRead,
        ClusterRead,
        ClusterOperate,
        BudgetRead,
        AuditRead,
        TokenRevoke,
    ]
};

impl TokenDirectory {
    /// Returns a ticket for the owner of a token.
    pub async fn create_ticket(&self, token_id: &str) -> Result<String, Refusal> {
        if self.coordinator.table().feature_level < LEVEL {
            return Err(Refusal::new(
                ErrorCode::Conflict,
                format!(
                    "a sign-in link needs feature level {LEVEL}, which an operator enables after upgrading all nodes"
                ),
                "open /console on a node and paste your token",
            ));
        }
        let parent = self.record(token_id).await?;
        if parent.parent.is_some() {
            return Err(unusable());
        }
        let now = self.clock.now_unix_ms();
        let mut earlier = self.list().await?;
        earlier.retain(|it| it.user == parent.user && it.parent.is_some() && !is_of_worker(it));
        earlier.sort_by_key(|it| (it.revoked, -it.expires_unix_ms));
        // A node that is unsure of the time takes no token for expired.
        let retention_unix_ms = self.clock.retention_unix_ms().unwrap_or(i64::MIN);
        for (place, token) in (1..).zip(&earlier) {
            if place >= TOKENS_MAX || token.still_valid(retention_unix_ms).is_err() {
                self.remove(token).await?;
            }
        }
        let mut ticket = mint(child(&parent, &[Action::ConsoleOpen], TICKET_MS, now), now)
            .map_err(Refusal::internal)?;
        ticket.record.parent = Some(parent.token_id);
        self.issue("token.issued", ticket, 0).await
    }

    /// Returns the token that replaces a ticket.
    pub async fn redeem_ticket(&self, token_id: &str) -> Result<String, Refusal> {
        let (ticket, version) = self.find(token_id).await?.ok_or_else(unusable)?;
        let is_unused = ticket.scopes == [Action::ConsoleOpen.name()] && !ticket.revoked;
        let parent = self
            .record(
                ticket
                    .parent
                    .as_ref()
                    .filter(|_| is_unused)
                    .ok_or_else(unusable)?,
            )
            .await?;
        let now = self.clock.now_unix_ms();
        let token = ticket
            .renewed(child(&parent, ACTIONS, SIGNED_IN_MS, now), now)
            .map_err(Refusal::internal)?;
        self.issue("token.renewed", token, version).await
    }

    /// Takes away what the token's parent has lost since.
    pub(super) async fn within_parent(
        &self,
        mut token: TokenRecord,
    ) -> Result<TokenRecord, Refusal> {
        if let Some(parent) = token.parent.as_ref().filter(|_| is_of_worker(&token)) {
            token.revoked |= self.has_lost_access(parent).await?;
        } else if let Some(parent) = &token.parent {
            let parent = self.look_up(parent).await?;
            narrow_to_parent(&mut token, &parent);
        }
        Ok(token)
    }

    async fn issue(
        &self,
        action: &str,
        token: MintedToken,
        version: u64,
    ) -> Result<String, Refusal> {
        self.store_recorded(action, &token.record, version).await?;
        Ok(token.text.expose_secret().to_owned())
    }
}

/// Takes from a console's token what the token that it was made from has lost.
pub(super) fn narrow_to_parent(token: &mut TokenRecord, parent: &TokenRecord) {
    token.revoked |= parent.revoked || parent.replaced_unix_ms().is_some();
    // only a renewal asks the identity provider whether the account still exists
    if parent.sign_on.is_some() {
        token.expires_unix_ms = token.expires_unix_ms.min(parent.expires_unix_ms);
    }
    token.roles.retain(|role| parent.roles.contains(role));
}

/// Never wider or longer than its parent. No scopes would mean all, and no lifetime for ever.
fn child(parent: &TokenRecord, actions: &[Action], lifetime_ms: u64, now: i64) -> NewToken {
    let is_granted = |action: &&Action| {
        **action == Action::ProfileRead
            || parent.scopes.is_empty()
            || parent.scopes.iter().any(|scope| action.is_in(scope))
    };
    let login_left_ms = parent
        .sign_on
        .as_ref()
        .map(|it| u64::try_from(it.ends_unix_ms - now).unwrap_or(0));
    NewToken {
        user: parent.user.clone(),
        roles: parent.roles.clone(),
        scopes: actions
            .iter()
            .filter(is_granted)
            .map(ToString::to_string)
            .collect(),
        label: "console".to_owned(),
        lifetime_ms: login_left_ms
            .or(parent.left_ms(now))
            .unwrap_or(lifetime_ms)
            .clamp(1, lifetime_ms),
    }
}

fn unusable() -> Refusal {
    Refusal::new(
        ErrorCode::Unauthenticated,
        "this sign-in link was already used, or is not valid",
        "get a new sign-in link with: aiex open console",
    )
}

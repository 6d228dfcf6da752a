//! What the tokens say about their owners: their roles, and which account of the identity provider has a name.

use super::{NAMESPACE, TokenDirectory, decode};
use crate::Refusal;
use crate::call_audit as audit;
use aiex_audit::AuditRecord;
use aiex_proto::code::ErrorCode;
use aiex_security::{AccessRole, SignOnRecord, TokenRecord};
use serde_json::{Value, json};
use std::collections::{BTreeSet, HashMap};

/// Logins of one person that are kept; each one more ends the one that was renewed longest ago.
const LOGINS_MAX: usize = 20;
/// Unexpired tokens of one workload user. One more is refused, because ending another would break a running job.
const WORKLOAD_TOKENS_MAX: usize = 1_000;
/// Expired tokens that one exchange removes; more than it adds, so they do not accumulate.
const REMOVED_PER_EXCHANGE_MAX: usize = 4;
/// The account of all workloads. It keeps jobs and people from signing on under each other's names.
const WORKLOAD_SUBJECT: &str = "aiex:workload";

impl TokenDirectory {
    /// The roles of a person's valid tokens together; without any, those of the last. A turn outlives its token.
    pub fn roles_of(&self, user: &str) -> BTreeSet<AccessRole> {
        let (people, now) = (self.people.borrow(), self.clock.now_unix_ms());
        let tokens = people
            .get(user)
            .into_iter()
            .flatten()
            .filter(|it| it.parent.is_none());
        let roles: BTreeSet<_> = tokens
            .clone()
            .filter(|token| token.still_valid(now).is_ok() && token.replaced_unix_ms().is_none())
            .flat_map(|token| token.roles.clone())
            .collect();
        match tokens.max_by_key(|token| token.created_unix_ms) {
            Some(last) if roles.is_empty() => last.roles.iter().copied().collect(),
            _ => roles,
        }
    }

    /// Reads this node's copy of the register.
    pub async fn learn_people(&self) -> Result<(), Refusal> {
        let mut people: HashMap<_, Vec<_>> = HashMap::new();
        for token in self
            .coordinator
            .registry_list_local(NAMESPACE)
            .await?
            .iter()
            .flat_map(|entry| decode(&entry.value))
        {
            people.entry(token.user.clone()).or_default().push(token);
        }
        self.people.send_replace(people);
        Ok(())
    }

    /// A new token may be used before this node has read the register again.
    pub(super) fn meet(&self, token: &TokenRecord) {
        self.people.send_modify(|people| {
            let known = people.entry(token.user.clone()).or_default();
            if known.iter().all(|known| known.token_id != token.token_id) {
                known.push(token.clone());
            }
        });
    }

    /// Refuses a name that another account has signed on with, and makes room for one more login.
    pub async fn prepare_sign_on(&self, user: &str, subject: &str) -> Result<(), Refusal> {
        let mut logins = self.logins_of(user, subject).await?;
        logins.sort_by_key(|token| (token.revoked, -token.expires_unix_ms));
        for old in logins.iter().skip(LOGINS_MAX - 1) {
            self.remove(old).await?;
        }
        Ok(())
    }

    /// Stores the token of a CI job, and removes expired ones of the same user.
    pub async fn store_for_workload(
        &self,
        mut token: TokenRecord,
        grant: &aiex_identity::WorkloadGrant,
    ) -> Result<(), Refusal> {
        let now = self.clock.now_unix_ms();
        let known = self.logins_of(&token.user, WORKLOAD_SUBJECT).await?;
        if known.iter().any(|it| it.token_id == token.token_id) {
            return Err(Refusal::new(
                ErrorCode::Unauthenticated,
                "this ID token has been exchanged already",
                "log in once in a job, or ask the CI system for a new ID token",
            ));
        }
        // a record is kept for as long as its ID token could be presented again
        let retention_unix_ms = self.clock.retention_unix_ms().unwrap_or(i64::MIN);
        let is_over = |old: &&TokenRecord| {
            let sign_on = old.sign_on.as_ref();
            sign_on.is_none_or(|sign_on| sign_on.ends_unix_ms <= retention_unix_ms)
        };
        let (expired, unexpired): (Vec<_>, Vec<_>) =
            known.iter().partition(|it| it.expires_unix_ms <= now);
        if unexpired.len() >= WORKLOAD_TOKENS_MAX {
            return Err(Refusal::new(
                ErrorCode::LimitReached,
                format!(
                    "{} already has {WORKLOAD_TOKENS_MAX} unexpired tokens",
                    token.user
                ),
                "wait until a token expires, or lower token_ms in its [[sign_on.workload]]",
            ));
        }
        for old in expired
            .into_iter()
            .filter(is_over)
            .take(REMOVED_PER_EXCHANGE_MAX)
        {
            self.remove(old).await?;
        }
        token.sign_on = Some(SignOnRecord {
            subject: WORKLOAD_SUBJECT.to_owned(),
            ends_unix_ms: token.expires_unix_ms.max(grant.expires_unix_ms),
            rule: Some(grant.rule.clone()),
            previous: None,
            frees_name: false,
            replaced_unix_ms: None,
        });
        let mut record = self.record_of("token.issued", &token);
        record.add(json!({"workload": grant.subject}));
        audit::with_change(
            &self.journal,
            move || Some(record.clone()),
            self.store(&token, Some(0)),
        )
        .await?
    }

    /// Names this node's `[[sign_on.workload]]`. A token that another rule gave is refused.
    pub fn set_workload_rules(&self, digests: Vec<String>) {
        self.workload_rules.get_or_init(|| digests);
    }

    pub(super) fn check_workload_rule(&self, token: &TokenRecord) -> Result<(), Refusal> {
        let rule = token.sign_on.as_ref().and_then(|it| it.rule.as_ref());
        if rule.is_none_or(|rule| {
            self.workload_rules
                .get()
                .is_some_and(|all| all.contains(rule))
        }) {
            return Ok(());
        }
        Err(Refusal::new(
            ErrorCode::Unauthenticated,
            "the [[sign_on.workload]] that gave this token was changed or removed",
            "log in with a new ID token",
        ))
    }

    /// Lists a user's logins. Fails if the name belongs to another account.
    async fn logins_of(&self, user: &str, subject: &str) -> Result<Vec<TokenRecord>, Refusal> {
        let mut logins = self.list().await?;
        logins.retain(|token| token.user == user && token.sign_on.is_some());
        if logins
            .iter()
            .flat_map(|token| &token.sign_on)
            .any(|it| it.subject != subject && !it.frees_name)
        {
            let message =
                format!("another account of the identity provider has signed on as {user}");
            return Err(Refusal::new(
                ErrorCode::PermissionDenied,
                message,
                "an administrator can release the user name: aiex revoke tokens --user NAME",
            ));
        }
        Ok(logins)
    }

    pub(super) async fn remove(&self, token: &TokenRecord) -> Result<(), Refusal> {
        let record = self.record_of("token.removed", token);
        let request = uuid::Uuid::now_v7().to_string();
        let removed =
            self.coordinator
                .registry_delete(NAMESPACE, token.token_id.as_bytes(), None, &request);
        audit::with_change(&self.journal, move || Some(record.clone()), removed).await??;
        Ok(())
    }

    /// Stores a token that no caller with a token asked for, with its own audit record.
    pub async fn store_recorded(
        &self,
        action: &str,
        token: &TokenRecord,
        version: u64,
    ) -> Result<(), Refusal> {
        let record = self.record_of(action, token);
        audit::with_change(
            &self.journal,
            move || Some(record.clone()),
            self.store(token, Some(version)),
        )
        .await?
    }

    fn record_of(&self, action: &str, token: &TokenRecord) -> AuditRecord {
        let mut record = AuditRecord {
            user: token.user.clone(),
            resource: token.token_id.clone(),
            ..AuditRecord::new(action, self.clock.now_unix_ms())
        };
        audit::stand_for_call(&mut record);
        record.add(details(token));
        record
    }
}

/// What the audit log says of a token.
pub(super) fn details(token: &TokenRecord) -> Value {
    json!({"owner": token.user, "roles": token.roles, "scopes": token.scopes, "expires_unix_ms": token.expires_unix_ms})
}

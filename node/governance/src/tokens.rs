//! The directory of tokens: records in the cluster's register, believed ones in memory.
//!
//! Memory lasts until this node hears of any change of the register, which takes a connected node milliseconds; then
//! whatever runs in a token's name is looked at again, too. A node that is cut off hears when it is connected again:
//! until then it lets nobody change the cluster, and after `cluster.isolation_ms_max` it believes no token.

mod console;
mod logins;
mod people;
mod workers;

use crate::Refusal;
use crate::call_audit as audit;
use aiex_coordinator::{ClusterClock, Handle};
use aiex_journal::SessionStore;
use aiex_proto::code::ErrorCode;
use aiex_security::{
    AccessRole, MintedToken, NewToken, PresentedToken, Principal, TokenRecord, mint, verify,
};
use secrecy::ExposeSecret;
use std::collections::HashMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;
use tokio::sync::watch;

/// Name space of token records in the cluster's register.
const NAMESPACE: &str = "tokens";
/// Longest wait for the end of a token's life before its time is looked at again: clocks are put right.
const LIFE_LOOKED_AT: Duration = Duration::from_secs(60);
/// How long the first request of a new cluster may wait until its token counts as used.
const USE_NOTED_WITHIN: Duration = Duration::from_millis(500);
/// Most records remembered at once.
const BELIEVED_MAX: usize = 4096;

/// Why a node could not give its cluster an administrator.
#[derive(Debug, thiserror::Error)]
#[error("could not create the first admin token: {0}")]
pub struct FirstTokenError(String);

/// Whether an administrator can enter the cluster.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Entrance {
    /// Some administrator's token is valid, and somebody has it.
    Open,
    /// The only one is the first token, which this node made and nobody ever presented; this is its id.
    Unused(String),
    /// No administrator's token is valid, or there never was one.
    Closed,
}

/// Finds, makes and ends tokens.
pub struct TokenDirectory {
    workload_rules: std::sync::OnceLock<Vec<String>>,
    coordinator: Handle,
    clock: ClusterClock,
    /// Records, each with the change of the register that was the newest before it was read.
    believed: Mutex<HashMap<String, (u64, TokenRecord)>>,
    /// The newest change of the register that this node has heard of.
    heard: watch::Sender<u64>,
    journal: Arc<SessionStore>,
    /// Every token by its owner.
    people: watch::Sender<HashMap<String, Vec<TokenRecord>>>,
}

impl TokenDirectory {
    /// A directory over the cluster's register.
    pub fn new(coordinator: Handle, journal: Arc<SessionStore>) -> Self {
        Self {
            clock: coordinator.clock().clone(),
            coordinator,
            believed: Mutex::new(HashMap::new()),
            workload_rules: Default::default(),
            heard: watch::Sender::new(0),
            journal,
            people: watch::Sender::default(),
        }
    }

    /// Notes that the register has changed: nothing is believed from memory any more.
    pub fn hear(&self, change: u64) {
        self.heard.send_replace(change);
    }

    /// A number that grows with every change of tokens, policy or teams.
    pub fn revision(&self) -> u64 {
        *self.heard.borrow()
    }

    /// Tells who presents a token.
    pub async fn authenticate(&self, text: &str) -> Result<Principal, Refusal> {
        let presented = PresentedToken::parse(text).map_err(unbelieved)?;
        let record = self.record(presented.id()).await?;
        let mut principal = verify(&record, &presented, self.clock.now_unix_ms());
        // another node may have renewed it a moment ago
        if matches!(principal, Err(aiex_security::Error::TokenUnknown))
            && (record.sign_on.is_some() || record.parent.is_some())
            && let Some((newest, _)) = Box::pin(self.find(presented.id())).await?
        {
            let newest = Box::pin(self.within_parent(newest)).await?;
            principal = verify(&newest, &presented, self.clock.now_unix_ms());
        }
        let principal = principal.map_err(|error| {
            audit::about(
                presented.id(),
                serde_json::json!({"reason": error.to_string()}),
            );
            ended(&record, error)
        })?;
        self.check_workload_rule(&record)?;
        if !record.unused_on.is_empty() {
            Box::pin(self.note_first_use(presented.id())).await;
        }
        Ok(principal)
    }

    /// Tells who presents a token by the record that a quorum has committed. This node's own copy may lack a revocation.
    pub async fn authenticate_by_quorum(&self, text: &str) -> Result<Principal, Refusal> {
        let presented = PresentedToken::parse(text).map_err(unbelieved)?;
        let mut record = self.committed(presented.id()).await?;
        // A worker's token changes nothing outside of its session.
        if let Some(parent) = record
            .parent
            .as_ref()
            .filter(|_| !workers::is_of_worker(&record))
        {
            let parent = self.committed(parent).await?;
            console::narrow_to_parent(&mut record, &parent);
        }
        verify(&record, &presented, self.clock.now_unix_ms()).map_err(|error| ended(&record, error))
    }

    async fn committed(&self, token_id: &str) -> Result<TokenRecord, Refusal> {
        let found = self.find(token_id).await?;
        let (record, _) = found.ok_or_else(|| unbelieved(aiex_security::Error::TokenUnknown))?;
        Ok(record)
    }

    /// Notes that the first token has reached its owner. Without a quorum the next use notes it.
    async fn note_first_use(&self, token_id: &str) {
        let noting = async {
            let heard = *self.heard.borrow();
            let Some((mut record, version)) = self.find(token_id).await? else {
                return Ok(());
            };
            if !record.unused_on.is_empty() {
                record.unused_on.clear();
                self.store(&record, Some(version)).await?;
            }
            self.remember(record, heard);
            Ok::<_, Refusal>(())
        };
        // Others may note it at the same time, so a refusal says nothing.
        let _ = tokio::time::timeout(USE_NOTED_WITHIN, noting).await;
    }

    /// Resolves when a token that was believed has ended, with what to tell its owner.
    pub async fn ended(&self, token_id: &str) -> Refusal {
        let (mut heard, mut roles) = (self.heard.subscribe(), None);
        loop {
            // Marked as seen before the look: a change during the look wakes us again.
            heard.borrow_and_update();
            let mut wait = LIFE_LOOKED_AT;
            // A register that does not answer says nothing about the token.
            let record = match self.record(token_id).await {
                Err(removed) if removed.code == ErrorCode::Unauthenticated => return removed,
                record => record,
            };
            if let Ok(record) = record {
                if roles
                    .get_or_insert_with(|| record.roles.clone())
                    .iter()
                    .any(|role| !record.roles.contains(role))
                {
                    return Refusal::new(
                        ErrorCode::Unavailable,
                        "your roles have changed",
                        "ask again",
                    );
                }
                let now = self.clock.now_unix_ms();
                if let Err(error) = record.still_valid(now) {
                    return ended(&record, error);
                }
                if let Some(left_ms) = record.left_ms(now) {
                    wait = wait.min(Duration::from_millis(left_ms));
                }
            }
            // The directory holds the other end.
            let _ = tokio::time::timeout(wait, heard.changed()).await;
        }
    }

    /// The record of a token as this node believes it.
    pub async fn record(&self, token_id: &str) -> Result<TokenRecord, Refusal> {
        let heard = *self.heard.borrow();
        if let Some(record) = self.remembered(token_id, heard) {
            return Ok(record);
        }
        let record = Box::pin(self.look_up(token_id)).await?;
        let record = Box::pin(self.within_parent(record)).await?;
        self.meet(&record);
        self.remember(record.clone(), heard);
        Ok(record)
    }

    /// Finds a record where it is quickest. This node's own copy of the register is enough for one that is there, so
    /// that an operator is believed without a quorum too; a token made a moment ago may not be in it yet.
    async fn look_up(&self, token_id: &str) -> Result<TokenRecord, Refusal> {
        let coordinator = &self.coordinator;
        if let Ok(Some(entry)) = coordinator
            .registry_get_local(NAMESPACE, token_id.as_bytes())
            .await
        {
            return decode(&entry.value);
        }
        self.committed(token_id).await
    }

    /// Makes a token that opens nothing before [`Self::accept_first`]: its text can be kept first.
    ///
    /// # Errors
    /// Unacceptable fields; the text is for the log.
    pub fn mint_first(&self, request: NewToken) -> Result<MintedToken, FirstTokenError> {
        let minted = mint(request, self.clock.now_unix_ms());
        let mut minted = minted.map_err(|error| FirstTokenError(error.to_string()))?;
        minted.record.unused_on = self.coordinator.node_id().to_string();
        Ok(minted)
    }

    /// Makes the first token valid, and ends those that never reached their owner.
    ///
    /// # Errors
    /// The register's; the text is for the log.
    pub async fn accept_first(&self, record: &TokenRecord) -> Result<(), FirstTokenError> {
        let accepted = async {
            let lost = self.list().await?;
            self.store_recorded("token.first", record, 0).await?;
            let is_lost =
                |known: &&TokenRecord| known.unused_on == record.unused_on && !known.revoked;
            for lost in lost.iter().filter(is_lost) {
                if let Some((lost, version)) = self.find(&lost.token_id).await? {
                    self.store_recorded(
                        "token.withdrawn",
                        &TokenRecord {
                            revoked: true,
                            ..lost
                        },
                        version,
                    )
                    .await?;
                }
            }
            Ok::<_, Refusal>(())
        };
        let accepted = accepted.await;
        accepted.map_err(|refusal| FirstTokenError(refusal.message))
    }

    /// Makes a token valid for whoever has a node's data directory.
    ///
    /// # Errors
    /// The registry's; the text is for the log.
    pub async fn accept_recovered(&self, mut record: TokenRecord) -> Result<(), FirstTokenError> {
        record.unused_on.clear();
        let stored = self.store_recorded("token.recovered", &record, 0).await;
        stored.map_err(|refusal| FirstTokenError(refusal.message))
    }

    /// Makes a token valid that the operator gave. One that was revoked stays so.
    ///
    /// # Errors
    /// The register's; the text is for the log.
    pub async fn accept_given(
        &self,
        token: &PresentedToken,
        request: NewToken,
    ) -> Result<(), FirstTokenError> {
        let record = token.record(request, self.clock.now_unix_ms());
        let record = record.map_err(|error| FirstTokenError(error.to_string()))?;
        match self.store_recorded("token.first", &record, 0).await {
            // Every node has it, and one of them is first.
            Err(refusal) if !matches!(self.find(token.id()).await, Ok(Some(_))) => {
                Err(FirstTokenError(refusal.message))
            }
            _ => Ok(()),
        }
    }

    /// Makes a token and stores its record. Gives the secret text, the only copy.
    pub async fn create(&self, request: NewToken) -> Result<(String, TokenRecord), Refusal> {
        let minted = mint(request, self.clock.now_unix_ms()).map_err(|error| {
            Refusal::invalid(error.to_string(), "see: aiex create token --help")
        })?;
        audit::about(&minted.record.token_id, people::details(&minted.record));
        self.store(&minted.record, Some(0)).await?;
        Ok((minted.text.expose_secret().to_owned(), minted.record))
    }

    /// Tells whether an administrator can enter the cluster.
    ///
    /// # Errors
    /// The register's; the text is for the log.
    pub async fn entrance(&self) -> Result<Entrance, FirstTokenError> {
        let records = self.list().await;
        let records = records.map_err(|refusal| FirstTokenError(refusal.message))?;
        let now = self.clock.now_unix_ms();
        // an administrator whose login has expired signs on again
        let opens = |record: &&TokenRecord| {
            record.roles.contains(&AccessRole::Admin)
                && record.parent.is_none()
                && (record.still_valid(now).is_ok() || record.sign_on.is_some() && !record.revoked)
        };
        let opening: Vec<_> = records.iter().filter(opens).collect();
        let here = self.coordinator.node_id().to_string();
        Ok(match opening[..] {
            [] => Entrance::Closed,
            // Others know nothing of its file.
            [only] if only.unused_on == here => Entrance::Unused(only.token_id.clone()),
            _ => Entrance::Open,
        })
    }

    pub async fn list(&self) -> Result<Vec<TokenRecord>, Refusal> {
        let entries = self
            .coordinator
            .registry_list(NAMESPACE)
            .await
            .map_err(Refusal::from)?;
        entries.iter().map(|entry| decode(&entry.value)).collect()
    }

    pub async fn find(&self, token_id: &str) -> Result<Option<(TokenRecord, u64)>, Refusal> {
        let entry = self
            .coordinator
            .registry_get(NAMESPACE, token_id.as_bytes())
            .await
            .map_err(Refusal::from)?;
        match entry {
            None => Ok(None),
            Some(entry) => Ok(Some((decode(&entry.value)?, entry.version))),
        }
    }

    pub async fn revoke(&self, token_id: &str, by: &str) -> Result<(), Refusal> {
        let (mut record, version) = self.find(token_id).await?.ok_or_else(|| {
            Refusal::new(
                ErrorCode::NotFound,
                format!("there is no token {token_id}"),
                "ask an administrator for the list of tokens",
            )
        })?;
        record.revoked = true;
        if let Some(sign_on) = &mut record.sign_on {
            sign_on.frees_name |= by != record.user;
        }
        audit::about(token_id, people::details(&record));
        self.store(&record, Some(version)).await?;
        self.remember(record, *self.heard.borrow());
        Ok(())
    }

    async fn store(
        &self,
        record: &TokenRecord,
        expected_version: Option<u64>,
    ) -> Result<(), Refusal> {
        let value = serde_json::to_vec(record).map_err(unencodable)?;
        let request_id = uuid::Uuid::now_v7().to_string();
        self.coordinator
            .registry_put(
                NAMESPACE,
                record.token_id.as_bytes(),
                expected_version,
                &value,
                &request_id,
            )
            .await
            .map_err(Refusal::from)?;
        Ok(())
    }

    fn remembered(&self, token_id: &str, heard: u64) -> Option<TokenRecord> {
        let believed = self.believed.lock().unwrap_or_else(PoisonError::into_inner);
        let (since, record) = believed.get(token_id)?;
        (*since == heard).then(|| record.clone())
    }

    fn remember(&self, record: TokenRecord, heard: u64) {
        let mut believed = self.believed.lock().unwrap_or_else(PoisonError::into_inner);
        if believed.len() >= BELIEVED_MAX {
            believed.clear();
        }
        // an older look at the register must not bring a revoked token back
        let revoked = believed.get(&record.token_id);
        if revoked.is_some_and(|(_, known)| known.revoked) {
            return;
        }
        believed.insert(record.token_id.clone(), (heard, record));
    }
}

fn decode(value: &[u8]) -> Result<TokenRecord, Refusal> {
    serde_json::from_slice(value).map_err(|error| {
        tracing::error!(%error, "a token record is damaged");
        Refusal::new(
            ErrorCode::Internal,
            "a token record is damaged",
            "see the node's log",
        )
    })
}

fn unencodable(error: serde_json::Error) -> Refusal {
    tracing::error!(%error, "could not serialize an access token for storage");
    Refusal::new(
        ErrorCode::Internal,
        "the token cannot be stored",
        "see the node's log",
    )
}

fn unbelieved(error: aiex_security::Error) -> Refusal {
    Refusal::new(
        ErrorCode::Unauthenticated,
        error.to_string(),
        "set AIEX_TOKEN to a valid token; an administrator creates one with: aiex create token",
    )
}

fn ended(token: &TokenRecord, error: aiex_security::Error) -> Refusal {
    match token.sign_on {
        Some(_) => Refusal::new(
            ErrorCode::Unauthenticated,
            error.to_string(),
            "log in again: aiex login",
        ),
        None if token.parent.is_some() && !workers::is_of_worker(token) => Refusal::new(
            ErrorCode::Unauthenticated,
            error.to_string(),
            "sign in again; a link of `aiex open console` that was made from a login works only while aiex renews that login",
        ),
        None => unbelieved(error),
    }
}

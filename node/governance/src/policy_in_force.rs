//! The team's policy and people's teams as this node has heard of them. Every version stays in the register.

use crate::Refusal;
use crate::blocking;
use crate::call_audit as audit;
use crate::tokens::TokenDirectory;
use aiex_agent::PolicyEnforcer;
use aiex_audit::{AuditRecord, OK};
use aiex_audit_trail::AuditTrail;
use aiex_budget::Memberships;
use aiex_context::WorkspaceStore;
use aiex_coordinator::Handle;
use aiex_journal::SessionStore;
use aiex_policy::{
    AccessKind, AccessRequest, ApprovalSetting, Deed, PolicyDecision, Ruling, TeamPolicy,
};
use aiex_proto::code::ErrorCode;
use aiex_security::AccessRole;
use aiex_session::{CLOSED_FILES_PATH, Event, EventStore as _, SessionId, StoreError};
use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::sync::Arc;
use tokio::sync::watch;

/// Keyed by version, from 1 on without a gap.
const NAMESPACE: &str = "policy";

/// One version as the register keeps it.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct StoredPolicy {
    pub version: u32,
    pub source: String,
    pub set_by: String,
    pub set_unix_ms: i64,
}

/// What the first event of a session says about it.
#[derive(Default)]
struct SessionOrigin {
    project: String,
    owner: String,
}

/// Decides, and records what it decided.
pub struct PolicyInForce {
    coordinator: Handle,
    journal: Arc<SessionStore>,
    tokens: Arc<TokenDirectory>,
    workspaces: Arc<WorkspaceStore>,
    pub(super) trail: Arc<AuditTrail>,
    /// This node's `[[agent.approval]]`, which count among the rules of every version.
    pub settings: Vec<ApprovalSetting>,
    policy: watch::Sender<(u32, TeamPolicy)>,
    teams: watch::Sender<Memberships>,
}

impl PolicyInForce {
    /// Has only the rules of `settings` until it has read the register, which is before any token is believed.
    pub fn new(
        coordinator: Handle,
        journal: Arc<SessionStore>,
        tokens: Arc<TokenDirectory>,
        workspaces: Arc<WorkspaceStore>,
        trail: Arc<AuditTrail>,
        settings: Vec<ApprovalSetting>,
    ) -> Self {
        let policy = TeamPolicy::default().with_settings(&settings);
        Self {
            coordinator,
            journal,
            tokens,
            workspaces,
            trail,
            settings,
            policy: watch::Sender::new((0, policy)),
            teams: watch::Sender::default(),
        }
    }

    /// Reads this node's copy of the register.
    pub async fn learn(&self) -> Result<(), Refusal> {
        let teams = Memberships::local(&self.coordinator).await?;
        self.teams.send_replace(teams);
        while let Some(entry) = self
            .coordinator
            .registry_get_local(NAMESPACE, &(self.version() + 1).to_be_bytes())
            .await?
        {
            self.adopt(&decode(&entry.value)?)?;
        }
        Ok(())
    }

    pub async fn stored(&self, version: u32) -> Result<Option<StoredPolicy>, Refusal> {
        if version == 0 {
            return Ok(Some(StoredPolicy::default()));
        }
        let entry = self
            .coordinator
            .registry_get(NAMESPACE, &version.to_be_bytes())
            .await?;
        entry.map(|entry| decode(&entry.value)).transpose()
    }

    pub async fn newest_version(&self) -> Result<u32, Refusal> {
        while let Some(newer) = self.stored(self.version() + 1).await? {
            self.adopt(&newer)?;
        }
        Ok(self.version())
    }

    /// Fails when somebody else has taken that version.
    pub async fn store(&self, next: &StoredPolicy) -> Result<(), Refusal> {
        let (value, request) = (json!(next).to_string(), uuid::Uuid::now_v7().to_string());
        self.coordinator
            .registry_put(
                NAMESPACE,
                &next.version.to_be_bytes(),
                Some(0),
                value.as_bytes(),
                &request,
            )
            .await?;
        self.adopt(next)
    }

    pub fn team_of(&self, user: &str) -> Option<String> {
        self.teams_of(user).next()
    }

    /// True when two people share a team. A cluster without teams is one team.
    pub fn are_colleagues(&self, one: &str, other: &str) -> bool {
        let teams = self.teams.borrow();
        one == other
            || teams.is_empty()
            || teams
                .teams_of(one)
                .any(|team| teams.teams_of(other).any(|it| it == team))
    }

    /// The first is [`Self::team_of`].
    pub fn teams_of(&self, user: &str) -> std::vec::IntoIter<String> {
        let teams = self.teams.borrow();
        Vec::from_iter(teams.teams_of(user).map(str::to_owned)).into_iter()
    }

    /// Decides, and records a denial.
    pub fn require(
        &self,
        user: &str,
        project: &str,
        accesses: Vec<(AccessKind, String)>,
    ) -> Result<Ruling, Refusal> {
        let ruling = self.decide(user, project, accesses.into());
        let PolicyDecision::Deny { explanation } = &ruling.decision else {
            return Ok(ruling);
        };
        self.trail.note(self.record_of("policy.decision", &ruling));
        Err(Refusal::new(
            ErrorCode::PermissionDenied,
            explanation,
            "see: aiex show policy",
        ))
    }

    /// Refuses a session of a project that is closed to the user.
    pub async fn check_session(&self, user: &str, session: SessionId) -> Result<(), Refusal> {
        if !self.guards_projects() {
            return Ok(());
        }
        let origin = Box::pin(self.origin_of(session)).await?;
        self.require_session(user, &origin).map(drop)
    }

    /// The same, and tells the call's record also while no rule is about projects: a dry run of the first one needs it.
    pub async fn open_session(&self, user: &str, session: SessionId) -> Result<(), Refusal> {
        let origin = match self.origin_of(session).await {
            // who reads the session says better what is wrong with it
            Err(refusal) if !refusal.retryable() && !self.guards_projects() => return Ok(()),
            origin => origin?,
        };
        let decided = self.record_of("", &self.require_session(user, &origin)?);
        audit::about(&decided.resource, decided.details.into());
        Ok(())
    }

    /// A denial names the project and its rule, so only the session's owner, who knows the project, is told all of it.
    fn require_session(&self, user: &str, origin: &SessionOrigin) -> Result<Ruling, Refusal> {
        let required = self.require(user, &origin.project, Vec::new());
        required.map_err(|refusal| match user == origin.owner {
            true => refusal,
            false => Refusal::new(
                ErrorCode::PermissionDenied,
                "the policy has closed this session's project to you",
                "see: aiex show policy",
            ),
        })
    }

    fn guards_projects(&self) -> bool {
        self.policy.borrow().1.guards_projects()
    }

    async fn origin_of(&self, session: SessionId) -> Result<SessionOrigin, Refusal> {
        let first = self.journal.read(session, 0, 1).await?.pop();
        Ok(match first.map(|first| first.event) {
            Some(Event::SessionCreated { project, owner, .. }) => SessionOrigin { project, owner },
            _ => SessionOrigin::default(),
        })
    }

    pub fn is_closed(&self, user: &str, project: &str) -> bool {
        self.decide(user, project, Deed::default()).decision != PolicyDecision::Allow
    }

    /// Who knows a workspace's id may still not see more of it than of its project.
    pub async fn check_workspace(&self, user: &str, workspace_id: &str) -> Result<(), Refusal> {
        if workspace_id.is_empty() || !self.guards_projects() {
            return Ok(());
        }
        self.open_project(user, workspace_id).await.map(drop)
    }

    /// The same whatever the rules are about; gives the workspace's project.
    pub async fn open_project(&self, user: &str, workspace_id: &str) -> Result<String, Refusal> {
        let (workspaces, id) = (Arc::clone(&self.workspaces), format!("{workspace_id:.80}"));
        let listed = blocking(move || {
            workspaces
                .files_anywhere(&id)?
                .ok_or(aiex_context::Error::UnknownWorkspace { workspace_id: id })
        })
        .await??;
        let hidden = self
            .require(user, &listed.project, Vec::new())?
            .restrictions
            .unreadable;
        if hidden.is_empty() {
            return Ok(listed.project);
        }
        let (workspaces, id) = (Arc::clone(&self.workspaces), workspace_id.to_owned());
        let rules = blocking(move || workspaces.rules_kept_as_text(&id)).await??;
        let mut paths = listed.files.into_iter().map(|file| file.path).chain(rules);
        let is_hidden = |path: &String| {
            path != CLOSED_FILES_PATH && hidden.iter().any(|rule| rule.covers(path))
        };
        if let Some(path) = paths.find(is_hidden) {
            self.require(user, &listed.project, vec![(AccessKind::Read, path)])?;
        }
        Ok(listed.project)
    }

    /// A record with all that is needed to decide again.
    pub fn record_of(&self, action: &str, ruling: &Ruling) -> AuditRecord {
        let request = &ruling.request;
        let is_denied = matches!(ruling.decision, PolicyDecision::Deny { .. });
        let mut record = AuditRecord {
            outcome: if is_denied { "denied" } else { OK }.to_owned(),
            user: request
                .who
                .iter()
                .find_map(|it| it.strip_prefix("user:"))
                .unwrap_or_default()
                .to_owned(),
            resource: format!(
                "{:.256}",
                request
                    .deed
                    .accesses
                    .last()
                    .map_or(&request.project, |(_, name)| name)
            ),
            ..AuditRecord::new(action, request.at_unix_ms)
        };
        record.add(
            json!({"request": request, "decision": ruling.summary(), "policy": self.version()}),
        );
        if ruling.decision != PolicyDecision::Allow {
            record.add(json!({"explanation": ruling.explanation()}));
        }
        record
    }

    pub(super) fn clock(&self) -> &aiex_coordinator::ClusterClock {
        self.coordinator.clock()
    }

    pub(super) fn version(&self) -> u32 {
        self.policy.borrow().0
    }

    fn adopt(&self, stored: &StoredPolicy) -> Result<(), Refusal> {
        let policy = parse(&stored.source)?.with_settings(&self.settings);
        self.policy.send_modify(|known| {
            if known.0 < stored.version {
                *known = (stored.version, policy);
            }
        });
        Ok(())
    }
}

impl PolicyEnforcer for PolicyInForce {
    fn decide(&self, user: &str, project: &str, deed: Deed) -> Ruling {
        let roles = self
            .tokens
            .roles_of(user)
            .into_iter()
            .map(|role| format!("role:{role}"));
        let who = [format!("user:{user}")]
            .into_iter()
            .chain(roles)
            .chain(self.teams_of(user).map(|team| format!("team:{team}")));
        let request = AccessRequest {
            who: who.collect(),
            project: format!("{project:.256}"),
            at_unix_ms: self.clock().now_unix_ms(),
            deed,
        };
        self.policy.borrow().1.decide(request)
    }

    fn audit_record(&self, session: SessionId, call_id: &str, ruling: &Ruling) -> AuditRecord {
        let mut record = AuditRecord {
            session: session.to_string(),
            ..self.record_of("policy.decision", ruling)
        };
        record.add(json!({"call_id": call_id}));
        record
    }

    fn record(
        &self,
        session: SessionId,
        record: AuditRecord,
    ) -> BoxFuture<'_, Result<(), aiex_agent::Error>> {
        async move {
            if !self.journal.is_audited() {
                return Ok(());
            }
            Ok(self
                .journal
                .append_session_audit(session, &record)
                .await
                .map_err(StoreError::from)?)
        }
        .boxed()
    }

    fn open_workspace<'a>(
        &'a self,
        user: &'a str,
        workspace_id: &'a str,
    ) -> BoxFuture<'a, Result<(), aiex_agent::Error>> {
        let rejected = |Refusal {
                            code,
                            message,
                            hint,
                            ..
                        }| aiex_agent::Error::Rejected {
            code,
            message,
            hint,
        };
        async move {
            self.check_workspace(user, workspace_id)
                .await
                .map_err(rejected)
        }
        .boxed()
    }
}

pub fn parse(source: &str) -> Result<TeamPolicy, Refusal> {
    TeamPolicy::parse(source, &AccessRole::ALL.map(AccessRole::name)).map_err(unusable)
}

pub fn unusable(reason: impl std::fmt::Display) -> Refusal {
    Refusal::invalid(
        format!("the policy cannot be used: {reason}"),
        "see docs/policy.md",
    )
}

fn decode(value: &[u8]) -> Result<StoredPolicy, Refusal> {
    serde_json::from_slice(value).map_err(Refusal::internal)
}

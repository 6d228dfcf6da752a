//! Who may do what in a session beside its owner: members, and those whom an approval waits for.

use crate::event::Event;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// What somebody may do in a session. Each role includes those before it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum SessionRole {
    /// Sees all of it.
    Watch,
    /// Answers approvals and leaves notes.
    Approve,
    /// Asks, steers and runs the tools. One person at a time.
    Drive,
}

impl SessionRole {
    /// The spelling in events and on the wire.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Watch => "watch",
            Self::Approve => "approve",
            Self::Drive => "drive",
        }
    }
}

/// A person as sessions know them.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Participant {
    pub user: String,
    /// Their roles in the cluster: "lead".
    pub roles: Vec<String>,
    pub teams: Vec<String>,
}

impl Participant {
    /// True for a worker that acts for this user.
    pub fn is_worker(&self) -> bool {
        self.roles
            .iter()
            .any(|role| role == crate::background::WORKER)
    }

    /// Every subject that means this person.
    pub fn subjects(&self) -> Vec<String> {
        let roles = self.roles.iter().map(|role| format!("role:{role}"));
        roles
            .chain(self.teams.iter().map(|team| format!("team:{team}")))
            .chain([format!("user:{}", self.user)])
            .collect()
    }

    /// True when a subject, `user:NAME`, `role:NAME` or `team:NAME`, means this person.
    pub fn is(&self, subject: &str) -> bool {
        match subject.split_once(':') {
            Some(("user", name)) => name == self.user,
            Some(("team", name)) => self.teams.iter().any(|team| team == name),
            Some(("role", name)) => self.roles.iter().any(|role| role == name),
            _ => false,
        }
    }
}

/// What a call needs beyond the first yes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ApprovalTerms {
    pub reason: String,
    /// How many different people must agree.
    pub people: u32,
    /// Subjects of whom one must be among them; empty: anybody who may approve.
    pub from: Vec<String>,
    /// When silence becomes a denial.
    pub expires_unix_ms: i64,
}

/// An approval that waits.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct OpenApproval {
    pub terms: ApprovalTerms,
    /// Who has agreed so far, and whether `from` means them.
    pub grants: BTreeMap<String, bool>,
}

/// The rights in one session, folded from its events.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SessionAccess {
    /// By subject. The owner is not among them.
    pub members: BTreeMap<String, SessionRole>,
    /// By call.
    pub approvals: BTreeMap<String, OpenApproval>,
}

impl SessionAccess {
    /// True for a session that is its owner's alone.
    pub fn is_private(&self) -> bool {
        self.members.is_empty() && self.approvals.is_empty()
    }

    /// The user who drives: the owner, unless it was handed over.
    pub fn driver<'a>(&'a self, owner: &'a str) -> &'a str {
        let driver = self
            .members
            .iter()
            .find(|(_, role)| **role == SessionRole::Drive);
        driver
            .and_then(|(subject, _)| subject.strip_prefix("user:"))
            .unwrap_or(owner)
    }

    /// What a person may do; `None` for a stranger. Whom an approval waits for may look on meanwhile.
    pub fn role_of(&self, owner: &str, person: &Participant) -> Option<SessionRole> {
        let drives = (self.driver(owner) == person.user).then_some(SessionRole::Drive);
        let owns = (owner == person.user).then_some(SessionRole::Approve);
        let is_asked = self
            .approvals
            .keys()
            .any(|call_id| self.asks(call_id, person));
        let given = self
            .members
            .iter()
            .filter(|(subject, _)| person.is(subject));
        let given = given.map(|(_, role)| *role).max();
        drives
            .max(owns)
            .max(given)
            .max(is_asked.then_some(SessionRole::Watch))
    }

    /// True when the approval of this call was sent to the person or to one of their roles.
    pub fn asks(&self, call_id: &str, person: &Participant) -> bool {
        let open = self.approvals.get(call_id);
        open.is_some_and(|open| open.terms.from.iter().any(|subject| person.is(subject)))
    }

    /// True when the person's word about this call counts.
    pub fn may_decide(&self, owner: &str, call_id: &str, person: &Participant) -> bool {
        self.role_of(owner, person) >= Some(SessionRole::Approve) || self.asks(call_id, person)
    }

    /// As [`SessionAccess::may_decide`], for a person who has not agreed yet.
    pub fn waits_for(&self, owner: &str, call_id: &str, person: &Participant) -> bool {
        let open = self.approvals.get(call_id);
        let has_agreed = open.is_some_and(|open| open.grants.keys().any(|by| person.is(by)));
        !has_agreed && self.may_decide(owner, call_id, person)
    }

    /// Forgets approvals whose time is up: their denial is written only while somebody is attached.
    pub fn expire(&mut self, now_unix_ms: i64) {
        self.approvals
            .retain(|_, open| open.terms.expires_unix_ms > now_unix_ms);
    }

    /// Takes an event of the session into account.
    pub fn apply(&mut self, owner: &str, event: &Event) {
        match event {
            Event::SessionShared { with, role } => {
                if *role == Some(SessionRole::Drive) {
                    for earlier in self.members.values_mut() {
                        *earlier = SessionRole::Approve.min(*earlier);
                    }
                }
                match role.filter(|_| with.strip_prefix("user:") != Some(owner)) {
                    Some(role) => self.members.insert(with.clone(), role),
                    None => self.members.remove(with),
                };
            }
            Event::ApprovalRequested { call_id, terms, .. } => {
                let (terms, grants) = (terms.clone(), BTreeMap::new());
                self.approvals
                    .insert(call_id.clone(), OpenApproval { terms, grants });
            }
            Event::ApprovalGiven {
                call_id,
                by,
                was_asked,
                ..
            } => {
                if let Some(open) = self.approvals.get_mut(call_id) {
                    open.grants.insert(by.clone(), *was_asked);
                }
            }
            Event::CallPlanned { call_id, .. } => {
                if let Some(open) = self.approvals.get_mut(call_id) {
                    open.grants.clear();
                }
            }
            Event::ApprovalDecided { call_id, .. } | Event::ToolCallFinished { call_id, .. } => {
                self.approvals.remove(call_id);
            }
            Event::TurnFinished { .. } => self.approvals.clear(),
            _ => {}
        }
    }
}

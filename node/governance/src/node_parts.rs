//! The running parts of a node that tokens, policy, keys and retention act on.

use crate::{NodeProblems, Peers, Security, TokenDirectory};
use aiex_agent::Agent;
use aiex_budget::Budgets;
use aiex_context::WorkspaceStore;
use aiex_coordinator::Handle;
use aiex_journal::SessionStore;
use aiex_llm::Gateway;
use std::sync::Arc;

/// Wired once at start.
pub struct NodeParts {
    pub agent: Agent,
    pub gateway: Arc<Gateway>,
    pub budgets: Budgets,
    pub workspaces: Arc<WorkspaceStore>,
    pub coordinator: Handle,
    /// The cluster's keys, and what is sealed under them.
    pub journal: Arc<SessionStore>,
    /// The other nodes; the coordinator's own handle outside of tests.
    pub peers: Arc<dyn Peers>,
    pub tokens: Arc<TokenDirectory>,
    pub security: Security,
    pub problems: NodeProblems,
}

impl NodeParts {
    /// Returns the cluster's time in milliseconds since 1970. Whatever deletes by age asks the clock for its retention time.
    pub fn now_unix_ms(&self) -> i64 {
        self.coordinator.clock().now_unix_ms()
    }
}

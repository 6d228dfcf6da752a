//! The tool `verify` of an integration: the verdict on the agent's session, which its hook then need not repeat.

use crate::args::GuestAgent;
use crate::environment::now_unix_ms;
use crate::error::Error;
use crate::exit_code::Exit;
use crate::integration::registry::{AgentRegistry, GuestSession};
use crate::integration::verdicts::GuestTree;
use crate::invocation::Invocation;
use crate::rulings::{self, Door};
use aiex_contract::{Restrictions, VerdictOutcome};
use aiex_mcp::OfferedTool;
use aiex_tool_calls::Verify;
use serde_json::{Value, json};
use std::path::Path;
use std::time::Duration;

/// An agent starts its servers and runs its first hook in either order.
const START_S_MAX: i64 = 30;

#[derive(Debug, Clone)]
pub(super) struct GuestServer {
    agent: GuestAgent,
    /// For an agent without hooks: its base is the commit at the server's start.
    own: GuestSession,
}

impl GuestServer {
    pub(super) fn new(agent: GuestAgent) -> Self {
        let own = GuestSession {
            id: aiex_executor::request_id(),
            began_unix_s: Some(now_unix_ms() / 1_000),
            ..GuestSession::default()
        };
        Self { agent, own }
    }

    pub(super) fn tool() -> OfferedTool {
        OfferedTool {
            name: Verify::NAME,
            description: "Verifies all changes of this session, committed or not: format, compile, the tests that ran the changed code, migrations.",
            input_schema: json!({"type": "object", "properties": {"directory": {"type": "string", "description": "Your Git worktree, if you have moved to one"}}}),
            read_only: false,
        }
    }

    pub(super) fn verify(&self, invocation: &Invocation, arguments: &Value) -> Result<Exit, Error> {
        let registry = AgentRegistry::open(&invocation.environment, self.agent)?;
        let home = registry.projects_at(&invocation.environment.cwd);
        let directory = invocation
            .environment
            .cwd
            .join(arguments["directory"].as_str().unwrap_or_default());
        let mut roots = registry.projects_at(&directory);
        roots.retain(|root| {
            home.iter()
                .any(|own| own == root || aiex_tools::other_worktrees(own).contains(root))
        });
        if roots.is_empty() {
            return Err(Error::usage(
                format!(
                    "{} is not in this project or in one of its worktrees",
                    directory.display()
                ),
                "leave out `directory`",
            ));
        }
        let mut recent = registry.sessions_since(self.own.began_unix_s.unwrap_or(0) - START_S_MAX);
        let of_hook =
            recent.find(|session| home.iter().any(|root| session.trees.contains_key(root)));
        let mut holds = true;
        for root in roots {
            invocation
                .output
                .result(&format!("in {}:", root.display()))?;
            holds &= verify_in(invocation, &root, of_hook.as_ref().unwrap_or(&self.own))?;
        }
        Ok(if holds { Exit::Done } else { Exit::Failed })
    }
}

fn verify_in(invocation: &Invocation, root: &Path, session: &GuestSession) -> Result<bool, Error> {
    let output = &invocation.output;
    let deed = aiex_policy::Deed::of_call(Verify::NAME, "{}");
    let permission =
        rulings::permission(invocation, &invocation.workplace_at(root)?, Door::Mcp, deed)?;
    let mut tree = GuestTree::open(
        invocation,
        root,
        Duration::from_secs(GuestAgent::TIMEOUT_S.into()),
    )?;
    let Some(changes) = tree.changes(session)? else {
        return output
            .result("this session has changed nothing here, so nothing was verified")
            .map(|()| true);
    };
    // who asks again after a failure wants another run
    if let Some(known) = tree.known_verdict(&changes.key)
        && known.outcome() == VerdictOutcome::Passed
        && permission.restrictions == Restrictions::default()
    {
        return output.result(&aiex_tools::describe(&known)).map(|()| true);
    }
    let outcome = tree.verify(session, changes, permission.restrictions.clone())?;
    output.result(&outcome.output)?;
    if let Err(error) = crate::runtime::to_end(permission.report(invocation, &outcome)) {
        output.result(&format!(
            "this outcome is missing from the audit log: {error}"
        ))?;
    }
    Ok(outcome
        .verdict
        .is_some_and(|verdict| verdict.outcome() == VerdictOutcome::Passed))
}

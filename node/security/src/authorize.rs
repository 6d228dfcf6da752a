//! The permission table, and the permits that prove it was asked.
//!
//! The table is the ceiling: compiled in, total over roles and actions, never widened by data.
//! An inner function that changes or shows anything takes a [`Permit`], so a caller that forgot
//! to ask does not compile.

use crate::action::{Action, Marker};
use crate::principal::{AccessRole, Principal};
use std::marker::PhantomData;

/// How far a permit reaches.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Scope {
    /// Only what the caller owns.
    Own,
    /// Everybody's.
    Any,
}

/// A refusal, with words for the caller.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{message}")]
pub struct Denied {
    pub action: Action,
    pub message: String,
    pub hint: String,
}

/// Proof that `principal` may do the action `A`. Cannot be made outside this module.
#[derive(Debug, Clone)]
pub struct Permit<A> {
    principal: Principal,
    scope: Scope,
    action: PhantomData<A>,
}

impl<A: Marker> Permit<A> {
    /// Gives who was permitted.
    pub const fn principal(&self) -> &Principal {
        &self.principal
    }

    /// Gives the reach; ask [`Permit::covers`] before touching something that has an owner.
    pub const fn scope(&self) -> Scope {
        self.scope
    }

    /// True when what anybody owns is within reach.
    pub fn covers_all(&self) -> bool {
        self.scope == Scope::Any
    }

    /// Checks that something owned by `owner` is within reach. Listing functions filter with
    /// this; others refuse.
    pub fn covers(&self, owner: &str) -> Result<(), Denied> {
        if self.scope == Scope::Any || owner == self.principal.user {
            return Ok(());
        }
        Err(Denied {
            action: A::ACTION,
            message: format!(
                "{} is allowed on your own sessions and tokens only",
                A::ACTION
            ),
            hint: "ask the owner, or fork or export the session from an account that may read it"
                .into(),
        })
    }
}

/// Decides whether the principal may do what the marker stands for:
/// `let permit = authorize(&principal, SessionWrite)?;`.
pub fn authorize<A: Marker>(principal: &Principal, _action: A) -> Result<Permit<A>, Denied> {
    let scope = ceiling(principal, A::ACTION)?;
    Ok(Permit {
        principal: principal.clone(),
        scope,
        action: PhantomData,
    })
}

/// Decides by the action's value, for layers that know only the name of the call. The widest
/// reach over the principal's roles wins.
pub fn ceiling(principal: &Principal, action: Action) -> Result<Scope, Denied> {
    let scopes = &principal.scopes;
    // everybody may see who they are
    let is_meant = scopes.is_empty() || action == Action::ProfileRead;
    if !is_meant && !scopes.iter().any(|scope| action.is_in(scope)) {
        return Err(Denied {
            action,
            message: format!(
                "this token is for {} only, not for {action}",
                scopes.join(", ")
            ),
            hint: "use another token; an administrator creates one with: aiex create token".into(),
        });
    }
    let granted = principal
        .roles
        .iter()
        .filter_map(|role| reach_of(*role, action))
        .max();
    granted.ok_or_else(|| Denied {
        action,
        message: format!(
            "your roles ({}) do not allow {action}",
            names(&principal.roles)
        ),
        hint: format!("roles that allow it: {}", names(&roles_allowing(action))),
    })
}

/// One cell of the table.
pub fn reach_of(role: AccessRole, action: Action) -> Option<Scope> {
    use Action as A;
    use Scope::{Any, Own};
    match (action, role) {
        (A::ProfileRead | A::ClusterRead | A::ModelList | A::TemplateRead | A::PolicyRead, _) => {
            Some(Any)
        }

        (A::SessionRead | A::SessionFork | A::SessionExport, AccessRole::Lead) => Some(Any),
        (A::SessionRead | A::SessionExport, AccessRole::Viewer | AccessRole::Developer) => {
            Some(Own)
        }
        (A::SessionFork, AccessRole::Developer) => Some(Own),
        (
            A::SessionWrite | A::SessionCreate | A::SessionArchive | A::SessionImport,
            AccessRole::Developer | AccessRole::Lead,
        ) => Some(Own),
        (A::SessionList, AccessRole::Lead | AccessRole::Auditor | AccessRole::Operator) => {
            Some(Any)
        }
        (A::SessionList, AccessRole::Viewer | AccessRole::Developer) => Some(Own),

        // A workspace is reached by the hash of all its contents: knowing it shows possession.
        (A::WorkspaceWrite | A::ModelCall, AccessRole::Developer | AccessRole::Lead) => Some(Own),
        (A::WorkspaceRead, AccessRole::Viewer | AccessRole::Developer | AccessRole::Lead) => {
            Some(Own)
        }

        (A::TokenCreate | A::TokenList | A::TokenRevoke, AccessRole::Admin) => Some(Any),
        (A::TokenList, AccessRole::Auditor) => Some(Any),
        (A::TokenList | A::TokenRevoke, _) => Some(Own),
        (A::AuditRead | A::AuditHold, AccessRole::Auditor | AccessRole::Admin) => Some(Any),
        (A::AuditRead | A::ConsoleOpen, _) => Some(Own),
        (A::AuditExport, AccessRole::Auditor) | (A::PolicyWrite, AccessRole::Lead) => Some(Any),
        (
            A::PolicyWrite | A::SessionErase | A::MasterKeyReplace | A::AuditKeyReplace,
            AccessRole::Admin,
        ) => Some(Any),

        (A::BudgetSet, AccessRole::Lead | AccessRole::Admin) => Some(Any),
        (A::BudgetRead, AccessRole::Viewer | AccessRole::Developer) => Some(Own),
        (A::BudgetRead, _) => Some(Any),
        (A::KeyWrite | A::KeyRotate | A::TemplateWrite, AccessRole::Admin) => Some(Any),
        (A::KeyList, AccessRole::Operator | AccessRole::Auditor | AccessRole::Admin) => Some(Any),
        (A::KeyRotate, AccessRole::Operator) | (A::TemplateWrite, AccessRole::Lead) => Some(Any),

        (A::ClusterOperate | A::ClusterBackup, AccessRole::Operator) => Some(Any),
        (A::OperationsRead, AccessRole::Operator | AccessRole::Auditor | AccessRole::Admin) => {
            Some(Any)
        }
        _ => None,
    }
}

fn roles_allowing(action: Action) -> Vec<AccessRole> {
    AccessRole::ALL
        .into_iter()
        .filter(|role| reach_of(*role, action).is_some())
        .collect()
}

fn names(roles: &[AccessRole]) -> String {
    if roles.is_empty() {
        return "none".into();
    }
    roles
        .iter()
        .map(|role| role.name())
        .collect::<Vec<_>>()
        .join(", ")
}

#[cfg(test)]
mod tests;

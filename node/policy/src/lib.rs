//! The team's policy: rules beneath the ceiling of the roles, and what they decide. Pure.
//!
//! Whatever a role allows is allowed until a rule denies it or wants approvals; a denial wins. Only the network of
//! commands is closed until a rule opens it. A decision depends on its [`AccessRequest`] alone, which the audit log
//! keeps, so a new policy can be tried on what happened.

mod approval;
mod command_pattern;
mod decide;
mod deed;
mod deny_list;
mod needs;
mod path_entry;
mod policy_paths;
mod review;
mod rules;
mod schedule;
#[cfg(test)]
mod tests;

pub use approval::{ApprovalSetting, Approvals, check_approver, refusal_of_terms};
pub use decide::{AccessRequest, PolicyDecision, Ruling, project_matches};
pub use deed::{Deed, Risk};
pub use deny_list::{DenyList, EntryOutcome};
pub use path_entry::{PathEntry, PathFlaw, PathList, PathOrigin};
pub use review::RuleChanges;
pub use rules::{AccessKind, Error, POLICY_BYTES_MAX, TeamPolicy};

//! The actions of the service, one list: name, marker type, and the calls that need it.

use serde::{Deserialize, Serialize};
use std::fmt;

/// A zero-sized type that stands for one action, so that a permit for one cannot pass for another.
pub trait Marker: Copy + Send + Sync + 'static + sealed::Sealed {
    const ACTION: Action;
}

mod sealed {
    pub trait Sealed {}
}

macro_rules! actions {
    ($($(#[$doc:meta])* $name:ident = $text:literal [$($rpc:literal),*];)+) => {
        /// What a call does, as the permission table sees it.
        #[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
        pub enum Action {
            $($(#[$doc])* #[serde(rename = $text)] $name,)+
        }

        impl Action {
            /// Every action.
            pub const ALL: &'static [Self] = &[$(Self::$name),+];

            /// Gives the dotted name used in messages and audit records.
            pub const fn name(self) -> &'static str {
                match self { $(Self::$name => $text),+ }
            }

            /// Finds the action of a gRPC call by its path, as `/aiex.v1.Sessions/Attach`.
            /// `None` means the call is not declared here and must be refused.
            pub fn of_rpc(path: &str) -> Option<Self> {
                match path.strip_prefix("/aiex.v1.")? {
                    $($($rpc => Some(Self::$name),)*)+
                    _ => None,
                }
            }
        }

        $(
            $(#[$doc])*
            #[derive(Debug, Clone, Copy)]
            pub struct $name;
            impl sealed::Sealed for $name {}
            impl Marker for $name {
                const ACTION: Action = Action::$name;
            }
        )+
    };
}

actions! {
    /// Reads a session's content.
    SessionRead = "session.read" ["Sessions/Get", "Sessions/ShowContext", "History/ReadEvents", "History/Watch", "History/ShowCode", "Conflicts/ShowConflicts",
        "Workers/ShowWorker", "Workers/GetPack"];
    /// Prompts, answers and tool results within a session.
    SessionWrite = "session.write" ["Sessions/Attach", "Sessions/AddNote", "Sessions/Update", "Notes/Add", "Conflicts/ReportFootprint",
        "Workers/UpdateWorker", "Workers/PutSeed", "Workers/GetSeed", "Workers/OpenTunnel"];
    /// Starts a session.
    SessionCreate = "session.create" ["Sessions/Create"];
    /// Lists sessions without their content.
    SessionList = "session.list" ["Sessions/List", "History/FindSessions"];
    /// Copies a session into a new one of the caller.
    SessionFork = "session.fork" ["Sessions/Fork"];
    /// Closes a session for good.
    SessionArchive = "session.archive" ["Sessions/Archive"];
    /// Takes a session's whole document out.
    SessionExport = "session.export" ["Sessions/Export"];
    /// Brings a session's document in.
    SessionImport = "session.import" ["Sessions/Import"];
    /// Declares and uploads a project's files, and changes them outside of a session.
    WorkspaceWrite = "workspace.write" ["Workspaces/Sync", "Workspaces/SyncChanges", "Workspaces/Upload", "Policies/ReportCall"];
    /// Indexes and searches a project's files.
    WorkspaceRead = "workspace.read" ["Workspaces/Index", "Workspaces/Search", "Policies/DecideCall"];
    /// Sees nodes and shards.
    ClusterRead = "cluster.read" ["Cluster/ShowNode", "Cluster/ListNodes", "Cluster/ListShards", "Cluster/ShowCluster", "Cluster/ShowMetrics"];
    /// Drains and decommissions nodes, and changes what holds for all.
    ClusterOperate = "cluster.operate" ["Cluster/DrainNode", "Cluster/DecommissionNode", "Cluster/SetCluster", "Cluster/RestoreQuorum", "Cluster/InspectNode", "Budgets/ReleaseBudgets"];
    /// Takes a copy of the whole cluster, its contents encrypted.
    ClusterBackup = "cluster.backup" ["Admin/Backup"];
    /// Sees which models can be asked.
    ModelList = "model.list" ["Cluster/ListModels"];
    /// Asks a model from one's own tools, outside of sessions.
    ModelCall = "model.call" [];
    /// Makes a token.
    TokenCreate = "token.create" ["Admin/CreateToken"];
    /// Lists tokens, never their secrets.
    TokenList = "token.list" ["Admin/ListTokens"];
    /// Ends a token.
    TokenRevoke = "token.revoke" ["Admin/RevokeToken"];
    /// Sets budgets, prices and teams.
    BudgetSet = "budget.set" ["Budgets/SetBudget", "Budgets/RemoveBudget", "Budgets/SetPrice", "Budgets/SetTeam"];
    /// Sees budgets, prices and what was used.
    BudgetRead = "budget.read" ["Budgets/ListBudgets", "Budgets/ListPrices", "Budgets/ListTeams", "Budgets/ShowUsage", "Policies/CheckNames"];
    /// Gives and removes the keys of providers, never reads them.
    KeyWrite = "key.write" ["Keys/SetKey", "Keys/RemoveKey"];
    /// Sees which keys there are and what is sealed under which.
    KeyList = "key.list" ["Keys/ListKeys", "Keys/ShowClusterKey"];
    /// Begins a new version of the cluster's key.
    KeyRotate = "key.rotate" ["Keys/RotateClusterKey"];
    /// Reads the templates of prompts.
    TemplateRead = "template.read" ["Templates/ListTemplates", "Templates/GetTemplate"];
    /// Changes what every model is told.
    TemplateWrite = "template.write" ["Templates/SetTemplate"];
    /// Sees one's own name and roles.
    ProfileRead = "profile.read" ["Admin/WhoAmI"];
    /// Replaces the master key by one that the caller knows.
    MasterKeyReplace = "master_key.write" ["Keys/ReplaceMasterKey"];
    /// Replaces the keys that sign audit checkpoints.
    AuditKeyReplace = "audit_key.write" ["Keys/ReplaceAuditKeys"];
    /// Destroys a session's key.
    SessionErase = "session.erase" ["Audit/EraseSession", "Audit/ListOwnedSessions"];
    /// Searches the audit log.
    AuditRead = "audit.read" ["Audit/ListAudit", "Audit/ShowAudit"];
    /// Takes the whole audit log out.
    AuditExport = "audit.export" ["Audit/ReadAudit"];
    /// Places and lifts legal holds.
    AuditHold = "audit.hold" ["Audit/SetHold"];
    /// Reads the team's policy.
    PolicyRead = "policy.read" ["Policies/GetPolicy"];
    /// Tries and sets it.
    PolicyWrite = "policy.write" ["Policies/SetPolicy", "Policies/TryPolicy"];
    /// Makes a one-time link to the console, or uses one.
    ConsoleOpen = "console.open" ["Admin/CreateTicket", "Admin/RedeemTicket"];
    /// Reads metrics and diagnostics.
    OperationsRead = "operations.read" [];
}

impl Action {
    /// True when the scope names this action, or the group it is in: `model.call` is in `model`.
    pub fn is_in(self, scope: &str) -> bool {
        let group = self.name().split_once('.').map(|(group, _)| group);
        self.name() == scope || group == Some(scope)
    }
}

impl fmt::Display for Action {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

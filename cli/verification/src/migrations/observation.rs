//! The events of `project_vm/migration_observer.exs`.

use std::collections::BTreeMap;

use serde::Deserialize;

/// The lock modes that conflict with `INSERT`, `UPDATE` and `DELETE`, the strongest first.
const BLOCKING: [&str; 4] = [
    "AccessExclusiveLock",
    "ExclusiveLock",
    "ShareRowExclusiveLock",
    "ShareLock",
];

/// By OID; `None` for one that was dropped.
pub(super) type ChangedRelations = BTreeMap<u32, Option<CatalogRelation>>;

/// All but the first two are about the last migration that was named.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum RehearsalEvent {
    Database(serde::de::IgnoredAny),
    Migration(String),
    Before(ChangedRelations),
    Statement {
        sql: String,
        in_transaction: bool,
        tables: ChangedRelations,
    },
    Ran(serde::de::IgnoredAny),
    Raised(String),
    RaisedWithoutDump(String),
    Refused(String),
    Rollback(String),
    Skipped(String),
    NotObserved(String),
}

#[derive(Debug, Clone, Deserialize)]
pub(super) struct CatalogRelation {
    pub(super) schema: String,
    pub(super) name: String,
    pub(super) is_view: bool,
    /// Changes with a rewrite.
    pub(super) file: u32,
    pub(super) scans: u64,
    pub(super) index_scans: u64,
    pub(super) locks: Vec<String>,
    pub(super) columns: Vec<CatalogColumn>,
}

#[derive(Debug, Clone, Deserialize)]
pub(super) struct CatalogColumn {
    pub(super) number: u16,
    pub(super) name: String,
    pub(super) is_required: bool,
    pub(super) has_default: bool,
}

impl CatalogRelation {
    pub(super) fn shown(&self) -> String {
        if self.schema == "public" {
            self.name.clone()
        } else {
            format!("{}.{}", self.schema, self.name)
        }
    }

    /// Nobody writes to a view, so only a lock that stops readers counts there.
    pub(super) fn blocking_lock(&self) -> Option<String> {
        let mode = BLOCKING
            .into_iter()
            .take(if self.is_view { 1 } else { BLOCKING.len() })
            .find(|mode| self.locks.iter().any(|it| it == mode))?;
        let what = if mode == BLOCKING[0] {
            "reads and writes"
        } else {
            "writes"
        };
        Some(format!("{mode} blocks {what} on {}", self.shown()))
    }

    pub(super) fn has_column(&self, name: &str) -> bool {
        self.columns.iter().any(|it| it.name == name)
    }
}

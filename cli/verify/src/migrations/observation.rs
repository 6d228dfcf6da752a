//! The events of `Aiex.MigrationObserver`.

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

/// All from `Before` on are about the last migration that was named.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum RehearsalEvent {
    Database(serde::de::IgnoredAny),
    /// What follows may be taken back.
    Attempt(serde::de::IgnoredAny),
    Rows(MadeUpRows),
    /// The attempt's migrations run again, on simpler rows or on none.
    TakenBack(Option<RaisedOnRows>),
    Migration(String),
    Before(ChangedRelations),
    Statement {
        sql: String,
        transaction: Transaction,
        tables: ChangedRelations,
    },
    Ran(ChangedRelations),
    /// With the statement that waited.
    Blocked(String),
    Raised(String),
    RaisedWithoutDump(String),
    Refused(String),
    Rollback(String),
    Skipped(String),
    NotObserved(String),
}

/// That of a statement.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Transaction {
    Shared,
    /// The migration has none, and the observer gave the statement one.
    Own,
    /// Its locks and scans cannot be seen.
    None,
}

#[derive(Debug, Clone, Default, Deserialize)]
pub(super) struct MadeUpRows {
    pub(super) tables: usize,
    pub(super) without_rows: Vec<super::TableWithoutRows>,
}

#[derive(Debug, Clone, Deserialize)]
pub(super) struct RaisedOnRows {
    pub(super) error: String,
    /// The statement that failed, if one did, and its SQLSTATE.
    pub(super) sql: Option<String>,
    pub(super) code: Option<String>,
    /// An exception that no value of a row would have avoided, such as a misspelt field.
    pub(super) is_about_code: bool,
    pub(super) rows: RowKind,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum RowKind {
    /// With NULLs, duplicates, long texts and negative numbers.
    Mixed,
    Plain,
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
    pub(super) indexes: u32,
    pub(super) locks: Vec<String>,
    pub(super) columns: Vec<CatalogColumn>,
}

#[derive(Debug, Clone, Deserialize)]
pub(super) struct CatalogColumn {
    pub(super) number: u16,
    pub(super) name: String,
    /// PostgreSQL's `json`, not `jsonb`.
    pub(super) is_json: bool,
    /// Of its type, if that is an enum.
    pub(super) labels: Vec<String>,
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

    pub(super) fn column(&self, number: u16) -> Option<&CatalogColumn> {
        self.columns.iter().find(|column| column.number == number)
    }

    pub(super) fn has_column(&self, name: &str) -> bool {
        self.columns.iter().any(|it| it.name == name)
    }
}

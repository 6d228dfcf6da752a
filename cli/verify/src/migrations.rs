//! What the rehearsal of migrations found, and how that is told. See `docs/migrations.md`.

mod hazard;
mod judge;
mod observation;
mod raised;

use aiex_contract::StepStatus;
use aiex_contract::{MIGRATIONS_STEP, Obstacle, VerdictStep};
use serde::{Deserialize, Serialize};

use crate::{step, tally::counted, unchecked_step};
pub use hazard::Hazard;
pub use judge::{RehearsalInputs, SelectedColumn, judge};

const NOT_COVERED: &str = "duration and your real data were not checked";

/// How a migration came to be rehearsed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MigrationChange {
    New,
    Edited,
    Deleted,
    /// Named by a caller, as it was committed.
    Unchanged,
}

/// The gravest first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum MigrationLevel {
    Error,
    Warning,
    NotObserved,
    Note,
    Accepted,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct MigrationFinding {
    pub level: MigrationLevel,
    pub path: String,
    pub message: String,
    pub hazard: Option<Hazard>,
    pub table: Option<String>,
    pub statement: Option<String>,
    pub advice: Option<&'static str>,
}

/// A statement that ran, with what it did to tables that existed before the change.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct ObservedStatement {
    pub sql: String,
    /// Table and mode of each lock that was held after it; `None` outside of a transaction.
    pub locks: Option<Vec<(String, String)>>,
    pub rewritten: Vec<String>,
    pub scanned: Vec<String>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct RehearsedMigration {
    pub path: String,
    /// To its end.
    pub ran: bool,
    pub statements: Vec<ObservedStatement>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct Rehearsal {
    pub migrations: Vec<RehearsedMigration>,
    pub findings: Vec<MigrationFinding>,
    /// How many there were before the change; for a history, before its last migration.
    pub tables: usize,
    pub tables_without_rows: Vec<TableWithoutRows>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct TableWithoutRows {
    pub table: String,
    pub cause: String,
}

/// By Ecto's rule for names; whether a repo runs it, only the VM knows.
pub fn is_migration(path: &str) -> bool {
    let (directory, name) = path.rsplit_once('/').unwrap_or_default();
    directory.split('/').any(|it| it.ends_with("migrations"))
        && name.ends_with(".exs")
        && !(name.ends_with("_test.exs") && directory.split('/').any(|it| it == "test"))
        && name
            .split_once('_')
            .is_some_and(|it| it.0.parse::<u64>().is_ok())
}

impl MigrationLevel {
    const fn name(self) -> &'static str {
        match self {
            Self::Error => "error",
            Self::Warning => "warning",
            Self::NotObserved => "not observed",
            Self::Note => "note",
            Self::Accepted => "accepted",
        }
    }
}

impl Rehearsal {
    /// With `is_strict`, warnings fail too.
    pub fn fails(&self, is_strict: bool) -> bool {
        self.count(MigrationLevel::Error) > 0
            || is_strict && self.count(MigrationLevel::Warning) > 0
    }

    /// It raises or hangs on an empty database too, so the tests could not be set up.
    pub fn stops_any_database(&self) -> bool {
        let is_stopped = |path: &str| {
            self.migrations
                .iter()
                .any(|migration| migration.path == path && !migration.ran)
        };
        self.findings
            .iter()
            .any(|finding| finding.level == MigrationLevel::Error && is_stopped(&finding.path))
    }

    pub fn is_whole(&self) -> bool {
        self.migrations.iter().all(|it| it.ran)
    }

    fn count(&self, level: MigrationLevel) -> usize {
        self.findings.iter().filter(|it| it.level == level).count()
    }

    pub fn summary(&self) -> String {
        let ran = self.migrations.iter().filter(|it| it.ran).count();
        let part = if self.is_whole() {
            String::new()
        } else {
            format!("{ran} of ")
        };
        let [errors, warnings] = [MigrationLevel::Error, MigrationLevel::Warning]
            .map(|it| counted(self.count(it), it.name()));
        format!(
            "{errors}, {warnings}; {part}{} ran with made-up rows in {} of {}; {NOT_COVERED}",
            counted(self.migrations.len(), "migration"),
            self.tables - self.tables_without_rows.len(),
            counted(self.tables, "table")
        )
    }

    /// Each piece of advice is given once.
    pub fn lines(&self) -> Vec<String> {
        let (mut sorted, mut lines, mut advised) =
            (Vec::from_iter(&self.findings), Vec::new(), Vec::new());
        sorted.sort_by_key(|it| it.level);
        for alike in sorted.chunk_by(|one, next| {
            one.level == MigrationLevel::NotObserved && one.message == next.message
        }) {
            let it = alike[0];
            let more = if alike.len() > 1 {
                format!(" and {} more", alike.len() - 1)
            } else {
                String::new()
            };
            lines.push(format!(
                "{}: {}{more}: {}",
                it.level.name(),
                it.path,
                it.message
            ));
            if it.level > MigrationLevel::Warning {
                continue;
            }
            lines.extend(it.statement.iter().map(|sql| format!("  {sql}")));
            if let Some(advice) = it.advice.filter(|advice| !advised.contains(advice)) {
                advised.push(advice);
                lines.push(format!("  instead: {advice}"));
            }
            if let (Some(hazard), Some(table)) = (it.hazard, &it.table) {
                let accepting = format!(
                    "  if the team accepts that, add the comment: # aiex:accept {} {table}",
                    hazard.name()
                );
                if !lines.contains(&accepting) {
                    lines.push(accepting);
                }
            }
        }
        lines
    }

    /// For a history: one for each migration with findings, the newest first. It has the gravest, and counts the others.
    pub fn short_lines(&self) -> Vec<String> {
        let line = |migration: &RehearsedMigration| {
            let findings = Vec::from_iter(
                self.findings
                    .iter()
                    .filter(|finding| finding.path == migration.path),
            );
            let gravest = findings.iter().min_by_key(|finding| finding.level)?;
            let name = migration.path.rsplit('/').next().unwrap_or_default();
            let more = if findings.len() > 1 {
                format!(" (and {} more)", findings.len() - 1)
            } else {
                String::new()
            };
            Some(format!(
                "{}: {name}: {}{more}",
                gravest.level.name(),
                gravest.message
            ))
        };
        self.migrations.iter().rev().filter_map(line).collect()
    }

    pub fn into_step(self, is_strict: bool, duration_ms: u64) -> VerdictStep {
        let lines = self.lines();
        let status = if self.fails(is_strict) {
            StepStatus::Failed
        } else if is_strict && !self.is_whole() {
            let remedy =
                "see docs/migrations.md; strict_migrations in .aiex.toml requires the rehearsal"
                    .to_owned();
            return unchecked_step(
                MIGRATIONS_STEP,
                Obstacle {
                    cause: format!("{:.1000}", lines.join("; ")),
                    remedy,
                },
            );
        } else if self.migrations.iter().any(|it| it.ran) {
            StepStatus::Passed
        } else {
            return step(
                MIGRATIONS_STEP,
                StepStatus::Skipped,
                lines.join("; "),
                duration_ms,
            );
        };
        let why = if self.fails(false) == self.fails(is_strict) {
            ""
        } else {
            "strict_migrations allows no warning: "
        };
        step(
            MIGRATIONS_STEP,
            status,
            [vec![why.to_owned() + &self.summary()], lines]
                .concat()
                .join("\n"),
            duration_ms,
        )
    }
}

#[cfg(test)]
mod tests;

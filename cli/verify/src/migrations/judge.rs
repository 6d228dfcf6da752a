//! Turns what PostgreSQL said after each statement into findings.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::Path,
};

use super::{
    Hazard, MigrationChange, MigrationFinding, MigrationLevel as Level, ObservedStatement,
    Rehearsal, RehearsedMigration,
    hazard::first_word,
    observation::{CatalogRelation, ChangedRelations, MadeUpRows, RehearsalEvent, Transaction},
};

mod removals;
mod rows;

const TEXT_CHARS_MAX: usize = 400;
/// Statements that neither read nor write rows by their values.
const DEFINITIONS: [&str; 5] = ["ALTER", "CREATE", "DROP", "COMMENT", "SET"];

/// What the events are judged with. Paths are relative to the workspace.
pub struct RehearsalInputs<'i> {
    /// Where the VM sees the workspace.
    pub root: &'i Path,
    /// The migrations that must be accounted for.
    pub wanted: &'i BTreeMap<String, MigrationChange>,
    pub source: &'i dyn Fn(&str) -> String,
    /// The columns that Ecto schemas selected before the change, if that compiles. Asked only when something was removed.
    pub selected_before: &'i dyn Fn() -> Option<Vec<SelectedColumn>>,
}

/// A column that an Ecto schema selects.
#[derive(Debug, Clone, serde::Deserialize)]
pub struct SelectedColumn {
    module: String,
    prefix: Option<String>,
    table: String,
    column: String,
}

struct MigrationJudge<'i> {
    inputs: &'i RehearsalInputs<'i>,
    found: Rehearsal,
    path: String,
    relations: BTreeMap<u32, CatalogRelation>,
    deploy: Deploy,
    rows: MadeUpRows,
    /// How many migrations and findings there were when the attempt began.
    attempt: (usize, usize),
    /// Of attempts that were taken back, each with its error.
    raised_on_rows: Vec<(String, MigrationFinding)>,
}

/// Of migrations that reach production together: all new ones, or a single older one.
#[derive(Default)]
struct Deploy {
    is_new: bool,
    created: BTreeSet<u32>,
    /// The tables as they were when it began.
    before: BTreeMap<u32, CatalogRelation>,
    /// Tables whose rows a statement read or wrote, the latest last.
    with_data_statement: Vec<u32>,
    statements: Vec<String>,
    /// A table as it was before a statement took its name or a column, with the migration and that statement.
    reduced: Vec<(CatalogRelation, String, String)>,
}

/// # Errors
/// When the events cannot be read.
pub fn judge(events: &str, inputs: &RehearsalInputs<'_>) -> serde_json::Result<Rehearsal> {
    let mut judge = MigrationJudge {
        inputs,
        found: Rehearsal::default(),
        path: String::new(),
        relations: BTreeMap::new(),
        deploy: Deploy::default(),
        rows: MadeUpRows::default(),
        attempt: (0, 0),
        raised_on_rows: Vec::new(),
    };
    for event in serde_json::Deserializer::from_str(events).into_iter() {
        judge.take(event?);
    }
    judge.end_database();
    let named = BTreeSet::from_iter(judge.found.migrations.iter().map(|it| it.path.clone()));
    for (path, change) in inputs.wanted {
        judge.path.clone_from(path);
        match change {
            MigrationChange::Edited => judge.tell(Level::Note, "an existing migration was edited; a database that has run it will not run it again"),
            MigrationChange::Deleted => judge.tell(Level::Note, "an existing migration was deleted; a database that has run it keeps its changes"),
            MigrationChange::New | MigrationChange::Unchanged => {}
        }
        if *change != MigrationChange::Deleted && !named.contains(path) {
            judge.begin(path);
            judge.tell(
                Level::NotObserved,
                "Ecto.Migrator runs it for no repo in :ecto_repos",
            );
        }
    }
    Ok(judge.found)
}

impl MigrationJudge<'_> {
    fn take(&mut self, event: RehearsalEvent) {
        match event {
            RehearsalEvent::Database(_) => self.end_database(),
            RehearsalEvent::Attempt(_) => self.attempt = (self.found.migrations.len(), self.found.findings.len()),
            RehearsalEvent::Rows(rows) => self.rows = rows,
            RehearsalEvent::TakenBack(raised) => self.take_back(raised.as_ref()),
            RehearsalEvent::Migration(path) => self.begin(&path),
            RehearsalEvent::Before(tables) => {
                self.update(tables);
                if self.deploy.statements.is_empty() {
                    self.deploy.before.clone_from(&self.relations);
                }
            }
            RehearsalEvent::Statement { sql, transaction, tables } => self.statement(sql, transaction, tables),
            RehearsalEvent::Ran(tables) => {
                self.update(tables);
                if let Some(migration) = self.found.migrations.last_mut() {
                    migration.ran = true;
                }
            }
            RehearsalEvent::Blocked(sql) => self.found.findings.push(MigrationFinding {
                statement: Some(one_line(&sql)),
                advice: Some("set `@disable_migration_lock true`, or `migration_lock: :pg_advisory_lock` for the repo; use one connection for the work on a table"),
                ..self.finding(Level::Error, "it never ends: it waits for a lock of the deploy itself, such as Ecto's migration lock")
            }),
            RehearsalEvent::Raised(why) => {
                self.forget_raised(&why);
                self.tell(Level::Error, &format!("it raises: {}", why.trim_start_matches("** ")));
            }
            RehearsalEvent::RaisedWithoutDump(why) => self.tell(
                Level::Warning,
                &format!("without the structure file, the history raises: {why}"),
            ),
            RehearsalEvent::Refused(why) => self.tell(
                Level::Error,
                &format!("Ecto refuses it on a new database: {why}"),
            ),
            RehearsalEvent::Rollback(what) => {
                self.tell(Level::Note, &format!("its rollback {what}"));
            }
            RehearsalEvent::Skipped(why) | RehearsalEvent::NotObserved(why) => {
                self.forget_raised(&why);
                self.tell(Level::NotObserved, &why);
            }
        }
    }

    fn begin(&mut self, path: &str) {
        let path = Path::new(path)
            .strip_prefix(self.inputs.root)
            .map_or(path.to_owned(), |it| it.display().to_string());
        let is_new = self.inputs.wanted.get(&path) == Some(&MigrationChange::New);
        if !(is_new && self.deploy.is_new) {
            self.end_deploy();
        }
        (self.deploy.is_new, self.path) = (is_new, path.clone());
        self.found.migrations.push(RehearsedMigration {
            path,
            ..Default::default()
        });
    }

    /// Gives what they were before.
    fn update(&mut self, tables: ChangedRelations) -> ChangedRelations {
        tables
            .into_iter()
            .map(|(oid, now)| match now {
                Some(now) => (oid, self.relations.insert(oid, now)),
                None => (oid, self.relations.remove(&oid)),
            })
            .collect()
    }

    fn existing(&self) -> impl Iterator<Item = &CatalogRelation> {
        self.relations
            .iter()
            .filter(|it| !self.deploy.created.contains(it.0))
            .map(|it| it.1)
    }

    fn statement(&mut self, sql: String, transaction: Transaction, tables: ChangedRelations) {
        let before = self.update(tables);
        let is_definition = DEFINITIONS.contains(&&*first_word(&sql));
        let mut seen = ObservedStatement::default();
        self.deploy
            .created
            .extend(before.iter().filter(|it| it.1.is_none()).map(|it| it.0));
        self.deploy.statements.push(sql.clone());
        for (oid, was) in before {
            let now = self.relations.get(&oid).cloned();
            if let Some(now) = &now {
                self.json_columns(was.as_ref(), now, &sql);
            }
            if !is_definition {
                self.deploy.with_data_statement.push(oid);
            }
            let Some(was) = was.filter(|_| !self.deploy.created.contains(&oid)) else {
                continue;
            };
            if now.as_ref().is_none_or(|now| {
                now.shown() != was.shown() || was.columns.iter().any(|it| !now.has_column(&it.name))
            }) {
                self.deploy
                    .reduced
                    .push((was.clone(), self.path.clone(), sql.clone()));
            }
            if let Some(now) = now {
                self.existing_table(&was, &now, &sql, transaction, &mut seen);
            }
        }
        seen.locks = (transaction != Transaction::None).then(|| {
            self.existing()
                .flat_map(|it| it.locks.iter().map(|mode| (it.shown(), mode.clone())))
                .collect()
        });
        if let Some(migration) = self.found.migrations.last_mut() {
            migration.statements.push(ObservedStatement { sql, ..seen });
        }
    }

    fn existing_table(
        &mut self,
        was: &CatalogRelation,
        now: &CatalogRelation,
        sql: &str,
        transaction: Transaction,
        seen: &mut ObservedStatement,
    ) {
        let (verb, name) = (first_word(sql), now.shown());
        if transaction != Transaction::None {
            self.name_if_without_rows(&name);
        }
        if now.file != was.file {
            seen.rewritten.push(name.clone());
            if verb != "TRUNCATE" {
                self.warn(
                    Hazard::Rewrite,
                    now,
                    sql,
                    &format!(
                        "it rewrites {name} while AccessExclusiveLock blocks its reads and writes"
                    ),
                );
            }
        } else if transaction != Transaction::None
            && (now.scans > was.scans || verb == "ALTER" && now.index_scans > was.index_scans)
        {
            seen.scanned.push(name);
            self.scan(now, sql, transaction);
        } else if let Some(lock) = now
            .blocking_lock()
            .filter(|_| verb == "DROP" && now.indexes < was.indexes)
        {
            self.warn(
                Hazard::DropIndex,
                now,
                sql,
                &format!("it drops an index, and waits for all running queries while {lock}"),
            );
        }
    }

    fn json_columns(&mut self, was: Option<&CatalogRelation>, now: &CatalogRelation, sql: &str) {
        let was_json = |number| {
            was.and_then(|was| was.column(number))
                .is_some_and(|column| column.is_json)
        };
        for column in now
            .columns
            .iter()
            .filter(|column| column.is_json && !now.is_view && !was_json(column.number))
        {
            let message = format!(
                "{} has the type json, so SELECT DISTINCT on {} fails",
                column.name,
                now.shown()
            );
            self.warn(Hazard::Json, now, sql, &message);
        }
    }

    /// Locks last until the commit, so those of earlier statements and of other tables count.
    fn scan(&mut self, table: &CatalogRelation, sql: &str, transaction: Transaction) {
        let mut locks = Vec::from_iter(self.existing().filter_map(CatalogRelation::blocking_lock));
        if locks.is_empty()
            && transaction == Transaction::Shared
            && ["UPDATE", "DELETE"].contains(&&*first_word(sql))
            && table.locks.iter().any(|it| it == "RowExclusiveLock")
        {
            locks.push("row locks block writes to the rows that it changes".to_owned());
        }
        if !locks.is_empty() {
            self.warn(
                Hazard::of_scan(sql),
                table,
                sql,
                &format!("it scans {} while {}", table.shown(), locks.join(", and ")),
            );
        }
    }

    fn end_database(&mut self) {
        self.end_deploy();
        self.relations.clear();
        self.found
            .findings
            .extend(self.raised_on_rows.drain(..).map(|(_, finding)| finding));
        let rows = std::mem::take(&mut self.rows);
        self.found.tables += rows.tables;
        self.found.tables_without_rows.extend(rows.without_rows);
    }

    fn warn(&mut self, hazard: Hazard, table: &CatalogRelation, sql: &str, message: &str) {
        self.report(Level::Warning, hazard, table, sql, message);
    }

    fn report(
        &mut self,
        level: Level,
        hazard: Hazard,
        table: &CatalogRelation,
        sql: &str,
        message: &str,
    ) {
        let is_accepted = hazard.is_accepted(&(self.inputs.source)(&self.path), &table.shown());
        let finding = MigrationFinding {
            hazard: Some(hazard),
            table: Some(table.shown()),
            statement: (!sql.is_empty()).then(|| one_line(sql)),
            advice: Some(hazard.advice(sql)),
            ..self.finding(if is_accepted { Level::Accepted } else { level }, message)
        };
        if self.found.findings.last() != Some(&finding) {
            self.found.findings.push(finding);
        }
    }

    fn tell(&mut self, level: Level, message: &str) {
        self.found.findings.push(self.finding(level, message));
    }

    fn finding(&self, level: Level, message: &str) -> MigrationFinding {
        MigrationFinding {
            level,
            path: self.path.clone(),
            message: one_line(message),
            hazard: None,
            table: None,
            statement: None,
            advice: None,
        }
    }
}

fn one_line(text: &str) -> String {
    let line = Vec::from_iter(text.split_whitespace()).join(" ");
    if line.chars().count() > TEXT_CHARS_MAX {
        format!("{line:.TEXT_CHARS_MAX$}…")
    } else {
        line
    }
}

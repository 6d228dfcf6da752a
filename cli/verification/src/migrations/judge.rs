//! Turns what PostgreSQL said after each statement into findings.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::Path,
};

use super::{
    Hazard, MigrationChange, MigrationFinding, MigrationLevel as Level, ObservedStatement,
    Rehearsal, RehearsedMigration,
    hazard::first_word,
    observation::{CatalogRelation, ChangedRelations, RehearsalEvent},
};

const TEXT_CHARS_MAX: usize = 400;
/// Statements that fill no column.
const DEFINITIONS: [&str; 5] = ["ALTER", "CREATE", "DROP", "COMMENT", "SET"];

/// What the events are judged with. Paths are relative to the workspace.
pub struct RehearsalInputs<'i> {
    /// Where the VM sees the workspace.
    pub root: &'i Path,
    /// The migrations that must be accounted for.
    pub wanted: &'i BTreeMap<String, MigrationChange>,
    pub source: &'i dyn Fn(&str) -> String,
    /// The lines of `Aiex.Migrations.schemas` before the change, if that compiles. Asked only when something was removed.
    pub selected_before: &'i dyn Fn() -> Option<String>,
}

struct MigrationJudge<'i> {
    inputs: &'i RehearsalInputs<'i>,
    found: Rehearsal,
    path: String,
    relations: BTreeMap<u32, CatalogRelation>,
    deploy: Deploy,
}

/// Of migrations that reach production together: all new ones, or a single older one.
#[derive(Default)]
struct Deploy {
    is_new: bool,
    created: BTreeSet<u32>,
    /// Tables whose rows may all have been deleted.
    emptied: BTreeSet<u32>,
    /// New columns that are NULL in every row.
    unfilled: BTreeSet<(u32, u16)>,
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
    };
    for event in serde_json::Deserializer::from_str(events).into_iter() {
        judge.take(event?);
    }
    judge.end_deploy();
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
            RehearsalEvent::Database(_) => {
                self.end_deploy();
                self.relations.clear();
            }
            RehearsalEvent::Migration(path) => self.begin(&path),
            RehearsalEvent::Before(tables) => drop(self.update(tables)),
            RehearsalEvent::Statement {
                sql,
                in_transaction,
                tables,
            } => self.statement(sql, in_transaction, tables),
            RehearsalEvent::Ran(_) => self
                .found
                .migrations
                .last_mut()
                .into_iter()
                .for_each(|it| it.ran = true),
            RehearsalEvent::Raised(why) => self.tell(
                Level::Error,
                &format!("it raises: {}", why.trim_start_matches("** ")),
            ),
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
        // a migration may fill a column in a way that shows no statement on empty tables
        self.deploy.unfilled.clear();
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

    fn statement(&mut self, sql: String, in_transaction: bool, tables: ChangedRelations) {
        let (verb, before, mut seen) = (
            first_word(&sql),
            self.update(tables),
            ObservedStatement::default(),
        );
        self.deploy
            .created
            .extend(before.iter().filter(|it| it.1.is_none()).map(|it| it.0));
        if !DEFINITIONS.contains(&&*verb) {
            self.deploy.unfilled.clear();
        }
        if !in_transaction && verb == "DELETE" {
            // no lock tells which table it was
            self.deploy.emptied.extend(
                self.relations
                    .iter()
                    .filter(|it| sql.contains(&it.1.name))
                    .map(|it| it.0),
            );
        }
        for (oid, was) in before {
            let Some(was) = was.filter(|_| !self.deploy.created.contains(&oid)) else {
                continue;
            };
            let now = self.relations.get(&oid).cloned();
            if now.as_ref().is_none_or(|now| {
                now.shown() != was.shown() || was.columns.iter().any(|it| !now.has_column(&it.name))
            }) {
                self.deploy
                    .reduced
                    .push((was.clone(), self.path.clone(), sql.clone()));
            }
            let Some(now) = now else { continue };
            if verb == "TRUNCATE" && now.file != was.file || verb == "DELETE" && in_transaction {
                self.deploy.emptied.insert(oid);
            }
            let is_reported = self.required_columns(oid, &was, &now, &sql) || verb == "TRUNCATE";
            if now.file != was.file {
                seen.rewritten.push(now.shown());
                if !is_reported {
                    self.warn(
                        Hazard::Rewrite,
                        &now,
                        &sql,
                        &format!(
                            "it rewrites {} while AccessExclusiveLock blocks its reads and writes",
                            now.shown()
                        ),
                    );
                }
            } else if in_transaction
                && (now.scans > was.scans || verb == "ALTER" && now.index_scans > was.index_scans)
            {
                seen.scanned.push(now.shown());
                if !is_reported {
                    self.scan(&now, &sql);
                }
            }
        }
        seen.locks = in_transaction.then(|| {
            self.existing()
                .flat_map(|it| it.locks.iter().map(|mode| (it.shown(), mode.clone())))
                .collect()
        });
        if let Some(migration) = self.found.migrations.last_mut() {
            migration.statements.push(ObservedStatement { sql, ..seen });
        }
    }

    /// Locks last until the commit, so those of earlier statements and of other tables count.
    fn scan(&mut self, table: &CatalogRelation, sql: &str) {
        let mut locks = Vec::from_iter(self.existing().filter_map(CatalogRelation::blocking_lock));
        if locks.is_empty()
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

    /// True when the statement makes a column `NOT NULL` that has no values.
    fn required_columns(
        &mut self,
        oid: u32,
        was: &CatalogRelation,
        now: &CatalogRelation,
        sql: &str,
    ) -> bool {
        let unfilled = &mut self.deploy.unfilled;
        if now.file != was.file {
            unfilled.retain(|it| it.0 != oid);
        }
        let added = now
            .columns
            .iter()
            .filter(|it| !it.has_default && was.columns.iter().all(|old| old.number != it.number));
        unfilled.extend(added.map(|it| (oid, it.number)));
        let required = now
            .columns
            .iter()
            .filter(|it| it.is_required && unfilled.remove(&(oid, it.number)));
        let names = Vec::from_iter(required.map(|it| &*it.name)).join(", ");
        // a DO block or a function may have filled it in between
        let may_be_filled = first_word(sql) != "ALTER"
            && (now.locks.is_empty() || now.locks.iter().any(|it| it == "RowExclusiveLock"));
        if may_be_filled {
            unfilled.clear();
        }
        if names.is_empty() || may_be_filled {
            return false;
        }
        let level = if self.deploy.emptied.contains(&oid) {
            Level::Warning
        } else {
            Level::Error
        };
        self.report(
            level,
            Hazard::EmptyTable,
            now,
            sql,
            &format!(
                "it fails if {} has a row: NOT NULL without a default on {names}",
                now.shown()
            ),
        );
        true
    }

    /// A view or a new column may have taken a name's place by now.
    fn end_deploy(&mut self) {
        let (deploy, mut told) = (std::mem::take(&mut self.deploy), BTreeSet::new());
        let selected = std::cell::LazyCell::new(self.inputs.selected_before);
        // the last statement that saw a column has removed it
        for (was, path, sql) in deploy.reduced.into_iter().rev() {
            let now = self
                .relations
                .values()
                .find(|it| it.schema == was.schema && it.name == was.name);
            let gone = Vec::from_iter(was.columns.iter().map(|it| &*it.name).filter(|name| {
                now.is_none_or(|it| !it.has_column(name))
                    && told.insert((was.shown(), (*name).to_owned()))
            }));
            if gone.is_empty() {
                continue;
            }
            let what = match now {
                Some(_) => format!(
                    "it removes or renames {} of {}",
                    gone.join(", "),
                    was.shown()
                ),
                None => format!("it removes or renames {}", was.shown()),
            };
            self.path = path;
            let is_old = matches!(
                self.inputs.wanted.get(&self.path),
                None | Some(MigrationChange::Unchanged)
            );
            let (level, who) = match (!is_old).then(|| selected.as_ref().map(|it| readers(it, &was, &gone))) {
                None => (Level::Note, "the release before it was not looked at".to_owned()),
                Some(None) => (Level::Warning, "whether the running release selects it is unknown, as the project does not compile without the change".to_owned()),
                Some(Some(it)) if it.is_empty() => (Level::Note, "no schema selected it before the change; queries without a schema were not checked".to_owned()),
                Some(Some(it)) => (Level::Warning, format!("the running release still selects it in {it}, and breaks during the deploy")),
            };
            self.report(
                level,
                Hazard::Removal,
                &was,
                &sql,
                &format!("{what}; {who}"),
            );
        }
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
            statement: Some(one_line(sql)),
            advice: Some(hazard.advice()),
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

/// The schemas that select one of the columns. One without a prefix can be queried with any.
fn readers(selected: &str, table: &CatalogRelation, columns: &[&str]) -> String {
    let mut modules = Vec::from_iter(selected.lines().filter_map(|line| {
        match Vec::from_iter(line.split('\t'))[..] {
            [module, prefix, name, column]
                if name == table.name
                    && ["", &table.schema].contains(&prefix)
                    && columns.contains(&column) =>
            {
                Some(module)
            }
            _ => None,
        }
    }));
    modules.dedup();
    modules.join(", ")
}

fn one_line(text: &str) -> String {
    let line = Vec::from_iter(text.split_whitespace()).join(" ");
    if line.chars().count() > TEXT_CHARS_MAX {
        format!("{line:.TEXT_CHARS_MAX$}…")
    } else {
        line
    }
}

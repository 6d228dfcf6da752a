//! What is said of the made-up rows, and of a migration that raised on them.

use super::{
    super::{
        observation::RaisedOnRows,
        raised::{PENDING_TRIGGER_EVENTS, TableHistory, UNIQUE_VIOLATION, has_word, is_certain},
    },
    CatalogRelation, DEFINITIONS, Deploy, Hazard, Level, MigrationJudge, first_word,
};

impl MigrationJudge<'_> {
    /// Of an attempt, only its error is kept.
    pub(super) fn take_back(&mut self, raised: Option<&RaisedOnRows>) {
        let (migrations, findings) = self.attempt;
        self.found.findings.truncate(findings);
        if let Some(raised) = raised {
            self.forget_raised(&raised.error);
            self.report_raised(raised);
            let reported = self.found.findings.drain(findings..);
            self.raised_on_rows
                .extend(reported.map(|finding| (cause(&raised.error), finding)));
        }
        self.found.migrations.truncate(migrations);
        if let Some(migration) = self
            .found
            .migrations
            .last_mut()
            .filter(|last| last.path == self.path)
        {
            migration.statements.clear();
        }
        self.deploy = Deploy::default();
    }

    /// It has raised the same on simpler rows, which says more.
    pub(super) fn forget_raised(&mut self, error: &str) {
        let cause = cause(error);
        self.raised_on_rows
            .retain(|(earlier, finding)| *earlier != cause || finding.path != self.path);
    }

    pub(super) fn name_if_without_rows(&mut self, table: &str) {
        if let Some(empty) = self
            .rows
            .without_rows
            .iter()
            .find(|empty| empty.table == table)
        {
            let finding = self.finding(
                Level::NotObserved,
                &format!(
                    "{table} was empty, as no row could be made for it: {}",
                    empty.cause
                ),
            );
            if !self.found.findings.contains(&finding) {
                self.found.findings.push(finding);
            }
        }
    }

    fn report_raised(&mut self, raised: &RaisedOnRows) {
        let sql = raised.sql.as_deref().unwrap_or_default();
        let error = raised.error.trim_start_matches("** ");
        let table = self
            .table_of(raised)
            .map(|(oid, table)| (oid, table.clone()));
        let history = table
            .as_ref()
            .map(|(oid, table)| self.history_of(*oid, table, sql))
            .unwrap_or_default();
        let is_certain = is_certain(raised, &history);
        let Some((_, table)) = &table else {
            let (level, how) = if is_certain {
                (Level::Error, "rows")
            } else {
                (
                    Level::Warning,
                    "made-up rows, perhaps only for their values",
                )
            };
            return self.tell(level, &format!("it raises on {how}: {error}"));
        };
        if !is_certain {
            let message = format!(
                "it raises on made-up rows of {}, perhaps only for their values: {error}",
                table.shown()
            );
            return self.warn(Hazard::ExistingData, table, sql, &message);
        }
        self.report(
            Level::Error,
            Hazard::EmptyTable,
            table,
            sql,
            &format!("it fails if {} has a row: {error}", table.shown()),
        );
        if let Some(finding) = self.found.findings.last_mut() {
            match raised.code.as_deref() {
                Some(PENDING_TRIGGER_EVENTS) => {
                    finding.advice =
                        Some("change the rows in one migration, and alter the table in another");
                }
                Some(UNIQUE_VIOLATION) => {
                    finding.advice =
                        Some("give each row a value of its own before the index is created");
                }
                Some(code) if code.starts_with("23") => {}
                None if raised.sql.is_some() => {}
                _ => finding.advice = None,
            }
        }
    }

    /// The one that the failed statement names first, or else the last whose rows were used.
    fn table_of(&self, raised: &RaisedOnRows) -> Option<(u32, &CatalogRelation)> {
        let text = raised.sql.as_ref().unwrap_or(&raised.error);
        let named = self
            .relations
            .iter()
            .filter(|(_, table)| has_word(text, &table.name));
        let first = named
            .min_by_key(|(_, table)| (text.find(&table.name), std::cmp::Reverse(table.name.len())));
        let used = || {
            self.deploy
                .with_data_statement
                .iter()
                .rev()
                .find_map(|oid| self.relations.get_key_value(oid))
        };
        first.or_else(used).map(|(oid, table)| (*oid, table))
    }

    fn history_of<'h>(
        &'h self,
        oid: u32,
        table: &'h CatalogRelation,
        failed: &'h str,
    ) -> TableHistory<'h> {
        let before = self.deploy.before.get(&oid);
        let columns = |is_old: bool| {
            let chosen = table.columns.iter().filter(|column| {
                before.is_some_and(|before| before.column(column.number).is_some()) == is_old
            });
            chosen.map(|column| column.name.as_str()).collect()
        };
        TableHistory {
            old_columns: columns(true),
            new_columns: columns(false),
            has_data_statement: self.deploy.with_data_statement.contains(&oid)
                || !DEFINITIONS.contains(&&*first_word(failed)),
            statements: self
                .deploy
                .statements
                .iter()
                .map(String::as_str)
                .chain([failed])
                .collect(),
        }
    }
}

/// An error without the values that it quotes.
fn cause(error: &str) -> String {
    let line = error.lines().next().unwrap_or_default();
    line.split([':', '{', '['])
        .next()
        .unwrap_or_default()
        .to_owned()
}

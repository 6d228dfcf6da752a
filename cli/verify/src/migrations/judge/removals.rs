//! What a deploy takes away from under the release that is still running.

use std::collections::BTreeSet;

use super::{
    CatalogRelation, Deploy, Hazard, Level, MigrationChange, MigrationJudge, SelectedColumn,
};

impl MigrationJudge<'_> {
    /// Judged only now, as a view or a new column may have taken a removed one's name.
    pub(super) fn end_deploy(&mut self) {
        let (deploy, mut told) = (std::mem::take(&mut self.deploy), BTreeSet::new());
        self.lost_enum_values(&deploy);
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
            let (level, who) = self.running_release(&was, &gone);
            self.report(
                level,
                Hazard::Removal,
                &was,
                &sql,
                &format!("{what}; {who}"),
            );
        }
    }

    fn lost_enum_values(&mut self, deploy: &Deploy) {
        for (oid, was) in &deploy.before {
            for column in &was.columns {
                let now = self
                    .relations
                    .get(oid)
                    .and_then(|table| table.column(column.number));
                let Some(now) = now.filter(|now| !now.labels.is_empty()) else {
                    continue;
                };
                let lost = Vec::from_iter(
                    column
                        .labels
                        .iter()
                        .filter(|label| !now.labels.contains(label))
                        .cloned(),
                );
                if !lost.is_empty() {
                    let (level, who) = self.running_release(was, &[&column.name]);
                    let message = format!(
                        "it removes or renames the enum value {} of {}.{}; {who}",
                        lost.join(", "),
                        was.shown(),
                        column.name
                    );
                    self.report(level, Hazard::EnumValue, was, "", &message);
                }
            }
        }
    }

    fn running_release(&self, table: &CatalogRelation, columns: &[&str]) -> (Level, String) {
        if matches!(
            self.inputs.wanted.get(&self.path),
            None | Some(MigrationChange::Unchanged)
        ) {
            return (
                Level::Note,
                "the release before it was not looked at".to_owned(),
            );
        }
        match (self.inputs.selected_before)().map(|selected| readers(&selected, table, columns)) {
            None => (Level::Warning, "whether the running release selects it is unknown, as the project does not compile without the change".to_owned()),
            Some(modules) if modules.is_empty() => (Level::Note, "no schema selected it before the change; queries without a schema were not checked".to_owned()),
            Some(modules) => (Level::Warning, format!("the running release still selects it in {modules}, and breaks during the deploy")),
        }
    }
}

/// The schemas that select one of the columns. One without a prefix can be queried with any.
fn readers(selected: &[SelectedColumn], table: &CatalogRelation, columns: &[&str]) -> String {
    let is_read = |selected: &&SelectedColumn| {
        selected.table == table.name
            && selected
                .prefix
                .as_ref()
                .is_none_or(|prefix| *prefix == table.schema)
            && columns.contains(&selected.column.as_str())
    };

    let mut modules = Vec::from_iter(
        selected
            .iter()
            .filter(is_read)
            .map(|selected| selected.module.as_str()),
    );
    modules.dedup();
    modules.join(", ")
}

//! The kinds of harm that a migration does, the form that avoids each, and the comments that accept one.

use serde::Serialize;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Hazard {
    EmptyTable,
    Rewrite,
    Index,
    Constraint,
    NotNull,
    Backfill,
    Scan,
    Removal,
    ExistingData,
    DropIndex,
    Json,
    EnumValue,
}

impl Hazard {
    /// PostgreSQL has said that the statement scans; its words only choose the advice.
    pub(super) fn of_scan(sql: &str) -> Self {
        let sql = sql.to_uppercase();
        let has = |words: &[&str]| words.iter().any(|it| sql.contains(it));
        match first_word(&sql).as_str() {
            "UPDATE" | "DELETE" | "INSERT" | "SELECT" | "WITH" => Self::Backfill,
            _ if has(&["VALIDATE CONSTRAINT"]) => Self::Scan,
            _ if has(&["INDEX ", " UNIQUE", "PRIMARY KEY"]) => Self::Index,
            _ if has(&["SET NOT NULL"]) => Self::NotNull,
            _ if has(&["REFERENCES ", " CHECK"]) => Self::Constraint,
            _ => Self::Scan,
        }
    }

    pub(super) const fn name(self) -> &'static str {
        match self {
            Self::EmptyTable => "empty_table",
            Self::Rewrite => "rewrite",
            Self::Index => "index",
            Self::Constraint => "constraint",
            Self::NotNull => "not_null",
            Self::Backfill => "backfill",
            Self::Scan => "scan",
            Self::Removal => "removal",
            Self::ExistingData => "existing_data",
            Self::DropIndex => "drop_index",
            Self::Json => "json",
            Self::EnumValue => "enum_value",
        }
    }

    pub(super) fn advice(self, sql: &str) -> &'static str {
        match self {
            Self::Rewrite if sql.to_uppercase().contains(" TYPE ") => {
                "add a column of the new type, write to both, fill it in batches, then switch the code to it"
            }
            Self::ExistingData => {
                "check whether production has such a row; if so, correct it first, in a migration of its own"
            }
            Self::DropIndex => {
                "drop it with `concurrently: true`, in a migration of its own with `@disable_ddl_transaction true` and `@disable_migration_lock true`"
            }
            Self::Json => "use `:jsonb`, or `:map`",
            Self::EnumValue => {
                "add the new value, deploy a release that knows both, change the rows, and remove the old value last"
            }
            Self::EmptyTable => {
                "add the column with a constant default; or add it without the constraint, fill it, and add that in a later migration"
            }
            Self::Rewrite => {
                "add a column without a default, set the default in a second statement, fill it in batches, then switch the code to it"
            }
            Self::Index => {
                "create the index with `concurrently: true`, in a migration of its own with `@disable_ddl_transaction true` and `@disable_migration_lock true`"
            }
            Self::Constraint => {
                "add it with `validate: false`, and run ALTER TABLE … VALIDATE CONSTRAINT in another migration"
            }
            Self::NotNull => {
                "fill each NULL, and add a check for IS NOT NULL with `validate: false`; in another migration validate it, then execute SET NOT NULL (no scan since PostgreSQL 12)"
            }
            Self::Backfill => {
                "change data in batches, in a migration of its own with `@disable_ddl_transaction true`"
            }
            Self::Scan => {
                "run it in a migration of its own, as locks last until the commit; use `execute` where `modify` would repeat a column's type"
            }
            Self::Removal => {
                "first deploy a release whose schemas do not select it; to rename, keep the column and use `source:`"
            }
        }
    }

    /// What `excellent_migrations` calls it.
    const fn linter_names(self) -> &'static [&'static str] {
        match self {
            Self::EmptyTable | Self::ExistingData | Self::DropIndex | Self::EnumValue => &[],
            Self::Json => &["json_column_added"],
            Self::Rewrite => &[
                "column_type_changed",
                "column_added_with_default",
                "column_volatile_default",
            ],
            Self::Index => &["index_not_concurrently"],
            Self::Constraint => &["column_reference_added", "check_constraint_added"],
            Self::NotNull => &["not_null_added"],
            Self::Backfill => &["operation_update", "operation_delete", "operation_insert"],
            Self::Scan => &["column_type_changed"],
            Self::Removal => &[
                "column_removed",
                "column_renamed",
                "table_dropped",
                "table_renamed",
            ],
        }
    }

    /// A comment for the next line holds for the table that this line, or the block around it, names.
    pub(super) fn is_accepted(self, source: &str, table: &str) -> bool {
        let lines = Vec::from_iter(source.lines());
        let bare = table.rsplit('.').next().unwrap_or(table);
        let is_named = |words: &[&str]| self.linter_names().iter().any(|it| words.contains(it));
        lines.iter().enumerate().any(|(at, line)| {
            let comment = line.split_once('#').unwrap_or_default().1;
            match &Vec::from_iter(comment.split_whitespace())[..] {
                ["aiex:accept", hazard, name, ..] => {
                    *hazard == self.name() && name.trim_end_matches([':', ',']) == table
                }
                [
                    "excellent_migrations:safety-assured-for-this-file",
                    words @ ..,
                ] => is_named(words),
                [
                    "excellent_migrations:safety-assured-for-next-line",
                    words @ ..,
                ] => {
                    let next = lines[at..]
                        .iter()
                        .find(|it| !it.trim_start().starts_with('#'));
                    let block = lines[..at]
                        .iter()
                        .rfind(|it| it.contains("table(") || it.trim() == "end");
                    is_named(words)
                        && next
                            .into_iter()
                            .chain(block)
                            .any(|it| crate::mentions(it, bare))
                }
                _ => false,
            }
        })
    }
}

/// In upper case, after any lines of comments.
pub(super) fn first_word(sql: &str) -> String {
    let mut words = sql
        .lines()
        .filter(|it| !it.trim_start().starts_with("--"))
        .flat_map(str::split_whitespace);
    words.next().unwrap_or_default().to_uppercase()
}

//! Whether a migration that raised on made-up rows would raise on any. In doubt, the values are the cause.

use super::observation::{RaisedOnRows, RowKind};

const INTEGRITY_CLASS: &str = "23";
const FOREIGN_KEY_VIOLATION: &str = "23503";
pub(super) const UNIQUE_VIOLATION: &str = "23505";
/// Cardinality, data, and a function's own `RAISE`.
const VALUE_CLASSES: [&str; 3] = ["21", "22", "P0"];
pub(super) const PENDING_TRIGGER_EVENTS: &str = "55006";

/// What the deploy had done to the table in question.
#[derive(Debug, Default)]
pub(super) struct TableHistory<'h> {
    pub(super) old_columns: Vec<&'h str>,
    pub(super) new_columns: Vec<&'h str>,
    /// A statement read or wrote its rows, and may have passed the made-up ones by.
    pub(super) has_data_statement: bool,
    /// All of the deploy, with the one that failed.
    pub(super) statements: Vec<&'h str>,
}

pub(super) fn is_certain(raised: &RaisedOnRows, table: &TableHistory<'_>) -> bool {
    if raised.rows == RowKind::Mixed {
        return false;
    }
    match raised.code.as_deref() {
        None if raised.sql.is_none() => raised.is_about_code,
        Some(FOREIGN_KEY_VIOLATION) => false,
        Some(code) if !code.starts_with(INTEGRITY_CLASS) => {
            !VALUE_CLASSES.iter().any(|class| code.starts_with(class))
        }
        _ => !table.has_data_statement && violates_only_new_columns(&raised.error, table),
    }
}

/// PostgreSQL quotes first the column, constraint or index that is violated.
fn violates_only_new_columns(error: &str, table: &TableHistory<'_>) -> bool {
    let mut parts = error.split('"');
    let (Some(before), Some(name)) = (parts.next(), parts.next()) else {
        return false;
    };
    if before.ends_with("column ") {
        return !table.old_columns.is_empty() && !table.old_columns.contains(&name);
    }
    let definitions = Vec::from_iter(table.statements.iter().filter(|sql| has_word(sql, name)));
    let is_named = |column: &&str| definitions.iter().any(|sql| has_word(sql, column));
    table.new_columns.iter().any(is_named) && !table.old_columns.iter().any(is_named)
}

pub(super) fn has_word(text: &str, word: &str) -> bool {
    text.split(|letter: char| !letter.is_alphanumeric() && letter != '_')
        .any(|found| found == word)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_no_value_avoids_is_certain() {
        let statements = vec![
            "ADD CONSTRAINT has CHECK (bay > 0)",
            "ADD CONSTRAINT both CHECK (bay > grams)",
            "VALIDATE CONSTRAINT earlier",
        ];
        let mut table = TableHistory {
            old_columns: vec!["grams"],
            new_columns: vec!["bay"],
            has_data_statement: false,
            statements,
        };
        let raised = |code: &str, error: &str| RaisedOnRows {
            error: error.to_owned(),
            sql: Some(String::new()),
            code: Some(code.to_owned()),
            is_about_code: false,
            rows: RowKind::Plain,
        };
        for (code, error, expected) in [
            (
                "23502",
                r#"column "bay" of relation "parcels" contains null values"#,
                true,
            ),
            (
                "23502",
                r#"column "grams" of relation "parcels" contains null values"#,
                false,
            ),
            ("23514", r#"check constraint "has" is violated"#, true),
            ("23514", r#"check constraint "both" is violated"#, false),
            ("23514", r#"check constraint "earlier" is violated"#, false),
            ("23503", r#"violates foreign key constraint "has""#, false),
            ("22P02", "invalid input syntax", false),
            ("55006", "pending trigger events", true),
        ] {
            assert_eq!(
                is_certain(&raised(code, error), &table),
                expected,
                "{error}"
            );
            assert!(!is_certain(
                &RaisedOnRows {
                    rows: RowKind::Mixed,
                    ..raised(code, error)
                },
                &table
            ));
        }
        table.has_data_statement = true;
        assert!(!is_certain(
            &raised("23502", r#"column "bay" contains null values"#),
            &table
        ));
    }
}

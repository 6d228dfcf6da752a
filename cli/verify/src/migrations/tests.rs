//! What needs no database. `tests/session/migrations.rs` has PostgreSQL judge the rest.

use super::*;
use aiex_contract::StepStatus;

#[test]
fn a_comment_accepts_one_hazard_on_one_table() {
    let next = "# excellent_migrations:safety-assured-for-next-line index_not_concurrently";
    for (source, is_accepted) in [
        (
            "\u{feff}# aiex:accept index users: 40 rows\r\n".to_owned(),
            true,
        ),
        ("# aiex:accept index users_roles".to_owned(), false),
        ("# aiex:accept rewrite users".to_owned(), false),
        (next.replace("next-line", "this-file"), true),
        (format!("{next}\ncreate index(:users, [:a])"), true),
        (
            format!("alter table(:users) do\nend\n{next}\ncreate index(:posts, [:a])"),
            false,
        ),
    ] {
        assert_eq!(
            Hazard::Index.is_accepted(&source, "users"),
            is_accepted,
            "{source}"
        );
    }
}

#[test]
fn a_migration_that_no_repo_ran_does_not_pass() {
    let path = "priv/repo/data_migrations/1_fill.exs";
    assert!(is_migration(path) && !is_migration("priv/repo/migrations/.formatter.exs"));
    let inputs = RehearsalInputs {
        root: "/".as_ref(),
        wanted: &[(path.to_owned(), MigrationChange::New)].into(),
        source: &|_| String::new(),
        selected_before: &|| None,
    };
    let found = judge("", &inputs).unwrap();
    assert_eq!(
        found.clone().into_step(false, 0).status,
        StepStatus::Skipped
    );
    assert!(found.into_step(true, 0).obstacle.is_some());
    assert!(judge(r#"{"migration":"#, &inputs).is_err());
}

//! The test database of a worker that is a child process.

use super::*;
use aiex_tests::{Postgres, copy_tree};

#[test]
fn a_worker_inherits_no_database_and_leaves_none() -> Result<()> {
    let postgres = Postgres::start()?;
    let script =
        Script::default().with_conversation("", [command("mix test"), Step::text("Done.")]);
    let (company, _model) = start(
        1,
        script,
        &format!(
            "[[workers.pool]]\nname = \"default\"\nservices = [{}]",
            postgres.port
        ),
    )?;
    fs::remove_dir_all(&company.project)?;
    copy_tree(Path::new("session/database_project"), &company.project)?;
    company.write(
        "config/config.exs",
        company
            .read("config/config.exs")?
            .replace("5432", &postgres.port.to_string()),
    )?;
    let databases = || {
        postgres.query(
            "postgres",
            "select datname from pg_database where datname like 'shop_test_%'",
        )
    };
    // first the developer's own, then one that a killed worker has left
    let mut stale = "shop_test".to_owned();
    for _ in 0..2 {
        postgres.query("postgres", &format!("create database {stale}"))?;
        postgres.query(&stale, "create table colours ()")?;
        let id = ask(&company.admin, "test")?;
        until_state(&company.admin, &id, "done")?;
        stale = databases()?.trim().to_owned();
        let tables = postgres.query(
            &stale,
            "select tablename from pg_tables where schemaname = 'public'",
        )?;
        assert!(
            tables.contains("items") && !tables.contains("colours"),
            "{tables}"
        );
        company.admin.ends(0, &format!("take session {id} --yes"))?;
        wait_until("its database is dropped", WITHIN, || {
            Ok(databases()?.trim().is_empty())
        })?;
    }
    Ok(())
}

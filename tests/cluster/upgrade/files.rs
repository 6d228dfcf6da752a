//! What the earlier release wrote: its data directory, its backup and its exports open whole.

use super::team_data::{Estate, Inventory};
use super::{earlier, earlier_minor};
use aiex_tests::{binary, copy_tree, metric_total};
use anyhow::{Context, Result, ensure};
use std::ffi::OsStr;
use std::fs::OpenOptions;
use std::io::Write as _;
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::Path;

/// Files of the earlier release that any run can read; its README says how they were made.
pub(super) const RELEASED: &str = "released";
const BACKUP: &str = "cluster.backup";
/// From 0.3.0: a backup of the empty cluster, and an increment with all the rest.
const INCREMENTS: &str = "increments";
const KEY: &str = "master.key";
const TOKEN: &str = "token";
const INVENTORY: &str = "inventory.json";
/// Where `tests/upgrade` puts such files anew.
pub(super) const KEEP: &str = "AIEX_KEEP_RELEASED";

#[test]
#[ignore = "needs the programs of an earlier release, which `make upgrade` builds"]
fn what_the_earlier_release_wrote_opens_whole() -> Result<()> {
    let (old, new) = (earlier("aiex")?, binary("aiex")?);
    let mut estate = Estate::start(&earlier("aiex-node")?, &[], None)?;
    let increments = estate.home.path().join(INCREMENTS);
    let back_up = ["create", "backup", "../increments", "--incremental"];
    if earlier_minor()? >= 3 {
        std::fs::create_dir(&increments)?;
        estate.run(&old, &back_up)?;
        talk_until_snapshot(&estate, &old)?;
    }
    let ana = estate.furnish(&old)?;
    let then = estate.inventory(&old)?;
    if increments.exists() {
        let said = estate.run(&old, &back_up)?.transcript();
        ensure!(said.contains(".increment"), "{said}");
    }
    let backup = estate.home.path().join(BACKUP);
    let path = backup.to_str().context("a path")?;
    estate.run(&old, &["create", "backup", path])?;
    let key = estate.node.data_dir().join("keys/master.key");
    if let Some(folder) = std::env::var_os(KEEP) {
        keep(Path::new(&folder), &estate, &then)?;
    }

    ensure!(estate.node.stop()? == Some(0), "{}", estate.node.log()?);
    estate.node.program = binary("aiex-node")?;
    estate.node.restart()?;
    then.is_kept_in(&estate.inventory(&old)?)?;
    then.is_kept_in(&estate.inventory(&new)?)?;
    let made = estate.project.join("lib/shop/tax.ex");
    ensure!(made.exists(), "the earlier release made no module");
    estate.run(&new, &["undo", "--yes"])?;
    ensure!(!made.exists(), "its change is not taken back");
    let person = estate.user(&new)?.with_token(Some(&ana));
    person
        .run(["ask", "--model", "over-anthropic", "again"])?
        .expect(0)?;

    if increments.exists() {
        continue_longest_session(&estate, &then)?;
        read_increments(&increments, &key, &estate.token, &then)?;
    }
    finish_upgrade(&estate)?;
    read_elsewhere(&backup, &key, &estate.token, &then)
}

/// A node without peers gets to the newest level in one step, and then has its features.
fn finish_upgrade(estate: &Estate) -> Result<()> {
    let aiex = binary("aiex")?;
    estate.run(&aiex, &["set", "cluster", "--feature-level", "6"])?;
    let nodes = estate.run(&aiex, &["list", "nodes"])?.stdout;
    ensure!(nodes.contains(env!("CARGO_PKG_VERSION")), "{nodes}");
    estate.run(&aiex, &["ask", "--plan", "--model", "over-openai", "how?"])?;
    estate.run(&aiex, &["compact", "session"]).map(drop)
}

fn talk_until_snapshot(estate: &Estate, aiex: &Path) -> Result<()> {
    estate.run(aiex, &["ask", "Shop"])?;
    for _ in 0..100 {
        estate.run(aiex, &["ask", "--continue", "Shop"])?;
        if metric_total(&estate.node, "aiex_journal_snapshots_saved_total")? > 0 {
            return Ok(());
        }
    }
    anyhow::bail!("no snapshot was saved")
}

/// That is the one with a snapshot.
fn continue_longest_session(estate: &Estate, then: &Inventory) -> Result<()> {
    let aiex = binary("aiex")?;
    let longest = then
        .sessions
        .iter()
        .max_by_key(|(_, export)| export.lines().count());
    let (id, export) = longest.context("no session")?;
    estate.run(&aiex, &["ask", "--session", id, "Shop"])?;
    let shown = estate
        .run(&aiex, &["show", "session", id, "--json"])?
        .document()?;
    assert_eq!(
        shown["session"]["turns"],
        export.matches("\"turn_finished\"").count() + 1
    );
    let log = estate.node.log()?;
    ensure!(!log.contains("snapshot is damaged"), "{log}");
    Ok(())
}

fn read_increments(folder: &Path, key: &Path, token: &str, then: &Inventory) -> Result<()> {
    // The file is named, because a folder is refused on a machine whose date is earlier than that of these backups.
    let files = std::fs::read_dir(folder)?.flatten().map(|it| it.path());
    let increment = files
        .filter(|file| file.extension().is_some_and(|it| it == "increment"))
        .max()
        .context("the folder has no increment")?;

    let restored = Estate::start(
        &binary("aiex-node")?,
        &restore_flags(&increment, key),
        Some(token),
    )?;
    then.is_kept_in(&restored.inventory(&binary("aiex")?)?)?;
    continue_longest_session(&restored, then)
}

fn restore_flags<'a>(backup: &'a Path, key: &'a Path) -> [&'a OsStr; 4] {
    [
        "--restore".as_ref(),
        backup.as_ref(),
        "--restore-key".as_ref(),
        key.as_ref(),
    ]
}

#[test]
#[ignore = "needs the programs of an earlier release, which `make upgrade` builds"]
fn its_policy_checkpoints_and_audit_export_open_whole() -> Result<()> {
    if earlier_minor()? == 1 {
        return Ok(());
    }
    let (old, new) = (earlier("aiex")?, binary("aiex")?);
    let mut estate = Estate::start(&earlier("aiex-node")?, &[], None)?;
    let policy = earlier("../source/docs/policy.example.toml")?;
    estate.run(&old, &["set", "policy", policy.to_str().context("a path")?])?;
    estate.run(&old, &["create", "checkpoint", "--tag", "green"])?;
    estate.run(&old, &["create", "module", "Shop.Tax", "--yes"])?;
    let keys = estate.run(&old, &["show", "audit", "--keys"])?.stdout;
    std::fs::write(estate.home.path().join("audit.keys"), keys)?;
    let token = estate.run(&old, &["create", "token", "--role", "auditor", "--json"])?;
    let auditor = estate.user(&old)?;
    let auditor = auditor.with_token(token.document()?["token"].as_str());
    auditor.run(["export", "audit", "../audit"])?.expect(0)?;
    let looks = |estate: &Estate, aiex: &Path| -> Result<_> {
        let look = |args: [&str; 3]| estate.run(aiex, &args)?.document();
        let policy = look(["show", "policy", "--json"])?;
        Ok((policy, look(["list", "checkpoints", "--json"])?))
    };
    let then = looks(&estate, &old)?;

    ensure!(estate.node.stop()? == Some(0), "{}", estate.node.log()?);
    estate.node.program = binary("aiex-node")?;
    estate.node.restart()?;
    assert_eq!(looks(&estate, &new)?, then);
    let verify = ["verify", "audit", "../audit", "--keys", "../audit.keys"];
    estate.run(&new, &verify)?;
    estate.run(&new, &["restore", "checkpoint", "green", "--yes"])?;
    ensure!(!estate.project.join("lib/shop/tax.ex").exists());
    Ok(())
}

#[test]
fn files_of_0_1_0_open_whole() -> Result<()> {
    read_released("0.1.0")
}

#[test]
fn files_of_0_2_0_open_whole() -> Result<()> {
    read_released("0.2.0")
}

#[test]
fn files_of_0_3_0_open_whole() -> Result<()> {
    read_released("0.3.0")
}

#[test]
fn files_of_0_4_0_open_whole() -> Result<()> {
    read_released("0.4.0")
}

#[test]
fn files_of_0_5_0_open_whole() -> Result<()> {
    read_released("0.5.0")
}

fn read_released(version: &str) -> Result<()> {
    let folder = Path::new(RELEASED).join(version).canonicalize()?;
    let home = tempfile::tempdir()?;
    let key = home.path().join(KEY);
    // As people keep it: in hexadecimal, and for nobody else.
    let mut private = OpenOptions::new();
    let mut private = private
        .write(true)
        .create_new(true)
        .mode(0o600)
        .open(&key)?;
    private.write_all(&std::fs::read(folder.join(KEY))?)?;
    let token = std::fs::read_to_string(folder.join(TOKEN))?;
    let then = Inventory::read(&folder.join(INVENTORY))?;
    if !["0.1.0", "0.2.0"].contains(&version) {
        read_increments(&folder.join(INCREMENTS), &key, token.trim(), &then)?;
    }
    read_elsewhere(&folder.join(BACKUP), &key, token.trim(), &then)
}

/// Restores a backup with the programs of today, and imports every session that was exported.
fn read_elsewhere(backup: &Path, key: &Path, token: &str, then: &Inventory) -> Result<()> {
    let aiex = binary("aiex")?;
    let more = restore_flags(backup, key);
    let restored = Estate::start(&binary("aiex-node")?, &more, Some(token))?;
    then.is_kept_in(&restored.inventory(&aiex)?)?;
    // The key of the providers came with it.
    restored.run(&aiex, &["ask", "--model", "over-openai", "still there?"])?;
    finish_upgrade(&restored)?;

    let plan = "[node]\nplanned_nodes = 8\n";
    let split = Estate::start_with(&binary("aiex-node")?, &more, Some(token), plan)?;
    assert_eq!(split.inventory(&aiex)?.sessions, then.sessions);
    let shards = |it: &Estate| it.run(&aiex, &["list", "shards"]).map(|it| it.stdout);
    let (few, many) = (shards(&restored)?, shards(&split)?);
    ensure!(
        many.lines().count() > few.lines().count(),
        "not split:\n{many}"
    );

    let fresh = Estate::start(&binary("aiex-node")?, &[], None)?;
    let file = fresh.home.path().join("session.ndjson");
    let path = file.to_str().context("a path")?;
    let events = |export: &str| export.split_once('\n').map(|(_, rest)| rest.to_owned());
    for (id, export) in &then.sessions {
        std::fs::write(&file, export)?;
        let imported = fresh.run(&aiex, &["import", "session", path])?.stdout;
        let again = fresh
            .run(&aiex, &["export", "session", imported.trim()])?
            .stdout;
        ensure!(
            events(&again) == events(export),
            "{id} was\n{export}\nand is\n{again}"
        );
    }
    Ok(())
}

/// Puts down what [`read_released`] reads.
fn keep(folder: &Path, estate: &Estate, then: &Inventory) -> Result<()> {
    std::fs::create_dir_all(folder)?;
    std::fs::copy(estate.home.path().join(BACKUP), folder.join(BACKUP))?;
    let increments = estate.home.path().join(INCREMENTS);
    if increments.exists() {
        copy_tree(&increments, &folder.join(INCREMENTS))?;
    }
    let key = std::fs::read(estate.node.data_dir().join("keys/master.key"))?;
    let key: String = key.iter().map(|byte| format!("{byte:02x}")).collect();
    std::fs::write(folder.join(KEY), key + "\n")?;
    std::fs::write(folder.join(TOKEN), format!("{}\n", estate.token))?;
    then.write(&folder.join(INVENTORY))
}

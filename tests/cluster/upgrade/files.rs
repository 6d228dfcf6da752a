//! What the earlier release wrote: its data directory, its backup and its exports open whole.

use super::team_data::{Estate, Inventory};
use super::{earlier, is_first_release};
use aiex_tests::binary;
use anyhow::{Context, Result, ensure};
use std::ffi::OsStr;
use std::fs::OpenOptions;
use std::io::Write as _;
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::Path;

/// Files of the earlier release that any run can read; its README says how they were made.
const RELEASED: &str = "released";
const BACKUP: &str = "cluster.backup";
const KEY: &str = "master.key";
const TOKEN: &str = "token";
const INVENTORY: &str = "inventory.json";
/// Where `tests/upgrade` puts such files anew.
const KEEP: &str = "AIEX_KEEP_RELEASED";

#[test]
#[ignore = "needs the programs of an earlier release, which `make upgrade` builds"]
fn what_the_earlier_release_wrote_opens_whole() -> Result<()> {
    let (old, new) = (earlier("aiex")?, binary("aiex")?);
    let mut estate = Estate::start(&earlier("aiex-node")?, &[], None)?;
    let ana = estate.furnish(&old)?;
    let then = estate.inventory(&old)?;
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

    read_elsewhere(&backup, &key, &estate.token, &then)
}

#[test]
#[ignore = "needs the programs of an earlier release, which `make upgrade` builds"]
fn its_policy_checkpoints_and_audit_export_open_whole() -> Result<()> {
    if is_first_release()? {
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
    read_elsewhere(&folder.join(BACKUP), &key, token.trim(), &then)
}

/// Restores a backup with the programs of today, and imports every session that was exported.
fn read_elsewhere(backup: &Path, key: &Path, token: &str, then: &Inventory) -> Result<()> {
    let aiex = binary("aiex")?;
    let restore = ["--restore", "--restore-key"].map(OsStr::new);
    let more = [restore[0], backup.as_os_str(), restore[1], key.as_os_str()];
    let restored = Estate::start(&binary("aiex-node")?, &more, Some(token))?;
    then.is_kept_in(&restored.inventory(&aiex)?)?;
    // The key of the providers came with it.
    restored.run(&aiex, &["ask", "--model", "over-openai", "still there?"])?;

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
    let key = std::fs::read(estate.node.data_dir().join("keys/master.key"))?;
    let key: String = key.iter().map(|byte| format!("{byte:02x}")).collect();
    std::fs::write(folder.join(KEY), key + "\n")?;
    std::fs::write(folder.join(TOKEN), format!("{}\n", estate.token))?;
    then.write(&folder.join(INVENTORY))
}

//! Every key that wraps others is replaced under load, the outermost in a real KMS v2 plugin.

use crate::harness::{Background, Company, WITHIN, Words, assert_has, contents, items};
use aiex_scripted_provider::{Script, Step};
use aiex_tests::{
    CommandLine, Node, ScriptedModel, installed, node_command, run_to_end, wait_until,
};
use anyhow::{Result, ensure};
use serde_json::json;
use std::fs::{self, File, Permissions};
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::process::Command;
use std::sync::atomic::{AtomicBool, Ordering};

fn give_provider_key(company: &Company, key: &str) -> Result<()> {
    company.write("../provider.key", key)?;
    let mut command = company.admin.command(["create", "key", "main"])?;
    ensure!(
        command
            .stdin(File::open(company.home.path().join("provider.key"))?)
            .output()?
            .status
            .success()
    );
    Ok(())
}

/// New sessions and calls of the gateway through each node in turn; gives how many.
fn load(company: &Company, is_over: &AtomicBool) -> Result<usize> {
    let body = json!({"model": "over-openai", "messages": [{"role": "user", "content": "hi"}]});
    let rounds = (0..1_000)
        .take_while(|_| !is_over.load(Ordering::Relaxed))
        .map(|round| {
            let person = company
                .admin
                .clone()
                .with_endpoint(Some(&company.cluster.nodes[round % 3].address));
            person.ends(0, "explain code lib/shop.ex")?;
            let answer = company.http(
                round % 3,
                company.cluster.token(),
                "/v1/chat/completions",
                Some(&body),
            )?;
            ensure!(answer.0 == 200, "{answer:?}");
            Ok(1)
        });
    rounds.sum()
}

fn rotate_all(company: &Company, key_ids: &Path) -> Result<()> {
    give_provider_key(company, "second")?;
    company
        .admin
        .ends(0, "rotate keys --wait --master-key ../new.key")?;
    company.admin.ends(0, "rotate keys --wait")?;
    fs::write(key_ids, "outer-2\nouter-1\n")?;
    wait_until("every node follows the key service", WITHIN, || {
        Ok(company.records("--action master_key.wrapped")?.len() == 3)
    })?;
    Ok(fs::write(key_ids, "outer-2\n")?)
}

#[test]
fn every_key_is_replaced_under_load_and_nothing_is_left_under_an_old_one() -> Result<()> {
    let outside = tempfile::tempdir()?;
    let [socket, key_ids, old] = ["socket", "ids", "old.key"].map(|name| outside.path().join(name));
    fs::write(&key_ids, "outer-1\n").and(fs::write(&old, [1; 32]))?;
    let plugin = Background::start(
        Command::new(installed("security/kms-plugin")?).args([&socket, &key_ids]),
    )?;
    plugin.line_with("ready")?;
    let model = ScriptedModel::start(Script::of_steps([Step::text("Hello.")]))?;
    let providers = model.every_dialect("cluster:main");
    let config = format!(
        "[llm]\ndefault_model = \"offline\"\n{providers}[cluster]\nkms_socket = {socket:?}\nmaster_key = \"file:{}\"\n",
        old.display()
    );
    let mut company = Company::start(3, &config)?;
    company.write("../new.key", "02".repeat(32))?;
    give_provider_key(&company, "first")?;
    company.admin.ends(0, "explain code lib/shop.ex")?;
    company.admin.ends(0, "export audit ../before")?;

    let is_over = AtomicBool::new(false);
    let rounds = std::thread::scope(|threads| {
        let loading = threads.spawn(|| load(&company, &is_over));
        let rotated = rotate_all(&company, &key_ids);
        is_over.store(true, Ordering::Relaxed);
        rotated.and(loading.join().unwrap())
    })?;
    println!("{rounds} sessions and as many calls, none failed");
    let versions = &company.admin.json("show keys")?["versions"];
    assert_eq!(
        (items(versions).len(), &versions[0]["sessions"]),
        (1, &json!(rounds + 1))
    );
    assert!(
        company
            .admin
            .run(["rotate", "keys", "--master-key", &old.to_string_lossy()])?
            .stderr
            .contains("replaced before")
    );
    for node in &mut company.cluster.nodes {
        node.kill()?;
        assert!(
            !String::from_utf8_lossy(&contents(&node.data_dir().join("keys"))?.concat())
                .contains("outer-1")
        );
        let files = contents(&node.data_dir().join("workspaces"))?;
        assert!(
            !files.is_empty() && files.iter().all(|file| file.starts_with(b"aiex")),
            "projects' files are sealed"
        );
        node.restart()?;
    }
    company.admin.ends(0, "create backup ../all.backup")?;
    drop(plugin);
    company.cluster.nodes[0].kill()?;
    assert!(company.cluster.nodes[0].restart().is_err());
    assert_has(&company.cluster.nodes[0].log()?, "cluster.kms_socket");
    company.cluster.nodes.drain(1..);
    only_the_new_key_restores(&company, &old, rounds + 1)
}

fn only_the_new_key_restores(company: &Company, old: &Path, sessions: usize) -> Result<()> {
    let home = company.home.path();
    for (key, is_right) in [(old, false), (&*home.join("new.key"), true)] {
        fs::set_permissions(key, Permissions::from_mode(0o600))?;
        let mut restore = node_command()?;
        restore.current_dir(home).args([
            "--data-dir",
            "node",
            "--client-address",
            "127.0.0.1:0",
            "--operations-address",
            "127.0.0.1:0",
        ]);
        let ran = run_to_end(
            restore
                .args(["--restore-only", "--restore", "all.backup", "--restore-key"])
                .arg(key),
        )?;
        assert_eq!(ran.code == Some(0), is_right, "{}", ran.transcript());
    }
    let node = Node::start(home, None)?;
    let admin: CommandLine = company.admin.clone().with_endpoint(Some(&node.address));
    assert_eq!(
        items(&admin.json("list sessions --limit 1000")?["sessions"]).len(),
        sessions
    );
    admin.ends(0, "explain code lib/shop.ex")?;
    admin.ends(0, "export audit ../after")?;
    admin.ends(
        0,
        "verify audit ../after --keys ../before/keys --against ../before",
    )?;
    assert_has(
        &admin.ends(0, "list audit --action cluster.restored")?,
        "all.backup",
    );
    Ok(())
}

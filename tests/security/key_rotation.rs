//! Every key of a cluster is replaced under load, the outermost in a real KMS v2 plugin.

use crate::security::harness::{Background, Company, WITHIN, Words, assert_has, contents, items};
use aiex_scripted_provider::{Script, Step};
use aiex_tests::{
    CommandLine, Node, ScriptedModel, installed, node_command, run_to_end, wait_for_exit,
    wait_until,
};
use anyhow::{Context as _, Result, ensure};
use serde_json::{Value, json};
use std::fs::{self, File, Permissions};
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::process::Command;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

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

/// A client at each node, and how many rounds each has done.
#[derive(Default)]
struct Load {
    rounds: [AtomicUsize; 3],
    is_over: AtomicBool,
}

impl Load {
    /// A round is a new session, a change of the metadata and a call of the gateway, which nobody repeats.
    fn run(&self, company: &Company, node: usize) -> Result<()> {
        let body = json!({"model": "over-openai", "messages": [{"role": "user", "content": "hi"}]});
        let address = &company.cluster.nodes[node].address;
        let person = company.admin.clone().with_endpoint(Some(address));
        let round = |_| {
            person.ends(0, "explain code lib/shop.ex")?;
            person.ends(0, "create token --role viewer")?;
            let answer = company.http(
                node,
                company.cluster.token(),
                "/v1/chat/completions",
                Some(&body),
            )?;
            ensure!(answer.0 == 200, "{answer:?}");
            self.rounds[node].fetch_add(1, Ordering::Relaxed);
            Ok(())
        };
        let ended = (0..1_000)
            .take_while(|_| !self.is_over.load(Ordering::Relaxed))
            .try_for_each(round);
        self.is_over.store(true, Ordering::Relaxed);
        ended
    }

    fn done(&self) -> [usize; 3] {
        self.rounds.each_ref().map(|it| it.load(Ordering::Relaxed))
    }

    /// Waits until every client has begun and ended a round.
    fn goes_on(&self) -> Result<()> {
        let before = self.done();
        wait_until("every client is served", WITHIN, || {
            let is_served = self
                .done()
                .iter()
                .zip(before)
                .all(|(now, then)| *now >= then + 2);
            Ok(is_served || self.is_over.load(Ordering::Relaxed))
        })
    }
}

/// Waits until `show keys` says the same of all three nodes, and gives one of them.
fn all_nodes(company: &Company, what: &str, holds: impl Fn(&Value) -> bool) -> Result<Value> {
    let nodes = || Ok(company.admin.json("show keys")?["nodes"].take());
    wait_until(what, WITHIN, || {
        Ok(items(&nodes()?).iter().filter(|node| holds(node)).count() == 3)
    })?;
    nodes().map(|nodes: Value| nodes[0].clone())
}

fn replace_cluster_secret(company: &Company, previous: &Path, load: &Load) -> Result<()> {
    let old =
        all_nodes(company, "all answer", |node| node["answers"] == true)?["cluster_secret"].take();
    fs::copy(company.home.path().join("cluster.secret"), previous)?;
    company.write(
        "../cluster.secret",
        "another one for this test, and as long as the first",
    )?;
    all_nodes(company, "all hold both secrets", |node| {
        node["previous_secret"] == old
    })?;
    load.goes_on()?;
    fs::remove_file(previous)?;
    let last = all_nodes(company, "all hold the new secret alone", |node| {
        node["previous_secret"] == ""
    })?;
    ensure!(last["cluster_secret"] != old);
    load.goes_on()
}

fn rotate_all(company: &Company, outside: &Path, load: &Load) -> Result<()> {
    load.goes_on()?;
    give_provider_key(company, "second")?;
    replace_cluster_secret(company, &outside.join("previous"), load)?;
    for more in ["--master-key ../new.key --audit-keys", ""] {
        company
            .admin
            .ends(0, &format!("rotate keys --wait {more}"))?;
        load.goes_on()?;
    }
    fs::write(outside.join("ids"), "outer-2\nouter-1\n")?;
    wait_until("every node follows the key service", WITHIN, || {
        Ok(company.records("--action master_key.wrapped")?.len() == 3)
    })?;
    fs::write(outside.join("ids"), "outer-2\n")?;
    load.goes_on()
}

/// Two of the three streams are relayed, over connections that the first secret has let in.
fn attach_at_every_node(company: &Company) -> Result<(String, Vec<Background>)> {
    let session = company.admin.last_session()?;
    let attach = |node: &Node| {
        let person = company.admin.clone().with_endpoint(Some(&node.address));
        let attached =
            Background::start(&mut person.command(["attach", "session", &session, "--json"])?)?;
        attached.line_with("caught_up").map(|_| attached)
    };
    let attached = company
        .cluster
        .nodes
        .iter()
        .map(attach)
        .collect::<Result<_>>()?;
    Ok((session, attached))
}

/// Gives the number of rounds.
fn rotate_all_under_load(company: &Company, outside: &Path) -> Result<usize> {
    let load = &Load::default();
    std::thread::scope(|threads| {
        let clients = [0, 1, 2].map(|node| threads.spawn(move || load.run(company, node)));
        let rotated = rotate_all(company, outside, load);
        load.is_over.store(true, Ordering::Relaxed);
        clients
            .into_iter()
            .try_for_each(|client| client.join().ok().context("a client has panicked")?)
            .and(rotated)
    })?;
    Ok(load.done().iter().sum())
}

/// The old data keys are gone, so an export that has every record shows that none was left under them.
fn the_log_is_whole_and_signed_anew(company: &Company) -> Result<()> {
    let admin = &company.admin;
    admin.ends(0, "export audit ../rotated")?;
    let verified = admin
        .json("verify audit ../rotated --keys ../rotated/keys --against ../before --cosigners 3")?;
    assert_eq!(verified["destroyed"], 0);
    let (before, now) = (
        company.read("../before/keys")?,
        company.read("../rotated/keys")?,
    );
    assert!(
        now.lines().all(|key| !before.contains(key)),
        "{before}{now}"
    );
    assert_has(
        &admin.ends(6, "verify audit ../before --keys ../rotated/keys")?,
        "has been replaced",
    );
    let earlier = "verify audit ../before --keys ../before/keys --against ../rotated --skip-newer";
    assert_has(&admin.ends(6, earlier)?, "--later-keys");
    admin.ends(0, &format!("{earlier} --later-keys ../rotated/keys"))?;
    assert_eq!(company.records("--action cluster_secret.changed")?.len(), 6);
    Ok(())
}

fn project_files_are_under(node: &Node, data_key: u8) -> Result<bool> {
    let files = contents(&node.data_dir().join("workspaces"))?;
    let start = [b'a', b'i', b'e', b'x', 2, 0, 0, 0, data_key];
    Ok(files.iter().all(|file| file.starts_with(&start)))
}

#[test]
fn an_old_key_is_kept_until_a_node_that_was_down_has_followed() -> Result<()> {
    let mut company = Company::start(3, "")?;
    let away = |company: &Company| {
        company
            .admin
            .clone()
            .with_endpoint(Some(&company.cluster.nodes[2].address))
    };
    away(&company).ends(0, "explain code lib/shop.ex")?;
    company.cluster.nodes[2].kill()?;
    let mut rotation = company.admin.spawn(["rotate", "keys", "--audit-keys"])?;
    wait_until("the majority has followed", WITHIN, || {
        let keys = company.admin.json("show keys")?;
        Ok(keys["versions"][1]["sessions"] == 1 && keys["records_left"] == 0)
    })?;
    // This takes as long as several of the rotation's tries.
    company.admin.ends(0, "export audit ../during")?;
    assert_has(
        &company.admin.ends(0, "show keys")?,
        "the old key is kept while a replica on n3 may need it",
    );
    assert!(!project_files_are_under(&company.cluster.nodes[2], 2)?);
    company.cluster.nodes[2].restart()?;
    assert_eq!(wait_for_exit(&mut rotation, WITHIN)?, Some(0));
    all_nodes(&company, "all have followed", |node| {
        node["data_key"] == 2 && node["audit_key"] == 2
    })?;
    assert!(project_files_are_under(&company.cluster.nodes[2], 2)?);
    away(&company).ends(0, "explain code lib/shop.ex")?;
    away(&company).ends(0, "export audit ../after").map(drop)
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
        "[llm]\ndefault_model = \"offline\"\n{providers}[cluster]\nkms_socket = {socket:?}\nmaster_key = \"file:{}\"\nprevious_secret = \"file:{}/previous\"\n",
        old.display(),
        outside.path().display()
    );
    let mut company = Company::start(3, &config)?;
    company.write("../new.key", "02".repeat(32))?;
    give_provider_key(&company, "first")?;
    company.admin.ends(0, "explain code lib/shop.ex")?;
    company.admin.ends(0, "export audit ../before")?;

    let (session, attached) = attach_at_every_node(&company)?;
    let rounds = rotate_all_under_load(&company, outside.path())?;
    company
        .admin
        .ends(0, &format!("create note still-here --session {session}"))?;
    for person in attached {
        person.line_with("still-here")?;
    }
    println!("{rounds} sessions, tokens and calls each, none failed");
    the_log_is_whole_and_signed_anew(&company)?;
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
            .contains("already retired")
    );
    for node in &mut company.cluster.nodes {
        node.kill()?;
        assert!(
            !String::from_utf8_lossy(&contents(&node.data_dir().join("keys"))?.concat())
                .contains("outer-1")
        );
        assert!(!contents(&node.data_dir().join("workspaces"))?.is_empty());
        assert!(project_files_are_under(node, 4)?);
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
        "verify audit ../after --keys ../rotated/keys --against ../before",
    )?;
    assert_has(
        &admin.ends(0, "list audit --action cluster.restored")?,
        "all.backup",
    );
    Ok(())
}

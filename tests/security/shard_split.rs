//! A restore with a larger plan splits the shards. Sessions move, audit logs cannot, and both stay whole.

use crate::security::harness::{Company, Words, assert_has, contents, items, text};
use aiex_tests::{CommandLine, Node, binary};
use anyhow::Result;
use std::ffi::OsStr;

/// Each stays in its shard once in five times.
const SESSIONS: usize = 10;

fn exports(admin: &CommandLine) -> Result<Vec<(String, Vec<String>)>> {
    let mut exports = Vec::new();
    for session in items(&admin.json("list sessions")?["sessions"]) {
        let id = text(&session["session_id"])?;
        let export = admin.run(["export", "session", &id])?;
        // The first line says when it was exported.
        let events = export.expect(0)?.lines().skip(1).map(str::to_owned);
        exports.push((id, events.collect()));
    }
    Ok(exports)
}

#[test]
fn sessions_and_their_records_outlive_a_split() -> Result<()> {
    let mut company = Company::start(1, "")?;
    for _ in 0..SESSIONS {
        company.admin.ends(0, "explain code lib/shop.ex")?;
    }
    let before = exports(&company.admin)?;
    assert_eq!(before.len(), SESSIONS);
    company.admin.ends(0, "export audit ../before")?;
    company.admin.ends(0, "create backup ../all.backup")?;
    company.cluster.nodes[0].stop()?;

    let home = company.home.path();
    let (backup, key) = (
        home.join("all.backup"),
        company.cluster.nodes[0].data_dir().join("keys/master.key"),
    );
    let flags = ["--restore", "--restore-key"].map(OsStr::new);
    let restore = [flags[0], backup.as_os_str(), flags[1], key.as_os_str()];
    let plan = Some("[node]\nplanned_nodes = 5\n");
    let mut node = Node::start_as(&binary("aiex-node")?, home, plan, &restore)?;
    node.restart()?;
    assert!(!node.log()?.contains("planned_nodes"), "{}", node.log()?);
    let admin = company.admin.clone().with_endpoint(Some(&node.address));
    assert_eq!(items(&admin.json("list shards")?["shards"]).len(), 30);
    assert_eq!(exports(&admin)?, before);

    let verify = |export: &str| {
        admin.ends(0, &format!("export audit ../{export}"))?;
        let keys = format!("--keys ../{export}/keys --against ../before");
        admin.json(&format!("verify audit ../{export} {keys}"))
    };
    let split = verify("split")?;
    assert_eq!([&split["logs"], &split["destroyed"]], [31, 0]);

    admin.ends(0, "rotate keys --wait")?;
    for (id, _) in &before {
        admin.ends(0, &format!("create note again --session {id}"))?;
        assert_has(&admin.ends(0, &format!("export session {id}"))?, "again");
        admin.ends(0, &format!("erase session {id} --reason asked --yes"))?;
    }
    assert!(verify("erased")?["destroyed"].as_u64() > Some(2 * SESSIONS as u64));
    let earlier = "verify audit ../before --keys ../before/keys --against ../erased";
    assert_has(&admin.ends(6, earlier)?, "of a saved checkpoint is missing");
    admin.ends(
        0,
        &format!("{earlier} --skip-newer --later-keys ../erased/keys"),
    )?;
    let kept = contents(&home.join("erased"))?.concat();
    assert!(!String::from_utf8_lossy(&kept).contains("lib/shop.ex"));
    Ok(())
}

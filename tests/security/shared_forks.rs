//! Forks that read their parent's events stay whole when the leader dies in an erasure, in incremental backups, and
//! in a split of the shards.

use crate::security::harness::{Background, Company, WITHIN, Words, assert_has, items, text};
use aiex_client::{Client, Endpoints, Token};
use aiex_proto::v1::AddNoteRequest;
use aiex_tests::{CommandLine, Node, binary, metric_total, wait_until};
use anyhow::{Context as _, Result};
use futures_util::{StreamExt, TryStreamExt, stream};
use std::ffi::OsStr;
use std::fs;

const NOTES: u64 = 1_500;
const BACK_UP: &str = "create backup ../backups --incremental --keep-days 1";

fn long_session(company: &Company) -> Result<String> {
    company.admin.ends(0, "explain code lib/shop.ex")?;
    let id = text(&company.admin.json("list sessions")?["sessions"][0]["session_id"])?;
    let cluster = &company.cluster;
    tokio::runtime::Runtime::new()?.block_on(async {
        let endpoints = Endpoints::parse(&cluster.endpoints())?;
        let client = Client::connect(endpoints, Token::new(cluster.token())?).await?;
        let note = |number: u64| {
            client.add_note(AddNoteRequest {
                session_id: id.clone(),
                request_id: number.to_string(),
                expected_seq: None,
                text: format!("note {number}"),
            })
        };
        let notes = stream::iter(0..NOTES).map(note).buffer_unordered(64);
        anyhow::Ok(notes.try_collect::<Vec<_>>().await?)
    })?;
    Ok(id)
}

/// Without the first line, which says when it was exported.
fn events(admin: &CommandLine, ids: &[String]) -> Result<Vec<Vec<String>>> {
    let of = |id: &String| {
        let export = admin.run(["export", "session", id])?;
        Ok(export
            .expect(0)?
            .lines()
            .skip(1)
            .map(str::to_owned)
            .collect())
    };
    ids.iter().map(of).collect()
}

/// Kills the leader of the parent's shard while another node copies into the forks, and repeats the erasure.
fn erase_through_a_death(company: &mut Company, erase: &str) -> Result<()> {
    let nodes = &mut company.cluster.nodes;
    let appended =
        |at: &usize| metric_total(&nodes[*at], "aiex_journal_events_appended_total").ok();
    let leader = (0..nodes.len()).max_by_key(appended).context("no nodes")?;
    let asked = (leader + 1) % nodes.len();
    let admin = company
        .admin
        .clone()
        .with_endpoint(Some(&nodes[asked].address));
    let read = || metric_total(&nodes[asked], "aiex_journal_events_read_total");
    let before = read()?;
    let mut erasing = Background::start(&mut admin.command(erase.split_whitespace())?)?;
    wait_until("the copy has begun", WITHIN, || Ok(read()? > before + 256))?;
    nodes[leader].kill()?;
    if !erasing.0.wait()?.success() {
        wait_until("the repeated erasure ends", WITHIN, || {
            Ok(admin.run(erase.split_whitespace())?.code == Some(0))
        })?;
    }
    nodes[leader].restart()
}

#[test]
fn forks_outlive_a_broken_erasure_increments_and_a_split() -> Result<()> {
    let mut company = Company::start(3, "")?;
    let (admin, home) = (company.admin.clone(), company.home.path().to_owned());
    let parent = long_session(&company)?;
    fs::create_dir(home.join("backups"))?;
    admin.ends(0, BACK_UP)?;
    let fork = |of: &str, at: u64| {
        text(&admin.json(&format!("fork session {of} --at {at}"))?["session_id"])
    };
    let first = fork(&parent, NOTES)?;
    admin.ends(0, &format!("create note own --session {first}"))?;
    let forks = [
        fork(&first, 0)?,
        fork(&parent, NOTES - 1)?,
        fork(&parent, 700)?,
        first,
    ];
    let wanted = events(&admin, &forks)?;
    admin.ends(0, BACK_UP)?;
    fs::create_dir(home.join("linked"))?;
    for file in fs::read_dir(home.join("backups"))? {
        let file = file?;
        fs::copy(file.path(), home.join("linked").join(file.file_name()))?;
    }

    let erase = format!("erase session {parent} --reason asked --yes");
    erase_through_a_death(&mut company, &erase)?;
    assert!(events(&admin, &forks)? == wanted);
    assert_has(&admin.ends(0, BACK_UP)?, ".increment");
    for node in &mut company.cluster.nodes {
        node.kill()?;
    }

    let key = company.cluster.nodes[0].data_dir().join("keys/master.key");
    for (name, is_erased) in [("linked", false), ("backups", true)] {
        let (folder, place) = (home.join(name), tempfile::tempdir()?);
        let flags = ["--restore", "--restore-key"].map(OsStr::new);
        let restore = [flags[0], folder.as_os_str(), flags[1], key.as_os_str()];
        let plan = Some("[node]\nplanned_nodes = 5\n");
        let node = Node::start_as(&binary("aiex-node")?, place.path(), plan, &restore)?;
        let admin = admin.clone().with_endpoint(Some(&node.address));
        assert_eq!(items(&admin.json("list shards")?["shards"]).len(), 30);
        if !is_erased {
            assert!(events(&admin, &forks)? == wanted);
            admin.ends(0, &erase)?;
        }
        assert_has(
            &admin.ends(1, &format!("export session {parent}"))?,
            "not_found",
        );
        assert!(events(&admin, &forks)? == wanted, "{name}");
    }
    Ok(())
}

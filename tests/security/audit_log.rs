//! An auditor's work: export, verify without the cluster, prove, report; and erasure, retention and sinks.

use crate::security::harness::{Company, WITHIN, Words, assert_has, contents, items, text};
use aiex_scripted_provider::{Script, Step};
use aiex_tests::{CommandLine, ScriptedModel, http_get, installed, run_to_end, wait_until};
use anyhow::{Context, Result};
use serde_json::{Value, json};
use std::io::{BufRead as _, BufReader, Write as _};
use std::net::TcpListener;
use std::process::Command;
use std::sync::mpsc::{Receiver, channel};

#[test]
fn an_export_is_verified_without_the_cluster_also_by_another_reader() -> Result<()> {
    let mut company = Company::start(3, "")?;
    let auditor = company.person("iris", "auditor")?;
    company.write("keys", auditor.ends(0, "show audit --keys")?)?;
    auditor.ends(0, "export audit first")?;
    // more than a tile in one log
    let mut curl = company.curl(0, company.cluster.token(), "/v1/models?[1-1200]");
    run_to_end(curl.arg("--no-globoff"))?.expect(0)?;
    // a read waits for its record, and so for all that are written before it
    company.admin.ends(0, "list sessions")?;
    company.cluster.nodes[0].kill()?;
    let elsewhere = auditor
        .clone()
        .with_endpoint(Some(&company.cluster.nodes[1].address));
    wait_until("the missing key is named", WITHIN, || {
        let shown = elsewhere.run(["show", "audit", "--keys"])?;
        Ok(shown.stderr.contains("its cosigning key is missing"))
    })?;
    wait_until("an export names it, too", WITHIN, || {
        let exported = elsewhere.run(["export", "audit", "without-n1"])?;
        Ok(exported.stderr.contains("its cosigning key is missing"))
    })?;
    company.cluster.nodes[0].restart()?;
    let made = &company.records("--action token.create")?[1];
    let id = text(&made["id"])?;
    assert!(
        id.starts_with("0/") && made["details"]["owner"] == "iris",
        "in the group of the change: {made}"
    );
    assert!(
        company
            .records("--action node.admitted")?
            .iter()
            .any(|it| it["resource"] == "n3")
    );
    auditor.ends(0, "export audit second")?;
    company.cluster.nodes.clear();

    verify(
        &company,
        &auditor.with_endpoint(None).with_token(None),
        made,
    )
}

fn verify(company: &Company, offline: &CommandLine, made: &Value) -> Result<()> {
    let id = text(&made["id"])?;
    let verified = offline.json("verify audit second --keys keys --cosigners 3 --against first")?;
    let all =
        String::from_utf8_lossy(&contents(&company.project.join("second"))?.concat()).into_owned();
    assert_eq!(all.matches(r#""action":"model.list""#).count(), 1200);
    for log in 0..verified["logs"].as_u64().context("logs")? {
        let mut reader = Command::new(installed("security/tlog-reader")?);
        run_to_end(
            reader
                .arg(company.project.join(format!("second/{log}")))
                .args(company.read("keys")?.lines()),
        )?
        .expect(0)?;
    }
    company.write(
        "proof",
        offline
            .ends(0, &format!("prove audit second {id}"))?
            .replace('\n', "\r\n"),
    )?;
    assert_eq!(
        offline.json("verify audit proof --keys keys")?["record"],
        *made
    );
    assert_has(
        &offline.ends(6, "verify audit first --keys keys --against second")?,
        "it was truncated",
    );
    assert_has(
        &offline.ends(
            0,
            "verify audit first --keys keys --against second --skip-newer",
        )?,
        "newer than the export",
    );
    let file = format!(
        "second/0/records/000.p/{}",
        company
            .read("second/0/checkpoint")?
            .lines()
            .nth(1)
            .context("size")?
    );
    company.write(&file, company.read(&file)?.replace("iris", "ivan"))?;
    assert_has(
        &offline.ends(6, "verify audit second --keys keys")?,
        &format!("record {id}: it was changed"),
    );
    Ok(())
}

#[test]
fn erasure_takes_the_content_and_leaves_the_proof() -> Result<()> {
    let steps = [
        Step::tool(
            "write_file",
            json!({"path": "=merger.txt", "content": "plan"}),
        ),
        Step::text("Done."),
    ];
    let model = ScriptedModel::start(Script::of_steps(steps))?;
    let company = Company::start(1, &model.node_config())?;
    let (admin, ana) = (&company.admin, company.person("ana", "developer")?);
    ana.ends(0, "ask --yes --model scripted write")?;
    ana.ends(3, "export audit mine")?;
    for role in ["developer", "admin"] {
        assert!(
            !company
                .person("bo", role)?
                .ends(0, "list audit --json")?
                .contains("merger"),
            "{role}"
        );
    }
    let reports = &admin.json("report compliance before")?["reports"];
    assert_eq!(
        (&reports["providers"], &reports["denials"]),
        (&json!(4), &json!(1)),
        "{reports}"
    );
    assert_has(
        &company.read("before/files.csv")?,
        "\"change\",\"'=merger.txt\"",
    );
    let matrix: Value = serde_json::from_str(&company.read("before/access-matrix.json")?)?;
    assert!(items(&matrix).iter().any(|row| row["user"] == "ana"
        && row["action"] == "session.read"
        && row["reach"] == "own"));

    let session = ana.last_session()?;
    let erase = format!("erase session {session} --reason request-7");
    admin.ends(5, &erase)?;
    admin.ends(0, &format!("create hold case-1 --session {session}"))?;
    assert_has(
        &admin.ends(1, &format!("{erase} --yes"))?,
        "legal hold \"case-1\"",
    );
    admin.ends(0, "remove hold case-1")?;
    // she may read her session, but not list other people's forks
    let owner = company.person("ana", "developer --role admin")?;
    assert_has(&owner.ends(0, &format!("{erase} --yes"))?, "may have forks");
    for verb in [
        "show session",
        "create note again --session",
        "export session",
    ] {
        assert_has(&ana.ends(1, &format!("{verb} {session}"))?, "not_found");
    }
    admin.ends(0, "report compliance after")?;
    assert!(admin.json("verify audit after/audit --keys before/audit/keys --against before/audit")?["destroyed"].as_u64() > Some(5));
    assert!(
        !String::from_utf8_lossy(&contents(&company.project.join("after"))?.concat())
            .contains("merger")
    );
    assert_has(&company.read("after/erasures.csv")?, "request-7");
    aiex_tests::wait_until(
        "its beginning is recorded, too",
        crate::security::harness::WITHIN,
        || Ok(company.records("--action erasure.started")?.len() == 1),
    )?;
    Ok(())
}

#[test]
fn a_hold_on_a_fork_reaches_beyond_an_erased_ancestor() -> Result<()> {
    let company = Company::start(1, "")?;
    let (admin, bo) = (&company.admin, company.person("bo", "developer")?);
    admin.ends(0, "explain code lib/shop.ex")?;
    let root = admin.last_session()?;
    bo.ends(0, "explain code lib/shop.ex")?;
    let unrelated = bo.last_session()?;
    let fork = |of: &str| text(&admin.json(&format!("fork session {of} --at 0"))?["session_id"]);
    let erase =
        |code: i32, id: &str| admin.ends(code, &format!("erase session {id} --reason asked --yes"));
    let grandparent = fork(&root)?;
    let parent = fork(&grandparent)?;
    let (held, sibling) = (fork(&parent)?, fork(&parent)?);
    let child = fork(&held)?;
    erase(0, &parent)?;
    admin.ends(0, &format!("create hold case-1 --session {held}"))?;
    for protected in [&root, &grandparent, &held] {
        assert_has(&erase(1, protected)?, "legal hold \"case-1\"");
    }
    for free in [&sibling, &child, &unrelated] {
        erase(0, free)?;
    }
    admin.ends(0, "remove hold case-1")?;
    erase(0, &root)?;
    Ok(())
}

#[test]
fn records_expire_unless_a_hold_stands() -> Result<()> {
    // under a second
    let company = Company::start(1, "[audit]\nretain_days = 0.00001\n")?;
    company.admin.ends(0, "create hold case-1")?;
    let held = || {
        Ok::<_, anyhow::Error>(
            company
                .records("--action audit.hold")?
                .first()
                .and_then(|it| it["at_unix_ms"].as_i64()),
        )
    };
    let since = held()?.context("the hold's own record")?;
    wait_until("three times the retention has passed", WITHIN, || {
        Ok(company
            .records("--action audit.read")?
            .last()
            .is_some_and(|it| it["at_unix_ms"].as_i64() > Some(since + 3_000)))
    })?;
    assert_eq!(held()?, Some(since));
    company.admin.ends(0, "remove hold case-1")?;
    wait_until("it expires", WITHIN, || Ok(held()?.is_none()))?;
    company.admin.ends(0, "create hold case-2")?;
    assert!(company.admin.json("export audit all")?["destroyed"].as_u64() > Some(0));
    Ok(())
}

#[test]
fn without_its_record_nothing_is_read_or_sent_and_health_stays_up() -> Result<()> {
    let model = ScriptedModel::start(Script::of_steps([Step::text("Hello.")]))?;
    let company = Company::start(1, &model.node_config())?;
    let (admin, node) = (&company.admin, &company.cluster.nodes[0]);
    admin.ends(0, "explain code lib/shop.ex")?;
    let spool = node.data_dir().join("audit-spool");
    wait_until("the spool is empty and can be taken away", WITHIN, || {
        Ok(std::fs::remove_dir(&spool).is_ok())
    })?;
    assert_has(
        &admin.ends(7, "show session")?,
        "the audit record cannot be written",
    );
    let body = json!({"model": "scripted", "messages": [{"role": "user", "content": "hi"}]});
    assert_eq!(
        company
            .http(
                0,
                company.cluster.token(),
                "/v1/chat/completions",
                Some(&body)
            )?
            .0,
        503
    );
    assert!(model.bill().is_empty());
    admin.ends(0, "show cluster")?;
    assert_eq!(http_get(&node.operations, "/readyz")?.0, 200);
    std::fs::create_dir(&spool)?;
    admin.ends(0, "show session").map(drop)
}

/// Takes what comes up to a checkpoint, and answers as a web server would.
fn receiver() -> Result<(String, Receiver<String>)> {
    let (listener, (tell, heard)) = (TcpListener::bind("127.0.0.1:0")?, channel());
    let address = listener.local_addr()?.to_string();
    std::thread::spawn(move || {
        for mut stream in listener.incoming().flatten().take(200) {
            let (mut reader, mut text) = (BufReader::new(&stream), String::new());
            while !text.contains("{\"checkpoint\"")
                && reader.read_line(&mut text).is_ok_and(|bytes| bytes > 0)
            {}
            let _ = (
                stream.write_all(b"HTTP/1.1 204 OK\r\nconnection: close\r\n\r\n"),
                tell.send(text),
            );
        }
    });
    Ok((address, heard))
}

#[test]
fn every_kind_of_sink_gets_checkpoints_beside_one_that_hangs() -> Result<()> {
    let (outside, hanging) = (tempfile::tempdir()?, TcpListener::bind("127.0.0.1:0")?);
    let (folder, silent) = (outside.path().display(), hanging.local_addr()?);
    std::fs::write(outside.path().join("secret"), "of-the-test")?;
    std::fs::write(
        outside.path().join("role"),
        r#"{"AccessKeyId": "i", "SecretAccessKey": "s", "SessionToken": "t1"}"#,
    )?;
    let [
        (syslog, lines),
        (hook, posts),
        (store, objects),
        (locked, signed),
    ] = [receiver()?, receiver()?, receiver()?, receiver()?];
    let company = Company::start(
        1,
        &format!(
            r#"[audit]
        checkpoint_ms = 200
        sink = [
          {{ kind = "webhook", url = "http://{silent}" }},
          {{ kind = "file", path = "{folder}/kept" }},
          {{ kind = "syslog", address = "{syslog}" }},
          {{ kind = "webhook", url = "http://{hook}/in", secret = "file:{folder}/secret" }},
          {{ kind = "s3", url = "http://{store}", bucket = "b", region = "r", access_key_id = "i", secret = "file:{folder}/secret" }},
          {{ kind = "s3", url = "http://{locked}", bucket = "b", region = "r", prefix = "eu", credentials_file = "{folder}/role" }},
        ]"#
        ),
    )?;
    for (name, got, mark) in [
        ("syslog", lines, "<110>1 "),
        ("hook", posts, "Bearer of-the-test"),
        ("s3", objects, "PUT /b/aiex/"),
    ] {
        let got = got.recv_timeout(WITHIN)?;
        assert_has(&got, mark);
        company.write(&format!("kept/{name}"), got)?;
    }
    let put = signed.recv_timeout(WITHIN)?;
    for part in [
        "PUT /b/eu/aiex/",
        "X-Amz-Security-Token=t1",
        "host%3Bx-amz-checksum-sha256",
        "x-amz-checksum-sha256: ",
    ] {
        assert_has(&put, part);
    }
    let shown = || company.admin.run(["show", "cluster"]);
    wait_until("the failing sink shows", WITHIN, || {
        Ok(shown()?.stdout.contains("audit.sink[0]"))
    })?;
    assert_eq!(
        aiex_tests::http_get(&company.cluster.nodes[0].operations, "/readyz")?.0,
        200
    );
    wait_until("the file has one", WITHIN, || {
        Ok(std::fs::copy(
            outside.path().join("kept"),
            company.project.join("kept/file"),
        )
        .is_ok_and(|bytes| bytes > 0))
    })?;
    company.admin.ends(0, "export audit all")?;
    assert!(
        company
            .admin
            .json("verify audit all --keys all/keys --against kept")?["earlier_checkpoints"]
            .as_u64()
            >= Some(4)
    );
    Ok(())
}

#[test]
fn a_file_that_was_added_to_an_export_is_named() -> Result<()> {
    let company = Company::start(1, "")?;
    company.admin.ends(0, "export audit all")?;
    company.write("all/1/records/.more", "{}")?;
    assert_eq!(
        company.admin.json("verify audit all --keys all/keys")?["uncovered_files"],
        serde_json::json!(["1/records/.more"])
    );
    Ok(())
}

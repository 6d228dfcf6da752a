//! Workers that are killed, paused and doubled, and a leader that dies.

use super::{
    arrived, ask, at_gate, command, open_gate, set_policy, signal, start_without_mix, until_state,
};
use crate::security::harness::{Background, WITHIN, Words, assert_has, text};
use aiex_scripted_provider::{Script, Step};
use aiex_tests::{CommandLine, copy_tree, run_to_end, wait_for_exit, wait_until};
use anyhow::Result;
use serde_json::{Value, json};
use std::fs;
use std::net::TcpListener;
use std::os::unix::fs::PermissionsExt as _;

/// Half of a step's work is done when it comes to the gate. None of it may happen twice.
const STEP: &str = "echo step $1 >> log.txt; printf '\\0%s' $1 >> data.bin; sh gate.sh $1; mkdir -p made; ln -s ../log.txt made/$1; chmod 7$(($1 % 8))0 data.bin";
const PICTURE: &str =
    "rm -r tmp; find . -mindepth 1 -printf '%p %m %l\\n' -type f -exec sha256sum {} ';' | sort";

#[test]
fn twenty_steps_with_a_death_in_each_give_the_bytes_of_an_undisturbed_run() -> Result<()> {
    let edit = |step| json!({"path": "notes.md", "edits": [{"old": "END", "new": format!("note {step}\nEND")}], "verify": false});
    let steps = (0..=20)
        .map(|step| command(&format!("sh step.sh {step}")).and_tool("edit_file", edit(step)));
    let (mut company, _model) = start_without_mix(
        3,
        Script::of_steps(steps.chain([Step::text("Done.")])),
        "silence_ms = 10000",
    )?;
    company.admin = company
        .admin
        .clone()
        .with_endpoint(Some(&company.cluster.endpoints()));
    company.write("step.sh", STEP)?;
    company.write("notes.md", "title\n\n\n\nEND\n")?;
    let calm = company.home.path().join("calm");
    copy_tree(&company.project, &calm)?;
    fs::create_dir(calm.join("tmp"))?;
    (0..=20).try_for_each(|step| open_gate(&calm, &step.to_string()))?;
    let undisturbed = CommandLine::new(company.home.path(), &calm, company.cluster.nodes.first())?;
    undisturbed.ends(0, "ask --model scripted --yes work")?;

    let person = company.admin.clone();
    let mut laptop =
        Background::start(&mut person.command("ask --model scripted --yes work".split(' '))?)?;
    wait_until("the first command runs", WITHIN, || {
        Ok(arrived(&company.project, "0"))
    })?;
    let mut sending = Background::start(&mut person.command(["send", "session"])?)?;
    wait_until("the session is held", WITHIN, || {
        Ok(company
            .records("--action session.write")?
            .iter()
            .any(|it| it["details"]["call"] == "/aiex.v1.Workers/UpdateWorker"))
    })?;
    open_gate(&company.project, "0")?;
    assert_eq!(
        [
            wait_for_exit(&mut sending.0, WITHIN)?,
            wait_for_exit(&mut laptop.0, WITHIN)?
        ],
        [Some(0); 2]
    );
    for step in (1..=20).map(|it| it.to_string()) {
        signal("KILL", &at_gate(&company, &step)?.1)?;
        if step == "10" {
            let leader = at_gate(&company, &step)?.0;
            company.cluster.nodes[leader].kill()?;
        } else if step == "15" {
            signal("STOP", &at_gate(&company, &step)?.1)?;
        }
        open_gate(&at_gate(&company, &step)?.2, &step)?;
    }
    let shell = |person: &CommandLine, line: &str| {
        anyhow::Ok(
            run_to_end(&mut person.program("sh", ["-c", line])?)?
                .expect(0)?
                .to_owned(),
        )
    };
    for person in [&person, &undisturbed] {
        shell(person, "sed -i s/title/mine/ notes.md; echo new > mine.txt")?;
    }
    person.ends(0, "take session --wait --yes")?;
    assert_eq!(shell(&person, PICTURE)?, shell(&undisturbed, PICTURE)?);
    assert_eq!(company.read("log.txt")?.lines().count(), 21);
    assert!(person.json("show worker")?["epoch"].as_u64() >= Some(23));
    Ok(())
}

#[test]
fn a_call_with_network_access_waits_for_a_person_and_never_runs_twice() -> Result<()> {
    let (company, model) = start_without_mix(
        1,
        Script::of_steps([command("sh outside.sh"), Step::text("Done.")]),
        "",
    )?;
    let outside = TcpListener::bind("127.0.0.1:0")?;
    let address = outside.local_addr()?;
    set_policy(
        &company,
        &format!("effect = \"allow\"\naction = \"connect\"\non = [\"{address}\"]"),
    )?;
    company.write(
        "outside.sh",
        format!("curl -m 2 http://{address}/; sh gate.sh x"),
    )?;
    let (person, id) = (&company.admin, ask(&company.admin, "work")?);
    until_state(person, &id, "waiting_for_approval")?;
    person.ends(
        0,
        &format!(
            "approve call {}",
            text(&person.json("list approvals")?["approvals"][0]["call_id"])?
        ),
    )?;
    signal("KILL", &at_gate(&company, "x")?.1)?;
    until_state(person, &id, "done")?;
    outside.set_nonblocking(true)?;
    assert_eq!(outside.incoming().map_while(Result::ok).count(), 1);
    assert_has(
        &json!(model.requests()).to_string(),
        "its effect is unknown",
    );
    Ok(())
}

#[test]
fn a_command_that_could_write_to_a_service_never_runs_twice() -> Result<()> {
    let service = TcpListener::bind("127.0.0.1:0")?;
    let port = service.local_addr()?.port();
    let (company, model) = start_without_mix(
        1,
        Script::of_steps([command("sh seed.sh"), Step::text("Done.")]),
        &format!("[[workers.pool]]\nname = \"default\"\nservices = [{port}]"),
    )?;
    company.write(
        "seed.sh",
        format!("curl -m 1 --noproxy '*' http://127.0.0.1:{port}/seed; sh gate.sh x"),
    )?;
    let (person, id) = (&company.admin, ask(&company.admin, "work")?);
    signal("KILL", &at_gate(&company, "x")?.1)?;
    until_state(person, &id, "done")?;
    service.set_nonblocking(true)?;
    // a worker also connects to see whether the service is there
    let requests = service.incoming().map_while(Result::ok).filter(|stream| {
        std::io::read_to_string(stream).is_ok_and(|request| request.contains("/seed"))
    });
    assert_eq!(requests.count(), 1);
    assert_has(
        &json!(model.requests()).to_string(),
        "its effect is unknown",
    );
    Ok(())
}

#[test]
fn a_paused_worker_that_returns_changes_nothing_and_its_token_opens_nothing_else() -> Result<()> {
    // the node's child only hands its launch over, so that the test can run it twice, as a Job may
    let place = tempfile::tempdir()?;
    let program = place.path().join("worker");
    fs::write(
        &program,
        "#!/bin/sh\nhead -n 1 > $0.new; mv $0.new $0.json; exec cat\n",
    )?;
    fs::set_permissions(&program, fs::Permissions::from_mode(0o755))?;
    let (company, _model) = start_without_mix(
        1,
        Script::of_steps([command("sh who.sh"), Step::text("Done.")]),
        &format!("program = {program:?}\nsilence_ms = 600000"),
    )?;
    company.write("who.sh", "sh gate.sh x; realpath . >> who")?;
    let (person, id) = (&company.admin, ask(&company.admin, "work")?);
    wait_until("a worker is started", WITHIN, || {
        Ok(program.with_extension("json").exists())
    })?;
    let mut launch: Value = serde_json::from_slice(&fs::read(program.with_extension("json"))?)?;
    let token = text(&launch["token"])?;
    for line in [
        "list sessions".to_owned(),
        "ask more".to_owned(),
        format!("cancel turn --session {id}"),
        format!("export session {id}"),
    ] {
        person.clone().with_token(Some(&token)).ends(3, &line)?;
    }
    let mut run = |name: &str, session: &str| {
        let directory = place.path().join(name);
        fs::create_dir(&directory)?;
        (launch["directory"], launch["session_id"]) = (json!(directory), json!(session));
        company.write("../launch.json", launch.to_string())?;
        anyhow::Ok((
            Background::start(&mut person.command(["serve", "worker", "../launch.json"])?)?,
            directory.join("tree"),
        ))
    };
    let other = text(&person.json(&format!("fork session {id}"))?["session_id"])?;
    assert_eq!(
        wait_for_exit(&mut run("stranger", &other)?.0.0, WITHIN)?,
        Some(3)
    );
    let (mut old, old_tree) = run("old", &id)?;
    wait_until("the old one runs the call", WITHIN, || {
        Ok(arrived(&old_tree, "x"))
    })?;
    signal("STOP", &old.0.id().to_string())?;
    let (_new, new_tree) = run("new", &id)?;
    wait_until("the new one runs the call", WITHIN, || {
        Ok(arrived(&new_tree, "x"))
    })?;
    open_gate(&old_tree, "x")?;
    signal("CONT", &old.0.id().to_string())?;
    assert_eq!(wait_for_exit(&mut old.0, WITHIN)?, Some(0));
    open_gate(&new_tree, "x")?;
    person.ends(0, &format!("take session {id} --wait --yes"))?;
    assert_eq!(
        company.read("who")?,
        format!("{}\n", new_tree.canonicalize()?.display())
    );
    Ok(())
}

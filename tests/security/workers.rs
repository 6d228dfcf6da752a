//! Sessions on workers, with real nodes and child processes. `tests/kubernetes/test_workers.py` has real pods.

mod base_branch;
mod databases;
mod deaths;
mod forge;
mod pull_requests;
mod random_histories;
mod results;
mod rules;
mod seeds;

use crate::security::harness::{Company, WITHIN, Words, assert_has, items, text};
use aiex_scripted_provider::{Script, Step};
use aiex_tests::{CommandLine, ScriptedModel, wait_until};
use anyhow::Result;
use serde_json::{Value, json};
use std::fs;
use std::path::{Path, PathBuf};

/// Tells the test where a command is, and waits until it may go on.
const GATE: &str = "mkdir -p tmp; touch tmp/at-$1; for _ in $(seq 3000); do [ -e tmp/go-$1 ] && break; sleep 0.05; done\n";

fn start(nodes: usize, script: Script, settings: &str) -> Result<(Company, ScriptedModel)> {
    let model = ScriptedModel::start(script)?;
    let company = Company::start(
        nodes,
        &format!(
            "{}\n[workers]\nlauncher = \"process\"\n{settings}\n",
            model.node_config()
        ),
    )?;
    company.write("gate.sh", GATE)?;
    company.write(".gitignore", "/tmp\n/deps\n/_build\n")?;
    Ok((company, model))
}

/// With nothing to compile, a worker starts at once.
fn start_without_mix(
    nodes: usize,
    script: Script,
    settings: &str,
) -> Result<(Company, ScriptedModel)> {
    let (company, model) = start(nodes, script, settings)?;
    fs::remove_file(company.project.join("mix.exs"))?;
    company.write(".aiex.toml", "")?;
    Ok((company, model))
}

fn command(line: &str) -> Step {
    Step::tool(
        "run_command",
        json!({"argv": Vec::from_iter(line.split(' '))}),
    )
}

fn write(path: &str, content: &str) -> Step {
    Step::tool(
        "write_file",
        json!({"path": path, "content": content, "verify": false}),
    )
}

fn ask(person: &CommandLine, words: &str) -> Result<String> {
    text(&person.json(&format!("ask --background --model scripted {words}"))?["session_id"])
}

fn until_state(person: &CommandLine, id: &str, state: &str) -> Result<Value> {
    let mut shown = Value::Null;
    let reached = wait_until(state, WITHIN, || {
        shown = person.json(&format!("show worker {id}"))?;
        Ok(shown["state"] == state || shown["state"] == "failed")
    });
    anyhow::ensure!(
        reached.is_ok() && shown["state"] == state,
        "not {state}: {shown}\n{}",
        person.ends(0, &format!("show session {id}"))?
    );
    Ok(shown)
}

/// The running workers: the place of each one's node, its process id, and its tree.
fn workers(company: &Company) -> Vec<(usize, String, PathBuf)> {
    let mut found = Vec::new();
    for (place, node) in company.cluster.nodes.iter().enumerate() {
        for thread in node
            .pid()
            .and_then(|pid| fs::read_dir(format!("/proc/{pid}/task")).ok())
            .into_iter()
            .flatten()
            .flatten()
        {
            for child in fs::read_to_string(thread.path().join("children"))
                .unwrap_or_default()
                .split_whitespace()
            {
                found.extend(
                    fs::read_link(format!("/proc/{child}/cwd"))
                        .map(|it| (place, child.to_owned(), it.join("tree"))),
                );
            }
        }
    }
    found
}

/// True once for each arrival at the gate.
fn arrived(tree: &Path, gate: &str) -> bool {
    fs::remove_file(tree.join(format!("tmp/at-{gate}"))).is_ok()
}

fn at_gate(company: &Company, gate: &str) -> Result<(usize, String, PathBuf)> {
    let mut found = None;
    let _told_below = wait_until(gate, WITHIN, || {
        found = workers(company).into_iter().find(|it| arrived(&it.2, gate));
        Ok(found.is_some())
    });
    found.ok_or_else(|| {
        anyhow::anyhow!(
            "no worker came to {gate}: {}",
            company.admin.ends(0, "show session").unwrap_or_default()
        )
    })
}

fn open_gate(tree: &Path, gate: &str) -> Result<()> {
    Ok(fs::write(tree.join(format!("tmp/go-{gate}")), "")?)
}

fn signal(name: &str, pid: &str) -> Result<()> {
    Ok(std::process::Command::new("sh")
        .args(["-c", &format!("kill -{name} {pid}")])
        .output()
        .map(drop)?)
}

fn set_policy(company: &Company, rule: &str) -> Result<()> {
    company.write(
        "../policy.toml",
        format!("[[rule]]\nname = \"rule\"\n{rule}\n"),
    )?;
    company.admin.ends(0, "set policy ../policy.toml").map(drop)
}

#[test]
fn secrets_stay_conflicts_write_nothing_and_a_take_can_be_undone() -> Result<()> {
    let script = Script::of_steps([
        command("sh work.sh"),
        Step::text("Done."),
        write("later.txt", "later\n"),
        Step::text("Done."),
    ]);
    let (company, _model) = start_without_mix(1, script, "")?;
    set_policy(
        &company,
        "effect = \"deny\"\naction = \"read\"\non = [\"payroll.csv\"]",
    )?;
    for (path, text) in [
        (
            "work.sh",
            "ls -A > seen; echo worker > a.txt; ln -s a.txt link; truncate -s 17M huge
             echo true >> run; chmod +x run",
        ),
        ("run", "#!/bin/sh\n"),
        ("a.txt", "old\n"),
        (".env", "KEY=1"),
        ("payroll.csv", "1"),
    ] {
        company.write(path, text)?;
    }
    let (ana, ben) = (
        company.person("ana", "developer")?,
        company.person("ben", "developer")?,
    );
    let said = ana.ends(0, "ask --background --model scripted work")?;
    assert_has(&said, "not sent (may hold secrets): .env");
    assert_has(
        &said,
        "not sent (the policy makes it unreadable): payroll.csv",
    );
    ana.ends(8, "show worker --wait")?;
    assert_has(
        &ana.ends(1, "ask --continue more")?,
        "the session is on a worker",
    );
    ben.ends(
        3,
        &format!("take session {} --yes", ask(&ana, "--continue more")?),
    )?;
    company.write("a.txt", "mine\n")?;
    assert_has(
        &ana.ends(1, "take session --wait --yes")?,
        "conflicting changes in a.txt",
    );
    assert!(company.read("seen").is_err());
    assert_has(
        &ana.ends(1, "take session --markers --yes")?,
        "over 16 MiB: huge",
    );
    assert_eq!(
        company.read("a.txt")? + &company.read("later.txt")?,
        "<<<<<<< yours\nmine\n=======\nworker\n>>>>>>> worker\nlater\n"
    );
    assert!(
        company
            .read("seen")?
            .lines()
            .all(|name| ![".env", "payroll.csv"].contains(&name))
    );
    revert_the_merge(&company, &ana)?;
    until_gone(&company, &ana)
}

/// It holds two turns, a link and a changed mode.
fn revert_the_merge(company: &Company, ana: &CommandLine) -> Result<()> {
    let said = ana.ends(0, "rewind session --turn 2 --only code --dry-run")?;
    assert_has(&said, "merge also holds other turns: link, run;");
    ana.ends(0, "rewind session --turn 1 --only code --yes")?;
    assert!(company.read("a.txt")? == "mine\n" && company.read("link").is_err());
    ana.ends(0, "rewind session --undo --yes")?;
    company.read("link")?;
    ana.ends(0, "undo --yes")?;
    assert!(
        company.read("a.txt")? == "mine\n"
            && company.read("link").is_err()
            && company.read(".env").is_ok()
    );
    Ok(())
}

#[test]
fn the_sender_is_warned_that_granted_hooks_do_not_run() -> Result<()> {
    let (company, _model) = start_without_mix(1, Script::of_steps([Step::text("Done.")]), "")?;
    let hooks =
        ["./granted", "./other"].map(|script| json!({"type": "command", "command": script}));
    let settings = json!({"hooks": {"Stop": [{"matcher": "", "hooks": hooks}]}});
    company.write(".claude/settings.json", settings.to_string())?;
    let ana = company.person("ana", "developer")?;
    ana.ends(0, "create grant hook ./granted")?;
    let said = ana.ends(0, "ask --background --model scripted work")?;
    assert_has(&said, "is skipped: ./granted");
    assert!(!said.contains("is skipped: ./other"), "{said}");
    ana.run(["take", "session", "--wait", "--yes"])?;
    until_gone(&company, &ana)
}

fn until_gone(company: &Company, ana: &CommandLine) -> Result<()> {
    wait_until("the worker and its token are gone", WITHIN, || {
        Ok(workers(company).is_empty() && !ana.ends(0, "list tokens")?.contains("worker"))
    })
}

#[test]
fn an_approval_outlives_an_idle_worker_and_a_turn_can_come_back_unfinished() -> Result<()> {
    let script = Script::of_steps([
        write("one.txt", "1"),
        command("touch two.txt"),
        Step::text("Done."),
    ]);
    let (company, _model) = start_without_mix(1, script, "idle_ms = 500")?;
    let (person, id) = (&company.admin, ask(&company.admin, "--approve-each work")?);
    until_state(person, &id, "waiting_for_approval")?;
    wait_until("the worker ends", WITHIN, || {
        Ok(workers(&company).is_empty())
    })?;
    let waiting = person.json("list approvals")?;
    person.ends(
        0,
        &format!(
            "approve call {}",
            text(&waiting["approvals"][0]["call_id"])?
        ),
    )?;
    assert_eq!(
        until_state(person, &id, "waiting_for_approval")?["reason"],
        "a call of run_command needs approval"
    );
    assert_has(&person.ends(1, "take session --yes")?, "has not finished");
    person.ends(0, "take session --now --yes")?;
    assert!(company.read("one.txt").is_ok() && company.read("two.txt").is_err());
    person.ends(0, "resume session --yes")?;
    company.read("two.txt").map(drop)
}

#[test]
fn revoking_the_sender_ends_the_turn_and_keeps_its_files() -> Result<()> {
    let script = Script::of_steps([write("one.txt", "1"), command("sh gate.sh x")]);
    let (company, _model) = start_without_mix(1, script, "")?;
    let token = company.token("ana", "developer")?;
    let id = ask(&company.admin.clone().with_token(Some(&token)), "work")?;
    at_gate(&company, "x")?;
    company.admin.ends(
        0,
        &format!("revoke token {}", token.split('_').nth(1).unwrap()),
    )?;
    assert_has(
        &text(&until_state(&company.admin, &id, "failed")?["reason"])?,
        "revoked",
    );
    let ana = company.person("ana", "developer")?;
    ana.ends(1, &format!("take session {id} --yes"))?;
    assert_eq!(company.read("one.txt")?, "1");
    until_gone(&company, &ana)
}

#[test]
fn ten_tasks_of_two_teams_share_four_workers_in_turn() -> Result<()> {
    let (company, _model) = start_without_mix(
        1,
        Script::of_steps([command("sh gate.sh x"), Step::text("Done.")]),
        "",
    )?;
    let mut tasks = Vec::new();
    for (user, count) in [("ana", 7), ("ben", 3)] {
        let person = company.person(user, "developer")?;
        company
            .admin
            .ends(0, &format!("create team of-{user} --member {user}"))?;
        company.write("team", &user[..1])?;
        for _ in 0..count {
            tasks.push(ask(&person, "work")?);
        }
    }
    let asked = std::time::Instant::now();
    assert_eq!(
        until_state(&company.admin, &tasks[9], "queued")?["reason"],
        "waiting for a free worker: the cluster is at its limit of 4"
    );
    println!(
        "the reason for waiting was shown after {:.1?}",
        asked.elapsed()
    );
    let (mut trees, mut order) = (Vec::<PathBuf>::new(), String::new());
    for number in 0..14 {
        if number >= 4 {
            open_gate(&trees[number - 4], "x")?;
        }
        if number < 10 {
            trees.push(at_gate(&company, "x")?.2);
            order += &fs::read_to_string(trees[number].join("team"))?;
        }
        assert!(workers(&company).len() <= 4);
    }
    assert_eq!(order, "aaaabbaaba");
    tasks
        .iter()
        .try_for_each(|id| until_state(&company.admin, id, "done").map(drop))
}

#[test]
fn what_cannot_run_on_a_worker_ends_with_its_cause() -> Result<()> {
    let (company, _model) = start(
        1,
        Script::of_steps([command("true")]),
        "[[workers.pool]]\nname = \"new\"\nelixir = \"1.19.5\"",
    )?;
    let (person, mix) = (&company.admin, company.read("mix.exs")?);
    company.write(".tool-versions", "\u{feff}elixir 1.12.3-otp-24\r\n")?;
    assert_has(
        &person.ends(1, "ask --background work")?,
        "Elixir 1.12.3-otp-24, which no worker pool has",
    );
    fs::remove_file(company.project.join(".tool-versions"))?;
    company.write(
        "mix.exs",
        "defmodule M do\n  def project, do: [deps: [{:up, path: \"..\"}]]\nend\n",
    )?;
    assert_has(
        &person.ends(1, "ask --background work")?,
        "outside of the project",
    );
    company.write(
        "mix.exs",
        mix.replacen("app:", "elixir: \"~> 9.0\", app:", 1),
    )?;
    fs::create_dir(company.project.join("large"))?;
    for number in 0..17 {
        fs::File::create(company.project.join(format!("large/{number}")))?.set_len(16 << 20)?;
    }
    assert_has(
        &person.ends(4, "ask --background work")?,
        "more than 256 MiB",
    );
    fs::remove_dir_all(company.project.join("large"))?;
    assert!(items(&person.json("list sessions")?["sessions"]).is_empty());
    ask(person, "work")?;
    assert_has(
        &person.ends(1, "take session --wait")?,
        "it supports only Elixir ~> 9.0",
    );
    assert_has(
        &Company::start(1, "")?
            .admin
            .ends(1, "ask --background work")?,
        "this cluster has no background workers",
    );
    Ok(())
}

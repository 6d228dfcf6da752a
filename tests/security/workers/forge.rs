//! Branches and pull requests at a real Gitea, asked for from a checkout and over HTTP.

use super::{ask, set_policy, signal, start_without_mix, until_state, workers, write};
use crate::security::harness::{Background, Company, Words, assert_has, items, text};
use aiex_scripted_provider::{Script, Step};
use aiex_tests::{Gitea, ScriptedModel, installed, run_to_end};
use anyhow::Result;
use serde_json::{Value, json};
use std::process::Command;

const SECRET: &str = "whsec_MDEyMzQ1Njc4OTAxMjM0NTY3ODkwMTIz";

pub(super) struct WithForge {
    pub(super) company: Company,
    pub(super) gitea: Gitea,
    pub(super) secrets: tempfile::TempDir,
    pub(super) model: ScriptedModel,
}

impl WithForge {
    fn start() -> Result<Self> {
        Self::of(
            1,
            Script::default()
                .with_conversation(
                    "workflow",
                    [
                        write(".gitea/workflows/ci.yml", "on: push\n"),
                        Step::text("Done."),
                    ],
                )
                .with_conversation("", [write("fixed.txt", "fixed\n"), Step::text("Done.")]),
        )
    }

    pub(super) fn of(nodes: usize, script: Script) -> Result<Self> {
        let (gitea, secrets) = (Gitea::start()?, tempfile::tempdir()?);
        std::fs::write(secrets.path().join("forge"), &gitea.token)?;
        std::fs::write(secrets.path().join("webhook"), SECRET)?;
        let settings = format!(
            "forge_poll_ms = 1000\nsilence_ms = 8000\nwebhook_secret = \"file:{0}/webhook\"\n[[workers.forge]]\nurl = \"{1}/acme\"\nkind = \"gitea\"\ntoken = \"file:{0}/forge\"",
            secrets.path().display(),
            gitea.url
        );
        let (company, model) = start_without_mix(nodes, script, &settings)?;
        let remote = format!("remote add origin {}.git", gitea.create_repository("shop")?);
        let all = Self {
            company,
            gitea,
            secrets,
            model,
        };
        for line in ["init -b main", &remote, "add .", "commit -m First"] {
            all.git(line)?;
        }
        assert_has(
            &all.company
                .admin
                .ends(1, "ask --background --branch work")?,
            "is not on the remote",
        );
        all.gitea.push(&all.company.project, "shop")?;
        all.git("fetch origin").map(|_| all)
    }

    pub(super) fn git(&self, line: &str) -> Result<String> {
        self.gitea.git(
            &self.company.project,
            &Vec::from_iter(
                format!("-c user.name=A -c user.email=a@example.com {line}").split(' '),
            ),
        )
    }

    pub(super) fn api(&self, method: &str, path: &str, body: Value) -> Result<Value> {
        self.gitea
            .api(method, &format!("/repos/acme/shop/{path}"), body)
    }

    pub(super) fn push(&self, branch: &str) -> Result<String> {
        for line in [
            "add -A",
            "commit -m More",
            &format!("push origin HEAD:refs/heads/{branch}"),
        ] {
            self.git(line)?;
        }
        self.git("rev-parse HEAD")
    }

    pub(super) fn count(&self, what: &str) -> Result<usize> {
        Ok(items(
            &self
                .gitea
                .api("GET", &format!("/repos/acme/shop/{what}"), Value::Null)?,
        )
        .len())
    }
}

#[test]
fn a_refusal_loses_nothing_and_killed_publishers_leave_one_branch_and_one_pull_request()
-> Result<()> {
    let forge = WithForge::start()?;
    let (company, person, token) = (
        &forge.company,
        &forge.company.admin,
        forge.secrets.path().join("forge"),
    );
    company.write("mine.txt", "uncommitted\n")?;
    std::fs::write(&token, "0".repeat(40))?;
    let id = ask(person, "--pull-request --include-untracked workflow")?;
    assert_has(&person.ends(1, "show worker --wait")?, "token");
    assert!(forge.model.requests().is_empty());
    std::fs::write(&token, &forge.gitea.token)?;
    ask(person, "--continue workflow")?;
    assert_has(
        &person.ends(1, "show worker --wait")?,
        ".gitea/workflows/ci.yml",
    );
    let watching = Background::start(&mut person.command(["attach", "session", "--json"])?)?;
    watching.line_with("caught_up")?;
    let _publishing =
        Background::start(&mut person.command(["publish", "session", "--allow-ci-changes"])?)?;
    for step in [
        r#""job":"publish""#,
        "publish_intended",
        "opening the pull request",
    ] {
        watching.line_with(step)?;
        workers(company)
            .iter()
            .try_for_each(|it| signal("KILL", &it.1))?;
    }
    assert_has(
        &text(&until_state(person, &id, "done")?["pull_request"])?,
        "/acme/shop/pulls/1",
    );
    forge
        .git("fetch origin")
        .and_then(|_| forge.git("fsck --strict"))?;
    assert_eq!(
        (
            forge.git("ls-remote --heads origin")?.lines().count(),
            forge.count("pulls?state=all")?
        ),
        (2, 1)
    );
    let log = forge.git(&format!(
        "log --format=%s --name-status main..origin/aiex/{id}"
    ))?;
    assert_eq!(
        log.trim(),
        "workflow\n\nA\t.gitea/workflows/ci.yml\nUncommitted work before the task\n\nA\tmine.txt"
    );
    Ok(())
}

fn webhook_receiver() -> Result<Background> {
    Background::start(
        Command::new("node")
            .arg("security/judges/identity/webhook.mjs")
            .arg(installed("identity")?)
            .arg(SECRET),
    )
}

#[test]
fn a_task_over_http_is_made_once_streams_and_calls_its_webhook() -> Result<()> {
    let forge = WithForge::start()?;
    let (company, token) = (&forge.company, forge.company.token("ci", "developer")?);
    let receiver = webhook_receiver()?;
    let address = receiver.line_with("127.0.0.1")?;
    let curl = |path: &str, more: &[&str]| {
        anyhow::Ok(
            run_to_end(
                company
                    .curl(0, &token, &format!("/aiex/v1/tasks{path}"))
                    .args(more),
            )?
            .stdout,
        )
    };
    let post = |owner: &str, text: &str| {
        let body = json!({"repository": format!("{}/{owner}/shop", forge.gitea.url), "ref": "main", "text": text, "model": "scripted", "deliver": "pull_request", "webhook": format!("http://{address}/")});
        curl(
            "",
            &[
                "-H",
                "Idempotency-Key: night-1",
                "--json",
                &body.to_string(),
            ],
        )
    };
    assert_has(&post("acme", "repair")?, "not on the policy's list");
    set_policy(
        company,
        &format!("effect = \"allow\"\naction = \"connect\"\non = [\"{address}\"]"),
    )?;
    assert_has(&post("other", "repair")?, "no forge token");
    let created = post("acme", "repair")?;
    assert_has(&created, "session_id");
    let id = text(&serde_json::from_str::<Value>(&created)?["session_id"])?;
    let stream = curl(&format!("/{id}/events"), &["-H", "Last-Event-ID: 2"])?;
    assert!(
        stream.starts_with("id: 3\n")
            && stream.contains("event: end")
            && stream.contains("/pulls/1"),
        "{stream}"
    );
    assert_has(&post("acme", "repair")?, "/pulls/1");
    assert_has(
        &post("acme", "something else")?,
        "was used for another task",
    );
    assert_has(&receiver.line_with("task.ended")?, "/pulls/1");
    assert_eq!(
        (
            forge.count("pulls?state=all")?,
            forge.count("pulls/1/files")?
        ),
        (1, 1)
    );
    let stranger = company.token("ben", "developer")?;
    let (status, _) = company.http(0, &stranger, &format!("/aiex/v1/tasks/{id}"), None)?;
    assert_eq!(status, 403);
    let other = ask(
        &company.admin.clone().with_token(Some(&token)),
        &format!("--approve-each --webhook http://{address}/ work"),
    )?;
    assert_has(&receiver.line_with("task.waiting")?, &other);
    assert_has(
        &curl(&format!("/{other}"), &["-X", "DELETE"])?,
        r#""state":"cancelled""#,
    );
    Ok(())
}

#[test]
fn a_sealed_file_stays_sealed_and_an_untracked_one_stays_out() -> Result<()> {
    let forge = WithForge::start()?;
    let (company, person) = (&forge.company, &forge.company.admin);
    company.write(".gitattributes", "sealed filter=seal\n")?;
    company.write("sealed", "marmalade\n")?;
    for line in [
        "config filter.seal.clean base64",
        "add .",
        "commit -m Seal",
        "push origin main",
    ] {
        forge.git(line)?;
    }
    company.write("customers.csv", "a,b\n")?;
    company.write("gate.sh", "mine\n")?;
    let said = person.ends(0, "ask --background --model scripted --branch work")?;
    assert_has(&said, "published, too:\n  gate.sh\n");
    assert_has(&said, "--include-untracked): customers.csv");
    let id = person.last_session()?;
    until_state(person, &id, "done")?;
    forge.git("fetch origin")?;
    assert_eq!(
        forge
            .git(&format!("diff --name-only main origin/aiex/{id}"))?
            .trim(),
        "fixed.txt\ngate.sh"
    );
    company.write("sealed", "jam\n")?;
    assert_has(
        &person.ends(1, "ask --background --model scripted --branch work")?,
        "Git LFS: sealed",
    );
    Ok(())
}

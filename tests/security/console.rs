//! The console: who gets which page, what a link is good for, what looking costs, and a working day in Chromium.

use crate::security::harness::{Background, Company, WITHIN, Words, assert_has, text};
use aiex_scripted_provider::{Script, Step};
use aiex_security::AccessRole;
use aiex_tests::{
    ScriptedModel, WorkCounts, binary, installed, run_to_end, wait_for_exit, wait_until,
};
use anyhow::{Context, Result, ensure};
use serde_json::json;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::process::Command;

/// For viewer, developer, lead, operator, auditor and admin: `y` is served, `-` is forbidden, and `o` is served only for
/// one's own session.
const PAGES: &str = "
/                      y y y y y y
/approvals             - y y - - -
/approvals/ID          o o y - - -
/sessions              y y y y y -
/sessions/ID           o o y - - -
/sessions/ID/changes   o o y - - -
    /sessions/ID/conflicts o o y - - -
/sessions/ID/events/2  o o y - - -
/sessions/ID/export    o o y - - -
/usage                 y y y y y y
/usage/csv             y y y y y y
/cluster               y y y y y y
/cluster/runbooks/node-down y y y y y y
/code                  y y y - - -
/code/ID               o o y - - -
/audit                 y y y y y y";

fn curl(company: &Company, token: &str, path: &str) -> Command {
    let mut curl = company.curl(0, "none", path);
    curl.args(["-iN", "-H", &format!("cookie: __Host-aiex={token}")]);
    curl
}

/// The status, and the whole response.
pub(crate) fn fetch(
    company: &Company,
    token: &str,
    path: &str,
    more: &[&str],
) -> Result<(u16, String)> {
    let response = run_to_end(curl(company, token, path).args(more))?.stdout;
    Ok((
        response.split(' ').nth(1).context("no response")?.parse()?,
        response,
    ))
}

/// Runs a script of `tests/console` as the administrator.
pub(crate) fn in_browser(company: &Company, script: &str, arguments: &[&Path]) -> Result<()> {
    let nodes = company
        .cluster
        .nodes
        .iter()
        .map(|it| json!({"address": it.address, "pid": it.pid()}));
    let mut node = company
        .admin
        .program("node", [std::path::absolute("console")?.join(script)])?;
    node.args(arguments)
        .env("NODE_PATH", installed("browser/node_modules")?)
        .env("NODES", json!(Vec::from_iter(nodes)).to_string());
    node.envs(std::env::var_os("AIEX_PICTURES").map(|it| ("PICTURES", it)));
    ensure!(
        wait_for_exit(&mut node.spawn()?, WITHIN * 10)? == Some(0),
        "{script} failed"
    );
    Ok(())
}

#[test]
fn every_role_gets_the_pages_of_the_table_and_nobody_any_without_a_token() -> Result<()> {
    let company = Company::start(1, "")?;
    company.admin.ends(0, "explain code lib/shop.ex")?;
    let foreign = company.admin.last_session()?;
    for (column, role) in AccessRole::ALL
        .map(AccessRole::name)
        .into_iter()
        .enumerate()
    {
        let as_developer = company.person(role, "developer")?;
        as_developer.ends(0, "explain code lib/shop.ex")?;
        let own = as_developer.last_session()?;
        let token = company.token(role, role)?;
        for row in PAGES
            .lines()
            .skip(1)
            .map(|it| Vec::from_iter(it.split_whitespace()))
        {
            for (session, served) in [(&own, "yo"), (&foreign, "y")] {
                let path = format!("/console{}", row[0].replace("ID", session));
                let (status, response) = fetch(&company, &token, &path, &[])?;
                assert_eq!(
                    status,
                    if served.contains(row[column + 1]) {
                        200
                    } else {
                        403
                    },
                    "{role} {path}: {response}"
                );
                assert_has(
                    &response,
                    "default-src 'none'; script-src 'self'; style-src 'self';",
                );
                assert_eq!(fetch(&company, "", &path, &[])?.0, 401, "{path}");
            }
        }
        for (path, form, allowed) in [
            (format!("/console/sessions/{foreign}"), "do=archive", ""),
            (
                format!("/console/sessions/{own}"),
                "do=share&with=x&role=watch",
                "developer lead",
            ),
            (
                "/console/cluster".to_owned(),
                "do=resume&node=n1",
                "operator",
            ),
        ] {
            assert_eq!(
                fetch(&company, &token, &path, &["-d", form])?.0,
                if allowed.contains(role) { 303 } else { 403 },
                "{role} {form}"
            );
            assert_eq!(fetch(&company, "", &path, &["-d", form])?.0, 401);
        }
    }
    let reads = company.records(&format!(
        "--user lead --action session.read --session {foreign}"
    ))?;
    assert_eq!(reads[0]["address"], "127.0.0.1");
    Ok(())
}

#[test]
fn a_link_works_once_for_the_pages_only_and_ends_with_its_parent() -> Result<()> {
    let company = Company::start(1, "")?;
    let parent = company.token("ana", "developer")?;
    let holder = |token| company.admin.clone().with_token(Some(token));
    let link = text(&holder(&parent).json("open console --print")?["url"])?;
    let (_, ticket) = link.split_once("/console/enter#").context("no ticket")?;
    holder(ticket).ends(3, "list sessions")?;
    holder(ticket).ends(3, "open console --print")?;
    let enter = || {
        fetch(
            &company,
            "",
            "/console/enter",
            &["-d", &format!("token={ticket}&next=//elsewhere.invalid")],
        )
    };
    let (_, response) = enter()?;
    assert_has(&response, "location: /console\r");
    let token = response
        .split("__Host-aiex=")
        .nth(1)
        .and_then(|it| it.split(';').next())
        .context("no cookie")?;
    assert_eq!(enter()?.0, 401);
    assert_eq!(
        fetch(&company, &parent, "/v1/models", &[])?.0,
        401,
        "only the console reads the cookie"
    );
    assert_eq!(
        company
            .http(
                0,
                token,
                "/v1/chat/completions",
                Some(&json!({"model": "offline"}))
            )?
            .0,
        403
    );
    holder(token).ends(3, "open console --print")?;
    assert_has(
        &fetch(&company, token, "/console", &["-H", "host: node.invalid"])?.1,
        "plain HTTP",
    );
    let mut stream = Background::start(&mut curl(&company, token, "/console?live=0"))?;
    stream.line_with("Overview")?;
    company
        .admin
        .ends(0, &format!("revoke token {}", &parent[5..21]))?;
    wait_for_exit(&mut stream.0, WITHIN)?;
    assert_eq!(fetch(&company, token, "/console", &[])?.0, 401);
    let form = ["-d", "do=start&text=<b>an hour of typing"];
    let (status, page) = fetch(&company, token, "/console/sessions/new", &form)?;
    assert_eq!(status, 401);
    assert_has(&page, "&lt;b&gt;an hour of typing");
    Ok(())
}

#[test]
fn looking_wakes_no_turn_and_an_open_page_writes_nothing() -> Result<()> {
    let script = json!({"conversations": [{"when": {}, "steps": [{"say": [{"text": "late"}], "delay_ms": 20_000}]}]});
    let model = ScriptedModel::start(Script::parse(&script.to_string())?)?;
    let mut company = Company::start(1, &model.node_config())?;
    let asking = Background::start(
        &mut company
            .admin
            .command(["ask", "--model", "scripted", "slowly"])?,
    )?;
    wait_until("the model is asked", WITHIN, || {
        Ok(model.requests().len() == 1)
    })?;
    company.cluster.nodes[0].kill()?;
    drop(asking);
    company.cluster.nodes[0].restart()?;
    let session = company.admin.last_session()?;
    let token = company.token("ana", "lead")?;
    let watching = Background::start(
        &mut company
            .admin
            .command(["watch", "session", &session, "--json"])?,
    )?;
    watching.line_with("model_call_intended")?;
    let page = Background::start(&mut curl(
        &company,
        &token,
        &format!("/console/sessions/{session}?live=0"),
    ))?;
    page.line_with("slowly")?;
    let overview = Background::start(&mut curl(&company, &token, "/console?live=0"))?;
    overview.line_with("Overview")?;
    wait_until("nothing is written between two heartbeats", WITHIN, || {
        let begun = std::time::Instant::now();
        let work = WorkCounts::during(&company.cluster.nodes[0], || {
            page.line_with("heartbeat").map(drop)
        })?;
        Ok(begun.elapsed().as_secs() >= 5 && work.raft_entries == 0)
    })?;
    assert_eq!(model.requests().len(), 1);
    company
        .admin
        .ends(0, &format!("cancel turn --session {session}"))?;
    watching.line_with("turn_finished")?;
    page.line_with("turn cancelled").map(drop)
}

#[test]
fn sessions_cost_what_was_billed_and_refusals_are_counted() -> Result<()> {
    let model = ScriptedModel::start(Script::of_steps([Step::text("Seen.")]))?;
    let company = Company::start(1, &model.node_config())?;
    let admin = &company.admin;
    admin.ends(0, "create price scripted/demo-model --input 30 --output 90")?;
    admin.ends(0, "ask --model scripted first")?;
    let session = admin.last_session()?;
    admin.ends(0, "create price scripted/demo-model --input 1 --output 1")?;
    admin.ends(0, &format!("fork session {session}"))?;
    let listed = admin.json("list sessions --by-cost")?;
    assert_eq!(
        (&listed["sessions"][0]["session_id"], &listed["sessions"][1]),
        (&json!(session), &json!(null))
    );
    let cost = &listed["sessions"][0]["cost"]["micro_usd"];
    assert_eq!(
        &admin.json(&format!("show cost --session {session}"))?["micro_dollars"],
        cost
    );
    assert_eq!(
        &admin.json(&format!("show cost --steps --session {session}"))?["steps"][0]["micro_dollars"],
        cost
    );
    admin.ends(0, "create budget money 0.000001 --per month")?;
    admin.ends(4, "ask --model scripted second")?;
    wait_until("the refusal is counted", WITHIN, || {
        Ok(admin.json("list refusals")?["refusals"][0]["by_budget"] == 1)
    })?;
    assert_has(
        &admin.json("show usage")?.to_string(),
        &format!("\"micro_usd\":{cost},"),
    );
    wait_until("the call is in the metrics", WITHIN, || {
        Ok(admin.json("show metrics")?["providers"][0]["calls"] == 1)
    })
}

#[test]
fn a_working_day_in_chromium() -> Result<()> {
    // The nodes begin in the past, so that there is a yesterday. The script moves their clock.
    let dir = tempfile::tempdir()?;
    let [clock, program] = ["clock", "aiex-node"].map(|it| dir.path().join(it));
    std::fs::write(&clock, "-7d")?;
    std::fs::write(
        &program,
        format!(
            "#!/bin/sh\nexec '{}' '{}' '{}' \"$@\"\n",
            std::path::absolute("console/with_clock")?.display(),
            clock.display(),
            binary("aiex-node")?.display()
        ),
    )?;
    std::fs::set_permissions(&program, std::fs::Permissions::from_mode(0o755))?;
    let model = ScriptedModel::start(Script::parse(&std::fs::read_to_string(
        "console/model.json",
    )?)?)?;
    let company = Company::start_as(&program, 3, &model.node_config())?;
    in_browser(&company, "working_day.mjs", &[&clock])
}

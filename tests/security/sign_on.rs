//! Login, renewal, group changes, revocation and expiry against the certified OpenID provider `oidc-provider`.

use crate::security::console::fetch;
use crate::security::harness::{Background, Company, WITHIN, Words, assert_has, items, text};
use aiex_tests::{CommandLine, installed, run_to_end, wait_for_exit, wait_until};
use anyhow::{Context, Result};
use serde_json::{Value, json};
use std::net::TcpListener;
use std::process::Command;
use std::time::{Duration, Instant};
use tempfile::TempDir;

struct IdentityProvider {
    _process: Background,
    issuer: String,
    home: TempDir,
}

impl IdentityProvider {
    /// With a cluster that trusts it; `more` follows its settings in `[sign_on]`, with `ISSUER` replaced.
    fn start(nodes: usize, more: &str) -> Result<(Self, Company)> {
        let home = tempfile::tempdir()?;
        std::fs::write(home.path().join("secret"), "secret-of-the-test")?;
        let mut node = Command::new("node");
        node.arg("security/judges/identity/provider.mjs")
            .args([installed("identity")?, home.path().join("accounts")]);
        node.stderr(std::fs::File::create(home.path().join("log"))?);
        let process = Background::start(&mut node)?;
        let provider = Self {
            issuer: process.line_with("http")?,
            _process: process,
            home,
        };
        provider.set(&json!({"ana": account("ana", "elixir")}))?;
        let issuer = &provider.issuer;
        let folder = provider.home.path().display();
        let more = more.replace("ISSUER", issuer);
        let company = Company::start(
            nodes,
            &format!(
                r#"[sign_on]
            issuer = "{issuer}"
            client_id = "aiex"
            client_secret = "file:{folder}/secret"
            group = [{{ name = "elixir", roles = ["developer"], team = "backend" }}, {{ name = "audit", roles = ["auditor"] }}]
            {more}"#
            ),
        )?;
        Ok((provider, company))
    }

    fn set(&self, accounts: &Value) -> Result<()> {
        std::fs::write(self.home.path().join("next"), accounts.to_string())?;
        Ok(std::fs::rename(
            self.home.path().join("next"),
            self.home.path().join("accounts"),
        )?)
    }
}

fn account(name: &str, group: &str) -> Value {
    json!({"email": format!("{name}@example.com"), "email_verified": true, "groups": [group]})
}

/// What the program says in the end.
fn login(person: &CommandLine, account: &str, option: &str) -> Result<String> {
    let running = Background::start(&mut person.program(
        "sh",
        ["-c", &format!("exec \"$AIEX_BINARY\" login {option} 2>&1")],
    )?)?;
    let url = running.line_with("http://")?;
    run_to_end(Command::new("node").args(["security/judges/identity/browser.mjs", &url, account]))?
        .expect(0)?;
    running.line_with(" ")
}

#[test]
fn a_login_is_renewed_silently_and_follows_the_provider() -> Result<()> {
    let (provider, company) = IdentityProvider::start(1, "token_ms = 10000")?;
    let ana = company.admin.clone().with_token(None);
    assert_has(&ana.ends(3, "list sessions")?, "aiex login");
    assert_eq!(
        login(&ana, "ana", "")?,
        "logged in as ana@example.com (developer), team backend"
    );
    assert_has(&company.admin.ends(0, "list teams")?, "ana@example.com");
    ana.ends(0, "explain code lib/shop.ex")?;
    let first = text(&ana.json("show token")?["token"])?;
    let mut attached = Background::start(&mut ana.command(["attach", "session", "--json"])?)?;
    attached.line_with("caught_up")?;
    // her renewal was sealed under the key that ends here
    company.admin.ends(0, "rotate keys --wait")?;
    wait_until("the first token expires", WITHIN, || {
        Ok(company.http(0, &first, "/v1/models", None)?.0 == 401)
    })?;
    ana.ends(0, "create note still-here")?;
    attached.line_with("still-here")?;

    ana.ends(3, "list keys")?;
    provider.set(&json!({"ana": account("ana", "audit")}))?;
    assert_eq!(
        wait_for_exit(&mut attached.0, WITHIN)?,
        Some(3),
        "she is no developer any more"
    );
    ana.ends(0, "list keys")?;
    assert!(!company.admin.ends(0, "list teams")?.contains("ana@"));

    let mut unverified = account("cy", "elixir");
    unverified["email_verified"] = false.into();
    provider.set(
        &json!({"twin": account("ana", "elixir"), "bo": account("bo", "sales"), "cy": unverified}),
    )?;
    for (account, told) in [
        ("twin", "another account"),
        ("bo", "in no group"),
        ("cy", "has not verified"),
    ] {
        assert_has(&login(&ana, account, "")?, told);
    }
    wait_until("her account's removal is noticed", WITHIN, || {
        Ok(ana.run(["list", "keys"])?.code == Some(3))
    })?;
    assert_eq!(company.records("--action token.withdrawn")?.len(), 1);
    assert_has(&login(&ana, "twin", "")?, "another account");
    company
        .admin
        .ends(0, &format!("revoke token {}", &first[5..21]))?;
    assert_has(&login(&ana, "twin", "")?, "logged in as ana@example.com (");
    Ok(())
}

#[test]
fn revoking_a_users_tokens_frees_the_name_after_a_logout() -> Result<()> {
    let (provider, company) = IdentityProvider::start(1, "")?;
    let ana = company.admin.clone().with_token(None);
    assert_has(&login(&ana, "ana", "")?, "logged in");
    ana.ends(0, "logout")?;
    provider.set(&json!({"twin": account("ana", "elixir")}))?;
    assert_has(&login(&ana, "twin", "")?, "another account");
    let revoke = "revoke tokens --user ana@example.com";
    company.admin.ends(0, revoke)?;
    assert_has(&company.admin.ends(1, revoke)?, "found no token");
    assert_has(&login(&ana, "twin", "")?, "logged in as ana@example.com (");
    Ok(())
}

#[test]
fn a_new_login_ends_the_earlier_one_unless_a_program_uses_it() -> Result<()> {
    let (_provider, company) = IdentityProvider::start(1, "")?;
    let ana = company.admin.clone().with_token(None);
    let log_in = || {
        assert_has(&login(&ana, "ana", "")?, "logged in");
        text(&ana.json("show token")?["token"])
    };
    let answer_to = |token: &str| company.http(0, token, "/v1/models", None);

    let first = log_in()?;
    ana.ends(0, "explain code lib/shop.ex")?;
    let second = log_in()?;
    let (status, body) = answer_to(&first)?;
    assert_eq!((status, answer_to(&second)?.0), (401, 200));
    assert_has(&body, "replaced");

    let attached = Background::start(&mut ana.command(["attach", "session", "--json"])?)?;
    attached.line_with("caught_up")?;
    log_in()?;
    assert_eq!(answer_to(&second)?.0, 200);
    ana.ends(0, "create note still-here")?;
    attached.line_with("still-here")?;

    // Neither is revoked, which would stop the tasks that it has sent to workers.
    assert_eq!(company.records("--action token.withdrawn")?.len(), 2);
    let listed = ana.json("list tokens")?;
    for token in [first, second] {
        let mut tokens = items(&listed["tokens"]).iter();
        let known = tokens.find(|known| known["token_id"] == token[5..21]);
        assert_eq!(known.context("not listed")?["revoked"], false);
    }
    Ok(())
}

#[test]
fn a_login_ends_at_its_time_however_often_it_is_renewed() -> Result<()> {
    let (_provider, company) = IdentityProvider::start(1, "token_ms = 4000\nlogin_ms = 6000")?;
    let ana = company.admin.with_token(None);
    assert_has(&login(&ana, "ana", "--device")?, "logged in");
    wait_until("it ends", WITHIN, || {
        Ok(ana.run(["list", "sessions"])?.code == Some(3))
    })?;
    assert_has(&ana.ends(3, "list sessions")?, "aiex login");
    Ok(())
}

#[test]
fn a_console_link_ends_unless_its_login_is_renewed() -> Result<()> {
    let (_provider, company) = IdentityProvider::start(1, "token_ms = 10000")?;
    let ana = company.admin.clone().with_token(None);
    login(&ana, "ana", "")?;
    let link = text(&ana.json("open console --print")?["url"])?;
    let form = format!("token={}", link.split_once('#').context("no ticket")?.1);
    let (_, response) = fetch(&company, "", "/console/enter", &["-d", &form])?;
    let cookie = response.split_once("__Host-aiex=").context("no cookie")?.1;
    let token = cookie.split_once(';').context("no attributes")?.0;
    assert_eq!(fetch(&company, token, "/console", &[])?.0, 200);
    wait_until("the link ends with the login's token", WITHIN, || {
        Ok(fetch(&company, token, "/console", &[])?.0 == 401)
    })
}

#[test]
fn a_revocation_holds_at_once_and_a_node_that_is_cut_off_stops_believing() -> Result<()> {
    let (_provider, mut company) =
        IdentityProvider::start(3, "[cluster]\nisolation_ms_max = 4000")?;
    let ana = company.admin.clone().with_token(None);
    login(&ana, "ana", "")?;
    let token = text(&ana.json("show token")?["token"])?;
    let statuses = || {
        (0..3)
            .map(|node| Ok(company.http(node, &token, "/v1/models", None)?.0))
            .collect::<Result<Vec<_>>>()
    };
    assert_eq!(statuses()?, [200; 3]);
    ana.ends(0, "logout")?;
    let revoked = Instant::now();
    wait_until("every node refuses", Duration::from_secs(10), || {
        Ok(statuses()? == [401; 3])
    })?;
    println!("every node refused within {:?}", revoked.elapsed());

    company.cluster.nodes[1]
        .kill()
        .and(company.cluster.nodes[2].kill())?;
    let refuses = |company: &Company| {
        Ok(company
            .http(0, company.cluster.token(), "/v1/models", None)?
            .1
            .contains("cannot check whether"))
    };
    wait_until("the node that is alone refuses", WITHIN, || {
        refuses(&company)
    })?;
    assert_has(&company.admin.run(["list", "nodes"])?.stdout, "n1");
    company.cluster.nodes[1].restart()?;
    wait_until("it believes again", WITHIN, || Ok(!refuses(&company)?))
}

#[test]
fn a_login_survives_a_userinfo_outage_and_logout_revokes_it_at_the_provider() -> Result<()> {
    let (provider, company) = IdentityProvider::start(1, "token_ms = 4000")?;
    let ana = company.admin.clone().with_token(None);
    assert_has(&login(&ana, "ana", "")?, "logged in");
    let outage = provider.home.path().join("accounts.outage");
    std::fs::write(&outage, "")?;
    wait_until("the token expires and the reason is shown", WITHIN, || {
        Ok(ana
            .run(["show", "token"])?
            .stderr
            .contains("userinfo could not be read"))
    })?;
    std::fs::remove_file(outage)?;
    // Each attempt rotated the refresh token, and this provider revokes the grant when it sees an old one.
    ana.ends(0, "show token")?;
    let log = || std::fs::read_to_string(provider.home.path().join("log"));
    assert!(!log()?.contains("grant.revoked"));
    assert_eq!(
        ana.json("logout")?,
        json!({"revoked": true, "revoked_at_provider": true})
    );
    assert_has(&log()?, "grant.revoked");
    assert_eq!(
        company.records("--action sign_on.revoke")?[0]["user"],
        "ana@example.com"
    );
    Ok(())
}

#[test]
fn the_callback_uses_the_first_free_registered_port() -> Result<()> {
    let first = TcpListener::bind("127.0.0.1:0")?;
    let second = TcpListener::bind("127.0.0.1:0")?;
    let ports = [first.local_addr()?.port(), second.local_addr()?.port()];
    let (_provider, company) = IdentityProvider::start(1, &format!("callback_ports = {ports:?}"))?;
    let ana = company.admin.with_token(None);
    let refused = ana.run(["login"])?.stderr;
    for port in ports {
        assert_has(&refused, &format!("port {port}: "));
    }
    drop(second);
    assert_has(&login(&ana, "ana", "")?, "logged in");
    let again =
        Background::start(&mut ana.program("sh", ["-c", "exec \"$AIEX_BINARY\" login 2>&1"])?)?;
    assert_has(
        &again.line_with("http://")?,
        &format!("%3A{}%2Fcallback", ports[1]),
    );
    Ok(())
}

#[test]
fn a_ci_job_exchanges_its_id_token_for_a_short_one() -> Result<()> {
    let rule = |repository: &str, user: &str, token_ms: u64| {
        format!(
            r#"[[sign_on.workload]]
            issuer = "ISSUER"
            audience = "cluster"
            claims = {{ repository = "{repository}" }}
            user = "{user}"
            roles = ["developer"]
            scopes = ["session"]
            token_ms = {token_ms}
            "#
        )
    };
    let rules = [
        rule("shop", "ci", 600_000),
        rule("brief", "ci", 1_000),
        rule("twin", "ana@example.com", 1_000),
    ];
    let (provider, mut company) = IdentityProvider::start(1, &rules.concat())?;
    let job = company.admin.clone().with_token(None);
    let exchange = |repository: &str| {
        let url = format!(
            "{}/job?aud=cluster&sub=run-7&repository={repository}",
            provider.issuer
        );
        let script =
            format!("curl -s --noproxy '*' '{url}' | \"$AIEX_BINARY\" login --id-token-stdin");
        run_to_end(&mut job.program("sh", ["-c", &script])?)
    };
    assert_has(&exchange("fork")?.stderr, r#"repository = "fork""#);
    exchange("brief")?.expect(0)?;
    wait_until("the token expires", WITHIN, || {
        Ok(job.run(["list", "sessions"])?.code == Some(3))
    })?;
    // More jobs than a person may have logins: the expired one is remembered until its ID token has expired, too.
    for _ in 0..22 {
        let ran = exchange("shop")?;
        assert_has(ran.expect(0)?, "logged in as ci (developer)");
        assert_eq!(ran.stderr, "");
    }
    assert_eq!(company.records("--action token.removed")?.len(), 0);
    assert_eq!(
        company.records("--action token.issued")?[0]["details"]["workload"],
        "run-7"
    );
    let same = "shop&jti=1&exp=4000000000";
    exchange(same)?.expect(0)?;
    assert_has(&exchange(same)?.stderr, "has been exchanged already");
    job.ends(0, "list sessions")?;
    assert_has(&job.run(["list", "tokens"])?.stderr, "for session only");
    let node = &mut company.cluster.nodes[0];
    let config = node.config.clone().unwrap();
    let settings = std::fs::read_to_string(&config)?;
    let removed = rules[0].replace("ISSUER", &provider.issuer);
    assert_has(&settings, &removed);
    std::fs::write(&config, settings.replace(&removed, ""))?;
    node.restart()?;
    assert_has(&job.ends(3, "list sessions")?, "was changed or removed");

    assert_has(&login(&job, "ana", "")?, "logged in");
    assert_has(&exchange("twin")?.stderr, "another account");
    Ok(())
}

#[test]
fn a_browser_signs_on_renews_and_signs_out() -> Result<()> {
    let (_provider, company) = IdentityProvider::start(1, "token_ms = 10000")?;
    crate::security::console::in_browser(&company, "sign_on.mjs", &[])
}

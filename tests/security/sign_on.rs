//! Login, renewal, group changes, revocation and expiry against the certified OpenID provider `oidc-provider`.

use crate::harness::{Background, Company, WITHIN, Words, assert_has, text};
use aiex_tests::{CommandLine, installed, run_to_end, wait_for_exit, wait_until};
use anyhow::Result;
use serde_json::{Value, json};
use std::process::Command;
use std::time::{Duration, Instant};
use tempfile::TempDir;

struct IdentityProvider {
    process: Background,
    home: TempDir,
}

impl IdentityProvider {
    /// With a cluster that trusts it; `more` follows its settings in `[sign_on]`.
    fn start(nodes: usize, more: &str) -> Result<(Self, Company)> {
        let home = tempfile::tempdir()?;
        std::fs::write(home.path().join("secret"), "secret-of-the-test")?;
        let mut node = Command::new("node");
        node.arg("security/judges/identity/provider.mjs")
            .args([installed("identity")?, home.path().join("accounts")]);
        node.stderr(std::fs::File::create(home.path().join("log"))?);
        let provider = Self {
            process: Background::start(&mut node)?,
            home,
        };
        provider.set(&json!({"ana": account("ana", "elixir")}))?;
        let (issuer, folder) = (
            provider.process.line_with("http")?,
            provider.home.path().display(),
        );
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

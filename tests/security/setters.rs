//! What a lead or an administrator sets either takes effect, or they are told.

use crate::security::harness::{Company, Words, assert_has, items};
use anyhow::Result;
use serde_json::json;

#[test]
fn unknown_names_and_removed_rules_are_reported() -> Result<()> {
    let company = Company::start(1, "")?;
    let admin = &company.admin;
    company
        .person("deploy", "developer")?
        .ends(0, "explain code lib/shop.ex")?;
    assert!(
        !admin
            .ends(0, "create team platform --member deploy")?
            .contains("warning")
    );
    let by_route = admin.ends(0, "create budget requests 9 --per day --model offline")?;
    assert!(!by_route.contains("warning"), "{by_route}");
    let rule = |name: &str, more: &str| {
        format!("[[rule]]\nname = '{name}'\neffect = 'deny'\naction = 'read'\n{more}\n")
    };
    company.write(
        "p.toml",
        rule(
            "keys",
            "on = ['~/.aws']\nwho = ['team:platfrom']\nprojects = ['shopp']",
        ),
    )?;
    for (line, said) in [
        ("create team ops --member deplyo", r#"mean "deploy""#),
        (
            "create budget requests 9 --per day --team Platform",
            r#"mean "platform""#,
        ),
        ("create price a/b --input 1 --output 1", r#"target "a/b""#),
        ("set policy p.toml --dry-run", r#"mean "platform""#),
        ("set policy p.toml", r#"mean "shop""#),
        ("set policy p.toml", "~/.aws"),
    ] {
        assert_has(&admin.ends(0, line)?, said);
    }
    company.write("p.toml", "\u{feff}# nothing\r\n")?;
    assert_has(&admin.ends(2, "set policy p.toml")?, "--back-to 0");
    company.write("p.toml", rule("env", "on = ['.envrc']"))?;
    assert_eq!(
        admin.json("set policy p.toml")?["rules"],
        json!({"added": ["env"], "changed": [], "removed": ["keys"]})
    );
    assert_has(
        &admin.ends(
            1,
            "create hold a --session 01900000-0000-7000-8000-000000000001",
        )?,
        "not_found",
    );
    Ok(())
}

#[test]
fn one_persons_tokens_and_sessions_go_and_nobody_elses() -> Result<()> {
    let company = Company::start(1, "")?;
    let admin = company.person("root", "admin")?;
    let staying = company.person("staying", "developer")?;
    let leaving = [
        company.person("leaving", "developer")?,
        company.person("leaving", "developer")?,
    ];
    staying.ends(0, "explain code lib/shop.ex")?;
    let shared = staying.last_session()?;
    for person in &leaving {
        person.ends(0, "explain code lib/shop.ex")?;
    }
    admin.ends(
        0,
        &format!("create hold a --session {}", leaving[0].last_session()?),
    )?;
    staying.ends(
        0,
        &format!("share session --session {shared} --with leaving"),
    )?;
    staying.ends(1, "revoke tokens --user leaving")?;
    assert_eq!(
        items(&admin.json("revoke tokens --user leaving")?["revoked"]).len(),
        2
    );
    for person in &leaving {
        assert_has(&person.run(["list", "sessions"])?.stderr, "unauthenticated");
    }
    let erase = "erase sessions --user leaving --reason left --yes";
    assert_has(&admin.ends(1, erase)?, "legal hold \"a\"");
    admin.ends(0, "remove hold a")?;
    assert_eq!(items(&admin.json(erase)?["erased"]).len(), 1);
    assert_eq!(
        items(&company.admin.json("list sessions")?["sessions"]).len(),
        1
    );
    admin.ends(1, "revoke tokens --user root")?;
    assert_eq!(admin.json(erase)?["erased"], json!([]));
    assert_eq!(company.admin.last_session()?, shared);
    Ok(())
}

#[test]
fn erasure_finds_a_person_under_every_spelling_of_their_address() -> Result<()> {
    let company = Company::start(1, "")?;
    for user in ["Ana@Example.com", "ana@example.com", "bo@example.com"] {
        let person = company.person(user, "developer")?;
        person.ends(0, "explain code lib/shop.ex")?;
    }
    let misspelt = "erase sessions --user anna@example.com --reason asked --yes --json";
    let ran = company.admin.run(misspelt.split(' '))?;
    ran.expect(1)?;
    assert_eq!(
        ran.document()?,
        json!({"user": "anna@example.com", "erased": [], "unknown_user": true})
    );
    let erase = "erase sessions --user ANA@example.com --reason asked --yes";
    company.admin.ends(0, erase)?;
    let left = &company.admin.json("list sessions")?["sessions"];
    assert_eq!(left[0]["owner"], "bo@example.com");
    assert!(left[1].is_null(), "{left}");
    Ok(())
}

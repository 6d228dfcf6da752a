//! The whole table, cell by cell, and every call of the contract.

use super::*;
use crate::{SessionRead, SessionWrite};

/// One row per action: viewer, developer, lead, operator, auditor, admin. `o` own, `A` any.
const TABLE: &str = "
session.read      o o A - - -
session.write     - o o - - -
session.create    - o o - - -
session.list      o o A A A -
session.fork      - o A - - -
session.archive   - o o - - -
session.export    o o A - - -
session.import    - o o - - -
workspace.write   - o o - - -
workspace.read    o o o - - -
cluster.read      A A A A A A
cluster.operate   - - - A - -
cluster.backup    - - - A - -
model.list        A A A A A A
model.call        - o o - - -
token.create      - - - - - A
token.list        o o o o A A
token.revoke      o o o o o A
budget.set        - - A - - A
budget.read       o o A A A A
key.write         - - - - - A
key.list          - - - A A A
key.rotate        - - - A - A
template.read     A A A A A A
template.write    - - A - - A
profile.read      A A A A A A
master_key.write  - - - - - A
audit_key.write   - - - - - A
session.erase     - - - - - A
audit.read        o o o o A A
audit.export      - - - - A -
audit.hold        - - - - A A
policy.read       A A A A A A
policy.write      - - A - - A
console.open      o o o o o o
operations.read   - - - A A A
";

fn principal(roles: &[AccessRole]) -> Principal {
    Principal {
        teams: Vec::new(),
        user: "ann".into(),
        roles: roles.to_vec(),
        scopes: Vec::new(),
        token_id: "t".into(),
    }
}

fn letter(scope: Option<Scope>) -> char {
    match scope {
        None => '-',
        Some(Scope::Own) => 'o',
        Some(Scope::Any) => 'A',
    }
}

#[test]
fn every_cell_is_as_the_table_says() {
    let mut actual = String::from("\n");
    for action in Action::ALL {
        let row: Vec<String> = AccessRole::ALL
            .iter()
            .map(|role| letter(ceiling(&principal(&[*role]), *action).ok()).to_string())
            .collect();
        actual.push_str(&format!("{:<17} {}\n", action.name(), row.join(" ")));
    }
    assert_eq!(actual, TABLE);
}

#[test]
fn roles_add_up_and_none_grants_nothing() {
    for action in Action::ALL {
        assert!(ceiling(&principal(&[]), *action).is_err(), "{action}");
        for a in AccessRole::ALL {
            for b in AccessRole::ALL {
                let both = ceiling(&principal(&[a, b]), *action).ok();
                assert_eq!(
                    both,
                    reach_of(a, *action).max(reach_of(b, *action)),
                    "{a} {b} {action}"
                );
            }
        }
    }
}

#[test]
fn scopes_take_away_and_never_give() {
    let scoped = |role, scopes: &[&str]| Principal {
        scopes: scopes.iter().map(|&scope| scope.to_owned()).collect(),
        ..principal(&[role])
    };
    for (role, scopes, action, allowed) in [
        (
            AccessRole::Developer,
            &["model.call"][..],
            Action::ModelCall,
            true,
        ),
        (
            AccessRole::Developer,
            &["model.call"],
            Action::ModelList,
            false,
        ),
        (AccessRole::Developer, &["model"], Action::ModelList, true),
        (
            AccessRole::Developer,
            &["model"],
            Action::SessionRead,
            false,
        ),
        (
            AccessRole::Developer,
            &["model", "session"],
            Action::SessionRead,
            true,
        ),
        (AccessRole::Developer, &["model"], Action::ProfileRead, true),
        (AccessRole::Viewer, &["model"], Action::ModelCall, false),
        (AccessRole::Developer, &["mode"], Action::ModelCall, false),
    ] {
        let granted = ceiling(&scoped(role, scopes), action);
        assert_eq!(granted.is_ok(), allowed, "{role} {scopes:?} {action}");
    }
}

#[test]
fn own_reach_stops_at_the_owner() {
    let permit = authorize(&principal(&[AccessRole::Developer]), SessionRead).unwrap();
    assert!(permit.covers("ann").is_ok());
    assert!(permit.covers("bob").is_err());
    assert!(permit.covers("").is_err());
    let permit = authorize(&principal(&[AccessRole::Lead]), SessionRead).unwrap();
    assert!(permit.covers("bob").is_ok());
}

#[test]
fn a_refusal_names_the_roles_that_would_do() {
    let denied = authorize(&principal(&[AccessRole::Admin]), SessionWrite).unwrap_err();
    assert_eq!(
        denied.to_string(),
        "your roles (admin) do not allow session.write"
    );
    assert_eq!(denied.hint, "roles that allow it: developer, lead");
}

#[test]
fn every_call_of_the_contract_declares_its_action() {
    let folder = "../proto/proto/aiex/v1";
    let mut calls = 0;
    for entry in std::fs::read_dir(folder).unwrap() {
        let text = std::fs::read_to_string(entry.unwrap().path()).unwrap();
        let mut service = "";
        for line in text.lines().map(str::trim) {
            let mut words = line
                .split(|c: char| !c.is_alphanumeric())
                .filter(|w| !w.is_empty());
            match words.next() {
                Some("service") => service = words.next().unwrap(),
                // those calls come before there is a token
                Some("rpc") if service != "SignOn" => {
                    let path = format!("/aiex.v1.{service}/{}", words.next().unwrap());
                    assert!(Action::of_rpc(&path).is_some(), "{path} declares no action");
                    calls += 1;
                }
                _ => {}
            }
        }
    }
    assert!(
        calls >= 20,
        "only {calls} calls found: is the contract elsewhere now?"
    );
    assert_eq!(Action::of_rpc("/aiex.v1.Sessions/DropAll"), None);
    assert_eq!(Action::of_rpc("/other.v1.Sessions/Get"), None);
}

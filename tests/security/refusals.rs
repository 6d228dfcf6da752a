//! What a caller who is refused must not achieve or learn all the same.

use crate::security::harness::{Company, WITHIN, Words, assert_has, items, text};
use aiex_tests::wait_until;
use anyhow::{Context, Result};

#[test]
fn a_revoked_token_changes_nothing_through_a_node_that_has_not_heard_of_it() -> Result<()> {
    let mut company = Company::start(3, "")?;
    let token = company.token("olga", "operator")?;
    let through_n3 = |company: &Company| {
        let address = company.cluster.nodes[2].address.clone();
        company
            .admin
            .clone()
            .with_endpoint(Some(&address))
            .with_token(Some(&token))
    };
    through_n3(&company).ends(0, "set cluster --moves on")?;

    company.cluster.nodes[2].stop()?;
    let token_id = token.split('_').nth(1).context("a token has an id")?;
    company.admin.ends(0, &format!("revoke token {token_id}"))?;
    company.cluster.nodes[0].kill()?;
    company.cluster.nodes[1].kill()?;
    company.cluster.nodes[2].restart()?;

    // n3 believes its own copy of the token, and holds the change until it finds a leader.
    let olga = through_n3(&company);
    assert_has(&olga.run(["list", "nodes"])?.stdout, "n3");
    let drain = olga.spawn(["drain", "node", "n2"])?;
    company.cluster.nodes[0].restart()?;
    company.cluster.nodes[1].restart()?;
    assert!(!drain.wait_with_output()?.status.success());

    wait_until("n3 knows of the revocation", WITHIN, || {
        Ok(olga.run(["drain", "node", "n2"])?.code == Some(3))
    })?;
    let changes = company.records("--user olga --action cluster.operate")?;
    let succeeded = changes.iter().filter(|record| record["outcome"] == "ok");
    assert_eq!(succeeded.count(), 1, "{changes:#?}");
    Ok(())
}

#[test]
fn a_reader_who_is_refused_a_session_does_not_learn_its_project() -> Result<()> {
    let company = Company::start(1, "")?;
    let ana = company.person("ana", "developer")?;
    ana.ends(0, "explain code lib/shop.ex")?;
    let session = ana.last_session()?;
    let project = text(&ana.json("list sessions")?["sessions"][0]["project"])?;
    ana.ends(0, &format!("show session {session}"))?;

    let readers = [
        company.person("bo", "developer")?,
        company.person("root", "admin")?,
    ];
    let assert_nothing_is_learnt = || {
        for reader in &readers {
            for command in [
                "show session",
                "export session",
                "attach session",
                "create note hi --session",
            ] {
                let refused = reader.ends(3, &format!("{command} {session}"))?;
                assert!(!refused.contains(&project), "{refused}");
            }
            let listed = reader.json("list audit --limit 1000")?;
            let records = items(&listed["records"]).iter();
            let about_reads = Vec::from_iter(records.filter(|record| {
                record["session"] == session.as_str() || record["action"] == "policy.decision"
            }));
            assert!(
                about_reads
                    .iter()
                    .any(|record| record["outcome"] == "denied")
            );
            for record in about_reads {
                assert!(!record.to_string().contains(&project), "{record:#}");
            }
        }
        anyhow::Ok(())
    };

    // The session is somebody else's, and then its project is closed as well.
    assert_nothing_is_learnt()?;
    let rule = "rule = [{name = 'closed', effect = 'deny', action = 'project', on = ['shop']}]";
    company.write("policy.toml", rule)?;
    company.admin.ends(0, "set policy policy.toml")?;
    assert_nothing_is_learnt()?;

    let for_auditors = company.records("--user bo --action policy.decision")?;
    assert_eq!(for_auditors[0]["resource"], project.as_str());
    Ok(())
}

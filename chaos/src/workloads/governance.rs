//! Turns that are compacted and whose provider fails now and then, while an administrator sets policies and rotates keys.

use super::Shift;
use crate::history::Governance;
use aiex_client::Client;
use aiex_proto::v1::{GetPolicyRequest, GetSessionRequest, ListAuditRequest, SetPolicyRequest};
use aiex_scripted_provider::{Script, Step, When};
use aiex_tests::edits::{self, EDITS};
use aiex_tests::{CommandLine, wait_until};
use anyhow::Result;
use serde_json::{Value, json};
use std::path::Path;
use std::time::Duration;
use tokio::runtime::Runtime;

/// A turn's outputs do not fit this window.
pub(crate) const NODE_CONFIG: &str =
    "[[agent.route]]\nmodel = \"scripted\"\ncontext_window = 24000\ntools = \"all\"\n";
const CHANGE_EVERY: Duration = Duration::from_millis(700);
const ROTATED_WITHIN: Duration = Duration::from_secs(120);

/// Each step is found by the output before it, which a compaction keeps.
pub(crate) fn script(turns: usize) -> Result<Script> {
    let mut script = Script::of_steps([Step::text("Numbers were written.")]);
    for (turn, done) in (0..turns).flat_map(|turn| (0..=EDITS).map(move |done| (turn, done))) {
        let (file, next) = (edits::file(turn), done + 1);
        let when = match done {
            0 => When {
                last_user_contains: Some(format!("into {file}")),
                system_contains: Some("You are Aiex".to_owned()),
                assistant_messages: Some(0),
                ..When::default()
            },
            _ => When {
                last_tool_contains: Some(format!("after {turn}.{done}.")),
                ..When::default()
            },
        };
        let command = format!(
            "mkdir -p notes; echo '{}' >> {file}; seq -s ' ' {next}000 {next}999; echo after {turn}.{next}.",
            edits::line(next).trim()
        );
        let mut step = if done == EDITS {
            Step::text("Done.")
        } else {
            Step::tool("run_command", json!({"argv": ["sh", "-c", command]}))
        };
        if done % 3 == 1 {
            step = step.fault(serde_json::from_value(
                json!({"status": {"status": 429, "retry_after_ms": 100}}),
            )?);
        }
        script = script.with_rule(when, step);
    }
    Ok(script)
}

/// Gives what was acknowledged by the end of the shift.
pub(crate) async fn administer(client: &Client, shift: &Shift) -> Governance {
    let mut done = Governance::default();
    for number in (0..).take_while(|_| shift.goes_on()) {
        let source = format!(
            "[[rule]]\nname = \"r{number}\"\neffect = \"deny\"\naction = \"command\"\non = [\"forbidden\"]\n"
        );
        done.policies_set.extend(
            client
                .set_policy(SetPolicyRequest {
                    source: source.clone(),
                })
                .await
                .map(|it| (it.version, source)),
        );
        done.keys_begun.extend(
            client
                .rotate_cluster_key(Default::default())
                .await
                .map(|it| it.version),
        );
        tokio::time::sleep(CHANGE_EVERY).await;
    }
    done
}

/// Adds what the healed cluster has of it.
pub(crate) fn read_back(
    done: &mut Governance,
    runtime: &Runtime,
    client: &Client,
    sessions: &[String],
) -> Result<()> {
    let _judged_later = wait_until("the rotation ends", ROTATED_WITHIN, || {
        let keys = runtime
            .block_on(client.show_cluster_key(Default::default()))
            .unwrap_or_default();
        done.keys_left = keys.versions.iter().map(|it| it.version).collect();
        Ok(done.keys_left.len() == 1)
    });
    runtime.block_on(async {
        for (version, _) in &done.policies_set {
            done.policies_read.extend(
                client
                    .get_policy(GetPolicyRequest {
                        version: Some(*version),
                    })
                    .await
                    .map(|it| (it.version, it.source)),
            );
        }
        let records = client
            .list_audit(ListAuditRequest {
                action: "policy.write".to_owned(),
                limit: 1_000,
                ..Default::default()
            })
            .await?
            .entries;
        for record in records {
            let record: Value = serde_json::from_slice(record.body.as_deref().unwrap_or(b"null"))?;
            let version = record["resource"]
                .as_str()
                .and_then(|it| it.strip_prefix("version ")?.parse::<u32>().ok());
            done.policies_audited
                .extend(version.filter(|_| record["outcome"] == "ok"));
        }
        for session in sessions {
            for event in client
                .get(GetSessionRequest {
                    session_id: session.clone(),
                    include_events: true,
                    ..Default::default()
                })
                .await?
                .events
            {
                let payload = aiex_client::payload_of(&event);
                done.compactions += usize::from(event.r#type == "conversation_compacted");
                if let ("call_planned" | "approval_decided" | "tool_call_finished", Some(call)) =
                    (&*event.r#type, payload["call_id"].as_str())
                {
                    let plan = payload["digest"]
                        .as_str()
                        .or(payload["plan"].as_str())
                        .unwrap_or_default();
                    done.calls
                        .entry(format!("{session}/{call}"))
                        .or_default()
                        .push((event.r#type.clone(), plan.to_owned()));
                }
            }
        }
        Ok(())
    })
}

/// As an auditor does it; `None` when the log verifies.
pub(crate) fn audit_failure(terminal: CommandLine, project: &Path) -> Result<Option<String>> {
    std::fs::write(
        project.join("audit.keys"),
        terminal.run(["show", "audit", "--keys"])?.expect(0)?,
    )?;
    let token = terminal
        .run(["create", "token", "--role", "auditor", "--json"])?
        .document()?;
    let terminal = terminal.with_token(token["token"].as_str());
    terminal.run(["export", "audit", "log"])?.expect(0)?;
    let verified = terminal.run(["verify", "audit", "log", "--keys", "audit.keys"])?;
    Ok((verified.code != Some(0)).then(|| verified.transcript()))
}

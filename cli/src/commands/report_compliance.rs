//! `aiex report compliance DIRECTORY`: complete populations as CSV and JSON, beside the export that proves them.

mod report_file;

use super::export_audit::{export, new_directory, write};
use crate::environment::now_unix_ms;
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use crate::present::table::table;
use aiex_audit::{AuditRecord, RecordId};
use aiex_proto::v1::{ListKeysRequest, ListTokensRequest, Permission, ShowClusterKeyRequest};
use aiex_tools::sandbox::Tier;
use report_file::ReportFile;
use serde_json::{Value, json};
use std::path::Path;

const DAY_MS: i64 = 86_400_000;
const RECORD_COLUMNS: [&str; 10] = [
    "record", "time", "user", "action", "outcome", "resource", "session", "token_id", "address",
    "details",
];
const FILE_COLUMNS: [&str; 10] = [
    "record",
    "time",
    "user",
    "session",
    "operation",
    "path",
    "decision",
    "reason",
    "before",
    "after",
];

type Belongs = fn(&AuditRecord) -> bool;

/// Each has every record that fits.
const POPULATIONS: [(&str, Belongs); 9] = [
    ("access-changes", |it| {
        is(it, "token. sign_on. event.session_shared") && !is(it, "token.list")
            || it.details.contains_key("team")
    }),
    ("content-reads", |it| {
        is(
            it,
            "session.read session.write session.list session.export session.fork workspace.read audit.read audit.export",
        )
    }),
    ("providers", |it| is(it, "model.send model.outcome")),
    ("key-changes", |it| {
        is(
            it,
            "key.write key.rotate master_key. audit_key. cluster_secret.",
        )
    }),
    ("policy-changes", |it| {
        is(it, "policy.write template.write budget.set")
    }),
    ("denials", |it| {
        ["denied", "unauthenticated"].contains(&&*it.outcome)
            || files(it).any(|file| file["decision"] == "denied")
    }),
    ("opt-outs", |it| {
        it.details.get("sandbox").is_some_and(|tier| {
            [Tier::Unsandboxed, Tier::Container]
                .iter()
                .any(|it| tier == it.name())
        }) || it
            .details
            .get("unredacted_providers")
            .is_some_and(|names| *names != json!([]))
    }),
    ("operations", |it| {
        is(
            it,
            "cluster.backup cluster.restored cluster.quorum_restore cluster.operate node.",
        )
    }),
    ("erasures", |it| {
        is(it, "session.erase audit.expired audit.hold")
    }),
];

pub(super) fn run(
    invocation: &Invocation,
    directory: &Path,
    since_ms: Option<u64>,
) -> Result<Exit, Error> {
    let since = since_ms.map_or(0, |ms| now_unix_ms().saturating_sub_unsigned(ms));
    let manifest = new_directory(&invocation.environment.cwd.join(directory), |root| {
        report(invocation, root, since)
    })?;
    invocation.output.either(&manifest, |theme| {
        let reports = manifest["reports"].as_object().into_iter().flatten();
        table(
            ["REPORT", "ROWS"],
            &reports
                .map(|(name, rows)| [name.clone(), rows.to_string()])
                .collect::<Vec<_>>(),
            "",
            theme,
        )
    })?;
    invocation.output.note(&format!(
        "each report is in {0} as CSV and JSON; the audit export that proves them is {0}/audit",
        directory.display()
    ));
    Ok(Exit::Done)
}

fn report(invocation: &Invocation, root: &Path, since_unix_ms: i64) -> Result<Value, Error> {
    let reports = POPULATIONS
        .iter()
        .map(|(name, _)| ReportFile::create(root, name, &RECORD_COLUMNS));
    let (mut reports, mut accesses) = (
        reports.collect::<Result<Vec<_>, _>>()?,
        ReportFile::create(root, "files", &FILE_COLUMNS)?,
    );
    let mut add = |id: RecordId, body: &[u8]| -> Result<(), Error> {
        let record = AuditRecord::decode(body)?;
        if record.at_unix_ms < since_unix_ms {
            return Ok(());
        }
        let (place, fields) = (
            json!({"record": id.to_string(), "time": iso(record.at_unix_ms)}),
            json!(record),
        );
        for (report, _) in reports
            .iter_mut()
            .zip(POPULATIONS)
            .filter(|(_, (_, belongs))| belongs(&record))
        {
            report.add(&[&place, &fields])?;
        }
        if let Some(count) = record
            .details
            .get("files_left_out")
            .filter(|count| **count != 0)
        {
            let rest = json!({"operation": "left out", "reason": format!("{count} more files are listed in the session's event log")});
            accesses.add(&[&place, &fields, &rest])?;
        }
        files(&record).try_for_each(|file| accesses.add(&[&place, &fields, file]))
    };
    let mut added = Ok(());
    let (shown, verified) = export(invocation, &root.join("audit"), |record| {
        if let (Ok(()), Some(body)) = (&added, record.body) {
            added = add(record.id, body);
        }
    })?;
    added?;
    reports.extend([
        accesses,
        access_matrix(invocation, root, &shown.permissions)?,
        keys(invocation, root)?,
    ]);
    let rows: Value = reports
        .into_iter()
        .map(ReportFile::finish)
        .collect::<Result<_, _>>()?;
    let manifest = json!({
        "format": 1, "made": iso(now_unix_ms()), "since": iso(since_unix_ms), "reports": rows,
        "records": verified.records, "destroyed": verified.destroyed, "checkpoints": shown.checkpoints,
    });
    write(
        &root.join("manifest.json"),
        format!("{manifest:#}\n").as_bytes(),
    )
    .map(|()| manifest)
}

/// Who may do what now, by each token that is valid or may be renewed.
fn access_matrix(
    invocation: &Invocation,
    root: &Path,
    permissions: &[Permission],
) -> Result<ReportFile, Error> {
    let mut report = ReportFile::create(
        root,
        "access-matrix",
        &["user", "token_id", "expires", "role", "action", "reach"],
    )?;
    for token in invocation
        .call(async |client| Ok(client.list_tokens(ListTokensRequest {}).await?))?
        .tokens
    {
        let ends = token.expires_unix_ms.max(token.renewable_until_unix_ms);
        if token.revoked || (1..now_unix_ms()).contains(&ends) {
            continue;
        }
        let is_meant = |action: &str| {
            token.scopes.is_empty()
                || token
                    .scopes
                    .iter()
                    .any(|scope| action == scope || action.split('.').next() == Some(scope))
        };
        let who = json!({"user": token.user, "token_id": token.token_id, "expires": iso(ends)});
        for may in permissions
            .iter()
            .filter(|may| token.roles.contains(&may.role) && is_meant(&may.action))
        {
            report.add(&[
                &who,
                &json!({"role": may.role, "action": may.action, "reach": may.reach}),
            ])?;
        }
    }
    Ok(report)
}

fn keys(invocation: &Invocation, root: &Path) -> Result<ReportFile, Error> {
    let (cluster, providers) = invocation.call(async |client| {
        Ok((
            client.show_cluster_key(ShowClusterKeyRequest {}).await?,
            client.list_keys(ListKeysRequest {}).await?,
        ))
    })?;
    let others = [("data", cluster.data_key), ("audit", cluster.audit_key)];
    let others = others.into_iter().filter_map(|(kind, key)| {
        key.map(|key| (kind, format!("version {}", key.version), key.since_unix_ms))
    });
    let cluster = cluster
        .versions
        .into_iter()
        .map(|key| ("cluster", key.id, key.created_unix_ms));
    let mut report = ReportFile::create(root, "keys", &["kind", "name", "since", "age_days"])?;
    for (kind, name, since) in cluster.chain(others).chain(
        providers
            .keys
            .into_iter()
            .map(|key| ("provider", key.name, key.set_unix_ms)),
    ) {
        let age_days = (since > 0).then(|| (now_unix_ms() - since) / DAY_MS);
        report.add(&[
            &json!({"kind": kind, "name": name, "since": iso(since), "age_days": age_days}),
        ])?;
    }
    Ok(report)
}

/// True when the action begins with one of these words.
fn is(record: &AuditRecord, beginnings: &str) -> bool {
    beginnings
        .split(' ')
        .any(|beginning| record.action.starts_with(beginning))
}

fn files(record: &AuditRecord) -> impl Iterator<Item = &Value> {
    record
        .details
        .get("files")
        .and_then(Value::as_array)
        .into_iter()
        .flatten()
}

fn iso(unix_ms: i64) -> Option<String> {
    Some(
        jiff::Timestamp::from_millisecond(unix_ms)
            .ok()
            .filter(|_| unix_ms > 0)?
            .to_string(),
    )
}

//! `aiex set policy` and `aiex show policy`.

use super::{saved_file, unknown_names};
use crate::args::SetPolicy;
use crate::environment::{now_unix_ms, time_zone};
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use crate::output::printable;
use crate::present::table::{table, time};
use aiex_policy::{RuleChanges, TeamPolicy};
use aiex_proto::v1::{GetPolicyRequest, PolicyInfo, SetPolicyRequest, TryPolicyRequest};
use serde_json::{Value, json};

/// More than the cluster takes; it says how much that is.
const SOURCE_BYTES_MAX: u64 = 1 << 20;

pub(super) fn set(invocation: &Invocation, args: &SetPolicy) -> Result<Exit, Error> {
    let source = match &args.file {
        Some(file) => saved_file::text(&invocation.environment.cwd.join(file), SOURCE_BYTES_MAX)?,
        None => get(invocation, args.back_to)?.source,
    };
    // The cluster says what is wrong with a policy that cannot be read here; it may also be newer than this program.
    let wanted = TeamPolicy::read(&source).ok();
    let current = TeamPolicy::read(&get(invocation, None)?.source).ok();
    if let Some(file) = &args.file
        && !args.dry_run
        && wanted.as_ref().is_some_and(TeamPolicy::is_empty)
        && !current.as_ref().is_some_and(TeamPolicy::is_empty)
    {
        return Err(Error::usage(
            format!(
                "{} has no rules; the policy was not changed",
                file.display()
            ),
            "to remove all rules: aiex set policy --back-to 0",
        ));
    }
    let changes = wanted
        .as_ref()
        .zip(current)
        .map(|(wanted, current)| wanted.changes_from(&current));
    if args.dry_run {
        let since_unix_ms = now_unix_ms().saturating_sub_unsigned(args.since);
        dry_run(
            invocation,
            TryPolicyRequest {
                source,
                since_unix_ms,
            },
        )?;
    } else {
        let set = invocation
            .call(async |client| Ok(client.set_policy(SetPolicyRequest { source }).await?))?;
        let mut document = document(&set);
        document["rules"] = json!(changes);
        invocation.output.either(&document, |_| {
            format!("version {} of the policy is active", set.version)
        })?;
    }
    if let Some(changes) = changes {
        invocation.output.note(&printable(&described(&changes)));
    }
    if let Some(wanted) = wanted {
        for doubt in wanted.doubts() {
            invocation.output.warn(&printable(&doubt));
        }
        unknown_names::warn(invocation, Vec::from_iter(wanted.names()));
    }
    Ok(Exit::Done)
}

fn described(changes: &RuleChanges) -> String {
    let kinds = [
        ("new", &changes.added),
        ("changed", &changes.changed),
        ("removed", &changes.removed),
    ];
    let lines = kinds
        .iter()
        .filter(|(_, names)| !names.is_empty())
        .map(|(kind, names)| format!("{kind} rules: {}", names.join(", ")));
    lines
        .reduce(|all, line| format!("{all}\n{line}"))
        .unwrap_or_else(|| "the rules are the same as before".to_owned())
}

pub(super) fn show(invocation: &Invocation, version: Option<u32>) -> Result<Exit, Error> {
    let policy = get(invocation, version)?;
    invocation.output.note(&printable(&match policy.version {
        0 if !policy.node_rules.is_empty() => {
            "no policy is set, and commands have no network".to_owned()
        }
        0 => "no rules: only roles control access, and commands have no network".to_owned(),
        version => format!(
            "version {version}, set by {} at {}",
            policy.set_by,
            time(policy.set_unix_ms, &time_zone())
        ),
    }));
    invocation.output.either(&document(&policy), |_| {
        printable(policy.source.trim_end()).into_owned()
    })?;
    // apart from the source, which people save, change and set again
    if !policy.node_rules.is_empty() {
        invocation.output.note(&printable(&format!(
            "these rules also apply, from [[agent.approval]] in the node's settings:\n{}",
            policy.node_rules.trim_end()
        )));
    }
    Ok(Exit::Done)
}

fn dry_run(invocation: &Invocation, request: TryPolicyRequest) -> Result<Exit, Error> {
    let tried = invocation.call(async |client| Ok(client.try_policy(request).await?))?;
    let changes = tried.changes.iter().map(|it| {
        json!({
            "user": it.user, "request": it.request, "before": it.before, "after": it.after,
            "explanation": it.explanation, "count": it.count,
        })
    });
    let document = json!({
        "requests": tried.requests, "changed": tried.changed, "partial": tried.partial,
        "restricted": tried.restricted, "changes": changes.collect::<Vec<_>>(),
    });
    invocation.output.either(&document, |theme| {
        let rows: Vec<_> = tried
            .changes
            .into_iter()
            .map(|it| {
                [
                    it.count.to_string(),
                    it.user,
                    it.request,
                    it.before,
                    it.after,
                    it.explanation,
                ]
            })
            .collect();
        let changes = table(
            ["TIMES", "USER", "REQUEST", "WAS", "WOULD BE", "WHY"],
            &rows,
            "the policy is valid",
            theme,
        );
        format!(
            "{}\n{} of {} recorded decisions would change; nothing was set",
            changes.trim_end(),
            tried.changed,
            tried.requests
        )
    })?;
    if tried.restricted > 0 {
        invocation.output.note(&format!("{} other tool calls would be subject to the file rules. Those rules also apply to searches and commands, which this dry run does not simulate, and need this version of aiex and bubblewrap", tried.restricted));
    }
    if tried.partial {
        invocation
            .output
            .warn("the search timed out, so the oldest decisions are missing; shorten --since");
    }
    Ok(Exit::Done)
}

fn get(invocation: &Invocation, version: Option<u32>) -> Result<PolicyInfo, Error> {
    invocation.call(async |client| Ok(client.get_policy(GetPolicyRequest { version }).await?))
}

fn document(policy: &PolicyInfo) -> Value {
    let mut document = json!({
        "version": policy.version, "source": policy.source, "set_by": policy.set_by, "set_unix_ms": policy.set_unix_ms,
    });
    if !policy.node_rules.is_empty() {
        document["node_rules"] = policy.node_rules.as_str().into();
    }
    document
}

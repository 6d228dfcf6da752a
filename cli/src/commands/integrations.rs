//! `aiex create integration` and `remove integration`, and what `doctor` says of them.

use crate::args::{CreateIntegration, GuestAgent, RemoveIntegration};
use crate::error::Error;
use crate::exit_code::Exit;
use crate::integration::entries::{SettingsEntry, entries};
use crate::integration::registry::{AgentRegistry, in_main_checkout};
use crate::integration::settings_file::SettingsChange;
use crate::invocation::{Invocation, Workplace};
use crate::output::printable;
use crate::present::verification_line::ladder;
use crate::single_calls::{checkup, with_offers};
use aiex_contract::{ErrorCode, Verdict, VerdictOutcome};
use aiex_executor::tool_host::ToolHost;
use aiex_tools::{BaseTree, VerdictPurpose, VerdictRequest};
use serde_json::json;
use std::collections::BTreeSet;
use std::path::PathBuf;

pub(super) fn create(invocation: &Invocation, args: &CreateIntegration) -> Result<Exit, Error> {
    let output = &invocation.output;
    let workplace = invocation.workplace()?;
    let root = &workplace.project.root;
    if !workplace.project.has_mix() && !root.join(crate::config::PROJECT_FILE).is_file() {
        return Err(Error::refused(
            ErrorCode::NotFound,
            "there is no mix.exs here",
            "change to a Mix project",
        ));
    }
    if let Some(reason) = workplace.limits().refusal(aiex_tool_calls::Verify::NAME) {
        return Err(Error::refused(
            ErrorCode::PermissionDenied,
            reason,
            "change .aiex.toml",
        ));
    }
    if args.dry_run {
        let shown = preview(&wanted(invocation, &workplace, args.agent)?);
        return output
            .either(&json!({"entries": shown}), |_| shown.clone())
            .map(|()| Exit::Done);
    }
    let mut written = write_entries(invocation, &workplace, args)?;
    AgentRegistry::open(&invocation.environment, args.agent)?.change_projects(|projects| {
        projects.insert(in_main_checkout(root));
    })?;
    let verdict = record_map(invocation, &workplace)?;
    // Codex has to pass on the variables that were granted meanwhile
    written.extend(write_entries(invocation, &workplace, args)?);
    let name = args.agent.name();
    let (exit, state) = match verdict.outcome() {
        VerdictOutcome::Passed => (Exit::Done, String::new()),
        VerdictOutcome::Failed => (
            Exit::Done,
            "What fails already does not count against the agent.\n".to_owned(),
        ),
        VerdictOutcome::NothingToCheck => (
            Exit::NotChecked,
            "Nothing was compiled or tested; see: aiex doctor\n".to_owned(),
        ),
        VerdictOutcome::Unchecked(obstacle) => (
            Exit::NotChecked,
            format!(
                "    {}\nUntil then, nothing is checked.\n",
                printable(&obstacle.remedy)
            ),
        ),
    };
    output.either(
        &json!({"agent": name, "project": root, "written": written, "verdict": verdict}),
        |theme| {
            format!(
                "{}\n{state}{}\nTo undo this: aiex remove integration {name}",
                ladder(&verdict, theme),
                next_step(args.agent)
            )
        },
    )?;
    Ok(exit)
}

const fn next_step(agent: GuestAgent) -> &'static str {
    match agent {
        GuestAgent::Claude => {
            "In new sessions in this project and its worktrees, Claude Code is sent back when its changes fail."
        }
        GuestAgent::Codex => {
            "Codex runs only hooks that you have trusted: start it, type /hooks, and trust both of Aiex.\nIn later sessions in this project and its worktrees, it is sent back when its changes fail."
        }
        GuestAgent::Opencode => {
            "From its next start, opencode has the tools verify and evaluate in this project.\nIt has no hook that holds a turn, so nothing is checked unless the model calls verify."
        }
    }
}

fn wanted(
    invocation: &Invocation,
    workplace: &Workplace,
    agent: GuestAgent,
) -> Result<Vec<(PathBuf, SettingsEntry)>, Error> {
    entries(
        &invocation.environment,
        agent,
        &invocation
            .tools_place(workplace, &invocation.settings(None)?)
            .grants,
    )
}

/// Only our entries: the rest of those files may hold keys.
fn preview(entries: &[(PathBuf, SettingsEntry)]) -> String {
    let files = entries.iter().map(|(path, entry)| {
        format!(
            "{} gets:\n  {}",
            path.display(),
            entry
                .added_to("")
                .unwrap_or_default()
                .trim()
                .replace('\n', "\n  ")
        )
    });
    printable(&Vec::from_iter(files).join("\n")).into_owned()
}

fn write_entries(
    invocation: &Invocation,
    workplace: &Workplace,
    args: &CreateIntegration,
) -> Result<BTreeSet<PathBuf>, Error> {
    let mut missing = wanted(invocation, workplace, args.agent)?;
    let planned = SettingsChange::plan(&missing, SettingsEntry::added_to)?;
    missing.retain(|(path, _)| planned.iter().any(|change| change.path == *path));
    if missing.is_empty() {
        return Ok(BTreeSet::new());
    }
    let shown = preview(&missing);
    let answer = if args.yes {
        None
    } else {
        invocation.block_on(crate::approval::confirmed(
            invocation,
            "integration",
            &shown,
        ))?
    };
    if answer.is_none() {
        invocation.output.note(&shown);
    }
    if !answer.unwrap_or(args.yes) {
        return Err(Error::refused(
            ErrorCode::PermissionDenied,
            "these entries were not written",
            "answer yes in a terminal, or add --yes",
        ));
    }
    // read again, as a running agent may have saved them during the question
    write(SettingsChange::plan(&missing, SettingsEntry::added_to)?)
}

fn write(changes: Vec<SettingsChange>) -> Result<BTreeSet<PathBuf>, Error> {
    changes
        .into_iter()
        .map(|change| change.write().map(|()| change.path))
        .collect()
}

fn record_map(invocation: &Invocation, workplace: &Workplace) -> Result<Verdict, Error> {
    invocation
        .output
        .note("recording which code each test uses; tests without a record run once");
    let starting = ToolHost::start(invocation.tools_place(workplace, &invocation.settings(None)?))?;
    crate::runtime::to_end(async {
        let mut host = starting.ready().await?;
        let paths =
            aiex_tools::suite_projects(host.executor.file_hashes().keys().map(String::as_str));
        let recording = async {
            // it asks for the grants before the compile; the verdict names whatever is still missing
            checkup(&mut host, invocation).await?;
            let answered = host.verify(VerdictRequest {
                paths,
                ..VerdictRequest::new(VerdictPurpose::Request, BaseTree::default())
            })?;
            with_offers(&mut host, invocation, answered).await
        };
        let verdict = invocation.interrupt.or(recording).await;
        host.cancel();
        invocation.output.rest();
        verdict?
            .map_err(|error| Error::refused(ErrorCode::Internal, error.to_string(), error.hint()))
    })
}

pub(super) fn remove(invocation: &Invocation, args: &RemoveIntegration) -> Result<Exit, Error> {
    let environment = &invocation.environment;
    let registry = AgentRegistry::open(environment, args.agent)?;
    let own = in_main_checkout(&crate::project::Project::find(environment)?.root);
    let mut others = registry.projects();
    others.retain(|root| !args.all && *root != own && root.exists());
    let unused = if others.is_empty() {
        entries(environment, args.agent, &[])?
    } else {
        Vec::new()
    };
    let written = write(SettingsChange::plan(&unused, SettingsEntry::removed_from)?)?;
    registry.change_projects(|projects| projects.retain(|root| others.contains(root)))?;
    let name = args.agent.name();
    let listed = |paths: &BTreeSet<PathBuf>| {
        printable(&String::from_iter(
            paths.iter().map(|path| format!("\n  {}", path.display())),
        ))
        .into_owned()
    };
    invocation.output.either(&json!({"agent": name, "written": written, "projects": others}), |_| {
        if !others.is_empty() {
            format!("the entries in the settings of {name} stay, only for these projects (--all removes them):{}", listed(&others))
        } else if written.is_empty() {
            format!("the settings of {name} have no entries of Aiex")
        } else {
            format!("removed the entries of Aiex from:{}", listed(&written))
        }
    })?;
    Ok(Exit::Done)
}

/// `None` for an agent that was not set up for this project.
pub(super) fn state(
    invocation: &Invocation,
    workplace: &Workplace,
    agent: GuestAgent,
) -> Result<Option<String>, Error> {
    let registry = AgentRegistry::open(&invocation.environment, agent)?;
    if !registry
        .projects()
        .contains(&in_main_checkout(&workplace.project.root))
    {
        return Ok(None);
    }
    let name = agent.name();
    if let Some(change) = SettingsChange::plan(
        &wanted(invocation, workplace, agent)?,
        SettingsEntry::added_to,
    )?
    .first()
    {
        return Err(Error::usage(
            format!(
                "{name}: Aiex's entry in {} is missing or outdated",
                change.path.display()
            ),
            format!("run: aiex create integration {name}"),
        ));
    }
    let not_run = |hint| {
        Err(Error::usage(
            format!("{name}: the entries are in its settings, but it has not run the hook yet"),
            hint,
        ))
    };
    match (agent, registry.sessions_since(0).next()) {
        (GuestAgent::Claude, None) => {
            not_run("start a new session; disableAllHooks must not be set")
        }
        (GuestAgent::Codex, None) => not_run("trust it with /hooks, then start a new session"),
        (GuestAgent::Claude | GuestAgent::Codex, Some(_)) => Ok(Some(format!(
            "{name}: the hooks and the MCP server are in its settings"
        ))),
        (GuestAgent::Opencode, _) => Ok(Some(format!("{name}: the MCP server is in its settings"))),
    }
}

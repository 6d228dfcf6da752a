//! Other agents' set-up at the start of a turn: asks once about each hook and server, and says once what is used.

use crate::approval::{GRANT_QUESTION, confirmed};
use crate::error::Error;
use crate::invocation::{Invocation, Workplace};
use crate::present::plan::one_line;
use crate::rulings::{self, Door};
use aiex_contract::ErrorCode;
use aiex_executor::grants::ProjectGrants;
use aiex_executor::mcp_servers::{self, McpTransport, ServerLinks};
use aiex_tools::Grant;
use std::collections::BTreeMap;

const SHOWN_FILE: &str = "inventory.json";
/// By the hash of a server's name and description, so that a changed one is asked about again.
const ANSWERS_FILE: &str = "mcp-answers.json";

type ServerAnswers = BTreeMap<String, bool>;

/// What is used, and what is not, with a hint.
pub(crate) fn inventory(workplace: &Workplace) -> (Vec<String>, Vec<(String, String)>) {
    let (setup, state) = (&workplace.setup, &workplace.state);
    let (mut used, mut unused) = (setup.used.clone(), setup.unused.clone());
    let (granted, pinned) = (ProjectGrants::read(state).granted, mcp_servers::list(state));
    for (source, hook) in &setup.hooks {
        let what = format!("{source}: the {:?} hook `{:.60}`", hook.event, hook.script);
        if granted.contains(&Grant::Hook(hook.script.clone())) {
            used.push(what);
        } else {
            unused.push((
                what,
                format!(
                    "to use it: aiex create grant hook '{}'",
                    hook.script.replace('\'', r"'\''")
                ),
            ));
        }
    }
    for (name, transport) in &setup.servers {
        let what = format!(".mcp.json: the server {name}");
        match pinned.iter().find(|it| it.name == *name) {
            Some(known) if known.transport.extends(transport) => used.push(what),
            Some(_) => unused.push((
                what,
                "another server has this name; see: aiex list servers".to_owned(),
            )),
            None if answer_about(workplace, name, transport) == Some(true) => unused.push((what, format!("it is approved, but has not answered; each turn tries again, until: aiex remove server {name}"))),
None => unused.push((what, format!("to use it: aiex create server {name}"))),
        }
    }
    (used, unused)
}

/// Without `may_ask`, what has no answer yet stays unused.
pub(crate) fn adopt(
    invocation: &Invocation,
    workplace: &Workplace,
    may_ask: bool,
) -> Result<(), Error> {
    let (setup, state, output) = (&workplace.setup, &workplace.state, &invocation.output);
    workplace.check_deny_lists()?;
    if may_ask {
        ask_about_hooks(invocation, workplace)?;
    }
    let pinned = mcp_servers::list(state);
    for (name, transport) in setup.servers.iter().filter(|(name, it)| {
        !pinned
            .iter()
            .any(|known| known.name == **name && known.transport.extends(it))
    }) {
        let mut answer = answer_about(workplace, name, transport);
        // the person may have replaced it since
        answer = answer.map(|it| it && pinned.iter().all(|known| known.name != *name));
        if answer.is_none() && may_ask {
            answer = invocation.block_on(ask_about_server(invocation, name, transport))?;
            answer
                .map(|it| remember(workplace, name, transport, it))
                .transpose()?;
        }
        if answer == Some(true) {
            add_server(invocation, workplace, &invocation.links, name, transport)?;
        }
    }
    for (name, transport) in invocation.links.awaited_of_editor(&pinned) {
        add_server(invocation, workplace, &invocation.links, &name, &transport)?;
    }
    setup
        .warnings
        .iter()
        .chain(&invocation.links.missing())
        .for_each(|it| output.warn(&aiex_display::visible(it)));
    let (used, unused) = inventory(workplace);
    // the turn itself lists rule files
    let used = used
        .iter()
        .filter(|it| it.contains(": "))
        .map(|it| format!("used: {it}"));
    let lines = Vec::from_iter(
        used.chain(
            unused
                .iter()
                .map(|(what, hint)| format!("not used: {what}; {hint}")),
        )
        .map(|it| one_line(&it)),
    );
    let shown: Vec<String> = state.read(SHOWN_FILE).unwrap_or_default();
    if shown != lines {
        shown
            .iter()
            .filter(|it| it.starts_with("used: ") && !lines.contains(it))
            .for_each(|it| output.warn(&format!("no longer {it}")));
        lines
            .iter()
            .filter(|it| !shown.contains(it))
            .for_each(|it| output.note(it));
        state.write(SHOWN_FILE, &lines)?;
    }
    Ok(())
}

/// Pins it in the background, or warns that the policy forbids it.
pub(crate) fn add_server(
    invocation: &Invocation,
    workplace: &Workplace,
    links: &ServerLinks,
    name: &str,
    transport: &McpTransport,
) -> Result<(), Error> {
    match check_server(invocation, workplace, name, transport) {
        Ok(()) => links.add_in_background(
            &invocation.tools_place(workplace, &invocation.settings(None)?),
            name.to_owned(),
            transport.clone(),
        ),
        Err(error) => invocation.output.warn(&one_line(&error.to_string())),
    }
    Ok(())
}

/// Asks the policy before a server is started with hosts or variables.
pub(crate) fn check_server(
    invocation: &Invocation,
    workplace: &Workplace,
    name: &str,
    transport: &McpTransport,
) -> Result<(), Error> {
    let variables = &invocation.environment.variables;
    if transport.grants(variables).is_empty() {
        return Ok(());
    }
    let rules =
        rulings::permission(invocation, workplace, Door::Server, Default::default())?.restrictions;
    transport
        .refusal(variables, &rules)
        .map_or(Ok(()), |reason| {
            Err(Error::refused(
                ErrorCode::PermissionDenied,
                format!("the MCP server {name} is not started: {reason}"),
                "see: aiex show policy",
            ))
        })
}

pub(crate) async fn ask_about_server(
    invocation: &Invocation,
    name: &str,
    transport: &McpTransport,
) -> Result<Option<bool>, Error> {
    let lines = listed(transport.consequences());
    let variables = if lines.contains("${") {
        "\n  Each ${NAME} is replaced by that variable of your shell."
    } else {
        ""
    };
    confirmed(
        invocation,
        GRANT_QUESTION,
        &format!(
            "  .mcp.json names the MCP server {name}. It would be allowed to:{lines}{variables}"
        ),
    )
    .await
}

/// A server that was removed does not come back by itself.
pub(crate) fn decline_server(workplace: &Workplace, name: &str) -> Result<(), Error> {
    workplace
        .setup
        .servers
        .get(name)
        .map_or(Ok(()), |it| remember(workplace, name, it, false))
}

fn ask_about_hooks(invocation: &Invocation, workplace: &Workplace) -> Result<(), Error> {
    let known = ProjectGrants::read(&workplace.state);
    let hooks = workplace.setup.hooks.iter().map(|(source, hook)| {
        (
            Grant::Hook(hook.script.clone()),
            format!(
                "{:?} {} ({source}): {}",
                hook.event, hook.matcher, hook.script
            ),
        )
    });
    let (grants, lines): (Vec<_>, Vec<_>) = hooks
        .filter(|(it, _)| !known.granted.contains(it) && !known.declined.contains(it))
        .unzip();
    let preview = format!(
        "  These hooks would run in the sandbox, and may change the project after an edit:{}\n  The answer is saved for this project; see: aiex list grants",
        listed(lines)
    );
    if !grants.is_empty()
        && let Some(answer) =
            invocation.block_on(confirmed(invocation, GRANT_QUESTION, &preview))?
    {
        ProjectGrants::decide(&workplace.state, &grants, answer)?;
    }
    Ok(())
}

pub(crate) fn answer_about(
    workplace: &Workplace,
    name: &str,
    transport: &McpTransport,
) -> Option<bool> {
    workplace
        .state
        .read::<ServerAnswers>(ANSWERS_FILE)?
        .remove(&server_key(name, transport))
}

fn listed(lines: Vec<String>) -> String {
    lines
        .iter()
        .map(|it| format!("\n    - {}", one_line(it)))
        .collect()
}

fn remember(
    workplace: &Workplace,
    name: &str,
    transport: &McpTransport,
    answer: bool,
) -> Result<(), Error> {
    workplace
        .state
        .update(ANSWERS_FILE, |known: &mut ServerAnswers| {
            Ok(known.insert(server_key(name, transport), answer))
        })?;
    Ok(())
}

fn server_key(name: &str, transport: &McpTransport) -> String {
    aiex_tool_calls::content_hash(&serde_json::json!([name, transport]).to_string())
}

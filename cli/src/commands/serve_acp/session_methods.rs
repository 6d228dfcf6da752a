//! What an editor asks about sessions: new, load, resume, list, delete, and the verb that a prompt stands for.

use super::AcpVersion;
use super::json_rpc::text;
use super::session_options::{EditorSession, EditorSessions};
use crate::args::{Ask, Command, TurnOptions};
use crate::chat::slash_commands::{self, SlashCommand, model_of};
use crate::custom_commands::CustomCommands;
use crate::error::Error;
use crate::invocation::default_session;
use crate::invocation::{Invocation, Workplace};
use crate::project::Project;
use crate::session_calls::{is_running, request_id};
use crate::session_history;
use crate::turn::check_project;
use aiex_client::Client;
use aiex_contract::{AttachedImage, Content};
use aiex_executor::mcp_servers::{self, McpTransport, ServerLinks};
use aiex_proto::v1::{
    ArchiveSessionRequest, CreateSessionRequest, FindSessionsRequest, ListModelsRequest,
};

use serde_json::{Value, json};
use std::collections::HashMap;
use std::path::Path;

const LISTED_MAX: u32 = 200;
/// Verbs that an editor offers behind `/`: name, what it does, what follows it.
pub(super) const COMMANDS: [(&str, &str, &str); 6] = [
    ("review", "Review changes or tests", "changes --since main"),
    ("explain", "Explain code", "code Shop.Cart"),
    (
        "create",
        "Create tests, a module or a checkpoint",
        "tests Shop.Cart",
    ),
    (
        "refactor",
        "Rename, extract, move",
        "code rename-function Shop.Cart.sum/1 total",
    ),
    (
        "undo",
        "Revert the last change to the files",
        "--turn NUMBER",
    ),
    ("resume", "Resume an unfinished turn", "session"),
];

pub(super) fn answer(
    invocation: &Invocation,
    method: &str,
    params: &Value,
    sessions: &EditorSessions,
    version: AcpVersion,
) -> Result<Value, Error> {
    let workplace = invocation.workplace()?;
    let links = add_servers(invocation, &workplace, &params["mcpServers"])?;
    invocation.call(async |client| {
        let mut result = json!({});
        let session_id = match method {
            "session/list" => {
                let project = (!params["cwd"].is_null()).then_some(&workplace.project);
                return list(&client, invocation, project, params).await;
            }
            "session/delete" => {
                let session_id = text(params, "sessionId")?.to_owned();
                match client
                    .archive(ArchiveSessionRequest {
                        request_id: request_id(),
                        session_id,
                    })
                    .await
                {
                    Ok(archived) => sessions.remove(&archived.session_id),
                    // as the protocol advises
                    Err(error) if error.code == aiex_contract::ErrorCode::NotFound => {}
                    Err(error) => return Err(error.into()),
                }
                return Ok(result);
            }
            "session/new" => {
                workplace.project.keep_name();
                let request = CreateSessionRequest {
                    request_id: request_id(),
                    title: String::new(),
                    project: workplace.project.name.clone(),
                };
                let created = client.create(request).await?.session_id;
                result["sessionId"] = created.clone().into();
                created
            }
            _ => {
                let replays = method == "session/load" || params["replayFrom"]["type"] == "start";
                reopen(
                    &client,
                    invocation,
                    &workplace,
                    text(params, "sessionId")?,
                    replays,
                )
                .await?
            }
        };
        let known = client.list_models(ListModelsRequest {}).await?;
        let model = invocation
            .settings(None)?
            .model
            .unwrap_or(known.default_model);
        let commands = custom_commands(invocation, &workplace)?;
        let mut session = EditorSession::new(
            workplace.project.root.clone(),
            model,
            known.models.into_iter().map(|it| it.name).collect(),
            commands,
        );
        session.links = links;
        result["configOptions"] = session.options(version);
        if version == AcpVersion::V1 {
            result["modes"] = session.modes();
        }
        sessions.insert(session_id, session);
        Ok(result)
    })
}

/// Also tells the editor of them.
fn custom_commands(
    invocation: &Invocation,
    workplace: &Workplace,
) -> Result<CustomCommands, Error> {
    let (commands, skipped) =
        CustomCommands::find(&workplace.project.root, &invocation.environment);
    skipped.iter().for_each(|line| invocation.output.warn(line));
    let listed = Vec::from_iter(commands.listed());
    invocation
        .output
        .line(&json!({"type": "commands", "commands": listed}))?;
    Ok(commands)
}

async fn reopen(
    client: &Client,
    invocation: &Invocation,
    workplace: &Workplace,
    session_id: &str,
    replays: bool,
) -> Result<String, Error> {
    let (summary, events) = if replays {
        session_history::whole(client, session_id, 0).await?
    } else {
        (
            session_history::summary(client, session_id).await?,
            Vec::new(),
        )
    };
    check_project(&summary, workplace)?;
    let output = &invocation.output;
    output.line(&json!({"type": "project", "root": workplace.project.root.to_string_lossy()}))?;
    for (_, event) in session_history::known(&events) {
        output.line(&json!({"type": "event", "event": event}))?;
    }
    output.line(&json!({"type": "reopened", "replayed": replays}))?;
    if is_running(&summary) {
        output.warn("A turn of this session is still running. Continue it here: /resume session");
    }
    Ok(session_id.to_owned())
}

/// One page of a project's sessions; without a project, of all that have a checkout on this machine.
async fn list(
    client: &Client,
    invocation: &Invocation,
    project: Option<&Project>,
    params: &Value,
) -> Result<Value, Error> {
    let wanted = FindSessionsRequest {
        limit: LISTED_MAX,
        cursor: params["cursor"].as_str().unwrap_or_default().to_owned(),
        ..project
            .map(|it| default_session::of_project(it, LISTED_MAX))
            .unwrap_or_default()
    };
    let page = session_history::find(client, wanted).await?.0;
    let environment = &invocation.environment;
    let mut roots = HashMap::new();
    let listed = page.sessions.iter().filter_map(|it| {
        let cwd = match project {
            Some(_) => &environment.cwd,
            None => roots.entry(&it.project).or_insert_with(|| Project::checkouts(environment, &it.project)).first()?,
        };
        let changed = jiff::Timestamp::from_millisecond(it.updated_unix_ms).ok().map(|at| at.to_string());
        Some(json!({"sessionId": it.session_id, "cwd": cwd.to_string_lossy(), "title": it.title, "updatedAt": changed}))
    });
    let mut result = json!({"sessions": listed.collect::<Value>()});
    if !page.next_cursor.is_empty() {
        result["nextCursor"] = page.next_cursor.as_str().into();
    }
    Ok(result)
}

/// Pins the editor's MCP servers when they are first seen, or started otherwise than before.
fn add_servers(
    invocation: &Invocation,
    workplace: &Workplace,
    servers: &Value,
) -> Result<ServerLinks, Error> {
    let (known, links) = (mcp_servers::list(&workplace.state), ServerLinks::default());
    for server in servers.as_array().into_iter().flatten() {
        let name = server["name"]
            .as_str()
            .unwrap_or_default()
            .replace(|it: char| !it.is_ascii_alphanumeric(), "-");
        match McpTransport::read(server) {
            Ok(transport)
                if known
                    .iter()
                    .any(|it| it.name == name && it.transport.extends(&transport)) => {}
            Ok(transport) => {
                links.await_of_editor(name.clone(), transport.clone());
                crate::inventory::add_server(invocation, workplace, &links, &name, &transport)?;
            }
            Err(reason) => invocation
                .output
                .warn(&format!("the MCP server {name} is not used: {reason}")),
        }
    }
    Ok(links)
}

/// What a prompt asks for, and whether that answers with a text instead of a turn.
pub(super) fn command(prompt: &Value, session: &EditorSession) -> Result<(Command, bool), Error> {
    let blocks =
        prompt
            .as_array()
            .into_iter()
            .flatten()
            .map(|block| match block["type"].as_str() {
                Some("text") => Ok(text(block, "text")?.to_owned()),
                Some("resource_link") => Ok(mention(text(block, "uri")?, &session.root)),
                Some("resource") => {
                    let resource = &block["resource"];
                    Ok(format!(
                        "\n{}:\n````\n{}\n````\n",
                        mention(text(resource, "uri")?, &session.root),
                        text(resource, "text")?
                    ))
                }
                Some("image") => Ok("[image]".to_owned()),
                _ => Err(Error::usage(
                    "a prompt can contain only text, files and images",
                    "",
                )),
            });
    let asked = blocks.collect::<Result<Vec<_>, _>>()?.join(" ");
    let is_offered = |line: &&str| {
        COMMANDS
            .iter()
            .any(|(name, ..)| line.split(' ').next() == Some(name))
    };
    if let Some(line) = asked.strip_prefix('/').filter(is_offered)
        && let SlashCommand::Verb(mut cli) = slash_commands::read(line)?
    {
        if cli.global.session.is_some() {
            return Err(Error::usage(
                "--session cannot be used in an editor's prompt",
                "open that session",
            ));
        }
        if session.change_options().dry_run
            && !matches!(cli.command, Command::Explain(_) | Command::Review(_))
        {
            return Err(Error::usage(
                "this command makes changes, which the current mode does not allow",
                "choose another mode",
            ));
        }
        if let Some(model) = model_of(&mut cli.command) {
            model.get_or_insert_with(|| session.model.clone());
        }
        let has_text = !slash_commands::runs_a_turn(&cli.command);
        return Ok((cli.command, has_text));
    }
    let custom = asked
        .strip_prefix('/')
        .and_then(|line| session.commands.expand(line));
    let turn = TurnOptions {
        model: Some(session.model.clone()),
    };
    Ok((
        Command::Ask(Ask {
            text: vec![custom.unwrap_or(asked)],
            turn,
            way: session.way_of_work(),
            attached: images(prompt)?,
            change: session.change_options(),
            ..Ask::default()
        }),
        false,
    ))
}

fn images(prompt: &Value) -> Result<Vec<AttachedImage>, Error> {
    let blocks = prompt.as_array().into_iter().flatten();
    let images = blocks
        .filter(|block| block["type"] == "image")
        .map(|block| {
            Ok(AttachedImage {
                media_type: text(block, "mimeType")?.to_owned(),
                data: Content::Inline(text(block, "data")?.to_owned()),
            })
        });
    images.collect()
}

/// A file of the project as people name it; anything else by its address.
fn mention(uri: &str, root: &Path) -> String {
    let decoded = percent_encoding::percent_decode_str(uri).decode_utf8_lossy();
    let inside = decoded
        .strip_prefix("file://")
        .and_then(|path| Path::new(path).strip_prefix(root).ok());
    inside.map_or_else(|| uri.to_owned(), |path| format!("@{}", path.display()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_command_uses_the_editors_model_unless_it_names_one() {
        let session = EditorSession::new(
            "/shop".into(),
            "local".to_owned(),
            Vec::new(),
            CustomCommands::default(),
        );
        for (line, expected) in [
            ("/explain code Shop.Cart", "local"),
            ("/create tests Shop.Cart", "local"),
            ("/review changes", "local"),
            ("/explain code Shop.Cart --model large", "large"),
        ] {
            let prompt = json!([{"type": "text", "text": line}]);
            let (mut asked, _) = command(&prompt, &session).unwrap();
            assert_eq!(model_of(&mut asked).unwrap().as_deref(), Some(expected));
        }
    }
}

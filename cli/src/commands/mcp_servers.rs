//! `aiex create server`, `list servers` and `remove server`

use super::login::browser_callback::BrowserCallback;
use crate::args::CreateServer;
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::{Invocation, Workplace};
use crate::output::printable;
use crate::present::table::table;
use aiex_contract::{ErrorCode, ExternalTool, Need};
use aiex_executor::mcp_servers::{self, McpTransport, PinnedServer};
use aiex_executor::rules;
use aiex_executor::tool_host::ExecutorLocation;
use aiex_mcp::OAuthLogin;
use serde_json::{Value, json};

const LOGIN_WITHIN: std::time::Duration = std::time::Duration::from_secs(300);
const NAME_BYTES_MAX: usize = 24;
const TIDEWAVE_URL: &str = "http://localhost:4000/tidewave/mcp";

pub(super) fn create(invocation: &Invocation, args: CreateServer) -> Result<Exit, Error> {
    let name = args.name.clone();
    if !(1..=NAME_BYTES_MAX).contains(&name.len())
        || name.contains(|it: char| !it.is_ascii_alphanumeric() && !"-_".contains(it))
    {
        return Err(Error::usage(
            format!("{name:?} is not a valid server name"),
            format!("use up to {NAME_BYTES_MAX} letters, digits and '-'"),
        ));
    }
    let workplace = invocation.workplace()?;
    let transport = with_options(transport_of(invocation, &workplace, &args)?, &args)?;
    crate::inventory::check_server(invocation, &workplace, &name, &transport)?;
    let mut place = invocation.tools_place(&workplace, &invocation.settings(None)?);
    place.state = place.state.with_new_logins();
    let _left_by_a_failed_try = std::fs::remove_file(place.state.login_file(&transport.address()));
    let proposed = workplace
        .setup
        .oauth_clients
        .get(&name)
        .cloned()
        .unwrap_or_default();
    let client = aiex_mcp::RegisteredClient {
        id: args.client_id.or(proposed.id),
        secret: place.variables.0.get("MCP_CLIENT_SECRET").cloned(),
        callback_port: args.callback_port.or(proposed.callback_port),
    };
    let client = aiex_mcp::RegisteredClient {
        secret: client.secret.filter(|_| client.id.is_some()),
        ..client
    };
    let listed = invocation.block_on(async {
        match (tools_of(&place, &transport).await, &transport) {
            (Err(aiex_mcp::Error::Unauthorized { challenge }), McpTransport::Url(url)) => {
                log_in(invocation, &place, url, challenge.as_deref(), &client).await?;
                Ok(tools_of(&place, &transport).await)
            }
            (listed, _) => Ok(listed),
        }
    })?;
    let server = mcp_servers::add(&workplace.state, name, transport, listed)?;
    mcp_servers::keep_new_login(&place, &server.transport)?;
    invocation.output.either(&document(&server), |theme| {
        let tools = server.tools.iter().map(|tool| {
            format!(
                "{}\n  {}\n",
                theme.strong(&printable(&tool.name)),
                printable(&tool.description).replace('\n', "\n  ")
            )
        });
        format!(
            "{}pinned these tool definitions (later changes need your review); if you do not trust them: aiex remove server {}",
            tools.collect::<String>(),
            server.name
        )
    })?;
    Ok(Exit::Done)
}

fn transport_of(
    invocation: &Invocation,
    workplace: &Workplace,
    args: &CreateServer,
) -> Result<McpTransport, Error> {
    let name = &args.name;
    let known = mcp_servers::list(&workplace.state)
        .into_iter()
        .find(|it| it.name == *name);
    Ok(
        match (
            &args.url,
            args.argv.split_first(),
            known,
            workplace.setup.servers.get(name),
        ) {
            (Some(url), ..) => McpTransport::Url(url.clone()),
            (_, Some((program, arguments)), ..) => {
                McpTransport::command(program, arguments.to_vec(), Vec::new())
            }
            (.., Some(known), _) => known.transport,
            (.., Some(proposed))
                if invocation.block_on(crate::inventory::ask_about_server(
                    invocation, name, proposed,
                ))? == Some(true) =>
            {
                proposed.clone()
            }
            _ if name == "tidewave" => McpTransport::Url(TIDEWAVE_URL.to_owned()),
            (.., Some(_)) => {
                return Err(Error::refused(
                    ErrorCode::PermissionDenied,
                    format!("the server {name} of .mcp.json was not approved"),
                    "answer yes at a terminal, or add --url URL, or -- and its command",
                ));
            }
            _ => {
                return Err(Error::usage(
                    format!("no URL or command given for {name}"),
                    "add --url URL, or -- and its command",
                ));
            }
        },
    )
}

fn with_options(mut transport: McpTransport, args: &CreateServer) -> Result<McpTransport, Error> {
    let wrong = |message: &str| Error::usage(message, "see: aiex create server --help");
    match &mut transport {
        McpTransport::Command { env, hosts, .. } if args.header.is_empty() => {
            env.extend(args.env.iter().map(|it| {
                it.split_once('=').map_or_else(
                    || (it.clone(), format!("${{{it}}}")),
                    |(name, value)| (name.to_owned(), value.to_owned()),
                )
            }));
            for host in &args.host {
                let Some(Need::Host(host)) = Need::host(host) else {
                    return Err(wrong("--host takes HOST or HOST:PORT"));
                };
                hosts.push(host);
            }
            Ok(transport)
        }
        McpTransport::Command { .. } => Err(wrong("--header needs a server with a URL")),
        _ if !args.env.is_empty() || !args.host.is_empty() => {
            Err(wrong("--env and --host need a server with a command"))
        }
        _ if args.header.is_empty() => Ok(transport),
        _ => {
            let headers = args.header.iter().map(|it| {
                it.split_once(':')
                    .map(|(name, value)| (name.trim().to_owned(), value.trim().to_owned()))
            });
            Ok(McpTransport::http(
                transport.address(),
                headers
                    .collect::<Option<_>>()
                    .ok_or_else(|| wrong("--header takes 'NAME: VALUE'"))?,
            ))
        }
    }
}

/// On a thread that an interruption need not wait for.
async fn tools_of(
    place: &ExecutorLocation,
    transport: &McpTransport,
) -> Result<Vec<ExternalTool>, aiex_mcp::Error> {
    let ((tell, told), place, transport) = (
        tokio::sync::oneshot::channel(),
        place.clone(),
        transport.clone(),
    );
    std::thread::spawn(move || tell.send(mcp_servers::tools_of(&place, &transport)).is_ok());
    told.await
        .map_err(|it| aiex_mcp::Error::Other(it.to_string()))?
}

async fn log_in(
    invocation: &Invocation,
    place: &ExecutorLocation,
    url: &str,
    challenge: Option<&str>,
    client: &aiex_mcp::RegisteredClient,
) -> Result<(), Error> {
    let failed = |error: aiex_mcp::Error| {
        Error::refused(
            ErrorCode::Unauthenticated,
            format!(
                "{url} needs a login (HTTP 401), and OAuth failed: {:.300}",
                error.to_string()
            ),
            "try again, give a registered client with --client-id, or give a token: --header 'Authorization: Bearer ${TOKEN}'",
        )
    };
    // as other assistants have it registered
    let (callback, host) = match client.callback_port {
        Some(port) => (
            BrowserCallback::listen_on(&[port.into()]).await?,
            "localhost",
        ),
        None => (BrowserCallback::listen().await?, "127.0.0.1"),
    };
    let (address, redirect) = (
        place.variables.expand(url).map_err(failed)?,
        format!("http://{host}:{}/callback", callback.port),
    );
    let login = OAuthLogin::begin(
        &address,
        challenge,
        &redirect,
        client,
        &place.state.login_file(url),
    )
    .await
    .map_err(failed)?;
    let state = login.state().unwrap_or_default();
    // the chat would break a long address into lines
    let shown = if matches!(invocation.person, crate::person::Person::Client(_)) {
        format!("{redirect}?open={state}")
    } else {
        login.url().to_owned()
    };
    invocation.output.warn(&printable(&format!(
        "the server needs a login; open this address in your browser: {shown}"
    )));
    crate::browser::open(login.url());
    let called = tokio::time::timeout(
        LOGIN_WITHIN,
        callback.code_and_query(&state, Some(login.url())),
    )
    .await;
    let (_, query) = called.map_err(|_| {
        failed(aiex_mcp::Error::Other(
            "nobody logged in within five minutes".to_owned(),
        ))
    })??;
    login.finish(&query).await.map_err(failed)
}

pub(super) fn list(invocation: &Invocation) -> Result<Exit, Error> {
    let servers = mcp_servers::list(&invocation.workplace()?.state);
    invocation.output.either(
        &json!({"servers": servers.iter().map(document).collect::<Value>()}),
        |theme| {
            let rows: Vec<_> = servers
                .iter()
                .map(|it| {
                    [
                        it.name.clone(),
                        it.tools.len().to_string(),
                        it.pin()[..12].to_owned(),
                        it.transport.address(),
                    ]
                })
                .collect();
            table(
                ["SERVER", "TOOLS", "PIN", "WHERE"],
                &rows,
                "no MCP servers",
                theme,
            )
        },
    )?;
    Ok(Exit::Done)
}

pub(super) fn remove(invocation: &Invocation, name: &str) -> Result<Exit, Error> {
    let workplace = invocation.workplace()?;
    crate::inventory::decline_server(&workplace, name)?;
    invocation.links.end_all();
    let server = match (
        mcp_servers::remove(&workplace.state, name),
        workplace.setup.servers.get(name),
    ) {
        // it never answered
        (Err(aiex_executor::Error::Refused { .. }), Some(it)) => PinnedServer {
            name: name.to_owned(),
            transport: it.clone(),
            tools: Vec::new(),
        },
        (removed, _) => removed?,
    };
    // another server could take its name
    for rule in rules::list(&workplace.state, 0)
        .iter()
        .filter(|it| it.allows.starts_with(&format!("mcp__{name}__")))
    {
        rules::revoke(&workplace.state, &rule.id)?;
    }
    invocation
        .output
        .either(&document(&server), |_| format!("removed {name}"))?;
    Ok(Exit::Done)
}

/// Without its environment, which may hold keys.
fn document(server: &PinnedServer) -> Value {
    json!({"name": server.name, "address": server.transport.address(), "pin": server.pin(), "tools": server.tools})
}

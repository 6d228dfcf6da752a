//! Adds our MCP server to Codex's `config.toml` and takes it out, and keeps all else as it is written.

use super::entries::{SERVER, SERVER_OPTION};
use crate::args::GuestAgent;
use toml_edit::{Array, DocumentMut, Item, Table, TableLike, value};

const LIST: &str = "mcp_servers";

pub(super) fn add_server(
    text: &str,
    command: &[String],
    variables: &[String],
) -> Result<String, String> {
    edited(text, |document| {
        let server = table(table(document.as_table_mut(), LIST)?, SERVER)?;
        if server.contains_key("url") {
            return Err(format!("it has another MCP server named `{SERVER}`"));
        }
        if server.get("command").and_then(Item::as_str) != Some(&command[0]) || !is_own(server) {
            server.insert("command", value(&command[0]));
            server.insert("args", value(Array::from_iter(&command[1..])));
        }
        server
            .entry("tool_timeout_sec")
            .or_insert(value(i64::from(GuestAgent::TIMEOUT_S)));
        for name in variables {
            let passed = server
                .entry("env_vars")
                .or_insert(value(Array::new()))
                .as_array_mut()
                .ok_or("`env_vars` is not a list")?;
            if passed.iter().all(|known| known.as_str() != Some(name)) {
                passed.push(name);
            }
        }
        Ok(())
    })
}

pub(super) fn remove_server(text: &str) -> Result<String, String> {
    edited(text, |document| {
        let servers = document.get_mut(LIST).and_then(Item::as_table_like_mut);
        let ours = servers.filter(|servers| {
            servers
                .get(SERVER)
                .and_then(Item::as_table_like)
                .is_some_and(is_own)
        });
        let removed = ours.and_then(|servers| servers.remove(SERVER));
        // the lines above a table belong to it
        let above = removed
            .as_ref()
            .and_then(|server| server.as_table()?.decor().prefix()?.as_str());
        if let Some(comments) = above.filter(|above| above.contains('#')) {
            document.set_trailing(format!(
                "{comments}{}",
                document.trailing().as_str().unwrap_or_default()
            ));
        }
        Ok(())
    })
}

fn edited(
    text: &str,
    edit: impl FnOnce(&mut DocumentMut) -> Result<(), String>,
) -> Result<String, String> {
    let mut document: DocumentMut = text.parse().map_err(|error: toml_edit::TomlError| {
        // not its own text, which quotes a line that may hold a key
        let before = error
            .span()
            .and_then(|span| text.get(..span.start))
            .unwrap_or_default();
        format!(
            "it is not valid TOML at line {}: {}",
            before.split('\n').count(),
            error.message().replace('\n', ", ")
        )
    })?;
    let before = document.to_string();
    edit(&mut document)?;
    Ok(match document.to_string() {
        after if after == before => text.to_owned(),
        after if text.contains("\r\n") => after.replace("\r\n", "\n").replace('\n', "\r\n"),
        after => after,
    })
}

fn is_own(server: &dyn TableLike) -> bool {
    server
        .get("args")
        .is_some_and(|arguments| arguments.to_string().contains(SERVER_OPTION))
}

fn table<'t>(parent: &'t mut dyn TableLike, name: &str) -> Result<&'t mut dyn TableLike, String> {
    if !parent.contains_key(name) {
        let mut new = Table::new();
        new.set_implicit(true);
        parent.insert(name, Item::Table(new));
    }
    parent
        .get_mut(name)
        .and_then(Item::as_table_like_mut)
        .ok_or_else(|| format!("`{name}` is not a table"))
}

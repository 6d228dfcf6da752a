//! Adds our entries to a JSON text and takes them out, and keeps all else as it is written.

use super::entries::{EVENTS, SERVER, SERVER_OPTION};
use crate::args::GuestAgent;
use aiex_executor::agent_setup::{OWN_HOOK, is_own_hook};
use jsonc_parser::ParseOptions;
use jsonc_parser::cst::{CstArray, CstInputValue, CstObject, CstRootNode};
use serde_json::{Value, json};

/// Comments and trailing commas, and nothing else beyond JSON.
const JSONC: ParseOptions = ParseOptions {
    allow_comments: true,
    allow_trailing_commas: true,
    allow_loose_object_property_names: false,
    allow_missing_commas: false,
    allow_single_quoted_strings: false,
    allow_hexadecimal_numbers: false,
    allow_unary_plus_numbers: false,
    allow_bare_decimal_point_numbers: false,
    allow_non_finite_numbers: false,
    allow_extended_string_escapes: false,
};

pub(super) fn edited(
    text: &str,
    edit: impl FnOnce(&CstObject) -> Result<(), String>,
) -> Result<String, String> {
    let root = CstRootNode::parse(text, &JSONC)
        .map_err(|error| format!("it is not valid JSON: {error}"))?;
    edit(
        &root
            .object_value_or_create()
            .ok_or("it is not a JSON object")?,
    )?;
    Ok(root.to_string())
}

pub(super) fn add_hooks(top: &CstObject, command: &str) -> Result<(), String> {
    let events = object(top, "hooks")?;
    for event in EVENTS {
        let groups = events
            .array_value_or_create(event)
            .ok_or_else(|| format!("`hooks.{event}` is not a list"))?;
        let known = own_hooks(&groups);
        if known.is_empty() {
            groups.append(input(&json!({"hooks": [{"type": "command", "command": command, "timeout": GuestAgent::TIMEOUT_S}]})));
        }
        // the program may have moved; the person may have added `--timeout`
        for (hook, old) in known {
            let parts = command.rsplit_once(OWN_HOOK).zip(old.rsplit_once(OWN_HOOK));
            if let Some(((program, _), (_, arguments))) = parts {
                set(
                    &hook,
                    "command",
                    &[program, OWN_HOOK, arguments].concat().into(),
                );
            }
        }
    }
    Ok(())
}

pub(super) fn remove_hooks(top: &CstObject) {
    let Some(events) = top.object_value("hooks") else {
        return;
    };
    for event in EVENTS {
        for (hook, _) in events.array_value(event).iter().flat_map(own_hooks) {
            let group = hook.ancestors().find_map(|above| above.as_object());
            hook.remove();
            if let Some(group) = group.filter(|group| is_empty(group, "hooks")) {
                group.remove();
            }
            remove_if_empty(&events, event);
            remove_if_empty(top, "hooks");
        }
    }
}

pub(super) fn add_server(top: &CstObject, list: &str, fields: &Value) -> Result<(), String> {
    let server = object(&object(top, list)?, SERVER)?;
    if server.get("url").is_some() {
        return Err(format!("it has another MCP server named `{SERVER}`"));
    }
    for (name, value) in fields.as_object().into_iter().flatten() {
        set(&server, name, value);
    }
    Ok(())
}

pub(super) fn remove_server(top: &CstObject, list: &str) {
    let server = top
        .object_value(list)
        .and_then(|servers| servers.get(SERVER));
    if let Some(server) = server.filter(|server| server.to_string().contains(SERVER_OPTION)) {
        server.remove();
        remove_if_empty(top, list);
    }
}

/// Each with its command.
fn own_hooks(groups: &CstArray) -> Vec<(CstObject, String)> {
    let lists = groups
        .elements()
        .into_iter()
        .filter_map(|group| group.as_object()?.array_value("hooks"));
    let own = lists.flat_map(|list| list.elements()).filter_map(|hook| {
        let command = hook.to_serde_value()?["command"].as_str()?.to_owned();
        is_own_hook(&command).then_some((hook.as_object()?, command))
    });
    own.collect()
}

fn object(parent: &CstObject, name: &str) -> Result<CstObject, String> {
    parent
        .object_value_or_create(name)
        .ok_or_else(|| format!("`{name}` is not an object"))
}

fn set(object: &CstObject, name: &str, value: &Value) {
    match object.get(name) {
        Some(field)
            if field.value().and_then(|old| old.to_serde_value()).as_ref() == Some(value) => {}
        Some(field) => field.set_value(input(value)),
        None => {
            object.append(name, input(value));
        }
    }
}

/// One with a comment in it is not.
fn is_empty(parent: &CstObject, name: &str) -> bool {
    let value = parent.get(name).and_then(|field| field.value());
    value.is_some_and(|value| {
        ["{}", "[]"].contains(&&*value.to_string().replace(char::is_whitespace, ""))
    })
}

fn remove_if_empty(parent: &CstObject, name: &str) {
    if let Some(field) = parent.get(name).filter(|_| is_empty(parent, name)) {
        field.remove();
    }
}

fn input(value: &Value) -> CstInputValue {
    match value {
        Value::Null => CstInputValue::Null,
        Value::Bool(flag) => CstInputValue::Bool(*flag),
        Value::Number(number) => CstInputValue::Number(number.to_string()),
        Value::String(text) => CstInputValue::String(text.clone()),
        Value::Array(items) => CstInputValue::Array(items.iter().map(input).collect()),
        Value::Object(fields) => CstInputValue::Object(
            fields
                .iter()
                .map(|(name, value)| (name.clone(), input(value)))
                .collect(),
        ),
    }
}

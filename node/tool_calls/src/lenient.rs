//! What a model meant by arguments that its tool does not take as they are, where only one thing can be meant.
//!
//! The schema says what is expected: a number in quotes is a number, one object is a list of one. Extra keys are left out
//! where nothing is changed; where something is, they might be what matters.

use serde_json::{Map, Value, json};

use crate::{Effect, Error, Result, Tool, definition::ARGUMENTS_BYTES_MAX, specs, tool::repair};

/// Other names that models give to arguments, and the right ones.
const NAMES: [(&str, &[&str]); 8] = [
    (
        "path",
        &[
            "file",
            "filename",
            "file_path",
            "filepath",
            "directory",
            "name",
        ],
    ),
    ("pattern", &["query", "regex", "text", "search"]),
    ("content", &["contents", "text", "code"]),
    ("argv", &["command", "cmd", "args"]),
    ("paths", &["path", "files", "file"]),
    ("old", &["old_string", "old_str", "old_text", "search"]),
    ("new", &["new_string", "new_str", "new_text", "replace"]),
    ("edits", &["edit", "changes", "replacements"]),
];
/// What only a shell would understand.
pub(crate) const OF_SHELLS: [char; 12] = [
    '"', '\'', '\\', '$', '|', '&', ';', '<', '>', '*', '`', '\n',
];

/// Gives the arguments in the form that the tool takes: as they are, or as they can only be meant.
///
/// # Errors
/// [`Error::UnknownTool`], and [`Error::Arguments`] for what could mean anything.
pub fn understood(tool: &str, arguments: &str) -> Result<String> {
    let strictly = match check(tool, arguments) {
        Ok(()) => return Ok(arguments.to_owned()),
        Err(error @ Error::UnknownTool { .. }) => return Err(error),
        Err(error) => error,
    };
    if arguments.len() > ARGUMENTS_BYTES_MAX {
        return Err(strictly);
    }
    let Some(given) = object(arguments) else {
        return Err(strictly);
    };
    let meant = meant(tool, given).to_string();
    check(tool, &meant).map(|()| meant)
}

fn check(tool: &str, arguments: &str) -> Result<()> {
    Tool::parse(tool, arguments).map(drop)
}

/// The object that a text holds, also when the text holds it as a text.
fn object(arguments: &str) -> Option<Map<String, Value>> {
    match serde_json::from_str(arguments).ok()? {
        Value::Object(given) => Some(given),
        Value::String(inner) => match serde_json::from_str(&inner).ok()? {
            Value::Object(given) => Some(given),
            _ => None,
        },
        _ => None,
    }
}

fn meant(tool: &str, mut given: Map<String, Value>) -> Value {
    let Some(spec) = specs().into_iter().find(|spec| spec.name == tool) else {
        return Value::Object(given);
    };
    repair(tool, &mut given);
    let schema = &spec.input_schema;
    let mut meant = as_object(given, schema);
    if spec.effect == Effect::Read
        && let (Some(meant), Some(known)) =
            (meant.as_object_mut(), schema["properties"].as_object())
    {
        meant.retain(|name, _| known.contains_key(name));
    }
    meant
}

fn as_object(mut given: Map<String, Value>, schema: &Value) -> Value {
    let Some(known) = schema["properties"].as_object() else {
        return Value::Object(given);
    };
    for name in known.keys() {
        if !given.contains_key(name) {
            let others: Vec<String> = other_names(name, &given)
                .filter(|other| !known.contains_key(*other))
                .map(str::to_owned)
                .collect();
            if let [only] = others.as_slice()
                && let Some(value) = given.remove(only)
            {
                given.insert(name.clone(), value);
            }
        }
    }
    let required = schema["required"].as_array().cloned().unwrap_or_default();
    let is_required = |name: &str| required.iter().any(|it| it == name);
    given.retain(|name, value| {
        let says_nothing = value.is_null() || (value == "" && name != "content");
        !says_nothing || is_required(name)
    });
    let converted = given.into_iter().map(|(name, value)| {
        let value = match known.get(&name) {
            Some(schema) => as_schema(value, schema),
            None => value,
        };
        (name, value)
    });
    Value::Object(converted.collect())
}

/// Gives an argument its right name.
pub(crate) fn rename(given: &mut Map<String, Value>, name: &str) {
    let other = other_names(name, given).next().map(str::to_owned);
    if !given.contains_key(name)
        && let Some(value) = other.and_then(|other| given.remove(&other))
    {
        given.insert(name.to_owned(), value);
    }
}

fn other_names<'n>(name: &str, given: &Map<String, Value>) -> impl Iterator<Item = &'n str> {
    let known = NAMES.iter().find(|(right, _)| *right == name);
    let others = known.map(|(_, others)| *others).unwrap_or_default();
    others
        .iter()
        .copied()
        .filter(|other| given.contains_key(*other))
}

fn as_schema(value: Value, schema: &Value) -> Value {
    match (schema["type"].as_str(), value) {
        (Some("integer"), Value::String(text)) => match text.trim().parse::<u64>() {
            Ok(number) => json!(number),
            Err(_) => Value::String(text),
        },
        (Some("integer"), Value::Number(number)) => match number.as_f64() {
            Some(whole) if whole.fract() == 0.0 && whole >= 0.0 && number.is_f64() => {
                serde_json::from_str(&format!("{whole:.0}")).unwrap_or(Value::Number(number))
            }
            _ => Value::Number(number),
        },
        (Some("boolean"), Value::String(text)) => match text.trim() {
            "true" | "True" => Value::Bool(true),
            "false" | "False" => Value::Bool(false),
            _ => Value::String(text),
        },
        (Some("array"), value) => as_list(value, &schema["items"]),
        (Some("object"), Value::Object(given)) => as_object(given, schema),
        (_, value) => value,
    }
}

fn as_list(value: Value, items: &Value) -> Value {
    let each = |values: Vec<Value>| {
        let values = values.into_iter().map(|value| as_schema(value, items));
        Value::Array(values.collect())
    };
    match value {
        Value::Array(values) => each(values),
        Value::Object(one) => each(vec![Value::Object(one)]),
        Value::String(text) => match serde_json::from_str(&text) {
            Ok(Value::Array(values)) => each(values),
            Ok(Value::Object(one)) => each(vec![Value::Object(one)]),
            _ if items["type"] == "string" && !text.contains(OF_SHELLS) => {
                Value::Array(text.split_whitespace().map(Value::from).collect())
            }
            _ => Value::String(text),
        },
        other => other,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A tool, what a model wrote, and what it can only mean.
    const SLIPS: &[(&str, &str, &str)] = &[
        (
            "read_file",
            r#"{"path": "a.ex", "start_line": "1"}"#,
            r#"{"path": "a.ex", "start_line": 1}"#,
        ),
        (
            "read_file",
            r#"{"path": "a.ex", "start_line": 1.0}"#,
            r#"{"path": "a.ex", "start_line": 1}"#,
        ),
        (
            "read_file",
            r#"{"path": "a.ex", "reason": "to see"}"#,
            r#"{"path": "a.ex"}"#,
        ),
        (
            "read_file",
            r#"{"file_path": "a.ex"}"#,
            r#"{"path": "a.ex"}"#,
        ),
        (
            "read_file",
            r#""{\"path\":\"a.ex\"}""#,
            r#"{"path": "a.ex"}"#,
        ),
        (
            "list_files",
            r#"{"directory": "lib", "recursive": true}"#,
            r#"{"path": "lib"}"#,
        ),
        (
            "search_text",
            r#"{"query": "total"}"#,
            r#"{"pattern": "total"}"#,
        ),
        (
            "search_text",
            r#"{"pattern": "x", "path": "", "fixed": "true"}"#,
            r#"{"pattern": "x", "fixed": true}"#,
        ),
        (
            "edit_file",
            r#"{"path": "a", "old": "x", "new": "y"}"#,
            r#"{"path": "a", "edits": [{"old": "x", "new": "y"}]}"#,
        ),
        (
            "edit_file",
            r#"{"path": "a", "old_string": "x", "new_string": ""}"#,
            r#"{"path": "a", "edits": [{"old": "x", "new": ""}]}"#,
        ),
        (
            "edit_file",
            r#"{"path": "a", "edits": {"old": "x", "new": "y"}}"#,
            r#"{"path": "a", "edits": [{"old": "x", "new": "y"}]}"#,
        ),
        (
            "edit_file",
            r#"{"path": "a", "edits": "[{\"old\": \"x\", \"new\": \"y\"}]"}"#,
            r#"{"path": "a", "edits": [{"old": "x", "new": "y"}]}"#,
        ),
        (
            "edit_file",
            r#"{"path": "a", "edits": [{"search": "x", "replace": "y"}], "patch": ""}"#,
            r#"{"path": "a", "edits": [{"old": "x", "new": "y"}]}"#,
        ),
        (
            "edit_files",
            r#"{"files": {"path": "a", "content": "x"}}"#,
            r#"{"files": [{"path": "a", "content": "x"}]}"#,
        ),
        (
            "write_file",
            r#"{"path": "a", "code": "x", "verify": "false"}"#,
            r#"{"path": "a", "content": "x", "verify": false}"#,
        ),
        (
            "run_command",
            r#"{"command": "mix test | tail -n 3"}"#,
            r#"{"argv": ["sh", "-c", "mix test | tail -n 3"]}"#,
        ),
        (
            "run_command",
            r#"{"argv": ["mix test"]}"#,
            r#"{"argv": ["mix", "test"]}"#,
        ),
        (
            "run_command",
            r#"{"argv": "mix test"}"#,
            r#"{"argv": ["mix", "test"]}"#,
        ),
        (
            "run_command",
            r#"{"command": "mix test a_test.exs:3"}"#,
            r#"{"argv": ["mix", "test", "a_test.exs:3"]}"#,
        ),
        (
            "verify",
            r#"{"path": "lib/a.ex"}"#,
            r#"{"paths": ["lib/a.ex"]}"#,
        ),
        (
            "verify",
            r#"{"paths": "lib/a.ex"}"#,
            r#"{"paths": ["lib/a.ex"]}"#,
        ),
    ];

    #[test]
    fn what_can_only_mean_one_thing_is_understood() {
        let json = |text: &str| serde_json::from_str::<Value>(text).unwrap();
        for (tool, given, meant) in SLIPS {
            let understood = understood(tool, given);
            let understood = understood.unwrap_or_else(|error| panic!("{tool} {given}: {error}"));
            assert_eq!(json(&understood), json(meant), "{tool} {given}");
        }
    }

    #[test]
    fn what_could_mean_anything_is_told_with_a_call_that_works() {
        for (tool, given) in [
            ("read_file", "{\"path\": \"lib/sho"),
            ("read_file", "[]"),
            ("read_file", r#"{"pfad": "lib/a.ex"}"#),
            ("edit_file", r#"{"path": "lib/a.ex"}"#),
            (
                "edit_file",
                r#"{"path": "a", "edits": [{"old": "x", "new": "y"}], "patch": "z"}"#,
            ),
            (
                "write_file",
                r#"{"path": "lib/a.ex", "content": "x", "append": true}"#,
            ),
            ("run_command", r#"{"argv": ["mix test", "a_test.exs"]}"#),
        ] {
            let error = understood(tool, given).expect_err(given);
            assert!(
                error.hint().contains("like {"),
                "{tool} {given}: {}",
                error.hint()
            );
        }
        let unknown = understood("delete_file", "{}").unwrap_err();
        assert!(matches!(unknown, Error::UnknownTool { .. }), "{unknown}");
    }
}

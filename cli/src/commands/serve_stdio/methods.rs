//! The methods, each the command line of a verb: what it accepts, checks and says is decided in one place.

use super::message::MethodCall;
use crate::args::{self, Cli};
use crate::error::Error;
use clap::error::ErrorKind;
use serde_json::{Map, Value};
use std::ffi::OsString;

/// How a method becomes a command line. Parameters that are not named here are options: `dry_run` is `--dry-run`.
struct Method {
    name: &'static str,
    verb: &'static [&'static str],
    /// The parameter that says what exactly is to be done.
    how: Option<&'static str>,
    /// Parameters without a name on the command line, in their order.
    operands: &'static [&'static str],
}

const METHODS: &[Method] = &[
    method("ask", &["ask"], &["text"]),
    method("explain_code", &["explain", "code"], &["target"]),
    method("analyze_code", &["analyze", "code"], &["path"]),
    method("analyze_tests", &["analyze", "tests"], &["target"]),
    method("create_project", &["create", "project"], &["path"]),
    method("create_module", &["create", "module"], &["name"]),
    method("create_tests", &["create", "tests"], &["target"]),
    method("update_tests", &["update", "tests"], &["target"]),
    method("review_tests", &["review", "tests"], &["target"]),
    method("create_index", &["create", "index"], &[]),
    Method {
        name: "refactor_code",
        verb: &["refactor", "code"],
        how: Some("how"),
        operands: &["arguments"],
    },
    method("verify_changes", &["verify", "changes"], &["arguments"]),
    method("undo", &["undo"], &[]),
    method("list_models", &["list", "models"], &[]),
    method("list_sessions", &["list", "sessions"], &[]),
    method("show_session", &["show", "session"], &["id"]),
    method("doctor", &["doctor"], &[]),
];

const fn method(
    name: &'static str,
    verb: &'static [&'static str],
    operands: &'static [&'static str],
) -> Method {
    Method {
        name,
        verb,
        how: None,
        operands,
    }
}

/// What a client may ask for, beside `hello`, `cancel` and `answer`.
pub(super) fn names() -> Vec<&'static str> {
    METHODS.iter().map(|method| method.name).collect()
}

/// The command that a request stands for.
///
/// # Errors
/// As the command line refuses it: an unknown method, a parameter that is unknown, missing or wrong.
pub(super) fn parse(call: &MethodCall) -> Result<Cli, Error> {
    let method = METHODS
        .iter()
        .find(|method| method.name == call.method)
        .ok_or_else(|| {
            Error::usage(
                format!("there is no method '{}'", call.method),
                format!("available methods: {}", names().join(", ")),
            )
        })?;
    let line = method.command_line(call.params.clone())?;
    args::parse(line).map_err(|refusal| refused(&refusal))
}

impl Method {
    fn command_line(&self, mut params: Map<String, Value>) -> Result<Vec<OsString>, Error> {
        let mut line: Vec<String> = ["aiex"]
            .iter()
            .chain(self.verb)
            .map(ToString::to_string)
            .collect();
        if let Some(name) = self.how {
            let how = params.remove(name).unwrap_or_default();
            let how = how
                .as_str()
                .filter(|how| how.starts_with(|c: char| c.is_ascii_lowercase()));
            line.push(
                how.ok_or_else(|| wrong(name, "a word such as rename-function"))?
                    .to_owned(),
            );
        }
        let mut operands = Vec::new();
        for name in self.operands {
            operands.extend(words(name, params.remove(*name).unwrap_or_default())?);
        }
        if self.name == "ask" && operands == ["-"] {
            return Err(wrong(
                "text",
                "a question; stdin is reserved for the protocol",
            ));
        }
        for (name, value) in params {
            let known = name.chars().all(|c| c.is_ascii_lowercase() || c == '_');
            if !known || ["help", "version"].contains(&name.as_str()) {
                return Err(Error::usage(
                    format!("{} has no parameter '{name}'", self.name),
                    "docs/serve-stdio.md lists the parameters",
                ));
            }
            let option = format!("--{}", name.replace('_', "-"));
            match value {
                Value::Bool(false) | Value::Null => {}
                Value::Bool(true) => line.push(option),
                value => line.extend(
                    words(&name, value)?
                        .iter()
                        .map(|word| format!("{option}={word}")),
                ),
            }
        }
        line.push("--".to_owned());
        line.extend(operands);
        Ok(line.into_iter().map(OsString::from).collect())
    }
}

/// A parameter as words of a command line; a list gives one word each, nothing gives none.
fn words(name: &str, value: Value) -> Result<Vec<String>, Error> {
    let word = |value: Value| match value {
        Value::String(text) => Ok(text),
        Value::Number(number) => Ok(number.to_string()),
        _ => Err(wrong(name, "a string, a number or a list of them")),
    };
    match value {
        Value::Null => Ok(Vec::new()),
        Value::Array(values) => values.into_iter().map(word).collect(),
        value => Ok(vec![word(value)?]),
    }
}

fn wrong(name: &str, expected: &str) -> Error {
    Error::usage(
        format!("'{name}' must be {expected}"),
        "docs/serve-stdio.md describes the parameters",
    )
}

/// The first paragraph of what the command line says about itself.
fn refused(refusal: &clap::Error) -> Error {
    let text = refusal.render().to_string();
    let message = match refusal.kind() {
        ErrorKind::DisplayHelp | ErrorKind::DisplayHelpOnMissingArgumentOrSubcommand => {
            "parameters are missing"
        }
        _ => text.trim_start_matches("error: "),
    };
    let message = message.split("\n\n").next().unwrap_or_default();
    let message: Vec<&str> = message.split_whitespace().collect();
    Error::usage(
        message.join(" "),
        "parameters are named after the command's options: dry_run is --dry-run",
    )
}

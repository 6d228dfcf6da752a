//! `aiex serve acp`: the agent of an editor, by versions 1 and 2 of the Agent Client Protocol (ADR 0019).
//!
//! Each request that needs the cluster is a served request, whose lines become updates. Ends when stdin does; turns go on.

mod json_rpc;
mod session_methods;
mod session_options;
mod updates;

use super::serve_stdio::{RawLine, next_line, too_long};
use crate::args::Global;
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use crate::output::line_out;
use crate::output::served_reply::{WriteLine, error_line};
use crate::person::ApprovalChoice;
use crate::served_commands::{Manner, Requests};
use aiex_proto::code::ErrorCode;
use json_rpc::{INVALID_REQUEST, METHOD_NOT_FOUND, PARSE_ERROR, failure, success, text};
use serde_json::{Value, json};
use session_options::{EditorSession, EditorSessions};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use updates::UpdateWriter;

/// Which version was agreed on.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum AcpVersion {
    V1,
    V2,
}

pub(super) fn run(invocation: &Invocation) -> Result<Exit, Error> {
    let global = Global {
        session: None,
        ..invocation.global.clone()
    };
    let mut agent = EditorAgent {
        requests: Requests::new(invocation, global),
        sessions: EditorSessions::default(),
        version: AcpVersion::V1,
    };
    let served = agent.serve();
    let in_flight = &agent.requests.in_flight;
    in_flight.detach_all();
    while in_flight.wait(Duration::from_secs(1)) > 0 {}
    served.map(|()| Exit::Done)
}

struct EditorAgent {
    requests: Requests,
    sessions: EditorSessions,
    version: AcpVersion,
}

impl EditorAgent {
    fn serve(&mut self) -> Result<(), Error> {
        let mut input = std::io::stdin().lock();
        loop {
            let answer = match next_line(&mut input)
                .map_err(|error| Error::internal(format!("stdin cannot be read: {error}")))?
            {
                RawLine::End => return Ok(()),
                RawLine::TooLong => Some(failure(
                    &Value::Null,
                    INVALID_REQUEST,
                    &too_long().to_string(),
                )),
                RawLine::Text(line) if line.trim_ascii().is_empty() => None,
                RawLine::Text(line) => match serde_json::from_slice(&line) {
                    Ok(message) => self.take(&message),
                    Err(error) => Some(failure(&Value::Null, PARSE_ERROR, &error.to_string())),
                },
            };
            answer.map_or(Ok(()), |answer| line_out(&answer.to_string()))?;
        }
    }

    /// Gives the answer, unless there is none or a thread will give it.
    fn take(&mut self, message: &Value) -> Option<Value> {
        let (params, in_flight) = (&message["params"], &self.requests.in_flight);
        match (message["method"].as_str(), message.get("id")) {
            (Some(method), Some(id)) => {
                let refused = |error| Some(json_rpc::response(id, &error_line(id, &error)));
                return self.request(id, method, params).unwrap_or_else(refused);
            }
            (Some("session/cancel"), None) => {
                in_flight.cancel(&prompt_key(&params["sessionId"]));
            }
            (Some("$/cancel_request"), None) => drop(in_flight.cancel(&params["requestId"])),
            (Some(_), None) => {}
            (None, Some(id)) => {
                let mut named = id.as_str()?.split(' ');
                let (session, call_id) = (named.next()?, named.next()?);
                let outcome = &message["result"]["outcome"];
                // that comes with a `session/cancel`, which ends the turn
                if outcome["outcome"] != "cancelled" {
                    let words = outcome["optionId"].as_str().unwrap_or("no").to_owned();
                    in_flight.answer(
                        &prompt_key(&session.into()),
                        ApprovalChoice {
                            call_id: call_id.to_owned(),
                            words,
                            plan: named.next().map(str::to_owned),
                        },
                    );
                }
            }
            (None, None) => {
                return Some(failure(
                    &Value::Null,
                    INVALID_REQUEST,
                    "expected one object with a method or an id",
                ));
            }
        }
        None
    }

    fn request(
        &mut self,
        id: &Value,
        method: &str,
        params: &Value,
    ) -> Result<Option<Value>, Error> {
        let (sessions, version) = (&self.sessions, self.version);
        let result = match method {
            "initialize" => self.initialize(params),
            "authenticate" => {
                return Err(Error::refused(
                    ErrorCode::Unauthenticated,
                    "logging in from the editor is not supported",
                    "set AIEX_TOKEN, or token in config.toml",
                ));
            }
            "session/set_mode" => sessions
                .with(params, |session| {
                    session.set("mode", text(params, "modeId")?)
                })
                .map(|()| json!({}))?,
            "session/set_config_option" => sessions.with(params, |session| {
                session.set(text(params, "configId")?, text(params, "value")?)?;
                Ok(json!({"configOptions": session.options(version)}))
            })?,
            "session/close" => {
                self.requests
                    .in_flight
                    .cancel(&prompt_key(&params["sessionId"]));
                sessions.remove(text(params, "sessionId")?);
                json!({})
            }
            "session/prompt" => return self.prompt(id, params),
            "session/new" | "session/load" | "session/resume" | "session/list"
            | "session/delete" => {
                let requests = match method {
                    "session/list" | "session/delete" if params["cwd"].is_null() => {
                        self.requests.clone()
                    }
                    _ => self.requests.at(directory(params)?),
                };
                let writer =
                    UpdateWriter::new(id.clone(), version, params["sessionId"].clone(), None);
                let (method, params, sessions) =
                    (method.to_owned(), params.clone(), sessions.clone());
                let work = move |invocation: &Invocation| {
                    let result =
                        session_methods::answer(invocation, &method, &params, &sessions, version)?;
                    invocation.output.document(&result).map(|()| Exit::Done)
                };
                return requests
                    .start_with(
                        id.clone(),
                        Global::default(),
                        Manner::default(),
                        write_with(writer),
                        work,
                    )
                    .map(|()| None);
            }
            _ => {
                return Ok(Some(failure(
                    id,
                    METHOD_NOT_FOUND,
                    &format!("there is no method {method}"),
                )));
            }
        };
        Ok(Some(success(id, result)))
    }

    fn initialize(&mut self, params: &Value) -> Value {
        let info = json!({"name": "aiex", "title": "Aiex", "version": env!("CARGO_PKG_VERSION")});
        if params["protocolVersion"].as_u64() >= Some(2) {
            self.version = AcpVersion::V2;
            let session = json!({"prompt": {"embeddedContext": {}, "image": {}}, "mcp": {"stdio": {}, "http": {}}, "delete": {}});
            return json!({"protocolVersion": 2, "info": info, "capabilities": {"session": session}});
        }
        let capabilities = json!({
            "loadSession": true, "promptCapabilities": {"embeddedContext": true, "image": true},
            "mcpCapabilities": {"http": true},
            "sessionCapabilities": {"list": {}, "resume": {}, "close": {}, "delete": {}},
        });
        json!({"protocolVersion": 1, "agentInfo": info, "agentCapabilities": capabilities, "authMethods": []})
    }

    fn prompt(&self, id: &Value, params: &Value) -> Result<Option<Value>, Error> {
        let session: EditorSession = self.sessions.with(params, |session| Ok(session.clone()))?;
        let repeat_key = params["idempotencyKey"].as_str().map(str::to_owned);
        if let Some((key, message_id)) = &session.last_prompt
            && repeat_key.as_ref() == Some(key)
        {
            return Ok(Some(success(id, json!({"messageId": message_id}))));
        }
        let (command, has_text) = session_methods::command(&params["prompt"], &session)?;
        let message_id = crate::session_calls::request_id();
        let accepted = json!({"type": "accepted", "content": params["prompt"]});
        let mut writer = UpdateWriter::new(
            id.clone(),
            self.version,
            params["sessionId"].clone(),
            Some(message_id.clone()),
        );
        writer.root.clone_from(&session.root);
        let global = Global {
            session: Some(text(params, "sessionId")?.to_owned()),
            ..Global::default()
        };
        let manner = Manner {
            text: has_text,
            color: false,
            questions: true,
        };
        let work = move |invocation: &Invocation| {
            invocation
                .output
                .line(&accepted)
                .and_then(|()| super::run(invocation, command))
        };
        let mut requests = self.requests.at(session.root);
        requests.background = session.background;
        requests.links = session.links;
        requests.start_with(
            prompt_key(&params["sessionId"]),
            global,
            manner,
            write_with(writer),
            work,
        )?;
        self.sessions.with(params, |session| {
            session.last_prompt = repeat_key.map(|key| (key, message_id));
            Ok(None)
        })
    }
}

/// What a session's one prompt is known by among the requests; no id of the editor can be a list.
fn prompt_key(session: &Value) -> Value {
    json!(["prompt", session])
}

fn directory(params: &Value) -> Result<PathBuf, Error> {
    let cwd = PathBuf::from(text(params, "cwd")?);
    cwd.is_absolute()
        .then_some(cwd)
        .ok_or_else(|| Error::usage("cwd must be an absolute path", ""))
}

fn write_with(writer: UpdateWriter) -> WriteLine {
    let writer = std::sync::Mutex::new(writer);
    Arc::new(move |line| {
        let mut writer = writer.lock().map_err(|_| {
            Error::internal("internal error: could not send an update to the editor: an earlier update panicked")
        })?;
        let messages = writer.messages(&serde_json::from_str(line).unwrap_or_default());
        // an editor that is gone has closed our input, too, and that detaches
        let _editor_may_be_gone = messages
            .iter()
            .try_for_each(|message| line_out(&message.to_string()));
        Ok(())
    })
}

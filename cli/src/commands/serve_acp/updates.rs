//! Turns the lines of one served request into what an editor is sent: updates, requests for permission, the answer.

use super::AcpVersion::{self, V1, V2};
use super::json_rpc::{notification, response, success};
use super::session_methods::COMMANDS;
use crate::approval::wording;
use crate::present::plan::{one_line, summary, title, visible};
use crate::present::team_events;
use crate::present::verification_line::ladder;
use crate::session_calls::request_id;
use crate::theme::Theme;
use aiex_contract::{Event, PlannedEffect, text_of};
use aiex_tool_calls::edit::unified_diff;
use aiex_tool_calls::headline;
use aiex_tool_calls::{Effect, UpdateSteps, effect_of};
use aiex_tools::FileChange;
use serde::Deserialize as _;
use serde_json::{Value, json};
use std::path::PathBuf;

const TITLE_CHARS_MAX: usize = 2_000;

pub(super) struct UpdateWriter {
    request: Value,
    version: AcpVersion,
    /// Null until a new session has its id.
    session: Value,
    pub(super) root: PathBuf,
    /// The id of the person's message, when the request is a prompt.
    prompt: Option<String>,
    /// The id of the answer that is written, and what the editor has of it.
    answer: (String, String),
    /// Warnings from before the session was known.
    early: Vec<String>,
    /// Names and descriptions of the custom commands.
    commands: Vec<(String, String)>,
    out: Vec<Value>,
}

impl UpdateWriter {
    pub(super) fn new(
        request: Value,
        version: AcpVersion,
        session: Value,
        prompt: Option<String>,
    ) -> Self {
        Self {
            request,
            version,
            session,
            root: PathBuf::new(),
            prompt,
            answer: (request_id(), String::new()),
            early: Vec::new(),
            commands: Vec::new(),
            out: Vec::new(),
        }
    }

    pub(super) fn messages(&mut self, line: &Value) -> Vec<Value> {
        match line.get("event") {
            Some(event) => self.line(event),
            None if self.prompt.is_some() => self.prompt_ended(line),
            None => self.answered(line),
        }
        std::mem::take(&mut self.out)
    }

    fn line(&mut self, line: &Value) {
        let text = line["text"].as_str().unwrap_or_default();
        match (line["type"].as_str().unwrap_or_default(), self.version) {
            ("event", _) => Event::received(&line["event"])
                .into_iter()
                .for_each(|event| self.event(event)),
            ("delta", _) if line["kind"] == "text" => self.write(text),
            ("delta", _) if line["kind"] == "thinking" => self.chunk(
                "agent_thought_chunk",
                &format!("{}-thought", self.answer.0),
                text,
            ),
            ("delta", _) if text.starts_with(aiex_contract::RETRYING) => self.remark(text),
            ("answer_restarted", _) => self.restart(),
            ("question", _) => self.ask(line),
            ("approval", _) => self.state("running"),
            ("warning", _) => self.remark(text),
            ("commands", _) => {
                self.commands = Vec::deserialize(&line["commands"]).unwrap_or_default();
            }
            ("project", _) => self.root = line["root"].as_str().unwrap_or_default().into(),
            ("accepted", V2) => {
                self.out
                    .push(success(&self.request, json!({"messageId": self.prompt})));
                self.update(
                    "user_message",
                    json!({"messageId": self.prompt, "content": line["content"]}),
                );
                self.state("running");
            }
            ("reopened", V2) => {
                if line["replayed"] == true {
                    self.update("replay_complete", json!({}));
                }
                self.state("idle");
            }
            _ => {}
        }
    }

    fn event(&mut self, event: Event) {
        match event {
            Event::TurnStarted {
                request_id, task, ..
            } if self.prompt.is_none() => {
                self.chunk("user_message_chunk", &request_id, &task.asked());
            }
            Event::TurnStarted { turn: 1, task, .. } => {
                self.update("session_info_update", json!({"title": task.headline()}));
            }
            Event::ModelCallIntended { call_id, .. } => self.answer = (call_id, String::new()),
            Event::ModelReplied { content, .. } => {
                let whole = text_of(&content);
                if !whole.starts_with(&self.answer.1) {
                    self.restart();
                }
                self.write(&whole[self.answer.1.len()..]);
            }
            Event::ToolCallIntended {
                call_id,
                name,
                arguments,
                ..
            } => {
                self.call_intended(&call_id, &name, &arguments);
            }
            Event::ApprovalDecided {
                call_id,
                granted: true,
                ..
            } => self.update(
                "tool_call_update",
                json!({"toolCallId": call_id, "status": "in_progress"}),
            ),
            Event::ToolCallFinished {
                call_id,
                status,
                output,
                changes,
                verdict,
                ..
            } => {
                let mut content: Vec<_> = changes
                    .iter()
                    .map(|change| self.diff(&change.shown()))
                    .collect();
                content.push(verbatim(&verdict.map_or_else(
                    || {
                        output
                            .text()
                            .and_then(aiex_contract::image_of)
                            .map_or_else(|| output.shown(), |it| it.0.to_owned())
                    },
                    |verdict| ladder(&verdict, Theme::default()),
                )));
                let status = if status == "ok" {
                    "completed"
                } else {
                    "failed"
                };
                self.update(
                    "tool_call_update",
                    json!({"toolCallId": call_id, "status": status, "content": content}),
                );
            }
            other => self.remark(&team_events::line(&other, Theme::default()).unwrap_or_default()),
        }
    }

    fn call_intended(&mut self, call_id: &str, name: &str, arguments: &str) {
        if let Some(steps) = UpdateSteps::of_call(name, arguments) {
            let entries = steps
                .iter()
                .map(|it| json!({"content": it.text, "priority": "medium", "status": it.status}));
            let entries = Value::from_iter(entries);
            match self.version {
                V1 => self.update("plan", json!({"entries": entries})),
                V2 => self.update(
                    "plan_update",
                    json!({"plan": {"type": "items", "planId": "steps", "entries": entries}}),
                ),
            }
        }
        let kind = kind(name);
        let input: Value = serde_json::from_str(arguments).unwrap_or_default();
        let locations = Vec::from_iter(
            input["path"]
                .as_str()
                .map(|path| json!({"path": self.absolute(path)})),
        );
        let call = json!({
            "toolCallId": call_id, "title": headline(name, arguments), "name": name, "kind": kind,
            "status": "pending", "locations": locations, "rawInput": input,
        });
        self.update(
            if self.version == V1 {
                "tool_call"
            } else {
                "tool_call_update"
            },
            call,
        );
    }

    /// The id says whose answer it is, so nothing has to be remembered.
    fn ask(&mut self, question: &Value) {
        let text = |key: &str| question[key].as_str().unwrap_or_default();
        let call = self.asked_call(question);
        let option =
            |id: &str, name: &str, kind: &str| json!({"optionId": id, "name": name, "kind": kind});
        let lasting = match text("rule") {
            "" => option("all", "Allow all for this turn", "allow_always"),
            rule => option("rule", &format!("Always allow {rule}"), "allow_always"),
        };
        let lasting =
            (question["needs"].get(0).is_none() || !text("rule").is_empty()).then_some(lasting);
        let options = Vec::from_iter(
            [option("yes", "Allow", "allow_once")]
                .into_iter()
                .chain(lasting)
                .chain([option("no", "Deny", "reject_once")]),
        );
        let params = match self.version {
            V1 => json!({"sessionId": self.session, "options": options, "toolCall": call}),
            V2 => json!({
                "sessionId": self.session, "options": options, "title": wording(text("name")) + "?",
                "subject": {"type": "tool_call", "toolCall": call},
            }),
        };
        let mut request = notification("session/request_permission", params);
        let session = self.session.as_str().unwrap_or_default();
        request["id"] = format!("{session} {} {}", text("call_id"), text("plan"))
            .trim_end()
            .into();
        self.state("requires_action");
        self.out.push(request);
    }

    /// Stands by itself: editors draw a request without what they were told of the call before, and some only its first part.
    fn asked_call(&self, question: &Value) -> Value {
        let text = |key: &str| question[key].as_str().unwrap_or_default();
        let plan = PlannedEffect::deserialize(&question["effect"]).ok();
        let files = match &plan {
            Some(PlannedEffect::Change { files }) => &files[..],
            _ => &[],
        };
        let changes = Vec::<FileChange>::deserialize(&question["changes"]).unwrap_or_default();
        let hides = files
            .iter()
            .flat_map(|it| &it.diff)
            .any(|diff| visible(diff) != diff.replace("\r\n", "\n"));
        let mut content = Vec::new();
        if changes.is_empty() || hides || question["repeated"] == true {
            content.push(verbatim(text("preview")));
        } else if files.len() > 1 || files.iter().any(|file| file.after.is_none()) {
            content.push(verbatim(&summary(files).join("\n")));
        }
        content.extend(changes.iter().map(|change| self.diff(change)));
        let whole = plan.as_ref().map_or_else(
            || {
                format!(
                    "{}: {}",
                    wording(text("name")),
                    one_line(text("preview").trim())
                )
            },
            title,
        );
        let cut = if whole.chars().nth(TITLE_CHARS_MAX).is_some() {
            " … (truncated; the rest is below)"
        } else {
            ""
        };
        let locations = files
            .iter()
            .map(|file| json!({"path": self.absolute(&file.path)}));
        json!({
            "toolCallId": text("call_id"), "title": format!("{whole:.TITLE_CHARS_MAX$}{cut}"), "kind": kind(text("name")),
            "locations": Vec::from_iter(locations), "content": content,
            "rawInput": serde_json::from_str::<Value>(text("arguments")).unwrap_or_default(),
        })
    }

    fn diff(&self, change: &FileChange) -> Value {
        let (path, before, after) = (
            self.absolute(&change.path),
            change.before.as_deref(),
            change.after.as_deref(),
        );
        let operation = match (self.version, before, after) {
            (V1, ..) => {
                return json!({"type": "diff", "path": path, "oldText": before, "newText": after.unwrap_or_default()});
            }
            (V2, None, _) => "add",
            (V2, _, None) => "delete",
            (V2, ..) => "modify",
        };
        let diff = unified_diff(&path, before, after)
            .replacen("--- a//", "--- /", 1)
            .replacen("+++ b//", "+++ /", 1);
        let patch =
            json!({"format": "git_patch", "text": format!("diff --git {path} {path}\n{diff}")});
        json!({"type": "diff", "changes": [{"operation": operation, "path": path}], "patch": patch})
    }

    fn prompt_ended(&mut self, last: &Value) {
        self.remark(last["text"].as_str().unwrap_or_default());
        let end = &last["result"]["end"];
        let reason = match (end["end"].as_str(), last["error"]["code"].as_str()) {
            (Some("cancelled"), _) | (_, Some("interrupted")) => "cancelled",
            (Some("limit_reached"), _) if end["limit"] == "tokens" => "max_tokens",
            (Some("limit_reached"), _) => "max_turn_requests",
            (_, None | Some("approval_denied")) => "end_turn",
            _ => "error",
        };
        let failed = response(&self.request, last);
        match (self.version, reason) {
            (V1, "error") => self.out.push(failed),
            (V1, _) => self
                .out
                .push(success(&self.request, json!({"stopReason": reason}))),
            (V2, "error") => self.update(
                "state_update",
                json!({"state": "idle", "stopReason": reason, "error": failed["error"]}),
            ),
            (V2, _) => self.update(
                "state_update",
                json!({"state": "idle", "stopReason": reason}),
            ),
        }
    }

    fn answered(&mut self, last: &Value) {
        self.out.push(response(&self.request, last));
        // only a session that was opened has options
        if last["result"]["configOptions"].is_null() {
            return;
        }
        if self.session.is_null() {
            self.session = last["result"]["sessionId"].clone();
        }
        let custom = self
            .commands
            .iter()
            .filter(|(name, _)| COMMANDS.iter().all(|it| it.0 != name));
        let commands = COMMANDS
            .into_iter()
            .chain(custom.map(|(name, does)| (&**name, &**does, "")));
        let commands = commands.map(|(name, does, hint)| match self.version {
            V1 => json!({"name": name, "description": does, "input": {"hint": hint}}),
            V2 => json!({"type": "command", "name": name, "description": does, "input": {"type": "text", "hint": hint}}),
        });
        let commands = Vec::from_iter(commands);
        self.update(
            "available_commands_update",
            json!({"availableCommands": commands}),
        );
        self.remark(&self.early.join("\n\n"));
    }

    fn write(&mut self, text: &str) {
        self.answer.1.push_str(text);
        self.chunk("agent_message_chunk", &self.answer.0.clone(), text);
    }

    /// Version 1 cannot take words back.
    fn restart(&mut self) {
        match self.version {
            _ if self.answer.1.is_empty() => {}
            V1 => self.write("\n\n(the answer restarts)\n\n"),
            V2 => self.update(
                "agent_message",
                json!({"messageId": self.answer.0, "content": []}),
            ),
        }
        self.answer.1.clear();
    }

    fn remark(&mut self, text: &str) {
        if self.session.is_null() {
            self.early.push(text.to_owned());
        } else if !text.is_empty() {
            self.chunk(
                "agent_message_chunk",
                &request_id(),
                &format!("\n\n{text}\n\n"),
            );
        }
    }

    fn chunk(&mut self, kind: &str, message_id: &str, text: &str) {
        if !text.is_empty() {
            self.update(
                kind,
                json!({"messageId": message_id, "content": {"type": "text", "text": text}}),
            );
        }
    }

    fn state(&mut self, state: &str) {
        if self.version == V2 {
            self.update("state_update", json!({"state": state}));
        }
    }

    fn update(&mut self, kind: &str, mut update: Value) {
        update["sessionUpdate"] = kind.into();
        self.out.push(notification(
            "session/update",
            json!({"sessionId": self.session, "update": update}),
        ));
    }

    fn absolute(&self, path: &str) -> String {
        self.root.join(path).display().to_string()
    }
}

fn kind(tool: &str) -> &'static str {
    match effect_of(tool) {
        Some(Effect::Read) => "read",
        Some(Effect::Write) => "edit",
        Some(Effect::Execute | Effect::Check) => "execute",
        None => "other",
    }
}

/// Editors read Markdown; in a fence that the text cannot close it stays as it is.
fn verbatim(text: &str) -> Value {
    let longest = text
        .split(|letter| letter != '`')
        .map(str::len)
        .max()
        .unwrap_or_default();
    let fence = "`".repeat(longest.max(2) + 1);
    json!({"type": "content", "content": {"type": "text", "text": format!("{fence}\n{}\n{fence}", text.trim_end())}})
}

//! What the lines of the chat's requests mean.

use super::dialogs::ApprovalDialog;
use super::modes::PLAN_QUESTION;
use super::session_picker::SessionPicker;
use super::status_line::{ClusterFacts, SessionPresence};
use super::{Chat, ChatAction, Purpose, TAIL_EVENTS};
use crate::approval::LIMIT_QUESTION;
use crate::cost;
use crate::session_calls::command_note;
use crate::theme::Theme;
use aiex_contract::{Event, Task, Usage};
use serde::Deserialize as _;
use serde_json::{Value, json};

/// Commands before a session whose output its first request gets.
const EARLY_NOTES_MAX: usize = 20;

impl Chat {
    pub(super) fn hear(&mut self, line: &Value) {
        let id = line["id"].as_u64().unwrap_or_default();
        match (self.requests.get(&id).cloned(), line.get("event")) {
            (None, _) => {}
            (Some(Purpose::Follow), Some(event)) => self.followed(event),
            (Some(purpose), Some(event)) => self.said(id, &purpose, event),
            (Some(purpose), None) => {
                self.requests.remove(&id);
                self.approvals.retain(|it| it.request != Some(id));
                for dialog in &mut self.approvals {
                    dialog
                        .answered_by
                        .take_if(|by| *by == id && line["error"].is_object());
                }
                self.ended(purpose, line);
            }
        }
        if !self.conversation.is_running() {
            self.conversation
                .told(&std::mem::take(&mut self.untold_cost));
        }
        while !self.is_busy()
            && let Some(next) = self.queue.pop_front()
        {
            self.submit(next, false);
        }
    }

    fn followed(&mut self, line: &Value) {
        match text(&line["type"]) {
            "event" => {
                let Some(event) = Event::received(&line["event"]) else {
                    return;
                };
                self.approvals
                    .retain(|it| it.request.is_some() || !it.is_settled_by(&event));
                if let Event::TurnStarted {
                    task: Task::Ask { .. },
                    model,
                    ..
                } = &event
                {
                    self.session_model = Some(model.clone());
                }
                if let Event::Background(step) = &event {
                    self.facts.follow_worker(step);
                }
                let seq = line["seq"].as_u64().unwrap_or_default();
                self.conversation.event(seq, text(&line["actor"]), event);
            }
            "delta" if line["kind"] == "text" => self.conversation.write(text(&line["text"])),
            "delta"
                if line["kind"] == "progress"
                    && text(&line["text"]).starts_with(aiex_contract::RETRYING) =>
            {
                self.conversation
                    .warned(&crate::output::printable(text(&line["text"])));
            }
            "delta" => self.conversation.doing(text(&line["text"])),
            "answer_restarted" => self.conversation.restart_answer(),
            "question" => self.asked(line, None),
            "presence" => self.present(SessionPresence::deserialize(line).unwrap_or_default()),
            "caught_up" => {
                self.shown();
                self.take_tools();
            }
            "reconnecting" => self.facts.is_connected = false,
            "attached" => {
                (self.facts.is_connected, self.facts.node) =
                    (true, text(&line["node_id"]).to_owned());
            }
            _ => {}
        }
    }

    /// A question replaces the one about an earlier plan of its call.
    fn asked(&mut self, line: &Value, request: Option<u64>) {
        self.approvals
            .retain(|it| it.request != request || it.call_id != line["call_id"]);
        self.approvals.extend(ApprovalDialog::read(line, request));
    }

    fn shown(&mut self) {
        for told in self.loading.take().unwrap_or_default() {
            self.conversation.told(&told);
        }
    }

    /// Takes the tools of a waiting turn when we come or are handed the session, never later: the machine that has them
    /// may only be reconnecting.
    fn present(&mut self, presence: SessionPresence) {
        let drove = self.facts.presence.is_some() && self.facts.drives();
        let (project, lacks_tools) = (presence.project.clone(), presence.lacks_tools());
        self.conversation.knows_of(presence.running_turn);
        self.conversation.you.clone_from(&presence.you);
        self.facts.presence = Some(presence);
        if !drove && self.facts.drives() && self.request(Purpose::is_exclusive).is_none() {
            self.actions.push(ChatAction::FindProject(project));
            self.facts.owes_tools = true;
        }
        self.facts.owes_tools &= lacks_tools;
        self.take_tools();
    }

    fn take_tools(&mut self) {
        if self.loading.is_none()
            && std::mem::take(&mut self.facts.owes_tools)
            && !self.facts.is_on_worker
        {
            self.run_words(&["resume", "session"], Purpose::Turn);
        }
    }

    fn said(&mut self, id: u64, purpose: &Purpose, line: &Value) {
        match text(&line["type"]) {
            "progress" => self.conversation.doing(text(&line["text"])),
            "output" => self.conversation.command_printed(text(&line["text"])),
            "note" => self.conversation.told(text(&line["text"])),
            "warning" => self.conversation.warned(text(&line["text"])),
            "question" => self.asked(line, Some(id)),
            "approval" => self.approvals.retain(|it| it.call_id != line["call_id"]),
            "session" if *purpose == Purpose::Turn => {
                self.is_unused = self.session.is_none();
                self.go_on_in(text(&line["session_id"]));
            }
            "event" if line["event"]["turn"].is_number() => {
                self.is_unused = false;
                self.early_notes.clear();
            }
            _ => {}
        }
    }

    fn go_on_in(&mut self, session: &str) {
        if self.session.get_or_insert_with(|| session.to_owned()) == session {
            self.follow(TAIL_EVENTS);
        } else {
            self.switch_to(Some(session.to_owned()), TAIL_EVENTS);
        }
    }

    fn ended(&mut self, purpose: Purpose, line: &Value) {
        let (result, error) = (&line["result"], &line["error"]);
        let mut is_told = !error.is_object() || !result.is_null();
        let [code, message, hint] = ["code", "message", "hint"].map(|key| text(&error[key]));
        // One cause, such as a revoked token, ends both the turn and the stream of its events.
        is_told |= matches!(purpose, Purpose::Follow | Purpose::Turn)
            && self.conversation.ends_with_error(code, message, hint);
        if purpose.is_exclusive() {
            self.prompt.mentions.expire();
            self.conversation.activity.clear();
        }
        match purpose {
            Purpose::Follow => {
                self.shown();
                self.conversation.lost();
                self.approvals.retain(|it| it.request.is_some());
                self.facts.presence = None;
            }
            Purpose::Status => is_told |= self.learn(result),
            Purpose::Turn => self.turn_ended(result),
            Purpose::Command => {
                let said = line["text"].as_str();
                self.early_notes.extend(
                    self.early_command
                        .take()
                        .zip(said)
                        .map(|(typed, said)| command_note(&typed, said)),
                );
                self.early_notes
                    .drain(..self.early_notes.len().saturating_sub(EARLY_NOTES_MAX));
            }
            Purpose::Review if line["text"].is_string() => {
                self.conversation.activity.clear();
                return self.conversation.explained(text(&line["text"]).trim_end());
            }
            Purpose::Sessions if !result.is_null() => {
                self.picker = SessionPicker::read(result);
                if self.picker.is_none() {
                    self.conversation.told("this project has no sessions");
                }
            }
            Purpose::Rewind if !result.is_null() => {
                self.go_on_in(text(&result["session_id"]));
                if self.prompt.is_empty() {
                    self.prompt.set(text(&result["asked"]));
                }
            }
            Purpose::Steer(words) if error.is_object() && code != "permission_denied" => {
                self.remark = format!("queued: {message}");
                return self.enqueue(words);
            }
            _ => {}
        }
        match &mut self.loading {
            Some(later) => later.push(text(&line["text"]).to_owned()),
            None => self.conversation.told(text(&line["text"])),
        }
        if !is_told {
            self.conversation.failed(code, message, hint);
        }
    }

    fn turn_ended(&mut self, result: &Value) {
        let following = self.request(|it| *it == Purpose::Follow);
        let turn = u32::deserialize(&result["turn"])
            .ok()
            .filter(|_| following.is_some());
        self.conversation.request_ended(turn);
        self.refresh_status();
        if result["end"]["end"] == "limit_reached" {
            self.asked(
                &json!({"call_id": LIMIT_QUESTION, "name": LIMIT_QUESTION}),
                None,
            );
        }
        let usage = Usage::deserialize(&result["usage_with_subtasks"]).ok();
        if let Some(usage) = usage.filter(|it| *it != Usage::default()) {
            let line = cost::line(&usage, result["micro_dollars"].as_u64());
            self.untold_cost = Theme { enabled: true }.faint(&line);
        }
        if std::mem::take(&mut self.is_planning)
            && result["end"]["end"] == "completed"
            && self.queue.is_empty()
        {
            text(&result["text"]).clone_into(&mut self.last_plan);
            self.asked(
                &json!({"call_id": PLAN_QUESTION, "name": PLAN_QUESTION}),
                None,
            );
        }
        // a session whose first turn was refused is put away
        if std::mem::take(&mut self.is_unused)
            && let Some(id) = following
        {
            self.requests.remove(&id);
            self.actions.push(ChatAction::Cancel { id });
            self.conversation.forget_session();
            (self.session, self.loading, self.facts.presence) = (None, None, None);
        }
    }

    /// Takes in `show status`; true when one came before.
    fn learn(&mut self, status: &Value) -> bool {
        let now = ClusterFacts::deserialize(status).unwrap_or_default();
        let known = self.facts.cluster.iter().flat_map(|it| &it.awaited_calls);
        let is_new = |call: &String| {
            !self.conversation.has_call(call) && known.clone().all(|other| other != call)
        };
        if self.loading.is_none() && now.awaited_calls.iter().any(is_new) {
            self.conversation
                .told("another session asks for your approval: /list approvals");
        }
        if !now.user.is_empty() {
            self.conversation.you.clone_from(&now.user);
        }
        self.facts.cluster.replace(now).is_some()
    }
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

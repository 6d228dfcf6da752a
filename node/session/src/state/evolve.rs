//! How each event changes the state. One small function per event that does more than set a field.

use super::{
    AbandonedCall, Approval, FinishedToolCall, OpenModelCall, OpenToolCall, REMEMBERED_MIN, State,
    Status, Turn, TurnRequest, dangling_tool_uses,
};
use aiex_contract::{ContentBlock, Event, Message, Recorded, Role, Seq, Task};
use std::collections::BTreeMap;

/// What a model reads in place of a result that never came.
const NO_RESULT: &str = "No result: the turn ended before the tool answered.";
/// What a model reads for a call that was never dispatched.
const NOT_RUN: &str = "Not run.";

impl State {
    /// Takes one committed event into account.
    pub fn evolve(&mut self, recorded: &Recorded) {
        self.head = recorded.seq;
        self.updated_at_unix_ms = recorded.at_unix_ms;
        self.keep_for_forks(recorded);
        match &recorded.event {
            Event::SessionCreated {
                title,
                project,
                owner,
                forked_from,
            } => {
                self.status = Status::Idle;
                self.created_at_unix_ms = recorded.at_unix_ms;
                self.title.clone_from(title);
                self.project.clone_from(project);
                self.owner.clone_from(owner);
                self.forked_from = *forked_from;
            }
            Event::SessionRetitled { title } => self.title.clone_from(title),
            Event::SessionUnarchived => self.status = Status::Idle,
            Event::ConversationCompacted(compaction) => self.compact(compaction.kept_messages),
            Event::SessionArchived => self.status = Status::Archived,
            Event::NoteAdded { request_id, text } => self.notes.add(recorded, request_id, text),
            Event::TurnStarted { .. } => self.turn_started(recorded),
            Event::ModelCallIntended { .. } => self.model_call_intended(recorded),
            Event::ModelReplied { .. } => self.model_replied(&recorded.event),
            Event::ModelCallFailed { message, .. } => {
                if let Some(turn) = &mut self.turn {
                    turn.open_model_call = None;
                    turn.model_failure = Some(message.clone());
                }
            }
            Event::ToolCallIntended { .. } => self.tool_call_intended(recorded),
            Event::ToolCallFinished { .. } => self.tool_call_finished(&recorded.event),
            Event::TurnFinished { .. } => self.turn_finished(),
            Event::ToolsOffered { tools } => self.external_tools.clone_from(tools),
            Event::TurnSteered {
                request_id, text, ..
            } => {
                self.steered_by.push(request_id.clone());
                self.unread_steering.push(text.clone());
            }
            // they were those of the last driver's machine
            Event::SessionShared {
                role: Some(aiex_contract::SessionRole::Drive),
                ..
            } => self.external_tools.clear(),
            Event::CallPlanned { .. }
            | Event::ApprovalRequested { .. }
            | Event::ApprovalDecided { .. } => {
                self.question_changed(recorded);
            }
            Event::SessionShared { .. } | Event::ApprovalGiven { .. } | Event::Background(_) => {}
        }
        self.background.apply(recorded);
        self.access.apply(&self.owner, &recorded.event);
        self.deliver_steering();
    }

    /// Providers want results right behind their calls, so steering waits until none is open.
    fn deliver_steering(&mut self) {
        let waits =
            |turn: &Turn| turn.open_model_call.is_some() || !turn.open_tool_calls.is_empty();
        if self.unread_steering.is_empty()
            || self.turn.as_ref().is_some_and(waits)
            || !self.unanswered_tool_uses().is_empty()
        {
            return;
        }
        let text = std::mem::take(&mut self.unread_steering).join("\n\n");
        self.messages.push(Message {
            role: Role::User,
            content: vec![ContentBlock::Text { text }],
        });
    }

    fn question_changed(&mut self, recorded: &Recorded) {
        if let Event::ApprovalDecided {
            call_id,
            granted,
            by,
            reason,
            ..
        } = &recorded.event
            && let Some(call) = self.open_call(call_id)
        {
            call.approval = Some(Approval {
                granted: *granted,
                by: by.clone(),
                reason: reason.clone(),
            });
        }
        if let Event::ApprovalRequested { call_id, terms, .. } = &recorded.event
            && let Some(call) = self.open_call(call_id)
        {
            call.terms = Some((terms.clone(), recorded.at_unix_ms));
        }
        if let Event::CallPlanned {
            call_id,
            digest,
            plan,
            ..
        } = &recorded.event
            && let Some(call) = self.open_call(call_id)
        {
            call.approval = None;
            call.plan = Some(super::RecordedPlan {
                digest: digest.clone(),
                text: plan.clone(),
                is_first: call.plan.is_none(),
            });
        }
    }

    fn open_call(&mut self, call_id: &str) -> Option<&mut OpenToolCall> {
        let calls = &mut self.turn.as_mut()?.open_tool_calls;
        calls.iter_mut().find(|call| call.call_id == call_id)
    }

    fn turn_started(&mut self, recorded: &Recorded) {
        let Event::TurnStarted {
            turn,
            request_id,
            task,
            model,
            workspace_id,
        } = &recorded.event
        else {
            return;
        };
        self.status = Status::Running;
        self.turns = *turn;
        self.steered_by.clear();
        let request = TurnRequest {
            turn: *turn,
            task_digest: crate::codec::digest(task),
        };
        self.turn_requests.insert(request_id.clone(), request);
        forget_oldest(&mut self.turn_requests, |known| known.turn.into());
        self.turn = Some(Turn {
            number: *turn,
            request_id: request_id.clone(),
            task: task.clone(),
            model: model.clone(),
            workspace_id: workspace_id.clone(),
            started_at_unix_ms: recorded.at_unix_ms,
            worked_ms: 0,
            first_message: self.messages.len(),
            open_model_call: None,
            open_tool_calls: Vec::new(),
            finished_tool_calls: Vec::new(),
            model_calls: 0,
            model_failure: None,
            tool_calls: 0,
            usage: aiex_contract::Usage::default(),
            last_stop: None,
        });
        // An undo is the user's own action and no request to the model, so the conversation does not get it.
        if self.is_undoing() {
            return;
        }
        // The instruction stays the first block: that is what tells a prompt from results.
        let texts = std::iter::once(task.instruction()).chain(self.notes.read_out());
        let images = task.images().iter().filter_map(|image| {
            Some(ContentBlock::Image {
                media_type: image.media_type.clone(),
                data: image.data.text()?.to_owned(),
            })
        });
        let texts = texts.map(|text| ContentBlock::Text { text });
        self.messages.push(Message {
            role: Role::User,
            content: texts.chain(images).collect(),
        });
    }

    fn model_call_intended(&mut self, recorded: &Recorded) {
        let Event::ModelCallIntended {
            call_id,
            model,
            prompt_tokens,
            prompt_digest,
            shown,
            worked_ms,
            ..
        } = &recorded.event
        else {
            return;
        };
        // A provider refuses a conversation in which a tool use has no result.
        self.answer_dangling();
        if *prompt_tokens > 0 {
            self.last_model.clone_from(model);
        }
        if let Some(turn) = &mut self.turn {
            if !shown.is_empty() {
                self.shown.insert(turn.first_message, shown.clone());
            }
            // a node before 0.3.0 records none
            turn.worked_ms = turn.worked_ms.max(*worked_ms);
            turn.model_calls = turn.model_calls.saturating_add(1);
            turn.open_model_call = Some(OpenModelCall {
                call_id: call_id.clone(),
                model: model.clone(),
                prompt_tokens: *prompt_tokens,
                prompt_digest: prompt_digest.clone(),
                intended_at_unix_ms: recorded.at_unix_ms,
            });
        }
    }

    fn model_replied(&mut self, event: &Event) {
        let Event::ModelReplied {
            content,
            stop,
            usage,
            ..
        } = event
        else {
            return;
        };
        self.usage = self.usage.plus(*usage);
        if let Some(turn) = &mut self.turn {
            turn.open_model_call = None;
            turn.usage = turn.usage.plus(*usage);
            turn.last_stop = Some(*stop);
        }
        let calls = |block: &ContentBlock| matches!(block, ContentBlock::ToolUse { .. });
        // a node before 0.4.0 ran the calls of a refused reply
        if *stop == aiex_contract::StopReason::Refusal && !content.iter().any(calls) {
            self.leave_out_refused();
        } else if !content.is_empty() {
            self.messages.push(Message {
                role: Role::Assistant,
                content: content.clone(),
            });
        }
    }

    fn tool_call_intended(&mut self, recorded: &Recorded) {
        let Event::ToolCallIntended {
            call_id,
            tool_use_id,
            name,
            arguments,
            awaits_plan,
            ..
        } = &recorded.event
        else {
            return;
        };
        let tool_use_id = tool_use_id.as_ref().unwrap_or(call_id);
        let dangling = dangling_tool_uses(self.turn_messages());
        let asked_by_model = dangling.iter().any(|(id, _, _)| id == tool_use_id);
        // An own call cannot stand between the calls of a reply and their results. That is where the check before a
        // commit runs, and the commit's result tells the model if it failed.
        let is_check_within_reply = name == "verify" && !asked_by_model && !dangling.is_empty();
        let is_left_out = self.is_undoing() || is_check_within_reply;
        if !asked_by_model && !is_left_out {
            // The agent's own call: shown to the model as if it had asked, so that the result has its place.
            self.push_own_tool_use(tool_use_id, name, arguments);
        }
        if let Some(turn) = &mut self.turn {
            turn.tool_calls = turn.tool_calls.saturating_add(1);
            turn.open_tool_calls.push(OpenToolCall {
                call_id: call_id.clone(),
                tool_use_id: tool_use_id.clone(),
                name: name.clone(),
                arguments: arguments.clone(),
                intended_at_unix_ms: recorded.at_unix_ms,
                approval: None,
                terms: None,
                awaits_plan: *awaits_plan,
                plan: None,
                is_in_conversation: !is_left_out,
            });
        }
    }

    /// Adds a tool use to the last assistant message when that still waits for results, else as a new message.
    fn push_own_tool_use(&mut self, id: &str, name: &str, arguments: &str) {
        let block = ContentBlock::ToolUse {
            id: id.to_owned(),
            name: name.to_owned(),
            arguments: arguments.to_owned(),
        };
        match self.messages.last_mut() {
            Some(last) if last.role == Role::Assistant => last.content.push(block),
            _ => {
                self.answer_dangling();
                self.messages.push(Message {
                    role: Role::Assistant,
                    content: vec![block],
                });
            }
        }
    }

    fn tool_call_finished(&mut self, event: &Event) {
        let Event::ToolCallFinished {
            call_id,
            status,
            output,
            changes,
            verdict,
            ..
        } = event
        else {
            return;
        };
        let digest = crate::decide::outcome_digest(event);
        self.finished_calls
            .insert(call_id.clone(), (self.head, digest));
        forget_oldest(&mut self.finished_calls, |(seq, _)| *seq);
        let text = output.shown();
        let is_error = status != "ok";
        let failed_step = verdict
            .as_ref()
            .and_then(aiex_contract::Verdict::failed_step)
            .map(|it| it.name.clone());
        let late = self.abandoned_calls.remove(call_id);
        if late
            .as_ref()
            .map_or(self.is_undoing(), |late| late.is_of_undo)
        {
            self.notes.add_undo(changes);
        }
        if let Some(late) = late {
            self.replace_result(&late, &text, is_error, failed_step);
            return;
        }
        let Some(turn) = &mut self.turn else { return };
        let open = &mut turn.open_tool_calls;
        let Some(at) = open.iter().position(|call| call.call_id == *call_id) else {
            return;
        };
        let call = open.remove(at);
        let (text, image) = text_and_image(&call.name, text);
        turn.finished_tool_calls.push(FinishedToolCall {
            call_id: call.call_id,
            name: call.name,
            arguments: call.arguments,
            status: status.clone(),
            output: output.clone(),
            changed_paths: changes.iter().map(|change| change.path.clone()).collect(),
            verdict: verdict.clone(),
        });
        if !call.is_in_conversation {
            return;
        }
        self.push_result(call.tool_use_id, text, is_error, failed_step);
        if let Some(results) = self.messages.last_mut() {
            results.content.extend(image);
        }
    }

    /// Adds a result; results that answer one reply share one user message.
    fn push_result(
        &mut self,
        id: String,
        output: String,
        is_error: bool,
        failed_step: Option<String>,
    ) {
        let block = ContentBlock::ToolResult {
            failed_step,
            id,
            output,
            is_error,
        };
        let has_results = |m: &Message| {
            let is_result = |b: &ContentBlock| matches!(b, ContentBlock::ToolResult { .. });
            m.role == Role::User && m.content.iter().any(is_result)
        };
        match self.messages.last_mut() {
            Some(last) if has_results(last) => last.content.push(block),
            _ => self.messages.push(Message {
                role: Role::User,
                content: vec![block],
            }),
        }
    }

    fn replace_result(
        &mut self,
        late: &AbandonedCall,
        text: &str,
        failed: bool,
        step: Option<String>,
    ) {
        let Some(message) = late.message.and_then(|at| self.messages.get_mut(at)) else {
            return;
        };
        for block in &mut message.content {
            if let ContentBlock::ToolResult {
                id,
                output,
                is_error,
                failed_step,
            } = block
                && *id == late.tool_use_id
            {
                text.clone_into(output);
                *is_error = failed;
                failed_step.clone_from(&step);
            }
        }
    }

    fn answer_dangling(&mut self) {
        let ids: Vec<String> = dangling_tool_uses(self.turn_messages())
            .into_iter()
            .map(|(id, _, _)| id.to_owned())
            .collect();
        for id in ids {
            self.push_result(id, NOT_RUN.to_owned(), true, None);
        }
    }

    fn turn_finished(&mut self) {
        self.status = Status::Idle;
        let open = match &mut self.turn {
            Some(turn) => std::mem::take(&mut turn.open_tool_calls),
            None => Vec::new(),
        };
        for call in open {
            let mut message = None;
            if call.is_in_conversation {
                self.push_result(call.tool_use_id.clone(), NO_RESULT.to_owned(), true, None);
                message = self.messages.len().checked_sub(1);
            }
            let abandoned = AbandonedCall {
                turn: self.turns,
                tool_use_id: call.tool_use_id,
                message,
                is_of_undo: self.is_undoing(),
            };
            self.abandoned_calls.insert(call.call_id, abandoned);
        }
        forget_oldest(&mut self.abandoned_calls, |call| call.turn.into());
        self.answer_dangling();
        self.turn = None;
        self.forget_compacted();
    }

    /// Returns true while a turn runs that restores the files of an earlier turn.
    fn is_undoing(&self) -> bool {
        let task = self.turn.as_ref().map(|turn| &turn.task);
        matches!(task, Some(Task::Undo { .. }))
    }
}

/// Separates a tool's output into the text of its result and the image that it may hold.
fn text_and_image(tool: &str, output: String) -> (String, Option<ContentBlock>) {
    let shown = match tool {
        "read_file" => aiex_contract::image_of(&output).map(|image| ("", image)),
        name if name.starts_with(aiex_contract::EXTERNAL_TOOL_PREFIX) => {
            aiex_contract::text_and_image(&output)
        }
        _ => None,
    };
    let Some((before, (media_type, data))) = shown else {
        return (output, None);
    };

    let image = ContentBlock::Image {
        media_type: media_type.to_owned(),
        data: data.to_owned(),
    };
    let text = format!("{before}\nThe image follows.");
    (text.trim_start().to_owned(), Some(image))
}

/// Forgets in batches, so that an event costs a constant time on average.
fn forget_oldest<T>(known: &mut BTreeMap<String, T>, number: impl Fn(&T) -> Seq) {
    if known.len() < 2 * REMEMBERED_MIN {
        return;
    }
    let mut numbers: Vec<Seq> = known.values().map(&number).collect();
    numbers.sort_unstable();
    let oldest_kept = numbers[numbers.len() - REMEMBERED_MIN];
    known.retain(|_, it| number(it) >= oldest_kept);
}

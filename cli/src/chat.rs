//! A conversation that fills the terminal. What is asked runs as the verbs of the command line run, each a served request
//! whose lines come back here; this part only decides what a key or a line means, and draws.
//!
//! [`screen`] is the rim: it owns the terminal, and carries out each [`ChatAction`].

mod conversation;
mod draw;
pub(crate) mod event_loop;
mod highlighting;
mod input_box;
mod markdown;
mod slash_commands;
mod styled;
#[cfg(test)]
mod tests;

use crate::args::{Cli, Command, Global};
use crate::theme::Theme;
use aiex_contract::Event;
use conversation::Conversation;
use crossterm::event::{KeyCode, KeyEvent, KeyModifiers};
use input_box::Prompt;
use serde::Deserialize;
use serde_json::Value;
use slash_commands::SlashCommand;
use std::collections::VecDeque;
use std::time::Instant;

/// Questions that may wait for the running one.
const QUEUE_MAX: usize = 20;

/// What the rim is to do.
#[derive(Debug)]
pub(super) enum ChatAction {
    /// Run a verb; the lines it gives have this id.
    Run {
        id: u64,
        cli: Box<Cli>,
        text: bool,
    },
    /// Ask the running request to stop.
    Cancel {
        id: u64,
    },
    Answer {
        id: u64,
        call_id: String,
        words: &'static str,
    },
    /// Let the person write the prompt in their editor.
    Edit,
    Suspend,
    Leave,
}

/// Something that waits for yes or no.
#[derive(Debug, Deserialize)]
struct PendingApproval {
    call_id: String,
    name: String,
    #[serde(default)]
    reason: String,
    #[serde(default)]
    preview: String,
}

/// The request that runs.
#[derive(Debug)]
struct Work {
    id: u64,
    since: Instant,
    shows: Shows,
    cancelled: bool,
}

/// Where a request says what is to be shown.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Shows {
    /// In its events, as a turn does.
    Events,
    /// In the text of its last line.
    Text,
    /// In a list of events that were stored before.
    Earlier,
}

#[derive(Debug)]
pub(super) struct Chat {
    conversation: Conversation,
    prompt: Prompt,
    question: Option<PendingApproval>,
    work: Option<Work>,
    queue: VecDeque<String>,
    requests: u64,
    session: Option<String>,
    title: String,
    model: Option<String>,
    default_model: String,
    node: String,
    /// Lines between the last one and the bottom of the screen.
    above: usize,
    details: bool,
    /// Said in the last line until the next key.
    remark: String,
}

impl Chat {
    pub(super) fn new(theme: Theme, model: Option<String>) -> Self {
        Self {
            conversation: Conversation::new(theme),
            prompt: Prompt::new(),
            question: None,
            work: None,
            queue: VecDeque::new(),
            requests: 0,
            session: None,
            title: String::new(),
            model,
            default_model: String::new(),
            node: String::new(),
            above: 0,
            details: false,
            remark: String::new(),
        }
    }

    pub(super) fn is_working(&self) -> bool {
        self.work.is_some()
    }

    /// The session that is shown, once there is one.
    pub(super) fn session(&self) -> Option<&str> {
        self.session.as_deref()
    }

    pub(super) fn prompt_text(&self) -> String {
        self.prompt.text()
    }

    pub(super) fn set_prompt(&mut self, text: &str) {
        self.prompt.set(text.trim_end());
    }

    pub(super) fn set_files(&mut self, files: Vec<String>) {
        self.prompt.files = files;
    }

    /// Says something in the last line.
    pub(super) fn remark(&mut self, text: impl Into<String>) {
        self.remark = text.into();
    }

    /// Goes on with a session that was begun before, and shows what was said there.
    pub(super) fn resume(&mut self, session: String) -> ChatAction {
        let command = slash_commands::show_events(session.clone());
        self.session = Some(session);
        self.run(Global::default(), command, Shows::Earlier)
    }

    pub(super) fn paste(&mut self, text: &str) {
        if !self.prompt.paste(text) {
            self.remark("that is too long for a question: name a file instead");
        }
    }

    pub(super) fn key(&mut self, key: KeyEvent) -> Option<ChatAction> {
        self.remark.clear();
        let control = key.modifiers.contains(KeyModifiers::CONTROL);
        match key.code {
            KeyCode::Char('c') if control => return self.interrupt(),
            KeyCode::Esc if self.question.is_none() => return self.stop(),
            KeyCode::Char('z') if control => return Some(ChatAction::Suspend),
            KeyCode::Char('o') if control => self.details = !self.details,
            KeyCode::PageUp => self.above += 10,
            KeyCode::PageDown => self.above = self.above.saturating_sub(10),
            _ if self.question.is_some() => return self.answer(key.code),
            KeyCode::Char('d') if control && self.prompt.is_empty() => return self.leave(),
            KeyCode::Char('g') if control => return Some(ChatAction::Edit),
            KeyCode::Enter if key.modifiers.is_empty() => return self.enter(),
            _ => self.prompt.key(key),
        }
        None
    }

    fn answer(&mut self, key: KeyCode) -> Option<ChatAction> {
        let words = match key {
            KeyCode::Char('y' | 'Y') => "yes",
            KeyCode::Char('a' | 'A') => "all",
            KeyCode::Char('n' | 'N') | KeyCode::Esc => "no",
            _ => {
                self.remark("y: yes   a: all of this turn   n: no");
                return None;
            }
        };
        let question = self.question.take()?;
        if words != "no" {
            self.conversation
                .previewed(&question.call_id, &question.preview);
        }
        Some(ChatAction::Answer {
            id: self.work.as_ref()?.id,
            call_id: question.call_id,
            words,
        })
    }

    /// Esc: ends what runs.
    fn stop(&mut self) -> Option<ChatAction> {
        let work = self.work.as_mut()?;
        work.cancelled = true;
        Some(ChatAction::Cancel { id: work.id })
    }

    /// Ctrl-C: ends what runs, else empties the prompt, else leaves.
    fn interrupt(&mut self) -> Option<ChatAction> {
        if self.work.is_some() {
            self.question = None;
            return self.stop();
        }
        if self.prompt.is_empty() {
            return Some(ChatAction::Leave);
        }
        self.prompt.take();
        None
    }

    fn leave(&mut self) -> Option<ChatAction> {
        if self.work.is_some() {
            self.remark("a turn runs here: Esc ends it, then leave");
            return None;
        }
        Some(ChatAction::Leave)
    }

    fn enter(&mut self) -> Option<ChatAction> {
        if self.prompt.text().ends_with('\\') {
            self.prompt.key(KeyEvent::from(KeyCode::Backspace));
            self.prompt.key(KeyEvent::from(KeyCode::Enter));
            return None;
        }
        let text = self.prompt.take();
        self.above = 0;
        if text.is_empty() {
            return None;
        }
        if self.work.is_some() {
            if self.queue.len() >= QUEUE_MAX {
                self.prompt.set(&text);
                self.remark(format!("{QUEUE_MAX} questions wait already"));
            } else {
                self.queue.push_back(text);
            }
            return None;
        }
        self.begin(text)
    }

    fn begin(&mut self, text: String) -> Option<ChatAction> {
        let Some(line) = text.strip_prefix('/') else {
            self.conversation.asked(&text);
            let question = slash_commands::ask(text, self.model.clone());
            return Some(self.run(Global::default(), question, Shows::Events));
        };
        match slash_commands::read(line) {
            Ok(SlashCommand::Help) => self.help(),
            Ok(SlashCommand::New) => {
                self.session = None;
                self.title.clear();
                self.conversation
                    .told("a new session begins with the next question");
            }
            Ok(SlashCommand::Model(name)) => {
                self.remark(format!("asks {name} from now on"));
                self.model = Some(name);
            }
            Ok(SlashCommand::Quit) => return Some(ChatAction::Leave),
            Ok(SlashCommand::Verb(cli)) => {
                self.conversation.asked(&text);
                let shows = match slash_commands::runs_a_turn(&cli.command) {
                    true => Shows::Events,
                    false => Shows::Text,
                };
                return Some(self.run(cli.global, cli.command, shows));
            }
            Err(error) => {
                self.conversation.failed(&serde_json::json!({
                    "code": error.code(), "message": error.to_string(), "hint": error.hint(),
                }));
            }
        }
        None
    }

    fn run(&mut self, global: Global, command: Command, shows: Shows) -> ChatAction {
        self.requests += 1;
        self.work = Some(Work {
            id: self.requests,
            since: Instant::now(),
            shows,
            cancelled: false,
        });
        let session = global.session.or_else(|| self.session.clone());
        let global = Global { session, ..global };
        ChatAction::Run {
            id: self.requests,
            cli: Box::new(Cli { global, command }),
            text: shows == Shows::Text,
        }
    }

    fn help(&mut self) {
        let width = slash_commands::COMMANDS
            .iter()
            .map(|command| command.name.len())
            .max();
        let width = width.unwrap_or_default();
        let commands = slash_commands::COMMANDS
            .iter()
            .map(|command| format!("/{:width$}  {}\n", command.name, command.does));
        let keys = "\nEvery verb of `aiex --help` works with a / before it. @ names a file, Tab completes.\n\
                    Enter sends, a \\ before it or Ctrl-J begins a line, Ctrl-G opens your editor.\n\
                    Esc ends what runs, Ctrl-O shows all details, Page Up and Down scroll, Ctrl-D leaves.";
        self.conversation
            .told(&(commands.collect::<String>() + keys));
    }

    /// Takes a line of a request; what it leads to.
    pub(super) fn hear(&mut self, line: &Value) -> Option<ChatAction> {
        let ours = self.work.as_ref().is_some_and(|work| line["id"] == work.id);
        if let Some(event) = line.get("event") {
            if ours || line["id"] == 0 {
                self.event(event);
            }
            return None;
        }
        if line["id"] == 0 {
            self.started(line);
        }
        if !ours {
            return None;
        }
        let shows = self.work.take()?.shows;
        self.question = None;
        let text = match shows {
            Shows::Events if self.conversation.has_answer() => None,
            Shows::Events => line["result"]["text"].as_str(),
            Shows::Text => line["text"].as_str(),
            Shows::Earlier => {
                self.earlier(&line["result"]);
                None
            }
        };
        self.conversation.rest();
        if let Some(text) = text {
            self.conversation.told(text);
        }
        if line["error"].is_object() && line["result"].is_null() {
            self.conversation.failed(&line["error"]);
        }
        let next = self.queue.pop_front()?;
        self.begin(next)
    }

    fn earlier(&mut self, session: &Value) {
        let title = session["session"]["title"].as_str().unwrap_or_default();
        title.clone_into(&mut self.title);
        for event in session["events"].as_array().into_iter().flatten() {
            self.event(event);
        }
    }

    /// The answer to the first request, which found the cluster and its models.
    fn started(&mut self, line: &Value) {
        if line["error"].is_object() {
            self.conversation.failed(&line["error"]);
        }
        if let Some(name) = line["result"]["default_model"].as_str() {
            name.clone_into(&mut self.default_model);
        }
    }

    fn event(&mut self, event: &Value) {
        let text = event["text"].as_str().unwrap_or_default();
        match event["type"].as_str().unwrap_or("event") {
            "event" => {
                if let Some(event) = Event::received(&event["event"]) {
                    self.conversation.event(&event);
                }
            }
            "delta" if event["kind"] == "text" => self.conversation.write(text),
            "delta" | "progress" => {
                if let Some(line) = text.lines().rfind(|line| !line.trim().is_empty()) {
                    line.trim().clone_into(&mut self.conversation.activity);
                }
            }
            "answer_restarted" => self.conversation.restart_answer(),
            "note" | "warning" => self.conversation.told(text),
            "question" => self.question = PendingApproval::deserialize(event).ok(),
            "session" => {
                self.session = event["session_id"].as_str().map(str::to_owned);
                self.title = event["title"].as_str().unwrap_or_default().to_owned();
            }
            "attached" => event["node_id"]
                .as_str()
                .unwrap_or_default()
                .clone_into(&mut self.node),
            _ => {}
        }
    }
}

//! A conversation in the terminal. All it does is a verb of the command line, run as a served request whose lines come
//! back here. One of them follows the session, so what is stored, what is written right now and what somebody else does
//! all come the same way.
//!
//! [`Chat`] only decides. `event_loop` and `plain_mode` are its two rims, and `runner` starts the requests for both.

mod blocks;
mod conversation;
mod dialogs;
mod diff_view;
mod draw;
mod event_loop;
mod file_browser;
mod highlighting;
mod input_box;
mod keys;
mod markdown;
mod mentions;
mod modes;
mod pasted_texts;
mod plain_mode;
mod prompt_history;
mod raw_terminal;
mod replies;
mod runner;
mod session_picker;
pub(crate) mod slash_commands;
mod status_line;
mod styled;
mod submit;
#[cfg(test)]
mod tests;

use crate::args::{self, Cli};
use crate::chat_settings::{ChatSettings, ColorTheme};
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use crate::person::ApprovalChoice;
use conversation::Conversation;
use dialogs::{ApprovalDialog, RewindDialog};
use input_box::Prompt;
use runner::Runner;
use status_line::StatusFacts;
use std::collections::{BTreeMap, VecDeque};
use std::time::{Duration, Instant};

/// Events that are shown of a session at first.
const TAIL_EVENTS: u64 = 500;

/// `aiex chat`.
pub(crate) fn run(invocation: &Invocation, args: &args::Chat) -> Result<Exit, Error> {
    if invocation.output.json || !(args.plain || has_terminal(invocation)) {
        return Err(Error::usage(
            "a chat needs a terminal",
            "ask one question with: aiex ask TEXT; chat through pipes with --plain; programs use: aiex serve stdio",
        ));
    }
    let goes_on = args.r#continue || invocation.global.session.is_some();
    let session = goes_on.then(|| invocation.session_id(None)).transpose()?;
    open_with(invocation, session, args)
}

pub(crate) fn has_terminal(invocation: &Invocation) -> bool {
    invocation.environment.stdin_is_terminal
        && invocation.environment.stdout_is_terminal
        && !invocation.output.json
}

/// Runs until the person leaves.
pub(crate) fn open(
    invocation: &Invocation,
    session: Option<String>,
    model: Option<&str>,
    plain: bool,
) -> Result<Exit, Error> {
    let turn = args::TurnOptions {
        model: model.map(str::to_owned),
    };
    open_with(
        invocation,
        session,
        &args::Chat {
            plain,
            turn,
            ..Default::default()
        },
    )
}

fn open_with(
    invocation: &Invocation,
    session: Option<String>,
    args: &args::Chat,
) -> Result<Exit, Error> {
    let mut settings = invocation.settings(args.turn.model.as_deref())?;
    if invocation.environment.no_color || invocation.global.no_color {
        settings.chat.theme = ColorTheme::Mono;
    }
    settings.chat.plain |= args.plain || invocation.environment.is_dumb_terminal;
    let mut chat = Chat::new(settings.chat, settings.model);
    chat.mode.set(args.way.mode().unwrap_or(chat.settings.mode));
    chat.effort.clone_from(&args.way.effort);
    let mut runner = Runner::new(invocation, &mut chat)?;
    chat.switch_to(session, TAIL_EVENTS);
    for line in runner.find_commands(&mut chat) {
        chat.conversation.told(&crate::output::printable(&line));
    }
    chat.refresh_status();
    chat.submit(args.text.join(" ").trim().to_owned(), false);
    let ended = match chat.settings.plain {
        true => plain_mode::run(&mut chat, &mut runner),
        false => event_loop::run(&mut chat, &mut runner)
            .map_err(|error| Error::internal(format!("terminal error: {error}"))),
    };
    runner.leave(&mut chat);
    ended.map(|()| Exit::Done)
}

/// What the rim is to do.
#[derive(Debug)]
enum ChatAction {
    /// Run a verb; the lines it gives have this id.
    Run {
        id: u64,
        cli: Box<Cli>,
        text: bool,
    },
    Cancel {
        id: u64,
    },
    Answer {
        id: u64,
        choice: ApprovalChoice,
    },
    /// Work in this machine's checkout of a project.
    FindProject(String),
    ListMentions,
    ListFiles,
    /// Put the clipboard's image into the prompt.
    PasteImage,
    /// Show the background commands, or stop them.
    Background {
        stop: bool,
    },
    /// Their session is left.
    EndBackground,
    /// Let the person write the prompt in their editor.
    Edit,
    Suspend,
    Leave,
}

/// What a request is for, and so what its lines mean.
#[derive(Debug, Clone, PartialEq, Eq)]
enum Purpose {
    Follow,
    Status,
    /// Carries the tools of a turn.
    Turn,
    /// Prints a text.
    Verb,
    /// Changes files outside of turns, and prints a text.
    Command,
    Rewind,
    /// Prints a text that is never folded.
    Review,
    /// For the list to pick from.
    Sessions,
    /// Its event says all.
    Quiet,
    Steer(String),
}

impl Purpose {
    /// True when only one such may run.
    const fn is_exclusive(&self) -> bool {
        matches!(self, Self::Turn | Self::Command | Self::Rewind)
    }
}

#[derive(Debug, Default)]
struct Chat {
    settings: ChatSettings,
    conversation: Conversation,
    prompt: Prompt,
    /// The first one that is ours to answer is shown.
    approvals: Vec<ApprovalDialog>,
    rewind: Option<RewindDialog>,
    picker: Option<session_picker::SessionPicker>,
    browser: Option<file_browser::FileBrowser>,
    /// Its root; images are named from there.
    project: std::path::PathBuf,
    mode: aiex_executor::SharedMode,
    effort: Option<String>,
    /// The running request asks for a plan.
    is_planning: bool,
    last_plan: String,
    /// The line about a turn's cost, until that turn's end is on the screen.
    untold_cost: String,
    /// A long turn has ended; the rim rings once.
    wants_attention: bool,
    requests: BTreeMap<u64, Purpose>,
    last_id: u64,
    actions: Vec<ChatAction>,
    queue: VecDeque<String>,
    /// The running command of a chat without a session, and the notes of those that have ended.
    early_command: Option<String>,
    early_notes: Vec<String>,
    session: Option<String>,
    model: Option<String>,
    /// What the session asked last; it goes on with that unless the person chose a model.
    session_model: Option<String>,
    facts: StatusFacts,
    busy_since: Option<Instant>,
    /// What is told once the session is shown; `None` while it is.
    loading: Option<Vec<String>>,
    /// True from the making of a session until its first turn is seen.
    is_unused: bool,
    details: bool,
    /// True right after an Esc that had nothing to stop.
    escaped: bool,
    /// Said in the last line until the next key.
    remark: String,
}

impl Chat {
    fn new(settings: ChatSettings, model: Option<String>) -> Self {
        Self {
            settings,
            model,
            ..Self::default()
        }
    }

    fn request(&self, is_it: impl Fn(&Purpose) -> bool) -> Option<u64> {
        self.requests
            .iter()
            .find(|(_, purpose)| is_it(purpose))
            .map(|(id, _)| *id)
    }

    fn model(&self) -> Option<String> {
        self.model.clone().or_else(|| self.session_model.clone())
    }

    fn is_busy(&self) -> bool {
        self.loading.is_some()
            || self.conversation.is_running()
            || self.request(Purpose::is_exclusive).is_some()
    }

    /// The place of the approval that is shown. Where the tools are, only they ask: they know the files.
    fn shown_approval(&self) -> Option<usize> {
        let has_tools = self.request(|it| *it == Purpose::Turn).is_some();
        self.approvals
            .iter()
            .position(|it| it.answered_by.is_none() && (it.request.is_some() || !has_tools))
    }

    /// Lets the approval that is shown take answers once it has stood this long; true when it just began to.
    fn arm_approval(&mut self, after: Duration) -> bool {
        self.shown_approval()
            .is_some_and(|place| self.approvals[place].arm(after))
    }

    fn has_unsent_text(&self) -> bool {
        let is_unsent = |it: &Purpose| {
            matches!(it, Purpose::Steer(_))
                || (*it == Purpose::Turn && !self.conversation.is_running())
        };
        !self.queue.is_empty() || self.request(is_unsent).is_some()
    }

    /// Shows another session, or none.
    fn switch_to(&mut self, session: Option<String>, tail: u64) {
        if let Some(id) = self.request(|it| *it == Purpose::Follow) {
            self.requests.remove(&id);
            self.actions.push(ChatAction::Cancel { id });
        }
        self.approvals.retain(|it| it.request.is_some());
        (self.conversation, self.loading, self.facts.presence) = Default::default();
        (self.facts.is_on_worker, self.facts.owes_tools) = (false, false);
        (self.session, self.session_model) = (session, None);
        self.early_notes.clear();
        self.follow(tail);
    }

    fn follow(&mut self, tail: u64) {
        if self.session.is_some() && self.request(|it| *it == Purpose::Follow).is_none() {
            self.loading = Some(Vec::new());
            self.run_words(
                &["attach", "session", "--tail", &tail.to_string()],
                Purpose::Follow,
            );
        }
    }

    fn refresh_status(&mut self) {
        if self.request(|it| *it == Purpose::Status).is_none() {
            let model = self.model().map(|model| format!("--model={model}"));
            let words = ["show", "status"].into_iter().chain(model.as_deref());
            self.run_words(&Vec::from_iter(words), Purpose::Status);
        }
    }

    fn run_words(&mut self, words: &[&str], purpose: Purpose) {
        match slash_commands::parse(words) {
            Ok(cli) => self.run(cli, purpose),
            Err(error) => self
                .conversation
                .failed(error.code(), &error.to_string(), error.hint()),
        }
    }

    fn run(&mut self, mut cli: Box<Cli>, purpose: Purpose) {
        self.last_id += 1;
        cli.global.session = cli.global.session.or_else(|| self.session.clone());
        let text = matches!(
            purpose,
            Purpose::Verb | Purpose::Command | Purpose::Rewind | Purpose::Review
        );
        self.requests.insert(self.last_id, purpose);
        self.actions.push(ChatAction::Run {
            id: self.last_id,
            cli,
            text,
        });
    }
}

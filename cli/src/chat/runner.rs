//! Starts the chat's requests and brings their lines back to it. Ends with [`Runner::leave`].

use super::{Chat, ChatAction, mentions, raw_terminal};
use crate::args::Global;
use crate::custom_commands::CustomCommands;
use crate::error::Error;
use crate::exit_code::Exit;
use crate::images;
use crate::interrupt::Interrupt;
use crate::invocation::{Invocation, Workplace};
use crate::local_node::LocalNode;
use crate::output::served_reply::{WriteLine, error_line};
use crate::project::Project;
use crate::runtime::to_end;
use crate::served_commands::{Manner, Requests};
use serde_json::{Value, json};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::time::{Duration, Instant};

/// Lines that may wait for the screen; their requests wait beyond that.
const LINES_WAITING_MAX: usize = 1_024;
/// How long lines are taken in before keys have their turn.
const LISTEN_MAX: Duration = Duration::from_millis(3);
const STATUS_EVERY: Duration = Duration::from_secs(30);
/// Longest end of a process that was told to stop.
const STOP_WITHIN: Duration = Duration::from_secs(15);
const HISTORY_FILE: &str = "prompts.json";
const SAVE_EVERY: Duration = Duration::from_secs(2);

/// What comes from other threads.
enum Heard {
    Line(Value),
    Mentions(Vec<String>),
    Files(Vec<String>),
    Clipboard(Option<Vec<u8>>),
}

pub(super) struct Runner<'a> {
    pub(super) invocation: &'a Invocation,
    pub(super) workplace: Arc<Workplace>,
    requests: Requests,
    says: SyncSender<Heard>,
    hears: Receiver<Heard>,
    stop: Arc<AtomicBool>,
    status_asked: Instant,
    history_saved: Instant,
    /// Removed when the chat ends.
    pasted_images: Vec<tempfile::NamedTempFile>,
}

impl<'a> Runner<'a> {
    pub(super) fn new(invocation: &'a Invocation, chat: &mut Chat) -> Result<Self, Error> {
        let workplace = invocation.workplace()?;
        chat.prompt.history = super::prompt_history::PromptHistory::of(
            workplace.state.read(HISTORY_FILE).unwrap_or_default(),
        );
        let global = Global {
            session: None,
            ..invocation.global.clone()
        };
        let (says, hears) = sync_channel(LINES_WAITING_MAX);
        let mut requests = Requests::new(invocation, global);
        requests.background = invocation.background.clone();
        requests.mode = Some(chat.mode.clone());
        Ok(Self {
            invocation,
            pasted_images: Vec::new(),
            workplace: Arc::new(workplace),
            requests,
            says,
            hears,
            stop: stop_signal(invocation.interrupt.clone()),
            status_asked: Instant::now(),
            history_saved: Instant::now(),
        })
    }

    /// Gives the chat the project and its custom commands; gives what is to be told of those.
    pub(super) fn find_commands(&self, chat: &mut Chat) -> Vec<String> {
        let root = &self.workplace.project.root;
        chat.project = root.canonicalize().unwrap_or_else(|_| root.clone());
        let skipped;
        (chat.prompt.commands, skipped) = CustomCommands::find(root, &self.invocation.environment);
        skipped
    }

    pub(super) fn is_stopped(&self) -> bool {
        self.stop.load(Ordering::Relaxed)
    }

    /// Takes in what came from other threads; true when there was something.
    pub(super) fn listen(&mut self, chat: &mut Chat) -> bool {
        let (begun, mut is_new) = (Instant::now(), false);
        while begun.elapsed() < LISTEN_MAX
            && let Ok(heard) = self.hears.try_recv()
        {
            is_new = true;
            match heard {
                Heard::Line(line) => chat.hear(&line),
                Heard::Mentions(names) => chat.prompt.mentions.set(names),
                Heard::Files(paths) => {
                    if let Some(browser) = &mut chat.browser {
                        browser.set_paths(paths);
                    }
                    self.preview(chat);
                }
                Heard::Clipboard(image) => self.paste_image(chat, image),
            }
        }
        if begun - self.history_saved >= SAVE_EVERY {
            self.history_saved = begun;
            if let Err(error) = self.save_history(chat) {
                chat.remark = error.to_string();
            }
        }
        if begun - self.status_asked >= STATUS_EVERY {
            self.status_asked = begun;
            // a private node that somebody stopped is not started for this
            let is_remote = self
                .invocation
                .settings(None)
                .is_ok_and(|it| it.endpoint.is_some());
            if is_remote
                || LocalNode::new(&self.invocation.environment)
                    .running()
                    .is_some()
            {
                chat.refresh_status();
            }
        }
        is_new
    }

    /// Carries out the chat's actions, and gives those that are about the terminal.
    pub(super) fn act(&mut self, chat: &mut Chat) -> Vec<ChatAction> {
        let mut others = Vec::new();
        for action in std::mem::take(&mut chat.actions) {
            match action {
                ChatAction::Run { id, cli, text } => {
                    let manner = Manner {
                        text,
                        color: true,
                        questions: true,
                    };
                    if let Err(error) = self.requests.start(json!(id), *cli, manner, self.writer())
                    {
                        chat.hear(&error_line(&json!(id), &error));
                    }
                }
                ChatAction::Cancel { id } => drop(self.requests.in_flight.cancel(&json!(id))),
                ChatAction::Answer { id, choice } => {
                    self.requests.in_flight.answer(&json!(id), choice);
                }
                ChatAction::FindProject(name) => {
                    let told = self.find_project(&name);
                    if !told.is_empty() {
                        self.find_commands(chat);
                    }
                    chat.conversation.told(&told);
                }
                ChatAction::ListFiles => self.in_thread(|it| Heard::Files(mentions::files(it))),
                ChatAction::PasteImage => {
                    self.in_thread(|_| Heard::Clipboard(images::of_clipboard()));
                }
                ChatAction::Background { stop } => {
                    chat.conversation.explained(&self.background(stop));
                }
                ChatAction::EndBackground => {
                    self.requests.links.end_all();
                    if !self.requests.background.running().is_empty() {
                        chat.conversation.told(&self.background(true));
                    }
                }
                ChatAction::ListMentions => {
                    self.in_thread(|it| Heard::Mentions(mentions::list(it).unwrap_or_default()));
                }
                other => others.push(other),
            }
        }
        others
    }

    /// Detaches. A tool that runs is brought to its end first, unless a signal says otherwise.
    pub(super) fn leave(self, chat: &mut Chat) {
        let (output, in_flight) = (&self.invocation.output, &self.requests.in_flight);
        if let Err(error) = self.save_history(chat) {
            output.warn(&error.to_string());
        } else if !chat.prompt.is_empty() {
            output.note("↑ in the next chat recalls your draft");
        }
        drop(self.hears);
        in_flight.detach_all();
        let signalled_before = self.stop.load(Ordering::Relaxed);
        while in_flight.wait(Duration::from_millis(100)) > 0
            && self.stop.load(Ordering::Relaxed) == signalled_before
        {
            output.progress("waiting for a tool to finish; Ctrl-C quits immediately");
        }
        output.rest();

        if chat.has_unsent_text() {
            output.warn("your last message may not have been sent; ↑ in the next chat recalls it");
        }
        if let Some(session) = &chat.session {
            let runs = if chat.conversation.is_running() {
                "the turn is still running; "
            } else {
                ""
            };
            output.note(&format!(
                "{runs}come back with: aiex attach session {session}"
            ));
        }
    }

    /// Reads the file that the browser shows, if that is another one now.
    pub(super) fn preview(&self, chat: &mut Chat) {
        if let Some(browser) = &mut chat.browser
            && let Some(path) = browser.wants_preview()
        {
            let bytes = aiex_executor::source_hashes::read(&self.workplace.project.root.join(path));
            let is_text = |it: &Vec<u8>| !it.contains(&0);
            let text = bytes.and_then(|it| {
                is_text(&it)
                    .then_some(it)
                    .ok_or_else(|| "not a text file".to_owned())
            });
            browser.set_preview(text.map(|it| String::from_utf8_lossy(&it).into_owned()));
        }
    }

    fn save_history(&self, chat: &mut Chat) -> Result<(), Error> {
        let (shown, history) = (chat.prompt.text(), &mut chat.prompt.history);
        if history.needs_saving(&shown) {
            // after a failed write it is still unsaved
            let mut saved = history.clone();
            self.workplace.state.update(HISTORY_FILE, |file| {
                saved.save_into(file, &shown);
                Ok(())
            })?;
            *history = saved;
        }
        Ok(())
    }

    fn in_thread(&self, work: impl FnOnce(&Workplace) -> Heard + Send + 'static) {
        let (says, workplace) = (self.says.clone(), Arc::clone(&self.workplace));
        std::thread::spawn(move || says.send(work(&workplace)).is_ok());
    }

    fn background(&self, stop: bool) -> String {
        let background = &self.requests.background;
        let lines = if stop {
            background.stop_all()
        } else {
            background.peek()
        };
        if lines.is_empty() {
            return "no command is running in the background".to_owned();
        }
        crate::output::printable(lines.join("\n").trim_end()).into_owned()
    }

    fn paste_image(&mut self, chat: &mut Chat, image: Option<Vec<u8>>) {
        let Some(image) = image else {
            return "no image in the clipboard, or wl-paste, xclip or pngpaste is not installed"
                .clone_into(&mut chat.remark);
        };
        let file = tempfile::Builder::new()
            .prefix("pasted-")
            .suffix(".png")
            .tempfile();
        match file.and_then(|file| std::fs::write(&file, image).map(|()| file)) {
            Ok(file) => {
                chat.paste(&format!("'{}' ", file.path().display()));
                self.pasted_images.push(file);
            }
            Err(error) => chat.remark = format!("cannot save the image: {error}"),
        }
    }

    fn writer(&self) -> WriteLine {
        let says = self.says.clone();
        Arc::new(move |line| {
            // a failure here would cancel the tool that is to end in peace
            let _the_chat_may_have_left =
                says.send(Heard::Line(serde_json::from_str(line).unwrap_or_default()));
            Ok(())
        })
    }

    /// Moves to the project's checkout, if this is none and the machine has exactly one; gives what is to be told.
    fn find_project(&mut self, name: &str) -> String {
        if name.is_empty() || self.workplace.project.is_called(name) {
            return String::new();
        }
        let roots = Project::checkouts(&self.invocation.environment, name);
        if let [root] = &roots[..]
            && let Ok(workplace) = self.invocation.workplace_at(root)
        {
            (self.workplace, self.requests) = (Arc::new(workplace), self.requests.at(root.clone()));
            return format!(
                "working in {}, where {name} is on this machine",
                root.display()
            );
        }
        let known: String = roots
            .iter()
            .map(|root| format!("\n  {}", root.display()))
            .collect();
        format!(
            "this session belongs to {name}; to continue it, attach from a checkout of that project{known}"
        )
    }
}

/// Becomes true when this process is to end. It ends in any case: a terminal that goes away while it is read holds the
/// reader for ever.
fn stop_signal(mut interrupt: Interrupt) -> Arc<AtomicBool> {
    let stop = Arc::new(AtomicBool::new(false));
    let wanted = Arc::clone(&stop);
    std::thread::spawn(move || {
        let heard = to_end(async {
            interrupt.wanted().await;
            wanted.store(true, Ordering::Relaxed);
            tokio::time::sleep(STOP_WITHIN).await;
            Ok(())
        });
        if heard.is_ok() {
            raw_terminal::give_back();
            std::process::exit(Exit::Interrupted.code().into());
        }
    });
    stop
}

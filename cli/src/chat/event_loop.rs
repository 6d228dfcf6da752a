//! The terminal while a conversation fills it: keys and lines go in, wishes are carried out, and it is left as it was found.

use super::{Chat, ChatAction, slash_commands};
use crate::approval::ApprovalChoice;
use crate::args::{self, Cli, Global};
use crate::error::Error;
use crate::exit_code::Exit;
use crate::interrupt::Interrupt;
use crate::invocation::{Invocation, to_end};
use crate::output::served_reply::WriteLine;
use crate::project::source_hashes;
use crate::served_commands::{Manner, Requests};
use crate::theme::Theme;
use crossterm::event::{self, DisableBracketedPaste, EnableBracketedPaste, Event, KeyEventKind};
use crossterm::execute;
use ratatui::DefaultTerminal;
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::io::Errno;
use rustix::process::{Signal, kill_current_process_group};
use serde_json::{Value, json};
use std::fs;
use std::io::{self, stdout};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Receiver, Sender, channel};
use std::time::{Duration, Instant};

/// How long the loop waits for a key while lines may come, and while none will.
const FRAME: Duration = Duration::from_millis(15);
const IDLE: Duration = Duration::from_millis(100);
/// Longest end of a process that was told to stop: what runs may take twelve seconds.
const STOP_WITHIN: Duration = Duration::from_secs(15);
/// The clock in the last line shows seconds.
const TICK: Duration = Duration::from_secs(1);

/// What comes from other threads.
enum Heard {
    Line(Value),
    Files(Vec<String>),
}

/// Runs until the person leaves.
///
/// # Errors
/// Without a terminal, or when it fails.
pub(crate) fn run(invocation: &Invocation, args: &args::Chat) -> Result<Exit, Error> {
    let environment = &invocation.environment;
    if !environment.stdin_is_terminal || !environment.stdout_is_terminal || invocation.output.json {
        return Err(Error::usage(
            "a chat needs a terminal",
            "ask one question with: aiex ask TEXT; programs use: aiex serve stdio",
        ));
    }
    let root = invocation.workplace()?.project.root;
    let earlier = match args.r#continue || invocation.global.session.is_some() {
        true => Some(invocation.session_id(None)?),
        false => None,
    };
    let theme = Theme {
        enabled: !environment.no_color && !invocation.global.no_color,
    };
    let global = Global {
        session: None,
        ..invocation.global.clone()
    };
    let (says, hears) = channel();
    let mut screen = Screen {
        chat: Chat::new(theme, args.turn.model.clone()),
        requests: Requests::new(environment.clone(), global),
        says,
        hears,
        stop: stop_signal(invocation.interrupt.clone()),
        editor: environment.editor.clone().unwrap_or_else(|| "vi".into()),
        draft: environment
            .state_dir
            .join(format!("prompt-{}.md", std::process::id())),
    };
    screen.list_files(root);
    let ended = screen.talk(earlier);
    screen.requests.in_flight.finish(|| true);
    ended.map_err(|error| Error::internal(format!("the terminal fails: {error}")))?;
    if let Some(session) = screen.chat.session() {
        invocation
            .output
            .note(&format!("go on with: aiex chat --session {session}"));
    }
    Ok(Exit::Done)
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
            give_back();
            std::process::exit(Exit::Interrupted.code().into());
        }
    });
    stop
}

/// Waits for a key or a signal; true when nobody will ever type again.
fn is_hung_up(wait: Duration) -> io::Result<bool> {
    let stdin = io::stdin();
    let mut ends = [PollFd::new(&stdin, PollFlags::IN)];
    let wait = Timespec::try_from(wait).unwrap_or_default();
    match poll(&mut ends, Some(&wait)) {
        Ok(_) => Ok(ends[0]
            .revents()
            .intersects(PollFlags::HUP | PollFlags::ERR)),
        // the terminal has another size
        Err(Errno::INTR) => Ok(false),
        Err(error) => Err(error.into()),
    }
}

struct Screen {
    chat: Chat,
    requests: Requests,
    says: Sender<Heard>,
    hears: Receiver<Heard>,
    stop: Arc<AtomicBool>,
    editor: std::ffi::OsString,
    /// Where a prompt lies while an editor has it.
    draft: PathBuf,
}

/// The terminal as a chat needs it; given back when dropped.
struct Taken(DefaultTerminal);

impl Taken {
    fn new() -> io::Result<Self> {
        take().map(Self)
    }

    /// Gives the terminal back while something else uses it.
    fn aside<T>(&mut self, work: impl FnOnce() -> io::Result<T>) -> io::Result<T> {
        give_back();
        let done = work();
        self.0 = take()?;
        self.0.clear()?;
        done
    }
}

impl Drop for Taken {
    fn drop(&mut self) {
        give_back();
    }
}

/// Also sees to it that a panic gives the terminal back.
fn take() -> io::Result<DefaultTerminal> {
    let terminal = ratatui::try_init()?;
    execute!(stdout(), EnableBracketedPaste)?;
    Ok(terminal)
}

fn give_back() {
    let _terminal_may_be_gone = execute!(stdout(), DisableBracketedPaste);
    ratatui::restore();
}

impl Screen {
    fn talk(&mut self, earlier: Option<String>) -> io::Result<()> {
        let mut terminal = Taken::new()?;
        terminal.0.draw(|frame| self.chat.draw(frame))?;
        self.start(0, slash_commands::list_models(), false);
        if let Some(session) = earlier {
            let wish = self.chat.resume(session);
            self.fulfil(wish, &mut terminal)?;
        }
        let mut drawn = Instant::now();
        while !self.stop.load(Ordering::Relaxed) {
            let mut wishes = Vec::new();
            let mut is_new = self.listen(&mut wishes);
            let wait = if self.chat.is_working() { FRAME } else { IDLE };
            if is_hung_up(if is_new { Duration::ZERO } else { wait })? {
                return Ok(());
            }
            while event::poll(Duration::ZERO)? {
                wishes.extend(self.event(event::read()?));
                is_new = true;
            }
            for wish in wishes {
                if matches!(wish, ChatAction::Leave) {
                    return Ok(());
                }
                self.fulfil(wish, &mut terminal)?;
            }
            if is_new || (self.chat.is_working() && drawn.elapsed() >= TICK) {
                terminal.0.draw(|frame| self.chat.draw(frame))?;
                drawn = Instant::now();
            }
        }
        Ok(())
    }

    /// Takes in what came from other threads; true when there was something.
    fn listen(&mut self, wishes: &mut Vec<ChatAction>) -> bool {
        let mut is_new = false;
        while let Ok(heard) = self.hears.try_recv() {
            is_new = true;
            match heard {
                Heard::Line(line) => wishes.extend(self.chat.hear(&line)),
                Heard::Files(files) => self.chat.set_files(files),
            }
        }
        is_new
    }

    fn event(&mut self, event: Event) -> Option<ChatAction> {
        match event {
            Event::Key(key) if key.kind != KeyEventKind::Release => self.chat.key(key),
            Event::Paste(text) => {
                self.chat.paste(&text);
                None
            }
            _ => None,
        }
    }

    fn fulfil(&mut self, wish: ChatAction, terminal: &mut Taken) -> io::Result<()> {
        match wish {
            ChatAction::Run { id, cli, text } => {
                let Cli { global, command } = *cli;
                self.start_as(id, Cli { global, command }, text);
            }
            ChatAction::Cancel { id } => {
                self.requests.in_flight.cancel(&json!(id));
            }
            ChatAction::Answer { id, call_id, words } => {
                let words = words.to_owned();
                let answer = ApprovalChoice { call_id, words };
                self.requests.in_flight.answer(&json!(id), answer);
            }
            ChatAction::Suspend => {
                terminal.aside(|| Ok(kill_current_process_group(Signal::TSTP)?))?;
            }
            ChatAction::Edit => self.edit(terminal)?,
            ChatAction::Leave => {}
        }
        Ok(())
    }

    fn start(&mut self, id: u64, command: args::Command, text: bool) {
        let global = Global::default();
        self.start_as(id, Cli { global, command }, text);
    }

    fn start_as(&mut self, id: u64, cli: Cli, text: bool) {
        let says = self.says.clone();
        let write: WriteLine = Arc::new(move |line| {
            let line = serde_json::from_str(line).unwrap_or_default();
            says.send(Heard::Line(line)).map_err(|_| Error::BrokenPipe)
        });
        let manner = Manner {
            text,
            color: true,
            questions: true,
        };
        if let Err(error) = self.requests.start(json!(id), cli, manner, write) {
            let line = crate::output::served_reply::error_line(&json!(id), &error);
            let _we_hear_it_ourselves = self.says.send(Heard::Line(line));
        }
    }

    /// Lets the person write the prompt in an editor.
    fn edit(&mut self, terminal: &mut Taken) -> io::Result<()> {
        let edited = fs::write(&self.draft, self.chat.prompt_text()).and_then(|()| {
            let (editor, draft) = (self.editor.clone(), &self.draft);
            // as a shell does it: the variable may have arguments
            let mut line = editor;
            line.push(" \"$1\"");
            terminal.aside(|| {
                Command::new("sh")
                    .arg("-c")
                    .arg(&line)
                    .arg("sh")
                    .arg(draft)
                    .status()
            })
        });
        let text = fs::read_to_string(&self.draft);
        let _nothing_to_remove = fs::remove_file(&self.draft);
        match (edited, text) {
            (Ok(status), Ok(text)) if status.success() => self.chat.set_prompt(&text),
            (Err(error), _) | (_, Err(error)) => self.chat.remark(format!("no editor: {error}")),
            (Ok(status), _) => self.chat.remark(format!("the editor ended with {status}")),
        }
        Ok(())
    }

    /// Finds the files that `@` completes, behind the first picture.
    fn list_files(&self, root: PathBuf) {
        let says = self.says.clone();
        std::thread::spawn(move || {
            let _the_chat_may_have_ended = says.send(Heard::Files(files(&root)));
        });
    }
}

fn files(root: &Path) -> Vec<String> {
    let found = source_hashes::walker(root).build().flatten();
    let files = found.filter(|entry| entry.file_type().is_some_and(|kind| kind.is_file()));
    let files = files.filter_map(|entry| {
        let path = entry.path().strip_prefix(root).ok()?;
        Some(path.to_str()?.to_owned())
    });
    files.take(source_hashes::FILES_MAX).collect()
}

//! The loop of the full screen: a key is drawn at once, what streams in at most once a frame.

use super::raw_terminal::RawTerminal;
use super::runner::Runner;
use super::{Chat, ChatAction};
use crossterm::event::{self, Event, KeyEventKind, MouseEventKind};
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::io::Errno;
use rustix::process::{Signal, kill_current_process_group};
use std::process::Command;
use std::time::{Duration, Instant};
use std::{fs, io};

const FRAME: Duration = Duration::from_millis(16);
/// How long the loop waits for a key while lines are expected, and while none are.
const BUSY: Duration = Duration::from_millis(4);
const IDLE: Duration = Duration::from_millis(50);
/// The clock in the last line shows seconds.
const TICK: Duration = Duration::from_secs(1);
/// How long a change is shown before it is asked about.
const ARM_AFTER: Duration = Duration::from_millis(400);
const WHEEL_LINES: isize = 3;

pub(super) fn run(chat: &mut Chat, runner: &mut Runner<'_>) -> io::Result<()> {
    let mut terminal = RawTerminal::take(chat.settings.mouse)?;
    terminal.screen.draw(|frame| chat.draw(frame))?;
    let (mut drawn, mut is_stale) = (Instant::now(), false);
    while !runner.is_stopped() {
        for action in runner.act(chat) {
            match action {
                ChatAction::Suspend => {
                    terminal.aside(|| kill_current_process_group(Signal::TSTP))??;
                }
                ChatAction::Edit => match terminal.aside(|| edit(runner, &chat.prompt.text()))? {
                    Ok(text) => chat.prompt.set(text.trim_end()),
                    Err(error) => chat.remark = format!("the editor failed: {error}"),
                },
                _ => return Ok(()),
            }
            is_stale = true;
        }
        let heard = runner.listen(chat);
        let is_asked =
            chat.browser.is_none() && chat.picker.is_none() && chat.arm_approval(ARM_AFTER);
        if (std::mem::take(&mut chat.wants_attention) || is_asked) && chat.settings.notify {
            terminal.notify()?;
        }
        is_stale |= is_asked || heard;
        let wait = if is_stale || chat.is_busy() {
            BUSY
        } else {
            IDLE
        };
        if is_hung_up(if heard { Duration::ZERO } else { wait })? {
            return Ok(());
        }
        let mut is_typed = false;
        while event::poll(Duration::ZERO)? {
            is_typed |= take(chat, event::read()?);
        }
        runner.preview(chat);
        if is_typed
            || (is_stale && drawn.elapsed() >= FRAME)
            || (chat.is_busy() && drawn.elapsed() >= TICK)
        {
            terminal.screen.draw(|frame| chat.draw(frame))?;
            (drawn, is_stale) = (Instant::now(), false);
        }
    }
    Ok(())
}

/// False when the picture stays as it is.
fn take(chat: &mut Chat, event: Event) -> bool {
    match event {
        Event::Key(key) if key.kind != KeyEventKind::Release => chat.key(key),
        Event::Paste(text) => chat.paste(&text),
        Event::Mouse(mouse) if mouse.kind == MouseEventKind::ScrollUp => {
            chat.conversation.scroll(WHEEL_LINES);
        }
        Event::Mouse(mouse) if mouse.kind == MouseEventKind::ScrollDown => {
            chat.conversation.scroll(-WHEEL_LINES);
        }
        other => return other.is_resize(),
    }
    true
}

/// Lets the person change a text in their editor.
fn edit(runner: &Runner<'_>, text: &str) -> io::Result<String> {
    let draft = tempfile::Builder::new()
        .suffix(".md")
        .tempfile_in(&runner.workplace.project.state_dir)?;
    fs::write(&draft, text)?;
    // as a shell does it: the variable may have arguments
    let mut line = runner
        .invocation
        .environment
        .editor
        .clone()
        .unwrap_or_else(|| "vi".into());
    line.push(" \"$1\"");
    match Command::new("sh")
        .arg("-c")
        .arg(line)
        .arg("sh")
        .arg(draft.path())
        .status()?
    {
        _ if fs::metadata(&draft)?.len() > super::input_box::BYTES_MAX as u64 => {
            let kept = draft.keep()?.1;
            Err(io::Error::other(format!(
                "the text is too long, saved as {}",
                kept.display()
            )))
        }
        status if status.success() => fs::read_to_string(&draft),
        status => Err(io::Error::other(status.to_string())),
    }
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

//! Takes the terminal for the full screen, and leaves it as it was found however the program ends.

use crate::exit_code::Exit;
use crossterm::cursor::Show;
use crossterm::event::{
    DisableBracketedPaste, DisableMouseCapture, EnableBracketedPaste, EnableMouseCapture,
};
use crossterm::execute;
use crossterm::terminal::{
    Clear, ClearType, EnterAlternateScreen, LeaveAlternateScreen, disable_raw_mode,
    enable_raw_mode, is_raw_mode_enabled,
};
use ratatui::Terminal;
use ratatui::backend::CrosstermBackend;
use std::io::{self, BufWriter, Stdout, stdout};

/// A picture goes out in few writes, so that nobody sees half of it.
const PICTURE_BYTES: usize = 64 << 10;

/// Given back when dropped.
pub(super) struct RawTerminal {
    pub(super) screen: Terminal<CrosstermBackend<BufWriter<Stdout>>>,
    mouse: bool,
}

impl RawTerminal {
    /// From now on a panic of any thread ends the program, with its message where it can be read.
    pub(super) fn take(mouse: bool) -> io::Result<Self> {
        let tell = std::panic::take_hook();
        std::panic::set_hook(Box::new(move |panic| {
            give_back();
            tell(panic);
            std::process::exit(Exit::Failed.code().into());
        }));
        let screen = Terminal::new(CrosstermBackend::new(BufWriter::with_capacity(
            PICTURE_BYTES,
            stdout(),
        )))?;
        let mut terminal = Self { screen, mouse };
        terminal.enter().map(|()| terminal)
    }

    /// Gives the terminal back while something else uses it.
    pub(super) fn aside<T>(&mut self, work: impl FnOnce() -> T) -> io::Result<T> {
        give_back();
        let done = work();
        self.enter().map(|()| done)
    }

    /// Rings the bell, and has terminals that know OSC 9 show a notification.
    pub(super) fn notify(&mut self) -> io::Result<()> {
        execute!(
            self.screen.backend_mut(),
            crossterm::style::Print("\x1b]9;Aiex waits for you\x1b\\\x07")
        )
    }

    fn enter(&mut self) -> io::Result<()> {
        enable_raw_mode()?;
        execute!(
            stdout(),
            EnterAlternateScreen,
            Clear(ClearType::All),
            EnableBracketedPaste
        )?;
        if self.mouse {
            execute!(stdout(), EnableMouseCapture)?;
        }
        // the last picture is gone, so the next one is drawn whole
        self.screen.swap_buffers();
        Ok(())
    }
}

impl Drop for RawTerminal {
    fn drop(&mut self) {
        give_back();
    }
}

pub(super) fn give_back() {
    if is_raw_mode_enabled().unwrap_or(false) {
        let _terminal_may_be_gone = execute!(
            stdout(),
            DisableMouseCapture,
            DisableBracketedPaste,
            LeaveAlternateScreen,
            Show
        );
        let _terminal_may_be_gone = disable_raw_mode();
    }
}

#[cfg(test)]
mod tests {
    use super::RawTerminal;
    use std::process::{Command, Stdio};

    /// Runs itself once more, on a terminal that `script` makes.
    #[test]
    fn a_panic_of_any_thread_leaves_the_terminal_as_it_was() {
        if std::env::var_os("PANICKING_TEST").is_some() {
            let _terminal = RawTerminal::take(true).unwrap();
            std::thread::spawn(|| panic!("on purpose")).join().unwrap();
        }
        let line = r#"stty -g; "$PANICKING_TEST" a_panic_of_any_thread --nocapture; stty -g"#;
        let mut script = Command::new("script");
        script
            .args(["-qc", line, "/dev/null"])
            .env("PANICKING_TEST", std::env::current_exe().unwrap());
        let shown = String::from_utf8(
            script
                .env("SHELL", "/bin/sh")
                .stdin(Stdio::null())
                .output()
                .unwrap()
                .stdout,
        )
        .unwrap();
        assert_eq!(shown.lines().next(), shown.lines().last(), "{shown:?}");
        let (before_message, _) = shown.split_once("on purpose").unwrap();
        for switched_back in ["?1049l", "?2004l", "?1000l", "?25h"] {
            assert!(before_message.contains(switched_back), "{shown:?}");
        }
    }
}

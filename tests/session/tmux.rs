//! A real terminal: keys go in, screens come out.

use aiex_tests::{CommandLine, binary, run_to_end, wait_until};
use anyhow::{Context, Result};
use std::time::Duration;
use tempfile::TempDir;

/// A guard against a test that hangs, not a promise.
pub(crate) const WITHIN: Duration = Duration::from_secs(90);

/// A shell with `aiex` on its path; ends with everything in it when dropped.
pub(crate) struct Terminal {
    user: CommandLine,
    sockets: TempDir,
}

impl Terminal {
    pub(crate) fn open(user: CommandLine, width: u16, height: u16) -> Result<Self> {
        let terminal = Self {
            user,
            sockets: tempfile::tempdir()?,
        };
        let programs = binary("aiex")?.with_file_name("");
        let shell = format!(
            "PATH='{}':$PATH PS1='$ ' exec bash --norc --noprofile",
            programs.display()
        );
        terminal.tmux(&[
            "new-session",
            "-d",
            "-x",
            &width.to_string(),
            "-y",
            &height.to_string(),
            &shell,
        ])?;
        terminal.wait_for_shell().map(|_| terminal)
    }

    pub(crate) fn tmux(&self, arguments: &[&str]) -> Result<String> {
        let mut command = self.user.program("tmux", ["-f", "/dev/null", "-S"])?;
        command
            .arg(self.sockets.path().join("tmux"))
            .args(arguments)
            // else tmux takes the login shell, which may be fish or nologin
            .env("SHELL", "/bin/sh")
            .env("TERM", "xterm-256color");
        let ran = run_to_end(&mut command).context("run tmux; tests/setup installs it")?;
        Ok(ran.expect(0)?.to_owned())
    }

    /// Presses keys, by the names of tmux, and waits for what they lead to.
    pub(crate) fn press(&self, keys: &[&str], expected: &str) -> Result<String> {
        self.tmux(&[&["send-keys"], keys].concat())?;
        self.wait_for(expected)
    }

    pub(crate) fn enter(&self, line: &str, expected: &str) -> Result<String> {
        self.press(&[line, "Enter"], expected)
    }

    /// Gives the chat's screen once it is drawn for the new size, which its rule and its last line show.
    pub(crate) fn resize(&self, width: usize, height: usize) -> Result<String> {
        self.tmux(&[
            "resize-window",
            "-x",
            &width.to_string(),
            "-y",
            &height.to_string(),
        ])?;
        // tmux cuts the old picture to the new size, so only an answer to a key proves a new one
        self.wait_until_screen("has the new size", |screen| {
            screen.lines().nth(height - 3) == Some(&"─".repeat(width))
        })?;
        self.press(&["#"], "› #")?;
        self.tmux(&["send-keys", "BSpace"])?;
        self.wait_until_screen("has an empty prompt", |screen| !screen.contains("› #"))
    }

    pub(crate) fn wait_for(&self, text: &str) -> Result<String> {
        self.wait_until_screen(&format!("shows {text:?}"), |screen| screen.contains(text))
    }

    pub(crate) fn wait_for_shell(&self) -> Result<String> {
        self.wait_until_screen("ends with the shell's prompt", |screen| {
            screen.trim_end().lines().last() == Some("$")
        })
    }

    /// Keeps the screen with its colours, when `make screens` asks for that.
    pub(crate) fn keep(&self, name: &str) -> Result<()> {
        if let Some(folder) = std::env::var_os("AIEX_SCREENS") {
            std::fs::write(
                std::path::Path::new(&folder).join(name),
                self.tmux(&["capture-pane", "-pe"])?,
            )?;
        }
        Ok(())
    }

    fn wait_until_screen(&self, what: &str, is: impl Fn(&str) -> bool) -> Result<String> {
        let mut last = String::new();
        let seen = wait_until(&format!("the screen {what}"), WITHIN, || {
            last = self.tmux(&["capture-pane", "-p"])?;
            Ok(is(&last))
        });
        seen.with_context(|| format!("the last screen:\n{last}"))?;
        Ok(last)
    }
}

impl Drop for Terminal {
    fn drop(&mut self) {
        let _it_may_have_ended = self.tmux(&["kill-server"]);
    }
}

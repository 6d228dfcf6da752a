//! `aiex chat` as a person sees it: real keys and screens, by tmux.

use crate::harness::World;
use aiex_scripted_provider::{Script, Step};
use aiex_tests::{run_to_end, wait_until};
use anyhow::{Context, Result, ensure};
use serde_json::json;
use std::path::PathBuf;
use std::time::Duration;

const PRICE: &str = "lib/shop/price.ex";
/// A guard against a test that hangs, not a promise.
const WITHIN: Duration = Duration::from_secs(60);

/// A terminal of its own; ends with everything in it when dropped.
struct Terminal<'a> {
    world: &'a World,
    socket: PathBuf,
}

impl<'a> Terminal<'a> {
    /// Runs a shell in the project, with `aiex` on its path.
    fn open(world: &'a World, width: u16, height: u16) -> Result<Self> {
        let socket = world.home.path().join("tmux");
        let terminal = Self { world, socket };
        let (width, height) = (width.to_string(), height.to_string());
        let shell = "PS1='$ ' exec bash --norc --noprofile";
        let size = ["-x", &width, "-y", &height];
        terminal.tmux(&[&["new-session", "-d"][..], &size, &[shell]].concat())?;
        Ok(terminal)
    }

    fn tmux(&self, arguments: &[&str]) -> Result<String> {
        let line = self.world.cli()?;
        let mut command = line.program("tmux", ["-f", "/dev/null", "-S"])?;
        command.arg(&self.socket).args(arguments);
        command.env("TERM", "xterm-256color");
        let ran = run_to_end(&mut command).context("run tmux; tests/setup installs it")?;
        Ok(ran.expect(0)?.to_owned())
    }

    fn press(&self, keys: &[&str]) -> Result<()> {
        self.tmux(&[&["send-keys"], keys].concat()).map(drop)
    }

    fn screen(&self) -> Result<String> {
        self.tmux(&["capture-pane", "-p"])
    }

    /// Waits until the screen has a text; gives the screen.
    fn wait_for(&self, text: &str) -> Result<String> {
        self.wait_until_screen(&format!("shows {text:?}"), |screen| screen.contains(text))
    }

    /// Waits until the shell asks for its next command.
    fn wait_for_shell(&self) -> Result<String> {
        self.wait_until_screen("ends with the shell's prompt", |screen| {
            screen.trim_end().ends_with("\n$")
        })
    }

    fn wait_until_screen(&self, what: &str, is: impl Fn(&str) -> bool) -> Result<String> {
        let mut last = String::new();
        let seen = wait_until(&format!("the screen {what}"), WITHIN, || {
            last = self.screen()?;
            Ok(is(&last))
        });
        seen.with_context(|| format!("the last screen:\n{last}"))?;
        Ok(last)
    }
}

impl Drop for Terminal<'_> {
    fn drop(&mut self) {
        let _it_may_have_ended = self.tmux(&["kill-server"]);
    }
}

#[test]
fn a_conversation_asks_before_it_changes_and_is_there_again_later() -> Result<()> {
    let edit = json!({"path": PRICE, "edits": [{"old": "amount == 0", "new": "amount <= 0"}]});
    let world = World::scripted_shop(Script::of_steps([
        Step::tool("edit_file", edit),
        Step::text("Free means **at most nothing** now."),
    ]))?;
    let terminal = Terminal::open(&world, 80, 24)?;
    let program = aiex_tests::binary("aiex")?;
    let program = program.to_str().context("a path")?;
    terminal.press(&[&format!("{program} chat --model scripted"), "Enter"])?;
    terminal.wait_for("Ask, or tell what to do")?;
    terminal.press(&["be generous", "Enter"])?;
    let asked = terminal.wait_for("Make this change?")?;
    ensure!(asked.contains("amount <= 0"), "{asked}");
    ensure!(
        world.read(PRICE)?.contains("amount == 0"),
        "changed without an answer"
    );
    terminal.press(&["y"])?;
    let answered = terminal.wait_for("Free means at most nothing now.")?;
    ensure!(answered.contains("› be generous"), "{answered}");
    ensure!(answered.contains("✓ edit_file"), "{answered}");
    ensure!(world.read(PRICE)?.contains("amount <= 0"));

    // a narrow terminal still shows the end of the conversation and the prompt
    terminal.tmux(&["resize-window", "-x", "30", "-y", "10"])?;
    terminal.wait_for("at most nothing")?;
    terminal.press(&["C-d"])?;
    terminal.wait_for("go on with:")?;
    terminal.wait_for_shell()?;

    terminal.tmux(&["resize-window", "-x", "100", "-y", "30"])?;
    terminal.press(&["clear", "Enter"])?;
    terminal.press(&[&format!("{program} chat --continue"), "Enter"])?;
    terminal.wait_for("Free means at most nothing now.")?;
    terminal.press(&["/undo", "Enter"])?;
    terminal.wait_for("Make this change?")?;
    terminal.press(&["y"])?;
    wait_until("the file is back", WITHIN, || {
        Ok(world.read(PRICE)?.contains("amount == 0"))
    })
}

#[test]
fn what_is_no_terminal_is_told_the_way() -> Result<()> {
    let world = World::shop()?;
    let ran = world.run(&["chat"])?;
    ran.expect(2)?;
    ensure!(
        ran.stderr.contains("a chat needs a terminal") && ran.stderr.contains("aiex ask"),
        "{}",
        ran.stderr
    );
    Ok(())
}

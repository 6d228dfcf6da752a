//! `aiex chat` as a person sees it, and as one misuses it: real keys and screens, by tmux.

use crate::session::harness::World;
use crate::session::tmux::{Terminal, WITHIN};
use aiex_scripted_provider::{Script, Step};
use aiex_tests::{run_to_end, wait_until};
use anyhow::{Result, ensure};
use serde_json::json;

const PRICE: &str = "lib/shop/price.ex";

fn generous() -> Result<World> {
    let edits = json!([{"old": "in cents", "new": "in yen (円)"}, {"old": "amount == 0", "new": "amount <= 0"}]);
    World::scripted_shop(Script::of_steps([
        Step::text("Two places in `Shop.Price`.")
            .and_tool("edit_file", json!({"path": PRICE, "edits": edits})),
        Step::text("Free means **at most nothing** now."),
    ]))
}

#[test]
fn a_change_is_asked_for_at_three_sizes_taken_in_part_and_undone_later() -> Result<()> {
    let world = generous()?;
    let terminal = Terminal::open(world.cli()?, 90, 30)?;
    terminal.enter("aiex chat --model scripted", "Ask, or tell what to do")?;
    terminal.press(&["be generous in @Shop.Prcie"], "▸ @Shop.Price")?;
    terminal.press(&["Tab", "Enter", "C-t"], "Make this change?")?;
    terminal.wait_for("Two places")?;
    for (width, height) in [(20, 8), (40, 16), (80, 24), (400, 30)] {
        let screen = terminal.resize(width, height)?;
        // the status line has a lag
        let (above, _) = screen.trim_end().rsplit_once('\n').unwrap_or_default();
        ensure!(above.contains("[y]es"), "{screen}");
        if width > 20 {
            insta::assert_snapshot!(format!("{width}x{height}"), above);
        }
    }
    ensure!(
        world.read(PRICE)?.contains("amount == 0"),
        "changed without an answer"
    );
    terminal.press(&["h", "Enter", "n", "Enter"], "hunk 2 of 2")?;
    terminal.press(&["y", "Enter"], "Free means at most nothing now.")?;
    let changed = world.read(PRICE)?;
    ensure!(
        changed.contains("amount <= 0") && changed.contains("in cents"),
        "{changed}"
    );
    terminal.press(&["C-d"], "come back with:")?;

    terminal.enter("aiex chat --continue", "Free means at most nothing now.")?;
    terminal.enter("/undo", "Make this change?")?;
    terminal.press(&["y", "Enter"], "✓ edit_files")?;
    ensure!(world.read(PRICE)?.contains("amount == 0"));
    terminal.press(&["Up", "Up"], "─\n› be generous").map(drop)
}

#[test]
fn the_terminal_is_left_as_it_was_found() -> Result<()> {
    let world = World::shop()?;
    let terminal = Terminal::open(world.cli()?, 80, 24)?;
    terminal.enter("EDITOR='echo edited >' aiex", "Ask, or tell")?;
    terminal.press(&["F9", "M-F3", "C-g"], "› edited")?;
    terminal.press(&["C-z"], "Stopped")?;
    terminal.enter("fg", "› edited")?;
    terminal.press(
        &["C-c", "!echo so far; tail -f mix.exs >/dev/null", "Enter"],
        ": so far",
    )?;
    terminal.press(&["Escape"], "interrupted")?;
    terminal.press(&["C-d"], "$ fg")?;
    terminal.wait_for_shell()?;

    // bash would mend the modes by itself, so a plain shell compares them
    let line = r#"sh -c 'stty -g > before; sh -c "echo \$\$ > pid; exec aiex"; stty -g | cmp before && echo as it" "was'"#;
    terminal.enter(line, "Ask, or tell")?;
    aiex_tests::terminate(world.read("pid")?.trim().parse()?)?;
    terminal.wait_for("as it was")?;
    ensure!(
        terminal
            .tmux(&["display", "-p", "#{alternate_on} #{cursor_flag}"])?
            .trim()
            == "0 1"
    );

    terminal.enter(line, "Ask, or tell")?;
    let process = format!("/proc/{}/cmdline", world.read("pid")?.trim());
    drop(terminal);
    wait_until("a chat without its terminal has ended", WITHIN, || {
        Ok(std::fs::read(&process).unwrap_or_default().is_empty())
    })
}

#[test]
fn the_plain_mode_works_through_pipes_and_ends_with_them() -> Result<()> {
    let world = generous()?;
    let shell = |line| {
        run_to_end(
            &mut world
                .cli()?
                .program("bash", ["-o", "pipefail", "-c", line])?,
        )
    };
    let ran =
        shell(r#"printf 'be generous\r\nyes\n' | "$AIEX_BINARY" chat --plain --model scripted"#)?;
    let said = ran.expect(0)?;
    ensure!(
        said.contains("Make this change?")
            && said.matches("at most nothing").count() == 1
            && !said.contains('\u{1b}'),
        "{said}"
    );
    // the loop waits until the reader is gone
    shell(r#"(trap '' PIPE; while echo 2>&-; do :; done; "$AIEX_BINARY" run command --json false) | true"#)?
        .expect(1)?;
    shell(r#""$AIEX_BINARY" chat --plain < <(yes /help) | head -1"#)?
        .expect(0)
        .map(drop)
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

//! What the earlier `aiex` wrote for another agent, from 0.5.0 on: the hook's entries and state, and a skip grant.

use super::files::{KEEP, RELEASED};
use super::{earlier, earlier_minor};
use aiex_tests::{CommandLine, binary, mix_project, run_to_end};
use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use std::fs;
use std::path::{Path, PathBuf};
use tempfile::TempDir;

const TEST: &str = "test/shop_test.exs";
/// The hook's entries and its list of projects name places of one machine. Kept files have these words instead.
const HOME: &str = "@HOME@";
const PROGRAM: &str = "@AIEX@";
/// The commit is the same on every machine, because the hook's state names it.
const FIRST_COMMIT: &str = "git config --global user.name Ana && git config --global user.email ana@example.com \
    && git init -q -b main && echo 1 > VERSION && git add VERSION \
    && GIT_AUTHOR_DATE='1700000000 +0000' GIT_COMMITTER_DATE='1700000000 +0000' git commit -qm First";
/// Only somebody at a terminal may accept a skipped test.
const IN_A_TERMINAL: &str = "import pty, sys; sys.exit(pty.spawn(sys.argv[1:]) != 0)";

struct Checkout {
    home: TempDir,
    project: PathBuf,
    user: CommandLine,
}

#[test]
#[ignore = "needs the programs of an earlier release, which `make upgrade` builds"]
fn its_hook_and_skip_grant_go_on_working() -> Result<()> {
    if earlier_minor()? < 5 {
        return Ok(());
    }
    let then = Checkout::new()?;
    let program = earlier("aiex")?.canonicalize()?.display().to_string();
    let old = then.user.clone().with_aiex(program.as_ref());
    old.run(["create", "integration", "claude", "--yes"])?
        .expect(0)?;
    let grant = [
        "-c",
        IN_A_TERMINAL,
        &program,
        "create",
        "grant",
        "skip",
        TEST,
    ];
    run_to_end(&mut old.program("python3", grant)?)?.expect(0)?;
    then.run_hook("SessionStart")?;

    let temporary = tempfile::tempdir()?;
    let folder = std::env::var_os(KEEP)
        .map_or(temporary.path().to_owned(), PathBuf::from)
        .join("hook");
    let home = then.home.path().display().to_string();
    for (name, place) in then.places()? {
        copy_replacing(
            &place,
            &folder.join(name),
            [(&program, PROGRAM), (&home, HOME)],
        )?;
    }
    go_on_with(&folder)
}

#[test]
fn hook_and_skip_grant_of_0_5_0_go_on_working() -> Result<()> {
    go_on_with(&Path::new(RELEASED).join("0.5.0/hook"))
}

/// Continues a session that the earlier release began, after the program has been replaced by today's.
fn go_on_with(folder: &Path) -> Result<()> {
    let now = Checkout::new()?;
    let [program, home] =
        [&binary("aiex")?, now.home.path()].map(|path| path.display().to_string());
    for (name, place) in now.places()? {
        copy_replacing(
            &folder.join(name),
            &place,
            [(PROGRAM, &program), (HOME, &home)],
        )?;
    }

    // The work is committed, so only the stored state tells what the session began with.
    now.commit_change(TEST, "  test ", "  @tag :skip\n  test ")?;
    let said = now.run_hook("Stop")?;
    ensure!(
        said.contains("Aiex: passed") && said.contains("skipped"),
        "{said}"
    );

    now.commit_change("lib/shop.ex", "    :world", "    :earth")?;
    let said = now.run_hook("Stop")?;
    ensure!(
        said.contains(r#""decision":"block""#) && said.contains("newly failing"),
        "{said}"
    );
    Ok(())
}

impl Checkout {
    fn new() -> Result<Self> {
        let home = tempfile::tempdir()?;
        let project = mix_project(home.path(), "shop")?;
        let user = CommandLine::new(home.path(), &project, None)?;
        user.copy_compiled_scripts()?;
        run_to_end(&mut user.program("sh", ["-c", FIRST_COMMIT])?)?.expect(0)?;
        Ok(Self {
            home,
            project,
            user,
        })
    }

    /// Returns the name under which each file or folder is kept, and its place on this machine.
    fn places(&self) -> Result<[(&'static str, PathBuf); 6]> {
        let (home, state) = (self.home.path().join("home"), self.user.project_state()?);
        Ok([
            ("settings.json", home.join(".claude/settings.json")),
            ("claude.json", home.join(".claude.json")),
            ("integrations", home.join(".local/state/aiex/integrations")),
            ("grants.json", state.join("grants.json")),
            ("guests", state.join("tools/guests")),
            ("guest-checkpoints", state.join("tools/guest-checkpoints")),
        ])
    }

    /// Runs the command that the agent's settings name for an event, and returns what it prints.
    fn run_hook(&self, event: &str) -> Result<String> {
        let settings = fs::read(self.home.path().join("home/.claude/settings.json"))?;
        let settings: Value = serde_json::from_slice(&settings)?;
        let script = settings["hooks"][event][0]["hooks"][0]["command"]
            .as_str()
            .context("no hook")?;

        let input = self.home.path().join("event.json");
        fs::write(
            &input,
            json!({"hook_event_name": event, "session_id": "one", "cwd": self.project}).to_string(),
        )?;
        let mut command = self.user.program("sh", ["-c", script])?;
        Ok(run_to_end(command.stdin(fs::File::open(input)?))?
            .expect(0)?
            .to_owned())
    }

    fn commit_change(&self, path: &str, old: &str, new: &str) -> Result<()> {
        let file = self.project.join(path);
        let text = fs::read_to_string(&file)?;
        let at = text.rfind(old).context("the text to change is missing")?;
        fs::write(file, [&text[..at], new, &text[at + old.len()..]].concat())?;

        let commit = ["-c", "git add -A && git commit -qm Work"];
        run_to_end(&mut self.user.program("sh", commit)?)?
            .expect(0)
            .map(drop)
    }
}

/// Copies a file or a folder, and replaces words in the files that are text.
fn copy_replacing(from: &Path, to: &Path, replacements: [(&str, &str); 2]) -> Result<()> {
    if from.is_dir() {
        for entry in fs::read_dir(from)? {
            let name = entry?.file_name();
            copy_replacing(&from.join(&name), &to.join(&name), replacements)?;
        }
        return Ok(());
    }

    let content = match String::from_utf8(fs::read(from)?) {
        Ok(text) => {
            let replaced = replacements
                .iter()
                .fold(text, |text, (old, new)| text.replace(old, new));
            replaced.into_bytes()
        }
        Err(binary) => binary.into_bytes(),
    };
    fs::create_dir_all(to.parent().context("a file has a folder")?)?;
    Ok(fs::write(to, content)?)
}

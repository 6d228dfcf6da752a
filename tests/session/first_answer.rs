//! An empty home and a key in the environment: `aiex`, one yes, an answer.

use crate::session::harness::{check_has, shop};
use crate::session::tmux::Terminal;
use aiex_scripted_provider::{Script, Step};
use aiex_tests::{CommandLine, ScriptedModel, run_to_end};
use anyhow::{Result, ensure};

/// Nothing listens at this port, so a developer's own Ollama is not found.
const NO_OLLAMA: (&str, &str) = ("OLLAMA_HOST", "127.0.0.1:0");

/// Stops the private node when dropped.
struct Newcomer(tempfile::TempDir, std::path::PathBuf);

impl Newcomer {
    fn arrives() -> Result<Self> {
        let home = tempfile::tempdir()?;
        let project = shop(home.path())?;
        Ok(Self(home, project))
    }

    fn user(&self) -> Result<CommandLine> {
        CommandLine::new(self.0.path(), &self.1, None)
    }

    fn terminal(&self, model: &ScriptedModel) -> Result<Terminal> {
        let terminal = Terminal::open(self.user()?, 120, 40)?;
        let (root, (name, value)) = (model.root(), NO_OLLAMA);
        let set = format!(
            "export OPENAI_API_KEY=sk-test OPENAI_BASE_URL={root}/v1 {name}={value}; echo se''t"
        );
        terminal.enter(&set, "set\n").map(|_| terminal)
    }
}

impl Drop for Newcomer {
    fn drop(&mut self) {
        self.user().and_then(|it| it.run(["stop", "local"])).ok();
    }
}

#[test]
fn a_key_in_the_environment_and_one_yes_give_an_answer() -> Result<()> {
    let model = ScriptedModel::start(Script::of_steps([Step::text("In the cart module.")]))?;
    let newcomer = Newcomer::arrives()?;
    let terminal = newcomer.terminal(&model)?;
    let asked = terminal.enter("aiex 'where is the total?'", "[y]es")?;
    check_has(&asked, &["OPENAI_API_KEY", "(default)"])?;
    terminal.enter("y", "In the cart module.")?;
    let file = std::fs::read_to_string(newcomer.0.path().join("home/.config/aiex/node.toml"))?;
    ensure!(!file.contains("sk-test"), "{file}");
    Ok(())
}

#[test]
fn a_no_is_remembered_and_answers_say_how_to_get_a_model() -> Result<()> {
    let model = ScriptedModel::start(Script::of_steps([Step::text("unasked")]))?;
    let newcomer = Newcomer::arrives()?;
    let terminal = newcomer.terminal(&model)?;
    terminal.enter("aiex ask total; aiex ask price; echo en''ded", "[y]es")?;
    check_has(&terminal.enter("n", "ended")?, &["aiex create config"])?;
    ensure!(model.requests().is_empty());
    let create = |variables: &[(&str, &str)]| {
        let mut command = newcomer.user()?.command(["create", "config", "--yes"])?;
        run_to_end(command.envs([NO_OLLAMA].iter().chain(variables).copied()))
    };
    create(&[])?.expect(1)?;
    let keys = ["ANTHROPIC_API_KEY", "OPENAI_API_KEY", "GEMINI_API_KEY"].map(|it| (it, "key"));
    // nothing listens there, so the table's models are offered
    let closed = [
        "ANTHROPIC_BASE_URL",
        "OPENAI_BASE_URL",
        "GOOGLE_GEMINI_BASE_URL",
    ]
    .map(|name| (name, "http://127.0.0.1:1"));
    create(&[keys, closed].concat())?.expect(0)?;
    ensure!(create(&keys)?.stderr.contains("error[conflict]"));
    let user = newcomer.user()?;
    user.run(["stop", "local"])?.expect(0)?;
    let refused = user.run(["list", "models"])?;
    refused.expect(7)?;
    for said in [refused.stderr, user.run(["doctor"])?.stdout] {
        check_has(&said, &["export ANTHROPIC_API_KEY", "node.toml"])?;
    }
    let listed = run_to_end(newcomer.user()?.command(["list", "models"])?.envs(keys))?;
    check_has(listed.expect(0)?, &["claude-", "gpt-", "gemini-"])
}

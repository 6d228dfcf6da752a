//! A node over a scripted provider that is reached by every dialect, and what it is asked.

use crate::gateway::client::{Answer, Client};
use aiex_scripted_provider::{Fault, Part, Script, Step, When};
use aiex_tests::{CommandLine, Node, Ran, ScriptedModel, installed, run_to_end};
use anyhow::Result;
use serde_json::json;
use std::path::Path;
use std::process::Command;
use tempfile::TempDir;

/// The provider's key; clients never have it.
pub(crate) const PROVIDER_KEY: &str = "sk-the-nodes-own";

/// Ends everything when dropped.
pub(crate) struct World {
    // Dropped in this order: the node before the directory it writes to.
    pub(crate) node: Node,
    pub(crate) provider: ScriptedModel,
    pub(crate) home: TempDir,
}

impl World {
    /// `more` is appended to the node's configuration.
    pub(crate) fn start(script: Script, more: &str) -> Result<Self> {
        let home = tempfile::tempdir()?;
        let key = home.path().join("provider.key");
        std::fs::write(&key, PROVIDER_KEY)?;
        let provider = ScriptedModel::start(script.with_key(PROVIDER_KEY))?;
        let config = provider.every_dialect(&format!("file:{}", key.display()));
        let node = Node::start(home.path(), Some(&format!("{config}{more}")))?;
        Ok(Self {
            node,
            provider,
            home,
        })
    }

    /// Runs `aiex` as the administrator, expects success, and returns stdout and stderr.
    pub(crate) fn aiex(&self, line: &str) -> Result<String> {
        let endpoint = format!("http://{}", self.node.address);
        let aiex = CommandLine::new(self.home.path(), self.home.path(), None)?;
        let aiex = aiex
            .with_endpoint(Some(&endpoint))
            .with_token(Some(&self.node.token()?));
        let ran = aiex.run(line.split(' '))?;
        Ok(format!("{}{}", ran.expect(0)?, ran.stderr))
    }

    /// As [`Self::aiex`], and expects these words.
    pub(crate) fn aiex_says(&self, line: &str, words: &str) -> Result<()> {
        let said = self.aiex(line)?;
        anyhow::ensure!(said.contains(words), "{line}: {said}");
        Ok(())
    }

    /// Asks for a chat completion with these fields.
    pub(crate) fn chat(
        &self,
        token: &str,
        model: &str,
        mut body: serde_json::Value,
    ) -> Result<Answer> {
        body["model"] = model.into();
        body["messages"] = json!([{"role": "user", "content": "Hi"}]);
        let headers = format!("authorization: Bearer {token}\r\n");
        Client::connect(&self.node.address)?.ask(
            "/v1/chat/completions",
            &headers,
            body.to_string().as_bytes(),
        )
    }
}

fn always(fault: Fault) -> Step {
    Step {
        always: Some(fault),
        ..Step::text("This text is long enough to be broken off. ".repeat(20))
    }
}

/// What clients ask, by the first words of the user.
pub(crate) fn script() -> Script {
    let calls = Step::tool("read_file", json!({"path": "lib/a\\\\b.ex"}))
        .and_tool("list_files", json!({"path": "lib"}));
    let mut thinking = Step::default().and_thinking("First I look.");
    thinking.say.push(Part::Text("Forty-two.".into()));
    let slow = Step {
        delay_ms: 2,
        ..Step::text("a long text ".repeat(1_000))
    };
    let refused = Fault::Status {
        status: 400,
        retry_after_ms: None,
        kind: None,
        message: Some("not today".into()),
    };
    let broken = Fault::ErrorEvent {
        after_frames: 6,
        kind: "server_error".into(),
    };
    let midway = When {
        last_user_contains: Some("break midway".into()),
        ..When::default()
    };
    Script::default()
        .with_rule(midway, always(broken))
        .with_conversation("say text", [Step::text("Hello, wörld \\\\ ~S(x) 🦀!")])
        .with_conversation("call two tools", [calls, Step::text("I read both.")])
        .with_conversation("think", [thinking, Step::text("Thought on.")])
        .with_conversation("structure", [Step::text(r#"{"name": "Ada", "age": 36}"#)])
        .with_conversation("break at once", [always(refused)])
        .with_conversation("hang", [always(Fault::DelayFirstByte { ms: 60_000 })])
        .with_conversation("run slowly", [slow])
        .with_conversation("", [Step::text("Pardon?")])
}

/// Runs a script of the SDKs' against the node: `SCRIPT NODE TOKEN PROVIDER`.
pub(crate) fn judge(script: &str, world: &World) -> Result<Ran> {
    let folder = Path::new(".").canonicalize()?;
    let mut command = Command::new(installed("judges/bin/python")?);
    command
        .arg(folder.join(script))
        .arg(format!("http://{}", world.node.address))
        .args([world.node.token()?, world.provider.root()])
        // nothing of the machine may redirect the clients or leave files in the checkout
        .env_clear()
        .env("PYTHONDONTWRITEBYTECODE", "1")
        .env("NO_PROXY", "*");
    run_to_end(&mut command)
}

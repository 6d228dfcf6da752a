//! Who does the tasks: `aiex` with a local node of its own, and aider.

use super::Model;
use super::tasks::Task;
use crate::Bench;
use crate::terminal::Terminal;
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};

/// What the node asks of a small model that computes on this processor: short prompts, no tools, and a lot of patience.
const NODE: &str = r#"
[agent]
model_calls_max = 12

[[agent.route]]
model = "measured"
context_window = 8192
output_tokens_max = 1200
tools = "none"

[llm.timeouts]
first_byte_ms = 1800000
first_output_ms = 1800000
silence_ms = 1800000
total_ms = 3600000

[[llm.provider]]
name = "measured"
dialect = "openai"
base_url = "ADDRESS"

[[llm.route]]
model = "measured"
targets = ["measured/MODEL"]
"#;

/// What the assistants say themselves, below an answer, of work that is not done.
const ADMITS: [&str; 6] = [
    "Not written: ",
    "No file was changed.",
    "Not changed, though the request names it",
    "The last change did not pass verification",
    "Named above, but not found in the project",
    "did not conform to the edit format",
];

pub(super) enum Contender {
    Aiex(Terminal),
    Aider {
        program: PathBuf,
        home: PathBuf,
        address: String,
        model: String,
    },
}

pub(super) struct Answer {
    pub(super) text: String,
    pub(super) ended_well: bool,
}

impl Contender {
    pub(super) fn aiex(
        bench: &Bench,
        folder: &Path,
        address: &str,
        model: &Model,
    ) -> anyhow::Result<Self> {
        let settings = folder.join("home/.config/aiex");
        std::fs::create_dir_all(&settings)?;
        let node = NODE
            .replace("ADDRESS", address)
            .replace("MODEL", &model.name);
        std::fs::write(settings.join("node.toml"), node)?;
        Ok(Self::Aiex(Terminal::open(bench, folder)?))
    }

    pub(super) fn aider(
        program: &Path,
        folder: &Path,
        address: &str,
        model: &Model,
    ) -> anyhow::Result<Self> {
        let home = folder.join("aider-home");
        std::fs::create_dir_all(&home)?;
        // without this it fetches a list of all the world's models
        let name = format!("openai/{}", model.name);
        let known = serde_json::json!({&name: {"max_input_tokens": 8_000, "litellm_provider": "openai", "mode": "chat"}});
        std::fs::write(home.join(".aider.model.metadata.json"), known.to_string())?;
        Ok(Self::Aider {
            program: program.to_owned(),
            home,
            address: address.to_owned(),
            model: name,
        })
    }

    pub(super) fn name(&self) -> &'static str {
        match self {
            Self::Aiex(_) => "aiex",
            Self::Aider { .. } => "aider",
        }
    }

    /// Asks in a project; `again` goes on with the conversation there.
    pub(super) fn ask(
        &self,
        place: &Path,
        task: &Task,
        question: &str,
        again: bool,
    ) -> anyhow::Result<Answer> {
        let output = match self {
            Self::Aiex(terminal) => {
                let mut arguments = vec!["ask", "--yes"];
                arguments.extend(again.then_some("--continue"));
                arguments.push(question);
                terminal.run(place, &arguments)?
            }
            Self::Aider {
                program,
                home,
                address,
                model,
            } => {
                let mut command = Command::new(program);
                command
                    .current_dir(place)
                    .env("HOME", home)
                    .env("OPENAI_API_BASE", address)
                    .env("OPENAI_API_KEY", "none")
                    .env("LITELLM_LOCAL_MODEL_COST_MAP", "True")
                    .args([
                        "--model",
                        model,
                        "--yes-always",
                        "--analytics-disable",
                        "--no-check-update",
                    ])
                    .args([
                        "--no-show-model-warnings",
                        "--no-show-release-notes",
                        "--no-gitignore",
                    ])
                    .args(["--no-pretty", "--timeout", "3600", "--message", question])
                    .stdin(Stdio::null());
                if again {
                    command.arg("--restore-chat-history");
                }
                if task.files.is_empty() {
                    command.args(["--chat-mode", "ask"]);
                }
                command.args(&task.files).output()?
            }
        };
        let text = text(&output);
        let admits = ADMITS.iter().any(|words| text.contains(words));
        Ok(Answer {
            ended_well: output.status.success() && !admits,
            text,
        })
    }

    pub(super) fn stop(&self, folder: &Path) -> anyhow::Result<()> {
        if let Self::Aiex(terminal) = self {
            terminal.run(folder, &["stop", "local"])?;
        }
        Ok(())
    }
}

fn text(output: &Output) -> String {
    let both = [&output.stdout[..], &output.stderr[..]].concat();
    String::from_utf8_lossy(&both).into_owned()
}

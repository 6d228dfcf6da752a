//! Plays a session step by step: before each call of the model its prompt is made and judged.
//!
//! A model that changes a file must have read it. When its prompt does not hold the file any more, it reads it again, and
//! that counts.

use super::score::Score;
use super::script::{Act, Planned, Step, read};
use super::window::Window;
use aiex_context::{AssembleInput, Budget, Earlier, Tokenizer, assemble};
use aiex_session::{Content, ContentBlock, Message, Role, Shown};
use std::collections::BTreeMap;
use std::sync::Arc;

const SYSTEM: &str = "You work on Elixir projects.";

/// How a long conversation is fitted into a prompt.
pub(super) enum Fit {
    Aiex,
    Window(Window),
}

/// Plays a whole session in prompts of `room` tokens.
pub(super) fn play(
    tokenizer: Tokenizer,
    script: &[Planned],
    fit: Fit,
    room: u32,
) -> anyhow::Result<Score> {
    let specs = aiex_tool_calls::specs().into_iter();
    let tools =
        specs.map(|spec| format!("{} {} {}", spec.name, spec.description, spec.input_schema));
    let mut replay = Replay {
        tokenizer,
        tools: tools.collect(),
        fit,
        room,
        messages: Vec::new(),
        turn_begins: 0,
        shown: BTreeMap::new(),
        prompt: Vec::new(),
        score: Score::new(tokenizer),
    };
    for (step, facts) in script {
        replay.step(step)?;
        replay.score.know(facts);
    }
    Ok(replay.score)
}

struct Replay {
    tokenizer: Tokenizer,
    tools: Vec<String>,
    fit: Fit,
    room: u32,
    messages: Vec<Message>,
    turn_begins: usize,
    shown: BTreeMap<usize, Vec<Shown>>,
    /// The newest one.
    prompt: Vec<Message>,
    score: Score,
}

impl Replay {
    fn step(&mut self, step: &Step) -> anyhow::Result<()> {
        match step {
            Step::Ask { text, found } => self.ask(text, found),
            Step::Answer { text } => {
                self.call_model()?;
                self.say(
                    Role::Assistant,
                    vec![ContentBlock::Text { text: text.clone() }],
                );
            }
            Step::Act(act) => {
                self.call_model()?;
                if let Some((path, text)) = act.file.as_ref().filter(|_| act.tool == "edit_file") {
                    if !self.holds(path) {
                        self.score.read_again += 1;
                        self.act(&read(path, text));
                        self.call_model()?;
                    }
                    self.score.changes(path);
                }
                self.act(act);
            }
        }
        Ok(())
    }

    /// The request of a turn is shown with a file that the prompt does not hold.
    fn ask(&mut self, text: &str, (path, found): &(String, Arc<str>)) {
        self.turn_begins = self.messages.len();
        if !self.holds(path) {
            let text = format!("<file path=\"{path}\">\n{found}</file>");
            self.score.reads(path, &text);
            let shown = Shown {
                whole: None,
                kind: "file".to_owned(),
                source: path.clone(),
                version: String::new(),
                reason: "search rank 1; whole".to_owned(),
                text: Content::Inline(text),
            };
            self.shown.insert(self.turn_begins, vec![shown]);
        }
        let text = text.to_owned();
        self.say(Role::User, vec![ContentBlock::Text { text }]);
    }

    fn act(&mut self, act: &Act) {
        let id = format!("call-{}", self.messages.len());
        let mut blocks = Vec::new();
        if !act.said.is_empty() {
            let text = act.said.clone();
            blocks.push(ContentBlock::Text { text });
        }
        blocks.push(ContentBlock::ToolUse {
            id: id.clone(),
            name: act.tool.to_owned(),
            arguments: act.arguments.clone(),
        });
        self.say(Role::Assistant, blocks);
        if let Some((path, _)) = act.file.as_ref().filter(|_| act.tool == "read_file") {
            self.score.reads(path, &act.output);
        }
        let output = act.output.clone();
        let is_error = false;
        let result = ContentBlock::ToolResult {
            failed_step: None,
            id,
            output,
            is_error,
        };
        self.say(Role::User, vec![result]);
    }

    fn say(&mut self, role: Role, content: Vec<ContentBlock>) {
        self.messages.push(Message { role, content });
    }

    /// Whether the newest prompt, or what came after it, has the text of a file.
    fn holds(&self, path: &str) -> bool {
        let read = format!("{path} lines 1-");
        let shown = format!("<file path=\"{path}\">");
        let in_block = |block: &ContentBlock| match block {
            ContentBlock::Text { text } => text.starts_with(&shown),
            ContentBlock::ToolResult { output, .. } => output.starts_with(&read),
            _ => false,
        };
        let newest = self.messages.last();
        let mut messages = self.prompt.iter().chain(newest);
        messages.any(|message| message.content.iter().any(in_block))
    }

    fn call_model(&mut self) -> anyhow::Result<()> {
        let input = AssembleInput {
            system: SYSTEM,
            tools: &self.tools,
            rules: None,
            earlier: &Earlier::default(),
            transcript: &self.messages,
            turn_begins: self.turn_begins,
            shown: &self.shown,
            budget: Budget {
                compact_at_percent: 40,
                total_tokens: self.room,
            },
        };
        let tools = self.tools.iter().map(|tool| self.tokenizer.count(tool));
        let fixed = self.tokenizer.count(SYSTEM) + tools.sum::<u32>();
        self.prompt = match &mut self.fit {
            Fit::Aiex => assemble(self.tokenizer, &input)?.messages,
            Fit::Window(window) => {
                let mut messages = self.messages.clone();
                for (at, shown) in &self.shown {
                    let texts = shown.iter().map(|shown| shown.text.shown());
                    let texts = texts.map(|text| ContentBlock::Text { text });
                    messages[*at].content.splice(0..0, texts);
                }
                window
                    .slide(self.tokenizer, &messages, self.room - fixed)
                    .to_vec()
            }
        };
        self.score.prompt(fixed, &self.prompt);
        Ok(())
    }
}

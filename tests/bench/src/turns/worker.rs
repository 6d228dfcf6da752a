//! A client with an executor that makes its outcomes up, and tells the provider through them what to do next.

use super::provider::ORDER;
use aiex_client::{Client, OpenSession, SessionStream, StreamItem, event_of};
use aiex_proto::v1::{ApprovalAnswer, Executor, Prompt, ToolCall, ToolResult};
use aiex_session::{Event, Task, TurnEnd};
use anyhow::ensure;
use serde_json::json;
use std::fmt::Write as _;
use std::time::{Duration, Instant};
use uuid::Uuid;

/// Routes: one that answers at once, and one that takes ten seconds.
pub(crate) const QUICK: &str = "quick";
pub(crate) const SLOW: &str = "slow";

/// What a turn does.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Work {
    Reads(usize),
    Edit,
    Undo,
}

pub(crate) struct Worker {
    stream: SessionStream,
    reads_left: usize,
    output_bytes: usize,
    /// The longest time in which nothing of a turn arrived.
    pub(crate) longest_pause: Duration,
    /// Of the last model call.
    pub(crate) prompt_tokens: u64,
    pub(crate) workspace_id: String,
    /// Of an edited file, before and after.
    pub(crate) texts: [String; 2],
}

impl Worker {
    /// Returns once the session is open.
    pub(crate) async fn attach(client: &Client, session: Uuid, head: u64) -> anyhow::Result<Self> {
        let open = OpenSession {
            executor: Some(Executor::default()),
            ..OpenSession::new(session.to_string(), head)
        };
        let mut stream = SessionStream::open(client, open).await?;
        while !matches!(stream.next().await?, StreamItem::CaughtUp { .. }) {}
        Ok(Self {
            stream,
            reads_left: 0,
            output_bytes: 0,
            longest_pause: Duration::ZERO,
            prompt_tokens: 0,
            workspace_id: String::new(),
            texts: ["old", "new"].map(str::to_owned),
        })
    }

    pub(crate) const fn head(&self) -> u64 {
        self.stream.last_seq()
    }

    pub(crate) fn begin(&mut self, model: &str, work: Work, output_bytes: usize) {
        let ask = |order| {
            Task::ask(format!(
                "What does the cart do with part {}? {ORDER}{order}",
                self.head()
            ))
        };
        let (task, reads) = match work {
            Work::Reads(reads) => (ask("read"), reads),
            Work::Edit => (ask("edit"), 0),
            Work::Undo => (Task::Undo { turn: 0 }, 0),
        };
        (self.reads_left, self.output_bytes) = (reads, output_bytes);
        self.stream.prompt(Prompt {
            request_id: Uuid::now_v7().to_string(),
            task_json: json!(task).to_string(),
            model: model.to_owned(),
            workspace_id: self.workspace_id.clone(),
        });
    }

    /// A whole turn; fails unless it is completed.
    pub(crate) async fn turn(
        &mut self,
        model: &str,
        work: Work,
        output_bytes: usize,
    ) -> anyhow::Result<()> {
        self.begin(model, work, output_bytes);
        while self.step().await? {}
        Ok(())
    }

    pub(crate) async fn steps(&mut self, count: usize) -> anyhow::Result<()> {
        for _ in 0..count {
            ensure!(self.step().await?, "the turn ended early");
        }
        Ok(())
    }

    /// Works until a call has its outcome; false when the turn has ended instead.
    async fn step(&mut self) -> anyhow::Result<bool> {
        let mut heard = Instant::now();
        loop {
            let item = self.stream.next().await?;
            if !matches!(
                item,
                StreamItem::Reconnecting { .. } | StreamItem::Attached { .. }
            ) {
                self.longest_pause = self.longest_pause.max(heard.elapsed());
                heard = Instant::now();
            }
            match item {
                StreamItem::ToolCall(call) => self.answer(call),
                StreamItem::ApprovalRequest(asked) => self.stream.answer_approval(ApprovalAnswer {
                    call_id: asked.call_id,
                    granted: true,
                    reason: String::new(),
                }),
                StreamItem::Event(event) => match event_of(&event) {
                    Some(Event::ModelCallIntended { prompt_tokens, .. }) => {
                        self.prompt_tokens = prompt_tokens;
                    }
                    Some(Event::ToolCallFinished { .. }) => {
                        self.reads_left = self.reads_left.saturating_sub(1);
                        return Ok(true);
                    }
                    Some(Event::TurnFinished { end, .. }) => {
                        ensure!(end == TurnEnd::Completed, "a turn ended as {end:?}");
                        return Ok(false);
                    }
                    _ => {}
                },
                _ => {}
            }
        }
    }

    /// The same for a repeated call, and new text for every other.
    fn answer(&mut self, call: ToolCall) {
        let (id, mut output) = (&call.call_id[call.call_id.len() - 6..], String::new());
        while output.len() < self.output_bytes {
            let _ = writeln!(
                output,
                "  def total_{id}(cart, {}), do: Enum.sum(cart.items)",
                output.len()
            );
        }
        output += ORDER;
        output += if self.reads_left > 1 { "read" } else { "stop" };
        let changes =
            Vec::from_iter((call.name != "read_file").then(
                || json!({"path": "lib/a.ex", "before": self.texts[0], "after": self.texts[1]}),
            ));
        let outcome = json!({"status": "ok", "output": output, "accesses": [], "changes": changes});
        self.stream.tool_result(ToolResult {
            call_id: call.call_id,
            outcome_json: outcome.to_string(),
        });
    }
}

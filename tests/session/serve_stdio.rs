//! `aiex serve stdio` as a client uses it: several requests at once, questions, a cancel, a client that dies.

use crate::session::harness::World;
use aiex_scripted_provider::{Script, Step};
use aiex_tests::{wait_for_exit, wait_until};
use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use std::io::{BufRead, BufReader, Lines, Write};
use std::process::{Child, ChildStdin, ChildStdout, Stdio};
use std::time::Duration;

/// Longest that the program may take to end.
const END_LIMIT: Duration = Duration::from_secs(30);

pub(crate) struct Served {
    child: Child,
    stdin: Option<ChildStdin>,
    lines: Option<Lines<BufReader<ChildStdout>>>,
}

impl Served {
    pub(crate) fn start(world: &World) -> Result<Self> {
        let mut command = world.cli()?.command(["serve", "stdio"])?;
        command.stdin(Stdio::piped()).stdout(Stdio::piped());
        let mut child = command.spawn()?;
        let stdout = child.stdout.take().context("no stdout")?;
        Ok(Self {
            stdin: child.stdin.take(),
            lines: Some(BufReader::new(stdout).lines()),
            child,
        })
    }

    pub(crate) fn say(&mut self, id: u64, method: &str, params: &Value) -> Result<()> {
        let stdin = self.stdin.as_mut().context("stdin is closed")?;
        writeln!(
            stdin,
            "{}",
            json!({"id": id, "method": method, "params": params})
        )?;
        Ok(())
    }

    /// Reads on until a line satisfies `wanted`.
    fn until(&mut self, wanted: impl Fn(&Value) -> bool) -> Result<Value> {
        for line in self.lines.as_mut().context("stdout is closed")? {
            let line: Value = serde_json::from_str(&line?)?;
            if wanted(&line) {
                return Ok(line);
            }
        }
        anyhow::bail!("the program ended first")
    }

    /// Answers the next question of a request; gives its preview.
    pub(crate) fn answer(&mut self, id: u64, answer: &str) -> Result<String> {
        let question = self.question()?;
        self.reply(id, &question, answer)?;
        Ok(question["preview"].as_str().unwrap_or_default().to_owned())
    }

    /// Asks the scripted model as request 1, and reads on to the first question.
    pub(crate) fn ask(&mut self, text: &str) -> Result<Value> {
        self.say(0, "hello", &json!({"questions": true}))?;
        self.say(1, "ask", &json!({"text": text, "model": "scripted"}))?;
        self.question()
    }

    /// Runs a turn as request 1 and gives the same answer to each question; returns the questions.
    pub(crate) fn answering(world: &World, answer: &str) -> Result<Vec<Value>> {
        let (mut served, mut questions) = (Self::start(world)?, Vec::new());
        let mut next = Some(served.ask("work")?);
        while let Some(question) = next {
            served.reply(1, &question, answer)?;
            questions.push(question);
            next = served.question().ok();
        }
        Ok(questions)
    }

    pub(crate) fn question(&mut self) -> Result<Value> {
        let has_ended = |line: &Value| line["id"] == 1 && line.get("event").is_none();
        let mut asked =
            self.until(|line| line["event"]["type"] == "question" || has_ended(line))?;
        ensure!(!has_ended(&asked), "it ended without a question: {asked}");
        Ok(asked["event"].take())
    }

    pub(crate) fn reply(&mut self, id: u64, question: &Value, answer: &str) -> Result<()> {
        let params = json!({"request": id, "call_id": question["call_id"], "answer": answer});
        self.say(10 + id, "answer", &params)
    }

    pub(crate) fn last(&mut self, id: u64) -> Result<Value> {
        self.until(|line| line["id"] == id && line.get("event").is_none())
    }
}

impl Drop for Served {
    fn drop(&mut self) {
        let _ended = self.child.kill();
        let _gone = self.child.wait();
    }
}

#[test]
fn requests_run_at_once_and_end_after_stdin() -> Result<()> {
    let world = World::shop()?;
    let mut served = Served::start(&world)?;
    served.say(
        0,
        "hello",
        &json!({"protocol": 1, "client": "test", "text": true}),
    )?;
    served.say(1, "explain_code", &json!({"target": "Shop.Price"}))?;
    served.say(2, "explain_code", &json!({"target": "Shop.Prise"}))?;
    served.say(3, "analyze_code", &json!({"path": "lib"}))?;
    served.stdin = None;
    let mut ended = Vec::new();
    while ended.len() < 4 {
        ended.push(served.until(|line| line.get("event").is_none())?);
    }
    ended.sort_by_key(|line| line["id"].as_u64());
    ensure!(ended[0]["result"]["protocol"] == 1, "{}", ended[0]);
    let text = ended[1]["text"].as_str().unwrap_or_default();
    ensure!(text.contains("lib/shop/price.ex:"), "{}", ended[1]);
    ensure!(
        ended[1]["result"]["end"]["end"] == "completed",
        "{}",
        ended[1]
    );
    ensure!(ended[2]["exit_code"] == 1, "{}", ended[2]);
    ensure!(ended[3]["result"]["totals"]["modules"] == 3, "{}", ended[3]);
    ensure!(wait_for_exit(&mut served.child, END_LIMIT)? == Some(0));
    Ok(())
}

#[test]
fn a_hint_names_the_session_of_the_request() -> Result<()> {
    let world = World::shop()?;
    let mut served = Served::start(&world)?;
    served.say(1, "ask", &json!({"text": "Shop"}))?;
    let first = served.until(|it| it["event"]["type"] == "session")?;
    served.last(1)?;
    let id = first["event"]["session_id"]
        .as_str()
        .context("no session")?;
    world.run(&["archive", "session", id])?.expect(0)?;
    served.say(2, "ask", &json!({"text": "Shop", "session": id}))?;
    let refused = served.last(2)?;
    ensure!(
        refused["error"]["hint"].to_string().contains(id),
        "{refused}"
    );
    Ok(())
}

#[test]
fn a_change_waits_for_the_answer_of_the_client() -> Result<()> {
    let world = World::shop()?;
    let before = world.files()?;
    let mut served = Served::start(&world)?;
    served.say(0, "hello", &json!({"questions": true}))?;
    for (id, answer, exit_code) in [(1, "no", 5), (2, "yes", 0)] {
        ensure!(world.files()? == before, "changed without a yes");
        served.say(id, "create_module", &json!({"name": "Shop.Tax"}))?;
        let preview = served.answer(id, answer)?;
        ensure!(preview.contains("+defmodule Shop.Tax do"), "{preview}");
        let ended = served.last(id)?;
        ensure!(ended["exit_code"] == exit_code, "{answer}: {ended}");
    }
    ensure!(
        world
            .read("lib/shop/tax.ex")?
            .contains("defmodule Shop.Tax")
    );
    Ok(())
}

#[test]
fn a_question_that_is_open_after_stdin_gets_a_no() -> Result<()> {
    let world = World::shop()?;
    let before = world.files()?;
    let mut served = Served::start(&world)?;
    served.say(0, "hello", &json!({"questions": true}))?;
    served.say(1, "create_module", &json!({"name": "Shop.Tax"}))?;
    served.question()?;
    served.stdin = None;
    ensure!(wait_for_exit(&mut served.child, END_LIMIT)? == Some(0));
    ensure!(served.last(1)?["exit_code"] == 5 && world.files()? == before);
    Ok(())
}

#[test]
fn a_request_is_cancelled_by_its_client_and_by_its_death() -> Result<()> {
    let slow = || {
        let mut step = Step::text("It took a while.");
        step.delay_ms = 60_000;
        step
    };
    let world = World::scripted_shop(Script::of_steps([slow(), slow()]))?;
    let called = |times: usize| {
        wait_until("the model is called", END_LIMIT, || {
            let model = world.model.as_ref().context("no model")?;
            Ok(model.bill().len() >= times)
        })
    };
    let think = json!({"text": "think", "model": "scripted"});
    let mut served = Served::start(&world)?;
    served.say(1, "ask", &think)?;
    called(1)?;
    served.say(2, "cancel", &json!({"request": 1}))?;
    let ended = served.last(1)?;
    ensure!(ended["exit_code"] == 130, "{ended}");
    served.say(3, "ask", &think)?;
    called(2)?;
    // Both pipes close, as they do when a VM is killed.
    (served.stdin, served.lines) = (None, None);
    ensure!(wait_for_exit(&mut served.child, END_LIMIT)? == Some(0));
    Ok(())
}

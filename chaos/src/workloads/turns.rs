//! An agent at work: the terminal program runs a scripted turn of many edits, and the owner of its session is killed at
//! a chosen point of it. Each edit puts a line before a marker, so a second application would stand in the file twice.

use crate::history::{
    BlobWritten, Delivery, INLINE_BYTES_MAX, Micros, Record, Turn, blob_name, digest,
};
use crate::recorder::Recorder;
use crate::virtual_network;
use aiex_scripted_provider::{Script, ScriptedProvider};
use aiex_tests::edits::{self, EDITS};
use aiex_tests::{CommandLine, read_lines};
use anyhow::{Context, Result, ensure};
use serde_json::Value;
use std::io::Read as _;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::mpsc::{Receiver, RecvTimeoutError};
use std::time::{Duration, Instant};

/// Where the scripted provider listens; the nodes' configuration names it before it runs.
pub(crate) const PROVIDER_PORT: u16 = 7_500;
/// Committed events of one turn, about: two for each call of the model and of a tool.
const EVENTS: usize = 4 * EDITS;
/// Longest that one turn may take.
const TURN_LIMIT: Duration = Duration::from_secs(60);

/// Configuration that leads a node to the provider. The window is so large that nothing is compacted: the script finds
/// its step by counting answers, and would ask for an edit again.
pub(crate) fn node_config() -> String {
    format!(
        "[agent]\nprompt_tokens_max = 400000\n\n\
         [llm]\ndefault_model = \"offline\"\n\n[[llm.provider]]\nname = \"scripted\"\ndialect = \"openai\"\n\
         base_url = \"http://{}:{PROVIDER_PORT}/v1\"\n\n[[llm.route]]\nmodel = \"scripted\"\n\
         targets = [\"scripted/demo-model\"]\n",
        virtual_network::CLIENT
    )
}

/// Starts the provider on the switch's own address.
///
/// # Errors
/// When the port is taken.
pub(crate) async fn provider(script: Script) -> Result<ScriptedProvider> {
    let address = SocketAddr::from((virtual_network::CLIENT, PROVIDER_PORT));
    Ok(ScriptedProvider::bind(script, address).await?)
}

pub(crate) fn script() -> Script {
    // too large to stand in the event itself
    edits::script(&format!("# {}\n", "x".repeat(2 * INLINE_BYTES_MAX)))
}

/// A person with a project, in front of a cluster.
pub(crate) struct Person<'a> {
    pub(crate) terminal: CommandLine,
    pub(crate) project: PathBuf,
    pub(crate) recorder: &'a Recorder,
}

impl Person<'_> {
    /// Runs one turn; `kill` is called with the session after as many of `points` parts of it as `number` says, and
    /// every event that is shown is recorded.
    ///
    /// # Errors
    /// When the program cannot be started or hangs, or `kill` fails.
    pub(crate) fn turn(
        &self,
        number: usize,
        points: usize,
        kill: &mut dyn FnMut(&str) -> Result<()>,
    ) -> Result<Turn> {
        let prompt = format!("write the numbers into {} please", edits::file(number));
        let words = ["ask", "--model", "scripted", "--yes", "--json"];
        let mut child = self
            .terminal
            .spawn(words.into_iter().chain([prompt.as_str()]))?;
        let lines = read_lines(&mut child)?;
        let at = 2 + number % points * (EVENTS - 2) / points;
        let seen = self.watch(number, at, &lines, kill);
        // a turn that hangs, or that could not be watched, ends here
        if !seen.as_ref().is_ok_and(|seen| seen.ended) {
            let _ = child.kill();
        }
        let status = child.wait()?;
        let mut errors = String::new();
        if let Some(mut stderr) = child.stderr.take() {
            stderr.read_to_string(&mut errors)?;
        }
        let Seen {
            session, silent, ..
        } = seen.with_context(|| errors.clone())?;
        let silent_us = silent.and_then(|silent| Micros::try_from(silent.as_micros()).ok());
        let file = self.project.join(edits::file(number));
        let effects = effects(&file);
        // later turns would be shown it, and their prompts would grow
        std::fs::remove_file(file).ok();
        Ok(Turn {
            session,
            silent_us,
            exit_code: status.code(),
            effects,
        })
    }

    /// Looks at the turn until it ends or its time is over.
    fn watch(
        &self,
        turn: usize,
        kill_at: usize,
        lines: &Receiver<String>,
        kill: &mut dyn FnMut(&str) -> Result<()>,
    ) -> Result<Seen> {
        let mut seen = Seen::default();
        let mut events = 0;
        // set by the kill: from then on silence counts
        let mut last: Option<Instant> = None;
        let deadline = Instant::now() + TURN_LIMIT;
        loop {
            let left = deadline.saturating_duration_since(Instant::now());
            let text = match lines.recv_timeout(left) {
                Ok(text) => text,
                Err(why) => {
                    seen.ended = why == RecvTimeoutError::Disconnected;
                    break;
                }
            };
            let shown: Value = serde_json::from_str(&text).with_context(|| text.clone())?;
            if let Some(id) = shown["session_id"].as_str() {
                id.clone_into(&mut seen.session);
            }
            let Some(seq) = shown["seq"].as_u64() else {
                continue;
            };
            let payload = shown["event"].to_string();
            self.note(u32::try_from(turn)?, &seen.session, seq, &payload);
            if let Some(last) = &mut last {
                let silent = last
                    .elapsed()
                    .saturating_sub(checking_time(&shown["event"]));
                seen.silent = seen.silent.max(Some(silent));
                *last = Instant::now();
            }
            events += 1;
            if events == kill_at {
                kill(&seen.session)?;
                last = Some(Instant::now());
            }
        }
        ensure!(last.is_some(), "the turn ended before event {kill_at}");
        Ok(seen)
    }

    fn note(&self, tail: u32, session: &str, seq: u64, payload_json: &str) {
        let digest = digest(payload_json);
        if payload_json.len() > INLINE_BYTES_MAX {
            self.recorder.record(Record::BlobWritten(BlobWritten {
                name: blob_name(session, seq),
                digest,
            }));
        }
        self.recorder.record(Record::Delivery(Delivery {
            tail,
            session: session.to_owned(),
            seq,
            digest,
        }));
    }
}

/// How long the steps of an event's verdict ran on this machine, which is no silence of the cluster.
fn checking_time(event: &Value) -> Duration {
    let steps = event["verdict"]["steps"].as_array().into_iter().flatten();
    Duration::from_millis(steps.filter_map(|it| it["duration_ms"].as_u64()).sum())
}

/// What a turn looked like from outside.
#[derive(Debug, Default)]
struct Seen {
    session: String,
    /// Longest silence after the kill; `None`: nothing was shown any more.
    silent: Option<Duration>,
    /// The program closed its output by itself.
    ended: bool,
}

/// How often each line stands in the file; a file that is missing has none.
fn effects(file: &Path) -> Vec<usize> {
    let text = std::fs::read_to_string(file).unwrap_or_default();
    let times = (1..=EDITS).map(|number| text.matches(&edits::line(number)).count());
    times.collect()
}

//! The commands that a session has left running. They end when they are stopped, or with the last handle.

use std::{
    collections::BTreeMap,
    fmt,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use aiex_project::{Cancellation, clock::Stopwatch};
use aiex_sandbox::BackgroundProcess;
use aiex_tool_calls::ReadOutput;

use crate::{
    error::{Error, Result},
    executor::{BackgroundWrites, IgnoredFiles},
};

/// Commands that may run at a time.
const RUNNING_MAX: usize = 8;
/// Well within the time that a node gives a call.
const WAIT_MAX: Duration = Duration::from_secs(300);
const LOOK_EVERY: Duration = Duration::from_millis(50);

/// A handle; its clones share the commands.
#[derive(Clone, Default)]
pub struct BackgroundCommands {
    commands: Arc<Mutex<KeptCommands>>,
    writes: Arc<Mutex<BackgroundWrites>>,
    /// Those around edits.
    ignored: Arc<Mutex<IgnoredFiles>>,
    /// Here, so that it stays warm from one turn or MCP call to the next.
    pub(crate) evaluation: Arc<Mutex<Option<crate::executor::EvaluationVm>>>,
    /// Those of verdicts, while no executor has them.
    vms: Arc<Mutex<KeptVms>>,
}

/// With the root of their project.
type KeptVms = Option<(
    std::path::PathBuf,
    BTreeMap<String, crate::executor::ProjectVm>,
)>;

#[derive(Default)]
struct KeptCommands {
    last_id: u32,
    by_id: BTreeMap<u32, (String, BackgroundProcess)>,
}

impl BackgroundCommands {
    /// A line for each command that runs: its id, its words and its address.
    pub fn running(&self) -> Vec<String> {
        let kept = self.kept();
        let running = kept.by_id.iter().filter(|(_, (_, it))| it.end().is_none());
        running
            .map(|(id, (line, it))| heading(*id, line, it))
            .collect()
    }

    /// Ends them all, and gives a line for each that ran.
    pub fn stop_all(&self) -> Vec<String> {
        drop(self.evaluation.try_lock().map(|mut it| it.take()));
        self.vms().take();
        let all = std::mem::take(&mut self.kept().by_id);
        let running = all.iter().filter(|(_, (_, it))| it.end().is_none());
        let mut lines =
            Vec::from_iter(running.map(|(id, (line, _))| format!("stopped {}", named(*id, line))));
        drop(all);
        if self.record_writes() {
            lines.push(
                "files changed in the background after the last check; run: aiex verify changes"
                    .to_owned(),
            );
        }
        lines.extend(self.writes().take_remarks());
        lines
    }

    /// Makes a checkpoint of what they have written since the last one; true when there was something.
    pub fn record_writes(&self) -> bool {
        self.writes().record()
    }

    pub(crate) fn ignored(&self) -> MutexGuard<'_, IgnoredFiles> {
        self.ignored.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn writes(&self) -> MutexGuard<'_, BackgroundWrites> {
        self.writes.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn vms(&self) -> MutexGuard<'_, KeptVms> {
        self.vms.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The last output of each, without taking it from the model.
    pub fn peek(&self) -> Vec<String> {
        let kept = self.kept();
        let shown = kept.by_id.iter().map(|(id, (line, process))| {
            format!("{}\n{}", heading(*id, line, process), process.last_output())
        });
        shown.collect()
    }

    pub(crate) fn is_idle(&self) -> bool {
        self.running().is_empty()
    }

    pub(crate) fn check_room(&self) -> Result<()> {
        if self.running().len() < RUNNING_MAX {
            return Ok(());
        }
        Err(Error::Background {
            reason: format!("{RUNNING_MAX} commands run in the background already"),
            remedy: "stop one with read_output",
        })
    }

    /// The ports of this machine at which the commands are reached.
    pub(crate) fn ports(&self) -> Vec<u16> {
        let kept = self.kept();
        let running = kept.by_id.values().filter(|(_, it)| it.end().is_none());
        running.filter_map(|(_, it)| it.port()).collect()
    }

    /// Gives what the model is told of a command that has just started.
    pub(crate) fn keep(&self, line: String, process: BackgroundProcess) -> String {
        let mut kept = self.kept();
        if kept.by_id.len() >= 2 * RUNNING_MAX {
            kept.by_id.retain(|_, (_, it)| it.end().is_none());
        }
        kept.last_id += 1;
        let id = kept.last_id;
        let told = news(id, &line, &process);
        if process.end().is_none() {
            kept.by_id.insert(id, (line, process));
        }
        told
    }

    pub(crate) fn read(&self, wanted: &ReadOutput, cancellation: &Cancellation) -> Result<String> {
        let Some(id) = wanted.id else {
            if wanted.stop {
                return Err(ReadOutput::unusable("`stop` needs an `id`").into());
            }
            let lines = self.running().join("\n");
            return Ok(if lines.is_empty() {
                "no command is running in the background".to_owned()
            } else {
                lines
            });
        };
        let (stopwatch, limit) = (
            Stopwatch::start(),
            Duration::from_millis(wanted.wait_ms).min(WAIT_MAX),
        );
        let runs = || {
            self.kept()
                .by_id
                .get(&id)
                .is_some_and(|(_, it)| it.end().is_none())
        };
        while stopwatch.elapsed() < limit && runs() {
            cancellation.wait(LOOK_EVERY);
            cancellation.check()?;
        }
        let mut kept = self.kept();
        let (line, process) = kept.by_id.get_mut(&id).ok_or_else(|| Error::Background {
            reason: format!(
                "there is no background command {id}; background commands stop when aiex exits"
            ),
            remedy: "start it again with run_command",
        })?;
        if wanted.stop {
            process.stop();
        }
        Ok(news(id, line, process))
    }

    fn kept(&self) -> MutexGuard<'_, KeptCommands> {
        self.commands.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl fmt::Debug for BackgroundCommands {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_list().entries(self.running()).finish()
    }
}

fn news(id: u32, line: &str, process: &BackgroundProcess) -> String {
    let is_silent = process.end().is_none() && process.port().is_some() && !process.answers();
    let remark = if is_silent {
        "; nothing answers there yet"
    } else {
        ""
    };
    format!(
        "{}{remark}\n{}",
        heading(id, line, process),
        process.take_output()
    )
}

fn heading(id: u32, line: &str, process: &BackgroundProcess) -> String {
    let state = match (process.end(), process.port()) {
        (Some(end), _) => end.words,
        (None, Some(port)) => format!("runs at http://localhost:{port}"),
        (None, None) => "runs".to_owned(),
    };
    format!("{}: {state}", named(id, line))
}

fn named(id: u32, line: &str) -> String {
    format!("background command {id}: {:.200}", line.replace('\n', " "))
}

//! Runs a cluster of real processes under faults and judges what its clients saw.

mod args;
mod checkers;
mod cluster;
mod cluster_probe;
mod faults;
mod history;
mod injection;
mod namespaces;
mod recorder;
mod report;
mod run;
mod scenario;
mod schedule;
mod seed;
mod tasks;
mod virtual_network;
mod workloads;

use crate::args::Args;
use crate::checkers::Verdict;
use crate::history::History;
use crate::report::Report;
use crate::run::Order;
use crate::scenario::Scenario;
use clap::Parser as _;
use std::fs::File;
use std::io::BufReader;
use std::path::Path;
use std::process::{Child, ExitCode};
use std::sync::mpsc::Receiver;
use std::time::Duration;
use tempfile::TempDir;
use tokio::runtime::Runtime;

/// How often a run is looked at whether it has ended.
const LOOK_EVERY: Duration = Duration::from_millis(100);

fn main() -> anyhow::Result<ExitCode> {
    let args = Args::parse();
    if let Some(file) = &args.judge {
        return judge_again(&args, file);
    }
    let runtime = Runtime::new()?;
    let green = match namespaces::scratch() {
        None => run_each(&args, &tasks::interruption(&runtime)?)?,
        Some(scratch) => {
            let mut green = true;
            for order in &args.orders(&scratch)? {
                green &= run_here(order, &runtime)?;
            }
            green
        }
    };
    Ok(exit_code(green))
}

const fn exit_code(green: bool) -> ExitCode {
    if green {
        ExitCode::SUCCESS
    } else {
        ExitCode::FAILURE
    }
}

fn judge_again(args: &Args, file: &Path) -> anyhow::Result<ExitCode> {
    let history = History::read(BufReader::new(File::open(file)?))?;
    let mut green = true;
    for order in args.orders(Path::new(""))? {
        let report = Report::new(&order, &history)?;
        say(&report.to_string());
        green &= report.verdict == Verdict::Green;
    }
    Ok(exit_code(green))
}

/// Runs every order in an enclosure of its own, some of them side by side. An interruption ends all.
fn run_each(args: &Args, interruption: &Receiver<()>) -> anyhow::Result<bool> {
    let mut waiting = args.orders(Path::new(""))?.into_iter();
    let mut running: Vec<Enclosed> = Vec::new();
    let mut green = true;
    loop {
        let free = args.at_once as usize - running.len();
        for order in waiting.by_ref().take(free) {
            running.push(Enclosed::begin(&order, &args.out)?);
        }
        if running.is_empty() {
            return Ok(green);
        }
        if interruption.recv_timeout(LOOK_EVERY).is_ok() {
            return Ok(false);
        }
        let mut still = Vec::new();
        for mut run in running {
            match run.process.try_wait()? {
                Some(status) => green &= status.success(),
                None => still.push(run),
            }
        }
        running = still;
    }
}

/// A run in its enclosure; both end when it is dropped.
struct Enclosed {
    process: Child,
    /// What its nodes write; goes away after them.
    _disks: TempDir,
}

impl Enclosed {
    fn begin(order: &Order, out: &Path) -> anyhow::Result<Self> {
        let disks = tempfile::Builder::new().prefix("aiex-chaos-").tempdir()?;
        let process = namespaces::command(disks.path(), order.args(out))?.spawn()?;
        Ok(Self {
            process,
            _disks: disks,
        })
    }
}

impl Drop for Enclosed {
    fn drop(&mut self) {
        // one that has ended can be neither killed nor waited for, and need not be
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

fn run_here(order: &Order, runtime: &Runtime) -> anyhow::Result<bool> {
    let Scenario { name, about, .. } = order.scenario;
    say(&format!("{name}, seed {}: {about}", order.seed));
    let report = run::run(order, runtime)?;
    let json = serde_json::to_string_pretty(&report)?;
    std::fs::write(order.folder.join("report.json"), json)?;
    say(&report.to_string());
    Ok(report.verdict == Verdict::Green)
}

#[expect(clippy::print_stdout, reason = "the verdict is the program's result")]
pub(crate) fn say(text: &str) {
    println!("{text}");
}

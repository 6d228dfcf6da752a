//! Measures what a user or an operator feels, and prints each figure beside its goal. A missed goal is
//! told, never hidden; it fails the program only with `--strict`, as timing depends on the machine.

mod agent;
mod analysis_speed;
mod append;
mod args;
mod behaviour;
mod chat;
mod checkpoints;
mod closed_loop;
mod cluster;
mod command_start;
mod console;
mod context;
mod corpus;
mod disk_probe;
mod distribution;
mod drawing;
mod explained_facts;
mod gateway;
mod generated_tests;
mod goals_plot;
mod idle_node;
mod indexing;
mod last_release;
mod machine;
mod node_process;
mod parser_damage;
mod process_cost;
mod radar;
mod recorded_tests;
mod refactorings;
mod report;
mod resume;
mod retrieval;
mod session_node;
mod sync_counter;
mod terminal;
mod turns;
mod verdict;
mod workers;

use args::{Args, Measurement};
use clap::Parser as _;
use cluster::System;
use report::Report;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::{Duration, Instant};

/// What every measurement is given.
struct Bench {
    binaries: PathBuf,
    /// The binaries of the last release.
    earlier: Option<PathBuf>,
    corpus: PathBuf,
    /// Folder of the programs that clusters are compared with.
    peers: PathBuf,
    /// Mix projects that are worked on.
    projects: Vec<PathBuf>,
    /// How many refactorings are applied to them.
    refactorings: usize,
    /// How many modules are drawn whose tests then run elsewhere.
    modules: usize,
    mutants: usize,
    seed: u64,
    /// Who answers the tasks of `agent`.
    model: Option<agent::Model>,
    /// Folder that outlives the run.
    results: PathBuf,
    systems: Vec<System>,
    rounds: usize,
    /// Appends of the measurement that sends each note twice.
    repeats: usize,
    /// How long a load of the comparison is counted.
    window: Duration,
    scratch: tempfile::TempDir,
}

impl Bench {
    /// A fresh folder that goes away with the run.
    fn folder(&self, name: &str) -> anyhow::Result<PathBuf> {
        let path = self.scratch.path().join(name);
        std::fs::create_dir_all(&path)?;
        Ok(path)
    }
}

fn main() -> anyhow::Result<ExitCode> {
    aiex_tools::sandbox::reexec_main_if_child();
    let args = Args::parse();
    let bench = Bench {
        binaries: args.binaries.clone(),
        earlier: args.earlier.clone(),
        corpus: args.corpus.clone().unwrap_or_default(),
        peers: args.peers.clone().unwrap_or_default(),
        projects: args.project.clone(),
        refactorings: args.refactorings as usize,
        modules: args.modules.into(),
        seed: args.seed,
        mutants: args.mutants.into(),
        model: args.model(),
        results: args.results_folder()?,
        systems: args.systems(),
        rounds: args.rounds.into(),
        repeats: args.repeats as usize,
        window: Duration::from_secs(args.seconds.into()),
        scratch: args.scratch_folder()?,
    };
    let started = Instant::now();
    let mut report = Report::new(machine::describe(bench.scratch.path()));
    for measurement in args.measurements() {
        progress(&format!("measuring {measurement} …"));
        if let Err(error) = run(measurement, &bench, &mut report) {
            report.fail(&measurement.to_string(), &format!("{error:#}"));
        }
    }
    report.finish(started.elapsed());
    show(&report.table());
    write_json(&report, &bench.results.join("report.json"))?;
    let reached = report.reached();
    if !reached.is_empty() {
        goals_plot::draw(&reached, &bench.results.join("goals.png"))?;
    }
    progress(&format!("also written to {}", bench.results.display()));
    let failed = report.failures() > 0 || (args.strict && report.missed_goals() > 0);
    Ok(if failed {
        ExitCode::FAILURE
    } else {
        ExitCode::SUCCESS
    })
}

fn run(measurement: Measurement, bench: &Bench, report: &mut Report) -> anyhow::Result<()> {
    match measurement {
        Measurement::Start => command_start::measure(bench, report),
        Measurement::Node => idle_node::measure(bench, report),
        Measurement::Append => append::measure(bench, report),
        Measurement::Resume => resume::measure(bench, report),
        Measurement::Turns => turns::measure(bench, report),
        Measurement::Chat => chat::measure(bench, report),
        Measurement::Checkpoints => checkpoints::measure(bench, report),
        Measurement::Console => console::measure(bench, report),
        Measurement::Workers => workers::measure(bench, report),
        Measurement::Radar => radar::measure(bench, report),
        Measurement::Analysis => analysis_speed::measure(bench, report),
        Measurement::Chunks => parser_damage::measure(bench, report),
        Measurement::Index => indexing::measure(bench, report),
        Measurement::Retrieval => retrieval::measure(bench, report),
        Measurement::Cluster => cluster::measure(bench, report),
        Measurement::Overload => cluster::overload::measure(bench, report),
        Measurement::Larger => cluster::larger::measure(bench, report),
        Measurement::Pages => cluster::measure_pages(bench, report),
        Measurement::Working => turns::measure_working(bench, report),
        Measurement::Repeats => cluster::measure_repeats(bench, report),
        Measurement::Resize => cluster::measure_resize(bench, report),
        Measurement::Restore => cluster::measure_restore(bench, report),
        Measurement::Release => last_release::measure(bench, report),
        Measurement::Gateway => gateway::measure(bench, report),
        Measurement::Tests => generated_tests::measure(bench, report),
        Measurement::Recorded => recorded_tests::measure(bench, report),
        Measurement::Refactorings => refactorings::measure(bench, report),
        Measurement::Behaviour => behaviour::measure(bench, report),
        Measurement::Verdict => verdict::measure(bench, report),
        Measurement::Mutants => verdict::mutants::measure(bench, report),
        Measurement::Xref => verdict::xref::measure(bench, report),
        Measurement::Facts => explained_facts::measure(bench, report),
        Measurement::Context => context::measure(bench, report),
        Measurement::Agent => agent::measure(bench, report),
    }
}

fn write_json(report: &Report, file: &Path) -> anyhow::Result<()> {
    let mut text = serde_json::to_string_pretty(report)?;
    text.push('\n');
    std::fs::write(file, text)?;
    Ok(())
}

#[allow(clippy::print_stdout, reason = "the report is the program's result")]
fn show(text: &str) {
    print!("{text}");
}

#[allow(clippy::print_stderr, reason = "tells a person what takes so long")]
fn progress(text: &str) {
    eprintln!("{text}");
}

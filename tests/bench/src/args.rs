//! The command line.

use crate::agent::Model;
use crate::cluster::System;
use anyhow::Context as _;
use clap::{Parser, ValueEnum};
use std::fmt;
use std::path::PathBuf;

/// Measures Aiex on this machine and prints every figure beside its goal.
///
/// Exit codes: 0 everything was measured, 1 something could not be measured (or, with --strict, a goal was missed).
#[derive(Debug, Parser)]
#[command(name = "aiex-bench", version)]
pub(crate) struct Args {
    /// Folder that holds the `aiex` and `aiex-node` to measure
    #[arg(long, value_name = "DIR", default_value_os_t = own_folder())]
    pub(crate) binaries: PathBuf,
    /// The same folder of the last release, for `--only release`, `gateway`, `cluster` and `working`
    #[arg(long, value_name = "DIR")]
    pub(crate) earlier: Option<PathBuf>,
    /// Elixir source tree to analyse, index and search
    #[arg(long, value_name = "DIR", env = "AIEX_CORPUS")]
    pub(crate) corpus: Option<PathBuf>,
    /// Folder of what `tests/installers/peers` installs: etcd, Portkey and LiteLLM, for the comparisons
    #[arg(long, value_name = "DIR")]
    pub(crate) peers: Option<PathBuf>,
    /// Project for `--only chunks`, `retrieval` (a git repository), `tests`, `refactorings`, `verdict` and `facts` (Mix, with its dependencies in place); may be repeated
    #[arg(long, value_name = "DIR")]
    pub(crate) project: Vec<PathBuf>,
    /// Where the report as JSON and the plot go [default: `bench` beside the folder of the binaries]
    #[arg(long, value_name = "DIR")]
    pub(crate) results: Option<PathBuf>,
    /// Where throw-away folders are made; must be on the disk to be measured
    #[arg(long, value_name = "DIR")]
    pub(crate) scratch: Option<PathBuf>,
    /// Measure only this; may be repeated
    #[arg(long, value_enum, value_name = "NAME")]
    pub(crate) only: Vec<Measurement>,
    /// Compare only these clusters; may be repeated
    #[arg(long, value_enum, value_name = "NAME")]
    pub(crate) system: Vec<System>,
    /// Rounds of load in the comparisons; 0 leaves the load out
    #[arg(long, value_name = "COUNT", default_value_t = 3, value_parser = clap::value_parser!(u8).range(0..=100))]
    pub(crate) rounds: u8,
    /// Seconds that each load of the comparison is counted
    #[arg(long, value_name = "SECONDS", default_value_t = 10, value_parser = clap::value_parser!(u16).range(1..=600))]
    pub(crate) seconds: u16,
    /// Appends of `--only repeats`, each note of which is sent twice
    #[arg(long, value_name = "COUNT", default_value_t = 20_000, value_parser = clap::value_parser!(u32).range(512..=100_000_000))]
    pub(crate) repeats: u32,
    /// Refactorings of `--only refactorings`, over all projects together, and of `--only behaviour`
    #[arg(long, value_name = "COUNT", default_value_t = 1_000, value_parser = clap::value_parser!(u32).range(1..=1_000_000))]
    pub(crate) refactorings: u32,
    /// Modules of `--only recorded`; each gets its tests in half a minute
    #[arg(long, value_name = "COUNT", default_value_t = 4, value_parser = clap::value_parser!(u8).range(1..=100))]
    pub(crate) modules: u8,
    /// Mutants of each project in `--only mutants`
    #[arg(long, value_name = "COUNT", default_value_t = 100)]
    pub(crate) mutants: u16,
    /// Decides which refactorings, modules and sessions are drawn
    #[arg(long, value_name = "NUMBER", default_value_t = 1)]
    pub(crate) seed: u64,
    /// OpenAI-shaped server, with `/v1`, whose model does the tasks of `--only agent` (`make real-model` starts one)
    #[arg(long, value_name = "URL")]
    pub(crate) model_server: Option<String>,
    /// Name of its model
    #[arg(long, value_name = "NAME", default_value = "smollm3")]
    pub(crate) model: String,
    /// The program `aider`, to let it do the same tasks
    #[arg(long, value_name = "FILE")]
    pub(crate) aider: Option<PathBuf>,
    /// Only this one does the tasks; with --resume the other's attempts are kept
    #[arg(long, value_name = "NAME", value_parser = ["aiex", "aider"])]
    pub(crate) contender: Option<String>,
    /// Only the tasks whose names contain this; may be repeated
    #[arg(long, value_name = "TEXT")]
    pub(crate) task: Vec<String>,
    /// Take the outcomes of tasks that an earlier run of `--only agent` tried
    #[arg(long)]
    pub(crate) resume: bool,
    /// Exit with 1 when a goal is missed
    #[arg(long)]
    pub(crate) strict: bool,
}

impl Args {
    /// What to measure, in the order of the report.
    pub(crate) fn measurements(&self) -> Vec<Measurement> {
        let all = Measurement::value_variants().iter().copied();
        all.filter(|one| self.only.is_empty() || self.only.contains(one))
            .collect()
    }

    /// The clusters to compare, in the order of a round.
    pub(crate) fn systems(&self) -> Vec<System> {
        let is_default =
            |one| self.system.is_empty() && (one != System::Earlier || self.earlier.is_some());
        let all = System::ALL.into_iter();
        all.filter(|one| is_default(*one) || self.system.contains(one))
            .collect()
    }

    /// The model that does tasks, where one is named.
    pub(crate) fn model(&self) -> Option<Model> {
        let server = self.model_server.clone()?;
        Some(Model {
            server,
            name: self.model.clone(),
            aider: self.aider.clone(),
            contender: self.contender.clone(),
            tasks: self.task.clone(),
            resume: self.resume,
        })
    }

    /// Makes the folder that results stay in.
    pub(crate) fn results_folder(&self) -> anyhow::Result<PathBuf> {
        let beside = || self.binaries.join("..").join("bench");
        let folder = self.results.clone().unwrap_or_else(beside);
        std::fs::create_dir_all(&folder).with_context(|| format!("make {}", folder.display()))?;
        Ok(folder.canonicalize()?)
    }

    /// Makes the folder everything of this run is kept in.
    pub(crate) fn scratch_folder(&self) -> anyhow::Result<tempfile::TempDir> {
        let parent = self.scratch.clone().unwrap_or_else(std::env::temp_dir);
        let mut builder = tempfile::Builder::new();
        let folder = builder.prefix("aiex-bench-").tempdir_in(&parent);
        folder.with_context(|| format!("make a folder in {}", parent.display()))
    }
}

fn own_folder() -> PathBuf {
    let program = std::env::current_exe().unwrap_or_default();
    program.parent().map(PathBuf::from).unwrap_or_default()
}

/// One part of the report.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum Measurement {
    /// Start of the terminal program, its size
    Start,
    /// Start, memory and processor time of an idle node
    Node,
    /// Appends to sessions, fsync on
    Append,
    /// Loading a long session
    Resume,
    /// Steps and turns of long sessions, and lists among many
    Turns,
    /// The chat on a terminal: first paint, keys beside a stream, a long session, memory
    Chat,
    /// A checkpoint beside 250,000 files
    Checkpoints,
    /// Pages in Chromium among 100,000 sessions and events, and 200 open consoles
    Console,
    /// The conflict radar on the merges of each --project; without one, among 200 live sessions
    Radar,
    /// From asking to the end of a worker's first compile, for each --project
    Workers,
    /// Analysing files, against bare parsing
    Analysis,
    /// What broken and newly formatted files keep of their functions, of each --project or the corpus
    Chunks,
    /// Indexing a project
    Index,
    /// Searching an index
    Retrieval,
    /// Three nodes beside three of etcd
    Cluster,
    /// Three times the saturating load, beside etcd
    Overload,
    /// Lists on seven nodes, also beside a frozen one; memory over 10,000 turns
    Larger,
    /// Writes while twenty people open the heaviest pages
    Pages,
    /// 200 sessions at work on three nodes, beside those of --earlier
    Working,
    /// Appends that are sent again and again
    Repeats,
    /// Three nodes with 1 GB become five and three again, under writes
    Resize,
    /// A backup of three nodes with 1 GB, and a new cluster of it
    Restore,
    /// These programs against those of --earlier; nothing is compared without
    Release,
    /// What a node's gateway adds to a call, beside Portkey and LiteLLM
    Gateway,
    /// Generated tests, on each --project; none are measured without one
    Tests,
    /// Generated tests of drawn modules, run as on another machine in another year
    Recorded,
    /// Refactorings at random places of each --project, judged by its own tests; none are measured without one
    Refactorings,
    /// Refactorings of random programs, judged by what the programs do before and after; needs Elixir only
    Behaviour,
    /// Test selection and verdicts in each --project, beside `mix test`; none is measured without one
    Verdict,
    /// Verdicts on random mutants of each --project, with plain `mix test` as the judge
    Mutants,
    /// The callers that the code graph knows in each --project, beside those of OTP's xref
    Xref,
    /// What `explain` says of each --project, checked by the compiler; none is checked without one
    Facts,
    /// Prompts of long synthetic sessions: their cost and what they still know
    Context,
    /// Tasks that a language model does, beside aider; none are set without a --model-server
    Agent,
}

impl fmt::Display for Measurement {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Start => "start",
            Self::Node => "node",
            Self::Append => "append",
            Self::Resume => "resume",
            Self::Turns => "turns",
            Self::Console => "console",
            Self::Radar => "radar",
            Self::Workers => "workers",
            Self::Chat => "chat",
            Self::Checkpoints => "checkpoints",
            Self::Analysis => "analysis",
            Self::Chunks => "chunks",
            Self::Index => "index",
            Self::Retrieval => "retrieval",
            Self::Cluster => "cluster",
            Self::Overload => "overload",
            Self::Larger => "larger",
            Self::Pages => "pages",
            Self::Working => "working",
            Self::Repeats => "repeats",
            Self::Resize => "resize",
            Self::Restore => "restore",
            Self::Release => "release",
            Self::Gateway => "gateway",
            Self::Tests => "tests",
            Self::Recorded => "recorded",
            Self::Refactorings => "refactorings",
            Self::Behaviour => "behaviour",
            Self::Verdict => "verdict",
            Self::Mutants => "mutants",
            Self::Xref => "xref",
            Self::Facts => "facts",
            Self::Context => "context",
            Self::Agent => "agent",
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_is_compared_with_needs_peers() {
        let line = ["aiex-bench", "--binaries", "b", "--corpus", "c"];
        let args = Args::try_parse_from(line).unwrap();
        assert_eq!(args.peers, None);
        assert_eq!(
            args.measurements().len(),
            Measurement::value_variants().len()
        );
    }
}

//! `aiex create …`

use super::{
    ChangeOptions, CreateBudget, CreateCheckpoint, CreateKey, CreatePrice, CreateRule,
    CreateServer, CreateTeam, TurnOptions,
};
use aiex_analysis::project_gen::ProjectShape;
use clap::{Args, Subcommand, ValueEnum, ValueHint};
use std::fmt;
use std::path::{Path, PathBuf};

#[derive(Debug, Subcommand)]
pub(crate) enum CreateWhat {
    Project(CreateProject),
    Module(CreateModule),
    Tests(CreateTests),
    Index(CreateIndex),
    Note(CreateNote),
    Config(CreateConfig),
    Memory(CreateMemory),
    Checkpoint(CreateCheckpoint),
    Rule(CreateRule),
    Grant(super::CreateGrant),
    Server(CreateServer),
    Integration(super::CreateIntegration),
    Token(CreateToken),
    Budget(CreateBudget),
    Price(CreatePrice),
    Team(CreateTeam),
    Key(CreateKey),
    Backup(CreateBackup),
    /// Place a legal hold on --session, or on all sessions: nothing can be erased, and no audit record expires
    Hold {
        /// Name of the hold
        #[arg(value_name = "NAME")]
        name: String,
    },
}

/// Upload and index the project's sources now, so that the first question is faster
#[derive(Debug, Args)]
pub(crate) struct CreateIndex {
    /// Add the calls that only the compiler sees, from the output of mix ai.index --trace; they are saved for later runs
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath)]
    pub(crate) calls: Option<PathBuf>,
}

/// Back up the whole cluster to a new file
///
/// The cluster stays online. Data stays encrypted; the key is not in the backup. Restore it into a new cluster with:
/// aiex-node --restore FILE --restore-key master.key
#[derive(Debug, Args)]
#[command(after_long_help = "\
Examples:
  aiex create backup team.backup
  aiex create backup /backups --incremental --every 20 --keep-days 7")]
pub(crate) struct CreateBackup {
    /// The file to write, which must not exist; or a folder, to get a timestamped file in it
    #[arg(value_name = "FILE")]
    pub(crate) file: PathBuf,
    /// Keep running and start a backup at this interval; needs a folder
    #[arg(long, value_name = "SECONDS", requires = "keep_days", value_parser = clap::value_parser!(u32).range(1..))]
    pub(crate) every: Option<u32>,
    /// Delete this cluster's older backups in the folder, except the last three and the first of each day for this many days
    #[arg(long, value_name = "DAYS")]
    pub(crate) keep_days: Option<u16>,
    /// Write only the changes since the last backup, and a full backup each day; needs a folder
    #[arg(long)]
    pub(crate) incremental: bool,
    /// Leave out shards that have no quorum; needs a file name
    #[arg(long, conflicts_with_all = ["incremental", "keep_days"])]
    pub(crate) allow_incomplete: bool,
}

/// Create a Mix project with a first test
///
/// The files are written after you approve them, then formatted, compiled and tested in the sandbox. A web project is not
/// compiled, because its dependencies must be fetched first. Needs no cluster. In the apps folder of an umbrella, the project
/// becomes one of its applications.
#[derive(Debug, Args)]
#[command(after_long_help = "\
Examples:
  aiex create project shop
  aiex create project --name my_app --template web
  aiex create project work/my_shop --sup --module Acme.Shop
  aiex create project acme --umbrella")]
pub(crate) struct CreateProject {
    /// Application name, or the directory to create; it must be new or empty
    #[arg(value_name = "NAME", value_hint = ValueHint::DirPath, required_unless_present = "name")]
    path: Option<PathBuf>,
    /// Same as the NAME argument
    #[arg(long, value_name = "NAME", value_hint = ValueHint::DirPath, conflicts_with = "path")]
    name: Option<PathBuf>,
    /// The kind of project
    #[arg(long, value_enum, default_value_t = ProjectTemplate::Lib, conflicts_with_all = ["sup", "umbrella"])]
    template: ProjectTemplate,
    /// Name of the top-level module; defaults to Shop for shop
    #[arg(long, value_name = "MODULE")]
    pub(crate) module: Option<String>,
    /// Short for --template sup
    #[arg(long, conflicts_with = "umbrella")]
    sup: bool,
    /// Short for --template umbrella
    #[arg(long)]
    umbrella: bool,
    #[command(flatten)]
    pub(crate) change: ChangeOptions,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
enum ProjectTemplate {
    /// A library
    Lib,
    /// An application with a supervisor
    Sup,
    /// An umbrella for several applications
    Umbrella,
    /// Phoenix if 'mix phx.new' is installed, otherwise a small Plug application
    Web,
}

impl CreateProject {
    pub(crate) fn path(&self) -> &Path {
        self.path
            .as_deref()
            .or(self.name.as_deref())
            .unwrap_or(Path::new("."))
    }

    pub(crate) const fn shape(&self) -> ProjectShape {
        match self.template {
            _ if self.sup => ProjectShape::Supervised,
            _ if self.umbrella => ProjectShape::Umbrella,
            ProjectTemplate::Lib => ProjectShape::Library,
            ProjectTemplate::Sup => ProjectShape::Supervised,
            ProjectTemplate::Umbrella => ProjectShape::Umbrella,
            ProjectTemplate::Web => ProjectShape::Web,
        }
    }
}

/// Write a new module and a first test for it
///
/// The file goes where Mix expects it (Shop.Cart in lib/shop/cart.ex). An existing file is not overwritten.
#[derive(Debug, Args)]
#[command(after_long_help = "\
Examples:
  aiex create module Shop.Cart --kind genserver
  aiex create module Shop.Price --kind struct --description \"an amount and a currency\" --dry-run
  aiex create module Shop.Order --kind schema --field number:integer --field total:decimal")]
pub(crate) struct CreateModule {
    /// Full name of the module
    #[arg(value_name = "NAME")]
    pub(crate) name: String,
    /// What kind of module
    #[arg(long, value_enum, default_value_t = ModuleKind::Plain)]
    pub(crate) kind: ModuleKind,
    /// A field of a schema or struct, with its Ecto type: total:decimal, tags:array:string; may be repeated
    #[arg(long = "field", value_name = "NAME:TYPE")]
    pub(crate) fields: Vec<String>,
    /// What it is for, in a sentence
    #[arg(
        long,
        value_name = "TEXT",
        default_value = "",
        hide_default_value = true
    )]
    pub(crate) description: String,
    #[command(flatten)]
    pub(crate) turn: TurnOptions,
    #[command(flatten)]
    pub(crate) change: ChangeOptions,
}

/// The kinds of modules that can be written.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum ModuleKind {
    Plain,
    Genserver,
    Supervisor,
    Behaviour,
    Struct,
    /// An Ecto schema, in the style of the project's other schemas
    Schema,
}

impl fmt::Display for ModuleKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Plain => "plain",
            Self::Genserver => "genserver",
            Self::Supervisor => "supervisor",
            Self::Behaviour => "behaviour",
            Self::Struct => "struct",
            Self::Schema => "schema",
        })
    }
}

/// Generate ExUnit tests and keep the useful ones
///
/// Every test is run with Mix in a copy of the project before it is offered. It is kept if it covers a line or catches a
/// mutation that no other test does. The report gives a score, and says what was dropped and why.
#[derive(Debug, Args)]
#[command(after_long_help = "\
Examples:
  aiex create tests Shop.Cart
  aiex create tests lib/shop/cart.ex --dry-run")]
pub(crate) struct CreateTests {
    /// Module (Shop.Cart) or file (lib/shop/cart.ex)
    #[arg(value_name = "TARGET")]
    pub(crate) target: String,
    /// Do not add examples to the @doc of functions that have none
    #[arg(long)]
    pub(crate) no_doctests: bool,
    #[command(flatten)]
    pub(crate) turn: TurnOptions,
    #[command(flatten)]
    pub(crate) change: ChangeOptions,
}

/// Add a note to a session
///
/// For people and programs, whether or not a turn is running. It starts no turn: the note is stored in the session and sent
/// to the model with the next prompt. Goes to the last session of this project, or to --session.
#[derive(Debug, Args)]
#[command(after_long_help = "\
Examples:
  aiex create note \"build 812 failed: 2 tests\"
  git log -1 | aiex create note \"deployed\"
  aiex create note \"reviewed up to here\" --session 0199c1d2-… --expected-seq 12")]
pub(crate) struct CreateNote {
    /// The note, up to 8 KiB including piped input; '-' reads all of stdin
    #[arg(required = true, num_args = 1.., value_name = "TEXT")]
    pub(crate) text: Vec<String>,
    /// Add it only if the session's last event has this sequence number
    #[arg(long, value_name = "SEQ")]
    pub(crate) expected_seq: Option<u64>,
}

/// Create a token for a person or a program
///
/// The secret is printed once, on stdout, and stored nowhere in readable form.
#[derive(Debug, Args)]
#[command(after_long_help = "\
Examples:
  aiex create token --user ana --role developer --label laptop
  aiex create token --scope model --label editor      for a tool that only asks models
  aiex create token --user ci --role viewer --expires-in 30d")]
pub(crate) struct CreateToken {
    /// The user it belongs to; defaults to you
    #[arg(long, value_name = "NAME")]
    pub(crate) user: Option<String>,
    /// Its role; may be repeated
    #[arg(long = "role", value_name = "ROLE", value_parser = ["viewer", "developer", "lead", "operator", "auditor", "admin"], default_value = "developer")]
    pub(crate) roles: Vec<String>,
    /// Limit it to a scope, such as model.call, or model for all model scopes; may be repeated; defaults to all
    #[arg(long = "scope", value_name = "SCOPE")]
    pub(crate) scopes: Vec<String>,
    /// A label to show in the token list
    #[arg(
        long,
        value_name = "TEXT",
        default_value = "",
        hide_default_value = true
    )]
    pub(crate) label: String,
    /// How long it is valid: 90m, 12h, 30d; never expires by default
    #[arg(long, value_name = "TIME", value_parser = lifetime_ms)]
    pub(crate) expires_in: Option<u64>,
}

/// Reads `90m`, `12h` or `30d` as milliseconds.
pub(super) fn lifetime_ms(text: &str) -> Result<u64, String> {
    let unit = text.chars().last().unwrap_or(' ');
    let factor_ms = match unit {
        's' => 1_000,
        'm' => 60_000,
        'h' => 3_600_000,
        'd' => 86_400_000_u64,
        _ => return Err("write a number and a unit: 90m, 12h, 30d".to_owned()),
    };
    let number = text.strip_suffix(unit).unwrap_or(text);
    number
        .parse::<u64>()
        .ok()
        .filter(|&number| number > 0)
        .and_then(|number| number.checked_mul(factor_ms))
        .ok_or_else(|| "write a number and a unit: 90m, 12h, 30d".to_owned())
}

/// Set up language models for the private node
///
/// Looks for ANTHROPIC_API_KEY, OPENAI_API_KEY, GEMINI_API_KEY, GOOGLE_API_KEY and a running Ollama, and adds what it finds
/// to ~/.config/aiex/node.toml. The file names the variables; keys are not copied into it.
#[derive(Debug, Args)]
pub(crate) struct CreateConfig {
    /// The default model, of those that are found
    #[arg(long, value_name = "NAME")]
    pub(crate) model: Option<String>,
    /// Try one call of the model, also with --yes
    #[arg(long)]
    pub(crate) check: bool,
    /// Write the file without asking
    #[arg(long, short)]
    pub(crate) yes: bool,
}

/// Save a fact for all later sessions, in the project's AGENTS.md
///
/// It is added as a line under "Notes". If the project has only a CLAUDE.md, it goes there.
#[derive(Debug, Args)]
#[command(after_long_help = "\
Examples:
  aiex create memory \"prices are integers, in cents\"
  aiex create memory --personal \"answer in German\"")]
pub(crate) struct CreateMemory {
    /// The fact for the model to remember
    #[arg(required = true, num_args = 1.., value_name = "TEXT")]
    pub(crate) text: Vec<String>,
    /// Save it for all your projects, in the AGENTS.md beside your config.toml
    #[arg(long)]
    pub(crate) personal: bool,
}

#[cfg(test)]
mod tests {
    use super::lifetime_ms;

    #[test]
    fn lifetimes_have_a_unit() {
        for (text, expected) in [
            ("90m", Some(5_400_000)),
            ("30d", Some(2_592_000_000)),
            ("12h", Some(43_200_000)),
        ] {
            assert_eq!(lifetime_ms(text).ok(), expected, "{text}");
        }
        for text in ["", "30", "d", "0d", "-1d", "9999999999999999d", "3 d", "3é"] {
            assert!(lifetime_ms(text).is_err(), "{text}");
        }
    }
}

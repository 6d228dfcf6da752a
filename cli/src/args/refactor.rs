//! `aiex refactor code …`: one command for each refactoring, made from its description in the contract.

use super::{ChangeOptions, TurnOptions};
use aiex_contract::{Operands, Refactoring};
use clap::error::ErrorKind;
use clap::{ArgMatches, Args, Command, FromArgMatches, Subcommand, ValueEnum, ValueHint};

#[derive(Debug, Args)]
#[command(arg_required_else_help = true)]
pub(crate) struct Refactor {
    #[command(subcommand)]
    pub(crate) what: RefactorWhat,
}

#[derive(Debug, Subcommand)]
pub(crate) enum RefactorWhat {
    Code(RefactorCode),
}

/// Refactor the code of this project
///
/// No model is needed. A refactoring that cannot be proved to preserve behaviour is refused, with the location and the
/// reason. The diff is shown before anything changes; then the change is formatted, compiled and tested, and reverted if that
/// fails.
///
/// A PLACE is path:LINE, path:LINE:COLUMN, or a range of them: path:LINE-LINE, path:LINE:COLUMN-LINE:COLUMN. Columns count
/// characters from 1; the end column is exclusive.
#[derive(Debug, Args)]
#[command(arg_required_else_help = true)]
pub(crate) struct RefactorCode {
    #[command(subcommand)]
    pub(crate) how: RefactorHow,
    /// Keep the change when it does not pass verification, to finish it by hand
    #[arg(long, global = true)]
    pub(crate) keep_failed: bool,
}

/// The refactoring that was named, with its arguments.
#[derive(Debug)]
pub(crate) struct RefactorHow {
    pub(crate) refactoring: Refactoring,
    pub(crate) arguments: RefactorArguments,
}

/// The arguments for each kind of [`Operands`].
#[derive(Debug)]
pub(crate) enum RefactorArguments {
    FunctionAndName(FunctionAndName),
    ModuleAndName(ModuleAndName),
    FunctionAndModule(FunctionAndModule),
    ModuleAndFunctions(ModuleAndFunctions),
    TargetAndStyle(TargetAndStyle),
    PlaceAndName(PlaceAndName),
    Place(AtPlace),
    Target(OnTarget),
}

impl Subcommand for RefactorHow {
    fn augment_subcommands(parent: Command) -> Command {
        parent.subcommands(Refactoring::ALL.map(command))
    }

    fn augment_subcommands_for_update(parent: Command) -> Command {
        Self::augment_subcommands(parent)
    }

    fn has_subcommand(name: &str) -> bool {
        named(name).is_some()
    }
}

impl FromArgMatches for RefactorHow {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        use RefactorArguments as With;
        let missing = || clap::Error::new(ErrorKind::MissingSubcommand);
        let (name, matches) = matches.subcommand().ok_or_else(missing)?;
        let refactoring = named(name).ok_or_else(missing)?;
        let arguments = match refactoring.description().operands {
            Operands::FunctionAndName => With::FunctionAndName(read(matches)?),
            Operands::ModuleAndName => With::ModuleAndName(read(matches)?),
            Operands::FunctionAndModule => With::FunctionAndModule(read(matches)?),
            Operands::ModuleAndFunctions => With::ModuleAndFunctions(read(matches)?),
            Operands::TargetAndStyle => With::TargetAndStyle(read(matches)?),
            Operands::PlaceAndName => With::PlaceAndName(read(matches)?),
            Operands::Place => With::Place(read(matches)?),
            Operands::Target => With::Target(read(matches)?),
        };
        Ok(Self {
            refactoring,
            arguments,
        })
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        *self = read(matches)?;
        Ok(())
    }
}

fn read<T: FromArgMatches>(matches: &ArgMatches) -> Result<T, clap::Error> {
    T::from_arg_matches(matches)
}

fn named(command: &str) -> Option<Refactoring> {
    Refactoring::ALL
        .into_iter()
        .find(|it| it.command() == command)
}

fn command(refactoring: Refactoring) -> Command {
    let (name, description) = (refactoring.command(), refactoring.description());
    let with_arguments = match description.operands {
        Operands::FunctionAndName => FunctionAndName::augment_args,
        Operands::ModuleAndName => ModuleAndName::augment_args,
        Operands::FunctionAndModule => FunctionAndModule::augment_args,
        Operands::ModuleAndFunctions => ModuleAndFunctions::augment_args,
        Operands::TargetAndStyle => TargetAndStyle::augment_args,
        Operands::PlaceAndName => PlaceAndName::augment_args,
        Operands::Place => AtPlace::augment_args,
        Operands::Target => OnTarget::augment_args,
    };
    let example = |arguments| format!("\n  aiex refactor code {name} {arguments}");
    let examples: String = description.examples.iter().map(example).collect();
    let command = with_arguments(Command::new(name))
        .about(description.summary)
        .after_long_help(format!("Examples:{examples}"));
    match description.details {
        "" => command,
        details => command.long_about(format!("{}\n\n{details}", description.summary)),
    }
}

#[derive(Debug, Args)]
pub(crate) struct FunctionAndName {
    /// Function with its module and arity, or where it is called: path:LINE:COLUMN
    #[arg(value_name = "MODULE.OLD/ARITY")]
    pub(crate) target: String,
    /// The new name, without module or arity
    #[arg(value_name = "NEW")]
    pub(crate) new_name: String,
    /// Also update mentions in the prose of Markdown files
    #[arg(long)]
    pub(crate) mentions: bool,
    #[command(flatten)]
    pub(crate) turn: TurnOptions,
    #[command(flatten)]
    pub(crate) change: ChangeOptions,
}

#[derive(Debug, Args)]
pub(crate) struct ModuleAndName {
    /// The module's current name
    #[arg(value_name = "OLD")]
    pub(crate) target: String,
    /// The new full name
    #[arg(value_name = "NEW")]
    pub(crate) new_name: String,
    /// Also update mentions in comments, documentation and other text
    #[arg(long)]
    pub(crate) mentions: bool,
    #[command(flatten)]
    pub(crate) change: ChangeOptions,
}

#[derive(Debug, Args)]
pub(crate) struct FunctionAndModule {
    /// Function with its module and arity
    #[arg(value_name = "MODULE.FUNCTION/ARITY")]
    pub(crate) target: String,
    /// The destination module
    #[arg(value_name = "MODULE")]
    pub(crate) destination: String,
    #[command(flatten)]
    pub(crate) change: ChangeOptions,
}

#[derive(Debug, Args)]
pub(crate) struct ModuleAndFunctions {
    /// The module to split
    #[arg(value_name = "MODULE")]
    pub(crate) target: String,
    /// The new module
    #[arg(value_name = "NEW")]
    pub(crate) new_name: String,
    /// Functions to move, each with its arity
    #[arg(
        long,
        value_name = "NAME/ARITY",
        value_delimiter = ',',
        required = true
    )]
    pub(crate) functions: Vec<String>,
    #[command(flatten)]
    pub(crate) change: ChangeOptions,
}

#[derive(Debug, Args)]
pub(crate) struct TargetAndStyle {
    /// File, module or position (path:LINE)
    #[arg(value_name = "TARGET", value_hint = ValueHint::FilePath)]
    pub(crate) target: String,
    /// One line per alias, or one per namespace
    #[arg(long, value_enum, default_value_t = AliasStyle::Keep)]
    pub(crate) style: AliasStyle,
    #[command(flatten)]
    pub(crate) change: ChangeOptions,
}

/// How aliases of one name space are written.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum AliasStyle {
    /// Keep the current style
    Keep,
    /// alias Shop.{Cart, Order}
    Merge,
    /// alias Shop.Cart, then alias Shop.Order
    Split,
}

#[derive(Debug, Args)]
pub(crate) struct PlaceAndName {
    /// Place or range in a file: path:LINE, path:LINE:COLUMN, path:LINE-LINE
    #[arg(value_name = "PLACE", value_hint = ValueHint::FilePath)]
    pub(crate) place: String,
    /// The new name
    #[arg(value_name = "NAME")]
    pub(crate) name: String,
    #[command(flatten)]
    pub(crate) change: ChangeOptions,
}

#[derive(Debug, Args)]
pub(crate) struct AtPlace {
    /// Place in a file: path:LINE or path:LINE:COLUMN
    #[arg(value_name = "PLACE", value_hint = ValueHint::FilePath)]
    pub(crate) place: String,
    #[command(flatten)]
    pub(crate) change: ChangeOptions,
}

#[derive(Debug, Args)]
pub(crate) struct OnTarget {
    /// File, module, function with its arity, or position (path:LINE)
    #[arg(value_name = "TARGET", value_hint = ValueHint::FilePath)]
    pub(crate) target: String,
    #[command(flatten)]
    pub(crate) change: ChangeOptions,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_example_is_understood() {
        for refactoring in Refactoring::ALL {
            for example in refactoring.description().examples {
                let line = format!("code {} {example}", refactoring.command());
                let code = RefactorHow::augment_subcommands(Command::new("code"));
                let matches = code.try_get_matches_from(line.split(' ')).expect(&line);
                assert_eq!(
                    read::<RefactorHow>(&matches).unwrap().refactoring,
                    refactoring
                );
            }
        }
    }

    #[test]
    fn the_manual_has_the_table_of_the_descriptions() {
        let row = |refactoring: Refactoring| {
            let command = command(refactoring);
            let mut usage = refactoring.command();
            for argument in command.get_arguments() {
                let value = argument.get_value_names().map_or("", |names| &names[0]);
                usage += &match argument.get_long() {
                    None => format!(" {value}"),
                    Some("dry-run" | "yes" | "allow-unchecked" | "model") => continue,
                    Some(long) if argument.is_required_set() => format!(" --{long} {value}"),
                    Some(long) if argument.get_action().takes_values() => {
                        format!(" [--{long} {value}]")
                    }
                    Some(long) => format!(" [--{long}]"),
                };
            }
            let summary = refactoring.description().summary.replace('|', "\\|");
            format!("| `{usage}` | {summary} |\n")
        };
        let table = Refactoring::ALL.map(row).concat();
        assert!(
            include_str!("../../../docs/refactorings.md").contains(&table),
            "docs/refactorings.md should have:\n{table}"
        );
    }
}

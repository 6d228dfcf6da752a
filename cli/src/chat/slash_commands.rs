//! What begins with `/`: the few commands of the chat itself, and every verb of the command line.

use crate::args::{
    self, Cli, Command, CreateWhat, ExplainWhat, ExportWhat, ImportWhat, ReviewWhat,
};
use crate::custom_commands::{CustomCommands, words};
use crate::error::Error;
use aiex_contract::EFFORTS;
use aiex_executor::Mode;
use clap::error::ErrorKind;
use std::ffi::OsString;

/// A name that is shown as a help and completed.
struct CommandHelp {
    name: &'static str,
    does: &'static str,
}

const fn named(name: &'static str, does: &'static str) -> CommandHelp {
    CommandHelp { name, does }
}

const COMMANDS: &[CommandHelp] = &[
    named("help", "this list"),
    named("undo", "reverts the last change to the files"),
    named("new", "starts a new session"),
    named("resume", "picks a session from a list"),
    named("diff", "[turn|session|BRANCH]: what changed, with callers"),
    named(
        "review",
        "[turn|session|BRANCH]: /diff, with tests and a model",
    ),
    named("mode", "ask|edits|auto|plan: sets the mode, like Shift-Tab"),
    named("model", "NAME: switches to another model"),
    named("effort", "LEVEL|default: sets the reasoning effort"),
    named("files", "browses the project, like Ctrl-F"),
    named("background", "[stop]: lists or stops background commands"),
    named("mcp", "the MCP servers, and whether they answer"),
    named("remember", "TEXT: saves a fact in AGENTS.md"),
    named("cost", "tokens and cost of this session"),
    named(
        "explain code",
        "TARGET: what it is for and what looks risky",
    ),
    named(
        "create tests",
        "MODULE: writes tests and keeps those that pass",
    ),
    named("refactor code", "HOW TARGET …: renames, extracts, moves"),
    named("context", "the context sent with the next question"),
    named("compact", "[summary|requests|window]: shortens the prompt"),
    named("show usage", "model usage and its cost"),
    named("list sessions", "the sessions of this project"),
    named("attach session", "ID: opens another session"),
    named("share session", "--with WHO --role watch|approve|drive"),
    named(
        "request approval",
        "--from WHO: asks another user to approve",
    ),
    named("list approvals", "your pending approvals, in any session"),
    named("list checkpoints", "every step that changed files"),
    named("rewind session", "goes back one turn; --undo reverses that"),
    named("history", "shows a long session from its beginning"),
    named("quit", "quits; a running turn continues"),
];

const KEYS: &str = "
Every verb of `aiex --help` works with a / before it.
@ names a file, module or function; ! runs a command as you.
Enter sends or steers, Tab completes or queues, Ctrl-J adds a newline.
Esc cancels what is running, Esc Esc rewinds, Page Up and Down scroll.
Shift-Tab changes the mode, Ctrl-F browses files, Ctrl-V pastes an image.
Ctrl-O expands, Ctrl-T toggles split diff, Ctrl-G opens editor, Ctrl-D quits.";

/// What a line with `/` asks for.
#[derive(Debug)]
pub(crate) enum SlashCommand {
    Help,
    /// Another session, or a new one.
    Open(Option<String>),
    History,
    Model(String),
    Mode(Mode),
    /// `None`: as the provider is configured.
    Effort(Option<String>),
    Files,
    Sessions,
    Background {
        stop: bool,
    },
    Quit,
    /// A verb of the command line.
    Verb(Box<Cli>),
}

/// Reads a line without its `/`.
///
/// # Errors
/// What is wrong with it, with a hint.
pub(crate) fn read(line: &str) -> Result<SlashCommand, Error> {
    let words = words(line);
    let texts: Vec<&str> = words.iter().map(String::as_str).collect();
    match texts[..] {
        [] | ["help" | "?"] => return Ok(SlashCommand::Help),
        ["new" | "clear"] => return Ok(SlashCommand::Open(None)),
        ["attach", "session", id] | ["attach", id] if id != "session" => {
            return Ok(SlashCommand::Open(Some(id.to_owned())));
        }
        ["history"] => return Ok(SlashCommand::History),
        ["quit" | "exit" | "q" | "detach"] => return Ok(SlashCommand::Quit),
        ["model", name] => return Ok(SlashCommand::Model(name.to_owned())),
        ["compact" | "rewind"] => return verb(&[texts[0], "session"]),
        ["compact", strategy] if strategy != "session" && !strategy.starts_with('-') => {
            return verb(&["compact", "session", "--strategy", strategy]);
        }
        ["compact", word, ..] if word != "session" && !word.starts_with('-') => {
            return Err(Error::usage(
                "/compact takes no instructions",
                "tell the model what matters, or save it with /remember; then run /compact",
            ));
        }
        ["model"] => return read("list models"),
        ["mcp"] => return read("list servers --check"),
        ["resume" | "sessions"] => return Ok(SlashCommand::Sessions),
        ["files"] => return Ok(SlashCommand::Files),
        ["plan"] => return Ok(SlashCommand::Mode(Mode::Plan)),
        ["mode", ..] => return mode(&texts[1..].join(" ")),
        ["effort", "default"] => return Ok(SlashCommand::Effort(None)),
        ["effort", level] if EFFORTS.contains(&level) => {
            return Ok(SlashCommand::Effort(Some(level.to_owned())));
        }
        ["effort", ..] => {
            return Err(Error::usage(
                "/effort takes a level",
                format!("one of: {}, default", EFFORTS.join(", ")),
            ));
        }
        ["background"] | ["background", "stop"] => {
            return Ok(SlashCommand::Background {
                stop: texts.len() > 1,
            });
        }
        ["background", ..] => {
            return Err(Error::usage(
                "/background takes no argument, or stop",
                "to stop a single command, ask the model",
            ));
        }
        ["cost" | "context"] => return verb(&["show", texts[0]]),
        ["remember", ..] => return remember(line),
        ["diff", ..] => return review(&texts[1..], &["--no-tests", "--no-model"]),
        ["review"] => return review(&[], &[]),
        ["review", scope, ..] if !["changes", "tests"].contains(&scope) => {
            return review(&texts[1..], &[]);
        }
        _ => {}
    }
    verb(&texts)
}

/// A line that only begins with a path, such as `/users/settings gives a 500`.
pub(super) fn is_prose(line: &str, custom: &CustomCommands) -> bool {
    let mut words = line.split_whitespace();
    let first = words.next().unwrap_or_default();
    (first.contains(['/', '.']) || words.nth(1).is_some())
        && listed(custom).all(|it| it.0 != first)
        && first != "plan"
        && <Cli as clap::CommandFactory>::command()
            .find_subcommand(first)
            .is_none()
}

/// Shortcuts that a custom command of the same name replaces; `/review changes` and `/mode plan` stay.
pub(super) fn gives_way(line: &str) -> bool {
    let words = Vec::from_iter(line.split_whitespace().take(2));
    matches!(words[..], ["plan" | "review", ..]) && !matches!(words[..], [_, "changes" | "tests"])
}

/// The fact keeps its quotes and dashes; `--personal` may stand before or after it.
fn remember(line: &str) -> Result<SlashCommand, Error> {
    const PERSONAL: &str = "--personal";
    let fact = line.trim().trim_start_matches("remember").trim_start();
    match fact
        .strip_prefix(PERSONAL)
        .or_else(|| fact.strip_suffix(PERSONAL))
    {
        Some(fact) => verb(&["create", "memory", PERSONAL, "--", fact.trim()]),
        None => verb(&["create", "memory", "--", fact]),
    }
}

fn mode(name: &str) -> Result<SlashCommand, Error> {
    let is_meant = |it: &Mode| it.name() == name || it.name().split(' ').any(|word| word == name);
    let mode = Mode::ALL.into_iter().find(is_meant).map(SlashCommand::Mode);
    mode.ok_or_else(|| {
        Error::usage(
            "/mode takes ask, edits, auto or plan",
            "Shift-Tab switches to the next mode",
        )
    })
}

fn review(scope: &[&str], options: &[&str]) -> Result<SlashCommand, Error> {
    let scope = match scope {
        ["turn", number @ ..] => [&["--turn"], number].concat(),
        ["session"] => vec!["--whole-session"],
        [revision] if !revision.starts_with('-') => vec!["--since", revision],
        other => other.to_vec(),
    };
    verb(&[&["review", "changes"], options, &scope].concat())
}

/// A verb that can run inside of a conversation.
pub(super) fn verb(words: &[&str]) -> Result<SlashCommand, Error> {
    let cli = parse(words)?;
    match elsewhere(&cli.command) {
        Some(reason) => Err(Error::usage(reason, "run it in a shell")),
        None => Ok(SlashCommand::Verb(cli)),
    }
}

pub(super) fn parse(words: &[&str]) -> Result<Box<Cli>, Error> {
    let line = ["aiex"].iter().chain(words).map(OsString::from);
    args::parse(line)
        .map(Box::new)
        .map_err(|refusal| match refusal.kind() {
            ErrorKind::DisplayHelp | ErrorKind::DisplayHelpOnMissingArgumentOrSubcommand => {
                Error::usage(refusal.render().to_string(), "")
            }
            ErrorKind::InvalidSubcommand => Error::usage(
                format!("there is no command /{}", words.join(" ")),
                "/help lists the commands",
            ),
            _ => {
                let text = refusal.render().to_string();
                let text = text.trim_start_matches("error: ").trim_end();
                Error::usage(
                    text.split("\n\n").next().unwrap_or(text),
                    "/help lists the commands",
                )
            }
        })
}

/// Names and descriptions: ours, then the custom ones.
pub(super) fn listed(custom: &CustomCommands) -> impl Iterator<Item = (&str, &str)> {
    let own = COMMANDS.iter().map(|it| (it.name, it.does));
    own.chain(
        custom
            .listed()
            .filter(|(name, _)| COMMANDS.iter().all(|it| it.name != *name)),
    )
}

pub(super) fn help(custom: &CustomCommands) -> String {
    let commands = listed(custom).map(|(name, does)| format!("/{name:17} {does}\n"));
    crate::output::printable(&commands.collect::<String>()).into_owned() + KEYS
}

/// Why a verb cannot run inside of a conversation.
fn elsewhere(command: &Command) -> Option<&'static str> {
    match command {
        Command::Chat(_) | Command::Attach(_) => Some("you are already in a chat"),
        Command::Export(ExportWhat::Session(args)) if args.output.is_none() => {
            Some("without --output this command writes to the terminal")
        }
        Command::Serve(_) => Some("this command runs a server"),
        Command::Complete(_) | Command::Man(_) => {
            Some("this command writes output for another program")
        }
        Command::Create(CreateWhat::Key(_)) => {
            Some("this command reads a secret from standard input")
        }
        Command::Import(ImportWhat::Session(args)) => {
            let reads_input = args.file.as_os_str() == "-";
            reads_input.then_some("this command reads standard input")
        }
        _ => None,
    }
}

/// Whether a verb runs a turn of the session, whose events say all that is to be shown.
pub(crate) fn runs_a_turn(command: &Command) -> bool {
    match command {
        Command::Ask(_)
        | Command::Explain(_)
        | Command::Refactor(_)
        | Command::Update(_)
        | Command::Resume(_)
        | Command::Undo(_) => true,
        Command::Create(what) => matches!(what, CreateWhat::Module(_) | CreateWhat::Tests(_)),
        _ => false,
    }
}

/// The `--model` of a command that may send code to one.
pub(crate) fn model_of(command: &mut Command) -> Option<&mut Option<String>> {
    match command {
        Command::Explain(ExplainWhat::Code(args)) => Some(&mut args.turn.model),
        Command::Create(CreateWhat::Module(args)) => Some(&mut args.turn.model),
        Command::Create(CreateWhat::Tests(args)) => Some(&mut args.turn.model),
        Command::Review(ReviewWhat::Changes(args)) => Some(&mut args.asked.model),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_personal_fact_stays_out_of_the_project() {
        for (line, personal) in [
            ("remember --personal tea", true),
            ("remember tea --personal", true),
            ("remember --trace helps", false),
        ] {
            let Ok(SlashCommand::Verb(cli)) = read(line) else {
                panic!("{line}");
            };
            assert_eq!(
                format!("{cli:?}").contains("personal: true"),
                personal,
                "{line}"
            );
        }
    }

    #[test]
    fn a_review_takes_the_options_that_its_hints_name() {
        for (short, long) in [
            ("--turn", "--turn"),
            ("turn 2", "--turn 2"),
            ("--whole-session --no-model", "--whole-session --no-model"),
        ] {
            let [short, long] = [format!("review {short}"), format!("review changes {long}")]
                .map(|it| format!("{:?}", read(&it).unwrap()));
            assert_eq!(short, long);
        }
    }

    #[test]
    fn every_verb_is_a_command_and_what_cannot_be_says_why() {
        assert!(matches!(read("undo"), Ok(SlashCommand::Verb(_))));
        assert!(matches!(
            read("create tests Shop.Cart"),
            Ok(SlashCommand::Verb(_))
        ));
        assert!(matches!(read(""), Ok(SlashCommand::Help)));
        for (line, needle) in [
            ("fly", "there is no command /fly"),
            ("create key openai", "standard input"),
            ("import session -", "standard input"),
            ("chat", "already in a chat"),
            ("create tests", "required"),
        ] {
            let error = read(line).expect_err(line).to_string();
            assert!(error.contains(needle), "{line}: {error}");
        }
        assert_eq!(words("a 'b c' \"\" d"), ["a", "b c", "", "d"]);
    }
}

//! `aiex`: the terminal program. Parses, runs one command, and ends with a documented exit code.
//!
//! Nothing is read, connected or started before the command line is understood.

mod approval;
mod args;
mod browser;
mod chat;
mod chat_settings;
mod code_graph;
mod code_target;
mod commands;
mod config;
mod cost;
mod custom_commands;
mod environment;
mod error;
mod exit_code;
mod images;
mod integration;
mod interrupt;
mod inventory;
mod invocation;
mod local_node;
mod output;
mod person;
mod present;
mod project;
mod route;
mod rulings;
mod runtime;
mod served_commands;
mod session_calls;
mod session_hints;
mod session_history;
mod single_calls;
mod standard_input;
mod stored_login;
mod theme;
mod turn;

use environment::Environment;
use exit_code::Exit;
use interrupt::Interrupt;
use invocation::Invocation;
use output::{Output, printable};
use person::Person;
use std::process::ExitCode;

fn main() -> ExitCode {
    // A tool's sandbox re-runs this program; that child must not do anything else.
    aiex_tools::sandbox::reexec_main_if_child();
    ExitCode::from(run().code())
}

fn run() -> Exit {
    let arguments =
        args::with_implied_verb(std::env::args_os().collect(), environment::is_at_terminal);
    let wants_json = arguments.iter().any(|argument| argument == "--json");
    let cli = match args::parse(arguments) {
        Ok(cli) => cli,
        Err(refusal) => return commands::refuse_usage(&refusal, wants_json),
    };
    let environment = match Environment::read() {
        Ok(environment) => environment,
        Err(error) => {
            let output = Output::new(&Environment::default(), wants_json, false, true);
            output.error(&error);
            return error.exit();
        }
    };
    let mut output = Output::new(
        &environment,
        cli.global.json,
        cli.global.quiet,
        cli.global.no_color,
    );
    output.outlasts_reader = !commands::is_stream(&cli.command);
    for told in cli.without_effect() {
        output.warn(&printable(&told));
    }
    let invocation = Invocation {
        mode: None,
        named: std::sync::OnceLock::new(),
        dispatch: commands::run,
        background: aiex_tools::BackgroundCommands::default(),
        links: Default::default(),
        person: Person::at_terminal(&environment, &output),
        environment,
        global: cli.global,
        output,
        interrupt: Interrupt::of_terminal(),
    };
    let ended = commands::run(&invocation, cli.command);
    invocation.output.rest();
    for line in invocation.background.stop_all() {
        invocation.output.note(&printable(&line));
    }
    match ended {
        Ok(exit) => exit,
        Err(error) => {
            let error = invocation.with_cause(error);
            invocation.output.error(&error);
            error.exit()
        }
    }
}

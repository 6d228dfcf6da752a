//! `aiex help VERB`, and the program's own help with its verbs under headings.

use super::Cli;
use clap::CommandFactory as _;
use std::ffi::OsString;

const HEADINGS: [(&str, &str); 8] = [
    (
        "Work on code",
        "chat ask test explain analyze refactor create update review verify run",
    ),
    ("Work in the background", "send take publish"),
    ("Undo and checkpoints", "undo rewind restore compare tag"),
    ("Inspect", "list show open watch"),
    (
        "Sessions",
        "resume rename fork compact archive unarchive export import replay erase",
    ),
    ("Teamwork", "attach share steer cancel request approve deny"),
    (
        "Administration",
        "set remove revoke rotate drain decommission release prove report",
    ),
    (
        "This machine",
        "login logout start stop serve doctor complete version",
    ),
];

/// Turns `aiex help create module` into `aiex create module --help`.
pub(super) fn as_option(mut arguments: Vec<OsString>) -> Vec<OsString> {
    if arguments.get(1).is_some_and(|it| it == "help") {
        arguments.retain(|it| it != "help");
        arguments.push("--help".into());
    }
    arguments
}

/// The help of the whole program, or a usage error, when the arguments have no verb and do not ask for the version.
pub(super) fn of_program(arguments: &[OsString]) -> Option<clap::Error> {
    let is_other_option =
        |it: &OsString| it.as_encoded_bytes().starts_with(b"-") && it != "--version";
    arguments
        .iter()
        .skip(1)
        .all(is_other_option)
        .then_some(())?;
    with_headings().try_get_matches_from(arguments).err()
}

/// The command line whose own help has the headings.
pub(super) fn with_headings() -> clap::Command {
    let command = Cli::command();
    let mut verbs = String::new();
    for (heading, names) in HEADINGS {
        verbs += &format!("{heading}:\n");
        for name in names.split(' ') {
            let about = command
                .find_subcommand(name)
                .and_then(clap::Command::get_about);
            verbs += &format!("  {name:13} {}\n", about.cloned().unwrap_or_default());
        }
        verbs.push('\n');
    }
    let template = format!(
        "{{about-with-newline}}\n{{usage-heading}} {{usage}}\n\n{verbs}Options:\n{{options}}{{after-help}}"
    );
    command.help_template(template)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::args::parse;
    use clap::error::ErrorKind;

    #[test]
    fn every_verb_stands_under_one_heading() {
        let mut listed = Vec::from_iter(HEADINGS.iter().flat_map(|it| it.1.split(' ')));
        let command = Cli::command();
        let verbs = command.get_subcommands().map(clap::Command::get_name);
        let mut verbs = Vec::from_iter(verbs.filter(|it| *it != "man"));
        listed.sort_unstable();
        verbs.sort_unstable();
        assert_eq!(listed, verbs);
    }

    #[test]
    fn a_verb_has_only_its_summary_until_it_is_typed() {
        for verb in Cli::command().get_subcommands() {
            assert!(verb.get_about().is_some() || verb.is_hide_set(), "{verb}");
            assert!(!verb.has_subcommands(), "{verb}");
        }
    }

    #[test]
    fn help_as_a_verb_is_the_option() {
        let said = |line: &str| parse(line.split(' ').map(Into::into)).expect_err(line);
        for (verb, option) in [
            ("aiex help", "aiex --help"),
            ("aiex help create", "aiex create --help"),
            ("aiex help analyze code", "aiex analyze code --help"),
        ] {
            assert_eq!(said(verb).kind(), ErrorKind::DisplayHelp);
            assert_eq!(said(verb).to_string(), said(option).to_string());
        }
        assert!(said("aiex -h").to_string().contains("Sessions:\n  resume"));
        assert_eq!(
            said("aiex help craete").kind(),
            ErrorKind::InvalidSubcommand
        );
    }
}

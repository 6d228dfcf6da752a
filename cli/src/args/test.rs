//! The command line of `aiex test`, which takes the paths and options of `mix test`.

use std::{ffi::OsString, path::PathBuf};

use clap::Args;

use super::VerifyChanges;

/// The options of `mix test` that take the next word as their value. Other options that Mix has need no entry here.
const MIX_OPTIONS_WITH_VALUE: [&str; 18] = [
    "--exclude",
    "--exit-status",
    "--export-coverage",
    "--formatter",
    "--include",
    "--max-cases",
    "--max-failures",
    "--max-requires",
    "--name-pattern",
    "--only",
    "--partitions",
    "--profile-require",
    "--repeat-until-failure",
    "--seed",
    "--slowest",
    "--slowest-modules",
    "--timeout",
    "-n",
];

/// Run the tests that have not passed with the present code, in place of mix test
///
/// It takes the paths and options of mix test, and succeeds only if the whole suite is green. It needs no commit, node or
/// model. The first run tests everything and records what each test file uses. Later runs leave out the files whose inputs
/// are unchanged. Exit 6 when the project does not compile or a test fails, and 8 when the tests could not be run.
#[derive(Debug, Args)]
#[command(
    override_usage = "aiex test [OPTIONS] [MIX_TEST_OPTIONS] [PATH[:LINE]]...",
    after_long_help = "\
Examples:
  aiex test                         is the suite green?
  aiex test --watch                 again whenever a file is saved
  aiex test lib/shop/cart.ex        the tests that this file affects
  aiex test test/cart_test.exs:12   only this test
  aiex test --include slow          with options of mix test"
)]
pub(crate) struct Test {
    /// Test again whenever a file changes, until Ctrl-C
    #[arg(long)]
    pub(crate) watch: bool,
    /// Run every test file, even those that have passed with the present code
    #[arg(long)]
    all: bool,
    /// Keep the test map in this directory, for example one that CI caches
    #[arg(long, value_name = "DIR")]
    map: Option<PathBuf>,
    /// Tests to run, or other files whose affected tests are to run
    #[arg(value_name = "PATH[:LINE]")]
    paths: Vec<String>,
    #[arg(last = true, hide = true)]
    arguments: Vec<String>,
}

impl From<Test> for VerifyChanges {
    fn from(args: Test) -> Self {
        Self {
            since: None,
            watch: args.watch,
            all: args.all,
            map: args.map,
            paths: args.paths,
            arguments: args.arguments,
        }
    }
}

/// Moves the options of `mix test` behind a `--`, so that they may stand anywhere after `aiex test`.
///
/// Every option that Aiex does not have is meant for Mix, which also reports those that it does not know.
pub(crate) fn with_mix_options_last(
    line: Vec<OsString>,
    program: impl FnOnce() -> clap::Command,
) -> Vec<OsString> {
    let Some(verb) = line.iter().position(|word| word == "test") else {
        return line;
    };

    let program = program();
    let own = Test::augment_args(clap::Command::new("test"));
    let find_option = |word: &str| {
        let name = word.split('=').next().unwrap_or(word);
        program
            .get_arguments()
            .chain(own.get_arguments())
            .find(|option| {
                option
                    .get_long()
                    .is_some_and(|long| name == format!("--{long}"))
                    || option
                        .get_short()
                        .is_some_and(|short| name == format!("-{short}"))
            })
    };
    let takes_value = |word: &str| {
        let is_own = find_option(word).is_some_and(|option| option.get_action().takes_values());
        !word.contains('=') && (is_own || MIX_OPTIONS_WITH_VALUE.contains(&word))
    };

    // The word is only the verb if nothing but global options comes before it.
    let mut before = line[1..verb].iter().map(|word| word.to_string_lossy());
    while let Some(word) = before.next() {
        if !word.starts_with('-') || takes_value(&word) && before.next().is_none() {
            return line;
        }
    }

    let (mut for_aiex, mut for_mix) = (line[..=verb].to_vec(), vec![OsString::from("--")]);
    let mut words = line[verb + 1..].iter();
    while let Some(word) = words.next() {
        let text = word.to_string_lossy();
        if text == "--" {
            continue;
        }

        let is_own = !text.starts_with('-')
            || ["-h", "--help"].contains(&&*text)
            || find_option(&text).is_some();
        let target = if is_own { &mut for_aiex } else { &mut for_mix };
        target.push(word.clone());
        if takes_value(&text) {
            target.extend(words.next().cloned());
        }
    }

    [for_aiex, for_mix].concat()
}

#[cfg(test)]
mod tests {
    use crate::args::{Command, parse};

    #[test]
    fn options_of_mix_test_may_stand_anywhere() {
        for (line, paths, arguments, is_json) in [
            ("test", "", "", false),
            (
                "test --exclude test a_test.exs:3",
                "a_test.exs:3",
                "--exclude test",
                false,
            ),
            (
                "test test --trace --json --seed=0",
                "test",
                "--trace --seed=0",
                true,
            ),
            (
                "--json test --map test --new-in-mix a.ex",
                "a.ex",
                "--new-in-mix",
                true,
            ),
            ("test a.ex -- --only slow", "a.ex", "--only slow", false),
        ] {
            let words = ["aiex"].into_iter().chain(line.split(' '));
            let parsed = parse(words.map(Into::into)).unwrap();

            let Command::Test(test) = parsed.command else {
                panic!("{line} is another command");
            };
            assert_eq!(
                (
                    &*test.paths.join(" "),
                    &*test.arguments.join(" "),
                    parsed.global.json
                ),
                (paths, arguments, is_json),
                "{line}"
            );
        }
    }

    #[test]
    fn the_word_test_in_another_command_changes_nothing() {
        for line in ["aiex ask test --bogus", "aiex --session test ask x --bogus"] {
            assert!(parse(line.split(' ').map(Into::into)).is_err(), "{line}");
        }
    }
}

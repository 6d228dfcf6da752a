//! The command line as people type it, and the help as they read it.

use super::*;
use clap::error::ErrorKind;

fn parse_line(line: &str) -> Result<Cli, clap::Error> {
    parse(line.split(' ').map(OsString::from))
}

#[test]
fn the_definition_is_consistent() {
    Cli::command().debug_assert();
}

/// One line for every verb, and for most of its options.
const LINES: &[&str] = &[
    "aiex ask why is it slow",
    "aiex ask --continue --yes and now",
    "aiex ask --plan --effort high --image shot.png why is it red",
    "aiex chat --accept-edits fix the cart",
    "aiex review changes --since main --no-model --json",
    "aiex review changes --turn 2 --no-tests",
    "aiex show cost",
    "aiex create config --yes",
    "aiex create note deployed -",
    "aiex create project --name my_app --template web",
    "aiex analyze code --path ./lib --depth 3",
    "aiex create memory --personal answer in German",
    "aiex explain code Shop.Cart.total/1",
    "aiex analyze code lib --findings --stats --json",
    "aiex refactor code rename-function Shop.Cart.sum/1 total --dry-run",
    "aiex refactor code rename-module Shop.Cart Shop.Basket --mentions -n",
    "aiex refactor code rename-variable lib/shop/cart.ex:12:5 total --yes",
    "aiex refactor code extract-function lib/shop/cart.ex:10-18 total",
    "aiex refactor code extract-variable lib/shop/cart.ex:10:3-10:9 total",
    "aiex refactor code extract-alias lib/shop/cart.ex:10:3",
    "aiex refactor code inline-function Shop.Cart.sum/1",
    "aiex refactor code inline-variable lib/shop/cart.ex:10",
    "aiex refactor code inline-alias lib/shop/cart.ex:2",
    "aiex refactor code to-pipe lib/shop/cart.ex:10:3",
    "aiex refactor code from-pipe lib/shop/cart.ex:10",
    "aiex refactor code if-to-case lib/shop/cart.ex:10",
    "aiex refactor code case-to-if lib/shop/cart.ex:10",
    "aiex refactor code underscore-unused lib/shop/cart.ex",
    "aiex refactor code organize-aliases Shop.Cart --style split",
    "aiex refactor code move-function Shop.Cart.sum/1 Shop.Price",
    "aiex refactor code split-module Shop.Cart Shop.Price --functions sum/1,total/2",
    "aiex refactor code add-impl Shop.Cart",
    "aiex refactor code add-spec Shop.Cart.sum/1",
    "aiex create module Shop.Cart --kind genserver",
    "aiex create tests Shop.Cart -n",
    "aiex update tests Shop.Cart --all --yes",
    "aiex create token --user ci --role viewer --role auditor --expires-in 30d",
    "aiex create key openai",
    "aiex create budget money 12.50 --per month --user ana",
    "aiex create budget in-flight 4 --policy strict",
    "aiex create price openai/gpt-5 --input 1.25 --output 10",
    "aiex create team core --member ana --member bob",
    "aiex list budgets",
    "aiex list prices --history",
    "aiex list teams",
    "aiex show budget money/month/user:ana",
    "aiex show usage --by model --days 7 --json",
    "aiex remove budget money/month/user:ana",
    "aiex remove member ana",
    "aiex release budgets n3",
    "aiex undo --yes",
    "aiex list sessions --everywhere",
    "aiex list models",
    "aiex list nodes --endpoint a:1,b:2",
    "aiex list shards",
    "aiex list tokens",
    "aiex list keys",
    "aiex list templates",
    "aiex show session --at 3",
    "aiex show context why",
    "aiex show node --quiet",
    "aiex show node n2",
    "aiex show cluster",
    "aiex show keys",
    "aiex show template ask --at 2",
    "aiex show local",
    "aiex resume session --yes",
    "aiex fork session 0199c1d2-0000-7000-8000-000000000000 --at 4",
    "aiex export session -o a.ndjson",
    "aiex import session a.ndjson",
    "aiex archive session --session 0199c1d2-0000-7000-8000-000000000000",
    "aiex revoke token t-1",
    "aiex revoke key openai",
    "aiex rotate keys --wait",
    "aiex set template ask ask.j2",
    "aiex set template ask --built-in",
    "aiex drain node n3",
    "aiex drain node n3 --off",
    "aiex decommission node n3 --wait",
    "aiex set cluster --moves off --feature-level 3",
    "aiex serve stdio",
    "aiex start local",
    "aiex stop local",
    "aiex doctor --json",
    "aiex complete zsh",
    "aiex version",
    "aiex man out",
];

#[test]
fn every_verb_of_the_interface_is_understood() {
    for line in LINES {
        assert!(
            parse_line(line).is_ok(),
            "{line}: {}",
            parse_line(line).expect_err("refused")
        );
    }
}

#[test]
fn slips_are_refused_as_usage() {
    for (line, kind) in [
        ("aiex", ErrorKind::DisplayHelpOnMissingArgumentOrSubcommand),
        (
            "aiex list",
            ErrorKind::DisplayHelpOnMissingArgumentOrSubcommand,
        ),
        ("aiex lst sessions", ErrorKind::InvalidSubcommand),
        ("aiex list session", ErrorKind::InvalidSubcommand),
        ("aiex ask", ErrorKind::MissingRequiredArgument),
        ("aiex ask --contnue a", ErrorKind::UnknownArgument),
        (
            "aiex ask --continue --session s a",
            ErrorKind::ArgumentConflict,
        ),
        ("aiex create module A --kind class", ErrorKind::InvalidValue),
        (
            "aiex create token --expires-in soon",
            ErrorKind::ValueValidation,
        ),
        (
            "aiex create budget money 5",
            ErrorKind::MissingRequiredArgument,
        ),
        (
            "aiex create budget money 5 --per day --user a --team b",
            ErrorKind::ArgumentConflict,
        ),
        (
            "aiex create price a/b --input x --output 1",
            ErrorKind::ValueValidation,
        ),
        (
            "aiex create key openai sk-secret",
            ErrorKind::UnknownArgument,
        ),
        ("aiex set template ask", ErrorKind::MissingRequiredArgument),
        ("aiex complete tcsh", ErrorKind::InvalidValue),
        ("aiex --version", ErrorKind::DisplayVersion),
        ("aiex ask --help", ErrorKind::DisplayHelp),
    ] {
        assert_eq!(parse_line(line).expect_err(line).kind(), kind, "{line}");
    }
}

/// Short and long help of a command and of everything below it.
fn helps(command: &mut clap::Command, path: &str, all: &mut String) {
    all.push_str(&format!("━━ {path} -h\n{}\n", command.render_help()));
    all.push_str(&format!(
        "━━ {path} --help\n{}\n",
        command.render_long_help()
    ));
    for below in command
        .get_subcommands_mut()
        .filter(|below| !below.is_hide_set())
    {
        let path = format!("{path} {}", below.get_name());
        helps(below, &path, all);
    }
}

#[test]
fn the_help_is_what_it_was() {
    let mut command = help::with_headings().term_width(100);
    command.build();
    let mut all = String::new();
    helps(&mut command, "aiex", &mut all);
    let all: Vec<&str> = all.lines().map(str::trim_end).collect();
    insta::assert_snapshot!("help", all.join("\n"));
}

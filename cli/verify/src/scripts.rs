//! Scripts and deployment files that name what a refactoring has removed, such as `bin/shop eval Shop.Release.migrate`.
//!
//! No compiler reads them and no test runs them, so their text is searched.

use std::collections::BTreeSet;

use crate::warnings::CompilerWarning;

/// Besides files without an extension, such as `Procfile` and `rel/overlays/bin/migrate`.
const EXTENSIONS: [&str; 20] = [
    "sh", "bash", "zsh", "fish", "bat", "cmd", "ps1", "mk", "just", "toml", "yml", "yaml", "json",
    "tpl", "j2", "tf", "nix", "service", "conf", "cron",
];

/// Says whether a file may start the application's code by name.
pub fn is_script(path: &str) -> bool {
    let name = path.rsplit('/').next().unwrap_or(path);
    // templates of a release: `env.sh.eex`
    let name = name.strip_suffix(".eex").unwrap_or(name);
    name.starts_with("Dockerfile")
        || name.starts_with("Containerfile")
        || name
            .rsplit_once('.')
            .is_none_or(|(_, extension)| EXTENSIONS.contains(&extension))
}

/// The modules and public functions that a claim removes: `Shop.Cart`, and `Shop.Cart.total` without an arity.
pub fn removed_names(claim: &[String]) -> BTreeSet<&str> {
    claim
        .iter()
        .filter_map(|line| match line.split_once(' ')? {
            ("-defmodule", module) => Some(module),
            ("-def" | "-defdelegate", function) => Some(function.rsplit_once('/')?.0),
            _ => None,
        })
        .collect()
}

/// Each line of a script with one of the names. The line's text is not quoted, as it may hold a secret.
pub fn uses(path: &str, text: &str, removed: &BTreeSet<&str>) -> Vec<CompilerWarning> {
    let named = Vec::from_iter(removed.iter().filter(|name| text.contains(**name)));
    (1..)
        .zip(text.lines())
        .filter_map(|(number, line)| {
            let name = named.iter().find(|name| has_name(line, name))?;
            Some(CompilerWarning {
                file: path.to_owned(),
                line: number,
                message: format!("it names {name}, which the change renames or moves"),
            })
        })
        .collect()
}

/// Not a longer name that begins or ends like it.
fn has_name(line: &str, name: &str) -> bool {
    let is_word = |it: char| it.is_alphanumeric() || it == '_';
    line.match_indices(name).any(|(at, _)| {
        let (before, after) = (&line[..at], &line[at + name.len()..]);
        let before = before.strip_suffix("Elixir.").unwrap_or(before);
        let is_nested = after
            .strip_prefix('.')
            .is_some_and(|it| it.starts_with(char::is_uppercase));
        !before.ends_with(|it| is_word(it) || it == '.')
            && !after.starts_with(|it| is_word(it) || "!?".contains(it))
            && !is_nested
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn scripts_are_known_by_their_names() {
        for (path, expected) in [
            ("rel/overlays/bin/migrate", true),
            ("rel/env.sh.eex", true),
            (".github/workflows/deploy.yml", true),
            ("Dockerfile.prod", true),
            ("fly.toml", true),
            ("lib/shop.ex", false),
            ("lib/page.html.eex", false),
            ("README.md", false),
        ] {
            assert_eq!(is_script(path), expected, "{path}");
        }
    }

    #[test]
    fn only_whole_removed_names_count() {
        let claim = [
            "-def Shop.Release.migrate/0",
            "+def Shop.Release.up/0",
            "-defp Shop.Release.repos/0",
            "-defmodule Shop.Seeds",
        ]
        .map(str::to_owned);
        for (line, expected) in [
            ("exec ./shop eval Shop.Release.migrate", true),
            ("command: [\"eval\", \"Shop.Release.migrate()\"]\r", true),
            ("rpc 'Elixir.Shop.Seeds.run()'", true),
            ("eval Shop.Release.migrate_data", false),
            ("eval Shop.Release.migrate!", false),
            ("eval Shop.Release.up; Shop.Release.repos", false),
            ("eval Old.Shop.Seeds.run", false),
            ("eval Shop.Seeds.Demo.run", false),
        ] {
            let found = uses("a", &format!("#!/bin/sh\n{line}\n"), &removed_names(&claim));
            let lines = Vec::from_iter(found.iter().map(|it| it.line));
            assert_eq!(lines == [2], expected, "{line}");
        }
    }
}

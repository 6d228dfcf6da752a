//! Paths as `.gitignore` means them, and commands as a shell user does.
//!
//! Only what a rule restricts is read widely. Its exceptions stay literal, so that no stored policy protects less.

use aiex_contract::{PathRule, wildcard_matches};

/// A bare name does not reach into these: a rule about `test` or `config` would stop every build.
const NOT_AUTHORED: [&str; 7] = [
    "deps",
    "_build",
    "*/_build",
    "node_modules",
    "*/node_modules",
    ".git",
    ".elixir_ls",
];
/// Most `**/` in a pattern; each doubles its plain forms.
const ANY_DEPTHS_MAX: usize = 3;

/// A rule's paths in the form that every executor knows: from the project's root, with `*` alone.
pub(crate) fn path_rules(on: &[String], except: &[String], explanation: String) -> Vec<PathRule> {
    let plain = |patterns: &[String]| patterns.iter().flat_map(|it| plain_forms(it)).collect();
    let written = PathRule {
        paths: plain(on),
        except: plain(except),
        explanation,
    };
    let names = on
        .iter()
        .filter(|it| !it.starts_with('*') && !it.trim_end_matches('/').contains('/'));
    let paths = Vec::from_iter(names.map(|name| format!("*/{name}")));
    if paths.is_empty() {
        return vec![written];
    }
    let mut deeper = PathRule {
        paths,
        ..written.clone()
    };
    deeper.except.extend(NOT_AUTHORED.map(str::to_owned));
    vec![written, deeper]
}

fn plain_forms(pattern: &str) -> Vec<String> {
    let mut parts = unanchored(pattern).splitn(ANY_DEPTHS_MAX + 1, "**/");
    let first = Vec::from_iter(parts.next().map(str::to_owned));
    parts.fold(first, |forms, part| {
        forms
            .iter()
            .flat_map(|form| [format!("{form}{part}"), format!("{form}*/{part}")])
            .collect()
    })
}

fn unanchored(pattern: &str) -> &str {
    ["/", "./"]
        .iter()
        .find_map(|root| pattern.strip_prefix(root))
        .unwrap_or(pattern)
}

pub(crate) fn is_path(pattern: &str) -> bool {
    let pattern = unanchored(pattern);
    let mut names = pattern.strip_suffix('/').unwrap_or(pattern).split('/');
    !pattern.contains(['\\', '?', '{', '['])
        && pattern.matches("**/").count() <= ANY_DEPTHS_MAX
        && names.all(|name| !matches!(name, "" | "." | ".."))
}

/// True for a path that nodes before 0.3.0 would read differently.
pub(crate) fn is_new_syntax(pattern: &str) -> bool {
    unanchored(pattern) != pattern || pattern.contains("**")
}

/// True when `line` runs the command of `pattern`: by any path, with further options and arguments, or through `mix do`.
pub(crate) fn command_matches(pattern: &str, line: &str) -> bool {
    let wanted = Vec::from_iter(pattern.split_whitespace());
    let words = Vec::from_iter(line.split_whitespace());
    let script = words
        .iter()
        .position(|it| *it == "-S")
        .filter(|_| matches!(file_name(words[0]), "elixir" | "iex"));
    wildcard_matches(pattern, line)
        || runs(&wanted, &words)
        || script.is_some_and(|at| runs(&wanted, &words[at + 1..]))
}

fn runs(wanted: &[&str], words: &[&str]) -> bool {
    let ([name, wanted @ ..], [program, words @ ..]) = (wanted, words) else {
        return false;
    };
    if !wildcard_matches(name, program) && !wildcard_matches(name, file_name(program)) {
        return false;
    }
    has_arguments(wanted, words)
        || match (file_name(program), words) {
            ("mix", ["do", tasks @ ..]) => tasks
                .split_inclusive(|it| *it == "+" || it.ends_with(','))
                .any(|task| has_arguments(wanted, task)),
            _ => false,
        }
}

/// The wanted options are anywhere. The other wanted words come first, apart from options and what may be their values.
fn has_arguments(wanted: &[&str], words: &[&str]) -> bool {
    let (options, operands): (Vec<&str>, Vec<&str>) =
        wanted.iter().partition(|it| it.starts_with('-'));
    let mut operands = operands.into_iter().peekable();
    let mut follows_option = false;
    for word in words {
        let is_option = word.starts_with('-');
        let is_next = operands
            .next_if(|it| wildcard_matches(it, word.trim_end_matches(',')))
            .is_some();
        if !(is_next || is_option || follows_option) {
            break;
        }
        follows_option = is_option;
    }
    let is_given = |option: &&str| {
        words
            .iter()
            .any(|word| wildcard_matches(option, word) || word.split('=').next() == Some(option))
    };
    operands.peek().is_none() && options.iter().all(is_given)
}

fn file_name(program: &str) -> &str {
    program.rsplit('/').next().unwrap_or(program)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paths_mean_what_they_do_in_gitignore() {
        for (pattern, path, is_covered) in [
            (".envrc", ".envrc", true),
            (".envrc", "apps/web/.envrc", true),
            (".envrc", "apps/web/x.envrc", false),
            ("certs/", "priv/certs/a.key", true),
            ("id_*", "rel/id_rsa", true),
            ("/certs", "certs/a.key", true),
            ("./certs", "priv/certs/a.key", false),
            ("config/prod.exs", "apps/web/config/prod.exs", false),
            ("**/config/prod.exs", "apps/web/config/prod.exs", true),
            ("**/config/prod.exs", "config/prod.exs", true),
            ("lib/**/keys.ex", "lib/keys.ex", true),
            ("rel/**", "rel/a/b", true),
            ("test", "_build/test/a.beam", false),
            ("deps", "deps/plug/mix.exs", true),
            ("*.key", "public/a.key", false),
            ("*.key", "priv/public/a.key", true),
        ] {
            assert!(is_path(pattern), "{pattern}");
            let rules = path_rules(&[pattern.into()], &["public".into()], String::new());
            assert_eq!(
                rules.iter().any(|it| it.covers(path)),
                is_covered,
                "{pattern} {path}"
            );
        }
    }

    #[test]
    fn a_command_covers_its_spellings() {
        for (pattern, line, fits) in [
            ("mix ecto.reset", "mix ecto.reset -r Shop.Repo", true),
            ("mix  ecto.reset", "/usr/bin/mix ecto.reset", true),
            ("mix ecto.reset", "mix do compile + ecto.reset", true),
            ("mix ecto.reset", "mix do ecto.reset, test", true),
            ("mix ecto.*", "elixir --no-halt -S mix ecto.reset", true),
            ("mix ecto.reset", "mix help ecto.reset", false),
            ("mix test", "mix test.coverage", false),
            ("git push", "git -C . push", true),
            ("git push", "git commit -m push", false),
            ("git push --force", "git push origin main --force", true),
            ("git push --force", "git push origin main", false),
            ("rm", "rm -r lib", true),
            ("rm", "rmdir lib", false),
            ("rm", "", false),
        ] {
            assert_eq!(command_matches(pattern, line), fits, "{pattern}: {line}");
        }
    }
}

//! Matches commands as a shell user means them.

use aiex_contract::wildcard_matches;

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

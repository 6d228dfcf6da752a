//! The commands that one command starts, as far as its words say: those of a shell's script, and of `env` and its like.

use crate::git_words::has;
use crate::shell_script::{ShellScript, is_assignment};

const PARTS_MAX: usize = 500;
const BYTES_MAX: usize = 256 << 10;
/// Shells and wrappers within each other.
const DEPTH_MAX: usize = 16;

const SHELLS: [&str; 4] = ["sh", "bash", "dash", "zsh"];
/// Programs whose arguments are another command.
const WRAPPERS: [&str; 10] = [
    "env", "command", "exec", "nice", "nohup", "setsid", "stdbuf", "time", "timeout", "xargs",
];

/// The command itself, then what it starts. A script that is not plain also counts as `eval SCRIPT`. `None` past a limit.
pub(crate) fn command_parts(words: Vec<String>) -> Option<Vec<Vec<String>>> {
    let mut found = FoundParts::default();
    found.add(words, 0)?;
    Some(found.parts)
}

/// The commands of `sh -c SCRIPT`, if the script does nothing but run them.
pub fn plain_commands(words: &[String]) -> Option<Vec<Vec<String>>> {
    let [shell, option, script] = words else {
        return None;
    };
    let is_script = matches!(shell.as_str(), "sh" | "bash") && option == "-c";
    let script = ShellScript::read(script).filter(|it| is_script && it.is_plain)?;
    Some(script.commands).filter(|it| !it.is_empty())
}

/// True for a part that only starts other parts.
pub fn starts_others(words: &[String]) -> bool {
    words.split_first().is_some_and(|(program, arguments)| {
        WRAPPERS.contains(&program.as_str()) || script_of(program, arguments).is_some()
    })
}

/// Returns the files into which a shell's script redirects output, as the script spells them.
pub fn redirection_targets(words: &[String]) -> Vec<String> {
    let script = words
        .split_first()
        .and_then(|(program, arguments)| ShellScript::read(&script_of(program, arguments)?));
    script.map_or_else(Vec::new, |script| script.written_files)
}

/// True for a command such as `tail -20`, which reads no file but its standard input, and writes none.
pub fn is_filter(words: &[String]) -> bool {
    let Some((program, arguments)) = words.split_first() else {
        return false;
    };
    let has_only = |letters: &str, operands: usize| {
        let is_option = |word: &&String| {
            word.strip_prefix(['-', '+']).is_some_and(|rest| {
                !rest.is_empty()
                    && rest
                        .chars()
                        .all(|letter| letter.is_ascii_digit() || letters.contains(letter))
            })
        };
        let others = arguments.iter().enumerate().filter(|(at, word)| {
            let is_count = *at > 0
                && word.parse::<u32>().is_ok()
                && has("-n -c -A -B -C -m", &arguments[at - 1]);
            !is_option(word) && !is_count
        });
        let others = Vec::from_iter(others);
        others.len() == operands && others.iter().all(|(_, word)| !word.starts_with('-'))
    };
    match program.as_str() {
        "echo" | "true" => true,
        "head" | "tail" => has_only("nc", 0),
        "wc" | "sort" | "uniq" | "cat" => has_only("lcwnru", 0),
        "grep" => has_only("EFivncowABCm", 1),
        _ => false,
    }
}

#[derive(Default)]
struct FoundParts {
    parts: Vec<Vec<String>>,
    size_bytes: usize,
}

impl FoundParts {
    fn add(&mut self, words: Vec<String>, depth: usize) -> Option<()> {
        let Some((program, arguments)) = words.split_first() else {
            return Some(());
        };
        self.push(words.clone()).filter(|()| depth <= DEPTH_MAX)?;
        if let Some((_, name)) = program.strip_prefix('/').and_then(|it| it.rsplit_once('/')) {
            return self.add([&[name.to_owned()], arguments].concat(), depth + 1);
        }
        if WRAPPERS.contains(&program.as_str()) {
            let is_own = |word: &&String| {
                word.starts_with(|it: char| it == '-' || it.is_ascii_digit()) || is_assignment(word)
            };
            let wrapped = arguments.iter().skip_while(is_own);
            return self.add(wrapped.cloned().collect(), depth + 1);
        }
        let Some(text) = script_of(program, arguments) else {
            return Some(());
        };
        let script = ShellScript::read(&text)?;
        for command in script.commands {
            self.add(command, depth + 1)?;
        }
        if !script.is_plain {
            self.push(vec!["eval".to_owned(), text])?;
        }
        Some(())
    }

    fn push(&mut self, words: Vec<String>) -> Option<()> {
        self.size_bytes += words.iter().map(String::len).sum::<usize>();
        self.parts.push(words);
        (self.parts.len() <= PARTS_MAX && self.size_bytes <= BYTES_MAX).then_some(())
    }
}

fn script_of(program: &str, arguments: &[String]) -> Option<String> {
    if program == "eval" {
        return Some(arguments.join(" "));
    }
    let takes_script =
        |word: &str| word.starts_with('-') && !word.starts_with("--") && word.contains('c');
    let mut rest = arguments.iter().skip_while(|word| !takes_script(word));
    let script = rest.find(|word| !word.starts_with('-'));
    script.filter(|_| SHELLS.contains(&program)).cloned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_filter_names_no_file() {
        for (expected, lines) in [
            (
                true,
                "tail -20, tail -n 5, grep -v warning, grep -A 3 -E a|b, wc -l, sort -u",
            ),
            (
                false,
                "tail .env, grep key .env, grep -r key, grep -f .env, grep --file=.env, sort -o a, cat 1, tee a",
            ),
        ] {
            for line in lines.split(", ") {
                assert_eq!(
                    is_filter(&Vec::from_iter(line.split(' ').map(str::to_owned))),
                    expected,
                    "{line}"
                );
            }
        }
    }

    #[test]
    fn shells_wrappers_and_paths_hide_no_command() {
        let cases: [(&[&str], &[&str]); 5] = [
            (&["mix", "test"], &[]),
            (&["/usr/bin/git", "push"], &["git push"]),
            (
                &["env", "A=1", "timeout", "5s", "a"],
                &["timeout 5s a", "a"],
            ),
            (
                &["bash", "-e", "-lc", "a | eval 'b;c'"],
                &["a", "eval b;c", "b", "c"],
            ),
            (&["sh", "-c", "a >b"], &["a", "eval a >b"]),
        ];
        for (words, expected) in cases {
            let parts = command_parts(words.iter().map(ToString::to_string).collect()).unwrap();
            let lines = Vec::from_iter(parts.iter().map(|it| it.join(" ")));
            assert_eq!(lines[0], words.join(" "));
            assert_eq!(lines[1..], *expected);
        }
        assert_eq!(command_parts(vec!["env".into(); 100]), None);
        let long = ["sh", "-c", &"a;".repeat(PARTS_MAX)];
        assert_eq!(command_parts(long.map(str::to_owned).to_vec()), None);
    }
}

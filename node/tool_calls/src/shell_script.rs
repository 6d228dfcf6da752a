//! Finds the commands in a shell script, without expanding anything.
//!
//! For a plain script the answer is exact, so a rule may allow it by its commands. For any other it is a best effort,
//! good for denying only.

use std::mem::take;

/// Substitutions and subshells within each other.
const DEPTH_MAX: usize = 16;
/// Words that stand before a command without being one.
const KEYWORDS: [&str; 14] = [
    "if", "then", "elif", "else", "fi", "while", "until", "do", "done", "esac", "time", "!", "{",
    "}",
];
/// Words that begin a line which runs nothing.
const HEADINGS: [&str; 4] = ["for", "case", "select", "function"];
/// What may follow `>` in a plain script.
const HARMLESS_TARGETS: [&str; 4] = ["&1", "&2", "/dev/null", " /dev/null"];

/// What a script runs.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct ShellScript {
    /// The words of each command, without quotes, assignments and redirections.
    pub(crate) commands: Vec<Vec<String>>,
    /// It has only literal words, `|`, `&&`, `||`, `;`, and redirections that write no file.
    pub(crate) is_plain: bool,
    /// The targets of its `>` and `>>`, without `/dev/null`.
    pub(crate) written_files: Vec<String>,
}

impl ShellScript {
    /// `None` when it is nested too deeply.
    pub(crate) fn read(text: &str) -> Option<Self> {
        let mut reader = ScriptReader {
            rest: text,
            depth: 0,
            here_documents: Vec::new(),
            script: Self {
                commands: Vec::new(),
                is_plain: true,
                written_files: Vec::new(),
            },
        };
        reader.list(None)?;
        Some(reader.script)
    }
}

/// True for `NAME=VALUE`.
pub(crate) fn is_assignment(word: &str) -> bool {
    word.split_once('=')
        .is_some_and(|(name, _)| is_variable_name(name))
}

pub(crate) fn is_variable_name(name: &str) -> bool {
    name.starts_with(|it: char| !it.is_ascii_digit())
        && name
            .chars()
            .all(|it| it.is_ascii_alphanumeric() || it == '_')
}

struct ScriptReader<'t> {
    rest: &'t str,
    depth: usize,
    /// Those that begin at the next line: the closing word, and whether it was quoted.
    here_documents: Vec<(String, bool)>,
    script: ShellScript,
}

#[derive(Default)]
struct OpenCommand {
    words: Vec<String>,
    word: Option<String>,
    is_quoted: bool,
    role: WordRole,
}

#[derive(Default)]
enum WordRole {
    #[default]
    Argument,
    ReadFile,
    WrittenFile,
    HereDocumentEnd,
}

impl OpenCommand {
    fn text(&mut self) -> &mut String {
        self.word.get_or_insert_default()
    }
}

impl<'t> ScriptReader<'t> {
    fn list(&mut self, closer: Option<char>) -> Option<()> {
        let mut command = OpenCommand::default();
        while let Some(letter) = self.next().filter(|it| Some(*it) != closer) {
            match letter {
                ' ' | '\t' => self.end_word(&mut command),
                ';' | '|' => self.end_command(&mut command),
                '&' if self.eat("&") => self.end_command(&mut command),
                '\n' => {
                    self.end_command(&mut command);
                    self.skip_here_documents()?;
                }
                '&' | ')' => {
                    self.script.is_plain = false;
                    self.end_command(&mut command);
                }
                '(' => {
                    self.end_command(&mut command);
                    self.nested(')')?;
                }
                '#' if command.word.is_none() => {
                    self.rest = self.rest.trim_start_matches(|it| it != '\n');
                }
                '<' | '>' => self.redirection(letter, &mut command),
                _ => self.part_of_word(letter, &mut command)?,
            }
        }
        self.end_command(&mut command);
        Some(())
    }

    fn part_of_word(&mut self, letter: char, command: &mut OpenCommand) -> Option<()> {
        command.is_quoted |= matches!(letter, '\'' | '"' | '\\');
        match letter {
            '\'' => {
                self.script.is_plain &= self.rest.contains('\'');
                command.text().push_str(self.until('\''));
            }
            '"' => self.double_quoted(Some('"'), command.text())?,
            '\\' => {
                self.script.is_plain = false;
                if let Some(escaped) = self.next().filter(|it| *it != '\n') {
                    command.text().push(escaped);
                }
            }
            '$' | '`' => self.expansion(letter, command.text())?,
            _ => {
                let text = command.text();
                // as in `HEAD~1`; elsewhere it is the home directory
                let is_inner_tilde = letter == '~' && text.ends_with(char::is_alphanumeric);
                self.script.is_plain &=
                    letter.is_alphanumeric() || "-_./:,+@%=".contains(letter) || is_inner_tilde;
                text.push(letter);
            }
        }
        Some(())
    }

    fn double_quoted(&mut self, closer: Option<char>, text: &mut String) -> Option<()> {
        while let Some(letter) = self.next() {
            match letter {
                _ if Some(letter) == closer => return Some(()),
                '\\' => {
                    self.script.is_plain = false;
                    text.extend(self.next());
                }
                '$' | '`' => self.expansion(letter, text)?,
                _ => text.push(letter),
            }
        }
        self.script.is_plain = false;
        Some(())
    }

    fn expansion(&mut self, letter: char, text: &mut String) -> Option<()> {
        self.script.is_plain = false;
        let closer = match letter {
            '`' => '`',
            _ if self.eat("(") => ')',
            _ => {
                text.push(letter);
                return Some(());
            }
        };
        text.push_str("$(…)");
        self.nested(closer)
    }

    fn nested(&mut self, closer: char) -> Option<()> {
        self.script.is_plain = false;
        self.depth = Some(self.depth + 1).filter(|it| *it <= DEPTH_MAX)?;
        self.list(Some(closer))?;
        self.depth -= 1;
        Some(())
    }

    fn redirection(&mut self, letter: char, command: &mut OpenCommand) {
        let is_number = |word: &mut String| word.bytes().all(|it| it.is_ascii_digit());
        let descriptor = command
            .word
            .take_if(|word| !command.is_quoted && is_number(word));
        self.end_word(command);
        let ends_word =
            |rest: &&str| rest.is_empty() || rest.starts_with([' ', '\n', ';', '|', '&']);
        let after_harmless = HARMLESS_TARGETS
            .iter()
            .filter_map(|target| self.rest.strip_prefix(target))
            .find(ends_word);
        if let ('>', None | Some("1" | "2"), Some(rest)) =
            (letter, descriptor.as_deref(), after_harmless)
        {
            self.rest = rest;
            return;
        }
        self.script.is_plain = false;
        command.role = if letter == '<' && !self.eat("<<") && (self.eat("<-") || self.eat("<")) {
            WordRole::HereDocumentEnd
        } else {
            self.rest = self.rest.strip_prefix(['>', '&', '|']).unwrap_or(self.rest);
            match letter {
                '>' => WordRole::WrittenFile,
                _ => WordRole::ReadFile,
            }
        };
    }

    /// Their text is no command, but may have substitutions.
    fn skip_here_documents(&mut self) -> Option<()> {
        for (end, is_quoted) in take(&mut self.here_documents) {
            while !self.rest.is_empty() {
                let line = self.until('\n');
                if line.trim_start_matches('\t') == end {
                    break;
                }
                if !is_quoted {
                    let after = std::mem::replace(&mut self.rest, line);
                    self.double_quoted(None, &mut String::new())?;
                    self.rest = after;
                }
            }
        }
        Some(())
    }

    fn end_word(&mut self, command: &mut OpenCommand) {
        let is_quoted = take(&mut command.is_quoted);
        let Some(word) = command.word.take() else {
            return;
        };
        match take(&mut command.role) {
            WordRole::Argument => command.words.push(word),
            WordRole::ReadFile => {}
            WordRole::WrittenFile => self.script.written_files.push(word),
            WordRole::HereDocumentEnd => self.here_documents.push((word, is_quoted)),
        }
    }

    fn end_command(&mut self, command: &mut OpenCommand) {
        self.end_word(command);
        let mut words = take(command).words;
        let is_prefix = |word: &&String| KEYWORDS.contains(&word.as_str()) || is_assignment(word);
        let prefixes = words.iter().take_while(is_prefix).count();
        self.script.is_plain &= prefixes == 0;
        words.drain(..prefixes);
        let Some(program) = words.first() else { return };
        if HEADINGS.contains(&program.as_str()) {
            self.script.is_plain = false;
            return;
        }
        // rules see words joined by blanks, where `"mix x/../y"` would look like Mix
        self.script.is_plain &= !program.contains(char::is_whitespace);
        self.script.commands.push(words);
    }

    fn next(&mut self) -> Option<char> {
        let letter = self.rest.chars().next()?;
        self.rest = &self.rest[letter.len_utf8()..];
        Some(letter)
    }

    fn eat(&mut self, text: &str) -> bool {
        let rest = self.rest.strip_prefix(text);
        self.rest = rest.unwrap_or(self.rest);
        rest.is_some()
    }

    /// Takes the text up to `end`, and `end` with it.
    fn until(&mut self, end: char) -> &'t str {
        let (text, rest) = self.rest.split_once(end).unwrap_or((self.rest, ""));
        self.rest = rest;
        text
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A script, its commands, and whether it is plain.
    #[rustfmt::skip]
    const CASES: &[(&str, &str, bool)] = &[
        ("mix test 2>&1 | tail -n 3", "mix,test; tail,-n,3", true),
        ("a 'b; c' \"d | e\"'' && f || g\nh # ; i", "a,b; c,d | e; f; g; h", true),
        ("git diff HEAD~1 > /dev/null;a ''", "git,diff,HEAD~1; a,", true),
        ("a \"2\">/dev/null", "a,2", true),
        ("a >/dev/null.ex", "a", false),
        ("a 2>>log b <in", "a,b", false),
        ("a & b", "a; b", false),
        ("a *.ex ~", "a,*.ex,~", false),
        ("A=1 B=$(b) a \"$(c `d`)\"", "b; d; c,$(…); a,$(…)", false),
        ("g\\it pu\\\nsh", "git,push", false),
        ("for i in 1 2; do (a $i); done", "a,$i", false),
        ("if ! a; then { b; } fi", "a; b", false),
        ("diff <(a) <(b)", "diff; a; b", false),
        ("cat <<'E' >f\n'$(a)\nE\nb", "cat; b", false),
        ("cat <<-E\n'$(a)\n\tE\nb <<<c", "cat; a; b", false),
        ("'mix x/../y'", "mix x/../y", false),
        ("a 'b", "a,b", false),
    ];

    #[test]
    fn commands_are_found_wherever_they_stand() {
        for (text, expected, is_plain) in CASES {
            let script = ShellScript::read(text).unwrap();
            let commands = Vec::from_iter(script.commands.iter().map(|it| it.join(",")));
            let found = (commands.join("; "), script.is_plain);
            assert_eq!(found, (expected.to_string(), *is_plain), "{text}");
        }
        assert_eq!(ShellScript::read(&"$(".repeat(100_000)), None);
    }
}

//! Finds secrets in the expression behind a name.
//!
//! The value right behind a name such as `password` may be any password. Further on, and behind a name such as `key`,
//! it must look generated. An expression ends at the next name at the latest, which keeps the time linear.

use crate::lexemes::{self, Lexeme};
use crate::names::{NameEvidence, SecretName, is_metadata, next_name};
use crate::values::{
    PASSWORD_BYTES_MIN, is_key, is_key_byte, is_password, is_random, is_short_salt, is_uuid,
};
use regex::Regex;

/// How far a value may start from its name, or from the previous secret of a list.
const DISTANCE_BYTES_MAX: usize = 256;
/// A shorter word behind `token = ` is taken for a variable.
const UNQUOTED_BYTES_MIN: usize = 12;
const COMMIT_BYTES: usize = 40;

/// A comma before one of these does not end an expression.
const CONTINUATIONS: [&str; 5] = [" do:", " else:", " default:", " value:", " _"];

/// Shows `keep` each secret. Allocates nothing.
pub(crate) fn find(stems: &Regex, text: &str, keep: &mut dyn FnMut(&str)) {
    let mut next = next_name(stems, text, 0);
    let mut unquoted_end = 0;
    while let Some(name) = next {
        next = next_name(stems, text, name.end);
        // only the last name of `auth.token.secret` counts, or each would read the whole word
        if next.is_some_and(|it| text[name.end..it.start].bytes().all(is_key_byte)) {
            continue;
        }
        let Some(mut expression) = NamedExpression::new(text, name, &mut unquoted_end) else {
            continue;
        };
        let mut limit = name.end + DISTANCE_BYTES_MAX;
        while !expression.is_over && expression.at <= next.map_or(limit, |it| it.start.min(limit)) {
            if let Some(secret) = expression.advance() {
                secret.lines().map(str::trim).for_each(&mut *keep);
                limit = expression.at + DISTANCE_BYTES_MAX;
                if next.is_some_and(|it| it.end <= expression.at) {
                    next = next_name(stems, text, expression.at);
                }
            }
        }
    }
}

/// What stands between the name and the next lexeme.
#[derive(Clone, Copy, PartialEq, Eq)]
enum ValueLink {
    /// Spaces, as in prose.
    Adjacent,
    /// `name: ` or `name = `, which code may follow.
    Assigned,
    /// `NAME=`, `--name ` or `<name>`, which data follows.
    Setting,
    /// A line break behind an assignment.
    NextLine,
    /// A call, a list or another value.
    Distant,
}

struct NamedExpression<'a, 'b> {
    text: &'a str,
    name: SecretName,
    at: usize,
    link: ValueLink,
    /// Brackets opened since the name.
    depth: usize,
    /// The name is an argument, so its value may follow a comma: `get_env("TOKEN", "…")`.
    is_argument: bool,
    /// The line has ended in an operator so far.
    is_unfinished: bool,
    /// The next literal has a label such as `id:`.
    is_metadata: bool,
    is_over: bool,
    /// The end of the last value without quotes, in any expression. The names inside it do not read it again.
    unquoted_end: &'b mut usize,
}

impl<'a, 'b> NamedExpression<'a, 'b> {
    fn new(text: &'a str, name: SecretName, unquoted_end: &'b mut usize) -> Option<Self> {
        let before = &text[..name.start];
        let after = &text[name.end..];
        // `mix.lock` names a package right before its checksums
        let is_package = before.ends_with("{:hex, :");
        let is_path = after.starts_with(['/', '@']) || after.starts_with("::");
        let is_test_result = text[name.start..].starts_with("PASS:");
        if name.evidence == NameEvidence::Contrary || is_test_result || is_path || is_package {
            return None;
        }
        let behind_quote = after
            .trim_start_matches('\\')
            .strip_prefix(['"', '\'', '`']);
        let rest = behind_quote.unwrap_or(after);
        let spelling = &text[name.start..name.end];
        let is_setting = spelling.starts_with('-')
            || !spelling.bytes().any(|byte| byte.is_ascii_lowercase())
            || matches!(spelling, "requirepass" | "masterauth")
            || before.ends_with("--secret ")
            || after.starts_with(['=', '>']);
        // `get(token, "/v1")`: the next argument is not the value of a variable
        let link = if is_setting {
            ValueLink::Setting
        } else if after.starts_with(',') && !before.ends_with([':', '{']) {
            ValueLink::Distant
        } else {
            ValueLink::Adjacent
        };
        Some(Self {
            text,
            name,
            at: text.len() - rest.len(),
            link,
            depth: 0,
            is_argument: rest
                .strip_prefix(['}', ']'])
                .unwrap_or(rest)
                .starts_with(','),
            is_unfinished: false,
            is_metadata: false,
            is_over: false,
            unquoted_end,
        })
    }

    /// Reads one lexeme, and returns it if it is a secret.
    fn advance(&mut self) -> Option<&'a str> {
        let start = self.at;
        let Some((lexeme, length)) = lexemes::first(&self.text[start..]) else {
            self.is_over = true;
            return None;
        };
        self.at += length;
        match lexeme {
            Lexeme::Space => {}
            // the first two quotes of a heredoc
            Lexeme::Quoted("") => {
                self.is_unfinished = self.text[self.at..]
                    .trim_start_matches('\\')
                    .starts_with(['"', '\'']);
            }
            Lexeme::Word("--value" | "--body") => self.link = ValueLink::Setting,
            Lexeme::Word("do") => self.is_unfinished = true,
            Lexeme::LineBreak => {
                self.line_break(start);
                if self.is_over && self.is_strong() {
                    return printed_key(&self.text[self.at..]);
                }
            }
            Lexeme::Word("value" | "default" | "is" | "to") | Lexeme::Quoted("value") => {
                if self.link != ValueLink::Setting
                    && (self.link != ValueLink::Distant || self.depth > 0)
                {
                    self.link = ValueLink::Adjacent;
                }
            }
            Lexeme::Bytes(numbers) => return Some(numbers),
            Lexeme::Quoted(value) => return self.literal(value),
            Lexeme::Word(atom)
                if self.text[..start].ends_with(" :")
                    && atom.len() >= UNQUOTED_BYTES_MIN
                    && is_random(atom) =>
            {
                return self.literal(atom);
            }
            Lexeme::Word(word) => return self.unquoted(start, word),
            Lexeme::Sign('!' | '@' | '#' | '$' | '%' | '&' | '*' | '^')
                if self.link == ValueLink::Setting =>
            {
                return self.unquoted(start, "");
            }
            Lexeme::Sign(sign) if self.is_environment_value(start) && !"\"'=>[{".contains(sign) => {
                return self.unquoted(start, "");
            }
            Lexeme::Sign(sign) => self.sign(sign),
        }
        None
    }

    fn literal(&mut self, value: &'a str) -> Option<&'a str> {
        let is_secret = if self.link == ValueLink::Distant {
            let is_generated = is_key(value)
                || self.is_strong()
                    && value.len() >= UNQUOTED_BYTES_MIN
                    && is_random(value)
                    && is_password(value)
                    && !value.contains(['/', '\\', '"']);
            is_generated && !self.is_metadata && !is_uuid(value)
        } else {
            let is_salt = self.text[..self.name.end].ends_with("salt") && is_short_salt(value);
            let is_code_span = self.text[..self.at].ends_with('`') && is_call_or_field(value);
            is_salt || is_key(value) || self.is_strong() && is_password(value) && !is_code_span
        };
        self.end_operand(value);
        is_secret.then_some(value)
    }

    fn unquoted(&mut self, start: usize, word: &'a str) -> Option<&'a str> {
        let link = self.link;
        self.end_operand(word);
        // the checksums of a package such as `plug_auth` in `mix.lock`
        self.is_over = matches!(word, "hex" | "git") && self.text[..start].ends_with("{:");
        // `--secret NAME=value`
        let is_other_setting = self.text[self.at..].starts_with('=')
            && !self.text[..start].trim_end().ends_with(['=', ':']);
        if link == ValueLink::Distant || is_other_setting || start == self.name.end {
            return None;
        }
        let mut value = word;
        if start >= *self.unquoted_end {
            value = lexemes::unquoted(&self.text[start..]);
            *self.unquoted_end = start + value.len();
        }
        // `${NAME:-default}`
        let is_default = self.text[..start].ends_with(':') && value.starts_with('-');
        let end = start + value.len();
        let value =
            value[usize::from(is_default)..].trim_end_matches([',', ';', '.', ':', ')', ']', '}']);
        if value.len() < PASSWORD_BYTES_MIN
            || !(is_key(value) || self.is_strong() && is_password(value))
        {
            return None;
        }
        let is_data = match link {
            ValueLink::Setting => true,
            ValueLink::Assigned => {
                value.len() >= UNQUOTED_BYTES_MIN && !value.contains(['(', '[']) || is_random(value)
            }
            ValueLink::Adjacent | ValueLink::NextLine | ValueLink::Distant => {
                value.len() >= UNQUOTED_BYTES_MIN && is_random(value)
            }
        };
        let is_code = !self.is_environment_value(start) && is_call_or_field(value);
        if is_code || !(is_data || is_key(value)) {
            return None;
        }
        self.at = self.at.max(end);
        Some(value)
    }

    fn end_operand(&mut self, operand: &str) {
        let after = &self.text[self.at..];
        let is_label =
            after.starts_with([':', '=']) || after.starts_with(" =") || operand.ends_with('=');
        self.is_metadata = is_label && is_metadata(operand);
        self.link = ValueLink::Distant;
        self.is_argument &= !is_label;
        self.is_unfinished = false;
    }

    fn sign(&mut self, sign: char) {
        let rest = &self.text[self.at..];
        self.is_unfinished = matches!(sign, '=' | ':' | '>' | '|' | '-' | ',')
            || self.is_unfinished && matches!(sign, '"' | '\'');
        match sign {
            '(' | '[' | '{' => {
                self.depth += 1;
                self.link = ValueLink::Distant;
            }
            ')' | ']' | '}' => {
                self.depth = self.depth.saturating_sub(1);
                self.is_argument &= sign != ')';
                if rest.starts_with(',') {
                    self.link = ValueLink::Distant;
                }
            }
            ',' if self.depth == 0 => {
                self.is_over =
                    !self.is_argument && !CONTINUATIONS.iter().any(|it| rest.starts_with(it));
            }
            ';' => self.is_over = true,
            '|' if rest.starts_with('|') && self.depth == 0 => self.link = ValueLink::Assigned,
            // a pipe, or the next cell of a table
            '|' if rest.starts_with([' ', '>']) && !self.text[..self.at].ends_with("||") => {
                self.link = ValueLink::Distant;
            }
            '=' if rest.starts_with(['=', '~']) => {
                self.is_over = self.link == ValueLink::Distant;
                self.link = ValueLink::Distant;
            }
            '=' | ':' if self.link == ValueLink::Adjacent => self.link = ValueLink::Assigned,
            '=' | ':' | '>' | '|' | '-' | '"' | '\'' | '*' => {}
            '?' if rest.starts_with('=') => {}
            '<' if rest.starts_with('<') || self.text[..self.at].ends_with("<<") => {}
            _ => self.link = ValueLink::Distant,
        }
    }

    fn line_break(&mut self, start: usize) {
        let line = self.text[self.at..]
            .trim_start_matches("\\t")
            .trim_start_matches([' ', '\t']);
        let is_empty_setting = self.text[self.name.end..start].trim_end_matches('\r') == "=";
        if line.starts_with("value") && self.link != ValueLink::Distant {
            // `name:` and `value:` of a container's environment
            return;
        }
        self.is_over =
            is_empty_setting || !(self.is_unfinished || self.depth > 0 || line.starts_with("|>"));
        if self.link != ValueLink::Distant {
            self.link = ValueLink::NextLine;
        }
    }

    /// True right behind `NAME=`, where no code stands.
    fn is_environment_value(&self, start: usize) -> bool {
        &self.text[self.name.end..start] == "="
            && self.text[..self.name.end].ends_with(char::is_uppercase)
    }

    fn is_strong(&self) -> bool {
        self.name.evidence == NameEvidence::Strong
    }
}

/// A line with nothing but a key, as a shell prints it after `echo $API_KEY`.
fn printed_key(line: &str) -> Option<&str> {
    let line = line
        .trim_start_matches("\\t")
        .trim_start_matches(['\t', '\\', '"']);
    let word = lexemes::word(line);
    let rest = line[word.len()..].trim_start_matches(['\\', '"']);
    let is_alone = rest.is_empty() || rest.starts_with(['\n', '\r', 'n', 'r']);
    (is_alone && word.len() != COMMIT_BYTES && is_key(word)).then_some(word)
}

/// True for code such as `Base.encode64(bytes)`, `user1.token` or `newOAuth2Token`.
fn is_call_or_field(value: &str) -> bool {
    let length = lexemes::span(value, |byte| byte.is_ascii_alphanumeric() || byte == b'_');
    let (name, rest) = value.split_at(length);
    let is_access = rest
        .strip_prefix('.')
        .is_some_and(|field| field.starts_with(char::is_alphabetic));
    let is_call = rest
        .trim_start_matches(['!', '?'])
        .starts_with(['(', '[', '<'])
        || rest.starts_with("::");
    (is_access || is_call) && !is_random(name) && !is_random(value)
        || ["Token", "Secret", "Password", "Key"]
            .iter()
            .any(|word| rest.is_empty() && name.ends_with(word))
}

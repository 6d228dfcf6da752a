//! Random requests at places where an operation has something to do, so that a refusal says something about Aiex.

use crate::Sources;
use crate::forced_refactoring::function_around;
use crate::program::ENTRY;
use crate::random_requests::Draw;
use aiex_analysis::refactor::{Refactoring, Request};
use aiex_analysis::{ChunkKind, CodeGraph, FunctionKind};
use rand::rngs::StdRng;
use rand::seq::{IndexedRandom as _, IteratorRandom as _};
use rand::{Rng as _, SeedableRng as _};

/// Draws until one is of use; a program may have no place for an operation.
const TRIES: usize = 20;
/// Words that begin no name.
const KEYWORDS: [&str; 20] = [
    "def", "defp", "do", "end", "fn", "if", "else", "case", "when", "and", "or", "not", "in",
    "nil", "true", "false", "with", "for", "after", "rescue",
];

/// The same seed aims at the same things.
pub(crate) struct Aim {
    draw: Draw,
    random: StdRng,
}

/// A word of a file and what stands around it.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Word<'s> {
    path: &'s str,
    /// 1-based, as is the column, which counts characters.
    pub(crate) line: usize,
    pub(crate) column: usize,
    pub(crate) before: &'s str,
    pub(crate) text: &'s str,
    pub(crate) after: &'s str,
    in_function: bool,
}

impl Aim {
    pub(crate) fn new(seed: u64, program: u64) -> Self {
        let mixed = seed ^ program.rotate_left(32);
        Self {
            draw: Draw::new(mixed, 0),
            random: StdRng::seed_from_u64(mixed),
        }
    }

    /// The next request; its names are new to the program.
    pub(crate) fn request(&mut self, graph: &CodeGraph, sources: &Sources) -> Option<Request> {
        let operation = self.draw.operation()?;
        (0..TRIES).find_map(|_| {
            let mut request = self.draw.request(operation, graph, sources)?;
            if takes_a_place(operation) {
                request.target = self.place(operation, graph, sources)?;
            } else if request.target.starts_with("Entry") || request.target == ENTRY {
                return None;
            }
            // `Module.{}`: it has no function to split off
            if request.target.ends_with("{}") {
                return None;
            }
            request.mentions = operation == Refactoring::RenameModule && self.random.random();
            if self.random.random_ratio(1, 4) {
                let known = self.known_name(operation, graph, sources);
                request.name = known.unwrap_or(request.name);
            }
            let idle = operation == Refactoring::MoveFunction
                && request.target.starts_with(&format!("{}.", request.name));
            (!idle && !request.name.starts_with("Entry")).then_some(request)
        })
    }

    /// A name that means something already, here or elsewhere.
    fn known_name(
        &mut self,
        operation: Refactoring,
        graph: &CodeGraph,
        sources: &Sources,
    ) -> Option<String> {
        let mut drawn = |operation| Some(self.draw.request(operation, graph, sources)?.target);
        match operation {
            Refactoring::RenameFunction | Refactoring::ExtractFunction => {
                let function = drawn(Refactoring::RenameFunction)?;
                let (name, _arity) = function.rsplit_once('/')?;
                let name = name.rsplit('.').next()?;
                // Nobody may give those of the compiler, and no operator.
                let is_plain = name.starts_with(char::is_alphabetic);
                is_plain.then(|| name.to_owned())
            }
            Refactoring::RenameModule => {
                let [place, name] = [drawn(operation)?, drawn(operation)?];
                let (place, name) = (place.split('.').next()?, name.rsplit('.').next()?);
                Some(format!("{place}.{name}"))
            }
            Refactoring::RenameVariable | Refactoring::ExtractVariable => {
                let place = self.place(Refactoring::RenameVariable, graph, sources)?;
                word_at(sources, &place)
            }
            _ => None,
        }
    }

    fn private_function(&mut self, graph: &CodeGraph) -> Option<String> {
        let chunks = graph.files().flat_map(|file| &file.chunks);
        let private = chunks.filter(|it| {
            let function = FunctionKind::Defp;
            it.kind == ChunkKind::Function { function }
        });
        let drawn = private.choose(&mut self.random)?;
        Some(format!("{}.{}/{}", drawn.module, drawn.name, drawn.arity.1))
    }

    fn place(
        &mut self,
        operation: Refactoring,
        graph: &CodeGraph,
        sources: &Sources,
    ) -> Option<String> {
        let files = sources.iter().filter(|(path, _)| *path != ENTRY);
        if operation == Refactoring::InlineFunction && self.random.random() {
            return self.private_function(graph);
        }
        let (path, text) = files.choose(&mut self.random)?;
        let fitting: Vec<Word<'_>> = words(path, text)
            .into_iter()
            .filter(|word| fits(operation, word))
            .collect();
        let word = fitting.choose(&mut self.random)?;
        let start = format!("{path}:{}:{}", word.line, word.column);
        let ranges = matches!(
            operation,
            Refactoring::ExtractVariable | Refactoring::ExtractFunction
        );
        let length = call_length(word).filter(|_| ranges && self.random.random());
        Some(match length {
            Some(length) => format!("{start}-{}:{}", word.line, word.column + length),
            None if operation == Refactoring::ExtractFunction && self.random.random_ratio(1, 3) => {
                let last = word.line + self.random.random_range(0..3);
                format!("{path}:{}-{last}", word.line)
            }
            None => start,
        })
    }
}

/// Whether what it works on is a place in a file.
const fn takes_a_place(operation: Refactoring) -> bool {
    !matches!(
        operation,
        Refactoring::RenameFunction
            | Refactoring::RenameModule
            | Refactoring::MoveFunction
            | Refactoring::SplitModule
            | Refactoring::UnderscoreUnused
            | Refactoring::OrganizeAliases
            | Refactoring::AddImpl
            | Refactoring::AddSpec
    )
}

/// Whether the operation may have something to do at the word.
fn fits(operation: Refactoring, word: &Word<'_>) -> bool {
    let Word {
        before,
        text,
        after,
        ..
    } = word;
    if before.contains('#') && !before.contains("#{") {
        return false;
    }
    let is_upper = text.starts_with(char::is_uppercase);
    match operation {
        Refactoring::InlineAlias => return before.trim() == "alias" && is_upper,
        Refactoring::ExtractAlias => {
            let next = after.strip_prefix('.').and_then(|it| it.chars().next());
            return is_upper && next.is_some_and(char::is_uppercase) && !before.contains("def");
        }
        _ => {}
    }
    let in_head = before.trim_start().starts_with("def") && !before.contains("do: ");
    if !word.in_function || in_head && operation != Refactoring::RenameVariable {
        return false;
    }
    let is_name = !is_upper && !KEYWORDS.contains(text) && !text.starts_with(char::is_numeric);
    let is_variable = is_name
        && !in_text(before)
        && !after.starts_with(['(', ':', '/', '?', '!'])
        && !before.ends_with([':', '@', '.', '&', '"', '~'])
        && !before.trim_end().ends_with("def")
        && !before.trim_end().ends_with("defp");
    let is_call = is_name && after.starts_with('(') && !in_head;
    match operation {
        Refactoring::IfToCase => *text == "if",
        Refactoring::CaseToIf => *text == "case",
        Refactoring::ToPipe => is_call && !after.starts_with("()"),
        Refactoring::FromPipe => before.ends_with("|> "),
        Refactoring::InlineVariable => is_variable && after.starts_with(" = "),
        Refactoring::RenameVariable => is_variable,
        Refactoring::InlineFunction => is_call && !before.ends_with('.'),
        Refactoring::ExtractVariable => is_call,
        _ => is_call || is_variable,
    }
}

/// Whether what follows on a line belongs to a text or a sigil, outside of `#{…}`.
fn in_text(before: &str) -> bool {
    let code = before.rsplit_once("#{").map_or(before, |(_, code)| code);
    before.contains('~') || code.matches('"').count() % 2 == 1
}

/// Characters of a call that ends on its line.
pub(crate) fn call_length(word: &Word<'_>) -> Option<usize> {
    let mut depth = 0usize;
    for (place, letter) in word.after.chars().enumerate() {
        match letter {
            '(' | '[' | '{' => depth += 1,
            ')' | ']' | '}' if depth > 1 => depth -= 1,
            ')' if depth == 1 => return Some(word.text.chars().count() + place + 1),
            _ if depth == 0 => return None,
            _ => {}
        }
    }
    None
}

pub(crate) fn words<'s>(path: &'s str, text: &'s str) -> Vec<Word<'s>> {
    let mut words = Vec::new();
    let in_word = |it: char| it.is_alphanumeric() || it == '_';
    for (number, line) in text.lines().enumerate() {
        let in_function = function_around(text, number).is_some();
        let mut at = 0;
        while let Some(start) = line[at..].find(in_word).map(|found| at + found) {
            let length = line[start..].find(|it| !in_word(it));
            let end = length.map_or(line.len(), |length| start + length);
            words.push(Word {
                path,
                line: number + 1,
                column: line[..start].chars().count() + 1,
                before: &line[..start],
                text: &line[start..end],
                after: &line[end..],
                in_function,
            });
            at = end;
        }
    }
    words
}

/// The word at a place `path:line:column`.
pub(crate) fn word_at(sources: &Sources, place: &str) -> Option<String> {
    let mut parts = place.split([':', '-']);
    let (path, line, column) = (parts.next()?, parts.next()?, parts.next()?);
    let (line, column): (usize, usize) = (line.parse().ok()?, column.parse().ok()?);
    let found = words(path, sources.get(path)?)
        .into_iter()
        .find(|word| word.path == path && word.line == line && word.column == column)?;
    Some(found.text.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn operations_aim_at_what_they_can_change() {
        let text = "def f(x) do\n  n = g(x, 1)\n  n |> h()\nend # if\n";
        for (operation, expected) in [
            (Refactoring::InlineVariable, "2:3"),
            (Refactoring::ToPipe, "2:7"),
            (Refactoring::FromPipe, "3:8"),
            (Refactoring::IfToCase, ""),
        ] {
            let found: Vec<String> = words("a.ex", text)
                .iter()
                .filter(|word| fits(operation, word))
                .map(|word| format!("{}:{}", word.line, word.column))
                .collect();
            assert_eq!(found.join(" "), expected, "{operation:?}");
        }
        let all = words("a.ex", text);
        let call = all.iter().find(|word| word.text == "g").unwrap();
        assert_eq!(call_length(call), Some("g(x, 1)".len()));
        let sources = Sources::from([("a.ex".into(), text.into())]);
        assert_eq!(word_at(&sources, "a.ex:2:3").as_deref(), Some("n"));
    }
}

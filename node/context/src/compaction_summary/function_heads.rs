//! How the public functions of a file are called, kept up to date by what was read of it and by diffs.
//!
//! Lines are all there is to go by: a diff shows a few of them. A head that ends on another line is left out.

use serde::{Deserialize, Serialize};
use std::collections::HashSet;

const KEYWORDS: [&str; 4] = ["def ", "defmacro ", "defguard ", "defdelegate "];
/// Modules stand among their functions: several in a file may have functions of one name.
const MODULES: [&str; 3] = ["defmodule ", "defimpl ", "defprotocol "];
/// Begins and ends documentation, whose examples define functions, too.
const HEREDOC: &str = "\"\"\"";

/// Modules, and `name(arguments)` of every clause, in their order.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Heads {
    /// Each with its indentation: a function in quoted code is not a clause of the one below it.
    clauses: Vec<(usize, String)>,
    /// Where the next added line of a diff belongs.
    next: usize,
}

impl Heads {
    /// Takes the text of the whole file, or of a part of it.
    pub(super) fn read(&mut self, text: &str, is_whole: bool) {
        let mut in_heredoc = false;
        let code = text.lines().filter(|line| {
            let is_code = !in_heredoc;
            in_heredoc ^= line.matches(HEREDOC).count() % 2 == 1;
            is_code
        });
        let read = code.filter_map(indented_head);
        if is_whole {
            self.clauses = read.collect();
            return;
        }
        let known: HashSet<_> = self.clauses.iter().cloned().collect();
        self.clauses
            .extend(read.filter(|head| !known.contains(head)));
    }

    /// Takes one line of a diff.
    pub(super) fn change(&mut self, line: &str) {
        let (mark, line) = line.split_at_checked(1).unwrap_or_default();
        let Some(head) = indented_head(line) else {
            return;
        };
        let place = self.clauses.iter().position(|clause| *clause == head);
        match (mark, place) {
            ("-", Some(at)) => {
                self.clauses.remove(at);
                self.next = at;
            }
            (" ", Some(at)) => self.next = at + 1,
            ("+", _) => {
                let at = self.next.min(self.clauses.len());
                self.clauses.insert(at, head);
                self.next = at + 1;
            }
            _ => {}
        }
    }

    pub(super) fn bytes(&self) -> usize {
        self.clauses.iter().map(|(_, head)| head.len()).sum()
    }

    /// The modules, and the first clause of every function.
    pub(super) fn listed(&self) -> Vec<&str> {
        let mut heads: Vec<_> = self.clauses.iter().collect();
        heads.dedup_by_key(|(indentation, head)| (*indentation, function(head)));
        heads.into_iter().map(|(_, head)| head.as_str()).collect()
    }
}

fn indented_head(line: &str) -> Option<(usize, String)> {
    Some((line.len() - line.trim_start().len(), head(line)?.to_owned()))
}

/// `name(arguments)` of a line that begins a public function, or the name of a module.
fn head(line: &str) -> Option<&str> {
    let line = line.trim_start();
    if let Some(module) = MODULES.iter().find_map(|word| line.strip_prefix(word)) {
        return module.split(" do").next();
    }
    let head = KEYWORDS.iter().find_map(|word| line.strip_prefix(word))?;
    let name = head.find(|letter: char| !letter.is_alphanumeric() && !"_?!".contains(letter));
    let name = name.unwrap_or(head.len());
    if !head[name..].starts_with('(') {
        return (name > 0).then(|| &head[..name]);
    }
    let mut depth = 0_u32;
    let end = head.char_indices().find(|(_, letter)| {
        depth += u32::from(*letter == '(');
        depth = depth.saturating_sub(u32::from(*letter == ')'));
        *letter == ')' && depth == 0
    });
    end.map(|(at, _)| &head[..=at])
}

/// Name and number of arguments.
fn function(head: &str) -> (&str, usize) {
    let Some((name, arguments)) = head.split_once('(') else {
        return (head, 0);
    };
    let mut depth = 0_i32;
    let commas = arguments.chars().filter(|letter| {
        depth += i32::from("([{".contains(*letter)) - i32::from(")]}".contains(*letter));
        *letter == ',' && depth == 0
    });
    let has_any = usize::from(arguments.trim() != ")");
    (name, commas.count() + has_any)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quoted_code_does_not_hide_a_function_of_the_same_name() {
        let mut heads = Heads::default();
        heads.read(
            "      def show(quoted) do\n  def show(nil) do\n  def show(other) do\n",
            true,
        );
        assert_eq!(heads.listed(), ["show(quoted)", "show(nil)"]);
    }
}

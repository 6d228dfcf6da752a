//! Mutants of a module: small changes of its syntax that good tests notice. Nothing is compiled or run here.
//!
//! Only the clauses of functions are changed: what runs while a module is compiled (attributes, macros) is no matter of
//! its tests.

mod operators;

use aiex_reading::definitions;
use aiex_reading::module_facts::FileAnalysis;
use aiex_syntax::chunk::{Chunk, ChunkKind, FunctionKind};
use aiex_syntax::{line, parse};
use operators::Mutation;
use serde::{Deserialize, Serialize};
use std::collections::HashMap;

/// Most lines of one side of a mutant's difference; more are counted.
const DIFF_LINES_MAX: usize = 6;

/// What a mutant changes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Operator {
    /// Takes a clause of a function, a `case`, a `cond` or an anonymous function away.
    Clause,
    /// Turns a guard into its opposite.
    Guard,
    /// Turns the condition of an `if` or `unless`, which swaps its branches.
    Branch,
    /// `<` and `<=`, `==` and `!=`, `in` and `not in`.
    Comparison,
    /// `+` and `-`, `*`, `/`, `++`.
    Arithmetic,
    /// `and` and `or`; takes `not` away.
    Boolean,
    /// Takes a step out of a pipe.
    Pipe,
    /// Calls the opposite: `Enum.filter` and `Enum.reject`.
    Call,
    /// Takes a statement away whose value nobody uses.
    Statement,
    /// Another number, truth value or text.
    Constant,
    /// Takes a field out of the list that a changeset casts or requires.
    Field,
}

/// One change of one file.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Mutant {
    pub operator: Operator,
    pub module: String,
    /// `name/arity`.
    pub function: String,
    pub path: String,
    /// 1-based.
    pub line: u32,
    /// Bytes that are replaced.
    pub start: u32,
    pub end: u32,
    pub replacement: String,
}

impl Mutant {
    /// Shows the lines that change, before with `-` and after with `+`; the text must be the one it was made of.
    pub fn diff(&self, text: &str) -> String {
        let (start, end) = (self.start as usize, self.end as usize);
        let (Some(before), Some(after)) = (text.get(..start), text.get(end..)) else {
            return String::new();
        };
        let from = before.rfind('\n').map_or(0, |at| at + 1);
        let to = after.find('\n').map_or(text.len(), |at| end + at);
        let changed = format!(
            "{}{}{}",
            &text[from..start],
            self.replacement,
            &text[end..to]
        );
        [marked('-', &text[from..to]), marked('+', &changed)].concat()
    }
}

fn marked(sign: char, text: &str) -> String {
    let lines: Vec<&str> = text
        .lines()
        .filter(|line| !line.trim().is_empty())
        .collect();
    let margin = |line: &&str| line.len() - line.trim_start().len();
    let margin = lines.iter().map(margin).min().unwrap_or(0);
    let mut out: String = lines
        .iter()
        .take(DIFF_LINES_MAX)
        .map(|line| format!("{sign} {}\n", line[margin..].trim_end()))
        .collect();
    if lines.len() > DIFF_LINES_MAX {
        out.push_str(&format!(
            "{sign} … {} more lines\n",
            lines.len() - DIFF_LINES_MAX
        ));
    }
    out
}

/// Makes every mutant of a module's functions, in source order; the text must be the one analysed.
///
/// A file that does not parse has none.
pub fn mutants(file: &FileAnalysis, text: &str, module: &str) -> Vec<Mutant> {
    if file.has_error {
        return Vec::new();
    }
    let tree = parse(text);
    let mut found = Vec::new();
    for clause in definitions(file, &tree) {
        if clause.chunk.module != module || !is_run(clause.chunk) {
            continue;
        }
        let mut add = |change: Mutation<'_>| {
            found.push(Mutant {
                operator: change.operator,
                module: module.to_owned(),
                function: function_name(clause.chunk),
                path: file.path.clone(),
                line: line(change.node),
                start: change.start as u32,
                end: change.end as u32,
                replacement: change.replacement,
            });
        };
        if clause.chunk.clauses > 1 {
            add(Mutation::removal(Operator::Clause, clause.node));
        }
        operators::within(clause.node, text, &mut add);
    }
    found
}

/// Functions have a life at run time; macros, guards and delegates have none of their own.
fn is_run(chunk: &Chunk) -> bool {
    matches!(
        chunk.kind,
        ChunkKind::Function {
            function: FunctionKind::Def | FunctionKind::Defp
        }
    )
}

/// `name/arity`, with the largest arity.
fn function_name(chunk: &Chunk) -> String {
    format!("{}/{}", chunk.name, chunk.arity.1)
}

/// Orders mutants so that the first ones speak for all: every function has its turn, with another operator each time.
pub fn spread(mut mutants: Vec<Mutant>) -> Vec<Mutant> {
    let mut seen: HashMap<(String, String, Option<Operator>), usize> = HashMap::new();
    let mut turn = |mutant: &Mutant, operator: Option<Operator>| {
        let key = (mutant.module.clone(), mutant.function.clone(), operator);
        let count = seen.entry(key).or_default();
        *count += 1;
        *count
    };
    mutants.sort_by_cached_key(|mutant| turn(mutant, Some(mutant.operator)));
    mutants.sort_by_cached_key(|mutant| turn(mutant, None));
    mutants
}

#[cfg(test)]
mod tests;

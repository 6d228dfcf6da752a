//! What looks risky or needlessly hard, with the reason and the way out.
//!
//! A rule reports only what it can be sure of from the text: a missed case costs less than a false alarm.
//! One file per rule; [`RULES`] lists them all.

mod alive_in_test;
mod async_with_shared_state;
mod combinable_enum_calls;
mod deep_nesting;
mod dynamic_atom;
mod dynamic_eval;
mod function_size;
mod infinite_call_timeout;
mod interpolated_command;
mod interpolated_sql;
mod interpolation;
mod invalid_access;
mod length_for_emptiness;
mod lost_rebinding;
mod missing_doc;
mod missing_spec;
mod predicate_name;
mod project_facts;
mod rescue_everything;
mod self_call;
mod similar_function;
mod sleep_in_test;
mod start_link_in_test;
mod stateless_server;
mod unhandled_message;
mod unsafe_binary_to_term;
mod unsupervised_spawn;
mod unused_private;
mod unused_public;
mod value_inference;
mod weak_assertions;
mod word_search;

use aiex_graph::CodeGraph;
use aiex_reading::module_facts::{FileAnalysis, ModuleInfo};
use aiex_reading::{Located, definitions};
use aiex_syntax::chunk::{Chunk, ChunkKind};
use aiex_syntax::scope::Scopes;
use aiex_syntax::source_provider::SourceText;
use aiex_syntax::{SyntaxTree, call_name, line, parse};
use project_facts::Surroundings;
use serde::{Deserialize, Serialize};
use std::cell::OnceCell;
use tree_sitter::Node;

/// At most this many findings for one file.
const MAX_FINDINGS_PER_FILE: usize = 200;

/// Ancestors looked at from one place; each costs a descent from the root.
const MAX_ANCESTORS: usize = 100;

/// How much a finding matters.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Severity {
    /// Style or completeness.
    Hint,
    /// May go wrong or hides what goes wrong.
    Warning,
    /// Goes wrong whenever it runs.
    Error,
}

/// One place and what is wrong there.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Finding {
    /// Name of the rule, stable.
    pub rule: String,
    pub severity: Severity,
    pub path: String,
    pub line: u32,
    pub module: String,
    /// `name/arity`, a test's name, or empty at module level.
    pub function: String,
    /// What is there.
    pub message: String,
    /// Why it matters.
    pub reason: String,
    /// What to do instead.
    pub fix: String,
}

/// A rule: what it looks for and how it looks.
pub struct Rule {
    pub name: &'static str,
    pub severity: Severity,
    /// One sentence for lists of rules.
    pub summary: &'static str,
    reason: &'static str,
    fix: &'static str,
    /// The text of a file holds one of these, or there is nothing to find; none: always look.
    words: &'static [&'static str],
    check: fn(&LintContext<'_>, &mut Vec<Hit>),
}

impl std::fmt::Debug for Rule {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        formatter
            .debug_struct("Rule")
            .field("name", &self.name)
            .field("severity", &self.severity)
            .finish_non_exhaustive()
    }
}

/// All rules, in the order of their names.
pub const RULES: &[Rule] = &[
    alive_in_test::RULE,
    async_with_shared_state::RULE,
    combinable_enum_calls::RULE,
    function_size::COMPLEX_FUNCTION,
    deep_nesting::RULE,
    dynamic_atom::RULE,
    infinite_call_timeout::RULE,
    dynamic_eval::RULE,
    interpolated_command::RULE,
    interpolated_sql::RULE,
    function_size::RULE,
    length_for_emptiness::RULE,
    invalid_access::LIST,
    lost_rebinding::RULE,
    missing_doc::RULE,
    missing_spec::RULE,
    predicate_name::RULE,
    rescue_everything::RULE,
    self_call::RULE,
    similar_function::RULE,
    sleep_in_test::RULE,
    start_link_in_test::RULE,
    stateless_server::RULE,
    invalid_access::STRUCT,
    weak_assertions::TYPES_ONLY,
    weak_assertions::MISSING,
    unhandled_message::RULE,
    unsafe_binary_to_term::RULE,
    unsupervised_spawn::RULE,
    unused_private::RULE,
    unused_public::RULE,
];

/// Rules that look at tests alone.
const ABOUT_TESTS: [&Rule; 6] = [
    &alive_in_test::RULE,
    &async_with_shared_state::RULE,
    &sleep_in_test::RULE,
    &start_link_in_test::RULE,
    &weak_assertions::MISSING,
    &weak_assertions::TYPES_ONLY,
];

impl Finding {
    /// Whether it is about a test, not about the code under test.
    pub fn is_about_tests(&self) -> bool {
        ABOUT_TESTS.iter().any(|rule| rule.name == self.rule)
    }
}

/// What a rule found, before the file's facts are added.
struct Hit {
    line: u32,
    message: String,
    /// Instead of the rule's general advice.
    fix: Option<String>,
}

impl Hit {
    fn new(line: u32, message: impl Into<String>) -> Self {
        Self {
            line,
            message: message.into(),
            fix: None,
        }
    }

    fn with_fix(mut self, fix: impl Into<String>) -> Self {
        self.fix = Some(fix.into());
        self
    }
}

/// What a rule looks at: one file and the project around it.
struct LintContext<'a> {
    graph: &'a CodeGraph,
    file: &'a FileAnalysis,
    tree: &'a SyntaxTree,
    clauses: Vec<Located<'a>>,
    /// Known only when the whole project is looked at.
    surroundings: Option<&'a Surroundings>,
    scopes: OnceCell<Scopes>,
}

impl<'a> LintContext<'a> {
    fn text(&self) -> &'a str {
        self.tree.text()
    }

    fn root(&self) -> Node<'a> {
        self.tree.root()
    }

    /// Which variable each name means; found out when a rule asks for it.
    fn scopes(&self) -> &Scopes {
        self.scopes
            .get_or_init(|| Scopes::of(self.root(), self.text()))
    }

    fn is_test(&self) -> bool {
        self.file.path.ends_with("_test.exs")
            || self.file.path.starts_with("test/")
            || self.file.path.contains("/test/")
    }

    /// Scripts, configuration, Mix tasks and tests run once, by their author.
    fn is_tooling(&self) -> bool {
        self.is_test() || self.file.path.ends_with(".exs") || self.file.path.contains("mix/tasks/")
    }

    fn module(&self, name: &str) -> Option<&'a ModuleInfo> {
        self.file.modules.iter().find(|module| module.name == name)
    }

    /// The line of a function's first clause, below its attributes.
    fn line_of(&self, chunk: &Chunk) -> u32 {
        let mut clauses = self.clauses.iter();
        clauses
            .find(|clause| clause.chunk.id == chunk.id)
            .map_or(1, |clause| line(clause.node))
    }

    fn uses(&self, module: &str, wanted: &str) -> bool {
        self.module(module).is_some_and(|info| {
            info.uses.iter().any(|used| used.module == wanted)
                || info.behaviours.iter().any(|own| own == wanted)
        })
    }
}

/// Checks one file against every rule that needs no other text; the text must be the one analysed. Templates, and files that
/// do not parse, yield nothing.
pub fn of_file(graph: &CodeGraph, file: &FileAnalysis, text: &str) -> Vec<Finding> {
    of_file_within(graph, file, text, None)
}

/// Checks a whole project, file by file in the order of the paths.
pub fn of_project(graph: &CodeGraph, sources: &dyn SourceText) -> Vec<Finding> {
    let surroundings = Surroundings::of(graph, sources);
    let mut findings = Vec::new();
    for file in graph.files() {
        if let Some(text) = sources.text(&file.path) {
            findings.extend(of_file_within(graph, file, &text, Some(&surroundings)));
        }
    }
    findings
}

fn of_file_within(
    graph: &CodeGraph,
    file: &FileAnalysis,
    text: &str,
    surroundings: Option<&Surroundings>,
) -> Vec<Finding> {
    if file.has_error || file.is_template() {
        return Vec::new();
    }
    let tree = parse(text);
    let subject = LintContext {
        graph,
        file,
        tree: &tree,
        clauses: definitions(file, &tree),
        surroundings,
        scopes: OnceCell::new(),
    };
    let has_word =
        |rule: &&Rule| rule.words.is_empty() || rule.words.iter().any(|word| text.contains(word));
    let mut findings = Vec::new();
    for rule in RULES.iter().filter(has_word) {
        let mut hits = Vec::new();
        (rule.check)(&subject, &mut hits);
        findings.extend(hits.into_iter().map(|hit| finding(rule, file, hit)));
    }
    keep_most_severe(&mut findings);
    findings.sort_by(|left, right| (left.line, &left.rule).cmp(&(right.line, &right.rule)));
    findings
}

/// Applies the limit of a file. The most severe finding says so, because shortened lists begin with it.
fn keep_most_severe(findings: &mut Vec<Finding>) {
    let all = findings.len();
    if all <= MAX_FINDINGS_PER_FILE {
        return;
    }
    findings.sort_by_key(|finding| (std::cmp::Reverse(finding.severity), finding.line));
    findings.truncate(MAX_FINDINGS_PER_FILE);
    if let Some(first) = findings.first_mut() {
        first.message = format!(
            "{} (this file has {all} findings; only the {MAX_FINDINGS_PER_FILE} most severe are reported)",
            first.message
        );
    }
}

fn finding(rule: &Rule, file: &FileAnalysis, hit: Hit) -> Finding {
    let chunk = innermost(file, hit.line);
    let function = chunk.map(function_name).unwrap_or_default();
    Finding {
        rule: rule.name.to_owned(),
        severity: rule.severity,
        path: file.path.clone(),
        line: hit.line,
        module: chunk.map(|chunk| chunk.module.clone()).unwrap_or_default(),
        function,
        message: hit.message,
        reason: rule.reason.to_owned(),
        fix: hit.fix.unwrap_or_else(|| rule.fix.to_owned()),
    }
}

fn innermost(file: &FileAnalysis, line: u32) -> Option<&Chunk> {
    let covering = file.chunks.iter().filter_map(|chunk| {
        let span = chunk
            .spans
            .iter()
            .find(|span| (span.start_line..=span.end_line).contains(&line))?;
        Some((span.end_byte - span.start_byte, chunk))
    });
    covering
        .min_by_key(|(size, _)| *size)
        .map(|(_, chunk)| chunk)
}

fn function_name(chunk: &Chunk) -> String {
    match chunk.kind {
        ChunkKind::Function { .. } => format!("{}/{}", chunk.name, chunk.arity.1),
        ChunkKind::Test { .. } => chunk.name.clone(),
        _ => String::new(),
    }
}

/// Returns true when a node stands inside an anonymous function or a `quote` below `root`.
fn is_deferred(node: Node<'_>, root: Node<'_>, text: &str) -> bool {
    ancestors(node, root).any(|outer| {
        outer.kind() == "anonymous_function" || call_name(outer, text) == Some("quote")
    })
}

/// Returns true when a node stands inside a `quote` below `root`.
fn is_quoted(node: Node<'_>, root: Node<'_>, text: &str) -> bool {
    ancestors(node, root).any(|outer| call_name(outer, text) == Some("quote"))
}

/// The nodes around a node, innermost first, up to but without `root`.
fn ancestors<'t>(node: Node<'t>, root: Node<'t>) -> impl Iterator<Item = Node<'t>> {
    std::iter::successors(node.parent(), |outer| outer.parent())
        .take_while(move |outer| *outer != root)
        .take(MAX_ANCESTORS)
}

#[cfg(test)]
mod tests;

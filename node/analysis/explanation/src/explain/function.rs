//! A function clause by clause, or a test.

use super::callers_and_effects::{callees, callers, effects, how_it_stands, plural};
use super::incoming_references::requests_of;
use super::module::risks;
use super::module_role::one;
use super::reaching_tests::function_tests;
use super::{
    Explanation, Fact, Reader, Section, at, fact, first_line_of, first_paragraph, shortened,
};
use aiex_findings as findings;
use aiex_graph::{Resolution, similarity};
use aiex_reading::clause::{Clause, clauses};
use aiex_reading::module_facts::{CallForm, FileAnalysis};
use aiex_syntax::chunk::{Chunk, ChunkKind, Doc, FunctionKind};
use aiex_syntax::doctest;

/// Examples quoted from the documentation.
const MAX_EXAMPLES: usize = 3;

pub(super) fn headline(chunk: &Chunk, arity: u8) -> String {
    let kind = match &chunk.kind {
        ChunkKind::Function { function } => match function {
            FunctionKind::Def => "a public function",
            FunctionKind::Defp => "a private function",
            FunctionKind::Defmacro => "a public macro",
            FunctionKind::Defmacrop => "a private macro",
            FunctionKind::Defguard => "a public guard",
            FunctionKind::Defguardp => "a private guard",
            FunctionKind::Defdelegate => "a delegate",
        },
        _ => "a definition",
    };
    let range = if chunk.arity.0 == chunk.arity.1 {
        String::new()
    } else {
        format!(
            ", callable with {} to {} arguments",
            chunk.arity.0, chunk.arity.1
        )
    };
    format!(
        "`{}.{}/{arity}` is {kind} of {}{range}.",
        chunk.module,
        chunk.name,
        plural(usize::from(chunk.clauses), "clause")
    )
}

pub(super) fn sections(
    reader: &Reader<'_>,
    chunk: &Chunk,
    file: &FileAnalysis,
    arity: u8,
) -> Vec<Section> {
    let text = reader.sources.text(&file.path).unwrap_or_default();
    let clauses = clauses(chunk, &text);
    let path = file.path.as_str();
    let mut out = Vec::new();
    let mut add = |title: &str, facts: Vec<Fact>| {
        if !facts.is_empty() {
            out.push(Section {
                title: title.to_owned(),
                facts,
            });
        }
    };
    add("What it is for", purpose(reader, chunk, path));
    add("Clauses", clauses.iter().map(|c| clause(c, path)).collect());
    add("Raises", raises(&clauses, path));
    add("Examples in its documentation", examples(chunk, path));
    add("Routes", requests_of(reader, chunk, arity));
    add("Called by", own_callers(reader, chunk));
    let mut calls = local_callees(reader, chunk, path);
    calls.extend(callees(reader, &chunk.module, path, &[chunk]));
    add("Calls", calls);
    add("Side effects", effects(reader, path, &[chunk]));
    let findings = findings::of_file(reader.graph, file, &text).into_iter();
    let own = |line: u32| {
        chunk
            .spans
            .iter()
            .any(|s| (s.start_line..=s.end_line).contains(&line))
    };
    add("What looks risky", risks(findings.filter(|f| own(f.line))));
    add("Similar functions", similar(reader, chunk, &text));
    add("Tests", function_tests(reader, chunk, path, arity));
    out
}

fn similar(reader: &Reader<'_>, chunk: &Chunk, text: &str) -> Vec<Fact> {
    let found = similarity::like(reader.graph, reader.sources, chunk, text);
    let facts = found.iter().map(|it| {
        let said = format!(
            "`{}` has {} % of the same structure",
            it.title(),
            it.percent
        );
        fact(said, it.path, it.line())
    });
    shortened(facts.collect(), "similar functions")
}

fn purpose(reader: &Reader<'_>, chunk: &Chunk, path: &str) -> Vec<Fact> {
    let line = first_line_of(chunk);
    let mut out = Vec::new();
    match &chunk.doc {
        Doc::Text(doc) => out.extend(first_paragraph(doc).map(|p| fact(p, path, line))),
        Doc::Hidden => out.push(fact("`@doc false`: it is internal.".to_owned(), path, line)),
        Doc::Missing
            if matches!(&chunk.kind, ChunkKind::Function { function } if function.is_public())
                && chunk.implements.is_none() =>
        {
            out.push(fact("It has no `@doc`.".to_owned(), path, line));
        }
        Doc::Missing => {}
    }
    if let Some(behaviour) = &chunk.implements {
        let whose = if behaviour == "true" {
            "a behaviour of its module".to_owned()
        } else {
            format!("`{behaviour}`")
        };
        out.push(fact(
            format!("It is a callback of {whose}, marked with `@impl`."),
            path,
            line,
        ));
    }
    out.extend(super::specs(
        chunk,
        path,
        &reader.sources.text(path).unwrap_or_default(),
    ));
    for edge in reader
        .graph
        .callees(&chunk.id)
        .into_iter()
        .filter(|e| e.resolution == Resolution::Delegate)
    {
        out.push(fact(
            format!(
                "It passes its arguments on to `{}.{}/{}`.",
                edge.to_module, edge.call.function, edge.call.arity
            ),
            path,
            edge.call.line,
        ));
    }
    out
}

fn clause(clause: &Clause, path: &str) -> Fact {
    let guard = clause
        .guard
        .as_ref()
        .map_or_else(String::new, |g| format!(" when `{g}`"));
    let mut out = fact(format!("`{}`{guard}", clause.head), path, clause.line);
    let results: Vec<String> = clause.results.iter().map(|r| format!("`{r}`")).collect();
    match results.as_slice() {
        [] if clause.raises.is_empty() => {}
        [] => out.details.push(fact(
            "has no branch that returns a value".to_owned(),
            path,
            clause.line,
        )),
        [one] => out
            .details
            .push(fact(format!("gives {one}"), path, clause.line)),
        many => out.details.push(fact(
            format!("returns one of {}", many.join(", ")),
            path,
            clause.line,
        )),
    }
    let defaults: Vec<String> = clause
        .parameters
        .iter()
        .filter_map(|p| {
            Some(format!(
                "`{}` is `{}`",
                p.name.as_deref().unwrap_or(&p.text),
                p.default.as_ref()?
            ))
        })
        .collect();
    if !defaults.is_empty() {
        out.details.push(fact(
            format!("by default {}", defaults.join(", ")),
            path,
            clause.line,
        ));
    }
    out
}

fn raises(clauses: &[Clause], path: &str) -> Vec<Fact> {
    clauses
        .iter()
        .flat_map(|c| &c.raises)
        .map(|(what, line)| fact(format!("`{what}`"), path, *line))
        .collect()
}

fn examples(chunk: &Chunk, path: &str) -> Vec<Fact> {
    let Doc::Text(doc) = &chunk.doc else {
        return Vec::new();
    };
    let line = first_line_of(chunk);
    doctest::examples(doc)
        .into_iter()
        .take(MAX_EXAMPLES)
        .map(|e| {
            let shown = if e.expected.is_empty() {
                String::new()
            } else {
                format!(" gives `{}`", one(&e.expected))
            };
            fact(
                format!("`{}`{shown}", one(&e.expression)),
                path,
                line + 1 + e.line as u32,
            )
        })
        .collect()
}

/// Callers one by one when they are in the same module, else by module.
fn own_callers(reader: &Reader<'_>, chunk: &Chunk) -> Vec<Fact> {
    let local = reader
        .graph
        .callers_of_chunk(&chunk.id)
        .into_iter()
        .filter(|e| e.call.from_module == chunk.module && !e.call.form.is_told_elsewhere());
    let facts = local.filter_map(|edge| {
        let (from, _) = reader.graph.chunk(&edge.call.from_chunk)?;
        if edge.call.form == CallForm::Named {
            let text = format!("`{}` (referenced by name)", from.name);
            return Some(fact(text, edge.path, edge.call.line));
        }
        let how = match edge.call.form {
            CallForm::Capture => " (as a capture)",
            CallForm::ModuleFunctionArgs => " (through an MFA)",
            CallForm::Component | CallForm::Template => " (in a template)",
            CallForm::Traced => " (seen by the compiler)",
            _ if edge.call.quoted => " (in quoted code)",
            _ if from.id == chunk.id => " (itself)",
            _ => "",
        };
        Some(fact(
            format!("`{}/{}`{how}", from.name, from.arity.1),
            edge.path,
            edge.call.line,
        ))
    });
    let mut out = shortened(facts.collect(), "calls");
    out.extend(callers(reader, &chunk.module, &[chunk]));
    out.extend(started_by(reader, chunk));
    out.extend(super::generated::callers(reader, &chunk.module, |it| {
        aiex_graph::accepts(chunk, it.name, it.arity)
    }));
    out
}

/// The supervisors that start the module by this function.
fn started_by(reader: &Reader<'_>, chunk: &Chunk) -> Vec<Fact> {
    let edges = reader.graph.callers_of_chunk(&chunk.id).into_iter();
    let facts = edges
        .filter(|edge| edge.call.form == CallForm::Child)
        .map(|edge| {
            let text = format!("`{}` starts it as a child", edge.call.from_module);
            fact(text, edge.path, edge.call.line)
        });
    shortened(facts.collect(), "supervisors")
}

fn local_callees(reader: &Reader<'_>, chunk: &Chunk, path: &str) -> Vec<Fact> {
    let mut names: Vec<(String, u32, &str)> = Vec::new();
    for edge in reader.graph.callees(&chunk.id) {
        if edge.to_module == chunk.module && edge.to_chunk != chunk.id {
            let name = format!("`{}/{}`", edge.call.function, edge.call.arity);
            let stands = how_it_stands(edge.call);
            if !names
                .iter()
                .any(|(known, _, how)| *known == name && *how == stands)
            {
                names.push((name, edge.call.line, stands));
            }
        }
    }
    names
        .into_iter()
        .map(|(name, line, how)| fact(format!("{name} of its own module{how}"), path, line))
        .collect()
}

/// A test: what it calls.
pub(super) fn test(reader: &Reader<'_>, chunk: &Chunk, file: &FileAnalysis) -> Explanation {
    let name = match &chunk.kind {
        ChunkKind::Test { description } => description.clone(),
        _ => chunk.name.clone(),
    };
    let line = first_line_of(chunk);
    let calls = callees(reader, &chunk.module, &file.path, &[chunk]);
    let sections = if calls.is_empty() {
        Vec::new()
    } else {
        vec![Section {
            title: "Calls".to_owned(),
            facts: calls,
        }]
    };
    Explanation {
        subject: format!("{}:{line}", file.path),
        headline: format!("The test \"{name}\" of `{}`.", chunk.module),
        evidence: vec![at(&file.path, line)],
        sections,
    }
}

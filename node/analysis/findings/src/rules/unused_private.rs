//! Private functions that nothing mentions.

use super::{Hit, LintContext, Rule, Severity, word_search};
use aiex_syntax::chunk::{Chunk, ChunkKind};

pub(super) const RULE: Rule = Rule {
    name: "unused_private",
    severity: Severity::Warning,
    summary: "a private function is never called",
    reason: "it is dead code, or a call to it is missing",
    fix: "remove it, or call it where it was meant to be called",
    words: &["defp", "defmacrop", "defguardp"],
    check,
};

fn check(subject: &LintContext<'_>, hits: &mut Vec<Hit>) {
    for chunk in &subject.file.chunks {
        let ChunkKind::Function { function } = chunk.kind else {
            continue;
        };
        // Operators, and the functions of modules that build themselves at compile time, have no findable callers.
        let nameable = chunk
            .name
            .starts_with(|c: char| c.is_alphabetic() || c == '_');
        if function.is_public() || !nameable || is_mentioned(subject.text(), chunk) {
            continue;
        }
        let unseen = || {
            renders_templates(subject, &chunk.module) && !subject.graph.renders_files(&chunk.module)
        };
        let callers = subject.graph.callers_of_chunk(&chunk.id);
        let in_template = callers.iter().any(|edge| edge.path != subject.file.path);
        if in_template || unseen() || is_called_by_used_macros(subject, chunk) {
            continue;
        }
        let called_elsewhere = subject.file.calls.iter().any(|call| {
            call.function == chunk.name
                && call.from_module == chunk.module
                && call.from_chunk != chunk.id
        });
        if !called_elsewhere {
            let line = chunk
                .spans
                .first()
                .map_or(1, |span| span.end_line.min(span.start_line));
            hits.push(Hit::new(
                line,
                format!(
                    "{} {}/{} is never used",
                    function.keyword(),
                    chunk.name,
                    chunk.arity.1
                ),
            ));
        }
    }
}

/// Templates compiled into the module call its private functions, from files that may not be part of what is analysed.
pub(super) fn renders_templates(subject: &LintContext<'_>, module: &str) -> bool {
    let text = subject.text();
    let embeds = [
        "embed_template",
        "embed_text",
        "EEx.",
        "Phoenix.View",
        "Phoenix.Template",
    ];
    let by_use = subject.module(module).is_some_and(|info| {
        info.uses.iter().any(|used| {
            [":view", ":html", ":component", ":live", ":mailer"]
                .iter()
                .any(|kind| used.options.starts_with(kind))
        })
    });
    by_use || embeds.iter().any(|word| text.contains(word))
}

/// A macro of another module may put a call of what looks unused here into this module.
fn is_called_by_used_macros(subject: &LintContext<'_>, chunk: &Chunk) -> bool {
    let Some(info) = subject.module(&chunk.module) else {
        return false;
    };
    let with_macros = info.uses.iter().chain(&info.requires).chain(&info.imports);
    with_macros
        .filter_map(|used| subject.graph.module(&used.module))
        .any(|(_, file)| {
            file.calls
                .iter()
                .any(|call| call.function == chunk.name && call.module.is_none())
        })
}

/// Looks for the name as a word outside the function's own text: an atom, a macro or a string may well use it.
fn is_mentioned(text: &str, chunk: &Chunk) -> bool {
    let is_own = |at: usize| {
        let mut spans = chunk.spans.iter();
        spans.any(|span| (span.start_byte as usize..span.end_byte as usize).contains(&at))
    };
    word_search::places(text, &chunk.name).any(|at| !is_own(at))
}

//! The documentation of a module, function, callback or type, read from its source file.

use super::line_ranges;
use aiex_analysis::{Chunk, ChunkKind, Doc, FileAnalysis, ModuleInfo};
use aiex_tool_calls::DocsTarget;
use std::collections::BTreeSet;

const DECLARATIONS: [&str; 4] = ["@callback ", "@macrocallback ", "@type ", "@opaque "];
/// Characters of a module's own documentation; that of some is a whole guide.
const MODULE_DOC_CHARS_MAX: usize = 12_000;

/// `None` when the file does not define the module.
pub(super) fn of(
    target: DocsTarget<'_>,
    with_source: bool,
    file: &FileAnalysis,
    text: &str,
) -> Option<String> {
    let module = file.modules.iter().find(|it| it.name == target.module)?;
    let lines = Vec::from_iter(text.lines());
    let functions = file
        .chunks
        .iter()
        .filter(|it| it.module == module.name && matches!(it.kind, ChunkKind::Function { .. }));
    let functions = Vec::from_iter(functions);
    let declared = declarations(&lines, module);
    let place = format!(
        "{} lines {}-{}",
        file.path, module.span.start_line, module.span.end_line
    );
    let Some(name) = target.name else {
        let doc = doc_text(&module.doc);
        let cut = doc
            .chars()
            .nth(MODULE_DOC_CHARS_MAX)
            .map_or("", |_| "\n[cut; the rest is in the file]");
        return Some(format!(
            "{place}\n\n{doc:.MODULE_DOC_CHARS_MAX$}{cut}\n\n{}",
            names(&functions, &declared)
        ));
    };
    let has_arity = |it: &Chunk| {
        target
            .arity
            .is_none_or(|arity| (it.arity.0..=it.arity.1).contains(&arity))
    };
    let wanted = functions
        .iter()
        .filter(|it| it.name == name && has_arity(it));
    let mut parts = Vec::from_iter(wanted.map(|it| function(it, with_source, &file.path, &lines)));
    let wanted = declared.iter().filter(|(_, declared)| *declared == name);
    parts.extend(wanted.map(|(at, _)| {
        format!(
            "{} line {}\n{}",
            file.path,
            at + 1,
            declaration(&lines, *at)
        )
    }));
    if parts.is_empty() {
        let known = names(&functions, &declared);
        return Some(format!(
            "{place} has nothing of this name and arity, unless a macro makes it.\n{known}"
        ));
    }
    Some(parts.join("\n\n"))
}

fn function(chunk: &Chunk, with_source: bool, path: &str, lines: &[&str]) -> String {
    let own = chunk
        .spans
        .iter()
        .flat_map(|it| lines.get((it.start_line as usize).saturating_sub(1)..it.end_line as usize));
    let own = Vec::from_iter(own.flatten().copied());
    let heading = format!(
        "{}.{}/{} in {path} lines {}",
        chunk.module,
        chunk.name,
        chunk.arity.1,
        line_ranges(chunk)
    );
    if with_source {
        return format!("{heading}\n{}", own.join("\n"));
    }
    // an example in the documentation may look like a head
    let code = own
        .rsplit(|line| line.trim() == "\"\"\"")
        .next()
        .unwrap_or_default();
    let is_head = |line: &&&str| line.trim_start().starts_with("def") && line.contains(&chunk.name);
    let head = code.iter().find(is_head).map(|line| line.trim().to_owned());
    let deprecated = own
        .iter()
        .filter(|line| line.trim_start().starts_with("@deprecated"));
    let specs = chunk.specs.iter().map(|spec| format!("@spec {spec}"));
    let parts = [heading]
        .into_iter()
        .chain(deprecated.map(|it| it.trim().to_owned()))
        .chain(specs)
        .chain(head);
    format!(
        "{}\n\n{}",
        Vec::from_iter(parts).join("\n"),
        doc_text(&chunk.doc)
    )
}

fn doc_text(doc: &Doc) -> &str {
    match doc {
        Doc::Text(text) => text.trim(),
        Doc::Hidden => "It is marked as internal.",
        Doc::Missing => "Its source contains no documentation text.",
    }
}

/// The callbacks and types of a module: index of the line, and name.
fn declarations<'t>(lines: &[&'t str], module: &ModuleInfo) -> Vec<(usize, &'t str)> {
    let inside = module.span.start_line as usize..(module.span.end_line as usize).min(lines.len());
    let named = inside.filter_map(|at| {
        let rest = DECLARATIONS
            .iter()
            .find_map(|it| lines[at].trim_start().strip_prefix(it))?;
        Some((at, rest.split(['(', ' ']).next()?))
    });
    named.collect()
}

/// From the documentation above it to its last line.
fn declaration(lines: &[&str], at: usize) -> String {
    let indentation = |line: &str| line.len() - line.trim_start().len();
    let is_doc = |line: &str| {
        ["@doc", "@typedoc"]
            .iter()
            .any(|it| line.trim_start().starts_with(it))
    };
    let mut first = at;
    while first > 0 {
        first = match lines[first - 1].trim() {
            "\"\"\"" => match lines[..first - 1]
                .iter()
                .rposition(|it| it.trim_end().ends_with("\"\"\"") && is_doc(it))
            {
                Some(start) => start,
                None => break,
            },
            line if is_doc(line) => first - 1,
            _ => break,
        };
    }
    let more = lines[at + 1..]
        .iter()
        .take_while(|it| indentation(it) > indentation(lines[at]));
    lines[first..=at + more.count()].join("\n")
}

fn names(functions: &[&Chunk], declared: &[(usize, &str)]) -> String {
    let is_public = |it: &&&Chunk| {
        it.doc != Doc::Hidden
            && matches!(it.kind, ChunkKind::Function { function } if function.is_public())
    };
    let public = functions
        .iter()
        .filter(is_public)
        .map(|it| format!("{}/{}", it.name, it.arity.1));
    let declared = BTreeSet::from_iter(declared.iter().map(|(_, name)| *name));
    format!(
        "Functions and macros: {}\nCallbacks and types: {}",
        Vec::from_iter(public).join(", "),
        Vec::from_iter(declared).join(", ")
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    const REPO: &str = r#"defmodule Db.Repo do
  @moduledoc "Keeps rows."

  @doc """
  Fetches all.
  """
  @doc group: "Query"
  @callback all(query :: term) ::
              [term]

  @doc "Counts."
  @spec count(term, keyword) :: integer
  def count(query, options \\ []), do: secret(query, options)

  defp secret(_, _), do: 0
end
"#;

    #[test]
    fn modules_functions_and_callbacks_are_read_from_the_source() {
        let file = aiex_analysis::analyze_file("deps/db/lib/repo.ex", REPO);
        let read = |module, name, arity, source| {
            of(
                DocsTarget {
                    module,
                    name,
                    arity,
                },
                source,
                &file,
                REPO,
            )
        };
        for (name, arity, source, wanted, unwanted) in [
            (
                None,
                None,
                false,
                "Keeps rows.\n\nFunctions and macros: count/2\nCallbacks and types: all",
                "secret",
            ),
            (
                Some("count"),
                Some(1),
                false,
                "@spec count(term, keyword) :: integer\ndef count(",
                "Fetches",
            ),
            (
                Some("count"),
                None,
                true,
                "do: secret(query, options)",
                "defp",
            ),
            (
                Some("all"),
                Some(1),
                false,
                "Fetches all.\n  \"\"\"\n  @doc group: \"Query\"\n  @callback all(query :: term) ::\n              [term]",
                "Counts",
            ),
            (
                Some("count"),
                Some(5),
                false,
                "nothing of this name and arity",
                "Counts",
            ),
        ] {
            let text = read("Db.Repo", name, arity, source).unwrap();
            assert!(
                text.contains(wanted) && !text.contains(unwanted),
                "{name:?}: {text}"
            );
        }
        assert_eq!(read("Other.Repo", None, None, false), None);
    }
}

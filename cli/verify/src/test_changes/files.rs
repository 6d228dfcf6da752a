//! Which changed files make a comparison of the tests worth its runs.

use std::collections::BTreeSet;

use aiex_reading::analyze_file;
use aiex_syntax::chunk::{Chunk, ChunkKind};

use crate::FileChange;

/// Returns true if the present text of a file still has the test that its earlier text had at `line`, unchanged.
pub fn has_test_with_same_text(path: &str, before: &str, line: u32, after: &str) -> bool {
    let is_at_line = |chunk: &Chunk| {
        let mut spans = chunk.spans.iter();
        matches!(chunk.kind, ChunkKind::Test { .. })
            && spans.any(|span| (span.start_line..=span.end_line).contains(&line))
    };
    let Some(old) = analyze_file(path, before)
        .chunks
        .into_iter()
        .find(is_at_line)
    else {
        return false;
    };

    let mut present = analyze_file(path, after).chunks.into_iter();
    present.any(|new| new.kind == old.kind && new.body_hash == old.body_hash)
}

/// True for a change of ExUnit's configuration, or of what `mix.exs` says about tests.
pub fn may_filter_tests(change: &FileChange) -> bool {
    let [before, after] = texts(change);
    if change.path.ends_with("mix.exs") {
        let [before, after] = [before, after].map(|text| BTreeSet::from_iter(text.lines()));
        let mut lines = before.symmetric_difference(&after);
        lines.any(|line| {
            ["test", "--", "~r"].iter().any(|word| line.contains(word))
                && !line.trim_start().starts_with("{:")
        })
    } else {
        change.path.ends_with(".exs")
            && change.path.contains("config/")
            && before != after
            && after.contains(":ex_unit")
    }
}

/// The `iex>` examples that a file no longer has, each in one line. They lie in the code, so no tree has them beside the new code.
pub fn changed_examples(change: &FileChange) -> Vec<String> {
    let [before, after] = texts(change).map(examples);
    before.difference(&after).cloned().collect()
}

fn examples(text: &str) -> BTreeSet<String> {
    let mut found: Vec<String> = Vec::new();
    let mut is_inside = false;
    for line in text.lines().map(str::trim) {
        is_inside &= !line.is_empty() && !["\"\"\"", "```"].contains(&line);
        if line.starts_with("iex>") || line.starts_with("iex(") {
            found.push(line.to_owned());
            is_inside = true;
        } else if let Some(last) = found.last_mut().filter(|_| is_inside) {
            last.extend([" ", line]);
        }
    }
    found.into_iter().collect()
}

fn texts(change: &FileChange) -> [&str; 2] {
    [&change.before, &change.after].map(|text| text.as_deref().unwrap_or_default())
}

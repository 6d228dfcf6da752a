//! Copies are planted with other names, half of them with a line more, and must be found beside their originals.

use aiex_analysis::{Chunk, ChunkKind, CodeGraph, analyze_file, similarity};
use std::collections::{BTreeMap, HashSet};
use std::sync::Arc;

/// Lines of code from which on a function is copied; every third such function is.
const LINES_MIN: usize = 10;

fn graph_of(sources: &BTreeMap<String, String>) -> CodeGraph {
    let files = sources.iter().map(|(path, text)| analyze_file(path, text));
    CodeGraph::build(&Vec::from_iter(files.map(Arc::new)))
}

/// The function under another name, with other names for all that its code binds.
fn copy(chunk: &Chunk, text: &str, has_more: bool) -> Option<String> {
    let ([span], ChunkKind::Function { function }) = (&chunk.spans[..], &chunk.kind) else {
        return None;
    };
    let code = &text[span.start_byte as usize..span.end_byte as usize];
    let head = format!("{} {}(", function.keyword(), chunk.name);
    let is_head = |at: &usize| *at == 0 || code[..*at].ends_with("\n  ");
    let code = &code[code.match_indices(&head).map(|it| it.0).find(is_head)?..];
    let is_code = |line: &&str| !line.trim().is_empty() && !line.trim().starts_with('#');
    (code.lines().filter(is_code).count() >= LINES_MIN).then_some(())?;
    let tree = aiex_analysis::parse(code);
    let mut renamed = code.to_owned();
    let (mut names, mut open) = (Vec::new(), vec![tree.root()]);
    while let Some(node) = open.pop() {
        let name = &code[node.byte_range()];
        let is_variable = node.parent().is_some_and(|above| {
            let is_field = above.kind() == "dot" && above.start_byte() != node.start_byte();
            above.kind() != "call" && !is_field && !code[above.byte_range()].starts_with('@')
        });
        if node.kind() == "identifier"
            && !name.starts_with('_')
            && (is_variable || name == chunk.name)
        {
            names.push(node.start_byte());
        }
        open.extend(node.children(&mut node.walk()));
    }
    names.sort_unstable();
    for at in names.into_iter().rev() {
        renamed.insert_str(at, "other_");
    }
    let more = if has_more {
        " do\n    check!()\n"
    } else {
        " do\n"
    };
    Some(renamed.replacen(" do\n", more, 1))
}

#[test]
fn planted_copies_are_found_beside_their_originals() {
    let mut sources = BTreeMap::from_iter(super::sources());
    let graph = graph_of(&sources);
    let mut planted = BTreeMap::new();
    let mut copies = Vec::new();
    let files = graph
        .files()
        .filter(|it| it.path.ends_with(".ex") && !it.has_error);
    for file in files {
        let text = &sources[&file.path];
        let long = file
            .chunks
            .iter()
            .filter(|it| copy(it, text, false).is_some());
        for chunk in long.step_by(3) {
            let path = format!("planted/{}.ex", planted.len());
            let code = copy(chunk, text, planted.len() % 2 == 1).expect("it was copied before");
            copies.push((
                path.clone(),
                format!("defmodule P{} do\n  {code}\nend\n", planted.len()),
            ));
            planted.insert(path, chunk.id.clone());
        }
    }
    sources.extend(copies);
    let graph = graph_of(&sources);
    let (mut found, mut with_copies, mut right) = (0, 0, 0);
    for group in similarity::groups(&graph, &sources) {
        let ids: HashSet<&String> = group.iter().map(|it| &it.chunk.id).collect();
        let originals = Vec::from_iter(group.iter().filter_map(|it| planted.get(it.path)));
        let beside = originals.iter().filter(|it| ids.contains(**it)).count();
        found += beside;
        with_copies += usize::from(!originals.is_empty());
        // strict: a copy that the project had already counts as a mistake
        right += usize::from(beside == 1 && group.len() == 2);
    }
    println!(
        "{found} of {} planted copies found; {right} of {with_copies} groups right",
        planted.len()
    );
    assert!(planted.len() >= 20, "the corpus is too small");
    assert!(found * 10 >= planted.len() * 9 && right * 10 >= with_copies * 9);
}

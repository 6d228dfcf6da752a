//! Size, shape and names of source files.

use crate::tidy::repository::{read, root, tracked_files};
use anyhow::Result;
use std::collections::BTreeMap;
use std::process::Command;

/// The most lines of code in a source file. Inline tests, comments and blank lines do not count.
const LINES_MAX: usize = 500;

/// Flat lists of same-shaped items, each with its reason.
const LONG_FLAT_LISTS: &[(&str, &str)] = &[];

/// Names that say nothing about the field.
const BANNED_NAMES: &[&str] = &[
    "util", "utils", "common", "helper", "helpers", "manager", "misc", "core", "base", "shared",
    "mod",
];

/// Words that promise work instead of doing it.
const PROMISES: &[&str] = &["TODO", "FIXME", "XXX", "unimplemented!(", "todo!("];

fn rust_files() -> Result<Vec<String>> {
    Ok(tracked_files()?
        .into_iter()
        .filter(|name| name.ends_with(".rs"))
        .collect())
}

/// Only a module named `tests`: much of the product is about its users' tests, and is named after them.
fn is_test_code(name: &str) -> bool {
    name.split('/')
        .any(|part| part == "tests" || part == "tests.rs")
}

/// The text before a file's inline tests. A `mod tests;` may stand at the top, and ends nothing.
fn before_inline_tests(text: &str) -> &str {
    let has_body = |start: &usize| {
        let declaration = text[*start..].lines().nth(1);
        declaration.is_some_and(|line| line.ends_with('{'))
    };
    let end = text
        .match_indices("#[cfg(test)]\nmod ")
        .map(|(start, _)| start)
        .find(has_body);
    &text[..end.unwrap_or(text.len())]
}

/// Counts the lines that are neither blank nor a comment, so that explaining code never makes a file too long.
fn lines_of_code(text: &str) -> usize {
    text.lines()
        .map(str::trim_start)
        .filter(|line| !line.is_empty() && !line.starts_with("//"))
        .count()
}

#[test]
fn comments_and_blank_lines_are_not_counted() {
    let text = "//! A file.\n\n/// Runs.\nfn run() {\n    // A reason.\n    go(); // Another.\n}\n";
    assert_eq!(lines_of_code(text), 3);
}

#[test]
fn product_code_is_not_taken_for_tests() {
    for name in ["a/test_map.rs", "a/red_tests.rs", "a/run_tests/text.rs"] {
        assert!(!is_test_code(name), "{name}");
    }
    for name in ["tests/a.rs", "a/tests.rs", "a/tests/b.rs"] {
        assert!(is_test_code(name), "{name}");
    }
    let product = "#[cfg(test)]\nmod tests;\nfn run() {}\n";
    let file = format!("{product}#[cfg(test)]\nmod more {{\n}}\n");
    assert_eq!(before_inline_tests(&file), product);
}

#[test]
fn files_fit_a_head() -> Result<()> {
    let mut long = Vec::new();
    for name in rust_files()?.iter().filter(|name| !is_test_code(name)) {
        if LONG_FLAT_LISTS.iter().any(|(exempt, _)| exempt == name) {
            continue;
        }
        let text = read(name)?;
        let lines = lines_of_code(before_inline_tests(&text));
        if lines > LINES_MAX {
            long.push(format!("{name}: {lines} lines, at most {LINES_MAX}"));
        }
    }
    assert!(long.is_empty(), "cut along a seam:\n{}", long.join("\n"));
    Ok(())
}

#[test]
fn files_say_what_they_are() -> Result<()> {
    let mut silent = Vec::new();
    for name in rust_files()? {
        if !read(&name)?.trim_start().starts_with("//!") {
            silent.push(name);
        }
    }
    assert!(
        silent.is_empty(),
        "begin with a `//!` line:\n{}",
        silent.join("\n")
    );
    Ok(())
}

#[test]
fn names_come_from_the_field() -> Result<()> {
    let mut vague = Vec::new();
    for name in tracked_files()? {
        let segments = name.split('/').flat_map(|part| part.split('.').next());
        if segments
            .clone()
            .any(|segment| BANNED_NAMES.contains(&segment))
        {
            vague.push(name);
        }
    }
    assert!(
        vague.is_empty(),
        "name by the subject:\n{}",
        vague.join("\n")
    );
    Ok(())
}

#[test]
fn a_type_name_stands_for_at_most_two_things() -> Result<()> {
    const USUAL: [&str; 6] = ["Error", "Result", "Config", "State", "Reader", "Writer"];
    let is_product = |name: &&String| {
        !is_test_code(name) && !name.starts_with("chaos/") && !name.contains("/examples/")
    };
    let mut files: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for name in rust_files()?.iter().filter(is_product) {
        for declared in read(name)?.lines().filter_map(declared_type) {
            files
                .entry(declared.to_owned())
                .or_default()
                .push(name.clone());
        }
    }
    assert!(files["Error"].len() > 2, "no types were found");
    files.retain(|name, files| files.len() > 2 && !USUAL.contains(&name.as_str()));
    assert!(files.is_empty(), "say what each one is: {files:#?}");
    Ok(())
}

/// The type that a line at the top level of a file declares.
fn declared_type(line: &str) -> Option<&str> {
    let is_visibility = |word: &&str| word.starts_with("pub") || word.ends_with(')');
    let mut words = line.split(' ').skip_while(is_visibility);
    let declares = ["struct", "enum", "trait", "type"].contains(&words.next()?);
    words
        .next()
        .filter(|_| declares)?
        .split(|c: char| !c.is_alphanumeric())
        .next()
}

#[test]
fn mutants_still_fit_the_source() -> Result<()> {
    for name in tracked_files()?
        .iter()
        .filter(|name| name.ends_with(".patch"))
    {
        let checked = Command::new("git")
            .args(["apply", "--check", name])
            .current_dir(root())
            .output()?;
        assert!(
            checked.status.success(),
            "{name}: {}",
            String::from_utf8_lossy(&checked.stderr)
        );
    }
    Ok(())
}

#[test]
fn nothing_is_promised_in_code() -> Result<()> {
    let mut promises = Vec::new();
    for name in rust_files()?
        .iter()
        .filter(|name| !name.starts_with("tests/tidy/"))
    {
        for (number, line) in read(name)?.lines().enumerate() {
            if PROMISES.iter().any(|word| line.contains(word)) && !line.contains("tidy:") {
                promises.push(format!("{name}:{}: {}", number + 1, line.trim()));
            }
        }
    }
    assert!(
        promises.is_empty(),
        "do it, or say in docs/plan.md that it is not built:\n{}",
        promises.join("\n")
    );
    Ok(())
}

#[test]
fn tests_do_not_sleep() -> Result<()> {
    let mut sleepers = Vec::new();
    for name in rust_files()?
        .iter()
        .filter(|name| !name.starts_with("tests/tidy/"))
    {
        let text = read(name)?;
        let from = if is_test_code(name) {
            0
        } else {
            before_inline_tests(&text).lines().count()
        };
        for (number, line) in text.lines().enumerate().skip(from) {
            if line.contains("thread::sleep(") || line.contains("time::sleep(") {
                sleepers.push(format!("{name}:{}", number + 1));
            }
        }
    }
    assert!(
        sleepers.is_empty(),
        "wait for a state instead:\n{}",
        sleepers.join("\n")
    );
    Ok(())
}

#[test]
fn tasks_are_spawned_in_one_file_per_crate() -> Result<()> {
    let mut loose = Vec::new();
    for name in rust_files()?.iter().filter(|name| !is_test_code(name)) {
        if name.ends_with("/tasks.rs") || name.starts_with("tests/") {
            continue;
        }
        let text = read(name)?;
        let code = before_inline_tests(&text);
        if code.contains("tokio::spawn(") || code.contains("task::spawn(") {
            loose.push(name.clone());
        }
    }
    assert!(
        loose.is_empty(),
        "spawn in the crate's tasks.rs:\n{}",
        loose.join("\n")
    );
    Ok(())
}

#[test]
fn pages_escape_everything() -> Result<()> {
    for name in rust_files()?.iter().filter(|name| !is_test_code(name)) {
        let text = read(name)?;
        assert!(
            !text.contains("PreEscaped") && !text.contains("fn render_to"),
            "{name} writes unescaped HTML"
        );
    }
    Ok(())
}

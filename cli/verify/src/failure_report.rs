//! Describes failing tests to people and models: first their common error, then their names, and then the details.

use std::collections::{BTreeMap, BTreeSet};

use aiex_contract::TestStandings;
use aiex_sandbox::output_sanitizing::clip;

use crate::tally::{TalliedTest, Tally};

/// One list has at most this many names. The others are counted.
pub(crate) const NAMES_MAX: usize = 150;
/// If at least this many tests fail with the same error, that error is shown before their names.
const SAME_ERRORS_MIN: usize = 10;
const ERROR_BYTES_MAX: usize = 500;
const DETAILS_BYTES_MAX: usize = 8_000;
const PRINTED_LINES_MAX: usize = 20;
const PRINTED_BYTES_MAX: usize = 2_000;
const SUITE_BEGINS: &str = "Running ExUnit with seed";

/// Lists names below a heading. Returns `None` if there are no names.
pub fn listed(heading: &str, names: &[String]) -> Option<String> {
    let more = (names.len() > NAMES_MAX).then(|| format!("and {} more", names.len() - NAMES_MAX));
    let lines = names
        .iter()
        .take(NAMES_MAX)
        .chain(&more)
        .map(|name| format!("\n  {name}"));

    (!names.is_empty()).then(|| format!("{heading} ({}):{}", names.len(), String::from_iter(lines)))
}

/// Lists the tests of each standing below its own heading.
pub(crate) fn names(tests: &TestStandings) -> impl Iterator<Item = String> {
    [
        ("newly failing", &tests.newly_failing),
        ("new and failing", &tests.new_and_failing),
        ("failing, and must pass", &tests.must_pass),
        ("repaired", &tests.repaired),
        (
            "not counted, as they fail without the change too",
            &tests.failing_before,
        ),
    ]
    .into_iter()
    .filter_map(|(heading, names)| listed(heading, names))
}

/// Names the most frequent exception among the failures that count, if many of them have it.
pub(crate) fn common_error(ran: &Tally, tests: &TestStandings) -> Option<String> {
    let counted = BTreeSet::from_iter(tests.counted());
    let failures = ran
        .0
        .iter()
        .filter(|test| test.has_failed() && counted.contains(&test.label()));

    let mut errors: BTreeMap<&str, usize> = BTreeMap::new();
    for message in failures.filter_map(|test| test.message.as_deref()) {
        let mut lines = message.lines().map(str::trim);
        if let Some(error) = lines.find(|line| line.starts_with("** (")) {
            *errors.entry(error).or_default() += 1;
        }
    }

    let (error, count) = errors.into_iter().max_by_key(|(_, count)| *count)?;
    (count >= SAME_ERRORS_MIN)
        .then(|| clip(format!("{count} tests fail with {error}"), ERROR_BYTES_MAX))
}

/// Returns ExUnit's messages for the failures that count, without the warnings and logs that come before them.
pub(crate) fn details(ran: &Tally, tests: &TestStandings, output: &str) -> String {
    let failures = ran.failures();
    let is_one_file = failures
        .iter()
        .all(|test| test.id.file == failures[0].id.file);

    // ExUnit's own output is best, unless it has old failures in it or is about several files.
    let text = if tests.failing_before.is_empty() && is_one_file && output.contains("\n  1) ")
        || failures.is_empty()
        || failures.iter().any(TalliedTest::is_in_failed_module)
    {
        let begins = ["\n  1) ", "\n  0) "]
            .iter()
            .filter_map(|number| output.find(number))
            .min();
        let rest = &output[begins.or_else(|| output.rfind(SUITE_BEGINS)).unwrap_or(0)..];
        let rest = rest
            .split("\nFinished in ")
            .next()
            .filter(|_| begins.is_some())
            .unwrap_or(rest);
        without_progress(rest)
    } else {
        let counted = tests.counted().take(NAMES_MAX).filter_map(|label| {
            failures
                .iter()
                .find(|test| test.label() == *label)?
                .message
                .as_deref()
        });
        numbered(counted)
    };
    clip(text, DETAILS_BYTES_MAX)
}

/// Numbers the messages. Each of them was formatted by itself, and so has the number 1.
fn numbered<'m>(messages: impl Iterator<Item = &'m str>) -> String {
    let with_number = |(message, number): (&str, usize)| match message.strip_prefix("  1) ") {
        Some(rest) => format!("{number:3}) {rest}"),
        None => message.to_owned(),
    };
    Vec::from_iter(messages.zip(1..).map(with_number)).join("\n")
}

/// Removes the lines that have only the dots of passing tests, and repeated empty lines.
fn without_progress(output: &str) -> String {
    let mut lines = Vec::from_iter(output.lines().map(|line| {
        if line.trim_matches('.').is_empty() {
            ""
        } else {
            line
        }
    }));
    lines.dedup_by(|one, other| one.is_empty() && other.is_empty());
    lines.join("\n").trim_matches('\n').to_owned()
}

/// Returns the last lines before the first failure, such as those of `IO.inspect`.
pub(crate) fn printed(output: &str) -> Option<String> {
    let (before, _) = output.split_once("\n  1) ")?;
    let lines = before
        .lines()
        .rev()
        .take_while(|line| !line.starts_with(SUITE_BEGINS));
    let lines = lines
        .map(|line| line.trim_start_matches('.'))
        .filter(|line| !line.is_empty() && !line.starts_with("Excluding tags: "));

    let mut lines = Vec::from_iter(lines.take(PRINTED_LINES_MAX));
    lines.reverse();

    let text = clip(lines.join("\n"), PRINTED_BYTES_MAX);
    (!text.is_empty()).then(|| format!("printed before the first failure:\n{text}"))
}

#[cfg(test)]
mod tests {
    use super::{Tally, TestStandings, common_error};

    #[test]
    fn the_error_of_many_failures_is_told_once() {
        let line = |number: usize| {
            let error = if number == 0 { "other" } else { "no column" };
            let message = format!("  1) test {number}\n     ** (Postgrex.Error) {error}\n");
            let test = serde_json::json!({"event": "test", "state": "failed", "file": "a", "name": number.to_string(), "message": message});
            format!("{test}\n")
        };
        let ran = Tally::read(&String::from_iter((0..30).map(line)));
        for (counted, expected) in [
            (20, Some("19 tests fail with ** (Postgrex.Error) no column")),
            (5, None),
        ] {
            let tests = TestStandings {
                newly_failing: Vec::from_iter((0..counted).map(|number| format!("a: {number}"))),
                ..TestStandings::default()
            };
            assert_eq!(common_error(&ran, &tests).as_deref(), expected);
        }
    }

    #[test]
    fn failures_of_several_files_are_counted_on() {
        let text = super::numbered(["  1) test a\n", "  1) test b\n"].into_iter());
        assert_eq!(text, "  1) test a\n\n  2) test b\n");
    }

    #[test]
    fn dots_do_not_push_an_error_out_of_sight() {
        let output = "..\n\n.\nerror: no\n  ...\n\n....\n\nhint\n.\n";
        assert_eq!(super::without_progress(output), "error: no\n  ...\n\nhint");
    }
}

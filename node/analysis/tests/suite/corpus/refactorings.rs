//! Refactorings at random places of real code: the result parses, and the inverse gives the original back.
//!
//! The seed is printed. `AIEX_ROUNDS` sets how many are tried, `AIEX_SEED` where the draw begins.

use super::sources;
use aiex_analysis::refactor::{Plan, Refactoring, Request, apply, plan};
use aiex_analysis::{CodeGraph, analyze_file, syntax_errors};
use std::collections::BTreeMap;
use std::sync::Arc;

/// Tried unless told otherwise; a few seconds in a debug build.
const TRIES: u64 = 600;
const SEED: u64 = 20_261_217;
/// Larger files only make the draw slow.
const FILE_BYTES_MAX: usize = 40_000;
const NEW_NAME: &str = "drawn_name";

/// A small generator: the same seed draws the same places everywhere.
struct Draw(u64);

impl Draw {
    fn below(&mut self, limit: usize) -> usize {
        self.0 ^= self.0 << 13;
        self.0 ^= self.0 >> 7;
        self.0 ^= self.0 << 17;
        (self.0.wrapping_mul(0x2545_F491_4F6C_DD1D) >> 33) as usize % limit.max(1)
    }
}

#[derive(Debug, Default)]
struct Tally {
    applied: usize,
    unchanged: usize,
    refused: usize,
    /// Given back by the inverse, byte for byte, and up to blanks and parentheses.
    restored: usize,
    nearly: usize,
}

/// `12:5` of a byte.
fn point(text: &str, at: usize) -> String {
    let before = &text[..at];
    let column = before
        .rsplit('\n')
        .next()
        .unwrap_or_default()
        .chars()
        .count()
        + 1;
    format!("{}:{column}", before.matches('\n').count() + 1)
}

/// Where a word begins, at or after a byte.
fn word(text: &str, from: usize) -> usize {
    let is_word = |byte: u8| byte == b'_' || byte.is_ascii_alphanumeric();
    let bytes = text.as_bytes();
    let starts = (from..bytes.len()).find(|at| {
        is_word(bytes[*at])
            && at
                .checked_sub(1)
                .is_none_or(|before| !is_word(bytes[before]))
    });
    starts.unwrap_or(0)
}

fn request(operation: Refactoring, target: String, name: &str) -> Request {
    Request {
        operation,
        target,
        name: name.to_owned(),
        mentions: false,
    }
}

fn drawn(draw: &mut Draw, operation: Refactoring, text: &str) -> Request {
    let at = word(text, draw.below(text.len()));
    let place = match operation {
        Refactoring::ExtractFunction if draw.below(2) == 0 => {
            let line = text[..at].matches('\n').count() + 1;
            format!("{line}-{}", line + draw.below(4))
        }
        Refactoring::UnderscoreUnused
        | Refactoring::OrganizeAliases
        | Refactoring::AddImpl
        | Refactoring::AddSpec => return request(operation, "a.ex".to_owned(), ""),
        _ => point(text, at),
    };
    let takes_name = matches!(
        operation,
        Refactoring::RenameVariable | Refactoring::ExtractVariable | Refactoring::ExtractFunction
    );
    request(
        operation,
        format!("a.ex:{place}"),
        if takes_name { NEW_NAME } else { "" },
    )
}

fn planned(text: &str, request: &Request) -> Option<Plan> {
    let sources = BTreeMap::from([("a.ex".to_owned(), text.to_owned())]);
    let graph = CodeGraph::build(&[Arc::new(analyze_file("a.ex", text))]);
    plan(&graph, &sources, request).ok()
}

fn changed(text: &str, plan: &Plan) -> String {
    plan.edits.first().map_or_else(
        || text.to_owned(),
        |edit| apply(text, &edit.splices).expect("splices fit"),
    )
}

/// The request that takes the change back, where there is one.
fn inverse(operation: Refactoring, before: &str, plan: &Plan, after: &str) -> Option<Request> {
    let first = plan.edits.first()?.splices.first()?;
    let (start, end) = (first.start as usize, first.end as usize);
    let at = |byte: usize| format!("a.ex:{}", point(after, byte));
    let splices = plan.edits.first()?.splices.len();
    let written = &before[start..end];
    Some(match operation {
        Refactoring::RenameVariable => request(operation, at(start), written),
        // A body after `do:` became a block and stays one.
        Refactoring::ExtractVariable if splices < 3 => {
            request(Refactoring::InlineVariable, at(after.find(NEW_NAME)?), "")
        }
        // A pipe around or inside would be written as calls, too; parentheses hide the pipe.
        Refactoring::ToPipe
            if !written.contains("|>")
                && !before[end..].trim_start().starts_with("|>")
                && !first.text.starts_with('(') =>
        {
            let whole = format!("{}-{}", at(start), point(after, start + first.text.len()));
            request(Refactoring::FromPipe, whole, "")
        }
        Refactoring::ExtractAlias => request(
            Refactoring::InlineAlias,
            at(start + first.text.find("alias")?),
            "",
        ),
        _ => return None,
    })
}

/// Without what a formatter may change.
fn bare(text: &str) -> String {
    text.chars()
        .filter(|c| !c.is_whitespace() && !"()".contains(*c))
        .collect()
}

fn judge(path: &str, before: &str, asked: &Request, tally: &mut Tally) {
    let Some(plan) = planned(before, asked) else {
        tally.refused += 1;
        return;
    };
    if plan.edits.is_empty() {
        tally.unchanged += 1;
        return;
    }
    let after = changed(before, &plan);
    tally.applied += 1;
    let errors = syntax_errors(&after);
    assert!(
        errors.is_empty(),
        "{path}: {asked:?} gives {errors:?}\n{after}"
    );
    if let Some(back) = inverse(asked.operation, before, &plan, &after)
        && let Some(undone) = planned(&after, &back)
    {
        let restored = changed(&after, &undone);
        tally.restored += usize::from(restored == before);
        tally.nearly += usize::from(restored != before && bare(&restored) == bare(before));
        assert_eq!(
            bare(&restored),
            bare(before),
            "{path}: {asked:?}, then {back:?}"
        );
    } else {
        assert!(
            asked.operation != Refactoring::RenameVariable,
            "{path}: {asked:?} cannot be taken back"
        );
    }
}

#[test]
fn random_refactorings_parse_and_can_be_taken_back() {
    let sources: Vec<(String, String)> = sources()
        .into_iter()
        .filter(|(_, text)| text.len() < FILE_BYTES_MAX && syntax_errors(text).is_empty())
        .collect();
    let (tries, seed) = (aiex_soak::rounds(TRIES), aiex_soak::seed(SEED));
    println!("seed {seed}, {tries} tries in {} files", sources.len());
    let operations: Vec<Refactoring> = Refactoring::ALL
        .into_iter()
        .filter(|operation| {
            !matches!(
                operation,
                Refactoring::RenameFunction
                    | Refactoring::RenameModule
                    | Refactoring::MoveFunction
                    | Refactoring::SplitModule
            )
        })
        .collect();
    let mut draw = Draw(seed.max(1));
    let mut tallies: BTreeMap<String, Tally> = BTreeMap::new();
    for _ in 0..tries {
        let (path, text) = &sources[draw.below(sources.len())];
        let operation = operations[draw.below(operations.len())];
        let asked = drawn(&mut draw, operation, text);
        judge(
            path,
            text,
            &asked,
            tallies.entry(format!("{operation:?}")).or_default(),
        );
    }
    for (operation, tally) in &tallies {
        println!("TALLY {operation}: {tally:?}");
    }
    let applied: usize = tallies.values().map(|tally| tally.applied).sum();
    assert!(applied > tries as usize / 20, "only {applied} were applied");
}

/// Parts of the corpus whose files compile one by one beside the installed Elixir.
const COMPILED: [&str; 3] = ["lib/eex/lib/", "lib/ex_unit/lib/", "lib/mix/lib/"];
/// Changes compiled unless told otherwise.
const PAIRS: u64 = 12;

/// Refactorings after which the compiler must give the very same instructions.
fn keeps_instructions(operation: Refactoring) -> bool {
    matches!(
        operation,
        Refactoring::RenameVariable
            | Refactoring::ToPipe
            | Refactoring::FromPipe
            | Refactoring::ExtractAlias
            | Refactoring::InlineAlias
            | Refactoring::OrganizeAliases
            | Refactoring::UnderscoreUnused
    )
}

#[test]
fn refactored_code_compiles_to_the_same() {
    let sources: Vec<(String, String)> = sources()
        .into_iter()
        .filter(|(path, text)| {
            COMPILED.iter().any(|part| path.contains(part)) && text.len() < FILE_BYTES_MAX
        })
        .collect();
    let (wanted, seed) = (aiex_soak::rounds(PAIRS), aiex_soak::seed(SEED));
    println!("seed {seed}, {wanted} changes in {} files", sources.len());
    let mut draw = Draw(seed.max(1));
    // A module cannot be split by chance: it takes the names of functions.
    let drawn_from: Vec<Refactoring> = Refactoring::ALL
        .into_iter()
        .filter(|operation| *operation != Refactoring::SplitModule)
        .collect();
    let directory = tempfile::tempdir().expect("a directory");
    let mut asked = Vec::new();
    while asked.len() < wanted as usize {
        let (path, text) = &sources[draw.below(sources.len())];
        let operation = drawn_from[draw.below(drawn_from.len())];
        let request = drawn(&mut draw, operation, text);
        let plan = planned(text, &request).filter(|plan| !plan.edits.is_empty());
        let Some(plan) = plan else { continue };
        let file = |kind: &str| {
            directory
                .path()
                .join(format!("{:04}.{kind}.ex", asked.len()))
        };
        std::fs::write(file("before"), text).expect("written");
        std::fs::write(file("after"), changed(text, &plan)).expect("written");
        asked.push((path, request));
    }
    let script = "tests/suite/corpus/compare.exs";
    let mut elixir = std::process::Command::new("elixir");
    let output = elixir
        .arg(script)
        .arg(directory.path())
        .output()
        .expect("Elixir runs");
    let told = String::from_utf8_lossy(&output.stdout);
    let mut verdicts: BTreeMap<(String, String), usize> = BTreeMap::new();
    let mut wrong = Vec::new();
    for line in told.lines().filter_map(|line| line.strip_prefix("PAIR ")) {
        let (number, verdict) = line.split_once(' ').expect("a verdict");
        let (path, request) = &asked[number.parse::<usize>().expect("a number")];
        let word = verdict.split(' ').next().unwrap_or(verdict);
        *verdicts
            .entry((format!("{:?}", request.operation), word.to_owned()))
            .or_default() += 1;
        let differs = word == "other" && keeps_instructions(request.operation);
        if word == "broken" || differs {
            wrong.push(format!("{path}: {request:?}: {verdict}"));
        }
    }
    println!("VERDICTS {verdicts:#?}");
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
    let usable: usize = verdicts
        .iter()
        .filter(|((_, word), _)| word != "unusable")
        .map(|(_, n)| n)
        .sum();
    assert!(
        usable * 2 > asked.len(),
        "hardly anything compiled:\n{}",
        String::from_utf8_lossy(&output.stderr)
    );
}

//! The format step: a file that was formatted before the change must still be formatted after it.
//!
//! The formatter is asked about every changed text file, because its plugins decide which kinds of file it formats.

use std::collections::BTreeMap;

use aiex_contract::{StepStatus, VerdictStep};
use aiex_project::clock::Stopwatch;

use crate::{
    FileChange, FileText, FormatProblem, Runner, attempt::Attempt, format_texts, is_elixir,
    obstacles::Blocked, step,
};

/// The files that decide how other files are formatted.
const RULES: [&str; 2] = [".formatter.exs", "mix.exs"];

/// Whether a text is formatted, or why the formatter cannot tell.
type IsFormatted = Result<bool, FormatProblem>;

/// The outcome of the format step.
pub(crate) struct Formatted {
    pub(crate) step: VerdictStep,
    /// The step has failed only because the formatter does not load, and not for the format of any file.
    pub(crate) is_formatter_broken: bool,
}

/// What the step has to say about one file.
#[derive(Debug, PartialEq, Eq)]
enum Finding {
    Failure(String),
    /// The formatter does not load, and the change has edited its rules.
    BrokenFormatter(String),
    Remark(String),
}

/// Takes the step. The files in `not_elixir` have Elixir's suffix, but are known not to be Elixir.
pub(crate) fn run(attempt: &Attempt<'_>, not_elixir: &[String]) -> Formatted {
    let stopwatch = Stopwatch::start();

    let (status, detail, is_formatter_broken) = match findings(attempt, not_elixir) {
        Ok(findings) => conclude(findings),
        Err(blocked) => (StepStatus::Skipped, blocked.obstacle.cause, false),
    };

    Formatted {
        step: step("format", status, detail, stopwatch.elapsed_ms()),
        is_formatter_broken,
    }
}

fn findings(attempt: &Attempt<'_>, not_elixir: &[String]) -> Result<Vec<Finding>, Blocked> {
    let projects = attempt.runner.mix_projects();

    // A moved file is compared with its text at the old place.
    let paired = aiex_contract::pair_moves(attempt.changes.clone());
    let changes = Vec::from_iter(paired.values().filter(|change| {
        let has_rules = is_elixir(&change.path) || projects.of_file(&change.path).is_some();
        has_rules && change.after.is_some() && !not_elixir.contains(&change.path)
    }));

    let texts_after = Vec::from_iter(
        changes
            .iter()
            .filter_map(|change| text_of(change, &change.after)),
    );
    let mut known = are_formatted(attempt.runner, &texts_after)?;

    // The earlier text matters only where the present one is not formatted.
    let is_formatted = |text: Option<FileText<'_>>, known: &BTreeMap<String, IsFormatted>| {
        known.get(&text?.hash()).cloned()
    };
    let mut suspects = changes;
    suspects
        .retain(|change| is_formatted(text_of(change, &change.after), &known) != Some(Ok(true)));
    let texts_before = suspects
        .iter()
        .filter(|change| change.before != change.after);
    let texts_before =
        Vec::from_iter(texts_before.filter_map(|change| text_of(change, &change.before)));
    known.extend(are_formatted(attempt.runner, &texts_before)?);

    let are_rules = |change: &FileChange| RULES.iter().any(|rules| change.path.ends_with(rules));
    let has_new_rules =
        attempt.changes.iter().any(are_rules) && !was_broken_before(attempt, &texts_after, &known);

    let judge_change = |change: &FileChange| {
        let after = is_formatted(text_of(change, &change.after), &known)?;

        // A file that is named but has not changed gets no excuse from having been unformatted before.
        let is_only_named = change.before == change.after && paired.contains_key(&change.path);
        let before = is_formatted(text_of(change, &change.before), &known);
        let before = before.filter(|before| !is_only_named || before.is_err());

        judge(change, before, after, has_new_rules)
    };
    Ok(suspects.into_iter().filter_map(judge_change).collect())
}

/// Returns true if the formatter does not load, and fails with the same message without the change.
fn was_broken_before(
    attempt: &Attempt<'_>,
    texts: &[FileText<'_>],
    known: &BTreeMap<String, IsFormatted>,
) -> bool {
    let broken = texts.iter().find_map(|text| match known.get(&text.hash()) {
        Some(Err(FormatProblem::Unavailable(message))) => Some((text.path, message)),
        _ => None,
    });
    let (Some((path, message)), Some(tree)) = (broken, attempt.request.base.without_work.first())
    else {
        return false;
    };

    crate::formatter::why_unavailable_in(attempt.runner, tree, path).as_ref() == Some(message)
}

fn text_of<'c>(change: &'c FileChange, version: &'c Option<String>) -> Option<FileText<'c>> {
    Some(FileText {
        path: &change.path,
        text: version.as_deref()?,
    })
}

/// Says for each text, by its hash, whether it is formatted. The formatter is only asked about texts that are new to it.
fn are_formatted(
    runner: &dyn Runner,
    texts: &[FileText<'_>],
) -> Result<BTreeMap<String, IsFormatted>, Blocked> {
    let (mut answers, mut unknown) = (BTreeMap::new(), Vec::new());

    for text in texts {
        let hash = text.hash();
        match runner.memory().is_formatted(&hash) {
            Some(is_formatted) => drop(answers.insert(hash, Ok(is_formatted))),
            None => unknown.push(*text),
        }
    }

    for (given, result) in unknown.iter().zip(format_texts(runner, &unknown)?) {
        answers.insert(
            given.hash(),
            result.map(|formatted| formatted == given.text),
        );
    }
    Ok(answers)
}

fn judge(
    change: &FileChange,
    before: Option<IsFormatted>,
    after: IsFormatted,
    has_new_rules: bool,
) -> Option<Finding> {
    use FormatProblem::{NoInput, Refused, Unavailable};

    let path = &change.path;
    let has_carriage_returns = change
        .after
        .as_ref()
        .is_some_and(|text| text.contains('\r'));

    Some(match (after, before) {
        (Ok(true), _) => return None,
        (Err(Unavailable(message)), _) if !has_new_rules => Finding::Remark(message),
        (Err(Unavailable(message)), _) => Finding::BrokenFormatter(format!("{path}: {message}")),

        // The formatter knows only one kind of line ending.
        _ if has_carriage_returns => {
            Finding::Remark(format!("{path} has carriage returns and is left as it is"))
        }
        (Ok(false), Some(Ok(false))) => Finding::Remark(format!(
            "{path} was not formatted before and is left as it is"
        )),
        (Ok(false), _) => {
            Finding::Failure(format!("{path} is not formatted; run mix format on it"))
        }
        (Err(NoInput), _) => {
            Finding::Remark(format!("{path} is not among the inputs of .formatter.exs"))
        }
        (Err(Refused(message)), Some(Err(Refused(_) | Unavailable(_)))) => {
            Finding::Remark(format!("existing problem in {path}: {message}"))
        }
        (Err(Refused(message)), _) => Finding::Failure(format!("{path}: {message}")),
    })
}

/// Returns the step's status and detail, and whether only a broken formatter has failed it.
fn conclude(findings: Vec<Finding>) -> (StepStatus, String, bool) {
    let (mut failures, mut broken, mut remarks) = (Vec::new(), Vec::new(), Vec::new());
    for finding in findings {
        match finding {
            Finding::Failure(text) => failures.push(text),
            Finding::BrokenFormatter(text) => broken.push(text),
            Finding::Remark(text) => remarks.push(text),
        }
    }
    remarks.dedup();

    let is_formatter_broken = failures.is_empty() && !broken.is_empty();
    let status = if !failures.is_empty() || !broken.is_empty() {
        StepStatus::Failed
    } else if remarks.is_empty() {
        StepStatus::Passed
    } else {
        StepStatus::Skipped
    };

    (
        status,
        [failures, broken, remarks].concat().join("\n"),
        is_formatter_broken,
    )
}

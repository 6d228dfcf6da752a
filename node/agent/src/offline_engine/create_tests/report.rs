//! What `create tests` tells the person: which tests were kept, which were dropped and why.

use super::{TRIAL_SEEDS, Worth};
use crate::offline_engine::counted;
use aiex_analysis::test_gen::{Filtered, Origin, Score, TestProposal};
use aiex_tool_calls::TestReport;
use std::fmt::Write as _;

/// Dropped tests that the report names; more are counted.
const DROPPED_SHOWN_MAX: usize = 12;

pub(super) fn summary(proposal: &TestProposal, worth: &Worth) -> String {
    let filtered = &worth.filtered;
    let adds = if worth.score.is_ok() {
        " and adds to what the other tests check"
    } else {
        ""
    };
    let origin = match proposal.written {
        Some(_) => "A model proposed them.",
        None => "No model wrote them.",
    };
    let mut text = format!(
        "Kept {} of {} tests for `{}`: each passed {} times with different seeds{adds}. {origin}\n",
        filtered.kept.len(),
        proposal.tests.len(),
        proposal.module,
        TRIAL_SEEDS.len()
    );
    for (origin, words) in [
        (Origin::Doctest, "from doctests"),
        (
            Origin::Relation,
            "from round-trip and idempotence properties",
        ),
        (Origin::Spec, "from typespecs"),
        (Origin::Literal, "with arguments from the project's code"),
        (
            Origin::Characterisation,
            "that record what the code does today",
        ),
        (Origin::Written, "as a model wrote them"),
    ] {
        let kept = proposal
            .tests
            .iter()
            .filter(|test| test.origin == origin && filtered.kept.contains(&test.id));
        let count = kept.count();
        if count > 0 {
            let _ = writeln!(text, "- {count} {words}");
        }
    }
    match &worth.score {
        Ok(score) => {
            let _ = writeln!(text, "\nScore {score}.");
        }
        Err(reason) => {
            let _ = writeln!(
                text,
                "\nTheir coverage and mutation score were not measured: {reason}"
            );
        }
    }
    push_dropped(&mut text, proposal, filtered);
    text
}

fn push_dropped(text: &mut String, proposal: &TestProposal, filtered: &Filtered) {
    let bound = filtered.dropped.iter().filter(|it| it.is_bound()).count();
    if bound > 0 {
        let _ = writeln!(
            text,
            "\nLeft out {}, as they depend on this machine or the current time: a path, a time, a version, a setting.",
            counted(bound, "test")
        );
    }
    if !filtered.dropped.is_empty() {
        let _ = writeln!(text, "\nDropped {}:", filtered.dropped.len());
        for dropped in filtered.dropped.iter().take(DROPPED_SHOWN_MAX) {
            let _ = writeln!(text, "- {}: {}", dropped.name, dropped.reason);
        }
        let more = filtered.dropped.len().saturating_sub(DROPPED_SHOWN_MAX);
        if more > 0 {
            let _ = writeln!(text, "- and {more} more");
        }
    }
    if !proposal.skipped.is_empty() {
        let _ = writeln!(text, "\nWithout a test:");
        for skipped in proposal.skipped.iter().take(DROPPED_SHOWN_MAX) {
            let _ = writeln!(text, "- `{}`: {}", skipped.function, skipped.reason);
        }
        let more = proposal.skipped.len().saturating_sub(DROPPED_SHOWN_MAX);
        if more > 0 {
            let _ = writeln!(text, "- and {more} more");
        }
    }
}

/// What the tests that are there already do not prove, and nothing that was tried does.
pub(super) fn left_open(score: &Score) -> String {
    let (lines, mutants) = (score.lines.all, score.mutants.all);
    let open = [
        (lines > 0).then(|| counted(lines, "line") + " unreached"),
        (mutants > 0).then(|| counted(mutants, "mutant") + " unnoticed"),
    ];
    let open: Vec<String> = open.into_iter().flatten().collect();
    if open.is_empty() {
        return "The existing tests cover every line of it and kill every mutant that was tried."
            .into();
    }
    format!("The existing tests leave {}.", open.join(" and "))
}

pub(super) fn nothing_kept(
    proposal: &TestProposal,
    tried: Option<(&Filtered, &TestReport)>,
) -> String {
    let mut text = format!(
        "No test for `{}` is worth keeping; nothing was written.\n",
        proposal.module
    );
    match tried {
        Some((filtered, report)) => {
            if !report.diagnostics.is_empty() {
                let _ = writeln!(text, "\n```\n{}\n```", report.diagnostics.trim_end());
            }
            push_dropped(&mut text, proposal, filtered);
        }
        None => push_dropped(
            &mut text,
            proposal,
            &Filtered {
                kept: Vec::new(),
                dropped: Vec::new(),
            },
        ),
    }
    text
}

//! May this expression stand there? The one answer for everything that moves code.
//!
//! What gives the same value always goes anywhere. What may raise goes only to where it surely runs next: not into a
//! branch, a function or a `try`, nor past something that acts. What acts runs there once, too.

mod control_flow;
mod effects;
mod known_functions;
mod lexical_context;
mod local_functions;
mod no_match_risk;
mod spec_types;
mod type_inference;

pub(super) use control_flow::Origin;
pub(super) use effects::{Grade, Risk};
pub(super) use lexical_context::{means_the_same, of_its_module, sets_of};

use super::evaluation_order::Way;
use super::extract_variable::shown;
use super::parsed_file::{ParsedFile, Rejection};
use aiex_syntax::{named_children, operator};
use control_flow::journey;
use tree_sitter::Node;

impl Grade {
    /// What an expression of this grade may do, to follow its text.
    pub(super) const fn deed(self) -> &'static str {
        match self {
            Self::None => "returns a value",
            Self::Process => "depends on the process",
            Self::Type => "raises when a value is of the wrong type",
            Self::Raise => "may raise",
            Self::Effect => "may have side effects",
        }
    }
}

/// Refuses to let a value be computed where it is read, instead of at its origin.
pub(super) fn runs_later<'t>(
    file: &ParsedFile<'_>,
    value: Node<'t>,
    origin: Origin<'t>,
    reads: &[Node<'t>],
) -> Result<(), Rejection> {
    let risk = Risk::of(file, value);
    let (call, deed) = (shown(file.slice(risk.at)), risk.grade.deed());
    let refuse = |at: Node<'_>, reason: String| {
        let hint = "keep the variable, or move the call by hand";
        Err(Rejection::new(at.start_byte(), reason, hint))
    };
    if risk.grade == Grade::Effect && reads.len() > 1 {
        let times = reads.len();
        return refuse(
            risk.at,
            format!("`{call}` {deed} and would run {times} times"),
        );
    }
    for (number, read) in reads.iter().enumerate() {
        if is_plain(value) && is_in_guard(file, *read) {
            continue;
        }
        let journey = journey(file, origin, *read)?;
        // Once it gave its value, it gives it again.
        if number > 0 && risk.grade > Grade::Process {
            continue;
        }
        let later = format!("`{call}` {deed}, and would run later than now");
        if let Some(obstacle) = journey.obstacle.filter(|it| it.stops <= risk.grade) {
            return refuse(*read, format!("{later}: {}", obstacle.reason));
        }
        let mut passed = journey.between.iter().map(|node| Risk::of(file, *node));
        if let Some(passed) = passed.find(|it| !may_swap(risk.grade, it.grade)) {
            let passed = (shown(file.slice(passed.at)), passed.grade.deed());
            return refuse(
                *read,
                format!("{later}, after `{}`, which {}", passed.0, passed.1),
            );
        }
    }
    Ok(())
}

/// Refuses to let an expression run before the statement that it is a part of.
pub(super) fn runs_earlier(
    file: &ParsedFile<'_>,
    expression: Node<'_>,
    way: &Way<'_>,
) -> Result<(), Rejection> {
    let risk = Risk::of(file, expression);
    if let Some(at) = cut_capture(file, (expression.start_byte(), expression.end_byte())) {
        let hint = "select the whole capture, or rewrite it as fn … end first";
        return Err(Rejection::new(
            at,
            "it is part of an enclosing capture",
            hint,
        ));
    }
    if let Some(obstacle) = way.obstacle.as_ref().filter(|it| it.stops <= risk.grade) {
        return Err(Rejection::new(
            expression.start_byte(),
            obstacle.reason.clone(),
            "choose an expression that always runs exactly once",
        ));
    }
    let mut before = way.before.iter().map(|earlier| Risk::of(file, *earlier));
    // A value of the wrong type may be told a moment earlier: it is a defect in any case.
    let stays =
        |earlier: &Risk<'_>| risk.grade != Grade::Type && !may_swap(risk.grade, earlier.grade);
    let Some(earlier) = before.find(stays) else {
        return Ok(());
    };
    let call = shown(file.slice(earlier.at));
    let reason = if (risk.grade, earlier.grade) == (Grade::Effect, Grade::Effect) {
        format!("it would run before `{call}`, and both may have side effects")
    } else {
        let own = shown(file.slice(risk.at));
        let (deed, other) = (risk.grade.deed(), earlier.grade.deed());
        format!("it would run before `{call}`, which {other}, and `{own}` {deed}")
    };
    let hint = "extract the earlier expression into a variable first";
    Err(Rejection::new(risk.at.start_byte(), reason, hint))
}

/// Whether an expression may run after another that ran after it.
pub(super) const fn may_swap(moved: Grade, passed: Grade) -> bool {
    match (moved, passed) {
        (Grade::None | Grade::Process, _) | (_, Grade::None | Grade::Process) => true,
        // When a value is of the wrong type, something fails in any case.
        (_, Grade::Type) | (Grade::Type, Grade::Raise) => true,
        _ => false,
    }
}

/// `&1` of a capture that begins outside of a range.
pub(super) fn cut_capture(file: &ParsedFile<'_>, (start, end): (usize, usize)) -> Option<usize> {
    let mut found = None;
    file.walk_range((start, end), |node| {
        let is_inside = start <= node.start_byte() && node.end_byte() <= end;
        if is_inside && operator(node, file.text) == "&" {
            let operand = named_children(node).into_iter().next();
            let is_numbered = operand.is_some_and(|operand| operand.kind() == "integer");
            let capture = file.around(node, |above| operator(above, file.text) == "&");
            if is_numbered && capture.is_none_or(|capture| capture.start_byte() < start) {
                found = found.or(Some(node.start_byte()));
            }
        }
        found.is_none()
    });
    found
}

/// A literal or a variable, which a guard takes as well.
fn is_plain(value: Node<'_>) -> bool {
    matches!(
        value.kind(),
        "integer" | "float" | "char" | "atom" | "boolean" | "nil" | "identifier"
    )
}

fn is_in_guard(file: &ParsedFile<'_>, read: Node<'_>) -> bool {
    let guard = file.around(read, |above| operator(above, file.text) == "when");
    guard.and_then(aiex_syntax::right).is_some_and(|guard| {
        guard.start_byte() <= read.start_byte() && read.end_byte() <= guard.end_byte()
    })
}

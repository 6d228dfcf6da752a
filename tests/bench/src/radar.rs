//! The conflict radar, judged by Git and by the compiler, and its speed among many sessions.

mod broken_merges;
mod live_sessions;
mod real_merges;

use crate::Bench;
use crate::report::{Goal, Line, Report};
use aiex_analysis::CodeGraph;
use aiex_radar::{Collision, Footprint, Urgency, compare};
use aiex_tools::FileChange;

const AREA: &str = "radar";

pub(crate) fn measure(bench: &Bench, report: &mut Report) -> anyhow::Result<()> {
    if bench.projects.is_empty() {
        return tokio::runtime::Runtime::new()?.block_on(live_sessions::measure(bench, report));
    }
    real_merges::measure(bench, report)?;
    broken_merges::measure(bench, report)
}

/// The conflicts that each of two sessions is told.
fn announced(sides: [Vec<FileChange>; 2], project: &CodeGraph) -> [Vec<Collision>; 2] {
    let [one, other] = sides.map(|it| Footprint::new(it, project, &Footprint::default()));
    [compare(&one, &other), compare(&other, &one)].map(|mut told| {
        told.retain(|it| it.kind.urgency() == Urgency::Conflict);
        told
    })
}

/// Adds no line when there was no case.
fn add_share(report: &mut Report, what: &str, (some, all): (usize, usize), goal: Goal) {
    if all > 0 {
        report.add(
            Line::new(AREA, what, some as f64 * 100.0 / all as f64, "%")
                .goal(goal)
                .note(format!("{some} of {all}")),
        );
    }
}

//! The comparison as lines of the report, each goal beside its figure.

use crate::gateway::AREA;
use crate::gateway::peers::{Gateway, Lane};
use crate::gateway::rounds::{CALLERS, Rounds, Timed};
use crate::report::{Goal, Line, Report};

/// What a peer must add, and how many calls fewer it may answer, against Aiex.
const AHEAD: f64 = 10.0;

/// Direct calls whose slowest hundredth takes longer tell that other programs decide, in microseconds.
const RESTLESS_US: f64 = 500.0;

/// The kinds of call.
const CALLS: [(&str, Lane, Timed); 4] = [
    ("same dialect", Lane::Same, Timed::Whole),
    ("translated", Lane::Translated, Timed::Whole),
    ("first word, same dialect", Lane::Same, Timed::FirstWord),
    ("first word, translated", Lane::Translated, Timed::FirstWord),
];

/// Adds all lines of the comparison.
pub(crate) fn tell(rounds: &Rounds, report: &mut Report) {
    for gateway in Gateway::ALL {
        for (what, lane, timed) in CALLS {
            let of = |figure| rounds.latency(gateway, lane, timed, figure);
            let (Some(p50), Some(p99)) = (of(|one| one.added_p50_us), of(|one| one.added_p99_us))
            else {
                continue;
            };
            let direct = of(|one| one.direct_p99_us).unwrap_or_default();
            let line = Line::new(AREA, format!("{gateway} adds, {what}, p99"), p99, "µs");
            let note = format!("p50 {p50:.0} µs; direct p99 {direct:.0} µs");
            report.add(match gateway {
                Gateway::Aiex if direct > RESTLESS_US => {
                    line.note(format!("{note}: the machine is too busy to judge"))
                }
                _ => line.note(note),
            });
        }
    }
    for gateway in [None].into_iter().chain(Gateway::ALL.map(Some)) {
        let Some(rate) = rounds.load(gateway, |load| load.per_second) else {
            continue;
        };
        let name = gateway.map_or_else(|| "no gateway".to_owned(), |gateway| gateway.to_string());
        let line = Line::new(
            AREA,
            format!("{name}, {CALLERS} callers"),
            rate,
            "answers/s",
        );
        let processor = rounds
            .load(gateway, |load| load.processor_us)
            .unwrap_or_default();
        report.add(match gateway {
            Some(_) => line.note(format!("{processor:.0} µs of processor each")),
            None => line,
        });
    }
    for peer in [Gateway::Portkey, Gateway::Litellm] {
        let mut ahead = |what: &str, ratio: Option<f64>| {
            if let Some(ratio) = ratio {
                let line = Line::new(AREA, format!("{what}, Aiex against {peer}"), ratio, "×");
                report.add(line.goal(Goal::at_least(AHEAD)));
            }
        };
        for (what, lane, timed) in CALLS {
            let what = format!("less added, {what}, p50");
            ahead(&what, rounds.slower(peer, lane, timed));
        }
        ahead("more answers a second", rounds.busier(peer));
    }
}

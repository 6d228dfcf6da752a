//! The comparison as lines of the report, each goal beside its figure.

use crate::cluster::driver::Calls;
use crate::cluster::rounds::{Load, Rounds, WORKLOADS, Workload};
use crate::cluster::{AREA, Calm, Figures, System};
use crate::distribution::median;
use crate::report::{Goal, Line, Report};
use std::fmt::Write as _;

const FAILOVER_P50_MS: f64 = 1_200.0;
const FAILOVER_P99_MS: f64 = 2_000.0;
const FAILOVER_AGAINST_ETCD: f64 = 0.75;
const HAND_OVER_P99_MS: f64 = 150.0;
/// Share of one core that an idle node takes.
const IDLE_PERCENT: f64 = 3.0;

/// What a ratio of Aiex to another system is held against.
struct Wanted {
    other: System,
    workload: Workload,
    what: &'static str,
    figure: fn(&Load) -> f64,
    goal: Goal,
}

const fn writes(other: System, workload: Workload, at_least: f64) -> Wanted {
    Wanted {
        other,
        workload,
        what: "writes",
        figure: |load| load.per_second,
        goal: Goal::at_least(at_least),
    }
}

const fn p99(other: System, workload: Workload, at_most: f64) -> Wanted {
    Wanted {
        other,
        workload,
        what: "p99",
        figure: |load| load.p99_ms,
        goal: Goal::at_most(at_most),
    }
}

const WANTED: [Wanted; 7] = [
    writes(System::Earlier, (128, Calls::PerWrite), 0.8),
    writes(System::Earlier, (512, Calls::PerWrite), 0.8),
    writes(System::Etcd, (128, Calls::PerWrite), 0.8),
    writes(System::Etcd, (512, Calls::PerWrite), 0.8),
    writes(System::Etcd, (512, Calls::OwnConnection), 0.8),
    p99(System::Etcd, (128, Calls::PerWrite), 1.0),
    p99(System::Etcd, (512, Calls::PerWrite), 1.0),
];

/// Adds all lines of the comparison.
pub(crate) fn tell(figures: &Figures, report: &mut Report) {
    for failure in figures.rounds.failures() {
        report.fail(AREA, failure);
    }
    for workload in WORKLOADS {
        for system in System::ALL {
            tell_load(&figures.rounds, system, workload, report);
        }
    }
    for wanted in WANTED {
        tell_ratio(&figures.rounds, &wanted, report);
    }
    for (system, calm) in &figures.calm {
        tell_calm(*system, calm, report);
    }
    let kills = |system| {
        let times = &figures.calm.get(&system)?.kills_ms;
        (!times.is_empty()).then(|| median(times))
    };
    if let (Some(own), Some(other)) = (kills(System::Aiex), kills(System::Etcd)) {
        let line = Line::new(AREA, "leader killed, Aiex against etcd", own / other, "×");
        report.add(line.goal(Goal::at_most(FAILOVER_AGAINST_ETCD)));
    }
}

fn name(workload: Workload) -> String {
    match workload {
        (1, _) => "1 client".to_owned(),
        (clients, calls) => format!("{clients} clients, {calls}"),
    }
}

fn tell_load(rounds: &Rounds, system: System, workload: Workload, report: &mut Report) {
    let of = |figure| rounds.median(system, workload, figure).unwrap_or_default();
    let rate = of(|load| load.per_second);
    if rate == 0.0 {
        return;
    }
    let mut note = format!(
        "p50 {:.1} ms, p99 {:.1} ms; processor {:.0} µs in members + {:.0} in clients",
        of(|load| load.p50_ms),
        of(|load| load.p99_ms),
        of(|load| load.processor_us),
        of(|load| load.client_us)
    );
    let failed = rounds.most(system, workload, |load| load.failed as f64);
    if failed > 0.0 {
        let _ = write!(note, "; up to {failed:.0} tries failed");
    }
    let what = format!("{system}, {}", name(workload));
    report.add(Line::new(AREA, what, rate, "writes/s").note(note));
}

fn tell_ratio(rounds: &Rounds, wanted: &Wanted, report: &mut Report) {
    let (other, workload) = (wanted.other, wanted.workload);
    if !rounds.hold(System::Aiex, workload) || !rounds.hold(other, workload) {
        return;
    }
    let what = format!("{}, {}, Aiex against {other}", wanted.what, name(workload));
    let mut ratios = rounds.ratios(System::Aiex, other, workload, wanted.figure);
    ratios.sort_by(f64::total_cmp);
    let (Some(least), Some(most)) = (ratios.first(), ratios.last()) else {
        report.fail(
            AREA,
            &format!("{what}: the disk changed too much in every round"),
        );
        return;
    };
    let note = format!(
        "{least:.2} to {most:.2} in {} of {} rounds",
        ratios.len(),
        rounds.all()
    );
    let line = Line::new(AREA, what, median(&ratios), "×");
    report.add(line.goal(wanted.goal).note(note));
}

/// Goals are Aiex's; the other systems are shown for comparison.
fn tell_calm(system: System, calm: &Calm, report: &mut Report) {
    let mut add = |what: &str, value: f64, unit, goal: f64, note: String| {
        let line = Line::new(AREA, format!("{system}, {what}"), value, unit).note(note);
        report.add(match system {
            System::Aiex => line.goal(Goal::at_most(goal)),
            _ => line,
        });
    };
    let highest = |figures: &[f64]| figures.iter().copied().fold(0.0, f64::max);
    if calm.idle_percent > 0.0 {
        let note = "the busiest of three members".to_owned();
        add(
            "idle, processor",
            calm.idle_percent,
            "% of a core",
            IDLE_PERCENT,
            note,
        );
    }
    let stalls: Vec<f64> = calm.hand_overs.iter().map(|one| one.stall_ms).collect();
    if !stalls.is_empty() {
        let note = format!(
            "{} hand-overs, median {:.0} ms",
            stalls.len(),
            median(&stalls)
        );
        add(
            "leader hands over: longest write",
            highest(&stalls),
            "ms",
            HAND_OVER_P99_MS,
            note,
        );
        let errors: usize = calm.hand_overs.iter().map(|one| one.errors).sum();
        let last = calm
            .hand_overs
            .iter()
            .rev()
            .find_map(|one| one.error.clone());
        add(
            "leader hands over: failed writes",
            errors as f64,
            "",
            0.0,
            last.unwrap_or_default(),
        );
    }
    if !calm.kills_ms.is_empty() {
        let note = format!(
            "{} kills, until a new write is acknowledged",
            calm.kills_ms.len()
        );
        add(
            "leader killed: p50",
            median(&calm.kills_ms),
            "ms",
            FAILOVER_P50_MS,
            note,
        );
        add(
            "leader killed: longest",
            highest(&calm.kills_ms),
            "ms",
            FAILOVER_P99_MS,
            String::new(),
        );
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::failover::HandOver;

    #[test]
    fn goals_are_for_aiex_and_a_failed_write_misses_one() {
        let calm = |kill_ms| Calm {
            idle_percent: 1.0,
            hand_overs: vec![HandOver {
                stall_ms: 90.0,
                errors: 1,
                error: Some("gone".to_owned()),
            }],
            kills_ms: vec![kill_ms],
        };
        let figures = Figures {
            rounds: Rounds::default(),
            calm: [(System::Aiex, calm(900.0)), (System::Etcd, calm(1_800.0))].into(),
        };
        let mut report = Report::new(String::new());
        tell(&figures, &mut report);
        let table = report.table();
        assert!(table.contains("5 of 6 goals met"), "{table}");
        assert!(table.contains("gone"), "{table}");
        assert_eq!(report.failures(), 0);
    }
}

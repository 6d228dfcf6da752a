//! From the metrics' text to a cluster's points, through restarts and damage.

use crate::*;
use std::time::Duration;

const NOW_S: i64 = 1_800_000_000;

fn text(fast: u64, all: u64) -> String {
    let bucket =
        |(le, count)| format!("aiex_journal_append_seconds_bucket{{le=\"{le}\"}} {count}\n");
    [("0.005", fast), ("0.01", all), ("+Inf", all)]
        .map(bucket)
        .concat()
        + &format!("aiex_llm_attempts_total{{target=\"a/b\",outcome=\"ok\"}} {fast}\n")
        + "aiex_llm_attempts_total{target=\"a/b\",outcome=\"auth\"} 1\n"
}

#[test]
fn percentiles_are_of_all_nodes_together_and_silence_is_a_gap() {
    let range = last_minutes(1, NOW_S).unwrap();
    let nodes = [(100, 100), (0, 100)].map(|(fast, all)| {
        let recent = RecentMetrics::default();
        let mut sampler = Sampler::default();
        recent.add(
            NOW_S - 10,
            sampler.sample(&text(7, 7), 10_000, Duration::ZERO, 0),
            false,
        );
        recent.add(
            NOW_S,
            sampler.sample(
                &text(7 + fast, 7 + all),
                20_000,
                Duration::from_secs(1),
                50 << 20,
            ),
            false,
        );
        recent.read(range)
    });
    let shown = combine(range, &nodes);
    let last = shown.points[5];
    assert_eq!(
        (last.writes, last.write_p50_ms, last.write_p99_ms),
        (200, Some(5.0), Some(9.9))
    );
    assert_eq!(
        (last.nodes, last.cpu_percent, last.rss_bytes),
        (2, 20.0, 100 << 20)
    );
    assert_eq!(
        (shown.points[0].nodes, shown.points[0].write_p50_ms),
        (0, None)
    );
    assert_eq!(
        (shown.providers[0].calls, shown.providers[0].failures),
        (116, 2)
    );
}

#[test]
fn fourteen_days_survive_a_restart_and_a_torn_line_in_a_bounded_file() {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("metrics");
    let one = || Sums::from([("writes +Inf".to_owned(), 1)]);
    let recent = RecentMetrics::open(file.clone());
    for minute in -20 * 1440..0 {
        recent.add(NOW_S + minute * 60, one(), minute == -1);
    }
    let saved = std::fs::read_to_string(&file).unwrap();
    assert!(saved.lines().count() <= 12_010);
    std::fs::write(&file, saved + "\n{\"sample\":[18").unwrap();
    RecentMetrics::open(file.clone()).add(NOW_S, one(), true);
    let range = last_minutes(13 * 1440, NOW_S).unwrap();
    let shown = combine(range, &[RecentMetrics::open(file).read(range)]);
    assert_eq!(
        shown.points.iter().map(|it| it.writes as i64).sum::<i64>(),
        (NOW_S - range.from_unix_s) / 60 + 1
    );
    assert_eq!(last_minutes(15 * 1440, NOW_S), None);
}

#[test]
fn a_sample_from_the_future_removes_no_other() {
    let one = || Sums::from([("writes +Inf".to_owned(), 1)]);
    let recent = RecentMetrics::default();
    recent.add(NOW_S - 86_400, one(), false);
    recent.add(NOW_S + 1_000 * 86_400, one(), false);

    let range = last_minutes(2 * 1440, NOW_S).unwrap();
    let shown = combine(range, &[recent.read(range)]);
    assert_eq!(
        shown
            .points
            .iter()
            .map(|point| point.writes as i64)
            .sum::<i64>(),
        1
    );
}

#[test]
fn a_condition_is_noted_once_however_many_nodes_see_it() {
    let silent = Condition {
        begins: "down".into(),
        ends: Some("up".into()),
        is_problem: true,
    };
    let range = last_minutes(1, 50).unwrap();
    let nodes = [1000, 2000].map(|at| {
        let recent = RecentMetrics::default();
        recent.observe(at, [silent.clone()].into());
        recent.observe(at + 20_000, [silent.clone()].into());
        assert_eq!(recent.since("down"), at);
        recent.observe(at + 40_000, [].into());
        recent.read(range)
    });
    let changes = combine(range, &nodes).changes;
    assert_eq!(
        Vec::from_iter(changes.iter().map(|it| (it.at_unix_ms, &*it.text))),
        [(41_000, "up"), (1000, "down")]
    );
}

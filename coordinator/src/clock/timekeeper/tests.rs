//! Machines whose clocks are set, and what their timekeepers make of that.

use super::*;

const DAY_MS: i64 = 24 * HOUR_MS;
const YEAR_MS: i64 = 365 * DAY_MS;
const BEGIN_UNIX_MS: i64 = 1_800_000_000_000;
const HERE: NodeId = NodeId(1);

struct Machine {
    keeper: Timekeeper,
    true_unix_ms: i64,
    steady_ms: i64,
    /// How far its clock is ahead of the true time.
    error_ms: i64,
}

impl Machine {
    fn start(error_ms: i64) -> Self {
        let reading = ClockReading::new(BEGIN_UNIX_MS + error_ms, Duration::ZERO);
        Self {
            keeper: Timekeeper::start(None, reading),
            true_unix_ms: BEGIN_UNIX_MS,
            steady_ms: 0,
            error_ms,
        }
    }

    /// A machine with a right clock, after a comparison with `peers` right ones.
    fn among(peers: usize) -> Self {
        let mut machine = Self::start(0);
        machine.compare(&vec![machine.peer(0); peers]);
        machine
    }

    fn reading(&self) -> ClockReading {
        let steady = Duration::from_millis(self.steady_ms.unsigned_abs());
        ClockReading::new(self.true_unix_ms + self.error_ms, steady)
    }

    fn peer(&self, error_ms: i64) -> PeerTime {
        self.told(error_ms, false)
    }

    fn told(&self, error_ms: i64, is_proven: bool) -> PeerTime {
        PeerTime::Told {
            offset_ms: self.true_unix_ms + error_ms - self.steady_ms,
            is_proven,
        }
    }

    fn compare(&mut self, answers: &[PeerTime]) {
        let peers: Vec<_> = (2..).map(NodeId).zip(answers.iter().copied()).collect();
        self.keeper.observe(HERE, self.reading(), &peers);
    }

    fn set_alone(&mut self, error_ms: i64) {
        self.error_ms = error_ms;
        self.compare(&[]);
    }

    fn run_alone(&mut self, span_ms: i64) {
        self.true_unix_ms += span_ms;
        self.steady_ms += span_ms;
        self.compare(&[]);
    }

    fn reboot_alone(&mut self, down_ms: i64, error_ms: i64) {
        let saved = self.keeper.to_save(self.reading());
        self.true_unix_ms += down_ms;
        (self.steady_ms, self.error_ms) = (0, error_ms);
        self.keeper = Timekeeper::start(saved, self.reading());
        self.compare(&[]);
    }

    /// How far the times for records, for periods and for deleting are ahead of the true time.
    fn errors(&self) -> (i64, Option<i64>, Option<i64>) {
        let (keeper, now) = (&self.keeper, self.reading());
        let error = |unix_ms: i64| unix_ms - self.true_unix_ms;
        (
            error(keeper.now_unix_ms(now)),
            keeper.confirmed_unix_ms(now).map(error),
            keeper.retention_unix_ms(now).map(error),
        )
    }
}

const RIGHT: (i64, Option<i64>, Option<i64>) = (0, Some(0), Some(0));
const RIGHT_BUT_NO_DECISIONS: (i64, Option<i64>, Option<i64>) = (0, None, None);

#[test]
fn a_jump_changes_no_time_before_or_after_the_next_comparison() {
    for peers in 1..=4 {
        for ahead_ms in [2 * CLOCK_TOLERANCE_MS, DAY_MS, 5 * YEAR_MS, -5 * YEAR_MS] {
            let mut machine = Machine::among(peers);
            let right_peers = vec![machine.peer(0); peers];

            machine.error_ms = ahead_ms;
            assert_eq!(machine.errors(), RIGHT_BUT_NO_DECISIONS);
            machine.compare(&right_peers);
            assert_eq!(machine.errors(), RIGHT_BUT_NO_DECISIONS);
            let problem = ClockProblem::FarFromCluster { ahead_ms };
            assert_eq!(machine.keeper.problem(), Some(problem));
            assert_eq!(machine.keeper.calendar_keeper(HERE), Some(NodeId(2)));

            machine.error_ms = 0;
            machine.compare(&right_peers);
            assert_eq!((machine.errors(), machine.keeper.problem()), (RIGHT, None));
            let hour = Duration::from_secs(3_600);
            assert!(!machine.keeper.has_been_right_for(hour, machine.reading()));
        }
    }
}

#[test]
fn a_right_clock_goes_on_beside_a_wrong_or_silent_peer() {
    let mut machine = Machine::among(1);
    for answers in [
        vec![machine.peer(YEAR_MS)],
        vec![PeerTime::Silent],
        vec![machine.peer(-YEAR_MS), PeerTime::Silent],
        vec![machine.peer(YEAR_MS), machine.peer(-YEAR_MS)],
    ] {
        machine.compare(&answers);
        assert_eq!((machine.errors(), machine.keeper.problem()), (RIGHT, None));
    }
    assert_eq!(machine.keeper.calendar_keeper(NodeId(2)), Some(HERE));
}

#[test]
fn it_takes_a_majority_of_all_members_to_move_the_time() {
    let mut machine = Machine::among(4);
    machine.error_ms = DAY_MS;
    let (ahead, silent) = (machine.peer(DAY_MS), PeerTime::Silent);

    machine.compare(&[ahead, silent, silent, silent]);
    assert_eq!(machine.errors(), RIGHT_BUT_NO_DECISIONS);
    machine.compare(&[ahead, ahead, silent, silent]);
    assert_eq!(machine.errors(), (DAY_MS, Some(DAY_MS), Some(DAY_MS)));
}

#[test]
fn a_small_error_is_no_problem_and_brings_no_decision_forward() {
    let mut machine = Machine::among(2);
    machine.error_ms = 50_000;
    machine.compare(&[machine.peer(0), machine.peer(0)]);
    assert_eq!(machine.errors(), (50_000, Some(0), Some(0)));
    assert_eq!(machine.keeper.problem(), None);
}

#[test]
fn a_node_that_starts_with_a_wrong_clock_takes_the_time_of_a_proven_peer() {
    let mut machine = Machine::start(YEAR_MS);
    machine.compare(&[PeerTime::Silent]);
    assert_eq!(machine.errors(), (YEAR_MS, None, None));
    assert_eq!(machine.keeper.to_save(machine.reading()), None);

    machine.compare(&[machine.told(0, true)]);
    assert_eq!(machine.errors(), RIGHT_BUT_NO_DECISIONS);
}

#[test]
fn two_clocks_with_equal_claims_decide_nothing() {
    let disputed = ClockProblem::Disputed {
        other: NodeId(2),
        ahead_ms: -DAY_MS,
    };
    for (mut machine, is_proven) in [(Machine::start(0), false), (Machine::among(1), true)] {
        machine.compare(&[machine.told(DAY_MS, is_proven)]);
        assert_eq!(machine.errors(), RIGHT_BUT_NO_DECISIONS);
        assert_eq!(machine.keeper.problem(), Some(disputed));
    }
}

#[test]
fn peers_of_the_last_release_have_no_vote() {
    let old = PeerTime::CannotTell;
    let mut machine = Machine::start(0);
    machine.compare(&[old, old]);
    assert_eq!(machine.errors(), RIGHT);

    machine.error_ms = 40 * DAY_MS;
    machine.compare(&[old, old]);
    assert_eq!(machine.errors(), RIGHT_BUT_NO_DECISIONS);
    machine.compare(&[machine.peer(40 * DAY_MS), old, old]);
    assert_eq!(machine.errors().2, Some(40 * DAY_MS));
}

#[test]
fn a_node_alone_ignores_a_jump_until_it_has_lasted_a_day() {
    for ahead_ms in [5 * YEAR_MS, -5 * YEAR_MS, -HOUR_MS] {
        let mut machine = Machine::among(0);
        machine.set_alone(ahead_ms);
        machine.run_alone(23 * HOUR_MS);
        assert_eq!(machine.errors(), RIGHT_BUT_NO_DECISIONS);
        let problem = ClockProblem::Jumped { ahead_ms };
        assert_eq!(machine.keeper.problem(), Some(problem));

        // The day begins again after a correction.
        machine.set_alone(0);
        assert_eq!(machine.errors(), RIGHT);
        machine.set_alone(ahead_ms);
        machine.run_alone(23 * HOUR_MS);
        assert_eq!(machine.errors(), RIGHT_BUT_NO_DECISIONS);
        machine.run_alone(HOUR_MS);
        assert_eq!(machine.errors(), (ahead_ms, Some(ahead_ms), Some(ahead_ms)));
    }
}

#[test]
fn sleep_is_no_problem_whether_or_not_the_steady_clock_counts_it() {
    let mut machine = Machine::among(0);
    machine.run_alone(100 * DAY_MS);
    assert_eq!(machine.errors(), RIGHT);

    // A virtual machine that runs for 8 hours a day. Deleting lags by some nights, but does not fall further behind.
    for _ in 0..50 {
        machine.true_unix_ms += 16 * HOUR_MS;
        machine.compare(&[]);
        machine.run_alone(8 * HOUR_MS);
        let (for_records, for_periods, for_deleting) = machine.errors();
        assert_eq!((for_records, for_periods), (0, Some(0)));
        assert!((-4 * DAY_MS..0).contains(&for_deleting.unwrap()));
        assert_eq!(machine.keeper.problem(), None);
    }
}

#[test]
fn a_node_alone_deletes_nothing_by_a_clock_that_was_set_while_it_was_down() {
    let mut machine = Machine::among(0);
    for _ in 0..3 {
        machine.reboot_alone(0, 5 * YEAR_MS);
        assert_eq!(machine.errors().2, Some(0));
    }
    machine.reboot_alone(0, -5 * YEAR_MS);
    assert_eq!(machine.errors(), RIGHT_BUT_NO_DECISIONS);
    machine.reboot_alone(0, 0);
    assert_eq!(machine.errors(), RIGHT);
}

#[test]
fn a_node_that_runs_for_moments_deletes_by_the_time_of_an_earlier_run() {
    let mut machine = Machine::among(0);
    for _ in 0..10 {
        machine.reboot_alone(2 * DAY_MS, 0);
        assert_eq!(machine.errors(), (0, Some(0), Some(-2 * DAY_MS)));
    }
}

#[test]
fn a_problem_says_how_far_and_in_which_direction() {
    for (ahead_ms, expected) in [
        (
            40 * DAY_MS - 3,
            "its clock is 40 days ahead of the cluster's time",
        ),
        (
            -2 * HOUR_MS + 3,
            "its clock is 2 h behind the cluster's time",
        ),
        (61_000, "its clock is 1 min ahead of the cluster's time"),
    ] {
        let text = ClockProblem::FarFromCluster { ahead_ms }.to_string();
        assert!(text.starts_with(expected), "{text}");
    }
}

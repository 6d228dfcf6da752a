//! Whether a change is to blame for a failed test run: a function from the runs so far to the next run, or the ruling.

mod chance;
mod crashes;
mod of_suite;
mod old_failures;
mod suite_run;
#[cfg(test)]
mod tests;

use std::{collections::BTreeSet, time::Duration};

use aiex_contract::{Obstacle, TestStandings};

use crate::{
    SuiteFailure, VerdictPurpose, is_same_failure, is_source_error,
    obstacles::Blocked,
    project_vm::VmStatus,
    tally::{TalliedTest, files_of, labels, unmatched},
    telling_line,
};
pub use crashes::too_few_pass;
pub use suite_run::SuiteRun;

const REFUSED_OPTION: &str = "mix test refuses an option: ";
const MIX_ERROR: &str = "** (Mix) ";
const WRONG_OPTION: &str = "** (Mix) Could not invoke task \"test\"";
const COMPILE_ERROR: &str = "== Compilation error in file ";
/// In a warm VM, in a new one, without the change, and once more.
const RUNS_OF_A_FAILURE: u128 = 4;

/// A run to be judged. Paths are relative to its Mix project.
#[derive(Debug)]
pub struct Inquiry<'i> {
    pub purpose: VerdictPurpose,
    pub run: &'i SuiteRun,
    /// Those that it was given, in order.
    pub files: &'i [String],
    /// Those that the person gave for `mix test`.
    pub arguments: &'i [String],
    /// Trees of the base that must all have a failure for it to be old.
    pub trees: usize,
    /// Further trees, of which one must have it: the sides of merges.
    pub sides: usize,
    /// False when a part of the change may be in those trees.
    pub is_base_whole: bool,
    /// Files in which they differ from the present.
    pub changed: &'i BTreeSet<String>,
    /// Files that must pass.
    pub required: &'i BTreeSet<String>,
    /// What the run asked of the machine and did not get.
    pub obstacle: Option<Blocked>,
    /// A new VM will repeat a verdict that fails.
    pub is_warm: bool,
    /// Tests that have just failed in a warm VM: this was their second run.
    pub failed_warm: &'i [String],
    /// Of each run.
    pub limit: Duration,
}

/// A further run, in a new VM and with the same seed.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Rerun {
    /// A tree of the base; `None` for the present one.
    pub tree: Option<usize>,
    pub files: Vec<String>,
    /// Their modules start in this order.
    pub in_order: bool,
}

/// Each with what it came to; `None` when its tree has none of the files.
pub type Reruns = [(Rerun, Option<SuiteRun>)];

#[derive(Debug, Default, PartialEq, Eq)]
pub struct Blame {
    pub counts: bool,
    pub tests: TestStandings,
    pub remark: Option<String>,
    /// A test file that does not compile in the base either; the others can run without it.
    pub left_out: Option<String>,
}

/// Why there is no ruling.
#[derive(Debug, PartialEq, Eq)]
pub enum Undecided {
    Needs(Rerun),
    Blocked(Blocked),
}

type Decided<T> = Result<T, Undecided>;

/// Ask again with the result of each run that it needs.
pub fn next(inquiry: &Inquiry<'_>, done: &Reruns) -> Decided<Blame> {
    let run = inquiry.run;
    if let Some(why) = &run.not_understood {
        return Err(Undecided::Blocked(Blocked::new(
            format!("the results of the tests are not understood: {why}"),
            "run `mix test` yourself; this Elixir may need a newer Aiex",
        )));
    }

    let failures = run.tally.failures();
    if !failures.is_empty() {
        let blame = inquiry.of_failures(&failures, done)?;
        return inquiry.with_suite_failures(blame, done);
    }

    // When Mix has only broken off, its output may name an obstacle, which `of_start` looks for.
    let is_abort = |failure: &SuiteFailure| matches!(failure, SuiteFailure::Aborted { .. });
    if !run.suite_failures.iter().all(is_abort) {
        return inquiry.with_suite_failures(Blame::default(), done);
    }

    // the caller says how far a late run got
    if run.timed_out || run.status == VmStatus::Ok {
        return Ok(Blame::default());
    }
    let is_alias_changed = inquiry.changed.iter().any(|path| path.ends_with("mix.exs"));
    if let Some(reason) = refusal(&run.output, inquiry.arguments).filter(|_| !is_alias_changed) {
        return Err(Undecided::Blocked(Blocked::new(
            format!("{REFUSED_OPTION}{reason}"),
            "`mix help test` lists its options",
        )));
    }
    inquiry.of_start(done)
}

/// What Mix says when it cannot parse the options, or stops with an error that names a given one.
fn refusal<'o>(output: &'o str, arguments: &[String]) -> Option<&'o str> {
    if let Some((_, rest)) = output.split_once(WRONG_OPTION) {
        return Some(rest.lines().nth(1).unwrap_or_default());
    }
    let error = output
        .lines()
        .find_map(|line| line.strip_prefix(MIX_ERROR))?;
    let is_given = |word: &str| {
        let mut names = arguments.iter().filter_map(|given| given.split('=').next());
        word.starts_with("--") && names.any(|name| name == word)
    };
    // A partition that the person has not set is Aiex's own number.
    let reason = error.split(", got: ").next()?;
    error.split(' ').any(is_given).then_some(reason)
}

/// True when the tests did not run because `mix test` refuses one of its options.
pub fn is_refused_option(obstacle: &Obstacle) -> bool {
    obstacle.cause.starts_with(REFUSED_OPTION)
}

/// The ruling without any further run, for a person who watches. `old` are failures that the base was seen to have.
pub fn at_once(run: &SuiteRun, old: &[TalliedTest]) -> Blame {
    let failures = run.tally.failures();
    let new = unmatched(old, &failures, TalliedTest::fails_like);
    let has_broken_off = failures.is_empty() && !run.timed_out && run.status != VmStatus::Ok;
    let mut blame = Blame {
        counts: !new.is_empty() || has_broken_off || !run.suite_failures.is_empty(),
        ..Blame::default()
    };
    blame.tests.must_pass = labels(&new);
    blame
        .tests
        .must_pass
        .extend(run.suite_failures.iter().map(SuiteFailure::label));
    blame.tests.failing_before = labels(failures.iter().filter(|test| !new.contains(test)));
    blame
}

impl Inquiry<'_> {
    fn of_failures(&self, failures: &[TalliedTest], done: &Reruns) -> Decided<Blame> {
        let has_met = |obstacle: &Blocked, test: &TalliedTest| {
            obstacle.is_told_by(test.message.as_deref().unwrap_or_default())
        };
        // tests connect to closed ports on purpose; what can be granted is settled by an answer
        let obstacle = self.obstacle.as_ref().filter(|obstacle| {
            obstacle.is_certain
                || !obstacle.offers.is_empty()
                || failures.iter().any(|test| has_met(obstacle, test))
        });
        let is_explained = |test: &TalliedTest| {
            obstacle.is_some_and(|obstacle| {
                self.trees == 0 || obstacle.is_certain && has_met(obstacle, test)
            })
        };
        let (mut required, open): (Vec<_>, Vec<_>) = failures
            .iter()
            .filter(|test| !is_explained(test))
            .cloned()
            .partition(|test| {
                obstacle.is_none() && self.must_pass(test.id.file.as_deref().unwrap_or_default())
            });
        self.drop_slowed(&mut required, done)?;
        if required.is_empty() {
            self.check_time(failures)?;
        }
        let files = files_of(&open);
        let new = self.not_in_base(&open, &files, false, done)?;
        let mut blame = Blame {
            counts: !required.is_empty(),
            ..Blame::default()
        };
        blame.tests.failing_before = labels(open.iter().filter(|test| !new.contains(test)));
        if !blame.counts && !new.is_empty() {
            let excuse = self.excuse(&new, done)?;
            blame.remark = excuse.map(|excuse| excuse.remark(&new));
            blame.counts = excuse.is_none() || self.has_added(&new, done);

            if !blame.counts && excuse == Some(chance::Excuse::OldOrder) {
                blame.tests.failing_before.extend(labels(&new));
            }
        }
        if !blame.counts {
            return obstacle.map_or(Ok(blame), |obstacle| {
                Err(Undecided::Blocked(obstacle.clone()))
            });
        }
        let before = Vec::from_iter(
            done.iter()
                .filter(|(rerun, _)| rerun.tree.is_some())
                .filter_map(|(_, run)| run.as_ref()),
        );
        let earlier_tests = || before.iter().flat_map(|run| &run.tally.0);
        let (known, added): (Vec<_>, Vec<_>) = new.iter().partition(|test| {
            self.purpose == VerdictPurpose::Refactoring
                || earlier_tests().any(|old| old.is_same_test(test))
        });
        blame.tests.newly_failing = labels(known);
        blame.tests.must_pass = labels(&required);
        if let (Some(run), None) = (before.first(), earlier_tests().next())
            && !run.status.goes_on()
        {
            blame.tests.must_pass.extend(labels(added));
            blame.remark = Some(format!(
                "the tests do not run without the change, so every failure counts ({:.200})",
                telling_line(&run.output).unwrap_or_default()
            ));
        } else {
            blame.tests.new_and_failing = labels(added);
        }
        Ok(blame)
    }

    /// True when the base lacks one of these tests. Chance does not excuse a new test; being slowed by recording does.
    fn has_added(&self, failures: &[TalliedTest], done: &Reruns) -> bool {
        let Some((_, before)) = done.iter().find(|(rerun, _)| rerun.tree == Some(0)) else {
            return false;
        };
        let is_added = |test: &TalliedTest| {
            test.id
                .file
                .as_ref()
                .is_some_and(|file| self.changed.contains(file))
                && before.as_ref().is_none_or(|run| {
                    run.status.goes_on()
                        && run
                            .tally
                            .0
                            .iter()
                            .all(|old| old.id.title() != test.id.title())
                })
        };
        self.purpose != VerdictPurpose::Refactoring
            && failures
                .iter()
                .any(|test| is_added(test) && !(self.run.was_slowed && test.is_async))
    }

    /// Recording must not fail a test, as by a time-out. Other failures run again without it anyway.
    fn drop_slowed(&self, required: &mut Vec<TalliedTest>, done: &Reruns) -> Decided<()> {
        let may_be_slowed = self.run.was_slowed
            && !required.is_empty()
            && required.iter().all(|test| test.is_async);
        if may_be_slowed
            && !self.is_warm
            && self.pass_again(required, self.leading_to(required), false, done)?
        {
            required.clear();
        }
        Ok(())
    }

    fn must_pass(&self, file: &str) -> bool {
        !self.is_base_whole
            || self.purpose.counts_every_failure()
            || self.purpose != VerdictPurpose::Refactoring && self.required.contains(file)
    }

    /// The failures that are not old.
    fn not_in_base(
        &self,
        failures: &[TalliedTest],
        files: &[String],
        in_order: bool,
        done: &Reruns,
    ) -> Decided<Vec<TalliedTest>> {
        let mut old = failures.to_vec();
        let mut new = Vec::new();
        let run_in = |tree| {
            self.result(
                Rerun {
                    tree: Some(tree),
                    files: files.to_vec(),
                    in_order,
                },
                done,
            )
        };
        for tree in 0..self.trees {
            if old.is_empty() {
                break;
            }
            let before = run_in(tree)?;
            // with conflict markers it does not compile, and the other trees decide
            if (tree > 0 || self.sides > 0) && before.is_some_and(|run| !run.status.goes_on()) {
                continue;
            }
            new.extend(self.absent_from(before, &old));
            old.retain(|test| !new.contains(test));
        }
        if self.sides > 0 {
            for side in self.trees..self.trees + self.sides {
                if !old.is_empty() {
                    old = self.absent_from(run_in(side)?, &old);
                }
            }
            new.append(&mut old);
        }
        Ok(new)
    }

    fn absent_from(&self, before: Option<&SuiteRun>, failures: &[TalliedTest]) -> Vec<TalliedTest> {
        match before {
            Some(run) => self.failures_absent_from(&run.tally, failures),
            None => failures.to_vec(),
        }
    }

    /// A run in which no test failed, and that failed all the same.
    fn of_start(&self, done: &Reruns) -> Decided<Blame> {
        let output = &self.run.output;
        let is_in_source = is_source_error(output);
        if let Some(obstacle) = self
            .obstacle
            .clone()
            .filter(|obstacle| obstacle.is_certain && !is_in_source)
        {
            return Err(Undecided::Blocked(obstacle));
        }
        let broken = self.run.broken_file(self.files);
        let is_own = broken.is_some_and(|file| {
            self.purpose != VerdictPurpose::Refactoring && self.changed.contains(file)
        });
        let files = broken.map_or(self.files, std::slice::from_ref);
        let must_pass = is_own || self.must_pass(broken.map_or("", String::as_str));
        if must_pass
            || self.is_warm && broken.is_none()
            || !self.fails_to_start_in_base(files, done)?
        {
            return Ok(Blame {
                counts: true,
                ..Blame::default()
            });
        }
        let mut blame = Blame {
            left_out: broken.cloned(),
            ..Blame::default()
        };
        if let Some(file) = broken {
            let error = telling_line(&output[output.find(COMPILE_ERROR).unwrap_or(0)..])
                .unwrap_or_default();
            blame
                .tests
                .failing_before
                .push(format!("{file}: does not compile ({error})"));
        } else {
            return Err(Undecided::Blocked(Blocked::unexplained(
                "the tests do not start",
                output,
                self.obstacle.clone(),
            )));
        }
        Ok(blame)
    }

    fn fails_to_start_in_base(&self, files: &[String], done: &Reruns) -> Decided<bool> {
        let output = &self.run.output;
        let is_alike = |before: &SuiteRun| {
            before.status != VmStatus::Ok && is_same_failure(&before.output, output)
        };
        for tree in 0..self.trees + self.sides {
            let rerun = Rerun {
                tree: Some(tree),
                files: files.to_vec(),
                in_order: false,
            };
            let fails = self.result(rerun, done)?.is_some_and(is_alike);
            let is_side = tree >= self.trees;
            if fails == is_side {
                return Ok(fails);
            }
        }
        Ok(self.sides == 0)
    }

    /// A run that did not finish proves nothing, unless it has repeated a failure by then.
    fn result<'d>(&self, rerun: Rerun, done: &'d Reruns) -> Decided<Option<&'d SuiteRun>> {
        let Some((_, run)) = done.iter().find(|(known, _)| *known == rerun) else {
            return Err(Undecided::Needs(rerun));
        };
        let failures = self.run.tally.failures();
        let has_repeated = |run: &SuiteRun| {
            rerun.tree.is_none() && failures.iter().all(|test| run.tally.has_failed(&test.id))
        };
        if run
            .as_ref()
            .is_some_and(|run| run.timed_out && !has_repeated(run))
        {
            let what = failures
                .first()
                .map_or("mix test".to_owned(), TalliedTest::label);
            let how = rerun.tree.map_or("a second time", |_| "without the change");
            return Err(self.late(&format!(
                "{what} failed, and running it {how} did not finish"
            )));
        }
        Ok(run.as_ref())
    }

    /// All runs of the quickest failure must fit into the time limit.
    fn check_time(&self, failures: &[TalliedTest]) -> Decided<()> {
        let quickest = failures.iter().min_by_key(|test| test.time_us);
        match quickest
            .filter(|test| u128::from(test.time_us) * RUNS_OF_A_FAILURE > self.limit.as_micros())
        {
            None => Ok(()),
            Some(test) => Err(self.late(&format!(
                "{} failed after {} s, too slowly to compare it with the old code",
                test.label(),
                test.time_us / 1_000_000
            ))),
        }
    }

    fn late(&self, what: &str) -> Undecided {
        Undecided::Blocked(Blocked::tests_out_of_time(what, self.limit.as_secs()))
    }
}

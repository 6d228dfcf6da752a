//! What the measuring run printed.

use super::{
    Coverage, Fate, FunctionCoverage, Judged, MeasuredFile, Measurement, MeasurementRequest, Reach,
    TestLines,
};
use serde::Deserialize;

/// In `stopped` when the run gave neither its end nor a reason; whoever ran it may know more.
pub const CUT_SHORT: &str = "the run was cut short";
/// Most lines or tests that one line of the run may name.
const PLACES_MAX: usize = 100_000;

/// One line of the run.
#[derive(Debug, Deserialize)]
#[serde(untagged)]
enum OutputLine {
    Mutant {
        #[serde(rename = "aiex_mutant")]
        id: usize,
        end: Fate,
        #[serde(default)]
        before: bool,
        #[serde(default)]
        by: Chosen,
    },
    Fact(Fact),
}

/// Some of a list that both sides know, by their places in it, such as `0-3,7`: lines that can be reached, or judged
/// tests in the order in which they were told.
#[derive(Debug, Default, Deserialize)]
#[serde(transparent)]
struct Chosen(String);

impl Chosen {
    fn places(&self) -> Vec<u32> {
        let runs = self.0.split(',').filter_map(|run| {
            let (from, to) = run.split_once('-').unwrap_or((run, run));
            Some(from.parse::<u32>().ok()?..=to.parse().ok()?)
        });
        runs.flatten().take(PLACES_MAX).collect()
    }
}

#[derive(Debug, Deserialize)]
#[serde(tag = "aiex_measure", rename_all = "snake_case")]
enum Fact {
    Failing {
        module: String,
        name: String,
    },
    Before {
        hit: Chosen,
    },
    Test {
        name: String,
        hit: Chosen,
    },
    Lines {
        subject: usize,
        lines: usize,
        hit: usize,
        functions: String,
        missed: Vec<u32>,
    },
    Unfit {
        subject: usize,
        reason: String,
    },
    Left {
        count: usize,
    },
    Stopped {
        reason: String,
    },
    Finished,
}

/// Finds the run's lines in whatever else it prints. A run that was cut short says so in `stopped`.
pub fn read(wanted: &MeasurementRequest, printed: &str) -> Measurement {
    let mut found = Measurement::default();
    let mut finished = false;
    let lines = printed
        .lines()
        .filter_map(|line| line.find("{\"aiex_").map(|at| &line[at..]));
    for line in lines {
        let mut values = serde_json::Deserializer::from_str(line).into_iter::<OutputLine>();
        match values.next() {
            Some(Ok(OutputLine::Mutant {
                id,
                end,
                before,
                by,
            })) => {
                let tests = by.places().into_iter();
                let tests = tests.filter_map(|place| found.tests.get(place as usize));
                let noticed_by = tests.map(|test| test.name.clone()).collect();
                let mutant = wanted.mutants.get(id);
                found.mutants.extend(mutant.map(|mutant| Judged {
                    mutant: mutant.clone(),
                    fate: end,
                    noticed_before: before,
                    noticed_by,
                }));
            }
            Some(Ok(OutputLine::Fact(Fact::Finished))) => finished = true,
            Some(Ok(OutputLine::Fact(fact))) => found.add(&wanted.subjects, fact),
            _ => {}
        }
    }
    if !finished && found.stopped.is_none() {
        found.stopped = Some(CUT_SHORT.to_owned());
    }
    found
}

impl Measurement {
    fn add(&mut self, subjects: &[MeasuredFile], fact: Fact) {
        match fact {
            Fact::Failing { module, name } => self.failing.push(format!("{module}: {name}")),
            Fact::Before { hit } => self.before = hit.places(),
            Fact::Test { name, hit } => self.tests.push(TestLines {
                name,
                lines: hit.places(),
            }),
            Fact::Unfit { subject, reason } => {
                let path = subjects.get(subject).map(|subject| subject.path.clone());
                self.unfit.extend(path.map(|path| (path, reason)));
            }
            Fact::Left { count } => self.left = count,
            Fact::Stopped { reason } => self.stopped = Some(reason),
            Fact::Finished => {}
            Fact::Lines {
                subject,
                lines,
                hit,
                functions,
                missed,
            } => self.coverage.extend(subjects.get(subject).map(|subject| {
                let functions = subject.functions.iter().zip(functions.chars());
                Coverage {
                    path: subject.path.clone(),
                    lines,
                    reached: hit,
                    missed,
                    functions: functions
                        .map(|(function, letter)| FunctionCoverage {
                            module: function.module.clone(),
                            function: function.signature(),
                            line: function.line(),
                            is_public: function.is_public,
                            reach: reach(letter),
                        })
                        .collect(),
                }
            })),
        }
    }
}

const fn reach(letter: char) -> Reach {
    match letter {
        'w' => Reach::Whole,
        'p' => Reach::Partly,
        'n' => Reach::Never,
        _ => Reach::Uncounted,
    }
}

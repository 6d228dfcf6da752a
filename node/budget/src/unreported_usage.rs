//! What this node knows of its attempts and the cluster does not yet. Pure: the journal's lines are its only way to change.
//!
//! An attempt is opened before it is sent and closed when it ended, each by one line. From time to time the closed ones become
//! a report to the cluster, which has a number so that it counts once. What is open when the lines end is an attempt of a
//! process that died: nobody knows what became of it, and it is closed as uncertain.

use std::collections::BTreeMap;

use aiex_coordinator::{Addition, SUMS_PER_ADDITION};
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::usage::{Figures, Row};

/// One line of the journal.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum JournalLine {
    /// Whose reports these are; the first line.
    Writer { id: Uuid, reported: u64 },
    /// An attempt is about to be sent.
    Opened {
        id: u64,
        row: Row,
        expected: Figures,
    },
    /// An attempt ended.
    Closed { id: u64, row: Row, figures: Figures },
    /// What was closed up to here is the report of that number, as much of it as fits.
    Report { number: u64 },
    /// The cluster has it.
    Reported,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Tally {
    writer: Uuid,
    /// The number of the last report.
    number: u64,
    open: BTreeMap<u64, (Row, Figures)>,
    closed: BTreeMap<Row, Figures>,
    /// On its way to the cluster.
    report: Option<BTreeMap<Row, Figures>>,
}

impl Tally {
    pub(crate) fn take(&mut self, line: JournalLine) {
        match line {
            JournalLine::Writer { id, reported } => (self.writer, self.number) = (id, reported),
            JournalLine::Opened { id, row, expected } => {
                self.open.insert(id, (row, expected));
            }
            JournalLine::Closed { id, row, figures } => {
                self.open.remove(&id);
                if figures != Figures::default() {
                    *self.closed.entry(row).or_default() += figures;
                }
            }
            JournalLine::Report { number } => {
                self.number = number;
                let mut report = std::mem::take(&mut self.closed);
                if let Some((row, _)) = report.iter().nth(SUMS_PER_ADDITION) {
                    let row = row.clone();
                    self.closed = report.split_off(&row);
                }
                self.report = Some(report);
            }
            JournalLine::Reported => self.report = None,
        }
    }

    /// The line that begins the next report; `None` while there is nothing new, or one is on its way.
    pub(crate) fn next_report(&self) -> Option<JournalLine> {
        let is_due = self.report.is_none() && !self.closed.is_empty();
        is_due.then_some(JournalLine::Report {
            number: self.number + 1,
        })
    }

    /// The report on its way.
    pub(crate) fn report(&self) -> Option<Addition> {
        let report = self.report.as_ref()?;
        let sums = report.iter().map(|(row, figures)| figures.to_sum(row));
        Some(Addition {
            writer: self.writer.into_bytes(),
            number: self.number,
            sums: sums.collect(),
            forget_below: Vec::new(),
        })
    }

    /// Lines that close what a process left open that has died.
    pub(crate) fn last_words(&self) -> Vec<JournalLine> {
        let close = |(id, (row, expected)): (&u64, &(Row, Figures))| JournalLine::Closed {
            id: *id,
            row: row.clone(),
            figures: Figures {
                calls: 1,
                uncertain_calls: 1,
                margin_micro_usd: expected.micro_usd,
                ..Figures::default()
            },
        };
        self.open.iter().map(close).collect()
    }

    /// The same in as few lines as possible; only between two reports.
    pub(crate) fn short(&self) -> Vec<JournalLine> {
        let writer = JournalLine::Writer {
            id: self.writer,
            reported: self.number,
        };
        let open = self
            .open
            .iter()
            .map(|(id, (row, expected))| JournalLine::Opened {
                id: *id,
                row: row.clone(),
                expected: *expected,
            });
        let closed = self
            .closed
            .iter()
            .map(|(row, figures)| JournalLine::Closed {
                id: 0,
                row: row.clone(),
                figures: *figures,
            });
        std::iter::once(writer).chain(open).chain(closed).collect()
    }

    pub(crate) const fn is_reporting(&self) -> bool {
        self.report.is_some()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn row(user: &str) -> Row {
        Row {
            user: user.to_owned(),
            ..Row::default()
        }
    }

    fn cost(micro_usd: u64) -> Figures {
        Figures {
            calls: 1,
            micro_usd,
            ..Figures::default()
        }
    }

    fn closed(id: u64, user: &str, micro_usd: u64) -> JournalLine {
        let (row, figures) = (row(user), cost(micro_usd));
        JournalLine::Closed { id, row, figures }
    }

    fn opened(id: u64, user: &str, micro_usd: u64) -> JournalLine {
        let (row, expected) = (row(user), cost(micro_usd));
        JournalLine::Opened { id, row, expected }
    }

    fn after(lines: impl IntoIterator<Item = JournalLine>) -> Tally {
        let mut tally = Tally::default();
        for line in lines {
            tally.take(line);
        }
        tally
    }

    /// Wherever a process dies, the next one says the same number for the same sums, and nothing is lost or said twice.
    #[test]
    fn whatever_line_is_the_last_the_sums_come_out_whole() {
        let lines = [
            opened(1, "ana", 9),
            opened(2, "bob", 9),
            closed(1, "ana", 5),
            JournalLine::Report { number: 1 },
            opened(3, "ana", 9),
            closed(2, "bob", 2),
            JournalLine::Reported,
            closed(3, "ana", 4),
            JournalLine::Report { number: 2 },
            JournalLine::Reported,
        ];
        for end in 0..=lines.len() {
            let mut heard: BTreeMap<u64, Addition> = BTreeMap::new();
            let mut hear = |tally: &Tally| {
                let Some(report) = tally.report() else { return };
                let before = heard.entry(report.number).or_insert(report.clone());
                assert_eq!(*before, report, "a number has one meaning");
            };
            let mut tally = Tally::default();
            for line in &lines[..end] {
                tally.take(line.clone());
                hear(&tally);
            }
            // the next process
            let mut tally = after(lines[..end].iter().cloned());
            for line in tally.last_words() {
                tally.take(line);
            }
            loop {
                hear(&tally);
                tally.take(JournalLine::Reported);
                match tally.next_report() {
                    Some(line) => tally.take(line),
                    None => break,
                }
            }
            let figures = |index: usize| -> u64 {
                let sums = heard.values().flat_map(|report| &report.sums);
                sums.map(|(_, figures)| figures[index]).sum()
            };
            let begun = lines[..end]
                .iter()
                .filter(|line| matches!(line, JournalLine::Opened { .. }));
            assert_eq!(figures(0), begun.count() as u64, "{end} lines");
            let ended = lines[..end].iter().map(|line| match line {
                JournalLine::Closed { figures, .. } => figures.micro_usd,
                _ => 0,
            });
            assert_eq!(figures(4), ended.sum::<u64>(), "{end} lines");
            assert_eq!(figures(7), figures(5) * 9, "{end} lines");
        }
    }

    #[test]
    fn the_short_form_says_the_same() {
        let tally = after([
            opened(1, "ana", 9),
            closed(2, "bob", 2),
            closed(3, "bob", 2),
            JournalLine::Report { number: 1 },
            JournalLine::Reported,
            closed(4, "bob", 3),
            closed(5, "bob", 4),
        ]);
        assert!(tally.short().len() == 3, "{:?}", tally.short());
        assert_eq!(after(tally.short()), tally);
    }

    #[test]
    fn what_does_not_fit_waits_for_the_next_report() {
        let rows = SUMS_PER_ADDITION as u64 + 3;
        let mut tally = after((0..rows).map(|id| closed(id, &id.to_string(), 1)));
        let mut sizes = Vec::new();
        while let Some(line) = tally.next_report() {
            tally.take(line);
            sizes.push(tally.report().unwrap().sums.len());
            tally.take(JournalLine::Reported);
        }
        assert_eq!(sizes, [SUMS_PER_ADDITION, 3]);
    }
}

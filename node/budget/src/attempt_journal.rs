//! The file in which attempts are written down before they are sent. It survives the death of the process; what the cluster
//! has heard of is dropped from it.

use std::{
    fs::File,
    io::{self, Read, Seek, SeekFrom, Write},
    path::{Path, PathBuf},
    sync::atomic::{AtomicU64, Ordering},
};

use aiex_coordinator::Addition;
use tokio::sync::{mpsc, oneshot};
use uuid::Uuid;

use crate::{
    tasks,
    unreported_usage::{JournalLine, Tally},
    usage::{Figures, Row},
};

/// A longer file is written anew as soon as the cluster has heard everything.
const FILE_BYTES_MAX: u64 = 4 << 20;

/// The door to the file. Clones are the same; the file is closed behind the last one.
#[derive(Clone, Debug)]
pub(crate) struct Journal {
    /// Unbounded, because ends of attempts cannot wait; there are never more than attempts under way.
    wishes: mpsc::UnboundedSender<JournalCommand>,
    last_id: std::sync::Arc<AtomicU64>,
}

/// An attempt that was written down. It has to be closed.
#[derive(Debug)]
pub(crate) struct OpenAttempt {
    pub(crate) id: u64,
    pub(crate) row: Row,
    pub(crate) expected: Figures,
}

enum JournalCommand {
    Write(JournalLine, Option<oneshot::Sender<()>>),
    /// Answered with what the cluster should hear next, and the file, which has to reach the disk before.
    Report(oneshot::Sender<Option<(Addition, File)>>),
}

impl Journal {
    /// Opens the file at `path`, or begins it. What the last process left open is closed as uncertain.
    ///
    /// # Errors
    /// Those of the disk.
    pub(crate) fn open(path: &Path) -> io::Result<Self> {
        let mut book = Book::open(path)?;
        let (wishes, mut waiting) = mpsc::unbounded_channel();
        tasks::keep_journal(move || {
            while let Some(wish) = waiting.blocking_recv() {
                book.grant(wish);
            }
        });
        Ok(Self {
            wishes,
            last_id: std::sync::Arc::default(),
        })
    }

    /// Writes down an attempt that may be sent as soon as the receiver resolves.
    pub(crate) fn begin(
        &self,
        row: Row,
        expected: Figures,
    ) -> (OpenAttempt, oneshot::Receiver<()>) {
        let id = self.last_id.fetch_add(1, Ordering::Relaxed) + 1;
        let line = JournalLine::Opened {
            id,
            row: row.clone(),
            expected,
        };
        let (written, is_written) = oneshot::channel();
        self.wish(JournalCommand::Write(line, Some(written)));
        (OpenAttempt { id, row, expected }, is_written)
    }

    /// Writes down what became of it.
    pub(crate) fn end(&self, entry: OpenAttempt, figures: Figures) {
        let OpenAttempt { id, row, .. } = entry;
        self.wish(JournalCommand::Write(
            JournalLine::Closed { id, row, figures },
            None,
        ));
    }

    /// Returns what the cluster should hear next, once it is safe on this disk.
    pub(crate) async fn next_report(&self) -> Option<Addition> {
        let (reply, told) = oneshot::channel();
        self.wish(JournalCommand::Report(reply));
        let (report, file) = told.await.ok().flatten()?;
        match tasks::sync(file).await {
            Ok(()) => Some(report),
            Err(error) => {
                tracing::warn!(%error, "the journal of model calls did not reach the disk");
                None
            }
        }
    }

    /// Notes that the cluster has the last report.
    pub(crate) fn reported(&self) {
        self.wish(JournalCommand::Write(JournalLine::Reported, None));
    }

    fn wish(&self, wish: JournalCommand) {
        // The keeper outlives everybody who can ask, unless it panicked; then nothing can be written down.
        if self.wishes.send(wish).is_err() {
            tracing::error!("the writer of the usage journal has stopped");
        }
    }
}

/// The file, and what its lines come to.
struct Book {
    path: PathBuf,
    file: File,
    bytes: u64,
    tally: Tally,
}

impl Book {
    fn open(path: &Path) -> io::Result<Self> {
        let mut options = File::options();
        options.read(true).write(true).create(true).truncate(false);
        let mut file = options.open(path)?;
        let mut text = Vec::new();
        file.read_to_end(&mut text)?;
        let mut tally = Tally::default();
        let mut bytes = 0;
        for line in text.split_inclusive(|byte| *byte == b'\n') {
            // A process may die in the middle of its last line.
            let whole = line.strip_suffix(b"\n").map(serde_json::from_slice);
            let Some(Ok(read)) = whole else { break };
            tally.take(read);
            bytes += line.len() as u64;
        }
        file.set_len(bytes)?;
        file.seek(SeekFrom::Start(bytes))?;
        let mut book = Self {
            path: path.to_owned(),
            file,
            bytes,
            tally,
        };
        if bytes == 0 {
            book.write(JournalLine::Writer {
                id: Uuid::new_v4(),
                reported: 0,
            });
        }
        for line in book.tally.last_words() {
            book.write(line);
        }
        Ok(book)
    }

    fn grant(&mut self, wish: JournalCommand) {
        match wish {
            JournalCommand::Write(line, written) => {
                self.write(line);
                if let Some(written) = written {
                    let _ = written.send(());
                }
                if self.bytes > FILE_BYTES_MAX && !self.tally.is_reporting() {
                    self.shorten();
                }
            }
            JournalCommand::Report(reply) => {
                if let Some(line) = self.tally.next_report() {
                    self.write(line);
                }
                let report = self.tally.report();
                let _ = reply.send(report.and_then(|it| Some((it, self.file.try_clone().ok()?))));
            }
        }
    }

    /// Counts a line although it may not reach the file: then it is lost only if the process dies as well.
    fn write(&mut self, line: JournalLine) {
        if let Err(error) = write(&mut self.file, &line).map(|bytes| self.bytes += bytes) {
            tracing::warn!(%error, "could not write a model call to the usage journal");
        }
        self.tally.take(line);
    }

    fn shorten(&mut self) {
        match rewritten(&self.path, &self.tally) {
            Ok((file, bytes)) => (self.file, self.bytes) = (file, bytes),
            Err(error) => {
                tracing::warn!(%error, "the journal of model calls cannot be shortened");
                // Not again for every line.
                self.bytes = 0;
            }
        }
    }
}

fn write(file: &mut File, line: &JournalLine) -> io::Result<u64> {
    let mut text = serde_json::to_vec(line)?;
    text.push(b'\n');
    file.write_all(&text)?;
    Ok(text.len() as u64)
}

/// Puts a new file in the place of the old one, all or nothing.
fn rewritten(path: &Path, tally: &Tally) -> io::Result<(File, u64)> {
    let beside = path.with_extension("new");
    let mut file = File::create(&beside)?;
    let mut bytes = 0;
    for line in tally.short() {
        bytes += write(&mut file, &line)?;
    }
    file.sync_data()?;
    std::fs::rename(&beside, path)?;
    // A power cut could bring the old file back, whose next report has a number that the cluster has heard. The new file
    // is in use from here on, whether or not the folder can be synced.
    let folder = path
        .parent()
        .map_or(Ok(()), |it| File::open(it)?.sync_all());
    if let Err(error) = folder {
        tracing::warn!(%error, "the folder of the journal of model calls cannot be synced");
    }
    Ok((file, bytes))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn row() -> Row {
        Row {
            user: "ana".to_owned(),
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

    #[tokio::test]
    async fn a_process_that_dies_in_mid_line_leaves_nothing_unexplained() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("journal");
        let journal = Journal::open(&path).unwrap();
        let (ended, _) = journal.begin(row(), cost(90));
        journal.end(ended, cost(50));
        let (_open, written) = journal.begin(row(), cost(70));
        written.await.unwrap();
        let first = journal.next_report().await.unwrap();
        // The other process sees the file as it is, with half a line more.
        let copy = dir.path().join("copy");
        let mut text = std::fs::read(&path).unwrap();
        text.extend_from_slice(br#"{"Closed":{"id":2,"#);
        std::fs::write(&copy, text).unwrap();
        let next = Journal::open(&copy).unwrap();
        assert_eq!(next.next_report().await.as_ref(), Some(&first), "again");
        next.reported();
        let second = next.next_report().await.unwrap();
        assert_eq!((second.writer, second.number), (first.writer, 2));
        let lost = Figures {
            calls: 1,
            uncertain_calls: 1,
            margin_micro_usd: 70,
            ..Figures::default()
        };
        assert_eq!(second.sums, [lost.to_sum(&row())]);
        next.reported();
        assert_eq!(next.next_report().await, None);
    }

    #[test]
    fn a_shorter_file_says_the_same() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("journal");
        let mut book = Book::open(&path).unwrap();
        for id in 1..50 {
            let (row, figures) = (row(), cost(id));
            book.write(JournalLine::Closed { id, row, figures });
        }
        let long = book.bytes;
        book.shorten();
        assert!(book.bytes < long / 10);
        book.write(JournalLine::Report { number: 1 });
        let report = book.tally.report();
        assert_eq!(Book::open(&path).unwrap().tally.report(), report);
    }
}

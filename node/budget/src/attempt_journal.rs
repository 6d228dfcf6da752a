//! The file in which attempts are written down before they are sent. It survives the death of the process; what the cluster
//! has heard of is dropped from it.
//!
//! It has no thread of its own. Lines wait in memory until an attempt has to be in the file or a report is made, and then
//! go in one write. So a crash may lose the ends of the last second, and those attempts count as uncertain.

use std::{
    fs::File,
    io::{self, Read, Seek, SeekFrom, Write},
    path::{Path, PathBuf},
    sync::{
        Arc, Mutex, MutexGuard, PoisonError,
        atomic::{AtomicU64, Ordering},
    },
};

use aiex_coordinator::Addition;
use uuid::Uuid;

use crate::{
    tasks,
    unreported_usage::{JournalLine, Tally},
    usage::{Figures, Row},
};

/// A longer file is written anew as soon as the cluster has heard everything.
const FILE_BYTES_MAX: u64 = 4 << 20;
const LINE_BYTES_USUAL: usize = 320;

/// The door to the file. Clones are the same; the file is written and closed behind the last one.
#[derive(Clone)]
pub(crate) struct Journal(Arc<JournalFile>);

struct JournalFile {
    /// Hardly more than the attempts under way: each beginning is followed by a write.
    unwritten: Mutex<Vec<JournalLine>>,
    /// Held during file work, so never by an async worker.
    book: Mutex<Book>,
    last_id: AtomicU64,
}

/// An attempt that was begun. It has to be closed.
#[derive(Debug)]
pub(crate) struct OpenAttempt {
    pub(crate) id: u64,
    pub(crate) row: Row,
    pub(crate) expected: Figures,
}

/// The line of an attempt, which has to be in the journal before the attempt is sent.
#[must_use = "write it before the attempt is sent"]
pub struct UnwrittenAttempt(Journal);

impl UnwrittenAttempt {
    /// Writes it, with all other lines that wait. Blocks.
    pub fn write(self) {
        drop(self.0.0.written());
    }
}

impl Journal {
    /// Opens the file at `path`, or begins it. What the last process left open is closed as uncertain.
    ///
    /// # Errors
    /// Those of the disk.
    pub(crate) fn open(path: &Path) -> io::Result<Self> {
        Ok(Self(Arc::new(JournalFile {
            unwritten: Mutex::default(),
            book: Mutex::new(Book::open(path)?),
            last_id: AtomicU64::default(),
        })))
    }

    /// Begins an attempt, which may be sent once its line is written.
    pub(crate) fn begin(&self, row: Row, expected: Figures) -> (OpenAttempt, UnwrittenAttempt) {
        let id = self.0.last_id.fetch_add(1, Ordering::Relaxed) + 1;
        lock(&self.0.unwritten).push(JournalLine::Opened {
            id,
            row: row.clone(),
            expected,
        });
        (
            OpenAttempt { id, row, expected },
            UnwrittenAttempt(self.clone()),
        )
    }

    /// Notes what became of it.
    pub(crate) fn end(&self, entry: OpenAttempt, figures: Figures) {
        let OpenAttempt { id, row, .. } = entry;
        lock(&self.0.unwritten).push(JournalLine::Closed { id, row, figures });
    }

    /// Counts something that was no attempt. No attempt has the id 0.
    pub(crate) fn add(&self, row: Row, figures: Figures) {
        lock(&self.0.unwritten).push(JournalLine::Closed {
            id: 0,
            row,
            figures,
        });
    }

    /// Returns what the cluster should hear next, once it is safe on this disk.
    pub(crate) async fn next_report(&self) -> Option<Addition> {
        let file = Arc::clone(&self.0);
        let report = tasks::on_disk(move || file.next_report()).await;
        report.unwrap_or_else(|error| {
            tracing::warn!(%error, "could not write the model usage log to disk");
            None
        })
    }

    /// Notes that the cluster has the last report.
    pub(crate) fn reported(&self) {
        lock(&self.0.unwritten).push(JournalLine::Reported);
    }
}

impl JournalFile {
    /// Returns the book with every line that waited. Blocks.
    fn written(&self) -> MutexGuard<'_, Book> {
        // The book first: whoever has taken my line has written it before I get the book.
        let mut book = lock(&self.book);
        let lines = std::mem::take(&mut *lock(&self.unwritten));
        book.write(lines);
        if book.bytes > FILE_BYTES_MAX && !book.tally.is_reporting() {
            book.shorten();
        }
        book
    }

    fn next_report(&self) -> io::Result<Option<Addition>> {
        let mut book = self.written();
        let line = book.tally.next_report();
        book.write(line.into_iter().collect());
        let Some(report) = book.tally.report() else {
            return Ok(None);
        };
        let file = book.file.try_clone()?;
        // Attempts do not wait for the sync.
        drop(book);
        file.sync_data()?;
        Ok(Some(report))
    }
}

impl Drop for JournalFile {
    fn drop(&mut self) {
        drop(self.written());
    }
}

fn lock<T>(shared: &Mutex<T>) -> MutexGuard<'_, T> {
    shared.lock().unwrap_or_else(PoisonError::into_inner)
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
            book.write(vec![JournalLine::Writer {
                id: Uuid::new_v4(),
                reported: 0,
            }]);
        }
        book.write(book.tally.last_words());
        Ok(book)
    }

    /// Counts lines although they may not reach the file: then they are lost only if the process dies as well.
    fn write(&mut self, lines: Vec<JournalLine>) {
        if let Err(error) = write(&mut self.file, &lines).map(|bytes| self.bytes += bytes) {
            tracing::warn!(%error, "could not write a model call to the usage log on disk");
        }
        lines.into_iter().for_each(|line| self.tally.take(line));
    }

    fn shorten(&mut self) {
        match rewritten(&self.path, &self.tally) {
            Ok((file, bytes)) => (self.file, self.bytes) = (file, bytes),
            Err(error) => {
                tracing::warn!(%error, "could not truncate the model usage log");
                // Not again for every line.
                self.bytes = 0;
            }
        }
    }
}

fn write(file: &mut File, lines: &[JournalLine]) -> io::Result<u64> {
    let mut text = Vec::with_capacity(lines.len() * LINE_BYTES_USUAL);
    for line in lines {
        serde_json::to_writer(&mut text, line)?;
        text.push(b'\n');
    }
    file.write_all(&text)?;
    Ok(text.len() as u64)
}

/// Puts a new file in the place of the old one, all or nothing.
fn rewritten(path: &Path, tally: &Tally) -> io::Result<(File, u64)> {
    let beside = path.with_extension("new");
    let mut file = File::create(&beside)?;
    let bytes = write(&mut file, &tally.short())?;
    file.sync_data()?;
    std::fs::rename(&beside, path)?;
    // A power cut could bring the old file back, whose next report has a number that the cluster has heard. The new file
    // is in use from here on, whether or not the folder can be synced.
    let folder = path
        .parent()
        .map_or(Ok(()), |it| File::open(it)?.sync_all());
    if let Err(error) = folder {
        tracing::warn!(%error, "could not sync the model usage log's directory");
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
        let (_open, line) = journal.begin(row(), cost(70));
        line.write();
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
    fn an_end_is_written_with_the_next_beginning_or_when_the_journal_closes() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("journal");
        let journal = Journal::open(&path).unwrap();
        let in_file = || {
            let text = std::fs::read_to_string(&path).unwrap();
            ["Opened", "Closed"].map(|kind| text.matches(kind).count())
        };
        for number in 1..=2 {
            let (attempt, line) = journal.begin(row(), cost(90));
            line.write();
            journal.end(attempt, cost(50));
            assert_eq!(in_file(), [number, number - 1]);
        }
        drop(journal);
        assert_eq!(in_file(), [2, 2]);
    }

    #[test]
    fn a_shorter_file_says_the_same() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("journal");
        let mut book = Book::open(&path).unwrap();
        for id in 1..50 {
            let (row, figures) = (row(), cost(id));
            book.write(vec![JournalLine::Closed { id, row, figures }]);
        }
        let long = book.bytes;
        book.shorten();
        assert!(book.bytes < long / 10);
        book.write(vec![JournalLine::Report { number: 1 }]);
        let report = book.tally.report();
        assert_eq!(Book::open(&path).unwrap().tally.report(), report);
    }
}

//! Lines on their way to the audit log, in files that are named in the order of their making.
//!
//! One thread writes whatever waits at once. A closed file never changes, so its name tells a repeat after a crash.

use crate::{Error, tasks};
use std::fs::{self, DirBuilder, File};
use std::io::{self, Write as _};
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, mpsc};
use tokio::sync::oneshot;

const FILE_BYTES: usize = 1 << 20;
const WAITING_MAX: usize = 16_384;

/// What a record has survived once its writer goes on.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Durability {
    /// The death of the process.
    Written,
    /// A loss of power too.
    Synced,
}

/// What is written at once.
pub(crate) struct SpoolWrite {
    /// Each with its end of line.
    pub(crate) lines: Vec<u8>,
    pub(crate) records: usize,
    pub(crate) durability: Durability,
    /// File work of the caller's, which the writer does before.
    pub(crate) before: Option<Box<dyn FnOnce() + Send>>,
}

enum SpoolRequest {
    Write(SpoolWrite, oneshot::Sender<Result<(), Error>>),
    /// Lists the closed files, after closing the open one if asked to.
    List(bool, oneshot::Sender<io::Result<Vec<PathBuf>>>),
}

pub(crate) struct Spool {
    requests: mpsc::SyncSender<SpoolRequest>,
    bytes: Arc<AtomicU64>,
}

impl Spool {
    /// Blocks.
    pub(crate) fn open(folder: PathBuf, bytes_max: u64) -> io::Result<Self> {
        DirBuilder::new()
            .recursive(true)
            .mode(0o700)
            .create(&folder)?;
        let ((requests, waiting), bytes) = (mpsc::sync_channel(WAITING_MAX), Arc::default());
        let writer = SpoolWriter {
            folder,
            open: None,
            bytes: Arc::clone(&bytes),
            bytes_max,
        };
        writer.closed_files()?;
        tasks::spool_writer(move || writer.run(&waiting))?;
        Ok(Self { requests, bytes })
    }

    /// The lines are written whether or not the answer is awaited.
    pub(crate) fn write(
        &self,
        write: SpoolWrite,
    ) -> impl Future<Output = Result<(), Error>> + use<> {
        let ((done, answer), records) = (oneshot::channel(), write.records);
        if self
            .requests
            .try_send(SpoolRequest::Write(write, done))
            .is_err()
        {
            count_unwritten(records);
        }
        async { answer.await.map_err(|_| stalled())? }
    }

    pub(crate) async fn files(&self, close: bool) -> Result<Vec<PathBuf>, Error> {
        let (done, answer) = oneshot::channel();
        self.requests
            .try_send(SpoolRequest::List(close, done))
            .map_err(|_| stalled())?;
        Ok(answer.await.map_err(|_| stalled())??)
    }

    /// As of the last write or list.
    pub(crate) fn bytes(&self) -> u64 {
        self.bytes.load(Ordering::Relaxed)
    }
}

struct SpoolWriter {
    folder: PathBuf,
    open: Option<OpenSegment>,
    bytes: Arc<AtomicU64>,
    bytes_max: u64,
}

struct OpenSegment {
    path: PathBuf,
    file: File,
    bytes: usize,
    is_name_synced: bool,
}

impl SpoolWriter {
    fn run(mut self, waiting: &mpsc::Receiver<SpoolRequest>) {
        while let Ok(first) = waiting.recv() {
            let (mut lines, mut writers, mut listers) = (Vec::new(), Vec::new(), Vec::new());
            let (mut records, mut sync) = (0, false);
            for request in [first]
                .into_iter()
                .chain(waiting.try_iter().take(WAITING_MAX))
            {
                match request {
                    SpoolRequest::Write(write, done) => {
                        if let Some(work) = write.before {
                            work();
                        }
                        lines.extend(write.lines);
                        records += write.records;
                        sync |= write.durability == Durability::Synced;
                        writers.push(done);
                    }
                    SpoolRequest::List(close, done) => listers.push((close, done)),
                }
            }
            if !writers.is_empty() {
                let written = self
                    .write(&lines, sync)
                    .inspect_err(|_| count_unwritten(records));
                for done in writers {
                    drop(done.send(written.as_ref().copied().map_err(Error::from)));
                }
            }
            for (close, done) in listers {
                self.open.take_if(|_| close);
                drop(done.send(self.closed_files()));
            }
        }
    }

    /// A file in which a write failed is closed: only its last line can be torn.
    fn write(&mut self, lines: &[u8], sync: bool) -> io::Result<()> {
        if self.bytes.load(Ordering::Relaxed) >= self.bytes_max {
            return Err(io::Error::other(
                "this node's disk buffer for audit records is full (audit.spool_bytes_max)",
            ));
        }
        let mut open = self
            .open
            .take()
            .map_or_else(|| OpenSegment::create(&self.folder), Ok)?;
        open.file.write_all(lines)?;
        open.bytes += lines.len();
        self.bytes.fetch_add(lines.len() as u64, Ordering::Relaxed);
        if sync {
            open.file.sync_data()?;
            if !std::mem::replace(&mut open.is_name_synced, true) {
                File::open(&self.folder)?.sync_all()?;
            }
        }
        self.open = Some(open).filter(|open| open.bytes < FILE_BYTES);
        Ok(())
    }

    fn closed_files(&self) -> io::Result<Vec<PathBuf>> {
        let mut files: Vec<_> = fs::read_dir(&self.folder)?
            .map(|file| Ok(file?.path()))
            .collect::<io::Result<_>>()?;
        self.bytes.store(
            files
                .iter()
                .flat_map(fs::metadata)
                .map(|file| file.len())
                .sum(),
            Ordering::Relaxed,
        );
        files.retain(|path| {
            path.is_file() && self.open.as_ref().is_none_or(|open| open.path != *path)
        });
        files.sort();
        Ok(files)
    }
}

impl OpenSegment {
    fn create(folder: &Path) -> io::Result<Self> {
        let path = folder.join(uuid::Uuid::now_v7().simple().to_string());
        Ok(Self {
            file: File::create_new(&path)?,
            path,
            bytes: 0,
            is_name_synced: false,
        })
    }
}

fn stalled() -> Error {
    Error::Spool("the disk is too slow".to_owned())
}

fn count_unwritten(records: usize) {
    metrics::counter!("aiex_audit_unwritten_total").increment(records as u64);
}

#[cfg(test)]
mod tests {
    use super::*;

    fn line(text: &str, durability: Durability) -> SpoolWrite {
        SpoolWrite {
            lines: format!("{text}\n").into_bytes(),
            records: 1,
            durability,
            before: None,
        }
    }

    #[tokio::test]
    async fn the_callers_own_work_is_done_when_its_line_is_written() {
        let folder = tempfile::tempdir().unwrap();
        let spool = Spool::open(folder.path().to_owned(), 100).unwrap();
        let (done, is_done) = mpsc::channel();
        let write = SpoolWrite {
            before: Some(Box::new(move || done.send(()).unwrap())),
            ..line("first", Durability::Written)
        };
        spool.write(write).await.unwrap();
        is_done.try_recv().unwrap();
    }

    #[tokio::test]
    async fn a_full_spool_refuses_until_its_files_are_gone_also_after_a_restart() {
        let folder = tempfile::tempdir().unwrap();
        let open = || Spool::open(folder.path().to_owned(), 4).unwrap();
        open()
            .write(line("first", Durability::Synced))
            .await
            .unwrap();
        let spool = open();
        let write = || spool.write(line("second", Durability::Written));
        assert!(
            write()
                .await
                .unwrap_err()
                .to_string()
                .contains("spool_bytes_max")
        );
        let files = spool.files(false).await.unwrap();
        assert_eq!(fs::read(&files[0]).unwrap(), b"first\n");
        fs::remove_file(&files[0]).unwrap();
        spool.files(false).await.unwrap();
        write().await.unwrap();
        assert!(spool.files(false).await.unwrap().is_empty());
        assert_eq!(spool.files(true).await.unwrap().len(), 1);
    }
}

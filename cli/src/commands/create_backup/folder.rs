//! A folder of backups, held by one writer: names them, remembers where the chain ends, and removes old ones.

use super::TakenBackup;
use super::file_names::{BackupName, expired};
use crate::commands::new_file;
use crate::error::Error;
use aiex_proto::code::ErrorCode;
use bytes::Bytes;
use jiff::civil::DateTime;
use jiff::tz::TimeZone;
use jiff::{SignedDuration, Timestamp};
use std::collections::BTreeSet;
use std::fs::{self, File, TryLockError};
use std::io;
use std::path::{Path, PathBuf};

/// See the module's text. The lock ends with it.
pub(super) struct BackupFolder {
    path: PathBuf,
    /// The first eight digits of the cluster's id.
    cluster: String,
    _lock: File,
}

/// The last file of the chain that the next increment continues.
pub(super) struct ChainEnd {
    last: BackupName,
    pub(super) cursor: Bytes,
}

impl ChainEnd {
    /// Returns true if its whole backup began today, in UTC.
    pub(super) fn is_of_today(&self) -> bool {
        self.last.whole.date() == now().date()
    }
}

fn now() -> DateTime {
    TimeZone::UTC.to_datetime(Timestamp::now())
}

impl BackupFolder {
    pub(super) fn lock(path: &Path, cluster_id: &str) -> Result<Self, Error> {
        let failed = |error| Error::file("write to", path, &error);
        let lock = File::create(path.join(".aiex-backup.lock")).map_err(failed)?;
        lock.try_lock().map_err(|error| match error {
            TryLockError::Error(error) => failed(error),
            TryLockError::WouldBlock => Error::refused(
                ErrorCode::Conflict,
                format!("another backup is being written to {}", path.display()),
                "wait for it to finish",
            ),
        })?;
        let digits = cluster_id.chars().filter(char::is_ascii_hexdigit);
        Ok(Self {
            path: path.to_owned(),
            cluster: digits.take(8).collect(),
            _lock: lock,
        })
    }

    /// Returns the path of a file that is being written; nothing is there.
    pub(super) fn partial(&self, name: &str) -> PathBuf {
        let partial = self.path.join(name);
        let _left_by_a_crash = fs::remove_file(&partial);
        partial
    }

    /// Returns the end of the chain, if all its files are there; if not, only a whole backup is of use.
    pub(super) fn chain(&self) -> Result<Option<ChainEnd>, Error> {
        let Some(chain) = self.noted_chain() else {
            return Ok(None);
        };
        let names = self.names()?;
        let links = names.iter().filter(|name| name.whole == chain.last.whole);
        let numbers: BTreeSet<_> = links.map(BackupName::number).collect();
        let is_complete = (0..chain.last.number()).all(|number| numbers.contains(&number));
        Ok((is_complete && names.contains(&chain.last)).then_some(chain))
    }

    /// Gives `taken` its name, as the next link of `chain` if it is an increment, and notes its cursor if it has one.
    pub(super) fn add(
        &self,
        taken: &mut TakenBackup,
        chain: Option<&ChainEnd>,
    ) -> Result<(), Error> {
        let chain = chain.filter(|_| taken.end.incremental);
        let mut begun = taken.begun;
        let (name, file) = loop {
            let time = TimeZone::UTC.to_datetime(begun);
            let name = match chain {
                Some(chain) => chain.last.next(time),
                None => BackupName::of_whole(time),
            };
            let file = self.path.join(name.text(&self.cluster));
            // Increments may build on a file of the same second.
            if !file.exists() {
                break (name, file);
            }
            begun += SignedDuration::from_secs(1);
        };
        self.rename(&taken.file, &file)?;
        taken.file = file;
        if taken.end.cursor.is_empty() {
            return Ok(());
        }
        let partial = self.partial(".aiex-cursor.partial");
        new_file::write(&partial, |write| {
            write(format!("{}\n", name.text(&self.cluster)).as_bytes())?;
            write(&taken.end.cursor)
        })?;
        self.rename(&partial, &self.cursor_file())
    }

    /// Removes what is older than `days` allow, but never `newest`, which looks old after a clock was put back.
    pub(super) fn prune(&self, days: usize, newest: &Path) -> Result<(), Error> {
        let newest = newest.file_name().and_then(|name| name.to_str());
        let newest = newest.and_then(|name| BackupName::parse(name, &self.cluster));
        let continued = self.noted_chain().map(|chain| chain.last);
        let spared: Vec<_> = newest.into_iter().chain(continued).collect();
        for old in expired(self.names()?, days, &spared, now()) {
            let old = self.path.join(old.text(&self.cluster));
            fs::remove_file(&old).map_err(|error| Error::file("remove", &old, &error))?;
        }
        Ok(())
    }

    /// Returns a backup whose date has not come yet. The clock that named it was wrong, or this machine's is.
    pub(super) fn backup_from_the_future(&self) -> Result<Option<String>, Error> {
        let names = self.names()?;
        let now = now();
        let misdated = names.iter().find(|name| name.is_from_the_future(now));

        Ok(misdated.map(|name| name.text(&self.cluster)))
    }

    /// Has the name of the chain's last file in one line, and then its cursor.
    fn cursor_file(&self) -> PathBuf {
        self.path.join(format!(".aiex-{}.cursor", self.cluster))
    }

    fn noted_chain(&self) -> Option<ChainEnd> {
        let noted = Bytes::from(fs::read(self.cursor_file()).ok()?);
        let line = noted.iter().position(|byte| *byte == b'\n')?;
        Some(ChainEnd {
            last: BackupName::parse(str::from_utf8(&noted[..line]).ok()?, &self.cluster)?,
            cursor: noted.slice(line + 1..),
        })
    }

    /// Those of another cluster are not among them: this one may be empty, and stand where that one was lost.
    fn names(&self) -> Result<Vec<BackupName>, Error> {
        let entries = fs::read_dir(&self.path).map_err(|error| self.failed(&error))?;
        let names = entries.filter_map(|entry| entry.ok()?.file_name().into_string().ok());
        Ok(names
            .filter_map(|name| BackupName::parse(&name, &self.cluster))
            .collect())
    }

    fn rename(&self, from: &Path, to: &Path) -> Result<(), Error> {
        let renamed = fs::rename(from, to).and_then(|()| File::open(&self.path)?.sync_all());
        renamed.map_err(|error| self.failed(&error))
    }

    fn failed(&self, error: &io::Error) -> Error {
        Error::file("write to", &self.path, error)
    }
}

//! Adds up what a command's processes use: an ordinary user has no cgroup to ask.
//!
//! It has no thread: the loop that reads the output lets it look. Between two looks a command can overshoot.

use std::{
    collections::BTreeSet,
    fs,
    os::unix::fs::MetadataExt,
    path::{Path, PathBuf},
    process::Child,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use aiex_project::clock::{Stopwatch, today_s};
use rustix::process::{Pid, Signal, kill_process_group, test_kill_process_group};

use crate::{
    limits::{CommandLimits, size},
    process_table::{ProcessUse, family, open_files},
};

/// Time between two looks at the processes; without `/proc` each starts a program.
const PAUSE: Duration = Duration::from_millis(if cfg!(target_os = "linux") {
    100
} else {
    1_000
});
/// Time between two looks at the files, unless the disk fills fast.
const DISK_PAUSE: Duration = Duration::from_secs(5);
/// In a large project the pause grows to this many times the last look, within a bound.
const DISK_PAUSE_FACTOR: u32 = 200;
const DISK_PAUSE_MAX: Duration = Duration::from_secs(30);
/// Entries of one directory tree that a look at the files takes in.
const ENTRIES_MAX: usize = 500_000;
/// The unit of `st_blocks`.
const BLOCK_BYTES: u64 = 512;
/// What a file counts at least, so that empty ones are not free.
const FILE_BYTES_MIN: u64 = 4096;

/// Set when a watchdog has met [`ENTRIES_MAX`]; its clones share that.
#[derive(Debug, Clone, Default)]
pub(crate) struct MissedEntries(Arc<AtomicBool>);

impl MissedEntries {
    pub(crate) fn take_remark(&self) -> Option<String> {
        self.0.swap(false, Ordering::Relaxed).then(|| {
            format!("a directory that commands can write has more than {ENTRIES_MAX} entries; the disk growth limit does not count the rest")
        })
    }
}

pub(crate) struct Watchdog {
    pub(crate) limits: CommandLimits,
    /// How long the command gets to clean up before it is killed.
    pub(crate) grace: Duration,
    /// Where the command can write, none inside another, with the bytes that were free at the last look.
    places: Vec<(PathBuf, u64)>,
    began_s: i64,
    looked: Stopwatch,
    looked_at_disk: Stopwatch,
    disk_pause: Duration,
    entries_max: usize,
    /// Where it notes, once, that it could not count all files.
    pub(crate) missed: MissedEntries,
    has_missed: bool,
    /// The limit that was passed, in words.
    pub(crate) passed: Option<String>,
}

impl Watchdog {
    pub(crate) fn new(limits: CommandLimits, mut writable: Vec<&Path>) -> Self {
        writable.sort();
        writable.dedup_by(|inner, outer| inner.starts_with(outer));
        let measured = |place: &Path| (place.to_owned(), free_bytes(place));
        Self {
            limits,
            grace: Duration::ZERO,
            places: writable.into_iter().map(measured).collect(),
            // the clock of files lags a little
            began_s: today_s() - 1,
            looked: Stopwatch::start(),
            looked_at_disk: Stopwatch::start(),
            disk_pause: DISK_PAUSE,
            entries_max: ENTRIES_MAX,
            missed: MissedEntries::default(),
            has_missed: false,
            passed: None,
        }
    }

    /// As Ctrl-C would: Git removes its locks, and hooks put back what they have set aside.
    pub(crate) fn interrupt(&self, child: &mut Child) {
        let (group, waited) = (Pid::from_child(child), Stopwatch::start());
        if self.grace.is_zero() || kill_process_group(group, Signal::INT).is_err() {
            return;
        }
        while waited.elapsed() < self.grace
            && (matches!(child.try_wait(), Ok(None)) || test_kill_process_group(group).is_ok())
        {
            std::thread::sleep(PAUSE);
        }
    }

    /// How long the caller may wait before it asks again.
    pub(crate) fn patience(&self) -> Duration {
        PAUSE.saturating_sub(self.looked.elapsed())
    }

    /// Looks if it is time to; true when the command has to end.
    pub(crate) fn objects(&mut self, leader: u32) -> bool {
        if self.patience().is_zero() {
            self.passed = self.passed.take().or_else(|| self.look(leader));
            self.looked = Stopwatch::start();
        }
        self.passed.is_some()
    }

    fn look(&mut self, leader: u32) -> Option<String> {
        let (family, limits) = (family(leader), self.limits);
        if family.len() as u64 > limits.processes {
            Some(format!("the limit of {} processes", limits.processes))
        } else if family.iter().map(|it| it.threads).sum::<u64>() > limits.threads {
            Some(format!("the limit of {} threads", limits.threads))
        } else if family
            .iter()
            .filter_map(ProcessUse::memory_bytes)
            .sum::<u64>()
            > limits.memory_bytes
        {
            Some(format!("the memory limit of {}", size(limits.memory_bytes)))
        } else if self.is_disk_due() && self.growth_bytes(&family) > limits.growth_bytes {
            Some(format!(
                "the disk growth limit of {}",
                size(limits.growth_bytes)
            ))
        } else {
            None
        }
    }

    /// Free space is cheap to ask for but is everybody's: it only says when counting is worth it.
    fn is_disk_due(&self) -> bool {
        let fills = |(place, free): &(PathBuf, u64)| {
            free.saturating_sub(free_bytes(place)) > self.limits.growth_bytes / 8
        };
        self.looked_at_disk.elapsed() >= self.disk_pause || self.places.iter().any(fills)
    }

    fn growth_bytes(&mut self, family: &[ProcessUse]) -> u64 {
        let looking = Stopwatch::start();
        let (mut counted, mut bytes) = (BTreeSet::new(), 0);
        let mut count = |file: fs::Metadata| {
            if file.ctime() >= self.began_s && counted.insert((file.dev(), file.ino())) {
                bytes += (file.blocks() * BLOCK_BYTES).max(FILE_BYTES_MIN);
            }
        };
        for (place, free) in &mut self.places {
            *free = free_bytes(place);
            let mut found = ignore::WalkBuilder::new(place)
                .standard_filters(false)
                .build();
            let files = found
                .by_ref()
                .take(self.entries_max)
                .filter_map(|entry| entry.ok()?.metadata().ok());
            files.for_each(&mut count);
            if !self.has_missed && found.next().is_some() {
                self.has_missed = true;
                self.missed.0.store(true, Ordering::Relaxed);
            }
        }
        // deleted files and files in memory take room as long as they are open
        let open = family.iter().flat_map(open_files);
        open.filter(|file| file.is_file() && file.nlink() == 0)
            .for_each(count);
        self.disk_pause = (looking.elapsed() * DISK_PAUSE_FACTOR).clamp(DISK_PAUSE, DISK_PAUSE_MAX);
        self.looked_at_disk = Stopwatch::start();
        bytes
    }
}

fn free_bytes(place: &Path) -> u64 {
    rustix::fs::statvfs(place).map_or(0, |disk| disk.f_bfree.saturating_mul(disk.f_frsize))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn entries_that_are_not_counted_are_told_once() {
        let place = tempfile::tempdir().unwrap();
        let mut watchdog = Watchdog::new(CommandLimits::default(), vec![place.path()]);
        // the directory itself is one
        watchdog.entries_max = 2;
        for (name, is_told) in [("a", false), ("b", true), ("c", false)] {
            fs::write(place.path().join(name), "").unwrap();
            watchdog.growth_bytes(&[]);
            assert_eq!(watchdog.missed.take_remark().is_some(), is_told, "{name}");
        }
    }
}

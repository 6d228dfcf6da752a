//! Enforces a command's limits by adding up what its processes use. We cannot ask a cgroup, because an ordinary user
//! may not have one.
//!
//! The watchdog has no thread. The loop that reads the command's output calls it, and a command can exceed a limit
//! between two checks.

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

/// The time between two checks of the processes. It is longer without `/proc`, where each check has to start `ps`.
const PAUSE: Duration = Duration::from_millis(if cfg!(target_os = "linux") {
    100
} else {
    1_000
});
/// The time between two counts of the files. They are counted sooner if the disk fills quickly.
const DISK_PAUSE: Duration = Duration::from_secs(5);
/// In a large project, the pause grows to this many times the duration of the last count, up to [`DISK_PAUSE_MAX`].
const DISK_PAUSE_FACTOR: u32 = 200;
const DISK_PAUSE_MAX: Duration = Duration::from_secs(30);
/// The largest number of entries that are counted in one directory tree.
const ENTRIES_MAX: usize = 500_000;
/// The size of the blocks that `st_blocks` counts.
const BLOCK_BYTES: u64 = 512;
/// The smallest size that a file counts as, so that a command cannot create any number of empty files.
const FILE_BYTES_MIN: u64 = 4096;

/// A flag that is set when a watchdog has reached [`ENTRIES_MAX`]. All clones share the flag.
#[derive(Debug, Clone, Default)]
pub(crate) struct MissedEntries(Arc<AtomicBool>);

impl MissedEntries {
    /// Clears the flag, and returns a remark for the command's output if the flag was set.
    pub(crate) fn take_remark(&self) -> Option<String> {
        self.0.swap(false, Ordering::Relaxed).then(|| {
            format!("a directory that commands can write has more than {ENTRIES_MAX} entries; the disk growth limit does not count the rest")
        })
    }
}

/// Checks one command against its limits.
pub(crate) struct Watchdog {
    pub(crate) limits: CommandLimits,
    /// The time that an interrupted command gets to clean up before it is killed.
    pub(crate) grace: Duration,
    /// The directories that the command can write, each with the bytes that were free there at the last count. None of
    /// them lies inside another.
    places: Vec<(PathBuf, u64)>,
    /// A file counts as the command's if it has changed since this time, in seconds since 1970.
    began_s: i64,
    looked: Stopwatch,
    looked_at_disk: Stopwatch,
    disk_pause: Duration,
    entries_max: usize,
    /// The flag that this watchdog sets, at most once, if it could not count all files.
    pub(crate) missed: MissedEntries,
    has_missed: bool,
    /// A description of the limit that the command has exceeded, if it has exceeded one.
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
            // We go back one second, because the clock that stamps files lags a little.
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

    /// Interrupts the command as Ctrl-C would, and waits for it to end within the grace period. Git can then remove its
    /// locks, and hooks can restore what they have set aside. Without a grace period this does nothing.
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

    /// Returns how long the caller may wait before it has to call [`Self::objects`] again.
    pub(crate) fn patience(&self) -> Duration {
        PAUSE.saturating_sub(self.looked.elapsed())
    }

    /// Checks the limits if a check is due. Returns true if the command has exceeded a limit and has to be killed.
    pub(crate) fn objects(&mut self, leader: u32) -> bool {
        if self.patience().is_zero() {
            self.passed = self.passed.take().or_else(|| self.look(leader));
            self.looked = Stopwatch::start();
        }
        self.passed.is_some()
    }

    /// Returns a description of the first limit that the command exceeds now.
    fn look(&mut self, leader: u32) -> Option<String> {
        let (family, limits) = (family(leader), self.limits);
        if family.len() as u64 > limits.processes {
            Some(format!("the limit of {} processes", limits.processes))
        } else if family.iter().map(|process| process.threads).sum::<u64>() > limits.threads {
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

    /// Returns true if it is time to count the files. Free space is cheap to ask for, but other programs change it too,
    /// so a sharp drop is only a reason to count sooner.
    fn is_disk_due(&self) -> bool {
        let fills = |(place, free): &(PathBuf, u64)| {
            free.saturating_sub(free_bytes(place)) > self.limits.growth_bytes / 8
        };
        self.looked_at_disk.elapsed() >= self.disk_pause || self.places.iter().any(fills)
    }

    /// Returns the space of all files that changed since the command began, and plans the next count.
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

        // Deleted files and files in memory are in no directory, but they take up space as long as they are open.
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

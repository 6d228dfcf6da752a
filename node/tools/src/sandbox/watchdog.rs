//! Adds up what a command's processes use, from `/proc`: an ordinary user has no cgroup to ask.
//!
//! It has no thread: the loop that reads the output lets it look. Between two looks a command can overshoot.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    os::unix::fs::MetadataExt,
    path::{Path, PathBuf},
    time::Duration,
};

use super::limits::{CommandLimits, size};
use crate::clock::{Stopwatch, today_s};

/// Time between two looks at the processes.
const PAUSE: Duration = Duration::from_millis(100);
/// Time between two looks at the files, unless the disk fills fast.
const DISK_PAUSE: Duration = Duration::from_secs(5);
/// Entries of one directory tree that a look at the files takes in.
const ENTRIES_MAX: usize = 500_000;
/// The unit of `st_blocks`.
const BLOCK_BYTES: u64 = 512;
/// What a file counts at least, so that empty ones are not free.
const FILE_BYTES_MIN: u64 = 4096;

pub(super) struct Watchdog {
    pub(super) limits: CommandLimits,
    /// Where the command can write, none inside another, with the bytes that were free at the last look.
    places: Vec<(PathBuf, u64)>,
    began_s: i64,
    looked: Stopwatch,
    looked_at_disk: Stopwatch,
    /// The limit that was passed, in words.
    pub(super) passed: Option<String>,
}

impl Watchdog {
    pub(super) fn new(limits: CommandLimits, mut writable: Vec<&Path>) -> Self {
        writable.sort();
        writable.dedup_by(|inner, outer| inner.starts_with(outer));
        let measured = |place: &Path| (place.to_owned(), free_bytes(place));
        Self {
            limits,
            places: writable.into_iter().map(measured).collect(),
            // the clock of files lags a little
            began_s: today_s() - 1,
            looked: Stopwatch::start(),
            looked_at_disk: Stopwatch::start(),
            passed: None,
        }
    }

    /// How long the caller may wait before it asks again.
    pub(super) fn patience(&self) -> Duration {
        PAUSE.saturating_sub(self.looked.elapsed())
    }

    /// Looks if it is time to; true when the command has to end.
    pub(super) fn objects(&mut self, leader: u32) -> bool {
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
        } else if family.values().sum::<u64>() > limits.threads {
            Some(format!("the limit of {} threads", limits.threads))
        } else if family.keys().copied().filter_map(memory_bytes).sum::<u64>() > limits.memory_bytes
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
        self.looked_at_disk.elapsed() >= DISK_PAUSE || self.places.iter().any(fills)
    }

    fn growth_bytes(&mut self, family: &BTreeMap<u32, u64>) -> u64 {
        let (mut counted, mut bytes) = (BTreeSet::new(), 0);
        let mut count = |file: fs::Metadata| {
            if file.ctime() >= self.began_s && counted.insert((file.dev(), file.ino())) {
                bytes += (file.blocks() * BLOCK_BYTES).max(FILE_BYTES_MIN);
            }
        };
        for (place, free) in &mut self.places {
            *free = free_bytes(place);
            let found = ignore::WalkBuilder::new(place)
                .standard_filters(false)
                .build();
            let files = found
                .take(ENTRIES_MAX)
                .filter_map(|entry| entry.ok()?.metadata().ok());
            files.for_each(&mut count);
        }
        // deleted files and files in memory take room as long as they are open
        let open = family
            .keys()
            .flat_map(|pid| entries(format!("/proc/{pid}/fd")));
        let open = open.filter_map(|entry| fs::metadata(entry.path()).ok());
        open.filter(|file| file.is_file() && file.nlink() == 0)
            .for_each(count);
        self.looked_at_disk = Stopwatch::start();
        bytes
    }
}

/// The threads of the whole machine.
pub(super) fn threads_of_machine() -> Option<u64> {
    let load = fs::read_to_string("/proc/loadavg").ok()?;
    load.split_once('/')?.1.split(' ').next()?.parse().ok()
}

/// The leader's process group and all their offspring, each with its number of threads.
fn family(leader: u32) -> BTreeMap<u32, u64> {
    let mut children: BTreeMap<u32, Vec<(u32, u64)>> = BTreeMap::new();
    let mut waiting = Vec::new();
    let pids = entries("/proc".into()).filter_map(|entry| entry.file_name().to_str()?.parse().ok());
    for pid in pids {
        match parent_group_threads(pid) {
            Some((_, group, threads)) if group == leader => waiting.push((pid, threads)),
            Some((parent, _, threads)) => children.entry(parent).or_default().push((pid, threads)),
            None => {}
        }
    }
    let mut family = BTreeMap::new();
    while let Some((pid, threads)) = waiting.pop() {
        family.insert(pid, threads);
        waiting.extend(children.remove(&pid).unwrap_or_default());
    }
    family
}

fn parent_group_threads(pid: u32) -> Option<(u32, u32, u64)> {
    // a process chooses its name, which may hold brackets and any bytes
    let stat = fs::read(format!("/proc/{pid}/stat")).ok()?;
    let stat = String::from_utf8_lossy(&stat);
    let mut fields = stat.rsplit_once(") ")?.1.split(' ');
    Some((
        fields.nth(1)?.parse().ok()?,
        fields.next()?.parse().ok()?,
        fields.nth(14)?.parse().ok()?,
    ))
}

/// Asks any thread that lives: the first one may have ended.
fn memory_bytes(pid: u32) -> Option<u64> {
    entries(format!("/proc/{pid}/task")).find_map(|thread| {
        let status = fs::read(thread.path().join("status")).ok()?;
        let status = String::from_utf8_lossy(&status);
        let bytes = |name: &str| {
            let value = status.lines().find_map(|line| line.strip_prefix(name))?;
            Some(value.split_whitespace().next()?.parse::<u64>().ok()? << 10)
        };
        ["RssAnon:", "RssShmem:", "VmSwap:"]
            .into_iter()
            .map(bytes)
            .sum()
    })
}

fn entries(directory: String) -> impl Iterator<Item = fs::DirEntry> {
    fs::read_dir(directory).into_iter().flatten().flatten()
}

fn free_bytes(place: &Path) -> u64 {
    rustix::fs::statvfs(place).map_or(0, |disk| disk.f_bfree.saturating_mul(disk.f_frsize))
}

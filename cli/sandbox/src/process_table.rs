//! Lists the machine's processes and what they use. It reads `/proc` on Linux, and runs `ps` on other systems.

use std::{collections::BTreeMap, fs, process::Command};

/// A snapshot of one process.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct ProcessUse {
    pid: u32,
    parent: u32,
    group: u32,
    /// The number of threads, or 1 if the system does not report it.
    pub(crate) threads: u64,
    /// The resident memory, if `ps` has reported it. On Linux, the memory is read only when somebody asks for it.
    resident_bytes: Option<u64>,
}

impl ProcessUse {
    /// Returns the memory that the process uses. On Linux we ask any living thread, because the main thread may have
    /// ended.
    pub(crate) fn memory_bytes(&self) -> Option<u64> {
        let of_thread = |thread: fs::DirEntry| {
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
        };

        self.resident_bytes
            .or_else(|| entries(format!("/proc/{}/task", self.pid)).find_map(of_thread))
    }
}

/// Returns the processes in the leader's process group, and all their descendants.
pub(crate) fn family(leader: u32) -> Vec<ProcessUse> {
    if cfg!(target_os = "linux") {
        family_among(from_proc(), leader)
    } else {
        family_among(from_ps(), leader)
    }
}

/// Returns the ids of the processes that were started with `setting`, a `NAME=VALUE`, in their environment.
pub(crate) fn with_variable(setting: &str) -> Vec<i32> {
    if cfg!(target_os = "linux") {
        let pid_if_marked = |entry: fs::DirEntry| {
            let pid = entry.file_name().to_str()?.parse().ok()?;
            has_variable(pid, setting).then_some(pid)
        };
        return entries("/proc".into()).filter_map(pid_if_marked).collect();
    }

    // With `-E`, `ps` prints the environment after the command.
    let listed = Command::new("/bin/ps")
        .args(["-xEww", "-o", "pid=", "-o", "command="])
        .output();
    let listed = listed.map(|output| output.stdout).unwrap_or_default();
    let pid_if_marked = |line: &str| {
        let mut words = line.split_whitespace();
        words
            .next()?
            .parse()
            .ok()
            .filter(|_| words.any(|word| word == setting))
    };

    String::from_utf8_lossy(&listed)
        .lines()
        .filter_map(pid_if_marked)
        .collect()
}

/// Returns true if a process was started with `NAME=VALUE` in its environment. Without `/proc`, it always returns
/// false.
pub(crate) fn has_variable(pid: i32, setting: &str) -> bool {
    fs::read(format!("/proc/{pid}/environ")).is_ok_and(|environment| {
        let mut settings = environment.split(|byte| *byte == 0);
        settings.any(|found| found == setting.as_bytes())
    })
}

/// Returns the metadata of the files that a process has open. Without `/proc`, it returns nothing.
pub(crate) fn open_files(process: &ProcessUse) -> impl Iterator<Item = fs::Metadata> {
    entries(format!("/proc/{}/fd", process.pid))
        .filter_map(|descriptor| fs::metadata(descriptor.path()).ok())
}

/// Returns the number of threads on the whole machine, or `None` without `/proc`.
pub(crate) fn threads_of_machine() -> Option<u64> {
    let load = fs::read_to_string("/proc/loadavg").ok()?;
    load.split_once('/')?.1.split(' ').next()?.parse().ok()
}

fn family_among(all: Vec<ProcessUse>, leader: u32) -> Vec<ProcessUse> {
    let mut children: BTreeMap<u32, Vec<ProcessUse>> = BTreeMap::new();
    let mut waiting = Vec::new();
    for process in all {
        if process.group == leader {
            waiting.push(process);
        } else {
            children.entry(process.parent).or_default().push(process);
        }
    }

    let mut family = Vec::new();
    while let Some(process) = waiting.pop() {
        waiting.extend(children.remove(&process.pid).unwrap_or_default());
        family.push(process);
    }
    family
}

fn from_proc() -> Vec<ProcessUse> {
    let read = |entry: fs::DirEntry| {
        let pid = entry.file_name().to_str()?.parse().ok()?;
        // A process chooses its own name, which may hold parentheses and any bytes. So we split after the last
        // parenthesis.
        let stat = fs::read(entry.path().join("stat")).ok()?;
        let stat = String::from_utf8_lossy(&stat);
        let mut fields = stat.rsplit_once(") ")?.1.split(' ');
        Some(ProcessUse {
            pid,
            parent: fields.nth(1)?.parse().ok()?,
            group: fields.next()?.parse().ok()?,
            threads: fields.nth(14)?.parse().ok()?,
            resident_bytes: None,
        })
    };

    entries("/proc".into()).filter_map(read).collect()
}

fn from_ps() -> Vec<ProcessUse> {
    let columns = ["pid=", "ppid=", "pgid=", "rss="].map(|column| ["-o", column]);
    let mut command = Command::new("/bin/ps");
    let listed = command.arg("-A").args(columns.as_flattened()).output();
    let listed = listed.map(|output| output.stdout).unwrap_or_default();

    let read = |line: &str| {
        let mut numbers = line.split_whitespace().map(|word| word.parse::<u32>().ok());
        Some(ProcessUse {
            pid: numbers.next()??,
            parent: numbers.next()??,
            group: numbers.next()??,
            threads: 1,
            resident_bytes: Some(u64::from(numbers.next()??) << 10),
        })
    };

    let listed = String::from_utf8_lossy(&listed);
    listed.lines().filter_map(read).collect()
}

fn entries(directory: String) -> impl Iterator<Item = fs::DirEntry> {
    fs::read_dir(directory).into_iter().flatten().flatten()
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::{io::Read, os::unix::process::CommandExt, process::Stdio};

    #[test]
    fn proc_and_ps_find_the_same_family() {
        let mut leader = Command::new("sh")
            .args(["-c", "cat | (echo; cat)"])
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .process_group(0)
            .spawn()
            .unwrap();
        let output = leader.stdout.as_mut().unwrap();
        output.read_exact(&mut [0]).unwrap();
        for table in [from_proc(), from_ps()] {
            let family = family_among(table, leader.id());
            assert!(matches!(family.len(), 3 | 4), "{family:?}");
            assert!(family.iter().any(|it| it.pid == leader.id()));
            assert!(family.iter().any(|it| it.memory_bytes() > Some(0)));
        }
        leader.wait().unwrap();
    }
}

//! Workers as child processes of the node. Each ends when its standard input closes, so at the latest with the node.
//!
//! A worker holds a lock on its log until it has cleaned up. A directory without such a lock is free.

use crate::{Config, LaunchState, Launched, Launcher, PoolConfig};
use aiex_contract::background::WorkerLaunch;
use std::collections::BTreeMap;
use std::fs;
use std::io;
use std::os::unix::fs::{DirBuilderExt as _, PermissionsExt as _};
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::io::AsyncWriteExt as _;
use tokio::process::{Child, Command};
use tokio::sync::Mutex;

/// A child that nobody asks about belongs to a session that another node has taken over.
const ORPHANED_AFTER: Duration = Duration::from_secs(30);
/// For a worker to drop its databases, before it is killed.
const ENDS_WITHIN: Duration = Duration::from_secs(15);
const SWEEP_EVERY: Duration = Duration::from_secs(5);
const SLOTS_MAX: usize = 1_000;
const LOG: &str = "worker.log";

pub(crate) struct ChildWorkers {
    program: PathBuf,
    directory: PathBuf,
    children: Arc<Mutex<BTreeMap<String, ChildWorker>>>,
}

struct ChildWorker {
    child: Child,
    /// The lowest free number names its directory: Mix reuses a whole build only at the same path.
    slot: usize,
    looked_at: Instant,
}

impl ChildWorkers {
    pub(crate) fn new(config: &Config, directory: PathBuf) -> Self {
        let beside =
            || Some(std::env::current_exe().ok()?.with_file_name("aiex")).filter(|it| it.exists());
        let children = Arc::<Mutex<_>>::default();
        let (known, top) = (Arc::downgrade(&children), directory.clone());
        // ends with the launcher
        std::thread::spawn(move || {
            while known
                .upgrade()
                .map(|it| sweep(&top, &mut it.blocking_lock()))
                .is_some()
            {
                std::thread::sleep(SWEEP_EVERY);
            }
        });
        Self {
            program: config
                .program
                .clone()
                .or_else(beside)
                .unwrap_or_else(|| "aiex".into()),
            directory,
            children,
        }
    }

    fn place(&self, slot: usize) -> PathBuf {
        self.directory.join(slot.to_string())
    }

    async fn clear(&self, slot: usize) -> io::Result<()> {
        let place = self.place(slot);
        tokio::task::spawn_blocking(move || remove(&place)).await?
    }

    async fn spawn(&self, slot: usize, mut launch: WorkerLaunch) -> io::Result<Child> {
        let place = self.place(slot);
        let log;
        (launch.directory, log) = tokio::task::spawn_blocking(move || prepare(&place)).await??;
        let mut child = Command::new(&self.program)
            .args(["serve", "worker", "-"])
            .current_dir(&launch.directory)
            .env(
                "HOME",
                std::env::home_dir().unwrap_or_else(|| launch.directory.join("home")),
            )
            .stdin(Stdio::piped())
            .stdout(Stdio::null())
            .stderr(log)
            .spawn()?;
        if let Some(input) = &mut child.stdin {
            input
                .write_all((serde_json::to_string(&launch)? + "\n").as_bytes())
                .await?;
        }
        Ok(child)
    }
}

#[async_trait::async_trait]
impl Launcher for ChildWorkers {
    async fn start(
        &self,
        worker: &Launched,
        _: &PoolConfig,
        launch: WorkerLaunch,
    ) -> Result<(), String> {
        let children = Arc::clone(&self.children).lock_owned().await;
        let top = self.directory.clone();
        let find = move || {
            (
                (0..SLOTS_MAX).find(|it| is_free(&top, *it, &children)),
                children,
            )
        };
        let (slot, mut children) = tokio::task::spawn_blocking(find)
            .await
            .map_err(|it| it.to_string())?;
        let slot = slot.ok_or("all directories for workers are in use")?;
        let child = self.spawn(slot, launch).await.map_err(|error| {
            format!(
                "cannot start {} in {}: {error}",
                self.program.display(),
                self.place(slot).display()
            )
        })?;
        children.insert(
            worker.name(),
            ChildWorker {
                child,
                slot,
                looked_at: Instant::now(),
            },
        );
        Ok(())
    }

    async fn look(&self, worker: &Launched) -> LaunchState {
        let mut children = self.children.lock().await;
        let Some(known) = children.get_mut(&worker.name()) else {
            return LaunchState::Unknown;
        };
        known.looked_at = Instant::now();
        let Ok(Some(status)) = known.child.try_wait() else {
            return LaunchState::Running;
        };
        let log = tokio::fs::read_to_string(self.place(known.slot).join(LOG))
            .await
            .unwrap_or_default();
        let said = log
            .lines()
            .rev()
            .find_map(|line| Some(line.strip_prefix("error")?.split_once(": ")?.1));
        LaunchState::Ended(
            said.map_or_else(|| format!("its process ended with {status}"), str::to_owned),
        )
    }

    async fn stop(&self, worker: &Launched) -> Result<(), String> {
        let known = self.children.lock().await.remove(&worker.name());
        let Some(mut known) = known else {
            return Ok(());
        };
        // waiting closes its standard input
        if tokio::time::timeout(ENDS_WITHIN, known.child.wait())
            .await
            .is_err()
        {
            tracing::warn!(
                worker = worker.name(),
                "killing a worker that did not end; its test database may be left"
            );
            known.child.kill().await.ok();
        }
        let children = self.children.lock().await;
        if is_free(&self.directory, known.slot, &children) {
            // its sandboxes may write for another moment; the next sweep tries again
            self.clear(known.slot).await.ok();
        }
        Ok(())
    }
}

fn is_free(top: &Path, slot: usize, children: &BTreeMap<String, ChildWorker>) -> bool {
    let is_locked = || {
        fs::File::open(top.join(slot.to_string()).join(LOG)).is_ok_and(|it| it.try_lock().is_err())
    };
    children.values().all(|it| it.slot != slot) && !is_locked()
}

/// Reaps the children that have ended, and removes the directories that nobody uses, also those of an earlier run.
fn sweep(top: &Path, children: &mut BTreeMap<String, ChildWorker>) {
    children.retain(|_, it| {
        matches!(it.child.try_wait(), Ok(None)) || it.looked_at.elapsed() < ORPHANED_AFTER
    });
    for entry in fs::read_dir(top).into_iter().flatten().flatten() {
        if entry
            .file_name()
            .to_string_lossy()
            .parse()
            .is_ok_and(|slot| is_free(top, slot, children))
        {
            remove(&entry.path()).ok();
        }
    }
}

/// Also with read-only directories in it.
fn remove(top: &Path) -> io::Result<()> {
    if !top.exists() || fs::remove_dir_all(top).is_ok() {
        return Ok(());
    }
    let mut waiting = vec![top.to_owned()];
    while let Some(directory) = waiting.pop() {
        fs::set_permissions(&directory, fs::Permissions::from_mode(0o700))?;
        let inside = fs::read_dir(&directory)?
            .flatten()
            .filter(|it| it.file_type().is_ok_and(|it| it.is_dir()));
        waiting.extend(inside.map(|it| it.path()));
    }
    fs::remove_dir_all(top)
}

/// Makes a worker's directory anew; gives its real path, and its locked log.
fn prepare(place: &Path) -> io::Result<(PathBuf, fs::File)> {
    remove(place)?;
    fs::DirBuilder::new()
        .recursive(true)
        .mode(0o700)
        .create(place)?;
    let log = fs::File::create(place.join(LOG))?;
    log.try_lock()?;
    Ok((place.canonicalize()?, log))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn only_the_directories_of_living_workers_stay() {
        let top = tempfile::tempdir().unwrap();
        let logs = ["0", "1", "2"].map(|slot| {
            fs::create_dir_all(top.path().join(slot).join("tree")).unwrap();
            fs::File::create(top.path().join(slot).join(LOG)).unwrap()
        });
        logs[1].lock().unwrap();
        let mut child = Command::new("true").spawn().unwrap();
        child.wait().await.unwrap();
        let looked_at = Instant::now().checked_sub(ORPHANED_AFTER).unwrap();
        let mut children = BTreeMap::from([(
            String::new(),
            ChildWorker {
                child,
                slot: 2,
                looked_at,
            },
        )]);
        sweep(top.path(), &mut children);
        assert!(children.is_empty());
        assert_eq!(
            ["0", "1", "2"].map(|it| top.path().join(it).exists()),
            [false, true, false]
        );
    }
}

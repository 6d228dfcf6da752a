//! Workers as child processes of the node. Each ends when its standard input closes, so at the latest with the node.

use crate::{Config, LaunchState, Launched, Launcher, PoolConfig};
use aiex_contract::background::WorkerLaunch;
use std::collections::BTreeMap;
use std::fs;
use std::io;
use std::os::unix::fs::{DirBuilderExt as _, PermissionsExt as _};
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::{Duration, Instant};
use tokio::io::AsyncWriteExt as _;
use tokio::process::{Child, Command};
use tokio::sync::Mutex;

/// A child that nobody asks about belongs to a session that another node has taken over.
const ORPHANED_AFTER: Duration = Duration::from_secs(30);

pub(crate) struct ChildWorkers {
    program: PathBuf,
    directory: PathBuf,
    children: Mutex<BTreeMap<String, ChildWorker>>,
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
        // what an earlier run left is removed again before its slot is used
        remove(&directory).ok();
        Self {
            program: config
                .program
                .clone()
                .or_else(beside)
                .unwrap_or_else(|| "aiex".into()),
            directory,
            children: Mutex::default(),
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
        self.clear(slot).await?;
        fs::DirBuilder::new()
            .recursive(true)
            .mode(0o700)
            .create(self.place(slot))?;
        launch.directory = self.place(slot).canonicalize()?;
        let mut child = Command::new(&self.program)
            .args(["serve", "worker", "-"])
            .current_dir(&launch.directory)
            .env(
                "HOME",
                std::env::home_dir().unwrap_or_else(|| launch.directory.join("home")),
            )
            .stdin(Stdio::piped())
            .stdout(Stdio::null())
            .stderr(fs::File::create(launch.directory.join("worker.log"))?)
            .kill_on_drop(true)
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
        let mut children = self.children.lock().await;
        children.retain(|_, it| {
            it.looked_at.elapsed() < ORPHANED_AFTER || matches!(it.child.try_wait(), Ok(None))
        });
        let slot = (0..=children.len())
            .find(|slot| children.values().all(|it| it.slot != *slot))
            .unwrap_or(0);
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
        let log = tokio::fs::read_to_string(self.place(known.slot).join("worker.log"))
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
        let mut children = self.children.lock().await;
        if let Some(mut known) = children.remove(&worker.name()) {
            known.child.kill().await.ok();
            // its sandboxes may write for another moment; the slot's next use tries again
            self.clear(known.slot).await.ok();
        }
        Ok(())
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

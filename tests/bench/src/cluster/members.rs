//! The processes of a cluster: started, killed, started again. Dropping them kills them.

use crate::process_cost;
use anyhow::{Context as _, bail};
use std::ffi::OsString;
use std::net::{Ipv4Addr, TcpListener};
use std::path::PathBuf;
use std::process::Stdio;
use std::time::{Duration, Instant};
use tokio::process::{Child, Command};

/// How many members every cluster has.
pub(crate) const MEMBERS: usize = 3;
/// Nothing that is waited for takes longer on a machine that works.
const PATIENCE: Duration = Duration::from_secs(120);
const ASK_EVERY: Duration = Duration::from_millis(10);
/// Lines of a member's log that are told when it fails.
const LOG_LINES: usize = 5;

/// How one member is started, the first time and again.
#[derive(Debug, Clone)]
pub(crate) struct Launch {
    pub(crate) program: PathBuf,
    pub(crate) arguments: Vec<OsString>,
    /// Holds its data and its log.
    pub(crate) home: PathBuf,
}

/// The members of one cluster, by number.
pub(crate) struct Members(Vec<Member>);

struct Member {
    launch: Launch,
    child: Option<Child>,
}

impl Members {
    pub(crate) fn start(launches: Vec<Launch>) -> anyhow::Result<Self> {
        let mut members = Self(Vec::with_capacity(MEMBERS));
        for launch in launches {
            members.add(launch)?;
        }
        Ok(members)
    }

    /// Starts one more.
    pub(crate) fn add(&mut self, launch: Launch) -> anyhow::Result<()> {
        let child = Some(spawn(&launch)?);
        self.0.push(Member { launch, child });
        Ok(())
    }

    /// Kills a member without a warning, and waits until it is gone.
    pub(crate) async fn kill(&mut self, member: usize) -> anyhow::Result<()> {
        let mut child = self.0[member].child.take().context("killed already")?;
        Ok(child.kill().await?)
    }

    /// Stops a member where it stands, with its connections open.
    pub(crate) fn freeze(&self, member: usize) -> anyhow::Result<()> {
        let id = self.0[member]
            .child
            .as_ref()
            .and_then(Child::id)
            .context("killed already")?;
        let pid = rustix::process::Pid::from_raw(id.try_into()?).context("no process id")?;
        Ok(rustix::process::kill_process(
            pid,
            rustix::process::Signal::STOP,
        )?)
    }

    /// Starts a killed member on what it left on its disk.
    pub(crate) fn restart(&mut self, member: usize) -> anyhow::Result<()> {
        let member = &mut self.0[member];
        member.child = Some(spawn(&member.launch)?);
        Ok(())
    }

    /// Fails when a member ended by itself, with the end of its log.
    pub(crate) fn check(&mut self) -> anyhow::Result<()> {
        for (number, member) in self.0.iter_mut().enumerate() {
            let Some(child) = &mut member.child else {
                continue;
            };
            if let Some(status) = child.try_wait()? {
                let log = std::fs::read_to_string(member.launch.home.join("log"))?;
                let lines: Vec<&str> = log.lines().collect();
                let last = lines[lines.len().saturating_sub(LOG_LINES)..].join("\n");
                bail!("member {number} ended with {status}: {last}");
            }
        }
        Ok(())
    }

    /// The most resident memory that a running member has had, in MiB.
    pub(crate) fn peak_mib(&self) -> anyhow::Result<f64> {
        let mut running = self.0.iter().filter_map(|it| it.child.as_ref()?.id());
        running.try_fold(0.0, |most: f64, id| {
            Ok(most.max(process_cost::peak_mib(id)?))
        })
    }

    /// Processor time that each running member has used so far.
    pub(crate) fn processor_times(&self) -> anyhow::Result<Vec<Duration>> {
        let running = self
            .0
            .iter()
            .filter_map(|member| member.child.as_ref()?.id());
        running.map(process_cost::processor_time).collect()
    }
}

fn spawn(launch: &Launch) -> anyhow::Result<Child> {
    std::fs::create_dir_all(&launch.home)?;
    let log = std::fs::File::options()
        .create(true)
        .append(true)
        .open(launch.home.join("log"))?;
    let mut command = Command::new(&launch.program);
    command
        .env_clear()
        .args(&launch.arguments)
        .stdin(Stdio::null())
        .stdout(log.try_clone()?)
        .stderr(log)
        .kill_on_drop(true);
    command
        .spawn()
        .with_context(|| format!("start {}", launch.program.display()))
}

/// Loopback ports that nobody listens on at the moment.
pub(crate) fn free_ports<const COUNT: usize>() -> anyhow::Result<[u16; COUNT]> {
    // all are held until each is known, so that none comes twice
    let mut held = Vec::with_capacity(COUNT);
    let mut ports = [0; COUNT];
    for port in &mut ports {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
        *port = listener.local_addr()?.port();
        held.push(listener);
    }
    Ok(ports)
}

/// Asks again and again until there is an answer; gives up with the last reason.
pub(crate) async fn wait_for<T>(
    what: &str,
    mut ask: impl AsyncFnMut() -> anyhow::Result<T>,
) -> anyhow::Result<T> {
    let started = Instant::now();
    let mut ticks = tokio::time::interval(ASK_EVERY);
    loop {
        ticks.tick().await;
        match ask().await {
            Ok(answer) => return Ok(answer),
            Err(reason) if started.elapsed() > PATIENCE => {
                return Err(reason.context(format!("waited in vain for {what}")));
            }
            Err(_) => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn members_are_killed_started_again_and_missed_when_they_end() {
        let folder = tempfile::tempdir().unwrap();
        let launch = |seconds: &str| Launch {
            program: "/bin/sleep".into(),
            arguments: vec![seconds.into()],
            home: folder.path().join(seconds),
        };
        let mut members = Members::start(vec![launch("60"), launch("61")]).unwrap();
        members.kill(0).await.unwrap();
        assert_eq!(members.processor_times().unwrap().len(), 1);
        assert!(members.kill(0).await.is_err());
        members.restart(0).unwrap();
        members.check().unwrap();

        let mut ended = Members::start(vec![launch("nonsense")]).unwrap();
        let told = wait_for("its end", async || match ended.check() {
            Ok(()) => bail!("still there"),
            Err(told) => Ok(told.to_string()),
        });
        let told = told.await.unwrap();
        assert!(
            told.contains("member 0 ended") && told.contains("nonsense"),
            "{told}"
        );
    }

    #[test]
    fn ports_differ() {
        let [one, two, three] = free_ports().unwrap();
        assert!(one != two && two != three && one != three);
    }
}

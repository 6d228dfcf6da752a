//! Writes at a steady pace that wait for nobody: one that hangs hides nothing of what the next ones see.

use crate::cluster::driver::Driver;
use anyhow::{Context as _, bail};
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::sync::{mpsc, oneshot};
use tokio::task::JoinSet;
use tokio::time::MissedTickBehavior;

/// A write begins this often.
const EVERY: Duration = Duration::from_millis(10);
/// Writes under way at once; while there are more, none begins.
const UNDER_WAY_MAX: usize = 4_000;
/// No system is without a leader for longer on a machine that works.
const PATIENCE: Duration = Duration::from_secs(60);

/// One write that came to its end.
#[derive(Debug)]
pub(crate) struct Write {
    pub(crate) began: Instant,
    pub(crate) ended: Instant,
    /// Why it failed, if it did.
    pub(crate) error: Option<String>,
}

/// A running trickle; dropping it ends it, with all that is under way.
pub(crate) struct Trickle {
    ended: mpsc::Receiver<Write>,
    /// What came to its end so far.
    writes: Vec<Write>,
    /// Once this is gone no further write begins.
    going: oneshot::Sender<()>,
    _source: JoinSet<()>,
}

impl Trickle {
    /// Writes to the stream of the first client, through the drivers in turn.
    pub(crate) fn start(drivers: Vec<Arc<dyn Driver>>) -> Self {
        let (tell, ended) = mpsc::channel(UNDER_WAY_MAX);
        let (going, stopped) = oneshot::channel();
        let mut source = JoinSet::new();
        source.spawn(write_on(drivers, tell, stopped));
        Self {
            ended,
            writes: Vec::new(),
            going,
            _source: source,
        }
    }

    /// Waits for a write that began at `from` or later and was acknowledged.
    pub(crate) async fn acknowledged(&mut self, from: Instant) -> anyhow::Result<&Write> {
        let give_up = Instant::now() + PATIENCE;
        loop {
            let left = give_up.saturating_duration_since(Instant::now());
            let next = tokio::time::timeout(left, self.ended.recv()).await;
            let Ok(Some(write)) = next else {
                let error = self
                    .writes
                    .iter()
                    .rev()
                    .find_map(|write| write.error.as_deref());
                bail!(
                    "no write is acknowledged; {}",
                    error.unwrap_or("none failed either")
                );
            };
            let found = write.error.is_none() && write.began >= from;
            self.writes.push(write);
            if found {
                return self.writes.last().context("a write was just kept");
            }
        }
    }

    /// Begins no more writes and waits for those under way; gives all there were.
    pub(crate) async fn finish(self) -> anyhow::Result<Vec<Write>> {
        let Self {
            mut ended,
            mut writes,
            going,
            _source,
        } = self;
        drop(going);
        let rest = async {
            while let Some(write) = ended.recv().await {
                writes.push(write);
            }
            writes
        };
        tokio::time::timeout(PATIENCE, rest)
            .await
            .context("a write never ends")
    }
}

async fn write_on(
    drivers: Vec<Arc<dyn Driver>>,
    tell: mpsc::Sender<Write>,
    mut stopped: oneshot::Receiver<()>,
) {
    let mut ticks = tokio::time::interval(EVERY);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let mut under_way = JoinSet::new();
    for driver in drivers.iter().cycle() {
        tokio::select! {
            _ = ticks.tick() => {}
            _ = &mut stopped => break,
        }
        while under_way.try_join_next().is_some() {}
        if under_way.len() >= UNDER_WAY_MAX {
            continue;
        }
        let (driver, tell) = (Arc::clone(driver), tell.clone());
        under_way.spawn(async move {
            let began = Instant::now();
            let result = driver.append(0).await;
            let write = Write {
                began,
                ended: Instant::now(),
                error: result.err().map(|error| format!("{error:#}")),
            };
            // nobody listens any more when the trickle is being dropped
            let _ = tell.send(write).await;
        });
    }
    while under_way.join_next().await.is_some() {}
}

#[cfg(test)]
mod tests {
    use super::*;
    use async_trait::async_trait;
    use std::sync::atomic::{AtomicUsize, Ordering};

    /// Hangs for a while at the second write, refuses the third, takes the others.
    #[derive(Default)]
    struct Moody(AtomicUsize);

    #[async_trait]
    impl Driver for Moody {
        async fn append(&self, _client: usize) -> anyhow::Result<()> {
            match self.0.fetch_add(1, Ordering::Relaxed) {
                1 => {
                    let mut answer = tokio::time::interval(EVERY * 10);
                    answer.tick().await;
                    answer.tick().await;
                    Ok(())
                }
                2 => bail!("no leader"),
                _ => Ok(()),
            }
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_write_that_hangs_keeps_no_other_waiting_and_none_is_lost() {
        let moody = Arc::new(Moody::default());
        let mut trickle = Trickle::start(vec![Arc::clone(&moody) as Arc<dyn Driver>]);
        for _ in 0..4 {
            trickle.acknowledged(Instant::now()).await.unwrap();
        }
        let begun = moody.0.load(Ordering::Relaxed);
        assert!(
            begun < 10,
            "{begun} writes: they waited for the one that hangs"
        );
        let writes = trickle.finish().await.unwrap();
        assert_eq!(writes.len(), moody.0.load(Ordering::Relaxed));
        let errors: Vec<_> = writes
            .iter()
            .filter_map(|write| write.error.as_deref())
            .collect();
        assert_eq!(errors, ["no leader"]);
    }
}

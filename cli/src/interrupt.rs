//! What ends a run early: Ctrl-C at the terminal, its loss, the wish of the system, or the cancel of a client that is
//! served.

use crate::error::Error;
use std::future::Future;
use std::process::{Command, Stdio};
use std::sync::LazyLock;
use std::task::Poll;
use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio::sync::watch;

/// Where the wish to stop comes from.
#[derive(Debug, Clone)]
pub(crate) enum Interrupt {
    /// A signal.
    Terminal(Signals),
    /// What the client wished last.
    Client(watch::Receiver<StopRequest>),
}

/// How a client wants a request to end.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum StopRequest {
    Cancel,
    /// Its turn goes on in the cluster.
    Detach,
}

/// What listens, from the first wait on: a signal that comes between two waits is heard by the second.
#[derive(Debug, Default)]
pub(crate) struct Signals(Vec<Signal>);

impl Clone for Signals {
    /// Begins anew: signals belong to the runtime that listens.
    fn clone(&self) -> Self {
        Self::default()
    }
}

impl Signals {
    async fn next(&mut self) {
        if self.0.is_empty() {
            let (interrupt, terminate) = (SignalKind::interrupt(), SignalKind::terminate());
            // `nohup` has the program outlive its terminal
            let hangup = (!ignores_hangup()).then(SignalKind::hangup);
            let kinds = [interrupt, terminate].into_iter().chain(hangup);
            self.0 = kinds.filter_map(|kind| signal(kind).ok()).collect();
        }
        std::future::poll_fn(|context| {
            let mut signals = self.0.iter_mut();
            match signals.any(|signal| signal.poll_recv(context).is_ready()) {
                true => Poll::Ready(()),
                false => Poll::Pending,
            }
        })
        .await;
    }
}

/// Says whether this program was started to ignore the end of its terminal.
fn ignores_hangup() -> bool {
    // macOS has no /proc
    static IGNORES: LazyLock<bool> = LazyLock::new(|| {
        ignores_hangup_in_proc().unwrap_or_else(|| survives_hangup(&mut Command::new("/bin/sh")))
    });
    *IGNORES
}

fn ignores_hangup_in_proc() -> Option<bool> {
    let status = std::fs::read_to_string("/proc/self/status").ok()?;
    let mask = status
        .lines()
        .find_map(|line| line.strip_prefix("SigIgn:"))?;
    let mask = u64::from_str_radix(mask.trim(), 16).ok()?;
    Some(mask & 1 == 1)
}

/// Has `shell` send SIGHUP to itself. A child inherits ignored signals, so this reads ours without `unsafe`.
fn survives_hangup(shell: &mut Command) -> bool {
    shell
        .args(["-c", "kill -s HUP $$"])
        .stdin(Stdio::null())
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .status()
        .is_ok_and(|status| status.success())
}

impl Interrupt {
    /// Listens for the signals of the terminal.
    pub(crate) fn of_terminal() -> Self {
        Self::Terminal(Signals::default())
    }

    /// Returns at each wish to stop; a handle that has not waited yet also hears of earlier ones. Cancel-safe.
    pub(crate) async fn wanted(&mut self) {
        let heard = match self {
            Self::Terminal(signals) => {
                signals.next().await;
                true
            }
            Self::Client(cancels) => cancels.changed().await.is_ok(),
        };
        if !heard {
            // Nobody is left who could ask for it.
            std::future::pending::<()>().await;
        }
    }

    /// True when the wish that was heard is to leave the turn running.
    pub(crate) fn detaches(&self) -> bool {
        matches!(self, Self::Client(wish) if *wish.borrow() == StopRequest::Detach)
    }

    /// Ends at once when a stop is wanted: for work that leaves nothing to cancel.
    ///
    /// # Errors
    /// Those of the work, and [`Error::Interrupted`].
    pub(crate) async fn or<T>(
        &self,
        work: impl Future<Output = Result<T, Error>>,
    ) -> Result<T, Error> {
        let mut interrupt = self.clone();
        tokio::select! {
            result = work => result,
            () = interrupt.wanted() => Err(Error::Interrupted),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nohup_is_detected_without_proc() {
        assert!(survives_hangup(Command::new("nohup").arg("/bin/sh")));
        // the tests themselves may run under `nohup`
        let survives = survives_hangup(&mut Command::new("/bin/sh"));
        assert_eq!(survives, ignores_hangup());
    }
}

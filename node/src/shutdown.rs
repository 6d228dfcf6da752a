//! How a node stops: one linear function, and what asks for it.

use crate::app::App;
use aiex_api::Life;
use std::time::Duration;
use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio::task::JoinHandle;
use tokio::time::{Instant, timeout, timeout_at};
use tokio_util::sync::CancellationToken;

/// Signals within this time are one request to stop.
const ONE_REQUEST: Duration = Duration::from_millis(200);
/// How long the cluster has to take the last figures.
const BOOKS_WITHIN: Duration = Duration::from_secs(1);
/// Most of the grace that is kept for the disks, behind the clients.
const DISKS_WITHIN: Duration = Duration::from_secs(3);
/// Longest time for the last words to the clients.
const WORDS_WITHIN: Duration = Duration::from_secs(1);
/// Longest wait for a probe under way.
const PROBES_WITHIN: Duration = Duration::from_millis(500);

/// What asks a node to stop. Listening begins before the node says it is ready, so that no signal finds it deaf.
pub(crate) struct StopSignals {
    terminate: Signal,
    interrupt: Signal,
}

impl StopSignals {
    /// Begins to listen.
    pub(crate) fn listen() -> std::io::Result<Self> {
        Ok(Self {
            terminate: signal(SignalKind::terminate())?,
            interrupt: signal(SignalKind::interrupt())?,
        })
    }

    /// Resolves on SIGTERM or SIGINT, also one that came before the call.
    pub(crate) async fn asked(&mut self) {
        tokio::select! {
            _ = self.terminate.recv() => {}
            _ = self.interrupt.recv() => {}
        }
    }

    /// Resolves on a request that comes after the first one. Whoever signals a process and its group sends one request twice.
    async fn asked_again(&mut self) {
        let first = Instant::now();
        loop {
            self.asked().await;
            if first.elapsed() >= ONE_REQUEST {
                return;
            }
        }
    }
}

/// Not ready → leadership handed over → sessions' streams end with a hint, turns stop at a safe point → calls of the gateway finish or
/// are told to ask again → groups stop → disks flush → telemetry flushes.
/// A second signal leaves at once; nothing acknowledged depends on this order.
pub(crate) async fn run(app: App, mut signals: StopSignals) -> anyhow::Result<()> {
    let grace = Duration::from_millis(app.shutdown_grace_ms);
    let orderly = in_order(app);
    tokio::select! {
        done = timeout(grace, orderly) => match done {
            Ok(done) => done,
            Err(_) => anyhow::bail!("shutdown took longer than {} ms; all acknowledged writes are on disk", grace.as_millis()),
        },
        () = signals.asked_again() => {
            anyhow::bail!("stopped at once by a second signal; all acknowledged writes are on disk")
        }
    }
}

/// When what ends, counted from the signal.
#[derive(Debug, PartialEq)]
struct Schedule {
    /// Answers under way are told to ask again.
    last_words: Duration,
    /// Clients that still have not finished are cut off.
    cut: Duration,
}

impl Schedule {
    /// Clients get all the grace but what the disks need after them.
    fn of(grace: Duration) -> Self {
        let cut = grace - (grace / 4).min(DISKS_WITHIN);
        Self {
            last_words: cut - (cut / 8).min(WORDS_WITHIN),
            cut,
        }
    }
}

/// Running calls get their time; a client that never finishes its own must not keep the disks from being closed.
async fn end_clients(
    mut port: JoinHandle<Result<(), aiex_api::Error>>,
    last_call: CancellationToken,
    asked: Instant,
    schedule: Schedule,
) -> anyhow::Result<()> {
    if let Ok(ended) = timeout_at(asked + schedule.last_words, &mut port).await {
        return Ok(ended??);
    }
    tracing::info!("shutting down: aborting running answers with a retryable error");
    last_call.cancel();
    end_port(port, asked + schedule.cut).await
}

async fn end_port(
    mut port: JoinHandle<Result<(), aiex_api::Error>>,
    until: Instant,
) -> anyhow::Result<()> {
    match timeout_at(until, &mut port).await {
        Ok(ended) => Ok(ended??),
        Err(_) => {
            tracing::warn!("shutting down: disconnected clients that did not finish in time");
            port.abort();
            Ok(())
        }
    }
}

async fn in_order(app: App) -> anyhow::Result<()> {
    let asked = Instant::now();
    let schedule = Schedule::of(Duration::from_millis(app.shutdown_grace_ms));
    tracing::info!("stopping");
    app.services.readiness.set(Life::Draining);
    let last_call = app.services.last_call.clone();
    let clients = end_clients(app.client_port, last_call, asked, schedule);
    let sessions = async {
        // Before the streams end: who attaches again finds the new owner at once.
        app.services.coordinator.hand_over().await;
        app.services.stopping.cancel();
        app.services.agent.shutdown().await;
        app.services.tracker.close();
        app.services.tracker.wait().await;
        app.stop_clients.cancel();
    };
    let ((), ended) = tokio::join!(sessions, clients);
    ended?;
    let books = app.services.budgets.close_books();
    let records = app.services.security.trail.flush();
    let (books, records) =
        tokio::join!(timeout(BOOKS_WITHIN, books), timeout(BOOKS_WITHIN, records));
    if !matches!(records, Ok(Ok(()))) {
        tracing::info!("the last audit records stay on disk; they are sent after the restart");
    }
    if !matches!(books, Ok(Ok(()))) {
        tracing::info!("usage of the last model calls not reported; it is sent after the restart");
    }
    app.coordinator.shutdown().await?;
    app.operations_port.stop.cancel();
    end_port(app.operations_port.task, Instant::now() + PROBES_WITHIN).await?;
    tracing::info!("stopped");
    app.telemetry.shutdown().await;
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn clients_get_the_grace_and_the_disks_their_part() {
        for (grace_ms, last_words_ms, cut_ms) in [
            (10_000, 6_563, 7_500),
            (60_000, 56_000, 57_000),
            (400, 263, 300),
            (0, 0, 0),
        ] {
            let schedule = Schedule::of(Duration::from_millis(grace_ms));
            let told = schedule.last_words.as_micros().div_ceil(1_000);
            assert_eq!((told, schedule.cut.as_millis()), (last_words_ms, cut_ms));
        }
    }
}

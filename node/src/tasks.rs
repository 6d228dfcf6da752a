//! The tasks of the root: the two ports, the wait for the others, the books of the budgets, and the cluster's secret.

use crate::args::Args;
use crate::cluster_secret_watch::ClusterSecretWatch;
use crate::config::Config;
use crate::first_token::FirstTokens;
use crate::readiness;
use aiex_api::{Life, Operations, Services};
use aiex_coordinator::{Owner, ShardId, turn_of_week};
use aiex_journal::{GARBAGE_AGE, SessionStore};
use aiex_telemetry::LogFilter;
use std::collections::VecDeque;
use std::sync::Arc;
use std::time::{Duration, SystemTime};
use tokio::net::TcpListener;
use tokio::runtime::Handle;
use tokio::signal::unix::Signal;
use tokio::task::JoinHandle;
use tokio::time::{Instant, interval_at};
use tokio_util::sync::CancellationToken;

/// Serves clients. Owner: the app. Ends: `stopping`, after running calls.
#[allow(clippy::disallowed_methods, reason = "the crate's one place to spawn")]
pub(crate) fn client_port(
    listener: TcpListener,
    services: Arc<Services>,
    stopping: CancellationToken,
) -> JoinHandle<Result<(), aiex_api::Error>> {
    tokio::spawn(aiex_api::serve_clients(listener, services, stopping))
}

/// Serves probes and metrics. Owner: the app. Ends: `stopping`, last of all.
#[allow(clippy::disallowed_methods, reason = "the crate's one place to spawn")]
pub(crate) fn operations_port(
    listener: TcpListener,
    operations: Operations,
    stopping: CancellationToken,
) -> JoinHandle<Result<(), aiex_api::Error>> {
    tokio::spawn(aiex_api::serve_operations(listener, operations, stopping))
}

/// Wakes the idle threads of `runtime`, which give memory back only on their way to sleep. Owner: `ticking`. Ends: with it.
pub(crate) fn wake_idle_threads(ticking: &Handle, runtime: Handle) {
    const EVERY: Duration = Duration::from_secs(4);
    // so that the next task needs another thread
    const HOLD: Duration = Duration::from_millis(1);
    ticking.spawn(async move {
        loop {
            tokio::time::sleep(EVERY).await;
            for _ in 0..runtime.metrics().num_workers() {
                runtime.spawn(async { std::thread::sleep(HOLD) });
            }
        }
    });
}

/// Calls the node ready once it has its data. Owner: the services. Ends: then, or with the node.
///
/// A cluster that nobody can enter gets its first token before.
pub(crate) fn ready_when_whole(
    services: &Arc<Services>,
    first_tokens: FirstTokens,
    awaits_copies: bool,
) {
    let (stopping, waiting) = (services.stopping.clone(), Arc::clone(services));
    services
        .tracker
        .spawn(stopping.run_until_cancelled_owned(async move {
            tracing::info!("waiting for the other nodes");
            if awaits_copies {
                readiness::copies_arrived(&waiting.coordinator).await;
            }
            if let Err(error) = readiness::caught_up(&waiting.coordinator).await {
                tracing::warn!(%error, "serving requests although not every shard can be reached");
            }
            if let Err(error) = first_tokens.make(&waiting.tokens).await {
                tracing::error!(
                    error = format!("{error:#}"),
                    "could not create the first admin token"
                );
            }
            waiting.readiness.set(Life::Ready);
        }));
}

/// Starts the removal of unused blobs and project files.
pub(crate) fn clean_up(services: &Services, sweep_every: Duration) {
    collect_garbage(services);
    sweep_workspaces(services, sweep_every);
}

/// Each shard has its hour of the week in which blobs that no event names are removed.
const HOURS_OF_WEEK: u64 = 7 * 24;
/// Time between two looks at the hour.
const HOUR_LOOK_EVERY: Duration = Duration::from_secs(300);

/// Removes blobs that no event names from the shards that this node owns. Owner: the services. Ends: with the node.
fn collect_garbage(services: &Services) {
    let (stopping, handle) = (services.stopping.clone(), services.coordinator.clone());
    let store = Arc::clone(&services.journal);
    let collect = async move {
        let (mut done, mut readings) = (None, VecDeque::from([SystemTime::now()]));
        // A node that has just started owns nothing yet.
        let mut ticks = interval_at(Instant::now() + HOUR_LOOK_EVERY, HOUR_LOOK_EVERY);
        loop {
            ticks.tick().await;
            readings.truncate(READINGS_KEPT);
            readings.push_front(SystemTime::now());
            let hour = turn_of_week(SystemTime::now(), HOURS_OF_WEEK);
            // The machine gives blobs their times, so a young one may look old after its clock was wrong.
            if done.replace(hour) == Some(hour) || !handle.clock().has_been_right_for(GARBAGE_AGE) {
                continue;
            }
            let due = (0..handle.table().shard_count()).map(ShardId);
            for shard in due.filter(|shard| u64::from(shard.0) % HOURS_OF_WEEK == hour) {
                if handle.owner(shard) == Owner::Here {
                    collect_garbage_of(&store, shard, garbage_age(&readings, SystemTime::now()))
                        .await;
                }
            }
        }
    };
    services.tracker.spawn(async move {
        tokio::select! {
            () = stopping.cancelled() => {}
            () = collect => {}
        }
    });
}

/// Readings of the clock that span [`GARBAGE_AGE`] of the time that really passed.
const READINGS_KEPT: usize = (GARBAGE_AGE.as_secs() / HOUR_LOOK_EVERY.as_secs()) as usize;

/// A blob from the time of these readings is young, however the clock has jumped since.
fn garbage_age(readings: &VecDeque<SystemTime>, now: SystemTime) -> Duration {
    readings
        .iter()
        .filter_map(|it| Some(now.duration_since(*it).ok()? + HOUR_LOOK_EVERY))
        .fold(GARBAGE_AGE, Duration::max)
}

/// One turn of [`collect_garbage`]; what fails is left for the next.
pub(crate) async fn collect_garbage_of(store: &SessionStore, shard: ShardId, age: Duration) {
    match store.collect_garbage(shard, age).await {
        Ok(0) => {}
        Ok(blobs) => tracing::info!(%shard, blobs, "removed unreferenced blobs"),
        Err(error) => tracing::warn!(%shard, %error, "could not remove unreferenced blobs"),
    }
}

/// Time from the start to the first sweep of projects' files; a node on a laptop may never run for a day.
const FIRST_SWEEP_AFTER: Duration = Duration::from_secs(60);

/// Drops projects' files that were not used for long. Owner: the services. Ends: with the node.
fn sweep_workspaces(services: &Services, every: Duration) {
    let (stopping, store) = (services.stopping.clone(), Arc::clone(&services.workspaces));
    let clock = services.coordinator.clock().clone();
    let sweeping = async move {
        let mut ticks = interval_at(Instant::now() + FIRST_SWEEP_AFTER, every);
        loop {
            ticks.tick().await;
            let Some(now) = clock.retention_time() else {
                continue;
            };
            let store = Arc::clone(&store);
            match tokio::task::spawn_blocking(move || store.sweep(now)).await {
                Ok(Ok(0)) => {}
                Ok(Ok(files)) => tracing::info!(files, "removed unused project files"),
                Ok(Err(error)) => {
                    tracing::warn!(%error, "could not remove unused project files");
                }
                Err(error) => tracing::error!(%error, "the cleanup of project files was aborted"),
            }
        }
    };
    services
        .tracker
        .spawn(stopping.run_until_cancelled_owned(sweeping));
}

/// Tells the cluster what models were used for, and begins the periods of budgets. Owner: the services. Ends: with the node.
pub(crate) fn keep_books(services: &Arc<Services>) {
    let (stopping, budgets) = (services.stopping.clone(), services.budgets.clone());
    services.tracker.spawn(async move {
        tokio::select! {
            () = stopping.cancelled() => {}
            () = budgets.keep_books() => {}
        }
    });
}

/// Restores the token calibration, and saves it from then on. Owner: the services. Ends: with the node.
pub(crate) fn keep_token_calibration(services: &Arc<Services>, file: std::path::PathBuf) {
    crate::token_calibration::restore(services, &file);
    services
        .tracker
        .spawn(crate::token_calibration::keep_saving(
            Arc::clone(services),
            file,
        ));
}

/// Starts what carries `[cluster]` into the running cluster.
pub(crate) fn follow_cluster_settings(
    services: &Services,
    secrets: Option<ClusterSecretWatch>,
    replicas: Option<usize>,
) {
    follow_cluster_secret(services, secrets);
    if let Some(count) = replicas {
        set_replicas(services, count);
    }
}

/// Applies `cluster.replicas`. Owner: the services. Ends: when the cluster has taken it, or with the node.
fn set_replicas(services: &Services, count: usize) {
    const RETRY_AFTER: Duration = Duration::from_secs(30);
    let cluster = services.coordinator.clone();
    let setting = async move {
        while let Err(error) = cluster.set_replicas(count).await {
            tracing::warn!(%error, "cluster.replicas is not in force yet; retrying");
            tokio::time::sleep(RETRY_AFTER).await;
        }
    };
    services
        .tracker
        .spawn(services.stopping.clone().run_until_cancelled_owned(setting));
}

/// Takes a new secret of the cluster from its file. Owner: the services. Ends: with the node.
fn follow_cluster_secret(services: &Services, secrets: Option<ClusterSecretWatch>) {
    if let Some(secrets) = secrets {
        let following = secrets.follow(
            Arc::clone(&services.security.trail),
            services.coordinator.clock().clone(),
        );
        services.tracker.spawn(
            services
                .stopping
                .clone()
                .run_until_cancelled_owned(following),
        );
    }
}

/// Reads `telemetry.log_filter` again at each SIGHUP. Owner: the services. Ends: with the node.
pub(crate) fn reload_log_filter(
    services: &Services,
    mut hangups: Signal,
    args: Args,
    filter: LogFilter,
) {
    let reload = Arc::new(move || {
        let directives = Config::load(&args)?.telemetry.log_filter;
        filter.set(&directives)?;
        anyhow::Ok(directives)
    });
    let reloading = async move {
        while hangups.recv().await.is_some() {
            let reload = Arc::clone(&reload);
            let reloaded = tokio::task::spawn_blocking(move || reload()).await;
            match reloaded.unwrap_or_else(|aborted| Err(aborted.into())) {
                Ok(log_filter) => tracing::info!(
                    log_filter,
                    "reloaded the log filter; other settings need a restart"
                ),
                Err(error) => {
                    tracing::error!(%error, "could not reload the log filter; keeping the current one");
                }
            }
        }
    };
    services.tracker.spawn(
        services
            .stopping
            .clone()
            .run_until_cancelled_owned(reloading),
    );
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_jump_of_the_clock_makes_no_blob_old() {
        let at = |days| SystemTime::UNIX_EPOCH + GARBAGE_AGE * days;
        assert_eq!(garbage_age(&[at(5), at(9)].into(), at(5)), GARBAGE_AGE);
        assert!(garbage_age(&[at(8), at(5)].into(), at(8)) > GARBAGE_AGE * 3);
    }
}

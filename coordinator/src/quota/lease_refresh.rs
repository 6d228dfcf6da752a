//! Refreshes this node's leases from the quota ledger: one request for all limits, twice a second and whenever a reservation
//! waits.
//!
//! Idle while this node uses no limit. Both tasks end when the node stops.

use std::{sync::Arc, time::Duration};

use aiex_quota::{LEASE_US, LeaseRequest, LedgerCommand, LedgerReply, TICK_US};
use futures_util::{StreamExt, stream::FuturesUnordered};
use tokio::time::MissedTickBehavior;

use super::{Error, ledger_state::read_limits, next_number, propose};
use crate::local_node::LocalNode;

/// Most requests without a response. A new one is sent when the last one is late.
const REPORTS_AT_ONCE: usize = 8;

/// Watches the limits in this node's replica of the metadata. Runs until it is dropped or the group stops.
pub(crate) async fn watch_limits(local: Arc<LocalNode>) {
    let mut applied = local.metadata.applied();
    loop {
        applied.borrow_and_update();
        if let Err(error) = refresh_limits(&local).await {
            tracing::warn!(%error, "could not read the cluster's budgets and rate limits");
        }
        if applied.changed().await.is_err() {
            return;
        }
    }
}

/// Reads the limits from this node's replica, if they have changed.
pub(crate) async fn refresh_limits(local: &LocalNode) -> Result<(), Error> {
    let known = local.quota.limits_version();
    let read = local
        .metadata
        .read_local(move |state| read_limits(state, known));
    if let Some(limits) = read.await?? {
        local.quota.update_limits(limits);
    }
    Ok(())
}

/// Sends lease requests and applies the responses. Runs until it is dropped.
pub(crate) async fn refresh_leases(local: Arc<LocalNode>) {
    let mut ticks = tokio::time::interval(Duration::from_micros(TICK_US));
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let mut reports = FuturesUnordered::new();
    loop {
        if reports.is_empty() {
            local.quota.has_limits().await;
        }
        if !local.quota.has_begun() {
            match next_number(&local).await {
                Ok(run) => local.quota.begin(local.node.0, run),
                Err(error) => {
                    tracing::debug!(%error, "could not register this node with the cluster's budget tracking; retrying");
                }
            }
        }
        tokio::select! {
            _ = ticks.tick(), if !local.quota.is_idle() => {}
            () = local.quota.refresh_requested() => {}
            Some(()) = reports.next() => {}
        }
        if reports.len() < REPORTS_AT_ONCE
            && let Some(request) = local.quota.next_request()
        {
            reports.push(report(&local, request));
        }
    }
}

/// Sends one request. A response that takes longer than a lease lasts is useless.
async fn report(local: &Arc<LocalNode>, request: LeaseRequest) {
    let command = LedgerCommand::Lease(request);
    let answered = tokio::time::timeout(Duration::from_micros(LEASE_US), propose(local, &command));
    match answered.await {
        Ok(Ok(LedgerReply::Leases(response))) => local.quota.take(&response),
        // Not a member yet, or overtaken by a newer report.
        Ok(Ok(answer)) => tracing::debug!(
            ?answer,
            "the cluster refused this node's request for a share of the budgets"
        ),
        Ok(Err(error)) => log_silence(&error),
        Err(_) => tracing::debug!("this node's request for a share of the budgets timed out"),
    }
}

fn log_silence(error: &Error) {
    tracing::debug!(%error, "could not reach the node that tracks budgets and rate limits");
}

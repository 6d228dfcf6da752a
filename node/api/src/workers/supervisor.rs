//! Starts, watches and ends workers. The owner of the first shard admits; each session's owner does the rest.
//!
//! Every step may be cut short: the next round, on whichever node, decides again from the row and the session's log.

use super::requests::webhook;
use super::rows::{self, NAMESPACE, StoredRow};
use crate::services::Services;
use aiex_contract::Obstacle;
use aiex_contract::background::{
    BackgroundChange, BackgroundStatus, ForgeAccess, SentWork, WorkerJob, WorkerLaunch, WorkerNews,
};
use aiex_coordinator::{Owner, ShardId};
use aiex_governance::Refusal;
use aiex_launcher::{
    LaunchState, Launched, Launcher, PoolConfig, RowStage, SupervisorStep, WorkerRow, admitted,
    next_step,
};
use aiex_proto::code::ErrorCode;
use futures_util::future::{BoxFuture, FutureExt as _};
use futures_util::stream::{FuturesUnordered, StreamExt as _};
use secrecy::ExposeSecret as _;
use serde_json::json;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

const ROUND: Duration = Duration::from_millis(500);
const IDLE_ROUND: Duration = Duration::from_secs(3_600);
/// A worker reports every second; its launcher is asked when it has missed one.
const LATE_MS: u64 = 1_500;
/// The last comes about six hours after the first.
const WEBHOOK_TRIES_MAX: u32 = 9;
const NOTHING_LOST: &str = "the files are kept: once this is fixed, continue with aiex ask --background --continue TEXT, or get them with aiex take session";

/// Never ends by itself. Without rows it only waits for the registry to change.
pub(crate) async fn supervise(services: Arc<Services>) {
    tokio::join!(
        supervise_rows(&services),
        super::seed_cleanup::run(&services),
        super::pull_requests::follow(&services)
    );
}

async fn supervise_rows(services: &Services) {
    let Some(launcher) = services.workers.launcher.as_deref() else {
        return;
    };
    let (mut seen, mut served) = (0, Vec::new());
    // a slow step of one session does not hold up the others
    let (mut steps, mut in_hand) = (FuturesUnordered::<BoxFuture<'_, _>>::new(), BTreeSet::new());
    loop {
        let is_idle = services
            .coordinator
            .registry_list_local(NAMESPACE)
            .await
            .is_ok_and(|it| it.is_empty());
        if !is_idle && let Ok(all) = admit(services, &mut served).await {
            let all = Arc::new(all);
            for stored in all.iter().filter(|it| {
                services
                    .peers
                    .owner(services.coordinator.shard_of(it.session.as_bytes()))
                    == Owner::Here
                    && in_hand.insert(it.session)
            }) {
                let (stored, all) = (stored.clone(), Arc::clone(&all));
                steps.push(
                    async move {
                        (
                            stored.session,
                            Supervised::step(services, launcher, stored, &all).await,
                        )
                    }
                    .boxed(),
                );
            }
        }
        let until = Instant::now() + if is_idle { IDLE_ROUND } else { ROUND };
        loop {
            tokio::select! {
                Some((session, stepped)) = steps.next() => {
                    in_hand.remove(&session);
                    match stepped {
                        Ok(true) => break,
                        Ok(false) => {}
                        Err(refusal) => tracing::debug!(%session, reason = refusal.message, "an operation to manage a background worker failed; retrying"),
                    }
                }
                Ok(revision) = services.coordinator.registry_changed(seen) => {
                    seen = revision;
                    break;
                }
                () = services.workers.wake.notified() => break,
                () = tokio::time::sleep_until(until) => break,
            }
        }
    }
}

/// Gives the rows as they were before.
async fn admit(services: &Services, served: &mut Vec<String>) -> Result<Vec<StoredRow>, Refusal> {
    let all = rows::list(services).await?;
    if services.peers.owner(ShardId(0)) == Owner::Here {
        for place in admitted(
            &Vec::from_iter(all.iter().map(|it| &it.row)),
            &services.workers.config,
            served,
        ) {
            all[place]
                .replace(
                    services,
                    Some(WorkerRow {
                        stage: RowStage::Admitted,
                        ..all[place].row.clone()
                    }),
                )
                .await?;
        }
    }
    Ok(all)
}

struct Supervised<'s> {
    services: &'s Services,
    launcher: &'s dyn Launcher,
    stored: StoredRow,
    status: BackgroundStatus,
}

impl<'s> Supervised<'s> {
    /// True when the next step may follow at once.
    async fn step(
        services: &'s Services,
        launcher: &'s dyn Launcher,
        stored: StoredRow,
        all: &[StoredRow],
    ) -> Result<bool, Refusal> {
        let status = match services
            .agent
            .background(None, stored.session, BackgroundChange::Look)
            .await
            .map_err(Refusal::from)
        {
            Err(erased) if erased.code == ErrorCode::NotFound => BackgroundStatus::default(),
            status => status?,
        };
        let seen = match &stored.row.stage {
            RowStage::Launched(worker)
                if status.needs.is_some()
                    && (!status.is_attached || status.silent_ms > LATE_MS) =>
            {
                launcher.look(worker).await
            }
            _ => LaunchState::Unknown,
        };
        let step = next_step(
            &stored.row,
            &status,
            &seen,
            &Vec::from_iter(all.iter().map(|it| &it.row)),
            &services.workers.config,
            services.now_unix_ms(),
        );
        let this = Self {
            services,
            launcher,
            stored,
            status,
        };
        match step {
            SupervisorStep::Nothing => return Ok(false),
            SupervisorStep::Tell { reason, is_queued } => {
                return this
                    .tell(WorkerNews::Waiting { reason, is_queued })
                    .await
                    .map(|()| false);
            }
            SupervisorStep::Move(stage) => this.write(|row| row.stage = stage).await?,
            SupervisorStep::Launch(job) => this.launch(job).await?,
            SupervisorStep::Stop { reason, failures } => this.stop(reason, failures).await?,
            SupervisorStep::GiveUp { cause } => this.give_up(cause).await?,
            SupervisorStep::Notify => this.notify().await?,
            SupervisorStep::Forget => this.stored.replace(services, None).await?,
        }
        Ok(true)
    }

    async fn write(&self, change: impl FnOnce(&mut WorkerRow)) -> Result<(), Refusal> {
        let mut row = self.stored.row.clone();
        change(&mut row);
        self.stored.replace(self.services, Some(row)).await
    }

    async fn tell(&self, news: WorkerNews) -> Result<(), Refusal> {
        let change = BackgroundChange::News {
            epoch: self.status.state.epoch,
            news,
        };
        Ok(self
            .services
            .agent
            .background(None, self.stored.session, change)
            .await
            .map(drop)?)
    }

    async fn give_up(&self, cause: String) -> Result<(), Refusal> {
        tracing::warn!(session = %self.stored.session, cause, "stopped trying to run a session on a background worker");
        let remedy = match self.status.needs {
            Some(WorkerJob::Fetch) if !self.status.is_turn_running => {
                "once this is fixed, create the task again"
            }
            Some(WorkerJob::Publish) => {
                "the files are kept: once this is fixed, run aiex publish session"
            }
            Some(WorkerJob::Fetch | WorkerJob::Tools) | None => NOTHING_LOST,
        };
        self.tell(WorkerNews::GaveUp {
            failure: Obstacle {
                cause,
                remedy: remedy.to_owned(),
            },
        })
        .await
    }

    async fn launch(&self, job: WorkerJob) -> Result<(), Refusal> {
        let (row, config, tokens) = (
            &self.stored.row,
            &self.services.workers.config,
            &self.services.tokens,
        );
        let Some(work) = self.status.work() else {
            return Ok(());
        };
        // a node that has just started does not know the teams yet
        self.services.security.freshness.check().await?;
        let Some(token) = tokens
            .mint_for_worker(
                &row.user,
                &row.sender_token_id,
                self.stored.session,
                config.life_ms_max,
            )
            .await?
        else {
            return self
                .give_up(
                    "the token used to send the session to a background worker was revoked"
                        .to_owned(),
                )
                .await;
        };
        let (pool, launch) = match self.describe(work, job, token.text.expose_secret()).await {
            Ok(described) => described,
            Err(cause) => return self.give_up(cause).await,
        };
        let worker = Launched {
            token_id: token.record.token_id.clone(),
            namespace: config
                .team_namespaces
                .get(&row.team)
                .unwrap_or(&config.namespace)
                .clone(),
            at_unix_ms: self.services.now_unix_ms(),
            epoch: self.status.state.epoch,
            outcomes: work.outcomes,
            job,
        };
        self.write(|row| row.stage = RowStage::Launched(worker.clone()))
            .await?;
        tokens
            .store_recorded("token.issued", &token.record, 0)
            .await?;
        tracing::info!(session = %self.stored.session, worker = worker.name(), ?job, "starting a worker");
        match self.launcher.start(&worker, pool, launch).await {
            Ok(()) => Ok(()),
            Err(reason) => {
                self.tell(WorkerNews::Waiting {
                    reason,
                    is_queued: false,
                })
                .await
            }
        }
    }

    async fn describe(
        &self,
        work: &SentWork,
        job: WorkerJob,
        token: &str,
    ) -> Result<(&PoolConfig, WorkerLaunch), String> {
        let (parts, config) = (&self.services.workers, &self.services.workers.config);
        let pool = config
            .pool_for(&work.request.pool, "")
            .map_err(|it| it.cause)?;
        let mut forge = None;
        if let Some(remote) = work
            .request
            .remote
            .as_ref()
            .filter(|_| job != WorkerJob::Tools)
        {
            let teams = rows::teams_of(self.services, &self.stored.row.user);
            let (known, url) = config
                .forge_for(&remote.repository, &teams)
                .map_err(|it| it.cause)?;
            forge = Some(ForgeAccess {
                kind: json!(known.kind),
                url,
                api_url: known.api_url.clone(),
                app_id: known.app_id.clone(),
                committer: known.committer.clone(),
                branch_prefix: known.branch_prefix.clone(),
                scope: Some(known.url.clone()),
                console_url: self
                    .services
                    .console
                    .url
                    .clone()
                    .filter(|_| self.services.console.enabled)
                    .map(String::from),
                token: parts
                    .read_secret(&known.token)
                    .await?
                    .expose_secret()
                    .to_owned(),
            });
        }
        let ca_pem = match &config.ca_file {
            Some(file) => Some(tokio::fs::read_to_string(file).await),
            None => None,
        };
        let launch = WorkerLaunch {
            session_id: self.stored.session.to_string(),
            endpoint: parts.endpoint.clone(),
            ca_pem: ca_pem
                .transpose()
                .map_err(|error| format!("workers.ca_file: {error}"))?,
            token: token.to_owned(),
            directory: Default::default(),
            is_pod: false,
            is_private: config.is_private,
            closed_address: None,
            toolchain: String::new(),
            services: pool.services.clone(),
            variables: pool.variables.clone(),
            job,
            forge,
        };
        Ok((pool, launch))
    }

    /// The fence comes first: after it the worker is not heard, whether or not it can be ended.
    async fn stop(&self, reason: String, failures: u32) -> Result<(), Refusal> {
        let RowStage::Launched(worker) = &self.stored.row.stage else {
            return Ok(());
        };
        if self.status.work().is_some() {
            self.tell(WorkerNews::Ended { reason }).await?;
        }
        self.services
            .tokens
            .remove_of_worker(&worker.token_id)
            .await?;
        if let Err(cause) = self.launcher.stop(worker).await {
            tracing::warn!(
                worker = worker.name(),
                cause,
                "could not stop a worker; it exits once its token is no longer valid"
            );
        }
        let stage = self
            .status
            .needs
            .map_or(RowStage::Resting, |_| RowStage::Admitted);
        self.write(|row| (row.stage, row.failures) = (stage, failures))
            .await
    }

    async fn notify(&self) -> Result<(), Refusal> {
        let (Some(work), row, session) =
            (self.status.work(), &self.stored.row, self.stored.session)
        else {
            return Ok(());
        };
        let kind = if work.untold_end == work.pull_change {
            "task.pull_request"
        } else if self.status.phase.is_at_rest() {
            "task.ended"
        } else {
            "task.waiting"
        };
        let body = json!({"type": kind, "timestamp": jiff::Timestamp::now().to_string(), "data": self.status.document(&session.to_string())});
        let id = format!("{session}-{}", work.untold_end.unwrap_or(0));
        let sent = match webhook(
            self.services,
            &row.user,
            &self.status.project,
            &work.request.webhook,
        )
        .await
        {
            Ok((receiver, key)) => {
                receiver
                    .send(
                        &key,
                        &id,
                        self.services.now_unix_ms() / 1_000,
                        body.to_string(),
                    )
                    .await
            }
            Err((cause, _hint)) => Err(cause),
        };
        match sent {
            Err(_) if row.webhook_failures + 1 < WEBHOOK_TRIES_MAX => {
                self.write(|row| row.webhook_failures += 1).await
            }
            sent => {
                self.tell(WorkerNews::Notified {
                    error: sent.err(),
                    about: work.untold_end,
                })
                .await?;
                self.write(|row| row.webhook_failures = 0).await
            }
        }
    }
}

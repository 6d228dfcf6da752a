//! Asks the forge about the open pull requests of this node's sessions, for their state and for the conflict radar.

use super::rows;
use super::stop_notice::{PostedNotices, StopNotice};
use crate::services::Services;
use aiex_contract::background::{
    BackgroundChange, BackgroundStatus, FOLLOWING_LEVEL, PullState, SeenPull, WorkerNews,
};
use aiex_coordinator::Owner;
use aiex_forge::{ForgeFailure, ForgeKind};
use aiex_governance::Refusal;
use aiex_proto::code::ErrorCode;
use aiex_radar::LiveTree;
use aiex_session::{EventStore as _, SessionId};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

/// Its keys are the sessions with an open pull request.
const NAMESPACE: &str = "pull_requests";
const NOT_READ: &str = "the pull request; the Git host is unreachable or refuses the token, and the node's log has the cause";
const RATE_LIMIT_WAIT_MAX: Duration = Duration::from_secs(3_600);

/// A task at rest whose pull request was open.
struct OpenTask {
    session: SessionId,
    number: u64,
    epoch: u64,
    head_seq: u64,
    branch: String,
    stop_notice: Option<StopNotice>,
}

/// What one round leaves for the next.
#[derive(Default)]
struct PollMemory {
    /// The forge said nothing about these.
    missed: BTreeSet<SessionId>,
    notices: PostedNotices,
}

/// The time that one call of `see_pulls` takes of the whole cluster's: at most 1,800 requests an hour at GitHub, and
/// 1,800 in five minutes elsewhere.
const fn pause(kind: ForgeKind) -> Duration {
    match kind {
        ForgeKind::Github => Duration::from_secs(2),
        ForgeKind::Gitlab | ForgeKind::Gitea => Duration::from_millis(500),
    }
}

/// Comes before the event that names the pull request.
pub(super) async fn watch(services: &Services, session: SessionId) -> Result<(), Refusal> {
    let (key, id) = (session.to_string(), uuid::Uuid::now_v7().to_string());
    services
        .coordinator
        .registry_put(NAMESPACE, key.as_bytes(), None, b"{}", &id)
        .await?;
    Ok(())
}

/// Never ends by itself.
pub(super) async fn follow(services: &Services) {
    let mut memory = PollMemory::default();
    loop {
        tokio::time::sleep(Duration::from_millis(services.workers.config.forge_poll_ms)).await;
        if let Err(refusal) = ask_about_all(services, &mut memory).await {
            tracing::debug!(
                reason = refusal.message,
                "could not list the open pull requests"
            );
        }
    }
}

async fn ask_about_all(services: &Services, memory: &mut PollMemory) -> Result<(), Refusal> {
    let rows = services.coordinator.registry_list_local(NAMESPACE).await?;
    let versions = BTreeMap::from_iter(rows.iter().filter_map(|it| {
        Some((
            str::from_utf8(&it.key).ok()?.parse::<SessionId>().ok()?,
            it.version,
        ))
    }));
    // a pull request of 0.4.0 has no row
    let with_footprint = Vec::from_iter(
        services
            .radar
            .board
            .borrow()
            .trees()
            .filter(|it| is_of_worker(it))
            .filter_map(|it| it.session),
    );
    let all = BTreeSet::from_iter(versions.keys().copied().chain(with_footprint));
    let is_here = |it: &SessionId| {
        services
            .peers
            .owner(services.coordinator.shard_of(it.as_bytes()))
            == Owner::Here
    };
    let here = Vec::from_iter(all.iter().copied().filter(is_here));
    let mut by_repository = BTreeMap::<_, Vec<_>>::new();
    for &session in &here {
        let status = match services
            .agent
            .background(None, session, BackgroundChange::Look)
            .await
            .map_err(Refusal::from)
        {
            Err(erased) if erased.code == ErrorCode::NotFound => BackgroundStatus::default(),
            Err(_) => continue,
            Ok(status) => status,
        };
        if !status.phase.is_at_rest() {
            continue;
        }
        if let Some((place, task)) = open_task(services, session, &status).await {
            by_repository.entry(place).or_default().push(task);
        } else if let Some(version) = versions.get(&session) {
            let (key, id) = (session.to_string(), uuid::Uuid::now_v7().to_string());
            // fails if it has been published again since the list was read
            let _removed = services
                .coordinator
                .registry_delete(NAMESPACE, key.as_bytes(), Some(*version), &id)
                .await;
        }
    }
    let share = all.len().div_ceil(here.len().max(1)) as u32;
    memory.notices.keep_only(&all);
    let missed_before = std::mem::take(&mut memory.missed);
    for ((repository, teams), tasks) in by_repository {
        memory.missed.extend(tasks.iter().map(|task| task.session));
        let asked = ask_forge(services, (&repository, &teams[..]), &tasks, share, memory).await;
        if let Err(cause) = asked {
            tracing::warn!(repository, cause, "could not read pull requests");
        }
        for task in &tasks {
            // a single failure would send each task's webhook twice, for nothing
            if memory.missed.contains(&task.session) && missed_before.contains(&task.session) {
                note(services, task, &SeenPull::unknown(task.number, NOT_READ)).await;
            }
        }
    }
    Ok(())
}

fn is_of_worker(tree: &LiveTree) -> bool {
    !tree.footprint.is_empty()
        && tree
            .session
            .is_some_and(|it| it.to_string() == tree.key.executor_id)
}

/// With its repository, and those of its driver's teams that decide the forge.
async fn open_task(
    services: &Services,
    session: SessionId,
    status: &BackgroundStatus,
) -> Option<((String, Vec<String>), OpenTask)> {
    let work = status
        .work()
        .filter(|_| status.pull().is_none_or(|it| it.state == PullState::Open))?;
    let published = work.publication.as_ref()?;
    let task = OpenTask {
        session,
        number: published.number?,
        epoch: status.state.epoch,
        head_seq: status.head_seq,
        branch: published.branch.clone(),
        stop_notice: StopNotice::of(session, status),
    };
    let is_archived = services
        .journal
        .summary(session)
        .await
        .is_ok_and(|it| it.state() == "archived");
    let repository = work
        .request
        .remote
        .as_ref()
        .filter(|_| !is_archived)?
        .repository
        .clone();
    let forges = &services.workers.config.forge;
    let mut teams = rows::teams_of(services, &status.driver);
    teams.retain(|team| forges.iter().any(|forge| forge.teams.contains(team)));
    Some(((repository, teams), task))
}

/// This node has one of `share` parts of the cluster's requests.
async fn ask_forge(
    services: &Services,
    (repository, teams): (&str, &[String]),
    tasks: &[OpenTask],
    share: u32,
    memory: &mut PollMemory,
) -> Result<(), String> {
    let (forge, url) = services
        .workers
        .config
        .forge_for(repository, teams)
        .map_err(|it| it.cause)?;
    let token = services.workers.read_secret(&forge.token).await?;
    let repository = forge.signed_in(url, token).await.map_err(|it| it.message)?;
    let mut refused = Ok(());
    for tasks in tasks.chunks(forge.kind.pulls_at_once()) {
        match repository
            .see_pulls(&Vec::from_iter(tasks.iter().map(|it| it.number)))
            .await
        {
            Ok(all) => {
                for task in tasks {
                    if let Some(seen) = all.iter().find(|it| it.number == task.number) {
                        memory.missed.remove(&task.session);
                        note(services, task, seen).await;
                        if let Some(notice) = task
                            .stop_notice
                            .as_ref()
                            .filter(|_| seen.state == PullState::Open)
                        {
                            memory
                                .notices
                                .post_once(&repository, task.session, notice)
                                .await;
                        }
                    } else {
                        refused = Err(format!(
                            "the Git host does not show pull request {}",
                            task.number
                        ));
                    }
                }
            }
            Err(error) => match error.kind {
                ForgeFailure::Refused => refused = Err(error.message),
                ForgeFailure::RateLimited(wait) => {
                    refused = Err(error.message);
                    tokio::time::sleep(wait.min(RATE_LIMIT_WAIT_MAX)).await;
                }
                _ => return Err(error.message),
            },
        }
        tokio::time::sleep(pause(forge.kind) * share).await;
    }
    refused
}

/// The next round makes up for a failure.
async fn note(services: &Services, task: &OpenTask, seen: &SeenPull) {
    let Ok(before) = services
        .agent
        .background(None, task.session, BackgroundChange::Look)
        .await
    else {
        return;
    };
    if before.head_seq != task.head_seq {
        return;
    }
    keep_footprint(services, task, seen.state);
    let Some(work) = before
        .work()
        .filter(|_| services.coordinator.table().feature_level >= FOLLOWING_LEVEL)
    else {
        return;
    };
    if aiex_contract::background::PullStanding::of(seen, work).as_ref() == before.pull() {
        return;
    }
    if work.request.terms.tells_of_pull_request
        && rows::keep_for_webhook(services, task.session, &before.driver)
            .await
            .is_err()
    {
        return;
    }
    let news = WorkerNews::PullSeen {
        seen: seen.clone(),
        head_seq: task.head_seq,
    };
    let change = BackgroundChange::News {
        epoch: task.epoch,
        news,
    };
    if services
        .agent
        .background(None, task.session, change)
        .await
        .is_ok()
    {
        services.workers.wake.notify_one();
    }
}

/// A task's footprint lasts while its pull request is open.
fn keep_footprint(services: &Services, task: &OpenTask, state: PullState) {
    if state != PullState::Open {
        return services
            .radar
            .clear_worker(task.session, services.now_unix_ms());
    }
    let passing = |it: &&Arc<LiveTree>| {
        is_of_worker(it) && it.session == Some(task.session) && it.branch.is_empty()
    };
    let tree = services.radar.board.borrow().trees().find(passing).cloned();
    if let Some(tree) = tree {
        let lasting = LiveTree {
            branch: task.branch.clone(),
            reported_unix_ms: tree.reported_unix_ms + 1,
            ..LiveTree::clone(&tree)
        };
        services
            .radar
            .board
            .send_modify(|board| board.put(Arc::new(lasting), false));
    }
}

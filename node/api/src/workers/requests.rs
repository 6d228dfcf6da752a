//! Holds a request for a worker against the node's pools, forges and policy before the session decides it.

use super::rows;
use crate::services::Services;
use aiex_agent::PolicyEnforcer as _;
use aiex_contract::background::{
    BackgroundChange, BackgroundStatus, FOLLOWING_LEVEL, RESULTS_LEVEL, RemoteSource,
    WORKERS_LEVEL, WorkerNews, WorkerRequest,
};
use aiex_contract::{Obstacle, Participant};
use aiex_governance::Refusal;
use aiex_launcher::Webhook;
use aiex_policy::{Deed, PolicyDecision};
use aiex_proto::code::ErrorCode;
use aiex_security::Principal;
use aiex_session::SessionId;

pub(super) async fn change_here(
    services: &Services,
    principal: &Principal,
    person: Participant,
    session: SessionId,
    mut change: BackgroundChange,
) -> Result<BackgroundStatus, Refusal> {
    use BackgroundChange::{Ask, Hold, Look, News, Publish, Send, StorePack};
    let mut picks_up = false;
    if matches!(
        change,
        Hold { .. } | StorePack { .. } | Send { .. } | Ask { .. } | Publish { .. }
    ) {
        let before = services.agent.background(None, session, Look).await?;
        // anybody else is refused by the session
        if before.is_open_to(&person) && !person.is_worker() {
            check_change(services, &principal.user, &before, &mut change).await?;
            if !matches!(change, Hold { .. } | StorePack { .. }) {
                picks_up = before.driver != principal.user;
                rows::announce(services, session, principal, picks_up).await?;
            }
        }
    }
    if change == Look {
        super::forgotten_tasks::fail_if_forgotten(services, session).await?;
    }
    if let News { news, .. } = &mut change {
        prepare_news(services, principal, session, news).await?;
    }
    let is_routine = matches!(
        change,
        Look | News {
            news: WorkerNews::Alive | WorkerNews::Ready | WorkerNews::Pack { .. },
            ..
        }
    );
    let is_taken = matches!(change, BackgroundChange::Take { .. });
    let mut status = services
        .agent
        .background(Some(person), session, change)
        .await?;
    if picks_up && status.driver == principal.user {
        rows::announce(services, session, principal, false).await?;
    }
    status.gives_results = gives_results(services);
    status.follows_base = services.coordinator.table().feature_level >= FOLLOWING_LEVEL;
    if is_taken {
        let attempts = status
            .state
            .taken
            .iter()
            .flat_map(|it| &it.work)
            .flat_map(|it| &it.request.attempts);
        for session in attempts.flat_map(|it| it.parse()).chain([session]) {
            services.radar.clear_worker(session, services.now_unix_ms());
        }
    }
    if !is_routine {
        services.workers.wake.notify_one();
    }
    Ok(status)
}

async fn prepare_news(
    services: &Services,
    principal: &Principal,
    session: SessionId,
    news: &mut WorkerNews,
) -> Result<(), Refusal> {
    match news {
        WorkerNews::Submodule { url } => {
            check_submodule(services, &principal.user, session, url).await?;
        }
        WorkerNews::Published {
            publication: Some(it),
        } if it.number.is_some() => {
            super::pull_requests::watch(services, session).await?;
        }
        WorkerNews::Followed { feedback, .. } => {
            *feedback = feedback
                .split_inclusive('\n')
                .map(without_secrets_of_log)
                .collect();
        }
        _ => {}
    }
    Ok(())
}

/// A job has secrets that neither the session's readers nor the model may see.
fn without_secrets_of_log(line: &str) -> String {
    let mut check: serde_json::Value = serde_json::from_str(line).unwrap_or_default();
    let Some(log) = check["end_of_log"].as_str() else {
        return line.to_owned();
    };
    check["end_of_log"] = aiex_security::redact(log).into_owned().into();
    format!("{check}\n")
}

async fn check_change(
    services: &Services,
    user: &str,
    before: &BackgroundStatus,
    change: &mut BackgroundChange,
) -> Result<(), Refusal> {
    check_enabled(services)?;
    match change {
        BackgroundChange::Hold { pool, elixir } => services
            .workers
            .config
            .pool_for(pool, elixir)
            .map(drop)
            .map_err(refusal),
        BackgroundChange::Send { request, .. } => {
            check_request(services, user, &before.project, request).await
        }
        BackgroundChange::Publish { .. } if let Some(work) = before.work() => {
            project_of(services, user, work.request.remote.as_ref()).map(drop)
        }
        // the sender may have been somebody else, or the session imported
        BackgroundChange::Ask { .. } => before
            .work()
            .filter(|work| work.request.publish.is_some())
            .map_or(Ok(()), |work| {
                project_of(services, user, work.request.remote.as_ref()).map(drop)
            }),
        _ => Ok(()),
    }
}

/// Also fills in the pool.
pub(crate) async fn check_request(
    services: &Services,
    user: &str,
    project: &str,
    request: &mut WorkerRequest,
) -> Result<(), Refusal> {
    check_enabled(services)?;
    let config = &services.workers.config;
    request.pool = config
        .pool_for(&request.pool, &request.elixir)
        .map_err(refusal)?
        .name
        .clone();
    if request.tree.is_empty() || request.publish.is_some() {
        let at_forge = project_of(services, user, request.remote.as_ref())?;
        // the policy's rules about files go by the project
        if request.tree.is_empty() && at_forge != project {
            return Err(Refusal::invalid(
                format!(
                    "the session belongs to a different project than the requested repository, {at_forge}"
                ),
                "create the session for that project",
            ));
        }
    }
    if let Some(remote) = &mut request.remote
        && let Ok((_, url)) = config.forge_for(&remote.repository, &rows::teams_of(services, user))
    {
        remote.repository = url;
    }
    complete_terms(services, user, request)?;
    if !request.webhook.is_empty() {
        let checked = webhook(services, user, project, &request.webhook).await;
        checked.map_err(|(cause, hint)| {
            Refusal::invalid(format!("the webhook cannot be used: {cause}"), hint)
        })?;
    }
    Ok(())
}

fn gives_results(services: &Services) -> bool {
    services.coordinator.table().feature_level >= RESULTS_LEVEL
}

fn complete_terms(
    services: &Services,
    user: &str,
    request: &mut WorkerRequest,
) -> Result<(), Refusal> {
    if let Some(flaw) = request
        .prompt
        .as_ref()
        .and_then(|it| it.task.ask_options()?.flaw())
    {
        return Err(Refusal::invalid(
            flaw,
            "docs/tasks.md describes the request",
        ));
    }
    let (terms, policy) = (&mut request.terms, &services.security.policy);
    terms.has_result = gives_results(services);
    if terms.team.as_deref() == Some("") {
        terms.team = policy.team_of(user).filter(|_| terms.has_result);
    }
    if let Some(team) = terms
        .team
        .as_ref()
        .filter(|team| !policy.teams_of(user).any(|it| it == **team))
    {
        return Err(Refusal::new(
            ErrorCode::PermissionDenied,
            format!("you are not a member of the team {team:.64}"),
            "see: aiex list teams",
        ));
    }
    if !terms.has_result && (terms.pull_request.is_some() || terms.team.is_some()) {
        return Err(Refusal::new(
            ErrorCode::Conflict,
            format!(
                "a team's task, and adding to a pull request, need feature level {RESULTS_LEVEL}"
            ),
            format!(
                "once all nodes and workers are upgraded: aiex set cluster --feature-level {RESULTS_LEVEL}"
            ),
        ));
    }
    Ok(())
}

/// The policy's rules about that repository's files would not match inside this one.
async fn check_submodule(
    services: &Services,
    user: &str,
    session: SessionId,
    url: &str,
) -> Result<(), Refusal> {
    let inner = project_of(
        services,
        user,
        Some(&RemoteSource {
            repository: url.to_owned(),
            ..Default::default()
        }),
    )?;
    let outer = services
        .agent
        .background(None, session, BackgroundChange::Look)
        .await?
        .restrictions
        .unreadable;
    let rules = services
        .security
        .policy
        .decide(
            user,
            &inner,
            Deed::of_call("run_command", r#"{"argv": ["true"]}"#),
        )
        .restrictions
        .unreadable;
    if rules
        .iter()
        .all(|it| outer.contains(it) && it.paths.iter().all(|path| !path.contains('/')))
    {
        return Ok(());
    }
    Err(Refusal::new(
        ErrorCode::PermissionDenied,
        format!("the policy makes files of {inner} unreadable"),
        "see: aiex show policy",
    ))
}

/// The name that a checkout of the repository has as a project, if the user may work on it.
pub(crate) fn project_of(
    services: &Services,
    user: &str,
    remote: Option<&RemoteSource>,
) -> Result<String, Refusal> {
    let remote = remote.ok_or_else(|| {
        Refusal::invalid(
            "the project has no commit, or no Git remote named origin",
            "get the files with: aiex take session",
        )
    })?;
    let (_, url) = services
        .workers
        .config
        .forge_for(&remote.repository, &rows::teams_of(services, user))
        .map_err(refusal)?;
    let project = url.split_once("://").unwrap_or_default().1;
    if services.security.policy.is_closed(user, project) {
        return Err(Refusal::new(
            ErrorCode::PermissionDenied,
            format!("the policy denies you access to {project}"),
            "see: aiex show policy",
        ));
    }
    Ok(project.to_owned())
}

/// With the key that signs for it.
/// The error is a cause and its hint.
pub(super) async fn webhook(
    services: &Services,
    user: &str,
    project: &str,
    url: &str,
) -> Result<(Webhook, Vec<u8>), (String, &'static str)> {
    let key = signing_key(services).await.map_err(|cause| {
        let hint = "omit the webhook, or ask an operator to set a valid workers.webhook_secret";
        (cause, hint)
    })?;
    let ruling = services.security.policy.decide(
        user,
        project,
        Deed::of_call("fetch_page", &serde_json::json!({"url": url}).to_string()),
    );
    if !matches!(ruling.decision, PolicyDecision::Allow) {
        let hint = "give an http or https URL that fetch_page may reach; see: aiex show policy";
        return Err((ruling.explanation().to_owned(), hint));
    }
    let hint = "give an http or https URL whose host the policy lists and the nodes can reach";
    let receiver = Webhook::resolve(url, ruling.restrictions.hosts).await;
    Ok((receiver.map_err(|cause| (cause, hint))?, key))
}

async fn signing_key(services: &Services) -> Result<Vec<u8>, String> {
    let reference = services.workers.config.webhook_secret.as_ref();
    let reference =
        reference.ok_or("workers.webhook_secret is not set, so the webhook cannot be signed")?;
    let secret = services.workers.read_secret(reference).await?;
    aiex_launcher::webhook_key(secrecy::ExposeSecret::expose_secret(&secret))
}

pub(super) fn check_enabled(services: &Services) -> Result<(), Refusal> {
    if services.workers.launcher.is_none() {
        return Err(Refusal::new(
            ErrorCode::Conflict,
            "this cluster has no background workers",
            "an operator enables background workers with workers.launcher; see docs/workers.md",
        ));
    }
    if services.coordinator.table().feature_level < WORKERS_LEVEL {
        return Err(Refusal::new(
            ErrorCode::Conflict,
            format!(
                "workers need feature level {WORKERS_LEVEL}, which an operator enables after upgrading all nodes"
            ),
            format!(
                "once all nodes are upgraded and you will not roll back: aiex set cluster --feature-level {WORKERS_LEVEL}"
            ),
        ));
    }
    Ok(())
}

fn refusal(obstacle: Obstacle) -> Refusal {
    Refusal::new(ErrorCode::NotFound, obstacle.cause, obstacle.remedy)
}

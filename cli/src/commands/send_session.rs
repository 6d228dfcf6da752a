//! `aiex send session [ID]` and `aiex ask --background TEXT`

mod checkout;
pub(super) mod origin;
mod own_work;

use crate::args::workers::{InBackground, SendSession, WorkerOptions};
use crate::environment::now_unix_ms;
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::{Invocation, Where, Workplace};
use crate::output::{Output, printable};
use crate::session_calls::request_id;
use crate::session_history::summary;
use crate::turn::{Order, check_project, send_sources_with};
use aiex_checkpoints::Checkpoints;
use aiex_client::Client;
use aiex_contract::ErrorCode;
use aiex_contract::background::{
    BackgroundChange, BackgroundPrompt, BackgroundStatus, WorkerRequest,
};
use aiex_executor::RulesFor;
use aiex_proto::v1::{ArchiveSessionRequest, CreateSessionRequest, ForkSessionRequest};
use aiex_worker::{WorkerLink, dependencies};
use checkout::{HiddenFiles, LeftBehind};
use serde_json::json;
use std::time::Duration;

/// Readings of the files while calls keep ending.
const READINGS_MAX: usize = 5;
/// Paths that a take can name as missing.
pub(super) const UNCOMMITTED_MAX: usize = 2_000;
const CALL_POLL: Duration = Duration::from_millis(200);

type SentSession = (
    BackgroundStatus,
    Vec<LeftBehind>,
    aiex_forge::UncommittedWork,
);

pub(super) fn run(invocation: &Invocation, args: &SendSession) -> Result<Exit, Error> {
    let (id, workplace) = (
        invocation.session_id(args.session.id.as_deref())?,
        invocation.workplace()?,
    );
    let request = checkout::request(invocation, &workplace, &args.terms, args.yes)?;
    let sent = invocation.call(async |client| {
        check_project(&summary(&client, &id).await?, &workplace)?;
        send(
            invocation,
            &workplace,
            &WorkerLink::new(client, id.clone()),
            request,
            &args.terms,
        )
        .await
    })?;
    report(invocation, &workplace, &id, &sent)
}

pub(super) fn ask(
    invocation: &Invocation,
    order: Order,
    away: &InBackground,
) -> Result<Exit, Error> {
    let workplace = invocation.workplace()?;
    let prompt = BackgroundPrompt {
        request_id: request_id(),
        task: order.task.clone(),
        model: invocation
            .settings(order.model.as_deref())?
            .model
            .unwrap_or_default(),
    };
    let (id, sent) = invocation.call(async |client| {
        if let Where::Session(id) = &order.place {
            check_project(&summary(&client, id).await?, &workplace)?;
            let link = WorkerLink::new(client.clone(), id.clone());
            if let Some(work) = link.status().await?.work() {
                let widens = order.change.yes && work.request.approval != aiex_contract::background::StandingApproval::Everything;
                if widens || away.best_of.is_some() || away.terms != WorkerOptions::default() {
                    return Err(Error::usage("the session already runs on a background worker, so its options cannot be changed", "omit the worker options, or first run: aiex take session"));
                }
                invocation.output.note("the session continues with the worker's copy of the files; your newer local changes are not uploaded");
                return Ok((id.clone(), (link.change(BackgroundChange::Ask { prompt }).await?, Vec::new(), Default::default())));
            }
        }
        let mut request = checkout::request(invocation, &workplace, &away.terms, order.change.yes)?;
        let ids = sessions(&client, &workplace, &order, away.best_of).await?;
        (request.prompt, request.attempts) = (Some(prompt), away.best_of.map(|_| ids.clone()).unwrap_or_default());
        let mut last = Default::default();
        for (place, id) in ids.iter().enumerate() {
            match send(invocation, &workplace, &WorkerLink::new(client.clone(), id.clone()), request.clone(), &away.terms).await {
                Ok(sent) => last = (id.clone(), sent),
                Err(error) => {
                    for session_id in ids[place..].iter().filter(|it| order.place != Where::Session((*it).clone())).cloned() {
                        let _stays_empty = client.archive(ArchiveSessionRequest { request_id: request_id(), session_id }).await;
                    }
                    return Err(error);
                }
            }
        }
        Ok(last)
    })?;
    report(invocation, &workplace, &id, &sent)
}

/// Attempts at a session that exists are its forks.
async fn sessions(
    client: &Client,
    workplace: &Workplace,
    order: &Order,
    attempts: Option<u8>,
) -> Result<Vec<String>, Error> {
    workplace.project.keep_name();
    let mut ids = Vec::new();
    for _ in 0..attempts.unwrap_or(1) {
        ids.push(match &order.place {
            Where::New => {
                client
                    .create(CreateSessionRequest {
                        request_id: request_id(),
                        title: order.task.headline(),
                        project: workplace.project.name.clone(),
                    })
                    .await?
                    .session_id
            }
            Where::Session(id) if attempts.is_none() => id.clone(),
            Where::Session(id) => {
                client
                    .fork(ForkSessionRequest {
                        request_id: request_id(),
                        session_id: id.clone(),
                        ..Default::default()
                    })
                    .await?
                    .session_id
            }
        });
    }
    Ok(ids)
}

async fn send(
    invocation: &Invocation,
    workplace: &Workplace,
    link: &WorkerLink,
    mut request: WorkerRequest,
    options: &WorkerOptions,
) -> Result<SentSession, Error> {
    let (output, root, config) = (
        &invocation.output,
        &workplace.project.root,
        invocation.checkpoints(workplace),
    );

    let ignored: std::collections::BTreeSet<std::path::PathBuf> =
        request.terms.ignored.iter().map(Into::into).collect();
    for _ in 0..READINGS_MAX {
        let held = hold(output, link, &request, options).await?;
        output.progress("reading the files");
        let created = own_work::created_by_session(link).await?;
        let mut store = Checkpoints::open(&config, now_unix_ms())?;
        let (tree, mut left) = checkout::read(&mut store, workplace, &held.restrictions, &ignored)?;
        let includes = |path: &std::path::Path| {
            (options.include_untracked || created.contains(path)) && !ignored.contains(path)
        };
        let files = store.files(tree)?;
        let own = own_work::read(root, &request, &files, &includes)?;
        if request.publish.is_some() {
            if !held.follows_senders_git {
                own_work::check_for_earlier_node(&own)?;
            }
            // Git must have read the same bytes
            if !own.checkout.changes.is_empty()
                && checkout::read(&mut store, workplace, &held.restrictions, &ignored)?.0 != tree
            {
                continue;
            }
        }
        for warning in checkout::lost_lists(&workplace.setup.list_files, &files) {
            output.warn(&warning);
        }
        request.checkout = Some(own.checkout.clone());
        request.terms.uncommitted = origin::uncommitted(&own, request.remote.as_ref());
        left.extend(send_seeds(output, workplace, link, &mut request, &held.restrictions).await?);
        output.progress("sending the files");
        link.upload(&store, None, tree).await?;
        drop(store);
        let rules = RulesFor::Sending {
            sent: files,
            unreadable: held.restrictions.unreadable,
        };
        request.tree = tree.into();
        (request.workspace_id, _) =
            send_sources_with(rules, &link.client, workplace, output).await?;
        match link
            .change(BackgroundChange::Send {
                request: Box::new(request.clone()),
                read_at: held.head_seq,
            })
            .await
        {
            Err(aiex_executor::Error::Refused { hint, .. })
                if hint == aiex_contract::background::SEND_AGAIN => {}
            sent => return Ok((sent?, left, own)),
        }
    }
    Err(Error::refused(
        ErrorCode::Conflict,
        "the running turn keeps changing files while they are uploaded to the worker",
        "stop it with Ctrl-C, then run: aiex ask --background --continue TEXT",
    ))
}

/// Waits until no call is running.
async fn hold(
    output: &Output,
    link: &WorkerLink,
    request: &WorkerRequest,
    options: &WorkerOptions,
) -> Result<BackgroundStatus, Error> {
    loop {
        let held = link
            .change(BackgroundChange::Hold {
                pool: request.pool.clone(),
                elixir: request.elixir.clone(),
            })
            .await?;
        if !held.gives_results && (options.add_to.is_some() || options.team.is_some()) {
            return Err(Error::refused(
                ErrorCode::Conflict,
                "--add-to and --team need nodes of 0.4.0 at feature level 5",
                "once all nodes and workers are upgraded: aiex set cluster --feature-level 5",
            ));
        }
        if !held.is_call_running {
            return Ok(held);
        }
        output.progress("waiting for a tool call to finish");
        tokio::time::sleep(CALL_POLL).await;
    }
}

/// Gives what stays of `deps`.
async fn send_seeds(
    output: &Output,
    workplace: &Workplace,
    link: &WorkerLink,
    request: &mut WorkerRequest,
    rules: &aiex_contract::Restrictions,
) -> Result<Vec<LeftBehind>, Error> {
    let (root, terms) = (&workplace.project.root, &request.terms);
    output.progress("sending the dependencies");
    let hidden = HiddenFiles::of(workplace, rules)?;
    let is_hidden = |path: &std::path::Path| hidden.why_unreadable(path).is_some();
    let (signatures, kept) =
        dependencies::send(link, root, hidden.has_unreadable(), is_hidden).await?;
    request.dependencies = signatures;
    // a map names the functions of all files
    if hidden.is_empty() {
        aiex_worker::test_maps::send(link, &workplace.state.tools_dir()).await?;
    }
    output.progress("sending the Git history");
    if !terms.head.is_empty()
        && let Err(error) = aiex_worker::history::send(
            link,
            root,
            &terms.head,
            rules.unreadable.is_empty() && !terms.hides_files,
        )
        .await
    {
        output.warn(&printable(&format!("Git's history was not sent: {error}")));
    }
    let left = kept.iter().filter_map(|path| hidden.left_behind(path));
    Ok(left.collect())
}

fn tell_terms(output: &Output, request: &WorkerRequest) {
    let opens =
        request.publish.is_some_and(|it| it.pull_request) && request.terms.pull_request.is_none();
    let base = request
        .remote
        .as_ref()
        .filter(|it| opens && !it.branch.is_empty());
    let lines = [
        base.map(|it| format!("the pull request's base is {}", it.branch)),
        request
            .terms
            .team
            .as_ref()
            .map(|it| format!("the team {it} can read the task and pick it up")),
        (!request.terms.has_result).then(|| {
            "below feature level 5, the task does not end with the whole suite".to_owned()
        }),
    ];
    lines
        .iter()
        .flatten()
        .for_each(|it| output.note(&printable(it)));
}

fn report(
    invocation: &Invocation,
    workplace: &Workplace,
    id: &str,
    (status, left, own): &SentSession,
) -> Result<Exit, Error> {
    let (output, mut document) = (&invocation.output, status.document(id));
    workplace.state.remember_session(id)?;
    aiex_executor::forget_left_turn(&workplace.state, id);
    output.rest();
    for line in checkout::lines(left) {
        output.note(&printable(&line));
    }
    own_work::tell(
        output,
        own,
        status.work().is_some_and(|it| it.request.publish.is_some()),
    );
    if let Some(work) = status.work().filter(|it| it.known_executors.is_empty()) {
        tell_terms(output, &work.request);
    }
    document["uncommitted"] = json!(Vec::from_iter(own.checkout.changes.keys()));
    document["untracked"] = json!(Vec::from_iter(
        own.untracked.iter().map(|it| it.to_string_lossy())
    ));
    if invocation.settings(None)?.endpoint.is_none() {
        output.note("the worker runs on this machine, so it pauses while this machine sleeps");
    }
    let attempts = status
        .work()
        .map(|it| it.request.attempts.clone())
        .unwrap_or_default();
    (document["not_sent"], document["attempts"]) = (json!(left), json!(attempts));
    output.either(&document, |_| match attempts.len() {
        0 => format!("sent session {id}"),
        count => format!("sent {count} attempts:\n{}", attempts.join("\n")),
    })?;
    output.note(&if status.phase.is_at_rest() { "no turn is running; start one with: aiex ask --background --continue TEXT".to_owned() } else {
        format!("follow it:       aiex watch session {id}\nits result:      aiex show worker {id} --wait\nget its changes: aiex take session {id} --wait")
    });
    Ok(Exit::Done)
}

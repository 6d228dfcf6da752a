//! Starts, continues, publishes and cancels tasks. A form that is sent twice counts once.

use crate::problem::{Fetched, PageError};
use crate::routes::PageUrl;
use crate::viewer::Viewer;
use aiex_contract::background::{
    BackgroundChange, BackgroundPrompt, PublishTerms, RemoteSource, TaskTerms, WorkerRequest,
};
use aiex_contract::{AskOptions, Task};
use aiex_proto::v1;

/// Gives the new session.
pub(crate) async fn start(viewer: &Viewer, form: &PageUrl) -> Fetched<String> {
    let (prompt, [typed, reference, deliver, webhook]) = (
        prompt(form)?,
        ["repository", "ref", "deliver", "webhook"].map(|it| form.get(it).to_owned()),
    );
    let project = typed
        .split_once("://")
        .map_or(&*typed, |it| it.1)
        .trim_end_matches('/')
        .trim_end_matches(".git");
    if project.contains('@') || !project.contains('/') {
        return Err(PageError::invalid(
            "the repository must be its web address, such as github.com/acme/shop",
        ));
    }
    let request_id = prompt.request_id.clone();
    let session_id = viewer
        .create(v1::CreateSessionRequest {
            request_id: request_id.clone(),
            title: prompt.task.headline(),
            project: project.to_owned(),
        })
        .await?
        .session_id;
    let pull_request = Some(form.number("add_to")).filter(|it| *it > 0);
    let request = WorkerRequest {
        request_id: request_id.clone(),
        body_digest: request_id.clone(),
        remote: Some(RemoteSource {
            repository: format!("https://{project}"),
            commit: reference,
            ..Default::default()
        }),
        publish: (deliver != "none" || pull_request.is_some()).then_some(PublishTerms {
            pull_request: deliver != "branch",
            allows_ci_changes: false,
        }),
        terms: TaskTerms {
            pull_request,
            tells_of_waiting: !webhook.is_empty(),
            ..Default::default()
        },
        prompt: Some(prompt),
        webhook,
        ..Default::default()
    };
    let sent = change(
        viewer,
        &session_id,
        BackgroundChange::Send {
            request: request.into(),
            read_at: 0,
        },
    )
    .await;
    if sent
        .as_ref()
        .is_err_and(|it| it.code != aiex_contract::ErrorCode::Unavailable)
    {
        let _stays_empty = viewer
            .archive(v1::ArchiveSessionRequest {
                request_id,
                session_id,
            })
            .await;
    }
    sent
}

pub(crate) async fn go_on(viewer: &Viewer, form: &PageUrl, id: &str) -> Fetched<String> {
    let wanted = match form.get("do") {
        "ask" => BackgroundChange::Ask {
            prompt: prompt(form)?,
        },
        "publish" => BackgroundChange::Publish {
            terms: PublishTerms {
                pull_request: true,
                allows_ci_changes: !form.get("allow_ci").is_empty(),
            },
        },
        _ => BackgroundChange::Cancel,
    };
    change(viewer, id, wanted).await
}

async fn change(viewer: &Viewer, id: &str, change: BackgroundChange) -> Fetched<String> {
    viewer
        .update_worker(v1::UpdateWorkerRequest {
            session_id: id.to_owned(),
            change_json: serde_json::json!(change).to_string(),
        })
        .await?;
    Ok(id.to_owned())
}

fn prompt(form: &PageUrl) -> Fetched<BackgroundPrompt> {
    let text = Some(form.get("text").replace("\r\n", "\n"))
        .filter(|it| !it.is_empty())
        .ok_or_else(|| PageError::invalid("the request is empty"))?;
    let must_pass =
        Vec::from_iter(Some(form.get("must_pass").to_owned()).filter(|it| !it.is_empty()));
    Ok(BackgroundPrompt {
        // the form has a field `key` that differs each time
        request_id: blake3::hash(form.to_string().as_bytes()).to_hex()[..32].to_owned(),
        task: Task::Ask {
            text,
            options: AskOptions {
                must_pass,
                ..Default::default()
            },
        },
        model: form.get("model").to_owned(),
    })
}

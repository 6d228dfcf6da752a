//! What forms change. Each posts to the page that it stands on, and names what it does in the field `do`.

use crate::problem::{Fetched, PageError};
use crate::routes::PageUrl;
use crate::task_actions;
use crate::viewer::Viewer;
use aiex_contract::SessionChange;
use aiex_proto::v1;
use serde_json::json;

/// Returns the page to show next.
pub(crate) async fn run(viewer: &Viewer, form: &PageUrl) -> Fetched<String> {
    let request_id = uuid::Uuid::now_v7().to_string();
    let session = match (&form.segments()[..], form.get("do")) {
        (["cluster"], what) => return operate(viewer, what, form.get("node").to_owned()).await,
        (["sessions", "new"], "start") => task_actions::start(viewer, form).await?,
        (&["sessions", id], "ask" | "publish" | "cancel") => {
            task_actions::go_on(viewer, form, id).await?
        }
        (&["sessions", id], "fork") => {
            let wanted = v1::ForkSessionRequest {
                request_id,
                session_id: id.to_owned(),
                at_seq: form.number("at"),
                title: String::new(),
            };
            viewer.fork(wanted).await?.session_id
        }
        (&["sessions", id], "archive") => {
            viewer
                .archive(v1::ArchiveSessionRequest {
                    request_id,
                    session_id: id.to_owned(),
                })
                .await?
                .session_id
        }
        (&[page @ ("sessions" | "approvals"), id], what) => {
            let change_json = json!(change(form, request_id)?).to_string();
            viewer
                .update(v1::UpdateSessionRequest {
                    session_id: id.to_owned(),
                    change_json,
                })
                .await?;
            // who was only asked may not read the session any more
            if page == "approvals" {
                return Ok(format!("/console/approvals?done={what}"));
            }
            id.to_owned()
        }
        _ => return Err(PageError::not_found()),
    };
    Ok(format!("/console/sessions/{session}"))
}

fn change(form: &PageUrl, request_id: String) -> Fetched<SessionChange> {
    let [call_id, plan, with] = ["call", "plan", "with"].map(|it| form.get(it).to_owned());
    let text = form.get("text").replace("\r\n", "\n");
    Ok(match form.get("do") {
        "approve" if !plan.is_empty() => SessionChange::ApprovePlan {
            call_id,
            plan,
            reason: text,
        },
        answer @ ("approve" | "deny") => SessionChange::Decide {
            call_id,
            granted: answer == "approve",
            reason: text,
        },
        "steer" => SessionChange::Steer { request_id, text },
        "stop" => SessionChange::Cancel {
            turn: form.number("turn"),
        },
        "unarchive" => SessionChange::Unarchive,
        "share" => SessionChange::Share {
            with: if ["role:", "user:", "team:"]
                .iter()
                .any(|it| with.starts_with(it))
            {
                with
            } else {
                format!("user:{with}")
            },
            role: serde_json::from_value(json!(Some(form.get("role")).filter(|it| *it != "none")))
                .map_err(|_| PageError::invalid("there is no such role"))?,
        },
        _ => return Err(PageError::invalid("the submitted form has no valid action")),
    })
}

async fn operate(viewer: &Viewer, what: &str, node_id: String) -> Fetched<String> {
    match what {
        "drain" | "resume" => viewer
            .drain_node(v1::DrainNodeRequest {
                node_id,
                off: what == "resume",
            })
            .await
            .map(drop)?,
        "decommission" => viewer
            .decommission_node(v1::DecommissionNodeRequest { node_id })
            .await
            .map(drop)?,
        _ => return Err(PageError::invalid("the submitted form has no valid action")),
    }
    Ok("/console/cluster".to_owned())
}

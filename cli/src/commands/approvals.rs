//! `aiex list approvals`, `approve call`, `deny call` and `request approval`

use super::incomplete::MissingShards;
use super::update_session::update;
use crate::args::DecideWhat;
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use crate::output::printable;
use crate::present::plan::{approve_command, plan_or_preview};
use crate::present::table::pairs;
use crate::present::team_events::{name, needed};
use crate::theme::Theme;
use crate::{session_calls, session_history};
use aiex_client::Client;
use aiex_contract::{OpenApproval, Participant, SessionChange};
use aiex_display::{ShownPlan, pending_calls};
use aiex_proto::code::ErrorCode;
use aiex_proto::v1::WhoAmIRequest;
use aiex_tools::ToolCall;
use serde::Serialize;
use serde_json::json;

/// A call that waits for the caller's word.
#[derive(Debug, Serialize)]
struct WaitingCall {
    session_id: String,
    title: String,
    project: String,
    driver: String,
    #[serde(flatten)]
    call: ToolCall,
    #[serde(flatten)]
    approval: Option<OpenApproval>,
    #[serde(flatten)]
    plan: Option<ShownPlan>,
}

pub(super) fn list(invocation: &Invocation) -> Result<Exit, Error> {
    let (calls, reasons) = invocation.call(async |client| waiting(invocation, &client).await)?;
    let missing = MissingShards(&reasons);
    invocation
        .output
        .either(&missing.marked(json!({"approvals": calls})), |theme| {
            let texts: String = calls.iter().map(|call| text(call, theme)).collect();
            if calls.is_empty() && !reasons.is_empty() {
                "no pending approvals on the available shards".to_owned()
            } else if calls.is_empty() {
                "no pending approvals".to_owned()
            } else {
                texts + "answer with: aiex approve call ID, or aiex deny call ID"
            }
        })?;
    Ok(missing.tell(invocation, "list"))
}

pub(super) fn decide(
    invocation: &Invocation,
    call: DecideWhat,
    granted: bool,
) -> Result<Exit, Error> {
    let DecideWhat::Call { id, plan, reason } = call;
    let (mut calls, missing) =
        invocation.call(async |client| waiting(invocation, &client).await)?;
    calls.retain(|waiting| !id.is_empty() && waiting.call.call_id.starts_with(&id));
    // the beginning of an id may also fit a call that cannot be seen
    if !calls.iter().any(|waiting| waiting.call.call_id == id) {
        MissingShards(&missing).refuse(&format!(
            "no call on the available shards has the full id {id}"
        ))?;
    }
    let [waiting] = &calls[..] else {
        let count = if calls.is_empty() {
            "no"
        } else {
            "more than one"
        };
        return Err(Error::refused(
            ErrorCode::NotFound,
            format!("{count} pending call has the id {id}"),
            "see: aiex list approvals",
        ));
    };
    let (call_id, reason) = (waiting.call.call_id.clone(), reason.unwrap_or_default());
    let change = match plan.filter(|_| granted) {
        Some(plan) => SessionChange::ApprovePlan {
            call_id,
            plan,
            reason,
        },
        None => SessionChange::Decide {
            call_id,
            granted,
            reason,
        },
    };
    update(
        invocation,
        &waiting.session_id,
        &change,
        if granted {
            "your approval is recorded"
        } else {
            "denied"
        },
    )
}

pub(super) fn request(
    invocation: &Invocation,
    from: &[String],
    within_ms: u64,
) -> Result<Exit, Error> {
    let session_id = invocation.session_id(None)?;
    let calls = invocation.call(async |client| {
        let calls = waiting_in(&client, &session_id, &caller(&client).await?).await?;
        let ids: Vec<String> = calls
            .into_iter()
            .map(|waiting| waiting.call.call_id)
            .collect();
        for call_id in ids.clone() {
            session_calls::update(
                &client,
                &session_id,
                &SessionChange::RequestApproval {
                    call_id,
                    from: from.to_vec(),
                    within_ms,
                },
            )
            .await?;
        }
        Ok(ids)
    })?;
    if calls.is_empty() {
        return Err(Error::refused(
            ErrorCode::NotFound,
            "the session has no tool call waiting for your approval",
            "see: aiex list approvals",
        ));
    }
    let console = invocation.call(async |client| super::open_console::console_url(&client).await);
    let url = console
        .ok()
        .map(|it| format!("{it}/approvals/{session_id}"));
    let document = json!({"session_id": session_id, "calls": calls, "url": url});
    invocation.output.either(&document, |_| {
        let link = url
            .as_ref()
            .map(|it| format!("\nor in a browser: {}", printable(it)))
            .unwrap_or_default();
        format!(
            "the approver will see the request in their chat, or with: aiex list approvals{link}"
        )
    })?;
    Ok(Exit::Done)
}

async fn caller(client: &Client) -> Result<Participant, Error> {
    let known = client.who_am_i(WhoAmIRequest {}).await?;
    Ok(Participant {
        user: known.user,
        roles: known.roles,
        teams: known.teams,
    })
}

/// With why shards are left out.
async fn waiting(
    invocation: &Invocation,
    client: &Client,
) -> Result<(Vec<WaitingCall>, Vec<String>), Error> {
    let (person, mut calls) = (caller(client).await?, Vec::new());
    let waiting = session_history::waiting(client).await?;
    if let Some(remark) = waiting.remark {
        invocation.output.note(remark);
    }
    for session in waiting.sessions {
        let is_member = session.owner == person.user
            || session.members.keys().any(|subject| person.is(subject));
        if is_member || !session.awaited_calls.is_empty() {
            calls.extend(waiting_in(client, &session.session_id, &person).await?);
        }
    }
    Ok((calls, waiting.missing))
}

async fn waiting_in(
    client: &Client,
    session_id: &str,
    person: &Participant,
) -> Result<Vec<WaitingCall>, Error> {
    let recent = session_history::since_turn(client, session_id, None).await?;
    let (session, events) = (recent.summary, recent.events);
    let events = events.into_iter().map(|(_, event)| event);
    let (calls, access) = pending_calls(&session.owner, &session.members, events);
    let waiting = calls
        .into_iter()
        .filter(|it| access.may_decide(&session.owner, &it.call.call_id, person));
    Ok(waiting
        .map(|it| WaitingCall {
            session_id: session_id.to_owned(),
            title: session.title.clone(),
            project: session.project.clone(),
            driver: access.driver(&session.owner).to_owned(),
            approval: it.approval,
            plan: it.plan,
            call: it.call,
        })
        .collect())
}

fn text(waiting: &WaitingCall, theme: Theme) -> String {
    let WaitingCall {
        call,
        driver,
        project,
        ..
    } = waiting;
    let mut rows = vec![
        (
            "session",
            format!("{} {}", waiting.session_id, waiting.title),
        ),
        ("runs", format!("in {project} on the machine of {driver}")),
    ];
    if let Some(open) = &waiting.approval {
        rows.push(("needs", needed(&open.terms)));
        rows.extend(open.grants.keys().map(|by| ("agreed", name(by))));
    }
    let plan = waiting.plan.as_ref();
    rows.extend(plan.map(|it| ("approve", approve_command(&call.call_id, &it.digest))));
    let preview = plan_or_preview(plan.and_then(|it| it.effect.as_ref()), call, theme);
    format!(
        "{}\n{}\n{preview}\n\n",
        theme.strong(&printable(&call.call_id)),
        pairs(&rows, theme)
    )
}

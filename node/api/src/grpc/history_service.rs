//! Lists of sessions and ranges of events on the wire, page by page.

use crate::convert::event::event_to_wire;
use crate::grpc::caller::permit;
use crate::grpc::session_service::SessionService;
use crate::grpc::{session_code, session_watch};
use aiex_agent::{EventRange, LIST_SESSIONS_MAX, participant};
use aiex_governance::Refusal;
use aiex_proto::v1::{self, find_sessions_request::Relation, history_server::History};
use aiex_security::{Permit, SessionList, SessionRead, WorkspaceRead};
use aiex_session::{ListOrder, ListPlace, SessionQuery, SessionSummary, SummaryFilter};
use std::cmp::Reverse;
use std::sync::Arc;
use tonic::{Request, Response, Status};

const PROJECTS_MAX: usize = 16;
const WORDS_MAX: usize = 64;

/// Serves `aiex.v1.History`.
pub(crate) struct HistoryService(pub(crate) SessionService, pub(crate) session_code::CodeMaps);

impl History for HistoryService {
    type WatchStream = session_watch::Updates;

    async fn watch(
        &self,
        request: Request<v1::WatchRequest>,
    ) -> Result<Response<Self::WatchStream>, Status> {
        let permit = permit(&request, SessionRead)?;
        Ok(Response::new(
            session_watch::watch(self.0.clone(), permit, request.into_inner()).await?,
        ))
    }

    async fn show_code(
        &self,
        request: Request<v1::ShowCodeRequest>,
    ) -> Result<Response<v1::ShowCodeReply>, Status> {
        permit(&request, WorkspaceRead)?;
        let permit = permit(&request, SessionRead)?;
        Ok(Response::new(
            session_code::show(&self.0, &self.1, &permit, request.into_inner()).await?,
        ))
    }

    async fn find_sessions(
        &self,
        request: Request<v1::FindSessionsRequest>,
    ) -> Result<Response<v1::FindSessionsReply>, Status> {
        let reader = permit(&request, SessionRead).ok();
        let permit = permit(&request, SessionList)?;
        Ok(Response::new(
            find(&self.0, &permit, reader, request.into_inner()).await?,
        ))
    }

    async fn read_events(
        &self,
        request: Request<v1::ReadEventsRequest>,
    ) -> Result<Response<v1::ReadEventsReply>, Status> {
        let permit = permit(&request, SessionRead)?;
        let wanted = request.into_inner();
        let session = self.0.readable(&permit, &wanted.session_id).await?;
        let range = EventRange {
            after: wanted.after_seq,
            until: wanted.until_seq,
            last: wanted.last,
        };
        let read = self.0.services.agent.events(&permit, session, range).await;
        let (summary, events) = read.map_err(Refusal::from)?;
        Ok(Response::new(v1::ReadEventsReply {
            summary: Some(self.0.summary_to_wire(session, &summary)),
            events: events.iter().map(event_to_wire).collect::<Result<_, _>>()?,
        }))
    }
}

/// One page of a list. `reader` is the caller's permit to read sessions, if they have one.
pub(super) async fn find(
    sessions: &SessionService,
    permit: &Permit<SessionList>,
    reader: Option<Permit<SessionRead>>,
    wanted: v1::FindSessionsRequest,
) -> Result<v1::FindSessionsReply, Refusal> {
    if wanted.projects.len() > PROJECTS_MAX || wanted.words.len() > WORDS_MAX {
        let message = format!(
            "a session search accepts at most {PROJECTS_MAX} projects and {WORDS_MAX} words"
        );
        return Err(Refusal::invalid(
            message,
            "give fewer projects or search words",
        ));
    }
    let (person, relation) = (participant(permit), wanted.relation());
    let state = wanted.state.as_str();
    if ![
        "",
        "idle",
        "active",
        "running",
        "waiting",
        "archived",
        "needs_action",
    ]
    .contains(&state)
    {
        return Err(Refusal::invalid(
            format!("{state:.40?} is not a state of a session"),
            "use idle, active, running, waiting, archived or needs_action",
        ));
    }
    let query = SessionQuery {
        subjects: match relation {
            Relation::Unspecified if !wanted.owner.is_empty() => {
                vec![format!("user:{}", wanted.owner)]
            }
            Relation::Unspecified => Vec::new(),
            Relation::Involved => person.subjects(),
            Relation::Owned => vec![format!("user:{}", person.user)],
        },
        filter: Some(filter(
            sessions.clone(),
            reader.clone(),
            (relation == Relation::Owned).then_some(person.user),
            &wanted,
        )),
        words: words(&wanted),
        allows_incomplete: wanted.allow_incomplete,
        after: place(&wanted.cursor)?,
        limit: match wanted.limit {
            0 => LIST_SESSIONS_MAX,
            limit => limit as usize,
        },
        order: order(&wanted)?,
        projects: wanted.projects,
        include_archived: wanted.include_archived || state == "archived",
        only_waiting: wanted.only_waiting || state == "waiting",
        only_in_turn: ["active", "running"].contains(&state),
    };
    let page = sessions.services.agent.list(permit, query).await?;
    let cursor = |place: ListPlace| format!("{}_{}", place.rank.0, place.session);
    let listed = page.sessions.iter();
    Ok(v1::FindSessionsReply {
        sessions: listed
            .map(|(session, summary)| sessions.listed(*session, summary, reader.as_ref()))
            .collect(),
        next_cursor: page.next.map(cursor).unwrap_or_default(),
        missing: page.missing,
    })
}

/// A search tells nothing of a request that the list would not show.
fn filter(
    sessions: SessionService,
    reader: Option<Permit<SessionRead>>,
    owner: Option<String>,
    wanted: &v1::FindSessionsRequest,
) -> SummaryFilter {
    let (named, state) = (wanted.owner.clone(), wanted.state.clone());
    let is_wanted = move |it: &SessionSummary| {
        ["", &it.owner].contains(&&*named)
            && (["", "active", it.state()].contains(&&*state)
                || state == "needs_action" && it.next_action().is_some())
    };
    let words = words(wanted);
    let has_words = move |summary: &SessionSummary| {
        summary.has_words(&words, false) || sessions.may_read(summary, reader.as_ref())
    };
    Arc::new(move |it| {
        owner.as_ref().is_none_or(|owner| *owner == it.owner) && is_wanted(it) && has_words(it)
    })
}

fn words(wanted: &v1::FindSessionsRequest) -> Vec<String> {
    wanted
        .words
        .iter()
        .map(|word| word.to_lowercase())
        .collect()
}

fn order(wanted: &v1::FindSessionsRequest) -> Result<ListOrder, Refusal> {
    match wanted.cost_day.as_str() {
        "" if wanted.by_cost => Ok(ListOrder::Cost),
        "" => Ok(ListOrder::LastChanged),
        day => {
            let start = format!("{day}T00:00:00Z").parse::<jiff::Timestamp>();
            let start = start.map_err(|_| {
                Refusal::invalid(
                    format!("{day:.40?} is not a date"),
                    "write it as 2026-12-17",
                )
            })?;
            Ok(ListOrder::CostOnDay(start.as_second() / 86_400))
        }
    }
}

fn place(cursor: &str) -> Result<Option<ListPlace>, Refusal> {
    if cursor.is_empty() {
        return Ok(None);
    }
    let place = cursor.split_once('_').and_then(|(time, session)| {
        Some(ListPlace {
            rank: Reverse(time.parse().ok()?),
            session: session.parse().ok()?,
        })
    });
    place.map(Some).ok_or_else(|| {
        Refusal::invalid(
            format!("{cursor:.80?} is not a cursor for pagination"),
            "use the cursor from the previous page",
        )
    })
}

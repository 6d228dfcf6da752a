//! Reads sessions and lists of them in pages, and no more than a command needs.
//!
//! A node before 0.3.0 has no pages. It is asked for everything, as far as it gives that.

use crate::error::Error;
use aiex_checkpoints::SessionWork;
use aiex_client::{Client, event_of};
use aiex_contract::{Event, Task};
use aiex_executor::EarlierCalls;
use aiex_proto::code::ErrorCode;
use aiex_proto::v1::find_sessions_request::Relation;
use aiex_proto::v1::{
    FindSessionsReply, FindSessionsRequest, GetSessionRequest, ListSessionsRequest,
    ReadEventsRequest, SessionDetail, SessionEvent, SessionSummary, WhoAmIRequest,
};

/// Events that are read first from the end of a session; each later reading doubles what is there.
const FIRST_EVENTS: u64 = 64;

/// The end of a session.
pub(crate) struct RecentEvents {
    pub(crate) summary: SessionSummary,
    /// As they came.
    pub(crate) received: Vec<SessionEvent>,
    /// Those that this program knows, each with its number.
    pub(crate) events: Vec<(u64, Event)>,
}

pub(crate) async fn summary(
    client: &Client,
    session_id: &str,
) -> Result<SessionSummary, aiex_client::Error> {
    let request = ReadEventsRequest {
        session_id: session_id.to_owned(),
        last: Some(0),
        ..Default::default()
    };
    let summary = match client.read_events(request).await {
        Err(error) if may_be_old_node(&error) => {
            at_once(client, session_id, 0, false).await?.summary
        }
        reply => reply?.summary,
    };
    Ok(summary.unwrap_or_default())
}

/// The summary as it is now, and all events up to `until` (0: the last).
pub(crate) async fn whole(
    client: &Client,
    session_id: &str,
    until: u64,
) -> Result<(SessionSummary, Vec<SessionEvent>), Error> {
    range(client, session_id, until, None).await
}

/// The last events, from as far back as it takes for `are_enough`, and at most twice as far.
pub(crate) async fn recent(
    client: &Client,
    session_id: &str,
    mut are_enough: impl FnMut(&[(u64, Event)]) -> Result<bool, Error>,
) -> Result<RecentEvents, Error> {
    let (summary, mut received) = range(client, session_id, 0, Some(FIRST_EVENTS)).await?;
    let mut events = known(&received);
    while let Some(until) = received.first().map(|first| first.seq.saturating_sub(1))
        && until > 0
        && !are_enough(&events)?
    {
        let (_, before) = range(client, session_id, until, Some(received.len() as u64)).await?;
        if before.is_empty() {
            break;
        }
        events.splice(..0, known(&before));
        received.splice(..0, before);
    }
    Ok(RecentEvents {
        summary,
        received,
        events,
    })
}

/// The last events, with all of a turn; `None` means the last one.
pub(crate) async fn since_turn(
    client: &Client,
    session_id: &str,
    turn: Option<u32>,
) -> Result<RecentEvents, Error> {
    recent(client, session_id, |events| {
        Ok(holds_turn(events, turn.unwrap_or(u32::MAX)))
    })
    .await
}

/// What must be known before a turn: the summary, and for an undo the calls whose outcome the session lacks.
pub(crate) async fn before_turn(
    client: &Client,
    session_id: &str,
    task: &Task,
) -> Result<(SessionSummary, EarlierCalls), Error> {
    let Task::Undo { turn } = *task else {
        return Ok((summary(client, session_id).await?, EarlierCalls::default()));
    };
    let hold_the_turn = |events: &[(u64, Event)]| {
        let last = || SessionWork::of(events.iter().map(|(_, event)| event)).last_recorded();
        let turn = Some(turn).filter(|turn| *turn > 0).or_else(last);
        Ok(turn.is_some_and(|turn| holds_turn(events, turn)))
    };
    let recent = recent(client, session_id, hold_the_turn).await?;
    let earlier = EarlierCalls::of(&SessionDetail {
        summary: Some(recent.summary.clone()),
        events: recent.received,
        ..Default::default()
    });
    Ok((recent.summary, earlier))
}

/// True when this turn, or one before it, begins among the events.
pub(crate) fn holds_turn(events: &[(u64, Event)], wanted: u32) -> bool {
    let mut events = events.iter();
    events.any(|(_, event)| matches!(event, Event::TurnStarted { turn, .. } if *turn <= wanted))
}

/// Those of the events that this program knows, each with its number.
pub(crate) fn known(events: &[SessionEvent]) -> Vec<(u64, Event)> {
    let known = events
        .iter()
        .filter_map(|event| Some((event.seq, event_of(event)?)));
    known.collect()
}

/// The sessions that concern the caller and have a tool call without an outcome.
#[derive(Default)]
pub(crate) struct WaitingSessions {
    pub(crate) sessions: Vec<SessionSummary>,
    /// Why shards are left out.
    pub(crate) missing: Vec<String>,
    /// What a person is told when an old node's limit may have hidden some.
    pub(crate) remark: Option<&'static str>,
}

const ONLY_NEWEST: &str =
    "this node is older than 0.3.0, so only its newest 1,000 sessions were searched for approvals";

/// One page of a list. The second is false when an old node's limit may have hidden some that match.
pub(crate) async fn find(
    client: &Client,
    wanted: FindSessionsRequest,
) -> Result<(FindSessionsReply, bool), Error> {
    match client.find_sessions(wanted.clone()).await {
        Err(error) if may_be_old_node(&error) && wanted.cursor.is_empty() => {
            find_among_newest(client, wanted).await
        }
        reply => Ok((reply?, true)),
    }
}

pub(crate) async fn waiting(client: &Client) -> Result<WaitingSessions, Error> {
    let mut wanted = FindSessionsRequest {
        relation: Relation::Involved.into(),
        only_waiting: true,
        allow_incomplete: true,
        ..Default::default()
    };
    let mut waiting = WaitingSessions::default();
    loop {
        let (page, is_complete) = find(client, wanted.clone()).await?;
        waiting.sessions.extend(page.sessions);
        if waiting.missing.is_empty() {
            waiting.missing = page.missing;
        }
        waiting.remark = (!is_complete).then_some(ONLY_NEWEST);
        if page.next_cursor.is_empty() {
            return Ok(waiting);
        }
        wanted.cursor = page.next_cursor;
    }
}

async fn range(
    client: &Client,
    session_id: &str,
    until_seq: u64,
    last: Option<u64>,
) -> Result<(SessionSummary, Vec<SessionEvent>), Error> {
    let mut request = ReadEventsRequest {
        session_id: session_id.to_owned(),
        after_seq: 0,
        until_seq,
        last,
    };
    let (summary, mut events) = match client.read_events(request.clone()).await {
        Err(error) if may_be_old_node(&error) => {
            let detail = at_once(client, session_id, until_seq, true).await?;
            return Ok((detail.summary.unwrap_or_default(), detail.events));
        }
        reply => reply.map(|reply| (reply.summary.unwrap_or_default(), reply.events))?,
    };
    if until_seq == 0 {
        request.until_seq = summary.head_seq;
    }
    request.last = None;
    while let Some(seq) = events.last().map(|last| last.seq)
        && (request.after_seq + 1..request.until_seq).contains(&seq)
    {
        request.after_seq = seq;
        events.extend(client.read_events(request.clone()).await?.events);
    }
    Ok((summary, events))
}

async fn at_once(
    client: &Client,
    session_id: &str,
    at_seq: u64,
    include_events: bool,
) -> Result<SessionDetail, aiex_client::Error> {
    let request = GetSessionRequest {
        session_id: session_id.to_owned(),
        at_seq,
        at_unix_ms: 0,
        include_events,
    };
    client.get(request).await
}

async fn find_among_newest(
    client: &Client,
    wanted: FindSessionsRequest,
) -> Result<(FindSessionsReply, bool), Error> {
    /// What such a node gives at most.
    const NEWEST: usize = 1_000;
    let any = wanted.projects.is_empty().then(String::new);
    let (mut sessions, mut is_complete) = (Vec::new(), true);
    for project in wanted.projects.iter().cloned().chain(any) {
        let request = ListSessionsRequest {
            include_archived: wanted.include_archived,
            limit: 0,
            project,
        };
        let listed = client.list(request).await?.sessions;
        is_complete &= listed.len() < NEWEST;
        sessions.extend(listed);
    }
    if wanted.relation() == Relation::Owned {
        let user = client.who_am_i(WhoAmIRequest {}).await?.user;
        sessions.retain(|it| it.owner == user);
    }
    sessions.retain(|it| {
        let text =
            format!("{} {} {} {}", it.title, it.preview, it.owner, it.project).to_lowercase();
        let mut words = wanted.words.iter();
        words.all(|word| text.contains(&word.to_lowercase()))
            && (!wanted.only_waiting || it.state == "waiting")
    });
    sessions.sort_by_key(|it| std::cmp::Reverse(it.updated_unix_ms));
    if wanted.limit > 0 {
        is_complete &= sessions.len() <= wanted.limit as usize;
        sessions.truncate(wanted.limit as usize);
    }
    let next_cursor = String::new();
    Ok((
        FindSessionsReply {
            sessions,
            next_cursor,
            missing: Vec::new(),
        },
        is_complete,
    ))
}

/// So a node answers a call that it does not have. Where it means something else, the older call says the same.
const fn may_be_old_node(error: &aiex_client::Error) -> bool {
    matches!(error.code, ErrorCode::InvalidArgument | ErrorCode::NotFound)
}

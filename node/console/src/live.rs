//! A page's event stream: renders it again when its data may have changed, and sends it when it did.
//!
//! An event's id is the digest of its HTML, so a browser can reconnect to any node. Ends with the token or the node.

use crate::html::{format::now_ms, layout};
use crate::pages;
use crate::routes::PageUrl;
use crate::viewer::Viewer;
use aiex_proto::v1;
use axum::response::sse::{Event, KeepAlive, Sse};
use axum::response::{IntoResponse, Response};
use futures_util::FutureExt as _;
use futures_util::stream::{self, BoxStream, StreamExt as _};
use std::convert::Infallible;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::{Instant, sleep, sleep_until};

const STREAMS_MAX: usize = 2048;
const HEARTBEAT: Duration = Duration::from_secs(8);
const RETRY_AFTER: Duration = Duration::from_secs(5);
/// Longer than a look at a cluster that is electing leaders.
const PATIENCE: Duration = Duration::from_secs(6);
const CLOCK_PAUSE: Duration = Duration::from_millis(700);
const PAUSE_MIN: Duration = Duration::from_millis(250);
/// The pause grows with the number of streams, so that a node renders at most 40 pages a second for them.
const PAUSE_PER_STREAM: Duration = Duration::from_millis(25);

/// What a page can depend on.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Topic {
    /// Tokens, policy and the date. Every page depends on it.
    Access,
    Sessions,
    Usage,
    Cluster,
    Conflicts,
}

impl Topic {
    /// In the order of [`Revisions`].
    pub const ALL: [Self; 5] = [
        Self::Access,
        Self::Sessions,
        Self::Usage,
        Self::Cluster,
        Self::Conflicts,
    ];
}

/// For each topic, a number that grows when it may have changed.
pub type Revisions = [u64; Topic::ALL.len()];

/// What makes a page live.
#[derive(Debug, Clone)]
pub(crate) enum Follows {
    Topics(&'static [Topic]),
    Session(String, u64),
    /// A task at work: the reply that is being written is in no log.
    Clock,
}

struct LivePage {
    viewer: Viewer,
    url: PageUrl,
    seen: String,
    revisions: watch::Receiver<Revisions>,
    /// Of the last rendering.
    rendered: Option<(Instant, Revisions, Follows)>,
    session: Option<BoxStream<'static, bool>>,
}

pub(crate) fn digest(html: &maud::Markup) -> String {
    blake3::hash(html.0.as_bytes()).to_hex()[..16].to_owned()
}

pub(crate) fn stream(mut viewer: Viewer, url: PageUrl, seen: String) -> Response {
    if viewer.node.revisions.receiver_count() >= STREAMS_MAX {
        // not 503, which the page cannot tell from a proxy whose node is down
        return http::StatusCode::TOO_MANY_REQUESTS.into_response();
    }
    viewer.patience = PATIENCE;
    let stopping = viewer.node.stopping.clone().cancelled_owned();
    let page = LivePage {
        revisions: viewer.node.revisions.subscribe(),
        viewer,
        url,
        seen,
        rendered: None,
        session: None,
    };
    let events = stream::unfold(page, |mut page| async {
        Some((Ok::<_, Infallible>(page.next().await?), page))
    });
    let events = Sse::new(events.take_until(stopping))
        .keep_alive(KeepAlive::new().interval(HEARTBEAT).event(heartbeat()));
    ([("x-accel-buffering", "no")], events).into_response()
}

fn heartbeat() -> Event {
    Event::default().event("heartbeat").data("-")
}

impl LivePage {
    async fn next(&mut self) -> Option<Event> {
        if let Some((at, revisions, follows)) = self.rendered.take() {
            self.changed(revisions, follows).await;
            sleep_until(
                at + PAUSE_MIN
                    .max(PAUSE_PER_STREAM * self.viewer.node.revisions.receiver_count() as u32),
            )
            .await;
            // the rendering covers what came meanwhile
            while let Some(news) = self
                .session
                .as_mut()
                .and_then(|it| it.next().now_or_never())
            {
                if news != Some(true) {
                    self.session = None;
                }
            }
            self.viewer.identify().await.ok()?;
        }
        let revisions = *self.revisions.borrow();
        let page = pages::render(&self.viewer, &self.url).await;
        let html = layout::frame(&self.viewer, &self.url, &page);
        self.rendered = Some((
            Instant::now(),
            revisions,
            page.follows.unwrap_or(Follows::Topics(&[])),
        ));
        let before = std::mem::replace(&mut self.seen, digest(&html));
        Some(if before == self.seen {
            heartbeat()
        } else {
            Event::default()
                .id(&self.seen)
                .data(html.into_string().replace('\r', ""))
        })
    }

    async fn changed(&mut self, known: Revisions, follows: Follows) {
        let mut topics = vec![Topic::Access];
        topics.extend(matches!(follows, Follows::Session(..)).then_some(Topic::Conflicts));
        let mut must_retry = self.viewer.is_incomplete.swap(false, Ordering::Relaxed);
        match follows {
            Follows::Topics(more) => topics.extend(more),
            Follows::Session(session_id, after_seq) if self.session.is_none() => {
                let watched = self
                    .viewer
                    .watch(v1::WatchRequest {
                        session_id,
                        after_seq,
                        summary_only: true,
                    })
                    .await;
                must_retry |= watched.is_err();
                self.session = watched
                    .ok()
                    .map(|it| it.map(|update| update.is_ok()).boxed());
            }
            Follows::Session(..) => {}
            Follows::Clock => return sleep(CLOCK_PAUSE).await,
        }
        let wait = match self.viewer.me.expires_unix_ms {
            _ if must_retry => RETRY_AFTER,
            0 => Duration::MAX,
            end => Duration::from_millis(u64::try_from(end - now_ms()).unwrap_or(0)),
        };
        let has_news = |now: &Revisions| {
            topics
                .iter()
                .any(|it| now[*it as usize] != known[*it as usize])
        };
        tokio::select! {
            () = self.revisions.wait_for(has_news).map(drop) => {}
            () = sleep(wait) => {}
            Some(news) = async { Some(self.session.as_mut()?.next().await) } => {
                if news != Some(true) {
                    self.session = None;
                }
            }
        }
    }
}

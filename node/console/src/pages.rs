//! Which page an address means. A page reads through its viewer, then renders.

mod approvals;
mod audit;
mod changes;
mod cluster;
mod code;
mod conflicts;
pub(crate) mod downloads;
mod event_window;
pub(crate) mod new_task;
mod next_actions;
mod overview;
mod runbooks;
mod session;
mod sessions;
mod spend;
mod task;
mod timeline;
mod usage;

use crate::live::Follows;
use crate::problem::{Fetched, PageError};
use crate::routes::PageUrl;
use crate::viewer::Viewer;
use http::StatusCode;
use maud::{Markup, html};

/// A rendered page, without the menu.
pub(crate) struct ConsolePage {
    pub(crate) title: String,
    pub(crate) body: Markup,
    pub(crate) status: StatusCode,
    pub(crate) follows: Option<Follows>,
    /// The address of its stream, where that must remember what was shown.
    pub(crate) pinned: Option<PageUrl>,
    /// Approvals that were requested of the viewer.
    pub(crate) requests: usize,
}

impl ConsolePage {
    fn new(title: &str, body: Markup) -> Self {
        Self {
            title: title.to_owned(),
            body,
            status: StatusCode::OK,
            follows: None,
            pinned: None,
            requests: 0,
        }
    }

    fn live(self, topics: &'static [crate::Topic]) -> Self {
        Self {
            follows: Some(Follows::Topics(topics)),
            ..self
        }
    }

    pub(crate) fn of_error(error: &PageError) -> Self {
        let body = html! { h1 { (error.title()) } div.card { (error.explained()) } };
        Self {
            status: error.status(),
            ..Self::new(error.title(), body)
        }
    }
}

pub(crate) async fn render(viewer: &Viewer, url: &PageUrl) -> ConsolePage {
    let (page, waiting) = tokio::join!(
        Box::pin(choose(viewer, url)),
        viewer.card("session.write", approvals::waiting_sessions(viewer))
    );
    let mut page = page.unwrap_or_else(|error| {
        viewer.note(&error);
        let page = ConsolePage::of_error(&error);
        // its stream would name no plan, and could swap one for another
        let is_approval = matches!(url.segments()[..], ["approvals", _]);
        if page.status == StatusCode::SERVICE_UNAVAILABLE && !is_approval {
            page.live(&[])
        } else {
            page
        }
    });
    let missing = Vec::from_iter(viewer.take_missing());
    if !missing.is_empty() {
        page.body = maud::html! {
            p.notice role="status" { "Lists and counts are incomplete: " (missing.join("; ")) "." }
            (page.body)
        };
    }
    page.requests = waiting
        .iter()
        .flatten()
        .flat_map(|it| &it.sessions)
        .map(|it| it.awaited_calls.len())
        .sum();
    page
}

async fn choose(viewer: &Viewer, url: &PageUrl) -> Fetched<ConsolePage> {
    match url.segments()[..] {
        [] => Ok(overview::page(viewer).await),
        ["approvals"] => approvals::list(viewer, url).await,
        ["approvals", id] => approvals::page(viewer, url, id).await,
        ["sessions"] => sessions::page(viewer, url).await,
        ["sessions", "new"] => new_task::page(viewer, url).await,
        ["sessions", id] => session::page(viewer, url, id).await,
        ["sessions", id, "changes"] => changes::page(viewer, url, id).await,
        ["sessions", id, "conflicts"] => conflicts::page(viewer, id).await,
        ["usage"] => usage::page(viewer, url).await,
        ["cluster"] => cluster::page(viewer, url).await,
        ["cluster", "runbooks", name] => runbooks::page(name),
        ["code"] => code::projects(viewer).await,
        ["code", id] => code::page(viewer, url, id).await,
        ["audit"] => audit::page(viewer, url).await,
        _ => Err(PageError::not_found()),
    }
}

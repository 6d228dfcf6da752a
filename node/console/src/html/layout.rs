//! The document around a page: head, menu, and the state of its stream.

use super::format::now_ms;
use super::widgets::{CHECK, icon};
use crate::assets::{ICON, SCRIPT, STYLE};
use crate::live::digest;
use crate::pages::ConsolePage;
use crate::routes::PageUrl;
use crate::viewer::Viewer;
use axum::response::Html;
use maud::{DOCTYPE, Markup, html};

/// Without `open`, an update would fold what the reader has opened.
const HTMX_CONFIG: &str = r#"{"morphIgnore":["data-htmx-powered","open"],"includeIndicatorCSS":false,"sse":{"reconnectMaxDelay":5000}}"#;

/// Path, name, the action that it needs, icon.
#[rustfmt::skip]
const MENU: [(&str, &str, &str, &str); 7] = [
    ("", "Overview", "profile.read", "M2.5 2.5h4.5v6H2.5zM9.5 2.5h4v3.5h-4zM9.5 8.5h4v5h-4zM2.5 11H7v2.5H2.5z"),
    ("approvals", "Approvals", "session.write", CHECK),
    ("sessions", "Sessions", "session.list", "M2.5 3h11v8H7l-3 2.5V11H2.5z"),
    ("usage", "Usage", "budget.read", "M3 13.5V9M8 13.5v-11M13 13.5V6"),
    ("cluster", "Cluster", "cluster.read", "M2.5 2.5h11v4h-11zM2.5 9.5h11v4h-11zM5 4.5h.1M5 11.5h.1"),
    ("code", "Code", "workspace.read", "M5.5 4.5 2 8l3.5 3.5M10.5 4.5 14 8l-3.5 3.5"),
    ("audit", "Audit", "audit.read", "M8 2l5 2v4c0 3-2 5-5 6-3-1-5-3-5-6V4z"),
];

pub(crate) fn document(viewer: &Viewer, url: &PageUrl, page: &ConsolePage) -> Html<String> {
    let frame = frame(viewer, url, page);
    let renew_ms = (!viewer.renewal.is_empty()).then(|| viewer.me.expires_unix_ms - now_ms());
    let body = html! {
        a.skip href="#main" { "Skip to content" }
        div id="stale" role="status" {}
        div id="page" data-renew-ms=[renew_ms] { (frame) }
        @if page.follows.is_some() {
            div id="live" "hx-sse:connect"=(page.pinned.as_ref().unwrap_or(url).with("live", digest(&frame)))
                hx-target="#page" hx-swap="innerMorph" {}
        }
    };
    shell(&page.title, &body)
}

/// The part that a stream replaces.
pub(crate) fn frame(viewer: &Viewer, url: &PageUrl, page: &ConsolePage) -> Markup {
    let here = url.segments().first().copied().unwrap_or_default();
    html! {
        header.side {
            (logo())
            nav aria-label="Pages" {
                @for (path, name, _, shape) in MENU.into_iter().filter(|it| viewer.may(it.2)) {
                    a href={ "/console/" (path) } aria-current=[(path == here).then_some("page")] {
                        (icon(shape)) (name)
                        @if path == "approvals" && page.requests > 0 {
                            span.pill.warn { (page.requests) span.sr { " requested" } }
                        }
                    }
                }
            }
            form.me method="post" action="/console/sign-out" {
                span { b { (viewer.me.user) } " " small.wide { (viewer.me.roles.join(", ")) } }
                small.wide { span.live.dot.ok { "Live · " } (viewer.node.node_id) " · times in UTC" }
                button.link type="submit" { "Sign out" }
            }
        }
        main id="main" { (page.body) }
    }
}

/// A page for somebody who is not signed in.
pub(crate) fn bare(title: &str, body: &Markup) -> Html<String> {
    shell(
        title,
        &html! { main.bare.card { (logo()) h1 { (title) } (body) } },
    )
}

fn logo() -> Markup {
    html! { div.logo { img src=(ICON.url) alt="" width="22" height="22"; b { "Aiex" } } }
}

fn shell(title: &str, body: &Markup) -> Html<String> {
    let page = html! {
        (DOCTYPE)
        html lang="en" {
            head {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width,initial-scale=1";
                meta name="htmx-config" content=(HTMX_CONFIG);
                title { (format!("{title:.40} · Aiex")) }
                link rel="icon" href=(ICON.url);
                link rel="stylesheet" href=(STYLE.url);
                script defer src=(SCRIPT.url) {}
            }
            body { (body) }
        }
    };
    Html(page.into_string())
}

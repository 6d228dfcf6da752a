//! The form that starts a task on a repository.

use super::ConsolePage;
use crate::html::widgets::{field, heading, select};
use crate::problem::Fetched;
use crate::routes::PageUrl;
use crate::viewer::Viewer;
use aiex_proto::v1;
use maud::{Markup, html};
use std::collections::BTreeSet;

const SESSIONS_READ: u32 = 50;
const DELIVERIES: [(&str, &str); 3] = [
    ("", "A pull request"),
    ("branch", "A branch"),
    ("none", "Nothing yet: I read the diff first"),
];

pub(super) async fn page(viewer: &Viewer, url: &PageUrl) -> Fetched<ConsolePage> {
    viewer.needs("session.create")?;
    let recent = viewer
        .sessions(v1::FindSessionsRequest {
            limit: SESSIONS_READ,
            ..Default::default()
        })
        .await?
        .sessions;
    let projects = recent
        .into_iter()
        .map(|it| it.project)
        .filter(|it| it.contains('/') && !it.contains(['@', '#']));
    // a link must not fill in the options that are folded away
    let given = PageUrl::new("", "").with("repository", url.get("repository"));
    Ok(ConsolePage::new(
        "New task",
        html! { (heading("New task", "")) (form(&given, &projects.collect())) },
    ))
}

pub(super) fn button(viewer: &Viewer) -> Markup {
    html! { @if viewer.may("session.create") { a.button.primary href="/console/sessions/new" { "New task" } } }
}

pub(crate) fn form(url: &PageUrl, projects: &BTreeSet<String>) -> Markup {
    html! {
        form.card.stack.narrow method="post" {
            input type="hidden" name="key" value=(uuid::Uuid::now_v7());
            label {
                "Repository"
                input type="text" inputmode="url" autocapitalize="none" name="repository" list="projects"
                    placeholder="github.com/acme/shop" value=(url.get("repository")) required;
            }
            datalist id="projects" { @for it in projects { option value=(it) {} } }
            label { "Request" textarea name="text" rows="6" required { (url.get("text")) } }
            (select(url, "Publish", "deliver", &DELIVERIES))
            details {
                summary { "More options" }
                div.stack {
                    (field(url, "Start from this branch, tag or commit", "ref", "text"))
                    (field(url, "Or add to the pull request with this number", "add_to", "number"))
                    (field(url, "A command that must pass", "must_pass", "text"))
                    (field(url, "Model", "model", "text"))
                    (field(url, "Webhook for when it ends or waits", "webhook", "url"))
                }
            }
            small { "It runs on a worker. Edits, and commands without network access, are approved in advance." }
            div.answers { button.primary type="submit" name="do" value="start" { "Start task" } }
        }
    }
}

//! What a session or one turn changed: every file is listed, and one is shown.

use super::ConsolePage;
use super::event_window::EventWindow;
use super::sessions::link;
use crate::html::code::{diff, line_counts};
use crate::html::widgets::{card, field};
use crate::problem::Fetched;
use crate::routes::PageUrl;
use crate::viewer::Viewer;
use aiex_contract::{Content, Event, FileChange};
use aiex_display::one_line;
use maud::{Markup, html};
use std::collections::BTreeMap;

const EVENTS: usize = 2000;

pub(super) async fn page(viewer: &Viewer, url: &PageUrl, id: &str) -> Fetched<ConsolePage> {
    let wanted: u32 = url.number("turn");
    let is_first = |it: &Event| matches!(it, Event::TurnStarted { turn, .. } if *turn == wanted);
    let window = EventWindow::read(viewer, id, url.number("at"), EVENTS, is_first).await?;
    let files = by_file(&window, wanted);
    let shown = files
        .get_key_value(url.get("file"))
        .or(files.first_key_value());
    let list: Markup = html! { ul.links { @for path in files.keys() {
        li { a href=(url.with("file", path)) { code { (one_line(path)) } } }
    } } };
    let body = html! {
        div { small { (link(&window.summary)) } h1 { "Changes" } }
        form.filters { (field(url, "Only this turn", "turn", "number")) button type="submit" { "Show" } }
        @if window.before > 0 && !window.events.iter().any(|it| is_first(&it.event)) {
            p { "Only changes after event " (window.before) " are included. " a href=(url.with("at", window.before)) { "Earlier changes" } }
        }
        @if let Some((path, runs)) = shown {
            div.work {
                div.stack { @for hunks in runs.iter().map(hunks) {
                    div.call { p.title { code { (one_line(path)) } " " (line_counts(&hunks)) } (diff(path, &hunks)) }
                } }
                (card("Files", list))
            }
        } @else { p.card { "No file was changed in this part of the session." } }
    };
    Ok(ConsolePage::new("Changes", body))
}

/// Changes that follow one another are joined, unless somebody else edited the file between them. Turn 0 means all.
pub(super) fn by_file(window: &EventWindow, wanted: u32) -> BTreeMap<&str, Vec<FileChange>> {
    let mut files: BTreeMap<&str, Vec<FileChange>> = BTreeMap::new();
    for recorded in &window.events {
        let Event::ToolCallFinished { turn, changes, .. } = &recorded.event else {
            continue;
        };
        for change in changes.iter().filter(|_| [0, *turn].contains(&wanted)) {
            let runs = files.entry(&change.path).or_default();
            match runs.last_mut() {
                Some(last) if last.after == change.before => last.after.clone_from(&change.after),
                _ => runs.push(change.clone()),
            }
        }
    }
    files
}

/// A unified diff without the two lines that name the file.
pub(super) fn hunks(change: &FileChange) -> String {
    let [before, after] = [&change.before, &change.after].map(|it| it.as_ref().map(Content::shown));
    aiex_session::line_diff("", before.as_deref(), after.as_deref())
        .unified
        .splitn(3, '\n')
        .nth(2)
        .unwrap_or_default()
        .to_owned()
}

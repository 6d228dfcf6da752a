//! What a session or one turn changed: every file is listed, and one is shown. A task shows its whole diff.

use super::ConsolePage;
use super::event_window::EventWindow;
use super::sessions::link;
use crate::heavy_work::{heavy, heavy_read};
use crate::html::code::{diff, diff_lines, line_counts};
use crate::html::widgets::{card, field};
use crate::problem::Fetched;
use crate::routes::PageUrl;
use crate::viewer::Viewer;
use aiex_contract::background::DeliveredFile;
use aiex_contract::{Content, Event, FileChange};
use aiex_display::one_line;
use aiex_proto::v1;
use maud::{Markup, html};
use moka::sync::Cache;
use std::collections::BTreeMap;
use std::sync::LazyLock;

const EVENTS: usize = 2000;
/// Of the patches on one page of a task's diff.
const PAGE_BYTES: usize = 128 << 10;
/// Of one file's diffs on a page.
const PAGE_LINES: usize = 2000;
const PAGE_FILES: usize = 300;
const DIFFS_BYTES_MAX: u64 = 16 << 20;
const DIFF_KEPT_FOR: std::time::Duration = std::time::Duration::from_secs(300);

/// By the hashes of both texts, so only who has read them finds one. A live page needs its diffs again and again.
static DIFFS: LazyLock<Cache<[Option<blake3::Hash>; 2], String>> = LazyLock::new(|| {
    Cache::builder()
        .max_capacity(DIFFS_BYTES_MAX)
        .weigher(|key, it: &String| u32::try_from(size_of_val(key) + it.len()).unwrap_or(u32::MAX))
        .time_to_idle(DIFF_KEPT_FOR)
        .build()
});

pub(super) async fn page(viewer: &Viewer, url: &PageUrl, id: &str) -> Fetched<ConsolePage> {
    let wanted: u32 = url.number("turn");
    if wanted == 0
        && url.get("at").is_empty()
        && let Some(page) = of_task(viewer, url, id).await?
    {
        return Ok(page);
    }
    let is_first = |it: &Event| matches!(it, Event::TurnStarted { turn, .. } if *turn == wanted);
    let window = EventWindow::read(viewer, id, url.number("at"), EVENTS, is_first).await?;
    let files = by_file(&window, wanted);
    let shown = files
        .get_key_value(url.get("file"))
        .or(files.first_key_value());
    let list: Markup = html! { ul.links { @for path in files.keys() {
        li { a href=(url.with("line", "").with("file", path)) { code { (one_line(path)) } } }
    } } };
    let body = || {
        html! {
            div { small { (link(&window.summary)) } h1 { "Changes" } }
            form.filters { (field(url, "Only this turn", "turn", "number")) button type="submit" { "Show" } }
            @if window.before > 0 && !window.events.iter().any(|it| is_first(&it.event)) {
                p { "Only changes after event " (window.before) " are included. " a href=(url.with("at", window.before)) { "Earlier changes" } }
            }
            @if let Some((path, runs)) = shown {
                div.work {
                    div.stack { (part_of_file(url, path, &Vec::from_iter(runs.iter().map(hunks)))) }
                    (card("Files", list))
                }
            } @else { p.card { "No file was changed in this part of the session." } }
        }
    };
    Ok(ConsolePage::new("Changes", heavy(body).await))
}

/// One page of a file's diffs, from the line of them that `url` names.
fn part_of_file(url: &PageUrl, path: &str, runs: &[String]) -> Markup {
    let total: usize = runs.iter().map(|it| it.lines().count()).sum();
    let first = url.number::<usize>("line").min(total.saturating_sub(1));
    let (end, mut before) = (total.min(first + PAGE_LINES), 0);
    let parts = runs.iter().filter_map(|hunks| {
        let [from, to] = [first, end].map(|it| it.saturating_sub(before));
        let lines = hunks.lines().count();
        before += lines;
        (from < lines.min(to) || total <= PAGE_LINES).then_some((hunks, from..to))
    });
    html! {
        @for (hunks, shown) in parts {
            div.call { p.title { code { (one_line(path)) } " " (line_counts(hunks)) } (diff_lines(path, hunks, shown)) }
        }
        @if end - first < total {
            div.row {
                span { "Lines " (first + 1) " to " (end) " of " (total) " in this diff" }
                @if first > 0 { a.button href=(url.with("line", first.saturating_sub(PAGE_LINES))) { "Previous lines" } }
                @if end < total { a.button.primary href=(url.with("line", end)) { "Next lines" } }
            }
        }
    }
}

/// From the trees, so with binary files, modes and the commits of others.
async fn of_task(viewer: &Viewer, url: &PageUrl, id: &str) -> Fetched<Option<ConsolePage>> {
    let session = viewer
        .read_events(v1::ReadEventsRequest {
            session_id: id.to_owned(),
            last: Some(1),
            ..Default::default()
        })
        .await?
        .summary
        .unwrap_or_default();
    let Some(seq) = super::task::status(viewer, &session)
        .await?
        .and_then(|it| Some(it.work()?.present_report()?.0))
    else {
        return Ok(None);
    };
    let wanted = v1::GetPackRequest {
        session_id: id.to_owned(),
        seq,
    };
    let stored = heavy_read(viewer.get_pack(wanted)).await?;
    let Ok(files) = heavy(|| serde_json::from_str::<Vec<DeliveredFile>>(&stored.pack)).await else {
        return Ok(None);
    };
    let (first, mut bytes) = (
        files
            .iter()
            .position(|it| it.path == url.get("file"))
            .unwrap_or(0),
        0,
    );
    let shown = Vec::from_iter(files[first..].iter().take(PAGE_FILES).take_while(|it| {
        bytes += it.hunks.len();
        bytes - it.hunks.len() < PAGE_BYTES
    }));
    let body = || {
        html! {
            div { small { (link(&session)) } h1 { "Changes in " (crate::html::format::counted(files.len(), "file")) } }
            @if first > 0 { p { a href=(url.with("file", "")) { "From the first file" } } }
            @for it in &shown {
                details.call open {
                    summary { code { (one_line(&it.path)) } " " small { (one_line(&it.change)) } @if !it.hunks.is_empty() { " " (line_counts(&it.hunks)) } }
                    @if !it.hunks.is_empty() { (diff(&it.path, &it.hunks)) }
                }
            }
            div.row {
                @if let Some(next) = files.get(first + shown.len()) { a.button.primary href=(url.with("file", &next.path)) { "Next files" } }
                a.button href={ "/console/sessions/" (id) } { "Back to the task" }
            }
        }
    };
    Ok(Some(ConsolePage::new("Changes", heavy(body).await)))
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
    let key = [&before, &after].map(|it| it.as_ref().map(|it| blake3::hash(it.as_bytes())));
    DIFFS.get_with(key, || {
        aiex_session::line_diff("", before.as_deref(), after.as_deref())
            .unified
            .splitn(3, '\n')
            .nth(2)
            .unwrap_or_default()
            .to_owned()
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_pages_of_a_long_diff_show_each_line_once() {
        let run = |lines| format!("@@ -0,0 +1,{lines} @@\n{}", "+é\n".repeat(lines));
        let runs = [run(2_500), run(10), run(1_600)];
        let pages = [0, 2_000, 4_000]
            .map(|line| part_of_file(&PageUrl::new("/", "").with("line", line), "a.po", &runs).0);
        assert_eq!(
            pages.each_ref().map(|it| it.matches('é').count()),
            [1_999, 1_998, 113]
        );
        assert_eq!(
            pages.each_ref().map(|it| it.contains("Next lines")),
            [true, true, false]
        );
        assert!(pages[1].contains("line=4000") && pages[1].contains("<ins data-n=\"2000\">"));
        assert!(
            !part_of_file(&PageUrl::new("/", ""), "a.po", &runs[1..])
                .0
                .contains("Lines")
        );
    }
}

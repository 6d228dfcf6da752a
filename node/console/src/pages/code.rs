//! A project's map, findings and search, reached through a session that the viewer may read.

use super::ConsolePage;
use super::sessions::link;
use crate::heavy_work::heavy;
use crate::html::code::{block, is_elixir};
use crate::html::format::{counted, time};
use crate::html::widgets::{card, cells, field, heading, table};
use crate::problem::Fetched;
use crate::routes::PageUrl;
use crate::viewer::Viewer;
use aiex_code_map::collapse_namespaces::{between, groups};
use aiex_code_map::{BOXES_MAX, Node, Picture, Styling, arrows_of};
use aiex_display::one_line;
use aiex_proto::v1;
use maud::{Markup, html};
use std::cmp::Reverse;
use std::collections::HashSet;

const SESSIONS_SEARCHED: u32 = 200;
const ROWS_MAX: usize = 40;

pub(super) async fn projects(viewer: &Viewer) -> Fetched<ConsolePage> {
    viewer.needs("workspace.read")?;
    let found = viewer
        .sessions(v1::FindSessionsRequest {
            limit: SESSIONS_SEARCHED,
            ..Default::default()
        })
        .await?;
    let mut seen = HashSet::new();
    // only who may read a session with a turn gets its preview
    let newest = found
        .sessions
        .iter()
        .filter(|it| !it.preview.is_empty() && seen.insert(&it.project));
    let rows = newest.map(|it| {
        cells![
            html! { a href={ "/console/code/" (it.session_id) } { (it.project) } },
            link(it),
            time(it.updated_unix_ms)
        ]
    });
    let body = html! {
        (heading("Code", ""))
        (card("Projects of recent sessions", table(
            "Projects", ["Project", "Latest session", ">Changed"], rows, "No recent session has code. Ask aiex something in a project.",
        )))
    };
    Ok(ConsolePage::new("Code", body))
}

pub(super) async fn page(viewer: &Viewer, url: &PageUrl, id: &str) -> Fetched<ConsolePage> {
    let mut code = viewer
        .show_code(v1::ShowCodeRequest {
            session_id: id.to_owned(),
            query: url.get("q").to_owned(),
        })
        .await?;
    code.modules
        .retain(|it| is_within(&it.name, url.get("within")));
    code.modules.sort_by_key(|it| Reverse(it.lines));
    let picture = heavy(|| picture(&code, url)).await;
    let modules = code.modules.iter().take(ROWS_MAX).map(|it| {
        cells![
            html! { a href=(url.with("q", &it.name)) { (it.name) } },
            it.lines,
            it.functions,
            it.uses,
            it.used_by
        ]
    });
    let findings = code.findings.iter().take(ROWS_MAX).map(|it| cells![
        it.severity,
        html! { code { (one_line(&it.path)) ":" (it.line) } br; (it.message) br; small { (it.fix) } },
    ]);
    let body = html! {
        (heading("Code", html! { p.faint { "The files at the start of the last turn of " a href={ "/console/sessions/" (id) } { "this session" } } }))
        form.filters { (field(url, "Search by name or by description", "q", "search")) button type="submit" { "Search" } }
        @if url.get("q").is_empty() {
            (card("Dependencies", html! {
                @if !url.get("within").is_empty() { p { "Only " code { (url.get("within")) "*" } ". " a href=(url.with("within", "")) { "Show all" } } }
                (picture)
            }))
            div.two {
                (card(&counted(code.modules.len(), "module"), table(
                    "Modules", ["Largest first", ">Lines", ">Functions?", ">Uses?", ">Used by"], modules, "The session has uploaded no module.",
                )))
                (card(&format!("{} in the project", counted(code.findings_total as usize, "finding")), table("Findings", ["Severity", "Finding"], findings, "None in the uploaded files.")))
            }
            p.faint { "Each list has at most " (ROWS_MAX) " rows. For all, run " code { "aiex analyze code" } "." }
        } @else {
            @for hit in &code.hits { div.call {
                h2.title { code { (one_line(&hit.title)) } " " small { (one_line(&hit.path)) ":" (hit.start_line) "–" (hit.end_line) } }
                (block(&format!("{:.3000}", hit.source), is_elixir(&hit.path)))
            } }
            p { @if code.hits.is_empty() { "Nothing matches. Try other words. " } a href=(url.with("q", "")) { "Back to the map" } }
        }
    };
    Ok(ConsolePage::new("Code", body))
}

fn picture(code: &v1::ShowCodeReply, url: &PageUrl) -> Markup {
    let within = url.get("within");
    let (names, arrows) = arrows_of(
        code.dependencies
            .iter()
            .filter(|it| is_within(&it.from, within) && is_within(&it.to, within))
            .map(|it| (it.from.as_str(), it.to.as_str(), it.lines)),
    );
    if arrows.is_empty() {
        return html! { p.faint { "No module calls or uses another one." } };
    }
    // without the prefix, or a large group would be joined into itself
    let short = Vec::from_iter(
        names
            .iter()
            .map(|it| it.strip_prefix(within).unwrap_or_default()),
    );
    let mut groups = groups(&short, &arrows, BOXES_MAX);
    for group in &mut groups {
        match group.members[..] {
            [only] => names[only].clone_into(&mut group.name),
            _ if group.name.ends_with('*') => group.name.insert_str(0, within),
            _ => {}
        }
    }
    if let [only] = &groups[..]
        && let Some(prefix) = only.name.strip_suffix('*')
    {
        return picture(code, &url.with("within", prefix));
    }
    let nodes = Vec::from_iter(groups.iter().map(|it| {
        Node {
            name: it.name.clone(),
            joined: Some(it.members.len()).filter(|count| *count > 1),
            link: match it.name.strip_suffix('*').filter(|it| *it != within) {
                Some(prefix) => url.with("within", prefix),
                None => url.with("q", &it.name),
            }
            .to_string(),
        }
    }));
    let arrows = between(&groups, &arrows);
    html! {
        p.faint { "Each module is drawn above those that it uses. Dashed arrows join modules of one cycle; a frame holds modules with the same connections. Tests are left out." }
        div.canvas-scroll { (Picture::new(&nodes, &arrows).markup("Dependencies between modules", "Each box opens its group, or searches for its module.", Styling::StylesheetOnly)) }
    }
}

/// `Shop.Cart.` also has `Shop.Cart` itself.
fn is_within(module: &str, prefix: &str) -> bool {
    module.starts_with(prefix) || prefix.strip_suffix('.') == Some(module)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_large_flat_group_is_drawn_with_its_own_module() {
        let uses = |it| v1::CodeDependency {
            from: format!("Web.Page{it}"),
            to: "Web".to_owned(),
            lines: 1,
        };
        let code = v1::ShowCodeReply {
            dependencies: (0..90).map(uses).collect(),
            ..Default::default()
        };
        for within in ["", "Web."] {
            let drawn = picture(&code, &PageUrl::new("/", "").with("within", within)).0;
            assert!(drawn.contains("q=Web.Page89"), "{drawn}");
        }
    }
}

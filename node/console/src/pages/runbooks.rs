//! The runbooks that health problems name, from the binary: they are needed when little else works.

use super::ConsolePage;
use crate::html::markdown::markdown;
use crate::problem::{Fetched, PageError};
use maud::html;

pub(super) fn page(name: &str) -> Fetched<ConsolePage> {
    let text = match name {
        "lost-quorum" => include_str!("../../../../docs/runbooks/lost-quorum.md"),
        "node-down" => include_str!("../../../../docs/runbooks/node-down.md"),
        "grow-disks" => include_str!("../../../../docs/runbooks/grow-disks.md"),
        "audit-log" => include_str!("../../../../docs/runbooks/audit-log.md"),
        _ => return Err(PageError::not_found()),
    };
    let (title, rest) = text
        .trim_start_matches("# ")
        .split_once('\n')
        .unwrap_or((name, text));
    let body = html! {
        h1 { (title) }
        div.card { (markdown(rest)) }
        p.faint { "The other runbooks are in " code { "docs/runbooks" } " of the Aiex source." }
    };
    Ok(ConsolePage::new(title, body))
}

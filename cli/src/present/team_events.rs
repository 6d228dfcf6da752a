//! One line for each event about people: who may do what, who must approve, who did.

use super::table::time;
use crate::environment::time_zone;
use crate::output::printable;
use crate::theme::Theme;
use aiex_contract::{ApprovalTerms, Event, SessionRole};

pub(crate) fn line(event: &Event, theme: Theme) -> Option<String> {
    let why = |reason: &str| match reason
        .trim_start_matches("approved by the person")
        .trim_start_matches("denied by the person")
    {
        rest if rest.is_empty() || rest.starts_with(',') => rest.to_owned(),
        rest => format!(": {}", rest.trim_start_matches("approved ")),
    };
    let text = match event {
        Event::SessionShared {
            with,
            role: Some(SessionRole::Drive),
        } => format!("handed over: {} drives now", name(with)),
        Event::SessionShared {
            with,
            role: Some(role),
        } => format!("{} may {}", name(with), role.as_str()),
        Event::SessionShared { with, role: None } => {
            format!("no longer shared with {}", name(with))
        }
        Event::Background(event) => event.line()?,
        Event::TurnSteered {
            request_id, text, ..
        } if request_id.starts_with(aiex_contract::background::FEEDBACK) => text.clone(),
        Event::TurnSteered { text, .. } => format!("steered: {text}"),
        Event::ApprovalRequested { terms, .. } => format!("this needs {}", needed(terms)),
        Event::ApprovalGiven { by, reason, .. } => format!(
            "agreed to by {}{}; waiting for somebody else",
            name(by),
            why(reason)
        ),
        Event::ApprovalDecided {
            granted: true,
            by,
            reason,
            ..
        } => format!("approved by {}{}", name(by), why(reason)),
        Event::ApprovalDecided { by, reason, .. } => {
            format!("denied by {}{}", name(by), why(reason))
        }
        _ => return None,
    };
    Some(theme.warning(&printable(&text)))
}

/// `2 people, one of them any lead, by 2026-01-02 10:30 (why)`.
pub(crate) fn needed(terms: &ApprovalTerms) -> String {
    let from = Vec::from_iter(terms.from.iter().map(|subject| name(subject))).join(" or ");
    let who = match (terms.people, from.as_str()) {
        (1, "") => "a yes".to_owned(),
        (1, from) => format!("the approval of {from}"),
        (people, "") => format!("{people} people"),
        (people, from) => format!("{people} people, one of them {from},"),
    };
    format!(
        "{who} by {} ({})",
        time(terms.expires_unix_ms, &time_zone()),
        terms.reason
    )
}

/// A subject or an author, as people say it.
pub(crate) fn name(subject: &str) -> String {
    match subject.split_once(':') {
        Some(("role", role)) => format!("any {role}"),
        Some((_, user)) => user.to_owned(),
        None => format!("the {subject}"),
    }
}

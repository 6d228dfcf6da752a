//! A session as a conversation: who said what, which tools ran, how each turn ended.

use super::diff::{file_diff, summary};
use super::table::time;
use super::verification_line::ladder;
use crate::output::printable;
use crate::theme::Theme;
use aiex_client::event_of;
use aiex_contract::{Event, MENTIONS_CUT, RULES_KIND, RULES_SHORTENED, Shown, TurnEnd, text_of};
use aiex_proto::v1::SessionEvent;
use jiff::tz::TimeZone;
use std::collections::HashMap;

/// The whole conversation.
pub(crate) fn transcript(events: &[SessionEvent], theme: Theme) -> String {
    let mut transcriber = Transcriber::new(theme);
    let parts: Vec<String> = events
        .iter()
        .filter_map(|event| transcriber.text(event))
        .collect();
    if parts.is_empty() {
        "no messages yet".to_owned()
    } else {
        parts.join("\n")
    }
}

/// Puts events into words, one after the other.
pub(crate) struct Transcriber {
    /// By call: the tool, and the call's headline.
    names: HashMap<String, (String, String)>,
    is_archived: bool,
    theme: Theme,
}

impl Transcriber {
    pub(crate) fn new(theme: Theme) -> Self {
        Self {
            names: HashMap::new(),
            is_archived: false,
            theme,
        }
    }

    pub(crate) fn text(&mut self, recorded: &SessionEvent) -> Option<String> {
        match event_of(recorded)? {
            Event::ToolCallIntended {
                call_id,
                name,
                arguments,
                ..
            } => {
                let line = aiex_tool_calls::headline(&name, &arguments);
                self.names.insert(call_id, (name, line));
                None
            }
            Event::NoteAdded { text, .. } => Some(note(&recorded.actor, &text, self.theme)),
            // an import records it again, so that erasure by age counts from then
            Event::SessionArchived if self.is_archived => None,
            event @ (Event::SessionArchived | Event::SessionUnarchived) => {
                self.is_archived = matches!(event, Event::SessionArchived);
                part(&event, &self.names, self.theme)
            }
            event => part(&event, &self.names, self.theme),
        }
    }
}

/// One line for each event: place, time, author, type.
pub(crate) fn event_list(events: &[SessionEvent], zone: &TimeZone, theme: Theme) -> String {
    let rows: Vec<[String; 4]> = events
        .iter()
        .map(|event| {
            [
                event.seq.to_string(),
                time(event.at_unix_ms, zone),
                event.actor.clone(),
                event.r#type.clone(),
            ]
        })
        .collect();
    super::table::table(["SEQ", "TIME", "ACTOR", "EVENT"], &rows, "no events", theme)
}

pub(crate) fn note(actor: &str, text: &str, theme: Theme) -> String {
    let author = actor.strip_prefix("user:").unwrap_or(actor);
    let heading = theme.faint(&format!("note from {}:", printable(author)));
    format!("{heading} {}", printable(text).replace('\n', "\n  "))
}

fn part(event: &Event, names: &HashMap<String, (String, String)>, theme: Theme) -> Option<String> {
    match event {
        Event::TurnStarted {
            turn, task, model, ..
        } => {
            let asked = task.asked();
            let model = if model.is_empty() {
                String::new()
            } else {
                format!(" · {model}")
            };
            let heading = theme.faint(&format!("── turn {turn}{model}"));
            Some(format!(
                "{heading}\n{}",
                theme.strong(&format!("> {}", printable(&asked).replace('\n', "\n> ")))
            ))
        }
        Event::ModelReplied { content, .. } => {
            let text = text_of(content);
            (!text.trim().is_empty()).then(|| printable(&text).trim_end().to_owned())
        }
        Event::ToolCallFinished {
            call_id,
            status,
            changes,
            verdict,
            ..
        } => {
            let name = match names.get(call_id) {
                Some((tool, _)) if aiex_contract::is_bookkeeping(tool) => return None,
                Some((_, headline)) => headline,
                None => call_id,
            };
            let (added, removed) = summary(changes);
            let counts = if changes.is_empty() {
                String::new()
            } else {
                format!("  +{added} −{removed}")
            };
            let mark = match status.as_str() {
                "ok" => theme.good("✓"),
                "denied" => theme.warning("−"),
                _ => theme.bad("✗"),
            };
            let mut lines = vec![format!("{mark} {}{counts}", printable(name))];
            lines.extend(changes.iter().filter_map(|change| file_diff(change, theme)));
            lines.extend(
                verdict
                    .as_ref()
                    .filter(|it| it.applies())
                    .map(|verdict| ladder(verdict, theme)),
            );
            Some(lines.join("\n"))
        }
        Event::TurnFinished { end, .. } => match end {
            TurnEnd::Completed => None,
            TurnEnd::Failed { code, message, .. } => {
                Some(theme.bad(&format!("failed [{}]: {}", code, printable(message))))
            }
            TurnEnd::Cancelled { reason } => {
                Some(theme.warning(&format!("cancelled: {}", printable(reason))))
            }
            TurnEnd::LimitReached { limit } => {
                Some(theme.bad(&format!("limit reached: {}", printable(limit))))
            }
        },
        Event::SessionArchived => Some(theme.faint("archived")),
        Event::SessionUnarchived => Some(theme.faint("unarchived")),
        Event::ConversationCompacted(compaction) => Some(theme.faint(&compaction_line(compaction))),
        other => super::team_events::line(other, theme),
    }
}

/// What the user should know about the files in a prompt.
pub(crate) fn context_lines(shown: &[Shown], theme: Theme) -> Option<String> {
    let cut = shown
        .iter()
        .filter(|it| it.reason == MENTIONS_CUT)
        .map(|it| {
            theme.warning(&format!(
                "the prompt has no room for all mentioned files; shortened or left out: {}",
                printable(&it.source)
            ))
        });
    let lines = Vec::from_iter(rules_line(shown, theme).into_iter().chain(cut));
    (!lines.is_empty()).then(|| lines.join("\n"))
}

/// `rules: AGENTS.md`, if a call is the first to show them to the model.
fn rules_line(shown: &[Shown], theme: Theme) -> Option<String> {
    let rules = shown.iter().find(|it| it.kind == RULES_KIND)?;
    let line = format!("rules: {}", printable(&rules.source));
    Some(if rules.reason.ends_with(RULES_SHORTENED) {
        theme.warning(&format!(
            "{line}; too long, so the model gets only their beginning and end. Shorten them, or move parts into skills"
        ))
    } else {
        theme.faint(&line)
    })
}

/// `compacted the conversation (summary): 48210 to 9120 tokens`.
pub(crate) fn compaction_line(compaction: &aiex_contract::Compaction) -> String {
    let line = format!(
        "compacted the conversation ({})",
        compaction.strategy.as_str()
    );
    match (compaction.tokens_before, compaction.tokens_after) {
        (0, _) => line,
        (before, after) => format!("{line}: {before} to {after} tokens"),
    }
}

//! The calls of a request in names and ids that a provider takes, and the client's names for its answer.
//!
//! Most requests need nothing of this and are not copied.

use crate::dialect::Dialect;
use crate::event::Event;
use crate::message::{Block, Message, Role};
use crate::request::{Request, Tool, ToolChoice};
use crate::sanitize_call_id::wire_name;
use std::borrow::Cow;
use std::collections::{HashMap, HashSet, VecDeque};

/// The client's names of those tools that a provider knows by another one.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ToolNames(HashMap<String, String>);

impl ToolNames {
    /// What [`Dialect::write_request`] renames for a provider of `dialect`.
    #[must_use]
    pub fn of(request: &Request, dialect: Dialect) -> Self {
        let functions = request.tools.iter().filter_map(|tool| match tool {
            Tool::Function(function) => Some(&function.name),
            _ => None,
        });
        let renamed = functions.filter_map(|name| match wire_name(name, dialect) {
            Cow::Owned(wire) => Some((wire, name.clone())),
            Cow::Borrowed(_) => None,
        });
        Self(renamed.collect())
    }

    /// Puts the client's name into an event that tells of a call.
    pub fn give_back(&self, event: &mut Event) {
        if let Event::BlockStarted(Block::ToolUse { name, .. }) = event
            && let Some(known) = self.0.get(name)
        {
            name.clone_from(known);
        }
    }
}

/// The request with names that a provider of `dialect` takes, and with an id of its own for every call.
pub(crate) fn fitted(request: &Request, dialect: Dialect) -> Cow<'_, Request> {
    let renames = names(request).any(|name| wire_name(name, dialect) != *name);
    let repeats = repeats_ids(&request.messages);
    if !renames && !repeats {
        return Cow::Borrowed(request);
    }
    let mut fitted = request.clone();
    if renames {
        names_mut(&mut fitted).for_each(|name| *name = wire_name(name, dialect).into_owned());
    }
    if repeats {
        tell_apart(&mut fitted.messages);
    }
    Cow::Owned(fitted)
}

/// Every place where a tool is named.
fn names(request: &Request) -> impl Iterator<Item = &String> {
    let offered = request.tools.iter().filter_map(|tool| match tool {
        Tool::Function(function) => Some(&function.name),
        _ => None,
    });
    let called = calls(&request.messages).map(|(_, name)| name);
    let chosen = match &request.tool_choice {
        Some(ToolChoice::Named(name)) => Some(name),
        _ => None,
    };
    offered.chain(called).chain(chosen)
}

fn names_mut(request: &mut Request) -> impl Iterator<Item = &mut String> {
    let offered = request.tools.iter_mut().filter_map(|tool| match tool {
        Tool::Function(function) => Some(&mut function.name),
        _ => None,
    });
    let messages = request.messages.iter_mut();
    let blocks = messages.flat_map(|message| &mut message.content);
    let called = blocks.filter_map(|block| match block {
        Block::ToolUse { name, .. } => Some(name),
        _ => None,
    });
    let chosen = match &mut request.tool_choice {
        Some(ToolChoice::Named(name)) => Some(name),
        _ => None,
    };
    offered.chain(called).chain(chosen)
}

/// Id and name of every call.
fn calls(messages: &[Message]) -> impl Iterator<Item = (&String, &String)> {
    let blocks = messages.iter().flat_map(|message| &message.content);
    blocks.filter_map(|block| match block {
        Block::ToolUse { id, name, .. } => Some((id, name)),
        _ => None,
    })
}

fn repeats_ids(messages: &[Message]) -> bool {
    let mut ids = HashSet::new();
    calls(messages).any(|(id, _)| !ids.insert(id))
}

/// The calls that a client gave one id.
#[derive(Default)]
struct Namesakes {
    /// Those without a result, by their new ids.
    open: VecDeque<String>,
    last: String,
}

/// Gives every call an id of its own. Results follow their calls: the first result of an id answers its first call.
fn tell_apart(messages: &mut [Message]) {
    let mut taken: HashSet<String> = calls(messages).map(|(id, _)| id.clone()).collect();
    let mut known: HashMap<String, Namesakes> = HashMap::new();
    let mut speaker = Role::System;
    for message in messages {
        if message.role == Role::Assistant && speaker != Role::Assistant {
            // what was not answered in its turn never will be
            known.values_mut().for_each(|calls| calls.open.clear());
        }
        speaker = message.role;
        for block in &mut message.content {
            match block {
                Block::ToolUse { id, .. } => {
                    let given = id.clone();
                    if known.contains_key(&given) {
                        *id = unused(&given, &mut taken);
                    }
                    let calls = known.entry(given).or_default();
                    calls.open.push_back(id.clone());
                    calls.last.clone_from(id);
                }
                Block::ToolResult { id, .. } => {
                    if let Some(calls) = known.get_mut(id) {
                        *id = calls.open.pop_front().unwrap_or_else(|| calls.last.clone());
                    }
                }
                _ => {}
            }
        }
    }
}

/// An id after `given` that no call has.
fn unused(given: &str, taken: &mut HashSet<String>) -> String {
    let mut number = 2_usize;
    loop {
        let id = format!("{given}-{number}");
        if taken.insert(id.clone()) {
            return id;
        }
        number += 1;
    }
}

#[cfg(test)]
mod tests;

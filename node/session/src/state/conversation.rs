//! The messages that prompts still hold as they are, and what a compaction leaves of them.
//!
//! A state forgets compacted messages, so it does not grow with its session. Those of a running turn stay until its end.

use super::State;
use aiex_contract::{ContentBlock, Message, Role, Shown};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// Kinds of [`Shown`] that hold for the whole conversation, also after their request was compacted.
pub const STANDING_KINDS: [&str; 2] = ["system", aiex_contract::RULES_KIND];

/// Which of a state's messages the last compaction left.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeptPart {
    /// The first of the newest messages.
    from: usize,
    /// The request before them that was worked on.
    request: Option<usize>,
    /// The newest of each standing kind before `from`.
    standing: Vec<Shown>,
}

/// What a prompt is made of, beside the summary of what came before.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct KeptConversation {
    pub messages: Vec<Message>,
    /// By the index of the request. The first message also has what stands from compacted ones.
    pub shown: BTreeMap<usize, Vec<Shown>>,
    /// Index of the running turn's request.
    pub turn_begins: Option<usize>,
}

impl KeptConversation {
    /// Index of the first of the newest `kept_messages`, moved back so that no result loses its call.
    pub fn kept_from(&self, kept_messages: u32) -> usize {
        kept_from(&self.messages, 0, kept_messages)
    }

    /// The conversation that a state has after such a compaction.
    #[must_use]
    pub fn compacted(mut self, kept_messages: u32) -> Self {
        let mut kept = KeptPart::default();
        let from = self.kept_from(kept_messages);
        if from == 0 {
            return self;
        }
        kept.advance(from, self.turn_begins, &mut self.shown);
        kept.conversation(&self.messages, &self.shown, self.turn_begins)
    }
}

impl State {
    /// The messages since the last compaction.
    pub fn conversation(&self) -> KeptConversation {
        self.kept
            .conversation(&self.messages, &self.shown, self.turn_begins())
    }

    /// Takes the message that a provider refused to answer out of later prompts, which it would refuse as well.
    pub(super) fn leave_out_refused(&mut self) {
        const LEFT_OUT: &str = "[Left out: the provider refused to answer this.]";
        let note = || ContentBlock::Text {
            text: LEFT_OUT.to_owned(),
        };
        if let Some(shown) = self.shown.get_mut(&self.messages.len().saturating_sub(1)) {
            shown.retain(|it| STANDING_KINDS.contains(&&*it.kind));
        }
        for block in self
            .messages
            .last_mut()
            .into_iter()
            .flat_map(|it| &mut it.content)
        {
            match block {
                ContentBlock::ToolResult { output, .. } => LEFT_OUT.clone_into(output),
                other => *other = note(),
            }
        }
        self.messages.push(Message {
            role: Role::Assistant,
            content: vec![note()],
        });
    }

    pub(super) fn compact(&mut self, kept_messages: u32) {
        // the request before the newest messages is among those that stay
        if kept_messages as usize > self.messages.len().saturating_sub(self.kept.from) {
            return;
        }
        let from = kept_from(&self.messages, self.kept.from, kept_messages);
        let turn_begins = self.turn_begins();
        self.kept.advance(from, turn_begins, &mut self.shown);
        self.forget_compacted();
    }

    /// Drops the messages that neither a prompt nor the running turn needs, and renumbers the rest.
    pub(super) fn forget_compacted(&mut self) {
        let needed_from = self.kept.from.min(self.turn_begins().unwrap_or(usize::MAX));
        let request = self.kept.request.filter(|request| *request < needed_from);
        let before = usize::from(request.is_some());
        if needed_from == before {
            return;
        }
        let moved = |index: usize| match index.checked_sub(needed_from) {
            Some(offset) => Some(before + offset),
            None => (Some(index) == request).then_some(0),
        };
        let messages = std::mem::take(&mut self.messages).into_iter().enumerate();
        self.messages = messages
            .filter_map(|(index, message)| moved(index).map(|_| message))
            .collect();
        self.shown = std::mem::take(&mut self.shown)
            .into_iter()
            .filter_map(|(index, shown)| Some((moved(index)?, shown)))
            .collect();
        for call in self.abandoned_calls.values_mut() {
            call.message = call.message.and_then(moved);
        }
        if let Some(turn) = &mut self.turn {
            turn.first_message = moved(turn.first_message).unwrap_or_default();
        }
        self.kept.request = self.kept.request.and_then(moved);
        self.kept.from = moved(self.kept.from).unwrap_or_default();
    }

    fn turn_begins(&self) -> Option<usize> {
        self.turn.as_ref().map(|turn| turn.first_message)
    }
}

impl KeptPart {
    fn advance(
        &mut self,
        from: usize,
        turn_begins: Option<usize>,
        shown: &mut BTreeMap<usize, Vec<Shown>>,
    ) {
        self.from = from;
        self.request = turn_begins.filter(|request| *request < from);
        for (_, items) in shown.range_mut(..from) {
            for item in items.extract_if(.., |item| STANDING_KINDS.contains(&&*item.kind)) {
                self.standing.retain(|earlier| earlier.kind != item.kind);
                self.standing.push(item);
            }
        }
    }

    fn conversation(
        &self,
        messages: &[Message],
        shown: &BTreeMap<usize, Vec<Shown>>,
        turn_begins: Option<usize>,
    ) -> KeptConversation {
        let mut conversation = KeptConversation::default();
        if !self.standing.is_empty() {
            conversation.shown.insert(0, self.standing.clone());
        }
        let indexes = self.request.into_iter().chain(self.from..messages.len());
        for (place, index) in indexes.enumerate() {
            conversation.messages.extend(messages.get(index).cloned());
            if let Some(shown) = shown.get(&index) {
                let items = conversation.shown.entry(place).or_default();
                items.extend_from_slice(shown);
            }
            if Some(index) == turn_begins {
                conversation.turn_begins = Some(place);
            }
        }
        conversation
    }
}

fn kept_from(messages: &[Message], first: usize, kept_messages: u32) -> usize {
    let is_result = |block: &ContentBlock| matches!(block, ContentBlock::ToolResult { .. });
    let has_results = |it: &Message| it.role == Role::User && it.content.iter().any(is_result);
    let wanted = messages.len().saturating_sub(kept_messages as usize);
    let mut starts = (first..=wanted).rev();
    starts
        .find(|index| !messages.get(*index).is_some_and(has_results))
        .unwrap_or(first)
}

//! Fits the messages of a session into a number of tokens.
//!
//! A conversation only grows, so every prompt begins like the one before. When it is long it is compacted: a summary of
//! what came before, the running request, and the newest steps as they are. That is decided step by step from the last recorded
//! compaction, so a longer conversation repeats what a shorter one decided, also where none can be recorded.
//! A summary does not depend on the newest step, so it can be written one prompt ahead.

mod shares;

use crate::compaction_summary::Earlier;
use crate::tokens::{BLOCK_TOKENS, MESSAGE_TOKENS, Tokenizer, message_tokens};
use aiex_session::{Compaction, CompactionStrategy, ContentBlock, Message, Role};
use shares::{LEDGER, NEWEST, full_at, may_wait, share};
use std::ops::Range;

/// Stands where there is no room for more.
const LEFT_OUT: &str = "[Some earlier messages of this session are left out here.]";
const CUT: &str = "\n[… cut here to save room; ask the tool again for the whole …]\n";

/// The files that a request was shown with stay with it below this share.
const REQUEST: u32 = 15;

const OUTPUT_SHORT_TOKENS: u32 = 256;
const OUTPUT_TIGHT_TOKENS: u32 = 48;

/// A message that stays, perhaps with less in it.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Kept {
    /// Its place in the transcript.
    pub(crate) index: usize,
    pub(crate) message: Message,
    pub(crate) tokens: u32,
    pub(crate) shortened: usize,
    /// Whether what the request was shown with is still there.
    pub(crate) with_shown: bool,
}

/// Messages that fit.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Fitting {
    /// What came before the kept messages.
    pub(crate) ledger: Option<(String, u32)>,
    pub(crate) kept: Vec<Kept>,
    /// The next prompt will be compacted.
    pub(crate) is_full: bool,
}

/// Where the kept part of a conversation begins.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
struct Beginning {
    /// The first message that stays as it is.
    from: usize,
    /// A request before it that is still worked on.
    request: Option<usize>,
    /// Its summary knows the messages before this one. 0 for the recorded one.
    until: usize,
    /// Room for what came before.
    ledger_tokens: u32,
}

/// How much is given up to fit.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Give {
    Nothing,
    /// All outputs but the newest are shortened.
    OldOutputs,
    Outputs,
    /// Only the running request and the newest step stay, and hardly anything of its outputs.
    AllButTheNewest,
}

/// A transcript, measured.
pub(crate) struct History<'a> {
    /// With what requests were shown with, and without.
    full: &'a [Message],
    bare: &'a [Message],
    earlier: &'a Earlier,
    tokens: Vec<u32>,
    prompt: usize,
    steps: Vec<Range<usize>>,
    compact_at_percent: u32,
}

impl<'a> History<'a> {
    /// Measures every message once. `prompt` is the place of the running turn's request.
    pub(crate) fn new(
        tokenizer: Tokenizer,
        full: &'a [Message],
        bare: &'a [Message],
        earlier: &'a Earlier,
        prompt: usize,
        compact_at_percent: u32,
    ) -> Self {
        let tokens = full
            .iter()
            .map(|message| message_tokens(tokenizer, message));
        Self {
            full,
            bare,
            earlier,
            tokens: tokens.collect(),
            prompt,
            steps: steps(full),
            compact_at_percent,
        }
    }

    /// Gives the place of the first message that stays as it is.
    pub(crate) fn begins(&self, tokenizer: Tokenizer, room: u32) -> usize {
        self.beginnings(tokenizer, room).0.from
    }

    /// The compaction that the conversation is long enough for.
    pub(crate) fn due(&self, tokenizer: Tokenizer, room: u32) -> Option<Compaction> {
        let (beginning, _) = self.beginnings(tokenizer, room);
        (beginning.until > 0).then(|| Compaction {
            summary_tokens_max: beginning.ledger_tokens,
            ..self.keeping(tokenizer, beginning.from, room)
        })
    }

    /// Writes the summary that the next prompt will need, if it needs a new one.
    pub(crate) fn prepare(&self, tokenizer: Tokenizer, room: u32) {
        if let (_, Some(next)) = self.beginnings(tokenizer, room) {
            let earlier = self.earlier_at(next);
            if let Some(text) = earlier.summary(tokenizer, next.ledger_tokens) {
                tokenizer.count_once(&text);
            }
            self.earlier.keep_prepared(earlier);
        }
    }

    /// A compaction between two turns. A summary stands for all messages; a window keeps the newest steps.
    pub(crate) fn asked_for(
        &self,
        tokenizer: Tokenizer,
        room: u32,
        strategy: CompactionStrategy,
    ) -> Compaction {
        let mut from = self.full.len();
        if strategy == CompactionStrategy::Window {
            let mut kept = 0_u32;
            for step in (self.earlier.keeps_request.into()..self.steps.len()).rev() {
                kept = kept.saturating_add(self.step_tokens(step));
                if kept > NEWEST.of(room) {
                    break;
                }
                from = self.steps[step].start;
            }
        }
        Compaction {
            strategy,
            ..self.keeping(tokenizer, from, room)
        }
    }

    /// Tokens of all messages and of the summary before them.
    pub(crate) fn tokens(&self, tokenizer: Tokenizer, room: u32) -> u64 {
        let recorded = self.recorded(room);
        let summary = self.summary(tokenizer, recorded, Give::Nothing);
        let request = recorded
            .request
            .map(|it| self.request(tokenizer, it, room).tokens);
        let kept = self.tokens.iter().skip(recorded.from).copied();
        let all = summary
            .map(|(_, tokens)| tokens)
            .into_iter()
            .chain(request)
            .chain(kept);
        all.map(u64::from).sum()
    }

    fn keeping(&self, tokenizer: Tokenizer, from: usize, room: u32) -> Compaction {
        Compaction {
            kept_messages: (self.full.len() - from).try_into().unwrap_or(u32::MAX),
            summary_tokens_max: share(room, LEDGER),
            tokens_before: self.tokens(tokenizer, room),
            ..Compaction::default()
        }
    }

    /// As the last recorded compaction left it. Its summary stays the same, unless the window has become much smaller.
    fn recorded(&self, room: u32) -> Beginning {
        let keeps_request = self.earlier.keeps_request && !self.full.is_empty();
        let wanted = self.earlier.summary_tokens_max;
        Beginning {
            from: keeps_request.into(),
            request: keeps_request.then_some(0),
            until: 0,
            ledger_tokens: wanted
                .filter(|tokens| *tokens <= share(room, LEDGER + LEDGER / 2))
                .unwrap_or(share(room, LEDGER)),
        }
    }

    /// Gives the messages that fit into `room` tokens. `Err` gives the least number of tokens that would do.
    pub(crate) fn fit(&self, tokenizer: Tokenizer, room: u32) -> Result<Fitting, u32> {
        let (beginning, next) = self.beginnings(tokenizer, room);
        let mut least = u32::MAX;
        for give in [
            Give::Nothing,
            Give::OldOutputs,
            Give::Outputs,
            Give::AllButTheNewest,
        ] {
            let fitting = self.keep(tokenizer, beginning, give, room);
            let ledger = fitting.ledger.as_ref().map_or(0, |(_, tokens)| *tokens);
            let tokens = fitting
                .kept
                .iter()
                .map(|kept| kept.tokens)
                .fold(ledger, u32::saturating_add);
            if tokens <= room {
                let is_full = next.is_some();
                return Ok(Fitting { is_full, ..fitting });
            }
            least = least.min(tokens);
        }
        Err(least)
    }

    /// That of this prompt, and that of the next one if it is known to be another.
    fn beginnings(&self, tokenizer: Tokenizer, room: u32) -> (Beginning, Option<Beginning>) {
        let mut beginning = self.recorded(room);
        let request = beginning
            .request
            .map(|it| self.request(tokenizer, it, room));
        let (mut first, mut cost) = (beginning.from, request.map_or(0, |it| it.tokens));
        let (percent, mut has_ledger) = (
            self.compact_at_percent,
            self.earlier.summary_tokens_max.is_some(),
        );
        let mut full =
            cost.saturating_add(full_at(percent, has_ledger).of(room.saturating_sub(cost)));
        for at in beginning.from..self.steps.len() {
            cost = cost.saturating_add(self.step_tokens(at));
            if cost <= full || at == first {
                continue;
            }
            let request = self.request_at(at);
            let asked = request.map_or(0, |request| self.request(tokenizer, request, room).tokens);
            let beside = room.saturating_sub(asked);
            // at least one step goes, so the next new beginning is a later one
            let (mut newest, mut kept) = (at, self.step_tokens(at));
            while newest > first + 1 && kept + self.step_tokens(newest - 1) <= NEWEST.of(beside) {
                newest -= 1;
                kept += self.step_tokens(newest);
            }
            first = newest;
            let from = self.steps[first].start;
            // the first prompt that holds it
            let earliest = at + usize::from(cost <= share(room, may_wait(percent, has_ledger)));
            let applied = (earliest..self.steps.len()).find(|step| self.ends_prompt(*step));
            let request = match applied {
                Some(step) => self.request_at(step),
                None => self
                    .request_at(self.steps.len() - 1)
                    .filter(|_| self.prompt < self.full.len()),
            };
            let next = Beginning {
                from,
                request: request.filter(|request| *request < from),
                until: applied.map_or(self.full.len(), |step| self.steps[step].start),
                ledger_tokens: share(beside, LEDGER),
            };
            if applied.is_none() {
                return (beginning, Some(next));
            }
            (beginning, has_ledger) = (next, true);
            cost = kept.saturating_add(next.request.map_or(0, |_| asked));
            full = asked.saturating_add(full_at(percent, has_ledger).of(beside));
        }
        (beginning, None)
    }

    /// The request that a step works on; what steers the running one does not replace it.
    fn request_at(&self, step: usize) -> Option<usize> {
        let mut before = (0..=self.steps[step].start.min(self.prompt)).rev();
        before.find(|index| is_request(&self.full[*index]))
    }

    /// True when a model is asked after this step.
    fn ends_prompt(&self, step: usize) -> bool {
        self.full[self.steps[step].end - 1].role == Role::User
    }

    fn earlier_at(&self, beginning: Beginning) -> Earlier {
        let (before, known) = (&self.bare[..beginning.from], &self.full[..beginning.until]);
        self.earlier.extended(before, beginning.request, known)
    }

    fn step_tokens(&self, step: usize) -> u32 {
        let tokens = self.tokens[self.steps[step].clone()].iter();
        tokens.fold(0, |sum, tokens| sum.saturating_add(*tokens))
    }

    fn keep(&self, tokenizer: Tokenizer, beginning: Beginning, give: Give, room: u32) -> Fitting {
        let beginning = match give {
            Give::AllButTheNewest => self.newest(),
            _ => beginning,
        };
        let Beginning { from, request, .. } = beginning;
        let request = request.map(|request| match give {
            Give::AllButTheNewest => self.without_shown(tokenizer, request),
            _ => self.request(tokenizer, request, room),
        });
        let last = self.steps.last().map_or(0, |step| step.start);
        let kept = (from..self.full.len()).map(|index| match give {
            Give::OldOutputs if index < last => {
                self.shortened(tokenizer, index, OUTPUT_SHORT_TOKENS)
            }
            Give::Outputs => self.shortened(tokenizer, index, OUTPUT_SHORT_TOKENS),
            Give::AllButTheNewest if index == self.prompt => self.without_shown(tokenizer, index),
            Give::AllButTheNewest => self.shortened(tokenizer, index, OUTPUT_TIGHT_TOKENS),
            Give::Nothing | Give::OldOutputs => self.whole(index),
        });
        // without a summary, nothing else would have what steered the turn
        let steering = (self.prompt.saturating_add(1)..from)
            .filter(|it| give == Give::AllButTheNewest && is_request(&self.full[*it]));
        let steering = steering.map(|it| self.without_shown(tokenizer, it));
        Fitting {
            kept: request.into_iter().chain(steering).chain(kept).collect(),
            ledger: self.summary(tokenizer, beginning, give),
            is_full: false,
        }
    }

    /// What stands for the messages before the kept ones, with its tokens; `None` when there are none.
    fn summary(
        &self,
        tokenizer: Tokenizer,
        beginning: Beginning,
        give: Give,
    ) -> Option<(String, u32)> {
        let Beginning {
            from,
            request,
            until,
            ledger_tokens,
        } = beginning;
        if from == usize::from(request.is_some()) && self.earlier.summary_tokens_max.is_none() {
            return None;
        }
        let text = if give == Give::AllButTheNewest {
            let steering = self.earlier.steering().filter(|_| self.prompt == 0);
            steering.map(|it| format!("{LEFT_OUT}\nAdded later to the request below:\n{it}"))
        } else if until == 0 {
            self.earlier.summary(tokenizer, ledger_tokens)
        } else {
            self.earlier_at(beginning).summary(tokenizer, ledger_tokens)
        };
        let text = text.unwrap_or_else(|| LEFT_OUT.to_owned());
        let tokens = tokenizer.count_once(&text) + BLOCK_TOKENS + MESSAGE_TOKENS;
        Some((text, tokens))
    }

    fn newest(&self) -> Beginning {
        let from = self.steps.last().map_or(0, |step| step.start);
        Beginning {
            from,
            request: Some(self.prompt).filter(|prompt| *prompt < from),
            ..Beginning::default()
        }
    }

    /// A request before the kept steps, with its files while they are small beside the room.
    fn request(&self, tokenizer: Tokenizer, index: usize, room: u32) -> Kept {
        match self.tokens[index] <= share(room, REQUEST) {
            true => self.whole(index),
            false => self.without_shown(tokenizer, index),
        }
    }

    fn without_shown(&self, tokenizer: Tokenizer, index: usize) -> Kept {
        let message = self.bare[index].clone();
        Kept {
            index,
            tokens: message_tokens(tokenizer, &message),
            message,
            shortened: 0,
            with_shown: false,
        }
    }

    fn whole(&self, index: usize) -> Kept {
        Kept {
            index,
            message: self.full[index].clone(),
            tokens: self.tokens[index],
            shortened: 0,
            with_shown: true,
        }
    }

    fn shortened(&self, tokenizer: Tokenizer, index: usize, limit: u32) -> Kept {
        let mut kept = self.whole(index);
        for block in &mut kept.message.content {
            if let ContentBlock::ToolResult { output, .. } = block {
                let short = shorten(tokenizer, output, limit);
                kept.shortened += usize::from(short != *output);
                *output = short;
            }
        }
        if kept.shortened > 0 {
            kept.tokens = message_tokens(tokenizer, &kept.message);
        }
        kept
    }
}

/// A message of the person, not the results of tools.
pub(crate) fn is_request(message: &Message) -> bool {
    let is_result = |block: &ContentBlock| matches!(block, ContentBlock::ToolResult { .. });
    message.role == Role::User && !message.content.iter().any(is_result)
}

/// A request is one step, and each answer with its results, so that no result loses its call.
pub(crate) fn steps(transcript: &[Message]) -> Vec<Range<usize>> {
    let begins = |at: usize| {
        let (before, message) = (&transcript[at - 1], &transcript[at]);
        is_request(message) || (message.role == Role::Assistant && before.role == Role::User)
    };
    let mut steps = Vec::new();
    let mut start = 0;
    for at in (1..transcript.len()).filter(|at| begins(*at)) {
        steps.push(start..at);
        start = at;
    }
    if start < transcript.len() {
        steps.push(start..transcript.len());
    }
    steps
}

/// Keeps the start and the end of a text; a tool's verdict usually stands at one of them.
pub(crate) fn shorten(tokenizer: Tokenizer, text: &str, tokens_max: u32) -> String {
    if text.len() <= tokens_max as usize || tokenizer.count_once(text) <= tokens_max {
        return text.to_owned();
    }
    let start = tokenizer.prefix(text, tokens_max / 2);
    let end = tokenizer.suffix(&text[start.len()..], tokens_max - tokens_max / 2);
    // whole lines read better, when a cut at them does not lose too much
    let start = match start.rfind('\n') {
        Some(at) if at > start.len() / 2 => &start[..at],
        _ => start,
    };
    let end = match end.find('\n') {
        Some(at) if at < end.len() / 2 => &end[at + 1..],
        _ => end,
    };
    format!("{start}{CUT}{end}")
}

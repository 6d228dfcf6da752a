//! What a call of an agent costs a gateway: 150 kB, nearly all of it sent in the call before, and a streamed answer.

use crate::Bench;
use crate::distribution::median;
use crate::gateway::AREA;
use crate::gateway::caller::Caller;
use crate::gateway::peers::{Gateway, Lane, Running};
use crate::gateway::provider::{NEXT_WORDS_AFTER, PIECE_BY_PIECE, PIECES};
use crate::report::{Goal, Line, Report};
use anyhow::Context as _;
use serde_json::json;
use std::collections::VecDeque;
use std::time::{Duration, Instant};

const REQUEST_BYTES: usize = 150_000;
/// Conversations side by side.
const CONVERSATIONS: usize = 4;
/// Functions of a file that a step reads: about 3 kB.
const FUNCTIONS: usize = 18;
/// The most that Aiex may cost, as a part of what the earlier release and a peer cost.
const OF_EARLIER_MAX: f64 = 0.5;
const OF_PEER_MAX: f64 = 0.2;

/// Adds the processor time of a call for each gateway, and that of Aiex against the others and against `earlier`.
pub(super) fn measure(
    bench: &Bench,
    gateways: &[Running],
    earlier: Option<&Running>,
    report: &mut Report,
) -> anyhow::Result<()> {
    let named = gateways
        .iter()
        .map(|running| (running.gateway.to_string(), running, OF_PEER_MAX));
    let all: Vec<_> = named
        .chain(earlier.map(|running| ("the earlier Aiex".to_owned(), running, OF_EARLIER_MAX)))
        .collect();
    let own = gateways
        .iter()
        .position(|running| running.gateway == Gateway::Aiex);
    let mut conversations = 0..;
    let paced = format!("{} ms apart", NEXT_WORDS_AFTER.as_millis());
    for (pace, last_words) in [("in a burst", "Go on."), (&paced, PIECE_BY_PIECE)] {
        let what = format!("150 kB, {PIECES} pieces {pace}");
        // by gateway, then by round
        let mut costs_us = vec![Vec::new(); all.len()];
        for _ in 0..bench.rounds {
            for ((name, running, _), costs_us) in all.iter().zip(&mut costs_us) {
                crate::progress(&format!("  {what}: {name} …"));
                let new = conversations.by_ref().take(CONVERSATIONS);
                let new = new
                    .map(|number| Conversation::new(number, last_words))
                    .collect();
                costs_us
                    .push(processor_us(running, new, bench.window).with_context(|| name.clone())?);
            }
        }
        for (index, (name, _, most)) in all.iter().enumerate() {
            report.add(Line::new(
                AREA,
                format!("{name}, {what}"),
                median(&costs_us[index]),
                "µs of processor",
            ));
            if let Some(own) = own.filter(|own| *own != index) {
                let rounds = costs_us[own].iter().zip(&costs_us[index]);
                let ratios: Vec<_> = rounds.map(|(own, other)| own / other).collect();
                let line = Line::new(
                    AREA,
                    format!("{what}, Aiex against {name}"),
                    median(&ratios),
                    "×",
                );
                report.add(line.goal(Goal::at_most(*most)));
            }
        }
    }
    Ok(())
}

/// Processor time of the gateway for one call. The first call of a conversation, which is all new, is not counted.
fn processor_us(
    running: &Running,
    conversations: Vec<Conversation>,
    window: Duration,
) -> anyhow::Result<f64> {
    let target = running.target(Lane::Same);
    let step = |(caller, conversation): &mut (Caller, Conversation)| {
        caller.set_question(target, &conversation.next_request(&target.model));
        caller.ask()
    };
    let mut callers = Vec::new();
    for conversation in conversations {
        let mut caller = (Caller::open(target, true)?, conversation);
        step(&mut caller)?;
        callers.push(caller);
    }
    let (before, end) = (running.processor_time()?, Instant::now() + window);
    let converse = |mut caller| {
        let mut calls = 0_u32;
        while Instant::now() < end {
            step(&mut caller)?;
            calls += 1;
        }
        anyhow::Ok(calls)
    };
    let calls = std::thread::scope(|scope| {
        let threads: Vec<_> = callers
            .into_iter()
            .map(|caller| scope.spawn(move || converse(caller)))
            .collect();
        let counts = threads
            .into_iter()
            .map(|thread| thread.join().ok().context("a caller panicked")?);
        counts.sum::<anyhow::Result<u32>>()
    })?;
    let spent = running.processor_time()?.saturating_sub(before);
    Ok(spent.as_secs_f64() * 1e6 / f64::from(calls))
}

/// Each step reads one more file and forgets the oldest, so that the size stays.
struct Conversation {
    number: usize,
    steps: usize,
    last_words: &'static str,
    /// As JSON: two messages for each step.
    messages: VecDeque<String>,
}

impl Conversation {
    fn new(number: usize, last_words: &'static str) -> Self {
        Self {
            number,
            steps: 0,
            last_words,
            messages: VecDeque::new(),
        }
    }

    fn next_request(&mut self, model: &str) -> String {
        self.messages.pop_front();
        while self.messages.iter().map(String::len).sum::<usize>() < REQUEST_BYTES {
            self.add_step();
        }
        let messages = self.messages.make_contiguous().join(",");
        let last = json!({"role": "user", "content": self.last_words});
        format!(
            r#"{{"model":"{model}","stream":true,"max_tokens":100,"messages":[{messages},{last}]}}"#
        )
    }

    fn add_step(&mut self) {
        self.steps += 1;
        let module = format!("Shop{:04}.Step{:06}", self.number, self.steps);
        let function = |number| {
            format!(
                "  @doc \"Prices an order of {module}.\"\n  def price{number}(%Order{{items: items}}, rate) do\n    {{:ok, Enum.sum(Enum.map(items, & &1.price)) * rate}}\n  end\n\n"
            )
        };
        let functions: String = (0..FUNCTIONS).map(function).collect();
        let file =
            json!({"role": "user", "content": format!("defmodule {module} do\n{functions}end\n")});
        let reply = json!({"role": "assistant", "content": format!("I have read {module}.")});
        self.messages.push_back(format!("{file},{reply}"));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_request_keeps_its_size_and_has_one_new_step() {
        let mut conversation = Conversation::new(0, "Go on.");
        let mut messages = || {
            let request = conversation.next_request("m");
            assert!(
                (150_000..155_000).contains(&request.len()),
                "{}",
                request.len()
            );
            serde_json::from_str::<serde_json::Value>(&request).unwrap()["messages"]
                .as_array()
                .unwrap()
                .clone()
        };
        let (first, second) = (messages(), messages());
        assert_eq!(
            second
                .iter()
                .filter(|message| !first.contains(message))
                .count(),
            2
        );
    }
}

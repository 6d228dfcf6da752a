//! Makes an answer of a step: ids and signatures given, faults of content applied, tokens counted.

use crate::script::{Fault, Part, Step};
use aiex_scripted_dialects::{
    Asked, Digest, Performance, Spoken, Stop, Tally, Thoughts, signature, tokens,
};
use serde_json::Value;

/// Puts a step into concrete words for this request.
pub(crate) fn perform(
    step: &Step,
    step_name: &str,
    fault: &Fault,
    asked: &Asked,
    (cache_read, cache_write): (u64, u64),
    created_unix_s: i64,
) -> Performance {
    let mut digest = Digest(asked.digest());
    digest.text(step_name);
    digest.text(&asked.call_id);
    let id = format!("{:016x}", digest.0);
    let parts: Vec<Spoken> = step
        .say
        .iter()
        .enumerate()
        .filter(|(_, part)| is_said(part, step.stop, asked.thoughts))
        .map(|(index, part)| spoken(part, &format!("{id}{index}"), fault, asked))
        .collect();
    let calls = parts.iter().any(|part| matches!(part, Spoken::Tool { .. }));
    let stop = step
        .stop
        .unwrap_or(if calls { Stop::ToolUse } else { Stop::EndTurn });
    let thinking = parts.iter().filter(|part| part.is_thinking());
    let billed = Tally {
        input: tokens(asked.input_bytes()),
        cache_read,
        cache_write,
        output: parts.iter().map(|part| tokens(part.bytes())).sum(),
        thinking: thinking.map(|part| tokens(part.bytes())).sum(),
    };
    let reported = match fault {
        Fault::WrongUsage(wrong) => Tally {
            input: wrong.input_tokens,
            output: wrong.output_tokens,
            ..Tally::default()
        },
        _ => billed,
    };
    Performance {
        id,
        model: asked.model.clone(),
        parts,
        stop,
        stop_word: step.stop_word.clone(),
        billed,
        reported,
        include_usage: asked.include_usage && *fault != Fault::WithoutUsage,
        interleave: step.interleave,
        created_unix_s,
        json_array: asked.json_array,
        echo: asked.echo.clone(),
    }
}

/// Nothing is said to a blocked prompt, and nothing thought when the caller wants no thoughts.
fn is_said(part: &Part, stop: Option<Stop>, thoughts: Thoughts) -> bool {
    let thinking = matches!(part, Part::Thinking(_) | Part::RedactedThinking(_));
    stop != Some(Stop::BlockedPrompt) && !(thinking && thoughts == Thoughts::Off)
}

fn spoken(part: &Part, id: &str, fault: &Fault, asked: &Asked) -> Spoken {
    match part {
        Part::Text(text) => Spoken::Text(text.clone()),
        Part::Thinking(text) if asked.thoughts == Thoughts::Hidden => {
            Spoken::RedactedThinking(text.clone())
        }
        Part::Thinking(text) => Spoken::Thinking {
            text: match asked.thoughts {
                Thoughts::Omitted => String::new(),
                _ => text.clone(),
            },
            signature: signature(text, &asked.bound_to),
        },
        Part::RedactedThinking(data) => Spoken::RedactedThinking(data.clone()),
        Part::Tool(call) => {
            let mut arguments = match &call.arguments {
                Value::String(raw) => raw.clone(),
                other => other.to_string(),
            };
            if *fault == Fault::MalformedToolJson {
                let mut keep = arguments.len() - arguments.len().div_ceil(3);
                while !arguments.is_char_boundary(keep) {
                    keep -= 1;
                }
                arguments.truncate(keep);
            }
            let id = call.id.clone().unwrap_or_else(|| format!("call_{id}"));
            Spoken::Tool {
                id,
                name: call.name.clone(),
                arguments,
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_repeated_request_gets_the_same_ids_and_another_call_new_ones() {
        let step = Step::tool("read", serde_json::json!({}));
        let asked = |call_id: &str| Asked {
            call_id: call_id.into(),
            ..Asked::default()
        };
        let ids = |call_id| perform(&step, "s", &Fault::Pass, &asked(call_id), (0, 0), 0).parts;
        assert_eq!(ids("a"), ids("a"));
        assert_ne!(ids("a"), ids("b"));
    }
}

//! Events from a node that may be newer than the program that reads them.

use crate::event::{Event, TurnEnd};
use crate::message::{ContentBlock, StopReason};
use crate::task::Task;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

impl Event {
    /// Reads the payload of an event that a node sent. Parts of a later version become the nearest thing that this one knows;
    /// `None` is an event that it does not know at all.
    ///
    /// Only for programs that show events: a node that folds them must know them exactly.
    pub fn received(payload: &Value) -> Option<Self> {
        if let Ok(event) = Self::deserialize(payload) {
            return Some(event);
        }
        let mut payload = payload.clone();
        for (key, known) in [
            ("task", task as fn(&mut Value)),
            ("content", content),
            ("stop", stop),
            ("end", end),
        ] {
            if let Some(part) = payload.get_mut(key) {
                known(part);
            }
        }
        serde_json::from_value(payload).ok()
    }
}

fn is_known<T: DeserializeOwned>(value: &Value) -> bool {
    T::deserialize(value).is_ok()
}

fn task(task: &mut Value) {
    if !is_known::<Task>(task) {
        let name = task["task"].as_str().unwrap_or_default().replace('_', " ");
        *task = json!({"task": "ask", "text": name});
    }
}

fn content(blocks: &mut Value) {
    for block in blocks.as_array_mut().into_iter().flatten() {
        if !is_known::<ContentBlock>(block) {
            *block = json!({"type": "other", "value": block.take()});
        }
    }
}

fn stop(stop: &mut Value) {
    if !is_known::<StopReason>(stop) {
        *stop = json!("other");
    }
}

fn end(end: &mut Value) {
    if !is_known::<TurnEnd>(end) {
        *end = json!({
            "end": "failed",
            "code": "internal",
            "message": format!("this version of aiex does not know how the turn ended: {end}"),
            "hint": "update aiex to the version of the node",
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::message::text_of;

    #[test]
    fn what_a_later_version_says_is_read_as_far_as_it_is_known() {
        let replied = json!({
            "type": "model_replied", "turn": 1, "call_id": "m", "provider": "p", "stop": "bored",
            "usage": {"input_tokens": 1, "output_tokens": 2},
            "content": [{"type": "text", "text": "hello"}, {"type": "hologram", "light": 7}],
        });
        let Some(Event::ModelReplied { content, stop, .. }) = Event::received(&replied) else {
            panic!("not read")
        };
        assert_eq!(
            (text_of(&content).as_str(), stop),
            ("hello", StopReason::Other)
        );
        assert_eq!(
            content[1],
            ContentBlock::Other {
                value: json!({"type": "hologram", "light": 7})
            }
        );
        let finished = json!({"type": "turn_finished", "turn": 1, "end": {"end": "adjourned"}});
        let Some(Event::TurnFinished { end, .. }) = Event::received(&finished) else {
            panic!("not read")
        };
        let TurnEnd::Failed { message, .. } = end else {
            panic!("{end:?}")
        };
        assert!(message.contains("adjourned"), "{message}");
        assert_eq!(Event::received(&json!({"type": "moon_rose"})), None);
        assert_eq!(Event::received(&Value::Null), None);
    }
}

//! Streams passed on.

use super::*;
use crate::reply::{Reply, Stop};

const CHAT: &str = ": hello\n\ndata: {\"id\":\"1\",\"choices\":[{\"index\":0,\"delta\":{\"content\":\"Hé\"}}]}\r\n\r\n\
    data: {\"choices\":[{\"index\":0,\"delta\":{},\"finish_reason\":\"stop\"}],\"usage\":null}\n\n\
    data: {\"choices\":[],\"usage\":{\"prompt_tokens\":3,\"completion_tokens\":1}}\n\ndata: [DONE]\n\n";

fn relay(hides_usage: bool, chunk: usize) -> (String, Reply) {
    let mut relay = Relay::new(Dialect::OpenaiChat, hides_usage);
    let (mut events, mut out) = (Vec::new(), Vec::new());
    for bytes in CHAT.as_bytes().chunks(chunk) {
        out.extend_from_slice(&relay.feed(Bytes::copy_from_slice(bytes), &mut events));
    }
    out.extend_from_slice(&relay.finish(&mut events).unwrap());
    (
        String::from_utf8(out).unwrap(),
        Reply::from_events(events).unwrap(),
    )
}

#[test]
fn the_client_gets_every_byte_but_a_usage_it_did_not_ask_for() {
    let start = CHAT.find("data: {\"choices\":[],").unwrap();
    let end = CHAT.find("data: [DONE]").unwrap();
    let hidden = format!("{}{}", &CHAT[..start], &CHAT[end..]);
    for chunk in 1..=CHAT.len() {
        let (all, reply) = relay(false, chunk);
        assert_eq!(all, CHAT, "{chunk}");
        assert_eq!((reply.stop, reply.usage.input), (Stop::End, 3));
        let (some, reply) = relay(true, chunk);
        assert_eq!(some, hidden, "{chunk}");
        assert_eq!(reply.usage.output, 1, "the copy still has it");
    }
}

#[test]
fn what_cannot_be_read_still_reaches_the_client() {
    for hides_usage in [false, true] {
        let mut relay = Relay::new(Dialect::OpenaiChat, hides_usage);
        let mut events = Vec::new();
        let mut out = Vec::new();
        for bytes in ["data: {oops}\n\n", "data: more", "\n\n"] {
            out.extend_from_slice(&relay.feed(Bytes::from_static(bytes.as_bytes()), &mut events));
        }
        assert_eq!(out, b"data: {oops}\n\ndata: more\n\n");
        assert!(relay.finish(&mut events).is_err());
    }
}

#[test]
fn a_break_leaves_the_client_between_two_frames() {
    for cut in 0..CHAT.len() {
        let mut relay = Relay::new(Dialect::OpenaiChat, false);
        let given = relay.feed(
            Bytes::copy_from_slice(&CHAT.as_bytes()[..cut]),
            &mut Vec::new(),
        );
        let given = String::from_utf8_lossy(&given);
        let given = given.replace("\r\n", "\n").replace('\r', "\n");
        let closed = given.ends_with("\n\n") || given == ": hello\n";
        assert!(given.is_empty() || closed, "{cut}: {given:?}");
    }
}

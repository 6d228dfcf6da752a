//! A provider that costs nothing: it answers with bytes made beforehand, one thread for each connection.
//!
//! It judges nothing; the scripted provider does that.

use crate::gateway::caller::{FIRST_WORD, find};
use anyhow::Context as _;
use std::io::{Read as _, Write as _};
use std::net::{Ipv4Addr, SocketAddr, TcpListener, TcpStream};
use std::sync::Arc;
use std::time::Duration;

/// Pieces of text in a streamed answer.
pub(crate) const PIECES: usize = 64;
/// Pause behind the first word: no model says all at once, and the rest must not push the first aside.
pub(crate) const NEXT_WORDS_AFTER: Duration = Duration::from_millis(2);
/// A request with these words gets each piece on its own, [`NEXT_WORDS_AFTER`] the one before.
pub(crate) const PIECE_BY_PIECE: &str = "Say it piece by piece.";
/// Most bytes of a request, headers included.
const REQUEST_BYTES_MAX: usize = 1 << 20;

/// Runs until the program ends; nothing else in it listens or waits.
pub(crate) struct Provider(SocketAddr);

/// An answer in the parts between which the provider pauses.
type Answer = Vec<Vec<u8>>;

/// Every answer there is.
struct Answers {
    chat: Answer,
    chat_stream: Answer,
    chat_pieces: Answer,
    messages: Answer,
    messages_stream: Answer,
}

impl Provider {
    pub(crate) fn start() -> anyhow::Result<Self> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
        let address = listener.local_addr()?;
        let answers = Arc::new(Answers::new());
        std::thread::spawn(move || {
            for stream in listener.incoming().flatten() {
                let answers = Arc::clone(&answers);
                // a caller that goes away ends its thread
                std::thread::spawn(move || serve(stream, &answers));
            }
        });
        Ok(Self(address))
    }

    pub(crate) const fn address(&self) -> SocketAddr {
        self.0
    }
}

fn serve(mut stream: TcpStream, answers: &Answers) -> anyhow::Result<()> {
    stream.set_nodelay(true)?;
    let mut request = Vec::with_capacity(16 << 10);
    let mut chunk = [0; 16 << 10];
    loop {
        let read = stream.read(&mut chunk)?;
        if read == 0 {
            return Ok(());
        }
        request.extend_from_slice(&chunk[..read]);
        anyhow::ensure!(request.len() <= REQUEST_BYTES_MAX, "too large");
        if let Some(body) = whole_body(&request)? {
            for (number, part) in answers.to(&request, body).iter().enumerate() {
                if number > 0 {
                    std::thread::park_timeout(NEXT_WORDS_AFTER);
                }
                stream.write_all(part)?;
            }
            request.clear();
        }
    }
}

/// The body once all of it is there.
fn whole_body(request: &[u8]) -> anyhow::Result<Option<&[u8]>> {
    let Some(end) = find(request, b"\r\n\r\n") else {
        return Ok(None);
    };
    let head = std::str::from_utf8(&request[..end])?;
    let length = head.lines().find_map(|line| {
        let (name, value) = line.split_once(':')?;
        name.eq_ignore_ascii_case("content-length").then_some(value)
    });
    let length: usize = length.context("a body of unknown length")?.trim().parse()?;
    let body = &request[end + 4..];
    Ok((body.len() >= length).then_some(body))
}

impl Answers {
    fn new() -> Self {
        Self {
            chat: whole(&chat_whole()),
            chat_stream: streamed(chat_events(), FIRST_WORD),
            chat_pieces: streamed(chat_events(), "\"content\""),
            messages: whole(&messages_whole()),
            messages_stream: streamed(messages_events(), FIRST_WORD),
        }
    }

    fn to(&self, request: &[u8], body: &[u8]) -> &Answer {
        let line = &request[..find(request, b"\r\n").unwrap_or_default()];
        let stream = find(body, b"\"stream\":true").or_else(|| find(body, b"\"stream\": true"));
        match (find(line, b"/messages").is_some(), stream.is_some()) {
            (false, false) => &self.chat,
            (false, true) if find(body, PIECE_BY_PIECE.as_bytes()).is_some() => &self.chat_pieces,
            (false, true) => &self.chat_stream,
            (true, false) => &self.messages,
            (true, true) => &self.messages_stream,
        }
    }
}

fn whole(body: &str) -> Answer {
    let length = body.len();
    let head = format!(
        "HTTP/1.1 200 OK\r\ncontent-type: application/json\r\ncontent-length: {length}\r\n\r\n{body}"
    );
    vec![head.into_bytes()]
}

/// One event a chunk, as providers send them, and a pause behind each event with `pause_after`.
fn streamed(events: Vec<String>, pause_after: &str) -> Answer {
    let mut parts = Vec::new();
    let mut part =
        "HTTP/1.1 200 OK\r\ncontent-type: text/event-stream\r\ntransfer-encoding: chunked\r\n\r\n"
            .to_owned();
    for event in events {
        part.push_str(&format!("{:x}\r\n{event}\r\n", event.len()));
        if event.contains(pause_after) {
            parts.push(std::mem::take(&mut part).into_bytes());
        }
    }
    parts.push((part + "0\r\n\r\n").into_bytes());
    parts
}

fn words() -> impl Iterator<Item = String> {
    std::iter::once(FIRST_WORD.to_owned()).chain((1..PIECES).map(|nth| format!(" word{nth}")))
}

fn chat_whole() -> String {
    let text: String = words().collect();
    format!(
        r#"{{"id":"chatcmpl-1","object":"chat.completion","created":1,"model":"m","choices":[{{"index":0,"message":{{"role":"assistant","content":"{text}","refusal":null}},"logprobs":null,"finish_reason":"stop"}}],"usage":{{"prompt_tokens":300,"completion_tokens":64,"total_tokens":364}}}}"#
    )
}

fn chat_events() -> Vec<String> {
    let event = |choices: &str, usage: &str| {
        format!(
            "data: {{\"id\":\"chatcmpl-1\",\"object\":\"chat.completion.chunk\",\"created\":1,\"model\":\"m\",\"choices\":[{choices}],\"usage\":{usage}}}\n\n"
        )
    };
    let delta = |delta: &str, finish: &str| {
        let choice = format!(
            r#"{{"index":0,"delta":{{{delta}}},"logprobs":null,"finish_reason":{finish}}}"#
        );
        event(&choice, "null")
    };
    let mut events = vec![delta(r#""role":"assistant","content":"""#, "null")];
    events.extend(words().map(|word| delta(&format!(r#""content":"{word}""#), "null")));
    events.push(delta("", r#""stop""#));
    events.push(event(
        "",
        r#"{"prompt_tokens":300,"completion_tokens":64,"total_tokens":364}"#,
    ));
    events.push("data: [DONE]\n\n".to_owned());
    events
}

fn messages_whole() -> String {
    let text: String = words().collect();
    format!(
        r#"{{"id":"msg_1","type":"message","role":"assistant","model":"m","content":[{{"type":"text","text":"{text}"}}],"stop_reason":"end_turn","stop_sequence":null,"usage":{{"input_tokens":300,"output_tokens":64}}}}"#
    )
}

fn messages_events() -> Vec<String> {
    let event =
        |kind: &str, rest: &str| format!("event: {kind}\ndata: {{\"type\":\"{kind}\"{rest}}}\n\n");
    let mut events = vec![
        event(
            "message_start",
            r#","message":{"id":"msg_1","type":"message","role":"assistant","model":"m","content":[],"stop_reason":null,"stop_sequence":null,"usage":{"input_tokens":300,"output_tokens":1}}"#,
        ),
        event(
            "content_block_start",
            r#","index":0,"content_block":{"type":"text","text":""}"#,
        ),
    ];
    events.extend(words().map(|word| {
        let rest = format!(r#","index":0,"delta":{{"type":"text_delta","text":"{word}"}}"#);
        event("content_block_delta", &rest)
    }));
    events.push(event("content_block_stop", r#","index":0"#));
    events.push(event(
        "message_delta",
        r#","delta":{"stop_reason":"end_turn","stop_sequence":null},"usage":{"output_tokens":64}"#,
    ));
    events.push(event("message_stop", ""));
    events
}

//! A provider that does what the last order in its prompt says: reads a file, edits one, or ends the turn.

use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::{Ipv4Addr, TcpListener, TcpStream};
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

/// What an order begins with; "read", "edit" or "stop" follows.
pub(crate) const ORDER: &str = "NEXT:";
/// What 0.3.0 does without a setting, which it does not know.
pub(super) const COMPACTION: &str = "compact_at_percent = 40\n";
/// A slow answer has so many deltas, with this pause before each.
const DELTAS: usize = 400;
const PAUSE: Duration = Duration::from_millis(25);
const REQUEST_BYTES_MAX: u64 = 8 << 20;

/// Makes every call differ from those before.
static CALLS: AtomicU64 = AtomicU64::new(0);

/// Serves until the program ends; gives the nodes' settings for it.
pub(crate) fn start() -> anyhow::Result<String> {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
    let address = listener.local_addr()?;
    std::thread::spawn(move || {
        for stream in listener.incoming().flatten() {
            // a caller that goes away ends its thread
            std::thread::spawn(move || serve(&stream));
        }
    });
    let route = |name| {
        format!(
            "[[llm.provider]]\nname = \"{name}\"\ndialect = \"openai\"\nbase_url = \"http://{address}/{name}\"\n\
             [[llm.route]]\nmodel = \"{name}\"\ntargets = [\"{name}/m\"]\n"
        )
    };
    Ok([
        format!("[agent]\n{COMPACTION}turn_tokens_max = 1000000000\n"),
        route(super::worker::QUICK),
        route(super::worker::SLOW),
    ]
    .concat())
}

fn serve(mut stream: &TcpStream) -> anyhow::Result<()> {
    stream.set_nodelay(true)?;
    let mut reader = BufReader::new(stream);
    loop {
        let mut head = String::new();
        while !head.ends_with("\r\n\r\n") {
            anyhow::ensure!(reader.read_line(&mut head)? > 0, "the caller is gone");
        }
        let length = head
            .lines()
            .find_map(|line| line.strip_prefix("content-length: "));
        let length = length.unwrap_or("0").parse::<u64>()?.min(REQUEST_BYTES_MAX);
        let mut body = String::new();
        reader.by_ref().take(length).read_to_string(&mut body)?;
        stream.write_all(b"HTTP/1.1 200 OK\r\ncontent-type: text/event-stream\r\ntransfer-encoding: chunked\r\n\r\n")?;
        let is_slow = head.starts_with(&format!("POST /{}", super::worker::SLOW));
        for _ in 0..if is_slow { DELTAS } else { 0 } {
            std::thread::park_timeout(PAUSE);
            stream.write_all(chunk(&event(r#"{"content":" word"}"#, "null")).as_bytes())?;
        }
        let order = body.rsplit_once(ORDER).and_then(|(_, rest)| rest.get(..4));
        stream.write_all((chunk(&ending(order)) + &chunk("")).as_bytes())?;
    }
}

fn ending(order: Option<&str>) -> String {
    let number = CALLS.fetch_add(1, Ordering::Relaxed);
    let path = format!("lib/part_{number}.ex");
    let (name, arguments) = match order {
        Some("read") => ("read_file", serde_json::json!({"path": path})),
        Some("edit") => (
            "write_file",
            serde_json::json!({"path": path, "content": "new", "verify": false}),
        ),
        _ => {
            return event(
                r#"{"content":"That is all there is to say of it."}"#,
                r#""stop""#,
            ) + "data: [DONE]\n\n";
        }
    };
    let function = serde_json::json!({"name": name, "arguments": arguments.to_string()});
    let call = serde_json::json!({"index": 0, "id": format!("c{number}"), "type": "function", "function": function});
    let delta = serde_json::json!({"content": format!("Now part {number}."), "tool_calls": [call]});
    event(&delta.to_string(), r#""tool_calls""#) + "data: [DONE]\n\n"
}

fn event(delta: &str, end: &str) -> String {
    format!(
        "data: {{\"id\":\"c\",\"model\":\"m\",\"choices\":[{{\"index\":0,\"delta\":{delta},\"finish_reason\":{end}}}]}}\n\n"
    )
}

fn chunk(text: &str) -> String {
    format!("{:x}\r\n{text}\r\n", text.len())
}

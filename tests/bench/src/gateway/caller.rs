//! A client that costs nothing: one connection, one question asked again and again, chat completions over HTTP/1.1.

use anyhow::{Context as _, bail, ensure};
use std::io::{Read as _, Write as _};
use std::net::{SocketAddr, TcpStream};
use std::time::{Duration, Instant};

/// What every answer begins with.
pub(crate) const FIRST_WORD: &str = "Firstly";
/// Longest wait for an answer.
const PATIENCE: Duration = Duration::from_secs(30);
/// Size of the instructions, as a small agent's.
const INSTRUCTIONS_BYTES: usize = 1_000;
const HEAD_END: &[u8] = b"\r\n\r\n";
const LAST_CHUNK: &[u8] = b"\r\n0\r\n\r\n";

/// Where to ask, and how.
#[derive(Debug, Clone)]
pub(crate) struct Target {
    pub(crate) address: SocketAddr,
    /// Lines of the head that say who asks, each ended.
    pub(crate) headers: String,
    pub(crate) model: String,
}

/// Reused for every question, as an SDK does.
pub(crate) struct Caller {
    stream: TcpStream,
    question: Vec<u8>,
    answer: Vec<u8>,
}

/// How long one answer took.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Answered {
    /// Until its first word.
    pub(crate) first: Duration,
    pub(crate) whole: Duration,
}

impl Caller {
    pub(crate) fn open(target: &Target, streamed: bool) -> anyhow::Result<Self> {
        let stream = TcpStream::connect(target.address)?;
        stream.set_nodelay(true)?;
        stream.set_read_timeout(Some(PATIENCE))?;
        let instructions = "Answer briefly. ".repeat(INSTRUCTIONS_BYTES / 16);
        let body = serde_json::json!({
            "model": target.model,
            "stream": streamed,
            "max_tokens": 100,
            "messages": [
                {"role": "system", "content": instructions},
                {"role": "user", "content": "Count some words."}
            ]
        });
        let mut caller = Self {
            stream,
            question: Vec::new(),
            answer: Vec::with_capacity(64 << 10),
        };
        caller.set_question(target, &body.to_string());
        Ok(caller)
    }

    /// Asks `body` from now on.
    pub(crate) fn set_question(&mut self, target: &Target, body: &str) {
        let Target {
            address, headers, ..
        } = target;
        let length = body.len();
        let question = format!(
            "POST /v1/chat/completions HTTP/1.1\r\nhost: {address}\r\ncontent-type: application/json\r\n{headers}content-length: {length}\r\n\r\n{body}"
        );
        self.question = question.into_bytes();
    }

    /// Asks once.
    pub(crate) fn ask(&mut self) -> anyhow::Result<Answered> {
        self.answer.clear();
        let mut piece = [0; 16 << 10];
        let mut first = None;
        let begun = Instant::now();
        self.stream.write_all(&self.question)?;
        loop {
            let read = self.stream.read(&mut piece).context("no answer in time")?;
            let whole = begun.elapsed();
            let seen = self.answer.len().saturating_sub(FIRST_WORD.len());
            self.answer.extend_from_slice(&piece[..read]);
            if first.is_none() && find(&self.answer[seen..], FIRST_WORD.as_bytes()).is_some() {
                first = Some(whole);
            }
            let ended = is_whole(&self.answer)?;
            if !ended && read > 0 {
                continue;
            }
            let text = || String::from_utf8_lossy(&self.answer).into_owned();
            ensure!(
                ended && self.answer.starts_with(b"HTTP/1.1 200"),
                "refused or cut: {}",
                text()
            );
            let first = first.with_context(|| format!("no word in {}", text()))?;
            return Ok(Answered { first, whole });
        }
    }
}

fn is_whole(answer: &[u8]) -> anyhow::Result<bool> {
    let Some(end) = find(answer, HEAD_END) else {
        return Ok(false);
    };
    let head = std::str::from_utf8(&answer[..end])?.to_ascii_lowercase();
    let length = head
        .lines()
        .find_map(|line| line.strip_prefix("content-length:"));
    match length {
        Some(length) => Ok(answer.len() >= end + HEAD_END.len() + length.trim().parse::<usize>()?),
        None if head.contains("transfer-encoding: chunked") => Ok(answer.ends_with(LAST_CHUNK)),
        None => bail!("an answer without an end: {head}"),
    }
}

/// Where `wanted` begins.
pub(crate) fn find(text: &[u8], wanted: &[u8]) -> Option<usize> {
    text.windows(wanted.len())
        .position(|window| window == wanted)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::gateway::provider::Provider;

    #[test]
    fn the_provider_answers_again_and_again() {
        let provider = Provider::start().unwrap();
        let target = Target {
            address: provider.address(),
            headers: String::new(),
            model: "m".to_owned(),
        };
        for streamed in [false, true] {
            let mut caller = Caller::open(&target, streamed).unwrap();
            for _ in 0..3 {
                let answered = caller.ask().unwrap();
                assert!(answered.first <= answered.whole);
                let last = find(&caller.answer, b"word63").is_some();
                assert!(last, "{}", String::from_utf8_lossy(&caller.answer));
            }
        }
    }

    #[test]
    fn an_answer_ends_where_its_head_says() {
        let cases: [(&[u8], bool); 5] = [
            (b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\n", false),
            (b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok", true),
            (
                b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n1\r\na\r\n",
                false,
            ),
            (
                b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n1\r\na\r\n0\r\n\r\n",
                true,
            ),
            (b"HTTP/1.1 2", false),
        ];
        for (answer, ended) in cases {
            assert_eq!(is_whole(answer).unwrap(), ended);
        }
        assert!(is_whole(b"HTTP/1.1 200 OK\r\n\r\n").is_err());
    }
}

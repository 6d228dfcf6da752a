//! A caller that speaks every dialect, and knows HTTP just well enough to see a broken answer.

use aiex_scripted_provider::{Attempt, Outcome, Script, ScriptedProvider};
use serde_json::{Value, json};
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Dialect {
    Chat,
    Responses,
    Anthropic,
    Gemini,
    GeminiArray,
    Ollama,
}

impl Dialect {
    pub(crate) const ALL: [Self; 6] = [
        Self::Chat,
        Self::Responses,
        Self::Anthropic,
        Self::Gemini,
        Self::GeminiArray,
        Self::Ollama,
    ];

    /// Path and body of a question.
    fn question(self, system: &str, text: &str, stream: bool) -> (String, Value) {
        let user = json!({"role": "user", "content": text});
        let with_system = json!([{"role": "system", "content": system}, user]);
        let gemini = |query: &str| {
            let method = if stream {
                "streamGenerateContent"
            } else {
                "generateContent"
            };
            let body = json!({
                "systemInstruction": {"parts": [{"text": system}]},
                "contents": [{"role": "user", "parts": [{"text": text}]}],
            });
            (format!("/v1beta/models/m:{method}{query}"), body)
        };
        match self {
            Self::Chat => {
                let mut body = json!({"model": "m", "messages": with_system, "stream": stream});
                if stream {
                    body["stream_options"] = json!({"include_usage": true});
                }
                ("/v1/chat/completions".into(), body)
            }
            Self::Responses => {
                let body =
                    json!({"model": "m", "instructions": system, "input": text, "stream": stream});
                ("/v1/responses".into(), body)
            }
            Self::Anthropic => {
                let body = json!({"model": "m", "max_tokens": 100, "messages": [user], "system": system, "stream": stream});
                ("/v1/messages".into(), body)
            }
            Self::Gemini => gemini("?alt=sse"),
            Self::GeminiArray => gemini(""),
            Self::Ollama => {
                let body = json!({"model": "m", "messages": with_system, "stream": stream});
                ("/api/chat".into(), body)
            }
        }
    }

    /// The frames of a stream.
    pub(crate) fn frames(self, body: &[u8]) -> usize {
        let body = String::from_utf8_lossy(body);
        match self {
            Self::Ollama => body.matches('\n').count(),
            Self::Gemini => body.matches("\r\n\r\n").count(),
            Self::GeminiArray => body.matches("\"modelVersion\"").count(),
            _ => body.matches("\n\n").count(),
        }
    }
}

/// What came back.
#[derive(Debug)]
pub(crate) struct Answer {
    pub(crate) status: u16,
    /// In lower case.
    pub(crate) head: String,
    pub(crate) body: Vec<u8>,
    /// The body ended as HTTP says it must.
    pub(crate) whole: bool,
}

impl Answer {
    pub(crate) fn json(&self) -> Value {
        serde_json::from_slice(&self.body).unwrap()
    }

    pub(crate) fn header(&self, name: &str) -> Option<&str> {
        let mut lines = self.head.lines().filter_map(|line| line.split_once(": "));
        lines.find_map(|(key, value)| (key == name).then_some(value))
    }
}

/// Asks a provider in every dialect.
pub(crate) struct Caller {
    pub(crate) provider: ScriptedProvider,
    pub(crate) key: &'static str,
    pub(crate) system: String,
}

impl Caller {
    pub(crate) async fn of(script: Script) -> Self {
        let provider = ScriptedProvider::start(script).await.unwrap();
        Self {
            provider,
            key: "k",
            system: String::new(),
        }
    }

    pub(crate) async fn ask(&self, dialect: Dialect, text: &str, stream: bool) -> Answer {
        let (path, body) = dialect.question(&self.system, text, stream);
        self.send("POST", &path, &body.to_string()).await
    }

    /// Reads the beginning of a stream, hangs up, and waits until the provider has noticed.
    pub(crate) async fn ask_and_leave(&self, dialect: Dialect) {
        let (path, body) = dialect.question(&self.system, "x", true);
        let mut stream = self.request("POST", &path, &body.to_string()).await;
        let mut read = 0;
        while read < 4_000 {
            read += stream.read(&mut [0; 512]).await.unwrap();
        }
        drop(stream);
        let ended = async {
            while self.last_attempt().outcome == Outcome::Open {
                tokio::task::yield_now().await;
            }
        };
        tokio::time::timeout(Duration::from_secs(10), ended)
            .await
            .unwrap();
    }

    pub(crate) async fn send(&self, method: &str, path: &str, body: &str) -> Answer {
        let mut stream = self.request(method, path, body).await;
        let mut bytes = Vec::new();
        // a broken connection may end with a reset; what came before it counts
        let _end = stream.read_to_end(&mut bytes).await;
        parsed(&bytes)
    }

    async fn request(&self, method: &str, path: &str, body: &str) -> TcpStream {
        let mut stream = TcpStream::connect(self.provider.address()).await.unwrap();
        let key = self.key;
        let request = format!(
            "{method} {path} HTTP/1.1\r\nhost: x\r\nconnection: close\r\nauthorization: Bearer {key}\r\n\
             x-api-key: {key}\r\nx-goog-api-key: {key}\r\nanthropic-version: 2023-06-01\r\n\
             content-length: {}\r\n\r\n{body}",
            body.len()
        );
        stream.write_all(request.as_bytes()).await.unwrap();
        stream
    }

    pub(crate) fn last_attempt(&self) -> Attempt {
        self.provider.bill().pop().unwrap()
    }
}

fn parsed(bytes: &[u8]) -> Answer {
    let end = bytes.windows(4).position(|it| it == b"\r\n\r\n").unwrap();
    let head = String::from_utf8_lossy(&bytes[..end]).to_lowercase();
    let mut rest = &bytes[end + 4..];
    let status = head.split(' ').nth(1).unwrap().parse().unwrap();
    let (mut body, mut whole) = (Vec::new(), true);
    if head.contains("transfer-encoding: chunked") {
        whole = false;
        while let Some(line) = rest.windows(2).position(|it| it == b"\r\n") {
            let size = std::str::from_utf8(&rest[..line]).unwrap();
            let size = usize::from_str_radix(size, 16).unwrap();
            rest = &rest[line + 2..];
            whole = size == 0;
            if whole || rest.len() < size + 2 {
                break;
            }
            body.extend_from_slice(&rest[..size]);
            rest = &rest[size + 2..];
        }
    } else {
        body.extend_from_slice(rest);
    }
    Answer {
        status,
        head,
        body,
        whole,
    }
}

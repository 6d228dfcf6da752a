//! Who answers in a provider's place: the true reason reaches the person who asked.

use crate::harness::*;
use aiex_llm::{Config, Error, ErrorKind, ProviderConfig, RouteConfig};
use std::io::{Read, Write};
use std::net::{TcpListener, TcpStream};
use std::thread::JoinHandle;

/// The failure of a question to a provider at this base URL.
async fn failure(dialect: aiex_llm::Dialect, base_url: &str) -> Error {
    let mut config = Config::default();
    config.retry.attempts_max = 1;
    config.provider = vec![ProviderConfig::new("p", dialect, base_url)];
    config.route = vec![RouteConfig {
        model: "large".to_owned(),
        targets: vec!["p/m".to_owned()],
        ..RouteConfig::default()
    }];
    ask(&gateway(config), request("Hi")).await.unwrap_err()
}

/// A server that reads one request and answers with these bytes.
fn server(answer: impl Fn(&str) -> String + Send + 'static) -> (String, JoinHandle<()>) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap().to_string();
    let told = address.clone();
    let served = std::thread::spawn(move || {
        let (mut stream, _) = listener.accept().unwrap();
        read_request(&mut stream);
        stream.write_all(answer(&told).as_bytes()).unwrap();
    });
    (address, served)
}

/// Reads headers and the body that they announce.
fn read_request(stream: &mut TcpStream) {
    let (mut all, mut piece) = (Vec::new(), [0; 4_096]);
    loop {
        let read = stream.read(&mut piece).unwrap();
        all.extend_from_slice(&piece[..read]);
        let text = String::from_utf8_lossy(&all).to_lowercase();
        let Some((head, body)) = text.split_once("\r\n\r\n") else {
            assert!(read > 0, "the request ended early");
            continue;
        };
        let length = head.split("content-length: ").nth(1);
        let length = length.and_then(|rest| rest.lines().next());
        if length.is_none_or(|length| body.len() >= length.parse().unwrap()) {
            return;
        }
    }
}

fn response(status: &str, headers: &str, body: &str) -> String {
    let length = body.len();
    format!(
        "HTTP/1.1 {status}\r\nconnection: close\r\ncontent-length: {length}\r\n{headers}\r\n\r\n{body}"
    )
}

#[tokio::test]
async fn a_wrong_address_is_not_the_fault_of_the_request() {
    type Answer = fn(&str) -> String;
    let cases: [(Answer, &str, &str); 5] = [
        (
            |_| {
                response(
                    "404 Not Found",
                    "content-type: text/plain",
                    "404 page not found",
                )
            },
            "answers 404",
            "check base_url (for openai it ends with the API version, such as /v1)",
        ),
        (
            |_| response("405 Method Not Allowed", "", ""),
            "answers 405",
            "check base_url",
        ),
        (
            |_| {
                let to = "location: https://api.example.org/v2/chat/completions?key=s";
                response("308 Permanent Redirect", to, "")
            },
            "redirects to https://api.example.org/v2/chat/completions",
            "set base_url to https://api.example.org/v2",
        ),
        (
            |_| response("302 Found", "location: /login", ""),
            "redirects to /login",
            "check base_url",
        ),
        (
            |_| {
                let page = "<html><title>Sign in to the network</title></html>";
                response("200 OK", "content-type: text/html", page)
            },
            "answers 200 with a web page, \"Sign in to the network\"",
            "whether a proxy is in between",
        ),
    ];
    for (answer, what, hint) in cases {
        let (address, served) = server(answer);
        let error = failure(aiex_llm::Dialect::Openai, &format!("http://{address}/v1")).await;
        assert_eq!(error.kind, ErrorKind::Misdirected, "{error}");
        let expected = format!("http://{address}/v1/chat/completions {what}");
        assert_eq!(error.message, expected);
        assert!(error.hint.contains(hint), "{}", error.hint);
        assert!(!error.retryable());
        served.join().unwrap();
    }
}

//! The one HTTP request of a connection to the broker. What goes on is written anew, so no server reads it otherwise.

use std::io::Read;

use super::Served;
use aiex_destination::{Destination, TLS_PORT};

const HEAD_BYTES_MAX: usize = 16 << 10;
const HEADERS_MAX: usize = 128;
const PLAIN_PORT: u16 = 80;
/// Headers that are for the proxy, or that the broker sets itself.
const NOT_PASSED: [&str; 7] = [
    "host",
    "connection",
    "content-length",
    "keep-alive",
    "upgrade",
    "proxy-connection",
    "proxy-authorization",
];
const MALFORMED: &str = "it is not a well-formed proxy request";

pub(super) struct ProxyRequest {
    pub(super) destination: Destination,
    method: String,
    /// Without its first slash.
    pub(super) path: String,
    /// Names and values.
    headers: Vec<(String, String)>,
}

pub(super) enum ProxyUse {
    Tunnel,
    Fetch { head: String, body_bytes: u64 },
}

impl ProxyRequest {
    /// Takes the head and not a byte more.
    pub(super) fn read(client: &mut impl Read) -> Served<Self> {
        let (mut head, mut byte) = (Vec::new(), [0]);
        while !head.ends_with(b"\r\n\r\n") {
            if head.len() == HEAD_BYTES_MAX || client.read_exact(&mut byte).is_err() {
                return Err(MALFORMED.into());
            }
            head.extend(byte);
        }
        Ok(str::from_utf8(&head)
            .ok()
            .and_then(Self::parse)
            .ok_or(MALFORMED)?)
    }

    /// Plain HTTP may only fetch; git does that with a POST.
    pub(super) fn purpose(&self) -> Served<ProxyUse> {
        let Self {
            destination,
            method,
            path,
            headers,
        } = self;
        match method.as_str() {
            "CONNECT" => return Ok(ProxyUse::Tunnel),
            "GET" | "HEAD" => {}
            "POST" if path.ends_with("/git-upload-pack") && !path.contains(['?', '#', ';']) => {}
            _ => return Err("plain HTTP is limited to GET, HEAD and git fetch".into()),
        }
        let host = match destination.port {
            PLAIN_PORT => destination.host.to_string(),
            _ => destination.to_string(),
        };
        let mut head =
            format!("{method} /{path} HTTP/1.1\r\nHost: {host}\r\nConnection: close\r\n");
        let mut body_bytes = 0;
        for (name, value) in headers {
            match name.to_ascii_lowercase().as_str() {
                "transfer-encoding" => return Err("a request body needs a Content-Length".into()),
                "content-length" if method == "POST" => {
                    body_bytes = value.trim().parse().or(Err(MALFORMED))?;
                }
                name if NOT_PASSED.contains(&name) => {}
                _ => head.push_str(&format!("{name}: {value}\r\n")),
            }
        }
        if method == "POST" {
            head.push_str(&format!("Content-Length: {body_bytes}\r\n"));
        }
        head.push_str("\r\n");
        Ok(ProxyUse::Fetch { head, body_bytes })
    }

    fn parse(head: &str) -> Option<Self> {
        // stricter than the parser, which takes tabs and bare line feeds
        if head
            .split("\r\n")
            .any(|line| line.contains(char::is_control))
        {
            return None;
        }
        let mut headers = [httparse::EMPTY_HEADER; HEADERS_MAX];
        let mut request = httparse::Request::new(&mut headers);
        request
            .parse(head.as_bytes())
            .ok()
            .filter(httparse::Status::is_complete)?;
        let (method, target) = request.method.zip(request.path)?;
        let owned = |it: &httparse::Header<'_>| {
            (
                it.name.to_owned(),
                String::from_utf8_lossy(it.value).into_owned(),
            )
        };
        let (destination, path) = if method == "CONNECT" {
            (Destination::parse(target, TLS_PORT)?, "")
        } else {
            let rest = target.strip_prefix("http://")?;
            let (authority, path) = rest.split_once('/').unwrap_or((rest, ""));
            (Destination::parse(authority, PLAIN_PORT)?, path)
        };
        Some(Self {
            destination,
            method: method.into(),
            path: path.into(),
            headers: request.headers.iter().map(owned).collect(),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn passed_on(head: &str) -> Option<(String, u64)> {
        let request = ProxyRequest::read(&mut format!("{head}\r\n\r\n").as_bytes()).ok()?;
        match request.purpose().ok()? {
            ProxyUse::Fetch { head, body_bytes } => Some((head, body_bytes)),
            ProxyUse::Tunnel => None,
        }
    }

    #[test]
    fn a_plain_request_fetches_from_the_host_that_was_judged() {
        let get = "GET http://a.test/x HTTP/1.1";
        let expected = "GET /x HTTP/1.1\r\nHost: a.test\r\nConnection: close\r\nA: b\r\n\r\n";
        let head = format!("{get}\r\nHOST: b.test\r\nContent-Length: 9\r\nA: b");
        assert_eq!(passed_on(&head), Some((expected.into(), 0)));
        let long = format!("A: {}", "a".repeat(HEAD_BYTES_MAX));
        for header in [
            "Host : b",
            "A: b\nHost: b",
            "Transfer-Encoding: chunked",
            &long,
        ] {
            assert_eq!(passed_on(&format!("{get}\r\n{header}")), None, "{header}");
        }
        for start in [
            "GET /x",
            "GET http://a.test@b.test/",
            "POST http://a.test/x?/git-upload-pack",
        ] {
            assert_eq!(passed_on(&format!("{start} HTTP/1.1")), None, "{start}");
        }
    }
}

//! Where Ollama runs, and which of its models can chat.

use reqwest::blocking::{Client, RequestBuilder};
use serde_json::{Value, json};
use std::io::Read as _;
use std::time::Duration;

const ANSWER_WITHIN: Duration = Duration::from_secs(2);
const ANSWER_BYTES_MAX: u64 = 1 << 20;
const MODELS_MAX: usize = 8;
/// Models with fewer billions of parameters get few tools, and the aids for small models.
const SMALL_BILLIONS: f64 = 10.0;

pub(super) struct ChatModel {
    pub(super) name: String,
    pub(super) is_small: bool,
}

/// From the value of `OLLAMA_HOST`, in which the scheme, the host, the port and the path may each be missing.
pub(super) fn base_url(variable: &str) -> String {
    let variable = variable.trim().trim_end_matches('/');
    let (scheme, rest) = variable.split_once("://").unwrap_or(("http", variable));
    let (address, path) = rest.split_at(rest.find('/').unwrap_or(rest.len()));
    let (host, port) = match address.rsplit_once(':') {
        Some((host, port)) if port.parse::<u16>().is_ok() => (host, port),
        _ if scheme == "https" => (address, "443"),
        _ => (address, "11434"),
    };
    let host = match host {
        "" | "0.0.0.0" => "127.0.0.1",
        other => other,
    };
    format!("{scheme}://{host}:{port}{path}")
}

/// The newest first; none when the server does not answer.
pub(super) fn chat_models(base_url: &str) -> Vec<ChatModel> {
    let _installed_before = rustls::crypto::ring::default_provider().install_default();
    let builder = Client::builder().redirect(reqwest::redirect::Policy::none());
    let Ok(client) = builder.timeout(ANSWER_WITHIN).no_proxy().build() else {
        return Vec::new();
    };
    let tags = answer(client.get(format!("{base_url}/api/tags")));
    let listed = tags["models"].as_array().into_iter().flatten();
    let models = listed.filter_map(|tag| {
        let name = tag["name"].as_str()?;
        let show = client.post(format!("{base_url}/api/show"));
        let shown = answer(show.body(json!({"model": name}).to_string()));
        let chats = shown["capabilities"]
            .as_array()
            .map_or(!name.contains("embed"), |it| {
                it.contains(&"completion".into())
            });
        let size = tag["details"]["parameter_size"].as_str();
        chats.then(|| ChatModel {
            name: name.to_owned(),
            is_small: size.is_some_and(is_small),
        })
    });
    models.take(MODELS_MAX).collect()
}

/// Of a size such as `8.2B` or `270M`.
fn is_small(size: &str) -> bool {
    let billions = size.trim_end_matches('B').parse::<f64>();
    size.ends_with('M') || billions.is_ok_and(|it| it < SMALL_BILLIONS)
}

/// Null for any failure.
fn answer(request: RequestBuilder) -> Value {
    let read = |response: reqwest::blocking::Response| {
        serde_json::from_reader(response.take(ANSWER_BYTES_MAX)).ok()
    };
    request.send().ok().and_then(read).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_part_of_the_address_may_be_missing() {
        for (variable, expected) in [
            ("", "http://127.0.0.1:11434"),
            (":8080", "http://127.0.0.1:8080"),
            (" 0.0.0.0 ", "http://127.0.0.1:11434"),
            ("[::1]", "http://[::1]:11434"),
            ("http://10.0.0.0:1/", "http://10.0.0.0:1"),
            ("https://gpu.test/ollama", "https://gpu.test:443/ollama"),
        ] {
            assert_eq!(base_url(variable), expected);
        }
    }
}

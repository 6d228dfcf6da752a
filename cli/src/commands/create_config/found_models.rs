//! Models that this machine can use without more settings: by well-known variables, and at a running Ollama.

use aiex_contract::KNOWN_MODELS;
use serde_json::Value;
use std::collections::BTreeMap;
use std::io::{Read as _, Write as _};
use std::net::{TcpStream, ToSocketAddrs as _};
use std::time::Duration;

const OLLAMA_LIMIT: Duration = Duration::from_secs(1);
const OLLAMA_BYTES_MAX: u64 = 1 << 20;
const OLLAMA_MODELS_MAX: usize = 8;
/// Models with fewer billions of parameters get few tools, and the aids for small models.
const SMALL_BILLIONS: f64 = 10.0;

/// A provider as its own SDK finds it.
struct KnownProvider {
    name: &'static str,
    dialect: &'static str,
    key_variables: &'static [&'static str],
    url_variable: &'static str,
    base_url: &'static str,
}

const KNOWN: [KnownProvider; 3] = [
    KnownProvider {
        name: "anthropic",
        dialect: "anthropic",
        key_variables: &["ANTHROPIC_API_KEY"],
        url_variable: "ANTHROPIC_BASE_URL",
        base_url: "https://api.anthropic.com",
    },
    KnownProvider {
        name: "openai",
        dialect: "openai-responses",
        key_variables: &["OPENAI_API_KEY"],
        url_variable: "OPENAI_BASE_URL",
        base_url: "https://api.openai.com/v1",
    },
    KnownProvider {
        name: "gemini",
        dialect: "gemini",
        key_variables: &["GEMINI_API_KEY", "GOOGLE_API_KEY"],
        url_variable: "GOOGLE_GEMINI_BASE_URL",
        base_url: "https://generativelanguage.googleapis.com",
    },
];

#[derive(Debug, PartialEq, Eq)]
pub(super) struct FoundModel {
    provider: &'static str,
    dialect: &'static str,
    pub(super) key_variable: Option<&'static str>,
    pub(super) base_url: String,
    pub(super) model: String,
    is_small: bool,
}

/// The one to be the default comes first.
pub(super) fn find(variables: &BTreeMap<String, String>) -> Vec<FoundModel> {
    let variable = |name: &str| {
        variables
            .get(name)
            .map(|it| it.trim())
            .filter(|it| !it.is_empty())
    };
    let by_key = KNOWN.iter().filter_map(|known| {
        let key_variable = known
            .key_variables
            .iter()
            .find(|it| variable(it).is_some())?;
        let other_url = variable(known.url_variable);
        // every server that resembles OpenAI has chat completions
        let is_compatible = known.name == "openai" && other_url.is_some();
        let models = KNOWN_MODELS.iter().filter(|it| it.provider == known.name);
        Some(models.map(move |model| FoundModel {
            provider: known.name,
            dialect: if is_compatible {
                "openai"
            } else {
                known.dialect
            },
            key_variable: Some(key_variable),
            base_url: other_url.unwrap_or(known.base_url).to_owned(),
            model: model.name.to_owned(),
            is_small: false,
        }))
    });
    by_key
        .flatten()
        .chain(ollama(variable("OLLAMA_HOST").unwrap_or("127.0.0.1")))
        .collect()
}

/// Their providers and routes, as TOML.
pub(super) fn tables(found: &[FoundModel]) -> String {
    // a JSON string is a TOML string
    let text = |it: &str| Value::from(it).to_string();
    let mut tables = String::new();
    for (at, it) in found.iter().enumerate() {
        let FoundModel {
            provider,
            dialect,
            model,
            ..
        } = it;
        if found[..at]
            .iter()
            .all(|earlier| earlier.provider != *provider)
        {
            tables += &format!(
                "\n[[llm.provider]]\nname = \"{provider}\"\ndialect = \"{dialect}\"\nbase_url = {}\n",
                text(&it.base_url)
            );
            tables.extend(
                it.key_variable
                    .map(|it| format!("key = \"env:{it}\"\nlist_prices = true\n")),
            );
        }
        let route = model.replace(
            |it: char| !it.is_ascii_alphanumeric() && !".-_".contains(it),
            "-",
        );
        tables += &format!(
            "\n[[llm.route]]\nmodel = \"{route}\"\ntargets = [{}]\n",
            text(&format!("{provider}/{model}"))
        );
        tables.extend(
            it.is_small
                .then(|| format!("\n[[agent.route]]\nmodel = \"{route}\"\ntools = \"few\"\n")),
        );
    }
    tables
}

/// The newest chat models of the server at `host`.
fn ollama(host: &str) -> Vec<FoundModel> {
    let host = host
        .trim_start_matches("http://")
        .trim_end_matches('/')
        .replace("0.0.0.0", "127.0.0.1");
    let has_port = host
        .rsplit_once(':')
        .is_some_and(|(_, port)| port.parse::<u16>().is_ok());
    let host = if has_port {
        host
    } else {
        format!("{host}:11434")
    };
    let tags = ask_ollama(&host, "GET /api/tags", "").unwrap_or_default();
    let models = tags["models"]
        .as_array()
        .into_iter()
        .flatten()
        .filter_map(|tag| {
            let name = tag["name"].as_str()?;
            let shown = ask_ollama(
                &host,
                "POST /api/show",
                &serde_json::json!({"model": name}).to_string(),
            )
            .unwrap_or_default();
            let chats = shown["capabilities"]
                .as_array()
                .map_or(!name.contains("embed"), |it| {
                    it.contains(&"completion".into())
                });
            let size = tag["details"]["parameter_size"]
                .as_str()
                .unwrap_or_default();
            chats.then(|| FoundModel {
                provider: "ollama",
                dialect: "ollama",
                key_variable: None,
                base_url: format!("http://{host}"),
                model: name.to_owned(),
                is_small: size.ends_with('M')
                    || size
                        .trim_end_matches('B')
                        .parse()
                        .is_ok_and(|it: f64| it < SMALL_BILLIONS),
            })
        });
    models.take(OLLAMA_MODELS_MAX).collect()
}

fn ask_ollama(host: &str, request: &str, body: &str) -> Option<Value> {
    let mut addresses = host.to_socket_addrs().ok()?;
    let mut server = addresses.find_map(|it| TcpStream::connect_timeout(&it, OLLAMA_LIMIT).ok())?;
    server.set_read_timeout(Some(OLLAMA_LIMIT)).ok()?;
    // HTTP/1.0 has no chunks
    server
        .write_all(
            format!(
                "{request} HTTP/1.0\r\nHost: {host}\r\nContent-Length: {}\r\n\r\n{body}",
                body.len()
            )
            .as_bytes(),
        )
        .ok()?;
    let mut answer = String::new();
    server
        .take(OLLAMA_BYTES_MAX)
        .read_to_string(&mut answer)
        .ok()?;
    serde_json::from_str(answer.split_once("\r\n\r\n")?.1).ok()
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::io::{BufRead as _, BufReader};

    #[test]
    fn keys_are_named_and_ollama_is_asked_for_its_models() {
        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let host = listener.local_addr().unwrap().to_string();
        let server = std::thread::spawn(move || {
            let (mut client, _) = listener.accept().unwrap();
            BufReader::new(&client)
                .lines()
                .find(|it| it.as_ref().unwrap().is_empty());
            let tags = r#"{"models":[{"name":"nomic-embed-text"},{"name":"qwen3:8b"}]}"#;
            write!(client, "HTTP/1.0 200 OK\r\n\r\n{tags}").unwrap();
        });
        let set = [
            ("ANTHROPIC_API_KEY", " "),
            ("GOOGLE_API_KEY", "hidden"),
            ("OLLAMA_HOST", &host),
        ];
        let found = find(
            &set.map(|(name, value)| (name.to_owned(), value.to_owned()))
                .into(),
        );
        server.join().unwrap();
        let tables = Vec::from_iter(found.chunks(1).map(tables));
        assert_eq!(tables.len(), 2);
        assert!(tables[0].contains("env:GOOGLE_API_KEY") && !tables[0].contains("hidden"));
        assert!(tables[1].contains("model = \"qwen3-8b\"\ntargets = [\"ollama/qwen3:8b\"]"));
    }
}

//! Models that this machine can use without more settings: by well-known variables, and at a running Ollama.

use super::provider_access::ProviderAccess;
use super::{ollama, sdk_variables};
use aiex_contract::{KNOWN_MODELS, ModelName};
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};

const OFFERED_MAX: usize = 6;
/// Words of models that do not write code.
const OTHER_KINDS: [&str; 9] = [
    "audio",
    "embed",
    "image",
    "live",
    "realtime",
    "search",
    "transcribe",
    "tts",
    "moderation",
];

#[derive(Debug, PartialEq, Eq)]
pub(super) struct FoundModel {
    provider: &'static str,
    dialect: &'static str,
    pub(super) key_variable: Option<&'static str>,
    key_header: Option<&'static str>,
    pub(super) has_list_prices: bool,
    pub(super) headers: Vec<(String, String)>,
    pub(super) base_url: String,
    pub(super) model: String,
    is_small: bool,
}

/// The one to be the default comes first. A `wanted` one is among them if a provider has it.
pub(super) fn find(variables: &BTreeMap<String, String>, wanted: Option<&str>) -> Vec<FoundModel> {
    let by_key = sdk_variables::providers(variables)
        .into_iter()
        .flat_map(|access| {
            let models = if access.is_cloud() {
                offered_at_cloud(&access, wanted)
            } else {
                offered(access.name, &access.listed_models(variables), wanted)
            };
            models.into_iter().map(move |model| FoundModel {
                provider: access.name,
                dialect: access.dialect,
                key_variable: Some(access.key_variable),
                key_header: access.key_header,
                has_list_prices: !access.is_cloud(),
                headers: access.headers.clone(),
                base_url: access.base_url.clone(),
                model,
                is_small: false,
            })
        });
    let host = variables.get("OLLAMA_HOST").map_or("", String::as_str);
    // a route has one name
    let mut names = BTreeSet::new();
    by_key
        .chain(ollama(host))
        .filter(|found| names.insert(found.model.clone()))
        .collect()
}

/// A deployment may have any name.
fn offered_at_cloud(access: &ProviderAccess, wanted: Option<&str>) -> Vec<String> {
    let known = offered(access.maker, &[], None).into_iter();
    let known = known.map(|model| format!("{}{model}", access.model_prefix));
    known.chain(wanted.map(str::to_owned)).collect()
}

/// Those with a known price first, then the newest of each variant. Without a list, the table's.
fn offered(provider: &str, listed: &[String], wanted: Option<&str>) -> Vec<String> {
    let is_there = |model: &str| listed.iter().any(|name| name == model);
    let priced = KNOWN_MODELS
        .iter()
        .filter(|known| known.provider == provider && (listed.is_empty() || is_there(known.name)));
    let mut models = Vec::from_iter(priced.map(|known| known.name));
    let chatting = Vec::from_iter(
        listed
            .iter()
            .filter(|model| OTHER_KINDS.iter().all(|word| !model.contains(word))),
    );
    let mut current = Vec::from_iter(
        chatting
            .iter()
            .filter_map(|model| Some((ModelName::of(model)?, model.as_str()))),
    );
    current.sort_by_key(|(name, model)| (std::cmp::Reverse(name.version.clone()), model.len()));
    let mut variants = BTreeSet::new();
    for (name, model) in current {
        if variants.insert((name.provider, name.variant)) && !models.contains(&model) {
            models.push(model);
        }
    }
    if models.is_empty() {
        models.extend(chatting.into_iter().map(String::as_str));
    }
    models.truncate(OFFERED_MAX);
    let is_of_family = |model: &str| {
        listed.is_empty() && ModelName::of(model).is_some_and(|name| name.provider == provider)
    };
    models.extend(
        wanted.filter(|model| !models.contains(model) && (is_there(model) || is_of_family(model))),
    );
    models.into_iter().map(str::to_owned).collect()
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
            tables.extend(it.key_variable.map(|it| format!("key = \"env:{it}\"\n")));
            tables.extend(it.has_list_prices.then_some("list_prices = true\n"));
            tables.extend(
                it.key_header
                    .map(|name| format!("key_header = \"{name}\"\n")),
            );
            let headers = Vec::from_iter(
                it.headers
                    .iter()
                    .map(|(name, value)| format!("{} = {}", text(name), text(value))),
            );
            tables.extend(
                (!headers.is_empty()).then(|| format!("headers = {{{}}}\n", headers.join(", "))),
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

/// The newest chat models of the server that `OLLAMA_HOST` names.
fn ollama(host: &str) -> Vec<FoundModel> {
    let base_url = ollama::base_url(host);
    let found = ollama::chat_models(&base_url).into_iter();
    Vec::from_iter(found.map(|model| FoundModel {
        provider: "ollama",
        dialect: "ollama",
        key_variable: None,
        key_header: None,
        has_list_prices: false,
        headers: Vec::new(),
        base_url: base_url.clone(),
        model: model.name,
        is_small: model.is_small,
    }))
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::io::{BufRead as _, BufReader, Write as _};

    #[test]
    fn the_newest_of_what_a_provider_lists_is_offered() {
        for (listed, wanted, expected) in [
            ("", None, "gpt-6.1-sol gpt-6-astra"),
            ("", Some("gpt-7"), "gpt-6.1-sol gpt-6-astra gpt-7"),
            (
                "gpt-4o gpt-6.2-sol gpt-6.3-sol-2027-01-01 gpt-6.3-sol gpt-6.1-sol gpt-6.3-audio",
                None,
                "gpt-6.1-sol gpt-6.3-sol",
            ),
            ("gpt-4o gpt-6.1-sol", Some("gpt-4o"), "gpt-6.1-sol gpt-4o"),
            ("text-embed llama-5", Some("gpt-7"), "llama-5"),
        ] {
            let listed = Vec::from_iter(listed.split_whitespace().map(str::to_owned));
            assert_eq!(offered("openai", &listed, wanted).join(" "), expected);
        }
    }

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
            ("GOOGLE_GEMINI_BASE_URL", "not a URL"),
            ("OLLAMA_HOST", &host),
        ];
        let found = find(
            &set.map(|(name, value)| (name.to_owned(), value.to_owned()))
                .into(),
            None,
        );
        server.join().unwrap();
        let tables = Vec::from_iter(found.chunks(1).map(tables));
        assert_eq!(tables.len(), 2);
        assert!(tables[0].contains("env:GOOGLE_API_KEY") && !tables[0].contains("hidden"));
        assert!(tables[1].contains("model = \"qwen3-8b\"\ntargets = [\"ollama/qwen3:8b\"]"));
    }
}

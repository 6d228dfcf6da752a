//! How to reach a provider, and which models it lists.

use serde_json::Value;
use std::collections::BTreeMap;
use std::io::Read as _;
use std::time::Duration;

const LIST_WITHIN: Duration = Duration::from_secs(4);
const LIST_BYTES_MAX: u64 = 4 << 20;

pub(super) struct ProviderAccess {
    pub(super) name: &'static str,
    /// Whose models it serves.
    pub(super) maker: &'static str,
    pub(super) dialect: &'static str,
    pub(super) key_variable: &'static str,
    /// Where that is not the dialect's.
    pub(super) key_header: Option<&'static str>,
    pub(super) headers: Vec<(String, String)>,
    pub(super) base_url: String,
    /// What it puts before the maker's name of a model.
    pub(super) model_prefix: &'static str,
}

impl ProviderAccess {
    /// A cloud has prices of its own, and no list of the models that are deployed.
    pub(super) fn is_cloud(&self) -> bool {
        self.name != self.maker
    }

    /// Empty when it does not tell. The trial call then says what is wrong.
    pub(super) fn listed_models(&self, variables: &BTreeMap<String, String>) -> Vec<String> {
        let list = variables
            .get(self.key_variable)
            .and_then(|key| self.ask_for_list(key.trim()))
            .unwrap_or_default();
        let chats = |card: &&Value| {
            card["supportedGenerationMethods"]
                .as_array()
                .is_none_or(|methods| methods.contains(&"generateContent".into()))
        };
        let cards = list["data"]
            .as_array()
            .or(list["models"].as_array())
            .into_iter()
            .flatten()
            .filter(chats);
        cards
            .filter_map(|card| {
                Some(
                    card["id"]
                        .as_str()
                        .or(card["name"].as_str())?
                        .trim_start_matches("models/")
                        .to_owned(),
                )
            })
            .collect()
    }

    fn ask_for_list(&self, key: &str) -> Option<Value> {
        let bearer = ("authorization", format!("Bearer {key}"));
        let (path, (key_header, key)) = match self.name {
            "anthropic" => ("v1/models?limit=1000", bearer),
            "gemini" => (
                "v1beta/models?pageSize=1000",
                ("x-goog-api-key", key.to_owned()),
            ),
            _ => ("models", bearer),
        };
        let url =
            reqwest::Url::parse(&format!("{}/{path}", self.base_url.trim_end_matches('/'))).ok()?;
        let is_local = aiex_mcp::is_on_loopback(url.as_str());
        // a node sends no key over plain HTTP either
        (is_local || url.scheme() == "https").then_some(())?;
        let _installed_before = rustls::crypto::ring::default_provider().install_default();
        let client = reqwest::blocking::Client::builder()
            .timeout(LIST_WITHIN)
            .redirect(reqwest::redirect::Policy::none());
        let client = if is_local { client.no_proxy() } else { client };
        let mut request = client.build().ok()?.get(url).header(key_header, key);
        if self.name == "anthropic" {
            request = request.header("anthropic-version", "2023-06-01");
        }
        let request = self.headers.iter().fold(request, |request, (name, value)| {
            request.header(name, value)
        });
        serde_json::from_reader(
            request
                .send()
                .ok()?
                .error_for_status()
                .ok()?
                .take(LIST_BYTES_MAX),
        )
        .ok()
    }
}

//! How to reach a provider, from the variables that its own SDK reads, and which models it lists.

use serde_json::Value;
use std::collections::BTreeMap;
use std::io::Read as _;
use std::time::Duration;

const LIST_WITHIN: Duration = Duration::from_secs(4);
const LIST_BYTES_MAX: u64 = 4 << 20;
const BEARER_VARIABLE: &str = "ANTHROPIC_AUTH_TOKEN";

struct SdkVariables {
    name: &'static str,
    dialect: &'static str,
    /// The first that is set counts.
    keys: &'static [&'static str],
    url: &'static str,
    default_url: &'static str,
    /// Each variable with its header.
    headers: &'static [(&'static str, &'static str)],
    /// Has a line `NAME: VALUE` for each header.
    more_headers: Option<&'static str>,
}

const SDKS: [SdkVariables; 3] = [
    SdkVariables {
        name: "anthropic",
        dialect: "anthropic",
        keys: &["ANTHROPIC_API_KEY", BEARER_VARIABLE],
        url: "ANTHROPIC_BASE_URL",
        default_url: "https://api.anthropic.com",
        headers: &[],
        more_headers: Some("ANTHROPIC_CUSTOM_HEADERS"),
    },
    SdkVariables {
        name: "openai",
        dialect: "openai-responses",
        keys: &["OPENAI_API_KEY"],
        url: "OPENAI_BASE_URL",
        default_url: "https://api.openai.com/v1",
        headers: &[
            ("OPENAI_ORG_ID", "openai-organization"),
            ("OPENAI_PROJECT_ID", "openai-project"),
        ],
        more_headers: Some("OPENAI_CUSTOM_HEADERS"),
    },
    SdkVariables {
        name: "gemini",
        dialect: "gemini",
        keys: &["GOOGLE_API_KEY", "GEMINI_API_KEY"],
        url: "GOOGLE_GEMINI_BASE_URL",
        default_url: "https://generativelanguage.googleapis.com",
        headers: &[],
        more_headers: None,
    },
];

pub(super) struct ProviderAccess {
    pub(super) name: &'static str,
    pub(super) dialect: &'static str,
    pub(super) key_variable: &'static str,
    /// The key goes into `authorization`, although the dialect has a header of its own.
    pub(super) is_bearer: bool,
    pub(super) headers: Vec<(String, String)>,
    pub(super) base_url: String,
}

impl ProviderAccess {
    /// Of those that have a key.
    pub(super) fn all(variables: &BTreeMap<String, String>) -> Vec<Self> {
        let variable = |name: &str| {
            variables
                .get(name)
                .map(|value| value.trim())
                .filter(|value| !value.is_empty())
        };
        let access = |sdk: &SdkVariables| {
            let key_variable = *sdk.keys.iter().find(|name| variable(name).is_some())?;
            let single = sdk
                .headers
                .iter()
                .filter_map(|(name, header)| Some((*header, variable(name)?)));
            let lines = sdk
                .more_headers
                .and_then(variable)
                .unwrap_or_default()
                .lines()
                .filter_map(|line| line.split_once(':'));
            let headers = BTreeMap::from_iter(
                single
                    .chain(lines)
                    .map(|(name, value)| (name.trim().to_lowercase(), value.trim().to_owned())),
            );
            // every server that resembles OpenAI has chat completions
            let is_compatible = sdk.name == "openai"
                && variable(sdk.url).is_some_and(|url| !url.starts_with(sdk.default_url));
            Some(Self {
                name: sdk.name,
                dialect: if is_compatible { "openai" } else { sdk.dialect },
                key_variable,
                is_bearer: key_variable == BEARER_VARIABLE,
                headers: headers.into_iter().collect(),
                base_url: variable(sdk.url).unwrap_or(sdk.default_url).to_owned(),
            })
        };
        SDKS.iter().filter_map(access).collect()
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
            "anthropic" => (
                "v1/models?limit=1000",
                if self.is_bearer {
                    bearer
                } else {
                    ("x-api-key", key.to_owned())
                },
            ),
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

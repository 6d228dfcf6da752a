//! The environment variables that the providers' SDKs read, also for their models at a cloud.

use super::provider_access::ProviderAccess;
use std::collections::BTreeMap;

const BEARER: Option<&str> = Some("authorization");
const OPENAI_URL: &str = "https://api.openai.com/v1";

struct SdkVariables {
    name: &'static str,
    maker: &'static str,
    /// The first that is set counts. Each has its header, where that is not the dialect's.
    keys: &'static [(&'static str, Option<&'static str>)],
    /// `None` when the variables do not choose this service.
    url: fn(SetVariables<'_>) -> Option<String>,
    /// Each variable with its header.
    headers: &'static [(&'static str, &'static str)],
    model_prefix: &'static str,
}

const SDKS: [SdkVariables; 8] = [
    SdkVariables {
        name: "anthropic",
        maker: "anthropic",
        keys: &[
            ("ANTHROPIC_API_KEY", BEARER),
            ("ANTHROPIC_AUTH_TOKEN", BEARER),
        ],
        url: |set| {
            Some(
                set.get("ANTHROPIC_BASE_URL")
                    .unwrap_or("https://api.anthropic.com")
                    .into(),
            )
        },
        headers: &[],
        model_prefix: "",
    },
    SdkVariables {
        name: "openai",
        maker: "openai",
        keys: &[("OPENAI_API_KEY", None)],
        url: |set| Some(set.get("OPENAI_BASE_URL").unwrap_or(OPENAI_URL).into()),
        headers: &[
            ("OPENAI_ORG_ID", "openai-organization"),
            ("OPENAI_PROJECT_ID", "openai-project"),
        ],
        model_prefix: "",
    },
    SdkVariables {
        name: "gemini",
        maker: "gemini",
        keys: &[("GOOGLE_API_KEY", None), ("GEMINI_API_KEY", None)],
        url: |set| {
            let url = set.get("GOOGLE_GEMINI_BASE_URL");
            (!set.chooses_vertex()).then(|| {
                url.unwrap_or("https://generativelanguage.googleapis.com")
                    .into()
            })
        },
        headers: &[],
        model_prefix: "",
    },
    SdkVariables {
        name: "foundry",
        maker: "anthropic",
        keys: &[("ANTHROPIC_FOUNDRY_API_KEY", None)],
        url: |set| {
            set.get("ANTHROPIC_FOUNDRY_BASE_URL")
                .map(str::to_owned)
                .or_else(|| {
                    let resource = set.get("ANTHROPIC_FOUNDRY_RESOURCE")?;
                    Some(format!(
                        "https://{resource}.services.ai.azure.com/anthropic"
                    ))
                })
        },
        headers: &[],
        model_prefix: "",
    },
    SdkVariables {
        name: "bedrock",
        maker: "anthropic",
        keys: &[("AWS_BEARER_TOKEN_BEDROCK", BEARER)],
        url: |set| {
            set.aws_url(
                "ANTHROPIC_BEDROCK_MANTLE_BASE_URL",
                "bedrock-mantle",
                "/anthropic",
            )
        },
        headers: &[],
        model_prefix: "anthropic.",
    },
    SdkVariables {
        name: "claude-aws",
        maker: "anthropic",
        keys: &[("ANTHROPIC_AWS_API_KEY", BEARER)],
        url: |set| set.aws_url("ANTHROPIC_AWS_BASE_URL", "aws-external-anthropic", ""),
        headers: &[("ANTHROPIC_AWS_WORKSPACE_ID", "anthropic-workspace-id")],
        model_prefix: "",
    },
    SdkVariables {
        name: "azure",
        maker: "openai",
        keys: &[
            ("AZURE_OPENAI_AD_TOKEN", BEARER),
            ("AZURE_OPENAI_API_KEY", Some("api-key")),
        ],
        url: |set| {
            Some(format!(
                "{}/openai/v1",
                set.get("AZURE_OPENAI_ENDPOINT")?.trim_end_matches('/')
            ))
        },
        headers: &[],
        model_prefix: "",
    },
    SdkVariables {
        name: "vertex",
        maker: "gemini",
        keys: &[("GOOGLE_API_KEY", None), ("GEMINI_API_KEY", None)],
        url: |set| {
            let host = set
                .get("GOOGLE_VERTEX_BASE_URL")
                .unwrap_or("https://aiplatform.googleapis.com");
            set.chooses_vertex()
                .then(|| format!("{}/v1beta1/publishers/google", host.trim_end_matches('/')))
        },
        headers: &[],
        model_prefix: "",
    },
];

#[derive(Clone, Copy)]
struct SetVariables<'v>(&'v BTreeMap<String, String>);

impl<'v> SetVariables<'v> {
    fn get(self, name: &str) -> Option<&'v str> {
        let value = self.0.get(name)?.trim();
        (!value.is_empty()).then_some(value)
    }

    fn chooses_vertex(self) -> bool {
        self.get("GOOGLE_GENAI_USE_ENTERPRISE")
            .or(self.get("GOOGLE_GENAI_USE_VERTEXAI"))
            .is_some_and(|value| value == "1" || value.eq_ignore_ascii_case("true"))
    }

    fn aws_url(self, own: &str, service: &str, path: &str) -> Option<String> {
        self.get(own).map(str::to_owned).or_else(|| {
            let region = self.get("AWS_REGION").or(self.get("AWS_DEFAULT_REGION"))?;
            Some(format!("https://{service}.{region}.api.aws{path}"))
        })
    }
}

/// The services that have a key and an address. The makers' own come first.
pub(super) fn providers(variables: &BTreeMap<String, String>) -> Vec<ProviderAccess> {
    let set = SetVariables(variables);
    SDKS.iter().filter_map(|sdk| sdk.access(set)).collect()
}

impl SdkVariables {
    fn access(&self, set: SetVariables<'_>) -> Option<ProviderAccess> {
        let (key_variable, key_header) =
            *self.keys.iter().find(|(name, _)| set.get(name).is_some())?;
        let base_url = (self.url)(set)?;
        let dialect = match self.maker {
            // every server that resembles OpenAI has chat completions
            "openai" if self.name == "openai" && !base_url.starts_with(OPENAI_URL) => "openai",
            "openai" => "openai-responses",
            other => other,
        };
        Some(ProviderAccess {
            name: self.name,
            maker: self.maker,
            dialect,
            key_variable,
            key_header,
            headers: self.headers(set),
            base_url,
            model_prefix: self.model_prefix,
        })
    }

    fn headers(&self, set: SetVariables<'_>) -> Vec<(String, String)> {
        let single = self
            .headers
            .iter()
            .filter_map(|(name, header)| Some((*header, set.get(name)?)));
        let lines = match self.maker {
            "anthropic" => set.get("ANTHROPIC_CUSTOM_HEADERS"),
            "openai" => set.get("OPENAI_CUSTOM_HEADERS"),
            _ => None,
        };
        let more = lines
            .unwrap_or_default()
            .lines()
            .filter_map(|line| line.split_once(':'));
        let all = single
            .chain(more)
            .map(|(name, value)| (name.trim().to_lowercase(), value.trim().to_owned()));
        BTreeMap::from_iter(all).into_iter().collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_goes_where_its_sdk_sends_it() {
        for (set, expected) in [
            (
                "ANTHROPIC_AUTH_TOKEN=k",
                "https://api.anthropic.com authorization",
            ),
            ("ANTHROPIC_FOUNDRY_API_KEY=k", ""),
            (
                "ANTHROPIC_FOUNDRY_API_KEY=k ANTHROPIC_FOUNDRY_RESOURCE=shop",
                "https://shop.services.ai.azure.com/anthropic -",
            ),
            (
                "AWS_BEARER_TOKEN_BEDROCK=k AWS_DEFAULT_REGION=eu-west-1",
                "https://bedrock-mantle.eu-west-1.api.aws/anthropic authorization",
            ),
            (
                "ANTHROPIC_AWS_API_KEY=k AWS_REGION=eu-west-1",
                "https://aws-external-anthropic.eu-west-1.api.aws authorization",
            ),
            (
                "AZURE_OPENAI_API_KEY=k AZURE_OPENAI_ENDPOINT=https://shop.example/",
                "https://shop.example/openai/v1 api-key",
            ),
            (
                "GOOGLE_API_KEY=k GOOGLE_GENAI_USE_VERTEXAI=True",
                "https://aiplatform.googleapis.com/v1beta1/publishers/google -",
            ),
            (
                "GEMINI_API_KEY=k GOOGLE_GENAI_USE_VERTEXAI=0",
                "https://generativelanguage.googleapis.com -",
            ),
        ] {
            let pairs = set.split(' ').filter_map(|pair| pair.split_once('='));
            let variables = pairs
                .map(|(name, value)| (name.to_owned(), value.to_owned()))
                .collect();
            let found = providers(&variables).into_iter();
            let found = found.map(|it| format!("{} {}", it.base_url, it.key_header.unwrap_or("-")));
            assert_eq!(String::from_iter(found), expected, "{set}");
        }
    }
}

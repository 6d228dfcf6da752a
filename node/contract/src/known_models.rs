//! What a model takes, and the built-in table for providers that do not tell. Figures are the providers' for January 2027.

/// The default says that nothing is known.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct ModelDescription {
    /// Of prompt and answer together.
    pub window_tokens: Option<u32>,
    pub output_tokens: Option<u32>,
    /// A longer prompt costs more for each token.
    pub price_step_tokens: Option<u32>,
    /// It decides by itself how much to think.
    pub thinks: Option<bool>,
    pub images: Option<bool>,
    pub tools: Option<bool>,
}

/// A row of the table.
#[derive(Debug)]
pub struct KnownModel {
    pub provider: &'static str,
    pub name: &'static str,
    pub window_tokens: u32,
    output_tokens: u32,
    /// Input, cache read, cache write and output, in millionths of a dollar for a million tokens.
    pub rates: [u64; 4],
    /// The same for a prompt of more than so many tokens.
    pub long_context: Option<(u64, [u64; 4])>,
}

/// The first of each provider is offered as its default.
pub static KNOWN_MODELS: [KnownModel; 6] = [
    KnownModel {
        provider: "anthropic",
        name: "claude-opus-5-6",
        window_tokens: 1_000_000,
        output_tokens: 128_000,
        rates: [4_000_000, 200_000, 5_000_000, 20_000_000],
        long_context: None,
    },
    KnownModel {
        provider: "anthropic",
        name: "claude-sonnet-5-6",
        window_tokens: 1_000_000,
        output_tokens: 128_000,
        rates: [2_000_000, 200_000, 2_500_000, 10_000_000],
        long_context: None,
    },
    KnownModel {
        provider: "anthropic",
        name: "claude-haiku-5-5",
        window_tokens: 1_000_000,
        output_tokens: 128_000,
        rates: [100_000, 10_000, 125_000, 500_000],
        long_context: Some((100_000, [500_000, 50_000, 625_000, 2_500_000])),
    },
    KnownModel {
        provider: "openai",
        name: "gpt-6.1-sol",
        window_tokens: 922_000,
        output_tokens: 128_000,
        rates: [2_000_000, 100_000, 2_500_000, 10_000_000],
        long_context: Some((272_000, [4_000_000, 200_000, 5_000_000, 15_000_000])),
    },
    KnownModel {
        provider: "openai",
        name: "gpt-6-astra",
        window_tokens: 922_000,
        output_tokens: 128_000,
        rates: [10_000_000, 1_000_000, 12_500_000, 50_000_000],
        long_context: Some((272_000, [20_000_000, 2_000_000, 25_000_000, 75_000_000])),
    },
    KnownModel {
        provider: "gemini",
        name: "gemini-3.8-flash",
        window_tokens: 1_048_576,
        output_tokens: 65_536,
        rates: [1_500_000, 150_000, 1_500_000, 7_500_000],
        long_context: None,
    },
];

/// Each provider's word for its models, and the first generation that has the table's limits.
const FAMILIES: [(&str, &str, u32); 3] = [
    ("anthropic", "claude", 5),
    ("openai", "gpt", 6),
    ("gemini", "gemini", 3),
];
/// A larger number in a name is a date or a size.
const VERSION_MAX: u32 = 99;

/// What a name such as `eu.anthropic.claude-opus-5-6-v1:0` says, wherever the family stands in it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ModelName {
    pub provider: &'static str,
    /// The words that tell its models of one generation apart: `opus`, `flash-lite`.
    pub variant: String,
    pub version: Vec<u32>,
}

impl ModelName {
    /// `None` for another family, and for a generation before the table's.
    #[must_use]
    pub fn of(model: &str) -> Option<Self> {
        let model = model.to_lowercase();
        let mut words = model.split(|letter: char| !letter.is_ascii_alphanumeric());
        let (provider, _, oldest) =
            words.find_map(|word| FAMILIES.into_iter().find(|family| family.1 == word))?;
        let is_cloud_suffix = |word: &str| {
            word.strip_prefix('v')
                .is_some_and(|rest| rest.parse::<u32>().is_ok())
        };
        let is_date = |word: &str| word.parse::<u32>().is_ok_and(|number| number > VERSION_MAX);
        let (mut variant, mut version) = (Vec::new(), Vec::new());
        for word in words.take_while(|word| !is_cloud_suffix(word) && !is_date(word)) {
            match word.parse::<u32>() {
                Ok(number) => version.push(number),
                Err(_) => variant.push(word),
            }
        }
        (*version.first()? >= oldest && !variant.contains(&"oss")).then(|| Self {
            provider,
            variant: variant.join("-"),
            version,
        })
    }
}

impl KnownModel {
    /// By its exact name, as prices need it; also finds a reseller's `anthropic/NAME`.
    #[must_use]
    pub fn named(model: &str) -> Option<&'static Self> {
        KNOWN_MODELS
            .iter()
            .find(|it| model.rsplit('/').next() == Some(it.name))
    }

    /// The row of its variant, or else of its family. If that promises too much, a refusal lowers it.
    fn nearest(model: &str) -> Option<&'static Self> {
        let name = ModelName::of(model)?;
        let mut family = KNOWN_MODELS
            .iter()
            .filter(|known| known.provider == name.provider);
        let is_variant = |known: &&Self| {
            ModelName::of(known.name).is_some_and(|known| known.variant == name.variant)
        };
        family.clone().find(is_variant).or_else(|| family.next())
    }
}

impl ModelDescription {
    /// Fills in from the table what the provider has not told.
    #[must_use]
    pub fn or_known(self, model: &str) -> Self {
        KnownModel::nearest(model).map_or(self, |known| Self {
            window_tokens: self.window_tokens.or(Some(known.window_tokens)),
            output_tokens: self.output_tokens.or(Some(known.output_tokens)),
            price_step_tokens: known
                .long_context
                .and_then(|(above, _)| above.try_into().ok()),
            thinks: self.thinks.or(Some(true)),
            images: self.images.or(Some(true)),
            tools: self.tools.or(Some(true)),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_model_is_known_by_its_family_and_priced_by_its_name() {
        for (model, nearest, is_priced) in [
            ("gpt-6.1-sol", "gpt-6.1-sol", true),
            ("gpt-6.3-astra", "gpt-6-astra", false),
            ("openai/GPT-7", "gpt-6.1-sol", false),
            (
                "eu.anthropic.claude-sonnet-5-7-v1:0",
                "claude-sonnet-5-6",
                false,
            ),
            ("claude-haiku-6@20270301", "claude-haiku-5-5", false),
            ("models/gemini-4-pro", "gemini-3.8-flash", false),
            ("claude-3-5-haiku-20241022", "", false),
            ("gpt-4o", "", false),
            ("gpt-oss-20b", "", false),
            ("gpt-oss:120", "", false),
        ] {
            assert_eq!(
                KnownModel::nearest(model).map_or("", |known| known.name),
                nearest,
                "{model}"
            );
            assert_eq!(KnownModel::named(model).is_some(), is_priced, "{model}");
        }
    }
}

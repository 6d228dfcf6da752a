//! What a model takes, and the built-in table for providers that do not tell. Figures are the providers' for January 2027.

/// The default says that nothing is known.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct ModelDescription {
    /// Of prompt and answer together.
    pub window_tokens: Option<u32>,
    pub output_tokens: Option<u32>,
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

impl KnownModel {
    /// Also finds a reseller's `anthropic/NAME`.
    #[must_use]
    pub fn named(model: &str) -> Option<&'static Self> {
        KNOWN_MODELS
            .iter()
            .find(|it| model.rsplit('/').next() == Some(it.name))
    }
}

impl ModelDescription {
    /// Fills in from the table what the provider has not told.
    #[must_use]
    pub fn or_known(self, model: &str) -> Self {
        KnownModel::named(model).map_or(self, |known| Self {
            window_tokens: self.window_tokens.or(Some(known.window_tokens)),
            output_tokens: self.output_tokens.or(Some(known.output_tokens)),
            thinks: self.thinks.or(Some(true)),
            images: self.images.or(Some(true)),
            tools: self.tools.or(Some(true)),
        })
    }
}

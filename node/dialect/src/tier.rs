//! Service tiers: ways to process a call that multiply its price.

/// A service tier, as a request asks for it or an answer reports it.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Tier {
    #[default]
    Standard,
    Flex,
    Scale,
    Priority,
    /// Anthropic's `speed`. At OpenAI, `fast` is another name for `priority`.
    Fast,
    Ultrafast,
    /// Processing in one geography, which comes on top of another tier.
    Regional,
    /// A name that this version does not know.
    Unknown,
}

impl Tier {
    /// The tiers that a price can have a factor for.
    pub const PRICED: [Self; 6] = [
        Self::Flex,
        Self::Scale,
        Self::Priority,
        Self::Fast,
        Self::Ultrafast,
        Self::Regional,
    ];

    /// Returns its name in a price.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Standard => "standard",
            Self::Flex => "flex",
            Self::Scale => "scale",
            Self::Priority => "priority",
            Self::Fast => "fast",
            Self::Ultrafast => "ultrafast",
            Self::Regional => "regional",
            Self::Unknown => "unknown",
        }
    }

    /// Reads the JSON value of `service_tier`, or of Vertex AI's `trafficType`.
    pub(crate) fn of_service(json: &str) -> Self {
        let name = json.trim_matches('"').to_ascii_lowercase();
        match name
            .trim_start_matches("service_tier_")
            .trim_start_matches("on_demand_")
        {
            ""
            | "auto"
            | "default"
            | "standard"
            | "standard_only"
            | "on_demand"
            | "unspecified"
            | "traffic_type_unspecified" => Self::Standard,
            "flex" => Self::Flex,
            "scale" | "provisioned_throughput" => Self::Scale,
            "priority" | "fast" => Self::Priority,
            "ultrafast" => Self::Ultrafast,
            _ => Self::Unknown,
        }
    }

    /// Reads the JSON value of `speed`.
    pub(crate) fn of_speed(json: &str) -> Self {
        match json.trim_matches('"') {
            "standard" => Self::Standard,
            "fast" => Self::Fast,
            _ => Self::Unknown,
        }
    }
}

/// Returns true for a JSON value of `inference_geo` that names one geography.
pub(crate) fn is_regional(json: &str) -> bool {
    !matches!(json.trim_matches('"'), "" | "global" | "not_available")
}

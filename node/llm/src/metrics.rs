//! Names of what this crate counts. Labels are route targets only, so cardinality is bounded.

/// Calls to providers by target and outcome code ("ok", or an error's code).
pub(crate) const ATTEMPTS_TOTAL: &str = "aiex_llm_attempts_total";
/// Milliseconds from the start of an attempt to its first real output.
pub(crate) const FIRST_OUTPUT_MS: &str = "aiex_llm_first_output_ms";
/// The same in seconds and with buckets, so that it adds up over nodes.
pub(crate) const FIRST_OUTPUT_SECONDS: &str = "aiex_llm_first_output_seconds";
/// Tokens by target and direction ("input", "output", "cache_read", "cache_write").
pub(crate) const TOKENS_TOTAL: &str = "aiex_llm_tokens_total";
/// Gauge by target: 1 if its last attempt was answered, 0 if that failed through the provider.
pub(crate) const TARGET_UP: &str = "aiex_llm_target_up";
/// Second and later attempts of a call.
pub(crate) const RETRIES_TOTAL: &str = "aiex_llm_retries_total";
/// Counter: bytes of requests that were searched for secrets; texts that were clean before are skipped.
pub(crate) const SEARCHED_BYTES_TOTAL: &str = "aiex_llm_redaction_searched_bytes_total";

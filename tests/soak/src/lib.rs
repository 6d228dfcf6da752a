//! The two variables of every random test. Without them, each run draws the same cases.

/// `AIEX_SEED`, or the test's own seed.
pub fn seed(usual: u64) -> u64 {
    number("AIEX_SEED").unwrap_or(usual)
}

/// `AIEX_ROUNDS`, or the test's own count of kills, edits, histories or the like.
pub fn rounds(usual: u64) -> u64 {
    number("AIEX_ROUNDS").unwrap_or(usual)
}

/// Panics on a typing error, which would otherwise pass a short run off as a soak.
fn number(name: &str) -> Option<u64> {
    let text = std::env::var_os(name)?;
    let number = text.to_str().and_then(|it| it.parse().ok());
    assert!(number.is_some(), "{name} is not a whole number: {text:?}");
    number
}

//! Hashes content with BLAKE3. A hash has 64 hexadecimal digits, of which a model is shown the first 12.

pub use aiex_tool_calls::content_hash;

/// The number of digits that is enough to tell the versions of a file apart.
const SHORT_DIGITS: usize = 12;

/// Returns the start of a hash, which is the part that a model reads and sends back.
pub fn short(hash: &str) -> &str {
    hash.get(..SHORT_DIGITS).unwrap_or(hash)
}

/// Returns true if `given` is `hash`, or a prefix of it that has at least the length of a short hash.
pub fn names(given: &str, hash: &str) -> bool {
    given.len() >= SHORT_DIGITS && hash.starts_with(given)
}

/// Hashes a list of texts. The length of each text is hashed too, so `["ab", "c"]` and `["a", "bc"]` differ.
pub fn parts_hash(parts: &[&str]) -> String {
    let mut hasher = blake3::Hasher::new();
    for part in parts {
        hasher.update(&(part.len() as u64).to_le_bytes());
        hasher.update(part.as_bytes());
    }
    hasher.finalize().to_hex().to_string()
}

/// Returns true if a text has the form of a whole hash. Callers check this before they use a hash as a file name.
pub fn is_hash(text: &str) -> bool {
    text.len() == 64
        && text
            .bytes()
            .all(|byte| matches!(byte, b'0'..=b'9' | b'a'..=b'f'))
}

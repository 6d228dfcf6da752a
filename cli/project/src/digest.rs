//! Content hashes: BLAKE3 in 64 hex digits, of which a model is shown the first 12.

pub use aiex_tool_calls::content_hash;

/// Digits of a hash that tell a file's versions apart.
const SHORT_DIGITS: usize = 12;

/// The part of a hash that a model reads and gives back.
pub fn short(hash: &str) -> &str {
    hash.get(..SHORT_DIGITS).unwrap_or(hash)
}

/// Says whether `given`, whole or short, names the content of `hash`.
pub fn names(given: &str, hash: &str) -> bool {
    given.len() >= SHORT_DIGITS && hash.starts_with(given)
}

/// Hashes parts so that no two lists of parts collide by concatenation.
pub fn parts_hash(parts: &[&str]) -> String {
    let mut hasher = blake3::Hasher::new();
    for part in parts {
        hasher.update(&(part.len() as u64).to_le_bytes());
        hasher.update(part.as_bytes());
    }
    hasher.finalize().to_hex().to_string()
}

/// Says whether a text could be a content hash; used before one becomes a file name.
pub fn is_hash(text: &str) -> bool {
    text.len() == 64
        && text
            .bytes()
            .all(|byte| matches!(byte, b'0'..=b'9' | b'a'..=b'f'))
}

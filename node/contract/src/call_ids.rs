//! A tool call's id is Aiex's own, as providers repeat theirs. The provider's follows it, so that it can be sent back.

const OWN_PREFIX: &str = "tool_";
const OWN_BYTES: usize = OWN_PREFIX.len() + 24;
const GIVEN_BYTES_MAX: usize = 40;

/// `given` is left out if it could not be part of a file's name.
#[must_use]
pub fn with_given_call_id(own: String, given: &str) -> String {
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"_-".contains(&byte);
    if (1..=GIVEN_BYTES_MAX).contains(&given.len()) && given.bytes().all(is_plain) {
        format!("{own}-{given}")
    } else {
        own
    }
}

#[must_use]
pub fn given_call_id(id: &str) -> Option<&str> {
    id.get(OWN_BYTES..)
        .filter(|_| id.starts_with(OWN_PREFIX))?
        .strip_prefix('-')
}

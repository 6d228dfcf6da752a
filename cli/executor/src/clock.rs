//! The time, and ids made from it.

use std::time::UNIX_EPOCH;

/// Milliseconds since 1970.
pub fn now_unix_ms() -> i64 {
    let since = UNIX_EPOCH.elapsed().unwrap_or_default();
    i64::try_from(since.as_millis()).unwrap_or(i64::MAX)
}

/// An id that makes a request repeatable.
pub fn request_id() -> String {
    uuid::Uuid::now_v7().hyphenated().to_string()
}

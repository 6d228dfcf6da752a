//! The JSON messages that Aiex and a project's VM exchange. `Aiex.Message` is the other side.

use serde::{Deserialize, Serialize, de::DeserializeOwned, de::IgnoredAny};

/// Raise this on both sides when the meaning of a field changes.
pub(crate) const VERSION: u32 = 1;

#[derive(Serialize, Deserialize)]
struct VersionedMessage<T> {
    version: u32,
    body: T,
}

pub(crate) fn encode(body: &impl Serialize) -> Vec<u8> {
    let message = VersionedMessage {
        version: VERSION,
        body,
    };

    // Our requests have only strings as keys, so this cannot fail. The VM would refuse an empty message.
    serde_json::to_vec(&message).unwrap_or_default()
}

/// Returns the body of a message, or says why it cannot be used.
pub(crate) fn decode<T: DeserializeOwned>(text: &str) -> Result<T, String> {
    let unknown = |version| format!("it has the unknown version {version}");

    match serde_json::from_str::<VersionedMessage<T>>(text) {
        Ok(VersionedMessage {
            version: VERSION,
            body,
        }) => Ok(body),
        Ok(VersionedMessage { version, .. }) => Err(unknown(version)),
        Err(error) => match serde_json::from_str::<VersionedMessage<IgnoredAny>>(text) {
            Ok(VersionedMessage { version, .. }) if version != VERSION => Err(unknown(version)),
            _ => Err(error.to_string()),
        },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_whole_message_of_our_version_is_read() {
        let unknown = Err("it has the unknown version 2".to_owned());

        assert_eq!(decode(r#"{"version":1,"body":7}"#), Ok(7));
        assert_eq!(decode::<u8>(r#"{"version":2,"body":7}"#), unknown);
        assert_eq!(decode::<u8>(r#"{"version":2,"body":"seven"}"#), unknown);
        for text in ["", "7", r#"{"body":7}"#, r#"{"version":1,"body":7"#] {
            assert!(decode::<u8>(text).is_err(), "{text}");
        }
    }
}

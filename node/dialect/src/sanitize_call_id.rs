//! Ids and names of calls in the letters and length a provider accepts.

use crate::dialect::Dialect;
use std::borrow::Cow;

/// Gives `id` itself where it fits, else a shorter one that is the same every time. Calls and their
/// results go through here alike, so that they still belong together.
pub(crate) fn wire_id(id: &str, bytes_max: usize) -> Cow<'_, str> {
    if id.len() <= bytes_max && !id.is_empty() && id.bytes().all(is_allowed) {
        return Cow::Borrowed(id);
    }
    let kept = id.bytes().filter(|byte| is_allowed(*byte)).map(char::from);
    let kept: String = kept.take(bytes_max.saturating_sub(17)).collect();
    Cow::Owned(format!("{kept}_{:016x}", hash(id)))
}

/// Gives the name of a tool itself where a provider of `dialect` takes it, else one that still tells the model what the tool
/// is for, and is the same every time.
pub(crate) fn wire_name(name: &str, dialect: Dialect) -> Cow<'_, str> {
    let bytes_max = match dialect {
        Dialect::Ollama => return Cow::Borrowed(name),
        Dialect::Anthropic => 128,
        Dialect::OpenaiChat | Dialect::OpenaiResponses | Dialect::Gemini => 64,
    };
    let begins = |byte: &u8| byte.is_ascii_alphabetic() || *byte == b'_';
    let begins_well = dialect != Dialect::Gemini || name.as_bytes().first().is_some_and(begins);
    if name.len() <= bytes_max && begins_well && name.bytes().all(is_allowed) {
        return Cow::Borrowed(name);
    }
    let letter = |letter: char| match u8::try_from(letter).is_ok_and(is_allowed) {
        true => letter,
        false => '_',
    };
    let before = if begins_well { "" } else { "_" };
    let kept: String = name.chars().map(letter).take(bytes_max - 10).collect();
    // half of the hash: a request has hundreds of tools, not millions
    Cow::Owned(format!("{before}{kept}_{:08x}", hash(name) >> 32))
}

const fn is_allowed(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || byte == b'_' || byte == b'-'
}

/// FNV-1a keeps texts apart that differ only in what is cut off or replaced.
fn hash(text: &str) -> u64 {
    text.bytes().fold(0xcbf2_9ce4_8422_2325_u64, |hash, byte| {
        (hash ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ids_fit_and_stay_apart() {
        assert_eq!(wire_id("toolu_01-A", 40), "toolu_01-A");
        let long = "x".repeat(80);
        let made = [
            wire_id(&long, 40),
            wire_id(&long[1..], 40),
            wire_id("a.b", 40),
            wire_id("a_b", 40),
            wire_id("", 40),
        ];
        for (index, id) in made.iter().enumerate() {
            assert!(id.len() <= 40 && !id.is_empty(), "{id}");
            assert!(!made[..index].contains(id), "{id}");
        }
        assert_eq!(wire_id("a.b", 40), wire_id("a.b", 40));
    }
    #[test]
    fn names_fit_and_still_speak() {
        let long = "mcp__browser__".to_owned() + &"measure_".repeat(20);
        let names = [
            "repo.read_file",
            "repo:read_file",
            "größe",
            &long,
            &long[1..],
        ];
        for dialect in Dialect::ALL {
            for fitting in ["read_file", "_x", "mcp__a-b__c"] {
                assert_eq!(wire_name(fitting, dialect), fitting);
            }
            let made = names.map(|name| wire_name(name, dialect));
            if dialect == Dialect::Ollama {
                assert_eq!(made, names);
                continue;
            }
            assert!(made[0].starts_with("repo_read_file_"), "{}", made[0]);
            let bytes_max = if dialect == Dialect::Anthropic {
                128
            } else {
                64
            };
            for (index, name) in made.iter().enumerate() {
                assert!(name.len() <= bytes_max, "{name}");
                assert!(name.bytes().all(is_allowed), "{name}");
                assert!(!made[..index].contains(name), "{name}");
                assert_eq!(wire_name(names[index], dialect), *name);
            }
        }
        assert!(wire_name("7zip", Dialect::Gemini).starts_with("_7zip_"));
        assert_eq!(wire_name("7zip", Dialect::OpenaiChat), "7zip");
    }
}

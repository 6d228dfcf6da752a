//! Half characters: a text that was cut inside an emoji holds one half of a pair, which hardly any reader of JSON takes.
//!
//! Programs that count in UTF-16 cut so, and what they cut stays in a conversation for good. Each half becomes U+FFFD,
//! which stands for a character that cannot be shown. Lengths stay as they are.

use bytes::Bytes;
use memchr::memmem::Finder;
use std::sync::LazyLock;

/// U+FFFD as an escape, and as the bytes of its own.
const ESCAPED: &[u8] = br"\ufffd";
const PLAIN: &[u8] = "\u{fffd}".as_bytes();

static UNICODE_ESCAPE: LazyLock<Finder<'_>> = LazyLock::new(|| Finder::new(br"\u"));

/// Gives JSON without half characters. What has none is not copied.
#[must_use]
pub fn without_half_characters(json: Bytes) -> Bytes {
    if halves(&json).next().is_none() {
        return json;
    }
    let mut mended = json.to_vec();
    mend(&mut mended);
    Bytes::from(mended)
}

/// Of a stream: the first half of a pair, with which its last piece of text ended.
#[derive(Debug, Default)]
pub(crate) struct OpenPair(Option<Vec<u8>>);

impl OpenPair {
    /// Moves a half at the end of a string to the later string that begins with its other half. `None` when there are no halves.
    pub(crate) fn joined(&mut self, json: &[u8]) -> Option<Vec<u8>> {
        let mut halves = escaped_halves(json).peekable();
        halves.peek()?;
        let (mut out, mut copied) = (Vec::with_capacity(json.len()), 0);
        for at in halves {
            out.extend(&json[copied..at]);
            copied = at;
            let is_first = escaped(&json[at..]) < Some(0xdc00);
            if is_first && json.get(at + 6) == Some(&b'"') {
                copied += 6;
                self.0 = Some(json[at..copied].to_vec());
            } else if !is_first && out.ends_with(b"\"") {
                out.extend(self.0.take().unwrap_or_default());
            }
        }
        out.extend(&json[copied..]);
        Some(out)
    }
}

/// Replaces half characters where they stand.
pub(crate) fn mend(json: &mut [u8]) {
    for (at, whole) in halves(json).collect::<Vec<_>>() {
        json[at..at + whole.len()].copy_from_slice(whole);
    }
}

/// Where halves stand, and what belongs there. Both searches take many bytes at a step.
fn halves(json: &[u8]) -> impl Iterator<Item = (usize, &'static [u8])> {
    // some writers make three bytes of a half, which UTF-8 does not allow
    let plain = memchr::memchr_iter(0xed, json)
        .filter(|at| matches!(json[*at..], [_, 0xa0..=0xbf, 0x80..=0xbf, ..]));
    escaped_halves(json)
        .map(|at| (at, ESCAPED))
        .chain(plain.map(|at| (at, PLAIN)))
}

/// Two escapes that make a pair are a whole character.
fn escaped_halves(json: &[u8]) -> impl Iterator<Item = usize> {
    let mut pair_ends = 0;
    UNICODE_ESCAPE.find_iter(json).filter(move |&at| {
        let Some(unit @ 0xd800..=0xdfff) = escaped(&json[at..]) else {
            return false;
        };
        let backslashes = json[..at].iter().rev().take_while(|byte| **byte == b'\\');
        if at < pair_ends || backslashes.count() % 2 == 1 {
            return false;
        }
        let is_pair = unit < 0xdc00 && matches!(escaped(&json[at + 6..]), Some(0xdc00..=0xdfff));
        if is_pair {
            pair_ends = at + 12;
        }
        !is_pair
    })
}

/// The unit of UTF-16 that an escape at the beginning stands for.
fn escaped(json: &[u8]) -> Option<u16> {
    let digits = json.strip_prefix(br"\u")?.get(..4)?;
    let digits = digits.iter().all(u8::is_ascii_hexdigit).then_some(digits)?;
    u16::from_str_radix(std::str::from_utf8(digits).ok()?, 16).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn halves_become_the_sign_for_what_cannot_be_shown() {
        let cases: [(&[u8], &[u8]); 10] = [
            (br#""a\ud83d""#, br#""a\ufffd""#),
            (br#""\uDE00b""#, br#""\ufffdb""#),
            (br#""\ud83d\ud83d\ude00""#, br#""\ufffd\ud83d\ude00""#),
            (br#""\ud83d\u0041\ude00""#, br#""\ufffd\u0041\ufffd""#),
            (br#""\\ud83d \\\ud83d""#, br#""\\ud83d \\\ufffd""#),
            (br#""\\ud83d\ude00""#, br#""\\ud83d\ufffd""#),
            (b"\"\xed\xa0\xbd.\"", "\"\u{fffd}.\"".as_bytes()),
            (br#""\ud83d\ude00 \u00e9""#, br#""\ud83d\ude00 \u00e9""#),
            ("\"😀 í 한\"".as_bytes(), "\"😀 í 한\"".as_bytes()),
            // a Latin-1 text is wrong as a whole, and told so elsewhere
            (b"\"\xed\xf3\"", b"\"\xed\xf3\""),
        ];
        for (json, expected) in cases {
            let mended = without_half_characters(Bytes::copy_from_slice(json));
            let text = String::from_utf8_lossy(json);
            assert_eq!(mended, expected, "{text}");
        }
    }

    #[test]
    fn a_text_that_ends_anywhere_is_no_danger() {
        let json = br#""\ud83d\ude00\ud83d"#;
        for end in 0..=json.len() {
            let mended = without_half_characters(Bytes::copy_from_slice(&json[..end]));
            assert_eq!(mended.len(), end);
        }
    }

    #[test]
    fn an_emoji_that_is_split_across_two_events_stays_whole() {
        let mut stream = crate::stream_passthrough::Relay::new(crate::Dialect::OpenaiChat, false);
        let (mut events, mut passed) = (Vec::new(), Vec::new());
        for text in [r"a\ud83d", r"\ude00b"] {
            let frame = format!(
                "data: {{\"choices\":[{{\"index\":0,\"delta\":{{\"content\":\"{text}\"}}}}]}}\n\n"
            );
            passed.extend(stream.feed(frame.into(), &mut events));
        }
        let (passed, events) = (String::from_utf8(passed).unwrap(), format!("{events:?}"));
        assert!(
            passed.contains(r#""a""#) && passed.contains(r#""\ud83d\ude00b""#),
            "{passed}"
        );
        assert!(
            events.contains("😀b") && !events.contains('\u{fffd}'),
            "{events}"
        );
    }
}

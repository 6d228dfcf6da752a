//! Why an outside service refused, from the body of its answer.

use std::fmt::Display;

/// Of a body; callers need not read more.
pub const REASON_BYTES_MAX: usize = 4 << 10;
const SHOWN_CHARS_MAX: usize = 300;

/// The status and one bounded line of the body. Of S3's XML only the code and the message: the rest repeats credentials.
pub fn with_reason(status: impl Display, body: &[u8]) -> String {
    let body = String::from_utf8_lossy(&body[..body.len().min(REASON_BYTES_MAX)]);
    let element = |name| Some(body.split_once(&format!("<{name}>"))?.1.split_once('<')?.0);
    let named =
        Vec::from_iter(["Code", "Message", "title"].into_iter().filter_map(element)).join(": ");
    let said = if named.is_empty() { &*body } else { &named };
    match Vec::from_iter(said.replace(char::is_control, " ").split_whitespace()).join(" ") {
        line if line.is_empty() => status.to_string(),
        line => format!("{status}: {line:.SHOWN_CHARS_MAX$}"),
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_reason_is_one_line_without_the_request() {
        for (body, expected) in [
            ("", "400"),
            ("no such\r\nchannel\x1b", "400: no such channel"),
            (
                "<Error><Code>Bad</Code><Message>region</Message><Token-0>t</Token-0></Error>",
                "400: Bad: region",
            ),
        ] {
            assert_eq!(super::with_reason(400, body.as_bytes()), expected);
        }
    }
}

//! Keeps an answer within what every release's log takes at once. Only what is shown is cut, never a change.

/// Bytes of an answer as the log writes it, in JSON.
pub(super) const ANSWER_BYTES_MAX: usize = 960 << 10;
/// Room for what says that an answer is cut.
const NOTE_BYTES: usize = 1 << 10;

/// Gives the answer, or the whole lines of it that fit and then `remark`. A block of code that is cut is closed.
pub(super) fn fitted(mut answer: String, remark: &str) -> String {
    if json_bytes(&answer) <= ANSWER_BYTES_MAX {
        return answer;
    }
    let (mut end, mut bytes, mut in_code) = (0, NOTE_BYTES, false);
    for line in answer.split_inclusive('\n') {
        bytes += json_bytes(line);
        if bytes > ANSWER_BYTES_MAX {
            break;
        }
        end += line.len();
        in_code ^= line.starts_with("```");
    }
    answer.truncate(end);
    let closing = if in_code { "```\n" } else { "" };
    format!("{answer}{closing}\nTruncated: the answer is too long. {remark}\n")
}

fn json_bytes(text: &str) -> usize {
    let written = |byte| match byte {
        b'"' | b'\\' | b'\n' | b'\r' | b'\t' => 2,
        0..0x20 => 6,
        _ => 1,
    };
    text.bytes().map(written).sum()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_too_large_as_json_is_cut_between_lines() {
        let diff =
            |lines: usize| format!("Would:\n```diff\n{}```\n", "+\"\\\u{1}é\"\n".repeat(lines));
        assert_eq!(fitted(diff(50_000), "More."), diff(50_000));
        let cut = fitted(diff(100_000), "More.");
        assert!(cut.ends_with("é\"\n```\n\nTruncated: the answer is too long. More.\n"));
        let bytes = serde_json::to_string(&cut).unwrap().len();
        assert!(
            (ANSWER_BYTES_MAX - NOTE_BYTES..ANSWER_BYTES_MAX).contains(&bytes),
            "{bytes}"
        );
    }
}

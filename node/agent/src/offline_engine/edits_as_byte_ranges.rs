//! Keeps the record of a change within what a session's log takes at once: above a size, places stand for texts.

use aiex_analysis::refactor::Splice;
use aiex_tool_calls::{ByteRanges, edit};
use serde_json::Value;

/// Bytes of the files of one call that are written out. The log takes a call twice, as asked for and as intended, each
/// within [`aiex_session::APPEND_BYTES_MAX`]; readers and programs of before know texts only, so these come first.
const WRITTEN_OUT_BYTES_MAX: usize = 256 << 10;

/// Whether the files of a call may be written out.
pub(super) fn fit(files: &[Value]) -> bool {
    let bytes: usize = files.iter().map(|file| file.to_string().len()).sum();
    let edits = |file: &Value| file["edits"].as_array().map_or(0, Vec::len);
    bytes <= WRITTEN_OUT_BYTES_MAX && files.iter().all(|file| edits(file) <= edit::EDITS_MAX)
}

/// Splices, ascending and apart from each other, as the edit tools take places.
pub(super) fn places(splices: &[Splice]) -> Vec<ByteRanges> {
    let replaced = |splice: &'_ Splice| (splice.start as usize, splice.end as usize);
    let texts = splices.iter().map(|splice| splice.text.as_str());
    let ends = splices.iter().map(replaced);
    ByteRanges::gather(
        ends.zip(texts)
            .map(|((start, end), text)| (start, end, text)),
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn texts_are_written_out_while_they_are_small_and_few() {
        let edits = |number: usize, bytes: usize| {
            let edit = json!({"old": "x".repeat(bytes), "new": ""});
            vec![json!({"path": "a.ex", "edits": vec![edit; number]})]
        };
        for (files, fits) in [
            (edits(1, 9), true),
            (edits(edit::EDITS_MAX, 9), true),
            (edits(edit::EDITS_MAX + 1, 9), false),
            (edits(1, WRITTEN_OUT_BYTES_MAX), false),
        ] {
            assert_eq!(fit(&files), fits);
        }
    }
}

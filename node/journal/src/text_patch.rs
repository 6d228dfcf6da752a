//! A text as its difference from another, and compressed bytes of a known size.

use std::io::{self, Read, Write};

const ZSTD_LEVEL: i32 = 3;
/// Both texts together are found in a window of 16 MiB.
const WINDOW_LOG: u32 = 24;

/// What [`patched`] makes `text` of.
pub(crate) fn patch(base: &str, text: &str) -> io::Result<Vec<u8>> {
    let mut encoder = zstd::Encoder::with_ref_prefix(Vec::new(), ZSTD_LEVEL, base.as_bytes())?;
    encoder.set_pledged_src_size(Some(text.len() as u64))?;
    encoder.window_log(WINDOW_LOG)?;
    // without it, files of many similar lines do not find their way back after a change
    encoder.long_distance_matching(true)?;
    encoder.write_all(text.as_bytes())?;
    encoder.finish()
}

/// The text, or its first `bytes_max` bytes.
pub(crate) fn patched(base: &str, patch: &[u8], bytes_max: usize) -> io::Result<String> {
    let mut text = String::new();
    let decoder = zstd::Decoder::with_ref_prefix(patch, base.as_bytes())?;
    decoder.take(bytes_max as u64).read_to_string(&mut text)?;
    Ok(text)
}

/// Decompresses into as much memory as the frame says it needs, and no more than `bytes_max`.
pub(crate) fn unpacked(packed: &[u8], bytes_max: usize) -> io::Result<Vec<u8>> {
    let said = zstd::zstd_safe::get_frame_content_size(packed)
        .ok()
        .flatten();
    let said = said.and_then(|bytes| usize::try_from(bytes).ok());
    zstd::bulk::decompress(packed, said.unwrap_or(bytes_max).min(bytes_max))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn many_edits_of_a_large_and_regular_file_are_a_small_patch() {
        for entries in [200, 7_000, 60_000] {
            let entry = |number, said: &str| {
                format!("#: lib/page{number}.ex:12\nmsgid \"Text {number}\"\nmsgstr \"{said}\"\n\n")
            };
            let base: String = (0..entries).map(|number| entry(number, "")).collect();
            let said = |number| {
                if number % (entries / 20) == 3 {
                    "Größe"
                } else {
                    ""
                }
            };
            let text: String = (0..entries)
                .map(|number| entry(number, said(number)))
                .collect();
            let patch = patch(&base, &text).unwrap();
            assert!(patch.len() < 1_500, "{entries}: {} bytes", patch.len());
            assert!(patched(&base, &patch, usize::MAX).unwrap() == text);
        }
    }
}

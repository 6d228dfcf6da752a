//! Prepares a text for a model or a terminal, by limiting its size and removing its control sequences.

/// The largest number of bytes that a model sees of one tool's output.
pub const OUTPUT_BYTES_MAX: usize = 64 << 10;

/// Cuts a text to the output limit, keeping its head and its tail.
pub fn bounded(text: String) -> String {
    clip(text, OUTPUT_BYTES_MAX)
}

/// Cuts the middle out of a text that is longer than `limit` bytes, and says there how much was left out. Two thirds of
/// what remains come from the start, and one third from the end.
pub fn clip(text: String, limit: usize) -> String {
    const NOTE_BYTES: usize = 64;
    if text.len() <= limit {
        return text;
    }

    let room = limit.saturating_sub(NOTE_BYTES);
    let head = floor_boundary(&text, room * 2 / 3);
    let tail = ceil_boundary(&text, text.len() - room / 3);
    format!(
        "{}\n[… {} bytes left out …]\n{}",
        &text[..head],
        tail - head,
        &text[tail..]
    )
}

/// Returns the last character boundary at or before the byte `at`.
pub fn floor_boundary(text: &str, at: usize) -> usize {
    (0..=at.min(text.len()))
        .rev()
        .find(|at| text.is_char_boundary(*at))
        .unwrap_or(0)
}

fn ceil_boundary(text: &str, at: usize) -> usize {
    (at..=text.len())
        .find(|at| text.is_char_boundary(*at))
        .unwrap_or(text.len())
}

/// Removes escape sequences, control characters other than newline and tab, and zero-width and bidirectional marks. A
/// carriage return counts as the end of a line.
pub fn without_controls(text: &str) -> String {
    let mut clean = String::with_capacity(text.len());
    let mut characters = text.chars().peekable();

    while let Some(character) = characters.next() {
        match character {
            '\n' | '\t' => clean.push(character),
            '\r' => {
                if characters.peek() != Some(&'\n') {
                    clean.push('\n');
                }
            }
            '\u{1b}' => skip_escape(&mut characters),
            // These are the one-character forms of `ESC [`, and of the escapes that begin a string.
            '\u{9b}' => skip_control_sequence(&mut characters),
            '\u{90}' | '\u{98}' | '\u{9d}' | '\u{9e}' | '\u{9f}' => skip_string(&mut characters),
            character if character.is_control() => {}
            '\u{200b}'..='\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}' => {}
            character => clean.push(character),
        }
    }
    clean
}

type Characters<'t> = std::iter::Peekable<std::str::Chars<'t>>;

/// Skips the rest of a sequence whose ESC has just been read.
fn skip_escape(characters: &mut Characters<'_>) {
    match characters.next() {
        Some('[') => skip_control_sequence(characters),
        Some(']' | 'P' | 'X' | '^' | '_') => skip_string(characters),
        // The escapes that choose a character set or a line size have one more character.
        Some('(' | ')' | '*' | '+' | '#' | '%' | ' ') => {
            characters.next();
        }
        _ => {}
    }
}

/// Skips the parameters, the intermediate bytes and the final byte of a control sequence.
fn skip_control_sequence(characters: &mut Characters<'_>) {
    while characters
        .next_if(|character| ('\u{20}'..='\u{3f}').contains(character))
        .is_some()
    {}
    characters.next_if(|character| ('\u{40}'..='\u{7e}').contains(character));
}

/// Skips a control string, such as a window title, up to its terminator (BEL or ST). It stops at the end of the line,
/// so that a missing terminator cannot swallow the rest of the output.
fn skip_string(characters: &mut Characters<'_>) {
    while let Some(character) = characters.next_if(|character| *character != '\n') {
        match character {
            '\u{7}' | '\u{9c}' => return,
            '\u{1b}' => {
                characters.next_if_eq(&'\\');
                return;
            }
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn control_sequences_go_and_text_stays() {
        for (dirty, clean) in [
            ("\u{1b}[31mred\u{1b}[0m\n", "red\n"),
            ("\u{1b}]0;title\u{7}text", "text"),
            ("\u{1b}]8;;http://x\u{1b}\\link\u{1b}]8;;\u{1b}\\", "link"),
            ("\u{1b}P+q\nrest", "\nrest"),
            ("50%\r100%\r\ndone", "50%\n100%\ndone"),
            ("a\u{8}b\u{0}\u{7f}c\td", "abc\td"),
            ("\u{9b}2Jx\u{202e}y", "xy"),
            ("é…漢", "é…漢"),
        ] {
            assert_eq!(without_controls(dirty), clean, "{dirty:?}");
        }
    }

    #[test]
    fn clipping_keeps_both_ends_within_the_limit() {
        let text = format!("head{}tail", "é".repeat(100_000));
        let clipped = clip(text, 1_000);
        assert!(clipped.len() <= 1_000, "{}", clipped.len());
        assert!(
            clipped.starts_with("head")
                && clipped.ends_with("tail")
                && clipped.contains("left out")
        );
    }
}

//! Keeps the start and the end of an output of any length, in a fixed amount of memory.

use std::collections::VecDeque;

/// The number of bytes that we keep of one output stream.
pub(crate) const WINDOW_BYTES: usize = 1 << 20;

/// A buffer that uses half of its size for the start of an output, and the other half for the end.
#[derive(Debug)]
pub(crate) struct OutputBuffer {
    half: usize,
    head: Vec<u8>,
    tail: VecDeque<u8>,
    /// The number of bytes that were left out between the head and the tail.
    dropped: u64,
}

impl OutputBuffer {
    pub(crate) fn new(bytes: usize) -> Self {
        Self {
            half: bytes / 2,
            head: Vec::new(),
            tail: VecDeque::new(),
            dropped: 0,
        }
    }

    pub(crate) fn push(&mut self, bytes: &[u8]) {
        let (head, rest) = bytes.split_at(bytes.len().min(self.half - self.head.len()));
        self.head.extend_from_slice(head);
        self.tail.extend(rest);

        let surplus = self.tail.len().saturating_sub(self.half);
        self.tail.drain(..surplus);
        self.dropped += surplus as u64;
    }

    /// Returns the last few lines for a progress display, or `None` if only white space has been printed.
    pub(crate) fn last_lines(&self) -> Option<String> {
        const BYTES_MAX: usize = 1_000;
        const LINES_MAX: usize = 6;

        let mut end: Vec<u8> = self
            .head
            .iter()
            .chain(&self.tail)
            .rev()
            .take(BYTES_MAX)
            .copied()
            .collect();
        end.reverse();

        let text = String::from_utf8_lossy(&end);
        let lines = Vec::from_iter(text.trim_end().lines());
        (!lines.is_empty()).then(|| lines[lines.len().saturating_sub(LINES_MAX)..].join("\n"))
    }

    /// Returns the text, with a note at the place where bytes were left out.
    pub(crate) fn into_text(self) -> String {
        let (head, tail) = (self.head, Vec::from(self.tail));

        // The halves are joined before they are decoded, because a character may be split between them.
        if self.dropped == 0 {
            let whole = [head, tail].concat();
            return String::from_utf8_lossy(&whole).into_owned();
        }

        let (head, tail) = (
            String::from_utf8_lossy(&head),
            String::from_utf8_lossy(&tail),
        );
        format!("{head}\n[… {} bytes left out …]\n{tail}", self.dropped)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keeps_head_and_tail() {
        let mut window = OutputBuffer::new(8);
        for byte in b"abcdefghijklmnop" {
            window.push(&[*byte]);
        }
        assert_eq!(window.into_text(), "abcd\n[… 8 bytes left out …]\nmnop");
        let mut window = OutputBuffer::new(8);
        window.push("né".as_bytes());
        window.push("abc".as_bytes());
        assert_eq!(
            window.into_text(),
            "néabc",
            "a character split between the halves stays whole"
        );
    }
}

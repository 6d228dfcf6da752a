//! Cuts a streamed body into frames, however the network cut its bytes.
//!
//! Server-sent events and lines of JSON; any line ending, a byte-order mark, comments, characters split
//! over chunks, and bare JSON between events, which is how some servers report an error.
//! Knows nothing of what a frame means, not even of `[DONE]`.

use crate::error::Error;
use crate::lone_surrogates::{OpenPair, mend};

/// Most bytes of one frame's data, and of one line.
pub(crate) const FRAME_BYTES_MAX: usize = 8 << 20;
/// Most bytes of an event's name.
const NAME_BYTES_MAX: usize = 256;

/// How a body is cut.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Framing {
    /// `text/event-stream`
    Events,
    /// `application/x-ndjson`
    Lines,
}

/// One frame: its name (empty when the server gave none) and its data, lines joined by `\n`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Frame {
    pub(crate) name: String,
    pub(crate) data: String,
    /// Where the frame ended in the chunk that completed it.
    pub(crate) end: usize,
}

impl Frame {
    /// An answer that came at once, as one frame.
    pub(crate) const fn whole(data: String) -> Self {
        Self {
            name: String::new(),
            data,
            end: 0,
        }
    }
}

/// Keeps what is left of a chunk until the next one comes.
#[derive(Debug)]
pub(crate) struct Frames {
    framing: Framing,
    pair: OpenPair,
    line: Vec<u8>,
    data: Vec<u8>,
    has_data: bool,
    name: Vec<u8>,
    after_cr: bool,
    started: bool,
    /// Inside JSON that stands there without a field name.
    bare: bool,
}

impl Frames {
    pub(crate) fn new(framing: Framing) -> Self {
        Self {
            pair: OpenPair::default(),
            framing,
            line: Vec::new(),
            data: Vec::new(),
            has_data: false,
            name: Vec::new(),
            after_cr: false,
            started: false,
            bare: false,
        }
    }

    /// Feeds a chunk; complete frames are pushed to `out` in order.
    pub(crate) fn feed(&mut self, chunk: &[u8], out: &mut Vec<Frame>) -> Result<(), Error> {
        let mut at = 0;
        while let Some(&first) = chunk.get(at) {
            if std::mem::take(&mut self.after_cr) && first == b'\n' {
                at += 1;
                continue;
            }
            let rest = &chunk[at..];
            let end = memchr::memchr2(b'\n', b'\r', rest);
            let text = &rest[..end.unwrap_or(rest.len())];
            if self.line.len() + text.len() > FRAME_BYTES_MAX {
                return Err(too_large());
            }
            self.line.extend_from_slice(text);
            let Some(end) = end else { return Ok(()) };
            self.after_cr = rest[end] == b'\r';
            at += end + 1;
            let line = std::mem::take(&mut self.line);
            self.take_line(&line, at, out)?;
            self.line = line;
            self.line.clear();
        }
        Ok(())
    }

    /// Ends the input: a last frame without its blank line is given, as servers that just close do.
    pub(crate) fn finish(&mut self, out: &mut Vec<Frame>) -> Result<(), Error> {
        if !self.line.is_empty() {
            let line = std::mem::take(&mut self.line);
            self.take_line(&line, 0, out)?;
        }
        self.dispatch(0, out)
    }

    fn take_line(&mut self, line: &[u8], end: usize, out: &mut Vec<Frame>) -> Result<(), Error> {
        let mut line = line;
        if !self.started {
            self.started = true;
            line = line.strip_prefix(b"\xef\xbb\xbf").unwrap_or(line);
        }
        if line.is_empty() {
            return self.dispatch(end, out);
        }
        if self.framing == Framing::Lines {
            self.append(line)?;
            return self.dispatch(end, out);
        }
        let (field, value) = match line.iter().position(|&byte| byte == b':') {
            Some(colon) => (&line[..colon], &line[colon + 1..]),
            None => (line, &[][..]),
        };
        let value = value.strip_prefix(b" ").unwrap_or(value);
        match field {
            b"data" => {
                if std::mem::take(&mut self.bare) {
                    self.dispatch(end, out)?;
                }
                self.append(value)
            }
            b"event" if value.len() > NAME_BYTES_MAX => Err(too_large()),
            b"event" => {
                self.name.clear();
                self.name.extend_from_slice(value);
                Ok(())
            }
            _ if self.bare => self.append(line),
            _ if matches!(line[0], b'{' | b'[') && !self.has_data => {
                self.bare = true;
                self.append(line)
            }
            _ => Ok(()), // comments, id, retry and what may come
        }
    }

    fn append(&mut self, value: &[u8]) -> Result<(), Error> {
        if self.data.len() + value.len() + 1 > FRAME_BYTES_MAX {
            return Err(too_large());
        }
        if self.has_data {
            self.data.push(b'\n');
        }
        self.data.extend_from_slice(value);
        self.has_data = true;
        Ok(())
    }

    fn dispatch(&mut self, end: usize, out: &mut Vec<Frame>) -> Result<(), Error> {
        let name = std::mem::take(&mut self.name);
        let mut data = std::mem::take(&mut self.data);
        self.bare = false;
        if !std::mem::take(&mut self.has_data) {
            return Ok(());
        }
        data = self.pair.joined(&data).unwrap_or(data);
        mend(&mut data);
        let text = |bytes| {
            String::from_utf8(bytes).map_err(|_| Error::Malformed("a streamed event is not UTF-8"))
        };
        out.push(Frame {
            name: text(name)?,
            data: text(data)?,
            end,
        });
        Ok(())
    }
}

fn too_large() -> Error {
    Error::too_large("frame", FRAME_BYTES_MAX, "bytes")
}

#[cfg(test)]
mod tests;

//! Streams a file as UTF-8 for the tools that only read. The memory that this needs does not grow with the file.
//!
//! UTF-16 is recognised by its byte-order mark. Other bytes that are not UTF-8 are read as Latin-1. Text from this
//! stream is never written back: an edit reads the whole file, and accepts only UTF-8.

use std::{
    fs::File,
    io::{self, Read},
};

use encoding_rs_io::{DecodeReaderBytes, DecodeReaderBytesBuilder};

use crate::{
    confined_directory::Root,
    error::{ProjectError, Result},
    path::WorkspacePath,
};

/// The size of the largest file that is read or searched.
const STREAM_BYTES_MAX: u64 = 4 << 30;
/// A NUL within this many bytes of the start makes a file binary, as it does for Git. A later NUL is read as U+FFFD.
const BINARY_WITHIN_BYTES: usize = 8_000;
/// The number of bytes that are decoded at a time.
const PIECE_BYTES: u64 = 32 << 10;

/// An open file that reads as UTF-8. The stream ends where the file ended when it was opened.
pub struct TextStream {
    /// The size of the file on the disk, before it is decoded.
    pub size_bytes: u64,
    source: DecodeReaderBytes<io::Take<File>, Vec<u8>>,
    /// The bytes that are read but not yet decoded. At first they are the first piece of the file. Later they are the
    /// start of a character that the end of a piece has cut in two.
    raw: Vec<u8>,
    decoded: io::Cursor<Vec<u8>>,
}

impl TextStream {
    /// Opens a file and reads its first piece, to find out whether it is text.
    ///
    /// # Errors
    /// Fails unless the path names a readable, regular file of at most 4 GiB. A binary file gives
    /// [`ProjectError::Binary`].
    pub fn open(root: &Root, path: &WorkspacePath) -> Result<Self> {
        let failed = |error| ProjectError::io(format!("reading {path}"), error);
        let file = File::from(root.open_file(path)?);
        let size_bytes = file.metadata().map_err(failed)?.len();
        if size_bytes > STREAM_BYTES_MAX {
            return Err(ProjectError::TooLarge {
                path: path.to_string(),
                bytes: size_bytes,
                limit: STREAM_BYTES_MAX,
            });
        }

        let mut decoder = DecodeReaderBytesBuilder::new();
        let decoder = decoder.utf8_passthru(true).strip_bom(true);
        let mut stream = Self {
            size_bytes,
            source: decoder.build(file.take(size_bytes)),
            raw: Vec::new(),
            decoded: io::Cursor::default(),
        };

        stream.read_piece().map_err(failed)?;
        let mut start = stream.raw.iter().take(BINARY_WITHIN_BYTES);
        match start.position(|byte| *byte == 0) {
            None => Ok(stream),
            Some(offset) => Err(ProjectError::Binary {
                path: path.to_string(),
                offset,
            }),
        }
    }

    /// Appends the next piece of the file to `raw`. Returns false at the end of the file.
    fn read_piece(&mut self) -> io::Result<bool> {
        let mut piece = (&mut self.source).take(PIECE_BYTES);
        Ok(piece.read_to_end(&mut self.raw)? > 0)
    }

    /// Reads the next piece, and replaces `decoded` with the text of all complete characters in `raw`.
    fn decode_piece(&mut self) -> io::Result<()> {
        let has_more = self.read_piece()?;
        let (mut text, mut rest) = (String::new(), self.raw.as_slice());

        loop {
            let error = match str::from_utf8(rest) {
                Ok(valid) => {
                    text.push_str(valid);
                    rest = &[];
                    break;
                }
                Err(error) => error,
            };
            let (valid, invalid) = rest.split_at(error.valid_up_to());
            text.push_str(&String::from_utf8_lossy(valid));

            // The piece ends in the middle of a character, which the next piece may complete.
            if has_more && error.error_len().is_none() {
                rest = invalid;
                break;
            }

            // Latin-1 has no printable characters from 0x80 to 0x9f.
            text.push(match invalid[0] {
                printable @ 0xa0.. => char::from(printable),
                _ => char::REPLACEMENT_CHARACTER,
            });
            rest = &invalid[1..];
        }

        self.raw = rest.to_vec();
        if text.contains('\0') {
            text = text.replace('\0', "\u{fffd}");
        }
        self.decoded = io::Cursor::new(text.into_bytes());
        Ok(())
    }
}

impl Read for TextStream {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        loop {
            let count = self.decoded.read(buffer)?;
            if count > 0 || buffer.is_empty() {
                return Ok(count);
            }

            self.decode_piece()?;
            if self.raw.is_empty() && self.decoded.get_ref().is_empty() {
                return Ok(0);
            }
        }
    }
}

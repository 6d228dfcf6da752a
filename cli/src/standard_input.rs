//! Text that a command is given on standard input, beside its words or in their place: a log, a diff.
//!
//! Editors and build servers leave an input open and give nothing. Nobody waits for that: after a short silence the
//! command goes on with what came, and says so. `-` among the words waits for the end.

use crate::error::Error;
use crate::interrupt::Interrupt;
use crate::invocation::Invocation;
use aiex_proto::code::ErrorCode;
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::fs::{FileType, SeekFrom, fstat, seek};
use rustix::io::Errno;
use std::io;
use std::os::fd::{AsFd, BorrowedFd};
use std::time::Duration;

/// Most bytes of a text, typed and piped together.
const TEXT_BYTES_MAX: usize = 1 << 20;
/// How long an open input may give nothing before the command goes on.
const SILENCE_MAX: Duration = Duration::from_secs(2);
/// Bytes read at once.
const PIECE_BYTES: usize = 64 << 10;

/// What came, and whether that was all.
#[derive(Debug, PartialEq, Eq)]
struct Input {
    bytes: Vec<u8>,
    end: End,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum End {
    /// The input ended, or has nothing to give.
    Reached,
    /// It stayed open and silent.
    Silent,
    /// It has more than a text may have.
    TooLong,
    /// It is a file that somebody else has begun to read, as `while read … done < FILE` does.
    Shared,
}

/// The text that the words and the standard input make together; `-` among the words stands for all of the input.
///
/// # Errors
/// `LimitReached` when it is too long; `Usage` when the input named by `-` is no text.
pub(crate) fn text(invocation: &Invocation, words: &[String]) -> Result<String, Error> {
    let (words, waits) = match words {
        [words @ .., dash] | [dash, words @ ..] if dash == "-" => (words, true),
        words => (words, false),
    };
    let typed = words.join(" ");
    // While a client is served, the input belongs to the protocol.
    if matches!(invocation.interrupt, Interrupt::Client(_)) {
        return checked(typed);
    }
    let stdin = io::stdin();
    let silence = (!waits).then_some(SILENCE_MAX);
    let input = read(stdin.as_fd(), silence).map_err(|error| {
        Error::usage(
            format!("standard input cannot be read: {error}"),
            "pipe text, or close it with: < /dev/null",
        )
    })?;
    if input.end == End::TooLong {
        return Err(too_long());
    }
    let piped = if waits {
        decoded(input.bytes)
            .map_err(|_| Error::usage("standard input is not UTF-8 text", "pipe UTF-8 text"))?
    } else {
        beside(invocation, input)
    };
    checked(joined(&typed, &piped))
}

/// What was piped in without being asked for: used as far as it is text, and what is not used is told.
fn beside(invocation: &Invocation, input: Input) -> String {
    let output = &invocation.output;
    let silence = SILENCE_MAX.as_secs();
    match input.end {
        End::Silent if input.bytes.is_empty() => output.note(&format!(
            "no data on standard input for {silence} s: continuing without it (add - as the last argument to wait for it)"
        )),
        End::Silent => output.warn(&format!(
            "no more data on standard input for {silence} s: using what was read so far (add - as the last argument to wait for all of it)"
        )),
        End::Shared => output.note(
            "standard input is a file that another program is also reading, so it is not used (add - as the last argument to read it)",
        ),
        End::Reached | End::TooLong => {}
    }
    let text = match decoded(input.bytes) {
        Ok(text) => text,
        Err(bytes) if bytes.contains(&0) => {
            output.warn("standard input is not text and is ignored");
            return String::new();
        }
        Err(bytes) => {
            output.warn("standard input is not UTF-8: invalid characters are replaced");
            String::from_utf8_lossy(&bytes).into_owned()
        }
    };
    if !text.trim().is_empty() {
        let lines = match text.lines().count() {
            1 => "1 line".to_owned(),
            lines => format!("{lines} lines"),
        };
        output.note(&format!("with {lines} from standard input"));
    }
    text
}

/// Text without its byte order mark; other bytes come back.
fn decoded(bytes: Vec<u8>) -> Result<String, Vec<u8>> {
    if bytes.contains(&0) {
        return Err(bytes);
    }
    let text = String::from_utf8(bytes).map_err(std::string::FromUtf8Error::into_bytes)?;
    Ok(match text.strip_prefix('\u{feff}') {
        Some(rest) => rest.to_owned(),
        None => text,
    })
}

/// The question first: it names the session, and the input may be long.
fn joined(typed: &str, piped: &str) -> String {
    match (typed.trim().is_empty(), piped.trim().is_empty()) {
        (_, true) => typed.to_owned(),
        (true, false) => piped.to_owned(),
        (false, false) => [typed, aiex_contract::PIPED_INPUT, piped].concat(),
    }
}

fn checked(text: String) -> Result<String, Error> {
    if text.len() > TEXT_BYTES_MAX {
        return Err(too_long());
    }
    Ok(text)
}

fn too_long() -> Error {
    Error::refused(
        ErrorCode::LimitReached,
        format!("the text is longer than {TEXT_BYTES_MAX} bytes"),
        "give the part that matters (tail -n 200 FILE | aiex …), or name files of the project instead of quoting them",
    )
}

/// Reads to the end, or until nothing has come for `silence`. Without it the reader waits as long as it takes.
fn read(input: BorrowedFd<'_>, silence: Option<Duration>) -> io::Result<Input> {
    let mut found = Input {
        bytes: Vec::new(),
        end: End::Reached,
    };
    if silence.is_some() {
        let stat = fstat(input)?;
        match FileType::from_raw_mode(stat.st_mode) {
            FileType::Fifo | FileType::Socket => {}
            FileType::RegularFile => {
                let place = i64::try_from(seek(input, SeekFrom::Current(0))?).unwrap_or(i64::MAX);
                if place > 0 {
                    if place < stat.st_size {
                        found.end = End::Shared;
                    }
                    return Ok(found);
                }
            }
            // A terminal is for answers, and a device such as /dev/null has nothing to say.
            _ => return Ok(found),
        }
    }
    let mut piece = vec![0; PIECE_BYTES];
    loop {
        if !is_ready(input, silence)? {
            found.end = End::Silent;
            return Ok(found);
        }
        match rustix::io::read(input, &mut piece) {
            Ok(0) => return Ok(found),
            Ok(count) => found.bytes.extend_from_slice(&piece[..count]),
            Err(Errno::INTR | Errno::AGAIN) => {}
            Err(error) => return Err(error.into()),
        }
        if found.bytes.len() > TEXT_BYTES_MAX {
            found.end = End::TooLong;
            return Ok(found);
        }
    }
}

/// Waits until there is something to read, or the end; false after the time.
fn is_ready(input: BorrowedFd<'_>, limit: Option<Duration>) -> io::Result<bool> {
    let limit = limit.and_then(|limit| Timespec::try_from(limit).ok());
    loop {
        let mut events = [PollFd::from_borrowed_fd(input, PollFlags::IN)];
        match poll(&mut events, limit.as_ref()) {
            Ok(ready) => return Ok(ready > 0),
            Err(Errno::INTR) => {}
            Err(error) => return Err(error.into()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::fs::{self, File};
    use std::io::{Read as _, Write as _};

    const SHORT: Option<Duration> = Some(Duration::from_millis(20));

    fn found(input: impl AsFd, silence: Option<Duration>) -> (Vec<u8>, End) {
        let found = read(input.as_fd(), silence).expect("readable");
        (found.bytes, found.end)
    }

    #[test]
    fn a_pipe_is_read_to_its_end() {
        let (reader, mut writer) = io::pipe().expect("a pipe");
        let whole = vec![b'x'; 3 * PIECE_BYTES];
        std::thread::scope(|scope| {
            scope.spawn(|| {
                writer.write_all(&whole).expect("written");
                drop(writer);
            });
            assert_eq!(found(&reader, None), (whole.clone(), End::Reached));
        });
    }

    #[test]
    fn an_open_pipe_is_not_waited_for() {
        let (reader, mut writer) = io::pipe().expect("a pipe");
        assert_eq!(found(&reader, SHORT), (Vec::new(), End::Silent));
        writer.write_all(b"a line\n").expect("written");
        assert_eq!(found(&reader, SHORT), (b"a line\n".to_vec(), End::Silent));
        drop(writer);
        assert_eq!(found(&reader, SHORT), (Vec::new(), End::Reached));
    }

    #[test]
    fn an_endless_input_ends_at_the_limit() {
        let (reader, mut writer) = io::pipe().expect("a pipe");
        std::thread::scope(|scope| {
            scope.spawn(move || while writer.write_all(&[b'y'; 4096]).is_ok() {});
            assert_eq!(found(&reader, SHORT).1, End::TooLong);
            drop(reader);
        });
    }

    #[test]
    fn a_file_is_read_unless_somebody_else_has_begun_to() {
        let dir = tempfile::tempdir().expect("a directory");
        let path = dir.path().join("list");
        fs::write(&path, "one\ntwo\n").expect("a file");
        let mut file = File::open(&path).expect("open");
        assert_eq!(found(&file, SHORT), (b"one\ntwo\n".to_vec(), End::Reached));
        assert_eq!(found(&file, SHORT), (Vec::new(), End::Reached));
        file = File::open(&path).expect("open");
        file.read_exact(&mut [0; 4]).expect("a line");
        assert_eq!(found(&file, SHORT), (Vec::new(), End::Shared));
        assert_eq!(found(&file, None), (b"two\n".to_vec(), End::Reached));
    }

    #[test]
    fn devices_have_nothing_to_say() {
        for device in ["/dev/null", "/dev/zero"] {
            let device = File::open(device).expect("a device");
            assert_eq!(found(&device, SHORT), (Vec::new(), End::Reached));
        }
    }

    #[test]
    fn the_question_comes_before_what_was_piped_in() {
        for (typed, piped, expected) in [
            ("why?", "", "why?"),
            ("why?", " \n", "why?"),
            ("", "a log\n", "a log\n"),
            ("why?", "a log\n", "why?\n\nFrom standard input:\n\na log\n"),
        ] {
            assert_eq!(joined(typed, piped), expected);
        }
    }

    #[test]
    fn only_text_is_text() {
        assert_eq!(
            decoded(b"\xef\xbb\xbfa\r\n".to_vec()),
            Ok("a\r\n".to_owned())
        );
        assert_eq!(decoded(b"a\0b".to_vec()), Err(b"a\0b".to_vec()));
        assert_eq!(
            decoded(b"Gr\xfc\xdfe".to_vec()),
            Err(b"Gr\xfc\xdfe".to_vec())
        );
    }
}

//! The only place that prints: results on stdout, everything else on stderr.
//!
//! A served request prints nothing: what it says travels to its client as a [`Responder`].
//!
//! Text that came from a model, a file or the network passes [`printable`] first, so that it cannot drive the
//! terminal. When the reader goes away, a stream ends normally, and other commands finish unheard.

pub(crate) mod served_reply;

use crate::environment::Environment;
use crate::error::Error;
use crate::exit_code::Exit;
use crate::theme::Theme;
use indicatif::{ProgressBar, ProgressStyle};
use serde::Serialize;
use served_reply::Responder;
use std::borrow::Cow;
use std::cell::{Cell, RefCell};
use std::io::{self, Write};
use std::path::Path;
use std::time::Duration;

/// How and where this run prints.
#[derive(Debug)]
pub(crate) struct Output {
    pub(crate) json: bool,
    /// True when a person reads the result.
    pub(crate) text: bool,
    quiet: bool,
    /// Styles for stdout.
    pub(crate) theme: Theme,
    /// Styles for stderr.
    pub(crate) side_theme: Theme,
    /// True when a person watches both streams: text may be shown as it arrives.
    pub(crate) live: bool,
    /// True when a spinner may be shown at all.
    spins: bool,
    /// The spinner while something is going on; ends with [`Output::rest`].
    spinner: RefCell<Option<ProgressBar>>,
    /// Notes and warnings that wait while a question is open.
    held: RefCell<Option<Vec<String>>>,
    /// The last piece of a result did not end its line, so a spinner would stick to it.
    is_in_line: Cell<bool>,
    /// The exit code says how the work ended, so a closed stdout must not cut it short.
    pub(crate) outlasts_reader: bool,
    /// Where everything goes instead, while a client is served.
    reply: Option<Responder>,
}

impl Output {
    pub(crate) fn new(environment: &Environment, json: bool, quiet: bool, no_color: bool) -> Self {
        let color = !no_color && !environment.no_color;
        Self {
            json,
            text: !json,
            quiet,
            theme: Theme {
                enabled: color && environment.stdout_is_terminal && !json,
            },
            side_theme: Theme {
                enabled: color && environment.stderr_is_terminal,
            },
            live: environment.stdout_is_terminal && environment.stderr_is_terminal && !json,
            spins: environment.stderr_is_terminal && !quiet && !json,
            spinner: RefCell::new(None),
            held: RefCell::default(),
            is_in_line: Cell::default(),
            outlasts_reader: false,
            reply: None,
        }
    }

    /// Says everything to a client, as JSON; with `text` also as a person reads it, in colour or not.
    pub(crate) fn served(reply: Responder, text: bool, color: bool) -> Self {
        let theme = Theme { enabled: color };
        Self {
            json: true,
            text,
            quiet: false,
            theme,
            side_theme: theme,
            live: false,
            spins: false,
            spinner: RefCell::new(None),
            held: RefCell::default(),
            is_in_line: Cell::default(),
            outlasts_reader: false,
            reply: Some(reply),
        }
    }

    /// Ends the answer of a served request; without one there is nothing to do.
    ///
    /// # Errors
    /// When the client is gone.
    pub(crate) fn end(&self, ended: &Result<Exit, Error>) -> Result<(), Error> {
        match &self.reply {
            Some(reply) => reply.end(ended),
            None => Ok(()),
        }
    }

    /// Prints a result, with a newline if it has none.
    pub(crate) fn result(&self, text: &str) -> Result<(), Error> {
        let newline = if text.ends_with('\n') || text.is_empty() {
            ""
        } else {
            "\n"
        };
        if let Some(reply) = &self.reply {
            reply.keep_text(text);
            reply.keep_text(newline);
            return Ok(());
        }
        self.is_in_line.set(false);
        self.write(&[text.as_bytes(), newline.as_bytes()])
    }

    /// Prints a piece of a result as it is.
    pub(crate) fn piece(&self, bytes: &[u8]) -> Result<(), Error> {
        self.is_in_line.set(!bytes.ends_with(b"\n"));
        self.write(&[bytes])
    }

    fn write(&self, parts: &[&[u8]]) -> Result<(), Error> {
        match self.aside(|| write_out(parts)) {
            Err(Error::BrokenPipe) if self.outlasts_reader => Ok(()),
            written => written,
        }
    }

    /// Prints the JSON of the result: the only document, or the last line of a stream.
    pub(crate) fn document<T: Serialize>(&self, value: &T) -> Result<(), Error> {
        match &self.reply {
            Some(reply) => reply.keep_result(value),
            None => self.print(value),
        }
    }

    /// Prints one line of a stream of JSON that goes on.
    pub(crate) fn line<T: Serialize>(&self, value: &T) -> Result<(), Error> {
        match &self.reply {
            Some(reply) => reply.event(value),
            None => self.print(value),
        }
    }

    fn print<T: Serialize>(&self, value: &T) -> Result<(), Error> {
        let text =
            serde_json::to_string(value).map_err(|error| Error::internal(error.to_string()))?;
        self.result(&text)
    }

    /// Prints `value` as JSON, or the text that `human` builds: what was asked for.
    pub(crate) fn either<T: Serialize>(
        &self,
        value: &T,
        human: impl FnOnce(Theme) -> String,
    ) -> Result<(), Error> {
        if self.json {
            self.document(value)?;
        }
        if self.text {
            self.result(&printable_but_styles(&human(self.theme)))?;
        }
        Ok(())
    }

    /// Tells the person something on stderr; silent with `--quiet`.
    pub(crate) fn note(&self, text: &str) {
        let text = &printable_but_styles(text);
        if let Some(reply) = &self.reply {
            reply.tell("note", text);
        } else if !self.quiet {
            self.say(text);
        }
    }

    /// Warns on stderr, also with `--quiet`.
    pub(crate) fn warn(&self, text: &str) {
        let text = &*printable(text);
        if let Some(reply) = &self.reply {
            return reply.tell("warning", text);
        }
        let label = self.side_theme.warning("warning");
        self.say(&format!("{label}: {text}"));
    }

    fn say(&self, text: &str) {
        match &mut *self.held.borrow_mut() {
            Some(held) => held.push(text.to_owned()),
            None => self.aside(|| write_err(text)),
        }
    }

    /// Prints no note and no progress until [`Output::release`].
    pub(crate) fn hold_back(&self) {
        self.held.borrow_mut().get_or_insert_default();
    }

    pub(crate) fn release(&self) {
        self.held
            .take()
            .iter()
            .flatten()
            .for_each(|it| self.say(it));
    }

    /// Ends the line that the last piece of a result left open.
    pub(crate) fn end_line(&self) -> Result<(), Error> {
        if self.is_in_line.get() {
            self.piece(b"\n")
        } else {
            Ok(())
        }
    }

    /// Asks on stderr, without a newline.
    pub(crate) fn question(&self, text: &str) {
        self.rest();
        let mut stderr = io::stderr().lock();
        let _unwatched = stderr
            .write_all(text.as_bytes())
            .and_then(|()| stderr.flush());
    }

    /// Shows what is going on, on a terminal only.
    pub(crate) fn progress(&self, text: &str) {
        if let Some(reply) = &self.reply {
            return reply.tell("progress", text);
        }
        if self.spins && self.held.borrow().is_none() && !self.is_in_line.get() {
            let mut spinner = self.spinner.borrow_mut();
            spinner
                .get_or_insert_with(|| new_spinner(self.side_theme))
                .set_message(printable(text).into_owned());
        }
    }

    /// Takes the progress away until the next [`Output::progress`].
    pub(crate) fn rest(&self) {
        if let Some(spinner) = self.spinner.borrow_mut().take() {
            spinner.finish_and_clear();
        }
    }

    /// Prints the error: a message and a hint on stderr; with `--json` also one object on stdout.
    pub(crate) fn error(&self, error: &Error) {
        if matches!(error, Error::BrokenPipe) {
            return;
        }
        self.complain(error.code(), &error.to_string(), error.hint());
        if self.json {
            let object = serde_json::json!({"error": {
                "code": error.code(), "message": error.to_string(), "hint": error.hint(),
            }});
            let _reader_may_be_gone = self.document(&object);
        }
    }

    /// Tells why a turn failed. With `--json` its result says so already.
    pub(crate) fn failure(&self, code: &str, message: &str, hint: &str) {
        if let Some(reply) = &self.reply {
            reply.keep_failure(code, message, hint);
        } else if self.text {
            self.complain(code, message, hint);
        }
    }

    fn complain(&self, code: &str, message: &str, hint: &str) {
        let label = self.side_theme.bad(&format!("error[{}]", printable(code)));
        let mut text = format!("{label}: {}", printable(message));
        if !hint.is_empty() {
            text.push_str(&format!(
                "\n{}: {}",
                self.side_theme.place("hint"),
                printable(hint)
            ));
        }
        self.aside(|| write_err(&text));
    }

    /// Writes while the spinner stands aside.
    fn aside<T>(&self, write: impl FnOnce() -> T) -> T {
        match &*self.spinner.borrow() {
            Some(spinner) => spinner.suspend(write),
            None => write(),
        }
    }
}

impl Drop for Output {
    fn drop(&mut self) {
        self.rest();
        self.release();
    }
}

/// Removes what could drive a terminal: control characters except newline and tab.
pub(crate) fn printable(text: &str) -> Cow<'_, str> {
    let drives = |c: char| c.is_control() && c != '\n' && c != '\t';
    if text.contains(drives) {
        Cow::Owned(text.replace("\r\n", "\n").replace(drives, ""))
    } else {
        Cow::Borrowed(text)
    }
}

/// Prints one whole line on stdout, from any thread.
pub(crate) fn line_out(line: &str) -> Result<(), Error> {
    write_out(&[line.as_bytes(), b"\n"])
}

/// Prints on stdout before there is an [`Output`]: help and versions.
pub(crate) fn plain_out(text: &str) -> Exit {
    match write_out(&[text.as_bytes()]) {
        Ok(()) | Err(Error::BrokenPipe) => Exit::Done,
        Err(error) => {
            write_err(&format!(
                "error[{}]: {error}\nhint: {}",
                error.code(),
                error.hint()
            ));
            error.exit()
        }
    }
}

/// Prints on stderr before there is an [`Output`]: what is wrong with the command line.
pub(crate) fn plain_err(text: &str) {
    write_err(text);
}

/// As [`printable`], for text that a [`Theme`] has styled.
fn printable_but_styles(text: &str) -> String {
    let mut kept = String::with_capacity(text.len());
    for (at, part) in text.split('\u{1b}').enumerate() {
        if at > 0 && Theme::is_style(part) {
            kept.push('\u{1b}');
        }
        kept.push_str(&printable(part));
    }
    kept
}

const fn spinner_template(theme: Theme) -> &'static str {
    if theme.enabled {
        "{spinner:.cyan} {wide_msg} {elapsed:.dim}"
    } else {
        "{spinner} {wide_msg} {elapsed}"
    }
}

fn new_spinner(theme: Theme) -> ProgressBar {
    let style = ProgressStyle::with_template(spinner_template(theme))
        .unwrap_or_else(|_| ProgressStyle::default_spinner());
    let spinner = ProgressBar::new_spinner();
    spinner.set_style(style);
    spinner.enable_steady_tick(Duration::from_millis(100));
    spinner
}

fn write_out(parts: &[&[u8]]) -> Result<(), Error> {
    let mut stdout = io::stdout().lock();
    let written = parts
        .iter()
        .try_for_each(|part| stdout.write_all(part))
        .and_then(|()| stdout.flush());
    written.map_err(|error| match error.kind() {
        io::ErrorKind::BrokenPipe => Error::BrokenPipe,
        _ => Error::file("write to", Path::new("stdout"), &error),
    })
}

fn write_err(text: &str) {
    let mut stderr = io::stderr().lock();
    let _unwatched = writeln!(stderr, "{}", text.trim_end_matches('\n'));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn foreign_text_cannot_drive_the_terminal() {
        assert_eq!(
            printable("a\u{1b}]0;owned\u{7}b\u{9b}2J\r\nc\td"),
            "a]0;ownedb2J\nc\td"
        );
        assert!(matches!(printable("plain\ttext\n"), Cow::Borrowed(_)));
    }

    #[test]
    fn a_file_name_cannot_drive_the_terminal_through_any_message() {
        const NAME: &str = "lib/\u{1b}]0;a\u{7}\u{1b}[2J.ex";
        let write: served_reply::WriteLine = std::sync::Arc::new(|line: &str| {
            assert!(line.contains("lib/]0;a[2J.ex"), "{line}");
            Ok(())
        });
        let output = Output::served(Responder::new(1.into(), write), true, false);
        output.warn(NAME);
        output.note(NAME);
        output
            .either(&(), |_| NAME.to_owned())
            .expect("the result is kept");
        output.end(&Ok(Exit::Done)).expect("the result is sent");
    }

    #[test]
    fn the_styles_of_a_theme_are_kept() {
        let theme = Theme { enabled: true };
        let styles = [
            Theme::strong,
            Theme::faint,
            Theme::bad,
            Theme::good,
            Theme::warning,
            Theme::place,
        ];
        let text = styles.map(|style| style(theme, "a")).concat();
        assert_eq!(printable_but_styles(&text), text);
    }

    #[test]
    fn the_spinner_has_no_style_without_colours() {
        assert!(!spinner_template(Theme::default()).contains(":."));
    }
}

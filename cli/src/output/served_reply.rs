//! What a served request says, instead of printing: lines that carry its id, and one last line with the result.

use crate::error::Error;
use crate::exit_code::Exit;
use serde::Serialize;
use serde_json::{Value, json};
use std::cell::RefCell;
use std::fmt;
use std::sync::Arc;

/// Takes one line without its newline, from any thread. The lines of one caller keep their order.
pub(crate) type WriteLine = Arc<dyn Fn(&str) -> Result<(), Error> + Send + Sync>;

/// The answer to one request; ends with [`Responder::end`].
pub(crate) struct Responder {
    id: Value,
    write: WriteLine,
    /// What the last line will carry.
    result: RefCell<Value>,
    /// Why the turn failed; null when it did not.
    failure: RefCell<Value>,
    text: RefCell<String>,
}

impl Responder {
    pub(crate) fn new(id: Value, write: WriteLine) -> Self {
        Self {
            id,
            write,
            result: RefCell::new(Value::Null),
            failure: RefCell::new(Value::Null),
            text: RefCell::new(String::new()),
        }
    }

    /// Sends one event of the request at once.
    pub(super) fn event<T: Serialize>(&self, event: &T) -> Result<(), Error> {
        self.send(&json!({"id": self.id, "event": event}))
    }

    /// Sends an event that holds text for people; it is lost when the client is gone.
    pub(super) fn tell(&self, kind: &str, text: &str) {
        let _reader_may_be_gone = self.event(&json!({"type": kind, "text": text}));
    }

    pub(super) fn keep_result<T: Serialize>(&self, value: &T) -> Result<(), Error> {
        *self.result.borrow_mut() = read(value)?;
        Ok(())
    }

    pub(super) fn keep_failure(&self, code: &str, message: &str, hint: &str) {
        *self.failure.borrow_mut() = described(code, message, hint);
    }

    pub(super) fn keep_text(&self, text: &str) {
        self.text.borrow_mut().push_str(text);
    }

    /// Sends the last line: how the command ended, with its result or its error.
    pub(crate) fn end(&self, ended: &Result<Exit, Error>) -> Result<(), Error> {
        let text = self.text.take();
        let mut line = match ended {
            Ok(exit) => {
                json!({"id": self.id, "result": self.result.take(), "exit_code": exit.code()})
            }
            Err(error) => error_line(&self.id, error),
        };
        if !text.is_empty() {
            line["text"] = text.into();
        }
        let failure = self.failure.take();
        if !failure.is_null() {
            line["error"] = failure;
        }
        self.send(&line)
    }

    fn send(&self, line: &Value) -> Result<(), Error> {
        (self.write)(&line.to_string())
    }
}

impl fmt::Debug for Responder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Reply")
            .field("id", &self.id)
            .finish_non_exhaustive()
    }
}

/// The last line of a request that failed, also of one that never ran.
pub(crate) fn error_line(id: &Value, error: &Error) -> Value {
    json!({
        "id": id,
        "error": described(error.code(), &error.to_string(), error.hint()),
        "exit_code": error.exit().code(),
    })
}

fn described(code: &str, message: &str, hint: &str) -> Value {
    json!({"code": code, "message": message, "hint": hint})
}

fn read<T: Serialize>(value: &T) -> Result<Value, Error> {
    serde_json::to_value(value).map_err(|error| Error::internal(error.to_string()))
}

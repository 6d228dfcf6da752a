//! Writes JSON in the order it is told, without a tree.

use serde::Serialize;

/// JSON under construction. Commas are set by looking at the last byte: text always ends with a quote.
#[derive(Debug, Default)]
pub(crate) struct JsonText(Vec<u8>);

impl JsonText {
    pub(crate) fn object() -> Self {
        Self(vec![b'{'])
    }

    fn separate(&mut self) {
        if !matches!(self.0.last(), None | Some(b'{' | b'[' | b':')) {
            self.0.push(b',');
        }
    }

    fn value(&mut self, value: &(impl Serialize + ?Sized)) {
        // memory takes every byte, and only texts, numbers and lists of them come here
        let written = serde_json::to_writer(&mut self.0, value);
        debug_assert!(written.is_ok(), "a plain value serialises");
    }

    pub(crate) fn key(&mut self, name: &str) -> &mut Self {
        self.separate();
        self.value(name);
        self.0.push(b':');
        self
    }

    /// Writes a field with a plain value.
    pub(crate) fn put(&mut self, name: &str, value: impl Serialize) -> &mut Self {
        self.key(name).value(&value);
        self
    }

    /// Writes a field if there is a value.
    pub(crate) fn put_some(&mut self, name: &str, value: Option<impl Serialize>) -> &mut Self {
        if let Some(value) = value {
            self.put(name, value);
        }
        self
    }

    /// Writes an element of a list.
    pub(crate) fn push(&mut self, value: impl Serialize) -> &mut Self {
        self.separate();
        self.value(&value);
        self
    }

    /// Writes JSON that is text already. Line ends between its tokens become spaces, as a frame is one line.
    pub(crate) fn raw(&mut self, text: &str) -> &mut Self {
        self.separate();
        self.0.extend(text.bytes().map(|byte| match byte {
            b'\n' | b'\r' => b' ',
            other => other,
        }));
        self
    }

    pub(crate) const fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn as_bytes(&self) -> &[u8] {
        &self.0
    }

    /// Adds what another text holds: values, or nothing.
    pub(crate) fn append(&mut self, other: &Self) -> &mut Self {
        if !other.0.is_empty() {
            self.separate();
            self.0.extend_from_slice(&other.0);
        }
        self
    }

    pub(crate) fn open(&mut self) -> &mut Self {
        self.separate();
        self.0.push(b'{');
        self
    }

    pub(crate) fn close(&mut self) -> &mut Self {
        self.0.push(b'}');
        self
    }

    pub(crate) fn open_list(&mut self) -> &mut Self {
        self.separate();
        self.0.push(b'[');
        self
    }

    pub(crate) fn close_list(&mut self) -> &mut Self {
        self.0.push(b']');
        self
    }

    /// Closes the outermost object.
    pub(crate) fn finish(mut self) -> Vec<u8> {
        self.0.push(b'}');
        self.0
    }
}

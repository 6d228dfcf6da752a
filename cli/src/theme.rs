//! Colours by meaning. Off, every method returns its text unchanged.

/// The few styles the program uses.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Theme {
    pub(crate) enabled: bool,
}

impl Theme {
    pub(crate) fn strong(self, text: &str) -> String {
        self.paint("1", text)
    }

    pub(crate) fn faint(self, text: &str) -> String {
        self.paint("2", text)
    }

    /// Something that went wrong, or a removed line.
    pub(crate) fn bad(self, text: &str) -> String {
        self.paint("31", text)
    }

    /// Something that went well, or an added line.
    pub(crate) fn good(self, text: &str) -> String {
        self.paint("32", text)
    }

    pub(crate) fn warning(self, text: &str) -> String {
        self.paint("33", text)
    }

    /// A name or a place.
    pub(crate) fn place(self, text: &str) -> String {
        self.paint("36", text)
    }

    /// Says whether the text after an escape character begins or ends one of these styles.
    pub(crate) fn is_style(after_escape: &str) -> bool {
        ["[0m", "[1m", "[2m", "[31m", "[32m", "[33m", "[36m"]
            .iter()
            .any(|style| after_escape.starts_with(style))
    }

    fn paint(self, code: &str, text: &str) -> String {
        if self.enabled && !text.is_empty() {
            format!("\u{1b}[{code}m{text}\u{1b}[0m")
        } else {
            text.to_owned()
        }
    }
}

//! Who wrote to the project while a command ran.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

/// The reason in the access record of a file that a command changed and nobody else did.
pub const BY_COMMAND_ALONE: &str = "by the command alone";
/// The same where somebody else may have saved the file. Up to 0.2.0 it stood with every file that changed meanwhile.
pub const DURING_COMMAND: &str = "by the command";
/// The same of an ignored file, whose earlier content only the machine's checkpoint has.
pub const IGNORED_KEPT: &str = "ignored, copy kept";
/// The same of a file whose earlier content is gone.
pub const NO_COPY_KEPT: &str = "no copy kept";

/// What the sandbox saw of one command, by paths from the project's top. It stays on the machine.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Writers {
    /// Written by the command, and by nobody else while it ran.
    pub alone: BTreeSet<PathBuf>,
    /// Written by the command, and perhaps by somebody else.
    pub shared: BTreeSet<PathBuf>,
    /// The command wrote more, and where is not known.
    pub has_gaps: bool,
}

impl Writers {
    /// False when a change of this path is known to be somebody else's.
    pub fn may_have_written(&self, path: &Path) -> bool {
        self.has_gaps || self.alone.contains(path) || self.shared.contains(path)
    }
}

//! The limits of a footprint, and the words for a report of the conflict radar.

use crate::v1::{ConflictReport, TreeConflict};

/// Changed files of one working tree.
pub const FOOTPRINT_FILES_MAX: usize = 2000;
/// Their texts, before and after.
pub const FOOTPRINT_BYTES_MAX: usize = 24 << 20;
/// One text.
pub const FOOTPRINT_TEXT_BYTES_MAX: usize = 512 << 10;

/// Earlier versions of one file.
pub const FOOTPRINT_VERSIONS_MAX: usize = 16;
/// Ends the digest of a file whose versions a limit has cut. Earlier releases keep and copy a digest unread.
pub const PARTIAL_HISTORY_SUFFIX: &str = "-partial";

impl TreeConflict {
    /// Whose work it is, as far as they allow, and how old; to follow a sentence.
    pub fn provenance(&self) -> String {
        let age = match self.age_hours {
            None => return String::new(),
            Some(0) => "within the last hour".to_owned(),
            Some(hours @ ..48) => format!("{hours} h ago"),
            Some(hours) => format!("{} days ago", hours / 24),
        };
        match (&*self.user, &*self.branch) {
            ("", _) => format!(" (seen {age})"),
            (user, "") => format!(" ({user}, seen {age})"),
            (user, branch) => format!(" ({user} on {branch}, seen {age})"),
        }
    }

    /// Says where and what, but not who.
    pub fn sentence(&self) -> String {
        format!("{}:{}: {}", self.path, self.line, self.message)
    }
}

impl ConflictReport {
    /// The working trees that could not be compared and why, if there are any; to follow a colon.
    pub fn dropped(&self) -> Option<String> {
        (self.dropped_trees > 0).then(|| {
            format!(
                "{}, whose changes the node dropped at its memory limit; each returns with its next turn",
                counted(self.dropped_trees as usize, "other working tree")
            )
        })
    }

    /// One line that also says how much was compared.
    pub fn summary(&self) -> String {
        if !self.not_checked.is_empty() {
            return format!("Not checked: {}.", self.not_checked);
        }
        let dropped = self
            .dropped()
            .map_or_else(String::new, |trees| format!(" Not compared: {trees}."));
        if self.compared_trees == 0 && self.dropped_trees == 0 {
            return "Nothing to compare: no other session of your team has reported changes to this project.".to_owned();
        }
        let more = if self.left_out > 0 {
            format!(" {} more are not listed.", self.left_out)
        } else {
            String::new()
        };
        format!(
            "{} and {}; compared with {}.{more}{dropped}",
            counted(self.conflicts.len(), "conflict"),
            counted(self.overlaps.len(), "overlap"),
            counted(self.compared_trees as usize, "other working tree"),
        )
    }
}

fn counted(count: usize, word: &str) -> String {
    format!("{count} {word}{}", if count == 1 { "" } else { "s" })
}

//! Functions behind sigils: `~k(text)` calls `sigil_k/2`.

use super::super::name_occurrences::FunctionGroup;
use crate::error::Error;

/// How their names begin.
pub(super) const SIGIL: &str = "sigil_";

/// What stands behind `~` after a rename.
///
/// # Errors
/// [`Error::RenameRefused`] when no sigil can have the new name.
pub(super) fn letters(
    new_name: &str,
    subject: &FunctionGroup,
    place: &str,
) -> Result<String, Error> {
    let letters = new_name.strip_prefix(SIGIL).filter(|letters| {
        let is_one = letters.len() == 1 && letters.starts_with(|c: char| c.is_ascii_lowercase());
        is_one || !letters.is_empty() && letters.chars().all(|c| c.is_ascii_uppercase())
    });
    letters
        .map(str::to_owned)
        .ok_or_else(|| Error::RenameRefused {
            reference: subject.reference(),
            reason: format!(
                "`~{}` calls it, so its new name must have the form sigil_x",
                subject.name.trim_start_matches(SIGIL)
            ),
            place: place.to_owned(),
        })
}

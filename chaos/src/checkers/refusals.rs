//! A client may be told to wait and try again, and nothing else: a fault of the cluster is never the client's.

use super::Findings;
use crate::history::{History, NoteOutcome};

/// Codes that a client may see while faults happen.
const EXPECTED: &[&str] = &["unavailable", "limit_reached"];

pub(super) fn check(history: &History) -> Findings {
    let mut findings = Findings::default();
    for note in &history.notes {
        let wrong = match &note.outcome {
            NoteOutcome::Unknown { code, reason } if !EXPECTED.contains(&code.as_str()) => {
                format!("{code}: {reason}")
            }
            NoteOutcome::Conflict if note.expected_seq.is_none() => {
                "a conflict, though it expected nothing".to_owned()
            }
            _ => continue,
        };
        findings.violated(format!("note {} was refused: {wrong}", note.request));
    }
    findings
}

#[cfg(test)]
mod tests {
    use super::super::history_builder::{history, note, unknown};
    use super::*;

    #[test]
    fn an_error_that_is_not_the_clients_is_found() {
        assert!(check(&history([note("a", None, unknown())], [])).clean());
        let internal = NoteOutcome::Unknown {
            code: "internal".to_owned(),
            reason: "a bug".to_owned(),
        };
        let conflict = |expected| note("b", expected, NoteOutcome::Conflict);
        let notes = [note("a", None, internal), conflict(Some(2)), conflict(None)];
        assert_eq!(check(&history(notes, [])).violations.len(), 2);
    }
}

//! A suite in which so few tests pass, also without the change, that it says nothing of the change.

use crate::{obstacles::Blocked, tally::Tally};

/// `ran` has no failure that counts. Each of the `other_files` stands for one passing test, so an answer is final only
/// when there are none.
pub fn too_few_pass(
    ran: &Tally,
    other_files: usize,
    obstacle: Option<&Blocked>,
) -> Option<Blocked> {
    let failures = ran.failures();
    let passed = ran.passed() + other_files;
    if passed == 0 && !failures.is_empty() && obstacle.is_some() {
        return obstacle.cloned();
    }
    let crashed = Vec::from_iter(failures.iter().filter(|test| test.has_crashed()));
    let message = crashed.first()?.message.as_deref().unwrap_or_default();
    let what = format!(
        "{} of {} tests crash",
        crashed.len(),
        failures.len() + passed
    );
    let error = &message[message.find("** (").unwrap_or(0)..];
    (crashed.len() > passed).then(|| Blocked::unexplained(&what, error, None))
}

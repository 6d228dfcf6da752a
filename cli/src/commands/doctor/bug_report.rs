//! Makes the checks fit for a public bug report: with the version and the system, and without secrets, the user's name and addresses.

use super::{Check, ok};
use std::collections::BTreeMap;

const SECRET_WORDS: [&str; 6] = ["KEY", "TOKEN", "SECRET", "PASS", "HEADER", "CREDENTIAL"];
/// A shorter value would also be found in ordinary words.
const SECRET_BYTES_MIN: usize = 6;
/// The others quote the person's commands, servers and team.
const SHOWN_CHECKS: &str = "cc deps elixir git loopback mix sandbox service shell tmp tools";

pub(super) fn prepare(checks: &mut Vec<Check>, variables: &BTreeMap<String, String>) {
    for check in checks.iter_mut() {
        if SHOWN_CHECKS.split(' ').all(|name| name != check.name) {
            (check.message, check.hint) = ("(left out)".to_owned(), String::new());
        }
        check.message = redacted(&check.message, variables);
        check.hint = redacted(&check.hint, variables);
    }
    let system = format!(
        "{} on {} {}",
        env!("CARGO_PKG_VERSION"),
        std::env::consts::OS,
        std::env::consts::ARCH
    );
    checks.insert(0, ok("aiex", system));
}

fn redacted(text: &str, variables: &BTreeMap<String, String>) -> String {
    let is_secret = |name: &str| {
        SECRET_WORDS
            .iter()
            .any(|word| name.to_uppercase().contains(word))
    };
    let secrets = variables
        .iter()
        .filter(|(name, value)| is_secret(name) && value.len() >= SECRET_BYTES_MIN);
    let mut text = secrets.fold(text.to_owned(), |text, (name, value)| {
        text.replace(value, &format!("${name}"))
    });
    if let Some(home) = variables.get("HOME").filter(|home| home.len() > 1) {
        text = text.replace(home, "~");
    }
    Vec::from_iter(
        text.split(' ')
            .map(|word| if word.contains("://") { "URL" } else { word }),
    )
    .join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn secrets_addresses_and_the_home_are_taken_out() {
        let variables = [("HOME", "/home/ana"), ("DB_PASSWORD", "hunter22")]
            .map(|(name, value)| (name.to_owned(), value.to_owned()))
            .into();
        let text = "/home/ana/shop: hunter22 is wrong for ecto://ana:other@db/shop";
        assert_eq!(
            redacted(text, &variables),
            "~/shop: $DB_PASSWORD is wrong for URL"
        );
    }
}

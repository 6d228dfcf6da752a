//! Command lines without a verb: `aiex`, `aiex "a sentence"`, and the flags that other assistants have.

use std::ffi::OsString;

const OF_CHAT: [&str; 7] = [
    "-c",
    "--continue",
    "--model",
    "--plan",
    "--accept-edits",
    "--auto",
    "--effort",
];
const PRINT: [&str; 2] = ["-p", "--print"];
const RESUME: [&str; 2] = ["-r", "--resume"];

/// Puts in `chat` or `ask` where one is meant.
pub(crate) fn with_implied_verb(
    mut line: Vec<OsString>,
    is_at_terminal: impl FnOnce() -> bool,
) -> Vec<OsString> {
    let is_implied = line.get(1).map_or_else(is_at_terminal, |first| {
        let first = first.to_string_lossy();
        let flag = first.split('=').next().unwrap_or_default();
        // no verb has a blank, so a mistyped one stays an error
        !first.starts_with('-') && first.contains(char::is_whitespace)
            || [&OF_CHAT[..], &PRINT, &RESUME].concat().contains(&flag)
    });
    if !is_implied {
        return line;
    }
    let find = |line: &[OsString], flags: [&str; 2]| {
        line.iter()
            .take_while(|it| *it != "--")
            .position(|it| flags.iter().any(|flag| it == flag))
    };
    let prints = find(&line, PRINT);
    if let Some(at) = find(&line, RESUME) {
        let has_id = line
            .get(at + 1)
            .is_some_and(|it| !it.as_encoded_bytes().starts_with(b"-"));
        if has_id {
            line[at] = "--session".into();
        } else if prints.is_none() {
            line[at] = "/resume".into();
        }
    }
    match prints {
        Some(at) if line.len() == 2 => line[at] = "-".into(),
        Some(at) => drop(line.remove(at)),
        None => {}
    }
    line.insert(
        line.len().min(1),
        if prints.is_some() { "ask" } else { "chat" }.into(),
    );
    line
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn known_flags_lead_to_a_verb_that_takes_them() {
        let line = |text: &str| {
            Vec::from_iter(
                ["aiex"]
                    .into_iter()
                    .chain(text.split_whitespace())
                    .map(OsString::from),
            )
        };
        for (typed, meant) in [
            ("", "chat"),
            ("-c", "chat -c"),
            ("--auto", "chat --auto"),
            ("--plan -p why", "ask --plan why"),
            ("--model=m --resume", "chat --model=m /resume"),
            ("-r 7 -p why", "ask --session 7 why"),
            ("-p", "ask -"),
            ("-c -- -p", "chat -c -- -p"),
            ("undo", "undo"),
        ] {
            assert_eq!(with_implied_verb(line(typed), || true), line(meant));
            assert!(crate::args::parse(line(meant)).is_ok(), "{meant}");
        }
    }
}

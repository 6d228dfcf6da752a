//! Hints that name the session which the person named. Without its id they would act on the project's last one.

/// Commands of hints that act on one session.
const OF_A_SESSION: [&str; 15] = [
    "aiex publish session",
    "aiex send session",
    "aiex show worker",
    "aiex take session",
    "aiex archive session",
    "aiex cancel turn",
    "aiex compact session",
    "aiex export session",
    "aiex fork session",
    "aiex resume session",
    "aiex rewind session",
    "aiex share session",
    "aiex show session",
    "aiex unarchive session",
    "aiex undo",
];

/// Adds the id to each such command that has none.
pub(crate) fn naming(hint: &str, session_id: &str) -> String {
    let hint = hint.replace(
        "--background --continue",
        &format!("--background --session {session_id}"),
    );
    OF_A_SESSION.iter().fold(hint, |hint, command| {
        let flag = if command.ends_with("session") {
            ""
        } else {
            " --session"
        };
        let mut parts = hint.split(command);
        let mut named = parts.next().unwrap_or_default().to_owned();
        for rest in parts {
            named += command;
            if lacks_id(rest) {
                named += &format!("{flag} {session_id}");
            }
            named += rest;
        }
        named
    })
}

/// `rest` follows the command.
fn lacks_id(rest: &str) -> bool {
    let arguments = rest
        .split([';', ',', '`', '\'', '\n'])
        .next()
        .unwrap_or_default();
    let names_one = |word: &str| {
        matches!(word, "ID" | "--session" | "--undo") || uuid::Uuid::parse_str(word).is_ok()
    };
    !rest.starts_with(char::is_alphanumeric) && !arguments.split(' ').any(names_one)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_command_without_a_session_gets_it() {
        for (hint, expected) in [
            ("see: aiex show session", "see: aiex show session S"),
            (
                "aiex unarchive session; or `aiex undo` and aiex rewind session --turn 3",
                "aiex unarchive session S; or `aiex undo --session S` and aiex rewind session S --turn 3",
            ),
        ] {
            assert_eq!(naming(hint, "S"), expected);
        }
        for hint in [
            "aiex list sessions",
            "aiex resume session ID; Ctrl-C",
            "aiex undo --yes --session x",
            "aiex rewind session --undo",
            "aiex show session 0199c1d2-0000-7000-8000-000000000000",
        ] {
            assert_eq!(naming(hint, "S"), hint);
        }
    }
}

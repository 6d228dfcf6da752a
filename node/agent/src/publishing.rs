//! Recognises the calls that make a commit or send commits to others, so that the last check can run before them.

use aiex_tool_calls::{RunCommand, Tool, git_words, is_filter, redirection_targets, starts_others};

/// These Mix tasks leave the meaning of the code alone, so a check that ran before them still holds afterwards.
const TASKS_THAT_KEEP_THE_CODE: [&str; 3] = ["test", "compile", "format"];
/// A script may keep its commit message or a log in these places, which no commit takes.
const PLACES_OUTSIDE: [&str; 3] = ["$SCRATCH", "/tmp/", "/dev/"];

/// Returns true for a call that commits, pushes, or opens or merges a pull request.
pub(crate) fn publishes(tool: &Tool) -> bool {
    let Tool::RunCommand(command) = tool else {
        return matches!(tool, Tool::Commit(commit) if commit.message.is_some());
    };

    let parts = command.parts();
    let is_publishing = |words: &Vec<String>| match words[0].as_str() {
        "git" => matches!(git_subcommand(words), Some("commit" | "push")),
        "gh" | "glab" | "tea" => words
            .iter()
            .any(|word| ["create", "merge"].contains(&word.as_str())),
        _ => false,
    };

    // A script file that asks to write Git's directory may commit, although no word of the call says so.
    let hides_its_git = command.needs.contains(&aiex_contract::Need::Git)
        && parts.iter().all(|words| words[0] != "git");

    hides_its_git || parts.iter().any(is_publishing)
}

/// Returns true for a script that may change files and then commits them, so that no check can run in between.
pub(crate) fn commits_its_own_changes(command: &RunCommand) -> bool {
    let parts = command.parts();
    let is_commit = |words: &Vec<String>| git_subcommand(words) == Some("commit");
    let Some(last_commit) = parts.iter().rposition(is_commit) else {
        return false;
    };

    let is_in_project = |file: &String| !PLACES_OUTSIDE.iter().any(|place| file.starts_with(place));
    let mut redirected = parts.iter().flat_map(|words| redirection_targets(words));

    redirected.any(|file| is_in_project(&file))
        || !parts[..last_commit]
            .iter()
            .all(|words| keeps_the_code(words))
}

fn keeps_the_code(words: &[String]) -> bool {
    match words {
        [mix, task, ..] if mix == "mix" => TASKS_THAT_KEEP_THE_CODE.contains(&task.as_str()),
        [git, ..] if git == "git" => !matches!(git_subcommand(words), Some("apply" | "rm" | "mv")),
        _ => {
            starts_others(words)
                || is_filter(words)
                || RunCommand::of_words(words.to_vec()).only_reads()
        }
    }
}

fn git_subcommand(words: &[String]) -> Option<&str> {
    let (program, arguments) = words.split_first()?;
    let (name, _) = git_words::subcommand(arguments).filter(|_| program == "git")?;
    Some(name)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_script_may_not_commit_what_it_has_just_written() {
        for (script, expected) in [
            (
                "git add -A && git commit -m 'Round the total' && git push",
                false,
            ),
            (
                "cd apps/shop; mix format && mix test | tail -5 && git commit -am a",
                false,
            ),
            ("git commit -m \"$(cat <<'END'\nA title\nEND\n)\"", false),
            (
                "echo Title > $SCRATCH/message; git commit -F $SCRATCH/message",
                false,
            ),
            ("sed -i s/a/b/ lib/a.ex; git push", false),
            ("git commit -am a; sed -i s/a/b/ lib/a.ex", false),
            ("sed -i s/a/b/ lib/a.ex && git commit -am a", true),
            ("echo x >> lib/a.ex; git -C . commit -am a", true),
            (
                "mix phx.gen.html A B c && git add . && git commit -m a",
                true,
            ),
            ("git apply a.patch; git commit -am a", true),
        ] {
            let command = RunCommand::of_words(["sh", "-c", script].map(str::to_owned).into());
            assert_eq!(commits_its_own_changes(&command), expected, "{script}");
        }
    }
}

//! What stands above a question: the plan of a call, or the grants that a check needs. Nothing of it is hidden or cut.

use super::diff::painted;
use super::preview::preview;
use crate::output::printable;
use crate::theme::Theme;
use aiex_contract::{PLAN_DIGITS, PlannedChange, PlannedCommit, PlannedEffect};
use aiex_display::joined_words;
pub(crate) use aiex_display::{command_line, one_line, visible};
use aiex_tools::{Grant, ToolCall};

/// Changed or created files that a summary names; more are counted. Deleted ones are always named.
const NAMED_MAX: usize = 40;

/// The plan of a call; without one, as with programs of earlier releases, what its arguments say.
pub(crate) fn plan_or_preview(
    plan: Option<&PlannedEffect>,
    call: &ToolCall,
    theme: Theme,
) -> String {
    plan.map_or_else(
        || preview(&call.name, &call.arguments, theme),
        |plan| drawn(plan, theme),
    )
}

/// Every file with its diff, or the exact command.
pub(crate) fn drawn(plan: &PlannedEffect, theme: Theme) -> String {
    let lines = match plan {
        PlannedEffect::Change { files } => {
            let mut lines = Vec::from_iter(files.iter().map(|file| file_lines(file, theme)));
            // the first ones may have left the screen
            lines.extend((files.len() > 1).then(|| theme.strong(&summary(files).join("\n"))));
            lines.join("\n")
        }
        PlannedEffect::Command {
            argv,
            env,
            background,
            port,
            ..
        } => {
            let lines = match &argv[..] {
                // quoted again, each `'` of a script would be `'\''`
                [shell, option, script]
                    if option == "-c" && shell.ends_with("sh") && script.contains(['\'', '\n']) =>
                {
                    let lines = script
                        .split('\n')
                        .map(|line| format!("\n│ {}", one_line(line)));
                    joined_words(&argv[..2], env, "") + &String::from_iter(lines)
                }
                _ => joined_words(argv, env, "\n│ "),
            };
            let lines = lines.lines().map(|line| theme.strong(line));
            let remark = background.then(|| theme.warning(&in_background(*port)));
            Vec::from_iter(lines.chain(remark)).join("\n")
        }
        PlannedEffect::Commit(commit) => {
            let diff = (!commit.diff.is_empty()).then(|| painted(&commit.diff, theme));
            let summary = commit_summary(commit)
                .into_iter()
                .map(|line| theme.strong(&line));
            Vec::from_iter(diff.into_iter().chain(summary)).join("\n")
        }
        PlannedEffect::Call {
            name, arguments, ..
        } => {
            format!("{} {}", theme.strong(&one_line(name)), visible(arguments))
        }
    };
    let hooks = plan
        .access()
        .filter(|it| !it.hooks_diff.is_empty())
        .map(|it| painted(&it.hooks_diff, theme));
    let lines = Vec::from_iter(
        [lines]
            .into_iter()
            .chain(hooks)
            .chain(access_lines(plan).iter().map(|it| theme.warning(it))),
    )
    .join("\n");
    format!("  {}", lines.replace('\n', "\n  "))
}

/// The diff of each file that a recorded plan changes.
pub(crate) fn planned_diffs(plan: &aiex_contract::Content, theme: Theme) -> Option<Vec<String>> {
    let plan: aiex_contract::CallPlan = serde_json::from_str(plan.text()?).ok()?;
    let PlannedEffect::Change { files } = plan.effect else {
        return None;
    };
    let indented = |file| format!("  {}", file_lines(file, theme).replace('\n', "\n  "));
    Some(files.iter().map(indented).collect())
}

/// All that would happen, in one line.
pub(crate) fn title(plan: &PlannedEffect) -> String {
    // first, as a long title is cut
    [
        access_lines(plan).into_iter().rev().collect(),
        vec![effect_title(plan)],
    ]
    .concat()
    .join(" · ")
}

/// What goes beyond the sandbox.
pub(crate) fn access_lines(plan: &PlannedEffect) -> Vec<String> {
    plan.access()
        .into_iter()
        .flat_map(|it| it.lines())
        .map(|it| one_line(&it))
        .collect()
}

/// Why hooks and the person's settings want a yes.
pub(crate) fn caution_lines(cautions: &[String]) -> Vec<String> {
    let texts = cautions
        .iter()
        .map(|caution| format!("Asked because {caution}"));
    texts
        .flat_map(|text| Vec::from_iter(text.lines().map(one_line)))
        .collect()
}

fn effect_title(plan: &PlannedEffect) -> String {
    match plan {
        PlannedEffect::Change { files } => summary(files).join("; "),
        PlannedEffect::Command {
            argv,
            env,
            background: false,
            ..
        } => format!("Run {}", command_line(argv, env)),
        PlannedEffect::Command {
            argv, env, port, ..
        } => format!("Run {}; {}", command_line(argv, env), in_background(*port)),
        PlannedEffect::Commit(commit) => commit_summary(commit).join("; "),
        PlannedEffect::Call {
            name, arguments, ..
        } => one_line(&format!("Call {name} {arguments}")),
    }
}

/// Files, message and branch.
pub(crate) fn commit_summary(commit: &PlannedCommit) -> Vec<String> {
    let branch = match (commit.is_new_branch, one_line(&commit.branch)) {
        (true, name) => format!("the new branch {name}"),
        (false, name) if name.is_empty() => "a detached HEAD".to_owned(),
        (false, name) => format!("the branch {name}"),
    };
    let Some(message) = &commit.message else {
        return vec![format!("Switch to {branch}")];
    };
    let mut lines = vec![one_line(&commit.files.join(", "))];
    lines.extend(message.lines().map(|line| format!("│ {}", one_line(line))));
    lines.push(format!(
        "Commit to {branch} as {}",
        one_line(&commit.author)
    ));
    lines
}

fn in_background(port: Option<u16>) -> String {
    let reached = port.map(|port| format!(", with its port {port} open on localhost"));
    format!(
        "it keeps running in the background{}",
        reached.unwrap_or_default()
    )
}

/// A line for each thing that happens to files; deletions come last, next to the question.
pub(crate) fn summary(files: &[PlannedChange]) -> Vec<String> {
    let lines = ["Change", "Create", "Delete"]
        .into_iter()
        .filter_map(|wanted| {
            let paths = files.iter().filter(|file| verb(file) == wanted);
            let paths = Vec::from_iter(paths.map(|file| one_line(&file.path)));
            if paths.len() > NAMED_MAX && wanted != "Delete" {
                return Some(format!("{wanted} {} files", paths.len()));
            }
            (!paths.is_empty()).then(|| format!("{wanted} {}", paths.join(", ")))
        });
    lines.collect()
}

/// The command that approves exactly this plan; the digest is empty without one.
pub(crate) fn approve_command(call_id: &str, digest: &str) -> String {
    let plan = if digest.is_empty() {
        String::new()
    } else {
        format!(" --plan {digest:.PLAN_DIGITS$}")
    };
    one_line(&format!("aiex approve call {call_id}{plan}"))
}

/// What the project's code would be allowed to do.
pub(crate) fn grants_preview(grants: &[Grant]) -> String {
    let lines = grants
        .iter()
        .map(|it| format!("\n    - {}", printable(&it.consequence())));
    let who = if matches!(grants, [Grant::File(_) | Grant::Skip(_), ..]) {
        "It"
    } else {
        "Its code"
    };
    let why = if grants.iter().all(|it| matches!(it, Grant::Check(_))) {
        "The project's .aiex.toml asks to run its own check commands"
    } else if grants.iter().all(|grant| matches!(grant, Grant::Skip(_))) {
        "The change stops running tests that passed before"
    } else if grants.iter().all(|it| matches!(it, Grant::File(_))) {
        "The model wants an ignored file whose name suggests secrets"
    } else {
        "The project needs more access to be compiled and tested in the sandbox"
    };
    format!(
        "  {why}. {who} would be allowed to:{}\n  The answer is saved for this project; see: aiex list grants",
        lines.collect::<String>()
    )
}

const fn verb(file: &PlannedChange) -> &'static str {
    match (&file.before, &file.after) {
        (None, _) => "Create",
        (_, None) => "Delete",
        _ => "Change",
    }
}

fn file_lines(file: &PlannedChange, theme: Theme) -> String {
    let path = one_line(&file.path);
    let heading = match (&file.before, &file.after) {
        (None, _) => theme.strong(&format!("{path} new file")),
        (_, None) => theme.bad(&format!("{path} will be deleted")),
        _ => theme.strong(&path),
    };
    match file.diff.as_deref() {
        Some("") => heading,
        Some(diff) => format!("{heading}\n{}", painted(diff, theme)),
        None => format!(
            "{heading}\n{}",
            theme.warning("(its diff is not shown: the change is too large)")
        ),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_plan_hides_nothing() {
        let changes = [
            (
                "a\n.ex",
                Some("one\r\n"),
                Some("\u{202e}two\u{1b}[2K\rx\r\n"),
            ),
            ("empty", Some(""), None),
        ];
        let plan = aiex_tools::planned_changes(changes.into_iter());
        let shown = drawn(&plan, Theme::default());
        for wanted in [
            "a<U+000A>.ex",
            "-one\n",
            "+<U+202E>two<U+001B>[2K<U+000D>",
            "empty will be deleted",
        ] {
            assert!(shown.contains(wanted), "{wanted} in {shown}");
        }
        assert_eq!(title(&plan), "Change a<U+000A>.ex; Delete empty");
        let argv = ["mix", "run", "-e", "IO.puts('a b')\n", ""].map(str::to_owned);
        let env = [("MIX_ENV".to_owned(), "prod".to_owned())].into();
        assert_eq!(
            command_line(&argv, &env),
            r"MIX_ENV=prod mix run -e 'IO.puts('\''a b'\'')<U+000A>' ''"
        );
    }
}

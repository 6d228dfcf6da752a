//! The words of a task's commits, of its pull request, and of its answers there. Pure.

use aiex_contract::background::{
    BackgroundStatus, ForgeAccess, Publication, TaskResult, TurnStory,
};
use aiex_contract::forge_text::{self, code, line, quote};
use aiex_forge::PullRequest;

/// GitHub takes 65,536 characters in all.
const SUMMARY_BYTES_MAX: usize = 20_000;

fn with_changes(status: &BackgroundStatus) -> impl Iterator<Item = &TurnStory> {
    status
        .work()
        .into_iter()
        .flat_map(|it| &it.stories)
        .filter(|it| it.has_changes)
}

/// A headline that was cut ends with its first sentence, or with a whole word.
fn subject(status: &BackgroundStatus, story: Option<&TurnStory>) -> String {
    let asked = story
        .map(|it| &it.asked)
        .filter(|it| !it.is_empty())
        .unwrap_or(&status.title);
    match asked
        .strip_suffix('…')
        .map(|it| (it.split_once(". "), it.rsplit_once(' ')))
    {
        Some((Some((sentence, _)), _)) => sentence.to_owned(),
        Some((None, Some((words, _)))) => format!("{words} …"),
        _ => asked.clone(),
    }
}

pub(crate) fn commit_message(status: &BackgroundStatus, is_merge: bool) -> String {
    let subjects = with_changes(status)
        .filter(|it| !it.is_published)
        .map(|it| subject(status, Some(it)));
    subjects
        .reduce(|all, next| all + "\n\n" + &next)
        .unwrap_or_else(|| match status.work() {
            Some(work) if is_merge => format!("Merge {}", work.branch.target),
            _ => subject(status, None),
        })
}

/// The request, where it says more than its headline, and the answer.
fn told(status: &BackgroundStatus, story: &TurnStory) -> String {
    let subject = subject(status, Some(story));
    let request = match story.request.trim() {
        whole if whole.is_empty() || whole == subject => String::new(),
        whole => format!("Request:\n\n{}\nAnswer:\n\n", quote(whole)),
    };
    format!(
        "#### {}\n\n{request}{}\n",
        line(&subject),
        quote(&story.answer)
    )
}

/// The first turn and the newest ones that fit, and what is left out. `dropped` turns are missing already.
fn within_limit(turns: &[String], dropped: usize) -> String {
    let Some((first, mut later)) = turns.split_first() else {
        return String::new();
    };
    let mut left_out = dropped;
    while later.len() > 1 && first.len() + later.concat().len() > SUMMARY_BYTES_MAX {
        later = &later[1..];
        left_out += 1;
    }
    let gap = match left_out {
        0 => String::new(),
        1 => "*1 turn is left out here for length.*\n\n".to_owned(),
        _ => format!("*{left_out} turns are left out here for length.*\n\n"),
    };
    let whole = format!("{first}{gap}{}", later.concat());
    let end = whole.floor_char_boundary(SUMMARY_BYTES_MAX + gap.len());
    let lines = whole[..end].rsplit_once('\n').unwrap_or_default().0;
    if end < whole.len() {
        format!("{lines}\n\n*The rest is left out for length.*")
    } else {
        lines.to_owned()
    }
}

fn signature(session: &str, forge: &ForgeAccess) -> String {
    match &forge.console_url {
        Some(url) => format!(
            "\n\nWritten by a model. [The session in Aiex]({url}/console/sessions/{session}) has every step."
        ),
        None => format!("\n\nWritten by a model. `aiex show session {session}` has every step."),
    }
}

/// The result of the commit that was pushed, and a sentence about it.
fn result_of(status: &BackgroundStatus, pushed: &Publication) -> (TaskResult, String) {
    let report = status
        .work()
        .and_then(|it| it.present_report())
        .map(|it| &it.1);
    let (result, why) = match (report, &pushed.doubt) {
        // the names of the sender's own files stay in the session
        (Some(it), Some(doubt)) if it.checks == TaskResult::Passed => (
            TaskResult::Unchecked,
            doubt.split(": ").next().unwrap_or_default(),
        ),
        (Some(it), _) => (it.checks, &*it.reason),
        (None, _) => (
            TaskResult::Unchecked,
            "the whole suite runs only from feature level 5",
        ),
    };
    let mut sentence = format!("Of commit {}", code(&format!("{:.12}", pushed.commit)));
    if let Some(base) = &pushed.base {
        sentence += &format!(
            ", which has {} at {}",
            code(&base.branch),
            code(&format!("{:.12}", base.commit))
        );
    }
    if !why.is_empty() {
        sentence += &format!(": {}", line(why));
    }
    if let Some(why) = pushed.base.as_ref().and_then(|it| it.not_merged.as_ref()) {
        sentence += &format!(
            ". It is behind that branch, whose newer commits were not merged: {}",
            line(why)
        );
    }
    (result, sentence + ".")
}

/// The comment that answers the last turn.
pub(crate) fn answer(
    status: &BackgroundStatus,
    session: &str,
    forge: &ForgeAccess,
    pushed: Option<&Publication>,
) -> String {
    let work = status.work().cloned().unwrap_or_default();
    let story = work.stories.last().cloned().unwrap_or_default();
    let mut text = format!(
        "#### {}\n\n{}\n",
        line(&subject(status, Some(&story))),
        quote(&story.answer)
    );
    if !story.has_changes {
        text += "This turn changed no file. ";
    }
    text += &match pushed.map(|it| result_of(status, it)) {
        Some((TaskResult::Unchanged, _)) => String::new(),
        Some((result, sentence)) => format!("**Result: {}.** {sentence}", result.as_str()),
        None => "Nothing was pushed.".to_owned(),
    };
    for part in &work.branch.unread {
        text += &format!("\n\nThe model did not get {}.", line(part));
    }
    text + &signature(session, forge)
}

pub(crate) fn of(
    status: &BackgroundStatus,
    session: &str,
    forge: &ForgeAccess,
    pushed: &Publication,
    target: &str,
) -> PullRequest {
    let told = Vec::from_iter(with_changes(status).map(|it| told(status, it)));
    let dropped = status.work().and_then(|work| work.dropped_stories.as_ref());
    let mut summary = within_limit(&told, dropped.map_or(0, |turns| turns.count));
    let closing = with_changes(status)
        .flat_map(|it| forge_text::closing_lines(&it.request))
        .chain(
            dropped
                .into_iter()
                .flat_map(|turns| turns.closing_lines.clone()),
        );
    for line in std::collections::BTreeSet::from_iter(closing) {
        summary += &format!("\n\n{line}");
    }
    summary += &signature(session, forge);
    let mut sections =
        Vec::from_iter((!told.is_empty()).then(|| (format!("session {session}"), summary)));
    let report = status
        .work()
        .and_then(|it| it.present_report())
        .map(|it| &it.1);
    let (result, sentence) = result_of(status, pushed);
    if result != TaskResult::Unchanged {
        let evidence = report
            .map(|it| forge_text::verdict(&it.verdict))
            .unwrap_or_default();
        sections.push((
            "result".to_owned(),
            format!(
                "### Result: {}\n\n{sentence}\n\n{evidence}",
                result.as_str()
            ),
        ));
    }
    PullRequest {
        branch: pushed.branch.clone(),
        target: target.to_owned(),
        title: subject(status, with_changes(status).next()),
        sections,
        is_draft: match report {
            None => status.work().map(|it| it.unverified.is_some()),
            Some(_) => (result != TaskResult::Unchanged).then_some(result != TaskResult::Passed),
        },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_text_keeps_the_newest_turn_and_says_what_is_left_out() {
        let long = "line\n".repeat(SUMMARY_BYTES_MAX / 4);
        let text = |turns: &[&str], dropped| {
            let turns = Vec::from_iter(turns.iter().map(|turn| format!("{turn}\n\n")));
            within_limit(&turns, dropped)
        };
        assert_eq!(text(&["first", "last"], 0), "first\n\nlast\n");
        assert_eq!(
            text(&["first", long.as_str(), "last"], 2),
            "first\n\n*3 turns are left out here for length.*\n\nlast\n"
        );
        assert!(text(&[long.as_str()], 0).ends_with("line\n\n*The rest is left out for length.*"));
    }
}

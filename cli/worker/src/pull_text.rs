//! The words of a task's commits and of its pull request. Pure.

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

pub(crate) fn commit_message(status: &BackgroundStatus) -> String {
    let subjects = with_changes(status)
        .filter(|it| !it.is_published)
        .map(|it| subject(status, Some(it)));
    subjects
        .reduce(|all, next| all + "\n\n" + &next)
        .unwrap_or_else(|| subject(status, None))
}

pub(crate) fn of(
    status: &BackgroundStatus,
    session: &str,
    forge: &ForgeAccess,
    pushed: &Publication,
    target: &str,
) -> PullRequest {
    let told = String::from_iter(with_changes(status).flat_map(|it| {
        [
            "#### ".to_owned(),
            line(&subject(status, Some(it))),
            "\n\n".to_owned(),
            quote(&it.answer),
            "\n".to_owned(),
        ]
    }));
    let mut summary = told[..told.floor_char_boundary(SUMMARY_BYTES_MAX)]
        .rsplit_once('\n')
        .unwrap_or_default()
        .0
        .to_owned();
    summary += &match &forge.console_url {
        Some(url) => format!(
            "\n\nWritten by a model. [The session in Aiex]({url}/console/sessions/{session}) has every step."
        ),
        None => format!("\n\nWritten by a model. `aiex show session {session}` has every step."),
    };
    let mut sections =
        Vec::from_iter((!told.is_empty()).then(|| (format!("session {session}"), summary)));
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
    if result != TaskResult::Unchanged {
        let evidence = report
            .map(|it| forge_text::verdict(&it.verdict))
            .unwrap_or_default();
        let why = if why.is_empty() {
            String::new()
        } else {
            format!(": {}", line(why))
        };
        sections.push((
            "result".to_owned(),
            format!(
                "### Result: {}\n\nOf commit {}{why}.\n\n{evidence}",
                result.as_str(),
                code(&format!("{:.12}", pushed.commit))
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

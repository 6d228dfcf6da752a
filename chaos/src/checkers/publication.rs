//! A task delivers one commit with its change, and one pull request; and it names both.

use super::Findings;
use crate::history::History;

pub(super) fn check(history: &History) -> Findings {
    let mut findings = Findings::default();
    for task in &history.published {
        if task.state != "done"
            || task.commits != [&*task.commit]
            || task.pull_requests != [&*task.pull_request]
            || task.effects != 1
        {
            findings.violated(format!("{task:?}"));
        }
    }
    findings
}

#[cfg(test)]
mod tests {
    use crate::history::{History, PublishedTask};

    #[test]
    fn whatever_is_missing_doubled_or_misnamed_is_found() {
        let faults: [fn(&mut PublishedTask); 7] = [
            |_| {},
            |it| it.state = "failed".into(),
            |it| it.commits.push("d".into()),
            |it| it.commit = "d".into(),
            |it| it.pull_requests.clear(),
            |it| it.pull_requests.push("2".into()),
            |it| it.effects = 2,
        ];
        for (number, spoil) in faults.into_iter().enumerate() {
            let mut task = PublishedTask {
                session: "s".into(),
                state: "done".into(),
                commit: "c".into(),
                pull_request: "1".into(),
                commits: vec!["c".into()],
                pull_requests: vec!["1".into()],
                effects: 1,
            };
            spoil(&mut task);
            assert_eq!(
                super::check(&History {
                    published: vec![task],
                    ..History::default()
                })
                .clean(),
                number == 0
            );
        }
    }
}

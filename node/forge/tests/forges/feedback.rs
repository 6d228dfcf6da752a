//! Comments, logs and states as GitHub and GitLab give them.

use crate::mocks::{mock, seen};
use aiex_contract::background::PullChecks;
use aiex_forge::{ForgeKind, PullFeedback, PullState};
use serde_json::{Value, json};

const EARLIER: &str = "2027-01-02T10:00:00Z";
const LATER: &str = "2027-01-02T12:00:00+01:00";

/// An earlier turn has read up to [`EARLIER`].
async fn read(kind: ForgeKind, answers: Vec<(u16, Value)>) -> PullFeedback {
    let (count, scratch) = (answers.len(), tempfile::tempdir().unwrap());
    let (repository, requests) = mock(kind, "acme/app", answers);
    let all = repository
        .feedback(scratch.path(), (1, "abc"), 1_798_884_000)
        .await
        .unwrap();
    assert_eq!(seen(&requests).len(), count);
    all
}

#[tokio::test]
async fn github_hears_who_may_write_and_gives_the_end_of_a_log() {
    let thread = |body: &str, who, at| {
        let said = json!({"body": body, "author": {"login": who}, "publishedAt": at, "diffHunk": "@@ -1 +0 @@\n-def gone"});
        json!({"isResolved": body == "resolved", "path": "a.ex", "originalLine": 1, "diffSide": "LEFT", "comments": {"nodes": [said]}})
    };
    let threads = [
        thread("new", "ana", LATER),
        thread("old", "ana", EARLIER),
        thread("resolved", "ana", EARLIER),
        thread("<!-- aiex: answer 1 -->", "bot", EARLIER),
        thread("strange", "eve", EARLIER),
    ];
    let log = format!(
        "{}{EARLIER} \u{1b}[31mbad s3cret\u{1b}[0m\n{EARLIER} ##[error]exit 1\ncleanup\n",
        "noise\n".repeat(200_000)
    );
    let all = read(ForgeKind::Github, vec![
        (200, json!({"data": {"repository": {"pullRequest": {"reviewThreads": {"totalCount": 7, "nodes": threads}}}}})),
        (200, json!({"permission": "write"})),
        (200, json!({"permission": "read"})),
        (200, json!({"statuses": [{"state": "success"}]})),
        (403, json!({"message": "Resource not accessible"})),
        (200, json!({"workflow_runs": [{"id": 5, "conclusion": "failure"}]})),
        (200, json!({"jobs": [{"id": 6, "name": "ci", "conclusion": "failure"}]})),
        (302, json!("")),
        (200, json!(log)),
    ]).await;
    assert_eq!(
        json!(all.comments[1]),
        json!({"author": "ana", "at": "2027-01-02T11:00:00Z", "new": true, "text": "new", "path": "a.ex", "removed_line": 1, "hunk": "@@ -1 +0 @@\n-def gone"})
    );
    assert!(all.comments.len() == 2 && !all.comments[0].is_new);
    let end = &all.checks[0].end_of_log;
    assert!(
        end.len() < 7_000 && end.ends_with("noise\nbad [token]\n##[error]exit 1\n"),
        "{end}"
    );
    let unread = all.unread.join("\n");
    for part in [
        "2 threads older",
        "1 comment of people or bots without write access",
        "needs Checks: read",
    ] {
        assert!(unread.contains(part), "{unread}");
    }
}

#[tokio::test]
async fn gitlab_hears_developers_and_gives_a_trace() {
    let note = |body: &str, who| json!({"body": body, "resolved": body == "resolved", "author": {"id": who}});
    let job = json!({"id": 9, "name": "ci", "status": "failed", "target_url": null});
    let retried = |id, status| json!({"id": id, "name": "lint", "status": status});
    let all = read(ForgeKind::Gitlab, vec![
        (200, json!([{"notes": [note("open", 1), note("resolved", 1), note("of a reporter", 2)]}])),
        (200, json!([])),
        (200, json!({"access_level": 30})),
        (200, json!({"access_level": 20})),
        (200, json!([job, retried(7, "failed"), retried(8, "success"), {"status": "failed", "allow_failure": true}])),
        (200, json!("1 test, 1 failure")),
    ]).await;
    assert_eq!(
        (all.comments.len(), all.checks.len(), all.unread.len()),
        (1, 1, 1)
    );
    assert_eq!(
        (&*all.comments[0].text, &*all.checks[0].end_of_log),
        ("open", "1 test, 1 failure\n")
    );
}

#[tokio::test]
async fn five_hundred_pull_requests_take_ten_requests_at_github() {
    let open = json!({"state": "OPEN", "mergeable": "CONFLICTING", "baseRef": {"target": {"oid": "abc"}},
        "commits": {"nodes": [{"commit": {"statusCheckRollup": {"state": "FAILURE"}}}]},
        "latestOpinionatedReviews": {"nodes": [{"state": "CHANGES_REQUESTED", "submittedAt": EARLIER}]}});
    let mut pulls = Value::from_iter((0..500).map(|it| (format!("p{it}"), open.clone())));
    (pulls["p1"], pulls["p2"]) = (json!({"state": "MERGED"}), Value::Null);
    let answer = json!({"data": {"repository": pulls}, "errors": [{"message": "Could not resolve to a PullRequest"}]});
    let (repository, requests) = mock(ForgeKind::Github, "acme/app", vec![(200, answer); 10]);
    let mut all = Vec::new();
    for numbers in Vec::from_iter(0..500).chunks(repository.kind.pulls_at_once()) {
        all.extend(repository.see_pulls(numbers).await.unwrap());
    }
    assert_eq!(
        (all.len(), seen(&requests).len(), all[1].state),
        (499, 10, PullState::Merged)
    );
    let first = &all[0];
    assert_eq!(
        (
            first.has_conflicts,
            first.checks,
            first.changes_requested_unix_s,
            &*first.target_tip
        ),
        (true, Some(PullChecks::Failed), Some(1_798_884_000), "abc")
    );
}

#[tokio::test]
async fn checks_that_github_hides_differ_from_no_checks() {
    let open =
        json!({"state": "OPEN", "commits": {"nodes": [{"commit": {"statusCheckRollup": null}}]}});
    let error = json!({"message": "Resource not accessible", "path": ["repository", "p1", "commits", "nodes", 0, "commit", "statusCheckRollup"]});
    let answer = json!({"data": {"repository": {"p1": open, "p2": open}}, "errors": [error]});
    let (repository, _requests) = mock(ForgeKind::Github, "acme/app", vec![(200, answer)]);
    let all = repository.see_pulls(&[1, 2]).await.unwrap();
    assert_eq!(
        all[0].unread,
        ["the checks, for which the token needs Commit statuses: read and Checks: read"]
    );
    assert!(all[1].unread.is_empty());
}

fn open_pull() -> Value {
    json!({"number": 1, "iid": 1, "state": "opened", "html_url": "https://git.test/1", "web_url": "https://git.test/1"})
}

#[tokio::test]
async fn each_refused_part_is_named_at_gitlab_and_gitea() {
    for (kind, parts) in [
        (
            ForgeKind::Gitlab,
            &["the base branch", "the reviews", "the pipeline"][..],
        ),
        (ForgeKind::Gitea, &["the checks", "the reviews"]),
    ] {
        let answers = vec![(200, open_pull()), (403, json!({})), (403, json!({}))];
        let (repository, _requests) = mock(kind, "acme/app", answers);
        let unread = repository.see_pulls(&[1]).await.unwrap().remove(0).unread;
        assert_eq!(unread.len(), parts.len(), "{unread:?}");
        assert!(
            unread
                .iter()
                .zip(parts)
                .all(|(line, part)| line.starts_with(part)),
            "{unread:?}"
        );
    }
}

#[tokio::test]
async fn a_turn_reads_up_to_the_request_for_changes_at_gitlab() {
    let note = |who, at| json!({"system": true, "author": {"id": who}, "created_at": at});
    let (repository, _requests) = mock(
        ForgeKind::Gitlab,
        "acme/app",
        vec![
            (200, open_pull()),
            (200, json!({})),
            (
                200,
                json!([{"state": "requested_changes", "user": {"id": 1}}]),
            ),
            (
                200,
                json!([
                    note(2, "2027-01-03T10:00:00Z"),
                    note(1, LATER),
                    note(1, EARLIER)
                ]),
            ),
        ],
    );
    let polled = repository.see_pulls(&[1]).await.unwrap();
    let threads = json!([{"notes": [note(1, LATER)]}]);
    let turn = read(
        ForgeKind::Gitlab,
        vec![(200, threads), (200, json!([])), (200, json!([]))],
    )
    .await;
    assert_eq!(polled[0].changes_requested_unix_s, Some(turn.newest_unix_s));
}

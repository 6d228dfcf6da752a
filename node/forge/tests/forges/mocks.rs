//! GitHub, GitLab and failing forges as scripted responses on a loopback port.

use crate::{BRANCH, fails, pull_request};
use aiex_forge::ForgeFailure::{RateLimited, Refused, Unreachable};
use aiex_forge::{ForgeKind, ForgeRepository};
use serde_json::{Value, json};
use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::sync::mpsc::{Receiver, channel};
use std::time::Duration;

const WEB_URL: &str = "https://git.test/pull/1";

pub(crate) fn mock(
    kind: ForgeKind,
    path: &str,
    responses: Vec<(u16, Value)>,
) -> (ForgeRepository, Receiver<(String, Value)>) {
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}/{path}", listener.local_addr().unwrap());
    let (sender, requests) = channel();
    std::thread::spawn(move || {
        let mut responses = responses.into_iter();
        for stream in listener.incoming() {
            let mut stream = BufReader::new(stream.unwrap());
            let head: Vec<_> = stream
                .by_ref()
                .lines()
                .map(Result::unwrap)
                .take_while(|line| !line.is_empty())
                .collect();
            let length = head
                .iter()
                .find_map(|line| line.strip_prefix("content-length: ")?.parse().ok());
            let mut body = vec![0; length.unwrap_or(0)];
            stream.read_exact(&mut body).unwrap();
            let _ = sender.send((
                head[0].replace(" HTTP/1.1", ""),
                serde_json::from_slice(&body).unwrap_or_default(),
            ));
            if let Some((status, body)) = responses.next() {
                let body = body
                    .as_str()
                    .map_or_else(|| body.to_string(), str::to_owned);
                let _ = write!(
                    stream.get_mut(),
                    "HTTP/1.1 {status} X\r\nConnection: close\r\nRetry-After: 7\r\nLocation: /moved\r\nContent-Type: text/plain\r\n\r\n{body}"
                );
            }
        }
    });
    (
        ForgeRepository {
            kind,
            url,
            api_url: None,
            token: "s3cret\n".into(),
        },
        requests,
    )
}

#[tokio::test]
async fn failures_are_classified_and_quoted_without_the_token() {
    let scratch = tempfile::tempdir().unwrap();
    let check_out = |repository: &ForgeRepository| {
        repository.check_out(scratch.path(), "", &scratch.path().join("files"))
    };
    for (status, kind) in [
        (302, Refused),
        (403, Refused),
        (429, RateLimited(Duration::from_secs(7))),
        (503, Unreachable),
    ] {
        let body = json!({"errors": [{"message": "not s3cret ".repeat(500)}]});
        let (repository, requests) = mock(ForgeKind::Github, "acme/app", vec![(status, body); 2]);
        // Git does not pass the header on
        let of_git = if status == 429 {
            RateLimited(Duration::from_secs(60))
        } else {
            kind
        };
        for (result, kind) in [
            (repository.pull_request(1).await.map(drop), kind),
            (check_out(&repository).map(drop), of_git),
        ] {
            let error = fails(result, kind, "not [token]");
            assert!(error.message.len() < 800 && !error.message.contains("s3cret"));
            assert!(error.hint.ends_with("`aiex publish session`"));
        }
        assert_eq!(requests.try_iter().count(), 2);
    }
    let (mut silent, _requests) = mock(ForgeKind::Github, "acme/app", vec![]);
    fails(check_out(&silent), Unreachable, "cannot read");
    fails(
        silent.open_pull_request(&pull_request()).await,
        Unreachable,
        "cannot call",
    );
    silent.url = format!("file://{}", scratch.path().display());
    fails(check_out(&silent), Refused, "HTTP or HTTPS");
}

#[expect(
    clippy::print_stdout,
    reason = "to be compared with an API description"
)]
pub(crate) fn seen(requests: &Receiver<(String, Value)>) -> Vec<(String, Value)> {
    requests
        .try_iter()
        .inspect(|it| println!("{}", json!(it)))
        .collect()
}

fn at_github(draft: bool, body: &str) -> Value {
    json!({"number": 1, "node_id": "PR_1", "state": "open", "title": "Theirs", "head": {"ref": BRANCH}, "html_url": WEB_URL, "draft": draft, "body": body})
}

#[tokio::test]
async fn github_without_drafts_gives_the_pull_request_of_a_concurrent_attempt() {
    let no_drafts = json!({"message": "Draft pull requests are not supported in this repository."});
    let (repository, requests) = mock(
        ForgeKind::Github,
        "acme/app",
        vec![
            (422, no_drafts),
            (422, json!({})),
            (200, json!([at_github(false, "")])),
        ],
    );
    assert_eq!(
        repository
            .open_pull_request(&pull_request())
            .await
            .unwrap()
            .url,
        WEB_URL
    );
    let requests = seen(&requests);
    assert!(requests[0].1["draft"] == true && requests[1].1["title"] == "WIP: Fix it");
    assert_eq!(
        requests[2].0,
        "GET /api/v3/repos/acme/app/pulls?head=acme:aiex%2Fs1&per_page=50&state=all&page=1"
    );
}

#[tokio::test]
async fn only_our_own_draft_becomes_ready_and_the_text_of_others_stays() {
    let old = "Mine.\r\n\r\n<!-- aiex: result -->old<!-- aiex: end of result -->";
    for (was_draft, mark, is_draft, mutation) in [
        (false, "", true, "convertPullRequestToDraft"),
        (
            true,
            "<!-- aiex: draft -->",
            false,
            "markPullRequestReadyForReview",
        ),
        (true, "", false, ""),
    ] {
        let (repository, requests) = mock(
            ForgeKind::Github,
            "acme/app",
            vec![(200, at_github(was_draft, &format!("{old}{mark}"))); 3],
        );
        let wanted = aiex_forge::PullRequest {
            is_draft: Some(is_draft),
            ..pull_request()
        };
        repository
            .update_pull_request(&repository.pull_request(1).await.unwrap(), &wanted)
            .await
            .unwrap();
        let requests = seen(&requests);
        let body = requests
            .iter()
            .find_map(|it| it.1["body"].as_str())
            .unwrap();
        assert!(
            body.starts_with("Mine.\n\n<!-- aiex: result -->\n\nDone.")
                && body.contains("aiex: draft") == is_draft,
            "{body}"
        );
        assert_eq!(
            requests
                .iter()
                .filter_map(|it| it.1["query"].as_str())
                .any(|it| it.contains(mutation)),
            !mutation.is_empty()
        );
    }
}

#[tokio::test]
async fn gitlab_ignores_forks_and_marks_a_draft_in_its_title() {
    let from = |id| json!({"iid": id, "title": "Fix it", "source_branch": BRANCH, "source_project_id": id, "target_project_id": 1, "web_url": WEB_URL});
    let (mut repository, requests) = mock(
        ForgeKind::Gitlab,
        "git/acme/team/app",
        [
            vec![(409, json!({})), (200, json!([from(2), from(1)]))],
            vec![(200, from(1)); 2],
        ]
        .concat(),
    );
    repository.api_url = Some(repository.url.replace("acme/team/app", "api/v4/"));
    let pull = repository.open_pull_request(&pull_request()).await.unwrap();
    repository
        .update_pull_request(&pull, &pull_request())
        .await
        .unwrap();
    let requests = seen(&requests);
    assert_eq!(
        requests[3].0,
        "PUT /git/api/v4/projects/acme%2Fteam%2Fapp/merge_requests/1"
    );
    assert!(
        [0, 3]
            .iter()
            .all(|it| requests[*it].1["title"] == "Draft: Fix it")
    );
}

#[tokio::test]
async fn a_github_app_gets_a_token_for_one_repository() {
    let (mut repository, requests) = mock(
        ForgeKind::Github,
        "acme/app",
        vec![(200, json!({"id": 7})), (201, json!({"token": "issued"}))],
    );
    fails(
        repository.clone().signed_in(Some("1")).await,
        Refused,
        "private key",
    );
    let key = std::process::Command::new("openssl")
        .args(["genrsa", "-traditional", "2048"])
        .output()
        .unwrap()
        .stdout;
    repository.token = String::from_utf8(key).unwrap().replace('\n', "\r\n").into();
    assert_eq!(
        secrecy::ExposeSecret::expose_secret(&repository.signed_in(Some("1")).await.unwrap().token),
        "issued"
    );
    assert_eq!(
        seen(&requests)[1],
        (
            "POST /api/v3/app/installations/7/access_tokens".into(),
            json!({"repositories": ["app"]})
        )
    );
}

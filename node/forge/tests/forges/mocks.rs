//! GitHub, GitLab and failing forges as scripted responses on a loopback port.

use crate::{BRANCH, fails, pull_request};
use aiex_forge::ForgeFailure::{Refused, Unreachable};
use aiex_forge::{ForgeKind, ForgeRepository};
use serde_json::{Value, json};
use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::sync::mpsc::{Receiver, channel};

const WEB_URL: &str = "https://git.test/pull/1";

fn mock(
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
                let _ = write!(
                    stream.get_mut(),
                    "HTTP/1.1 {status} X\r\nConnection: close\r\nLocation: /moved\r\nContent-Type: text/plain\r\n\r\n{body}"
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
async fn github_gives_the_pull_request_of_a_concurrent_attempt() {
    let found = json!([{"head": {"ref": BRANCH}, "html_url": WEB_URL}]);
    let (repository, requests) = mock(
        ForgeKind::Github,
        "acme/app",
        vec![
            (200, json!([])),
            (200, json!({"default_branch": "trunk"})),
            (422, json!({})),
            (200, found),
        ],
    );
    assert_eq!(
        repository.open_pull_request(&pull_request()).await.unwrap(),
        WEB_URL
    );
    let requests: Vec<_> = requests.try_iter().collect();
    assert_eq!(
        requests[0].0,
        "GET /api/v3/repos/acme/app/pulls?head=acme:aiex%2Fs1&per_page=50&state=all&page=1"
    );
    assert_eq!(requests[2].0, "POST /api/v3/repos/acme/app/pulls");
    assert_eq!(
        requests[2].1,
        json!({"head": BRANCH, "base": "trunk", "title": "Fix it", "body": "Done.\n/merge"})
    );
}

#[tokio::test]
async fn gitlab_ignores_forks_and_gets_no_quick_actions() {
    let from = |id| json!({"source_branch": BRANCH, "source_project_id": id, "target_project_id": 1, "web_url": WEB_URL});
    let (mut repository, requests) = mock(
        ForgeKind::Gitlab,
        "git/acme/team/app",
        vec![
            (200, json!([from(2)])),
            (200, json!([])),
            (200, json!({"default_branch": "trunk"})),
            (201, from(1)),
            (200, json!([from(1)])),
        ],
    );
    repository.api_url = Some(repository.url.replace("acme/team/app", "api/v4/"));
    for _ in 0..2 {
        assert_eq!(
            repository.open_pull_request(&pull_request()).await.unwrap(),
            WEB_URL
        );
    }
    let (line, body) = requests.try_iter().nth(3).unwrap();
    assert_eq!(
        line,
        "POST /git/api/v4/projects/acme%2Fteam%2Fapp/merge_requests"
    );
    assert_eq!(
        body,
        json!({"source_branch": BRANCH, "target_branch": "trunk", "title": "Fix it", "description": "Done.\n\\/merge"})
    );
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
        (429, Unreachable),
        (503, Unreachable),
    ] {
        let body = json!({"errors": [{"message": "not s3cret ".repeat(500)}]});
        let (repository, requests) = mock(ForgeKind::Github, "acme/app", vec![(status, body); 2]);
        for result in [
            repository
                .open_pull_request(&pull_request())
                .await
                .map(drop),
            check_out(&repository).map(drop),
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

//! Tests against a real Gitea, and against mocks of GitHub and GitLab.
#![allow(clippy::unwrap_used)]

mod feedback;
#[allow(unreachable_pub)]
#[path = "../../../../tests/fixture/gitea.rs"]
mod gitea;
mod history;
mod mocks;
mod publishing;
mod random_checkouts;
mod remotes;

use aiex_forge::{Error, ForgeFailure, PullRequest};

const BRANCH: &str = "aiex/s1";

fn pull_request() -> PullRequest {
    PullRequest {
        branch: BRANCH.into(),
        target: "main".into(),
        title: "Fix it".into(),
        sections: vec![("result".into(), "Done.".into())],
        is_draft: Some(true),
    }
}

#[track_caller]
fn fails<T: std::fmt::Debug>(result: Result<T, Error>, kind: ForgeFailure, words: &str) -> Error {
    let error = result.unwrap_err();
    assert!(
        error.kind == kind && error.message.contains(words),
        "expected {kind:?} with {words:?}, got {error:?}"
    );
    error
}

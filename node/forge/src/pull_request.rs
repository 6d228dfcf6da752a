//! Opens one pull request for a branch, however often it is asked.

use crate::api::ForgeApi;
use crate::remote::http_url;
use crate::{Error, ForgeKind, ForgeRepository};
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::{Value, json};

const PAGE_SIZE: usize = 50;
/// Gitea cannot filter by head, so only its newest pull requests are searched.
const PAGES_MAX: usize = 20;
const TITLE_CHARS_MAX: usize = 250;
const BODY_CHARS_MAX: usize = 60_000;

/// A pull request, or a merge request at GitLab. A title or body that is too long is truncated.
#[derive(Debug, Clone)]
pub struct PullRequest {
    pub branch: String,
    /// `""` is the default branch.
    pub target: String,
    pub title: String,
    pub body: String,
}

impl ForgeRepository {
    /// Gives the web URL of the branch's pull request, even a closed one. Opens one if there is none.
    pub async fn open_pull_request(&self, wanted: &PullRequest) -> Result<String, Error> {
        let api = ForgeApi::new(self)?;
        let pull = match find(&api, self.kind, &wanted.branch).await? {
            Some(pull) => pull,
            None => match create(&api, self.kind, wanted).await {
                Ok(pull) => pull,
                // The response may be lost, or an earlier attempt may have finished meanwhile.
                Err(error) => find(&api, self.kind, &wanted.branch)
                    .await
                    .ok()
                    .flatten()
                    .ok_or(error)?,
            },
        };
        let url = pull["html_url"].as_str().or(pull["web_url"].as_str());
        http_url(url.unwrap_or_default())
            .map(String::from)
            .map_err(|_| api.unexpected("has no valid pull request URL"))
    }
}

async fn find(api: &ForgeApi<'_>, kind: ForgeKind, branch: &str) -> Result<Option<Value>, Error> {
    let head = utf8_percent_encode(branch, NON_ALPHANUMERIC);
    let path = match kind {
        ForgeKind::Github => format!("/pulls?head={}:{head}&per_page={PAGE_SIZE}", api.owner),
        ForgeKind::Gitlab => format!("/merge_requests?source_branch={head}&per_page={PAGE_SIZE}"),
        ForgeKind::Gitea => format!("/pulls?limit={PAGE_SIZE}"),
    };
    for page in 1..=PAGES_MAX {
        let Value::Array(pulls) = api.get(&format!("{path}&state=all&page={page}")).await? else {
            return Err(api.unexpected("is not a list of pull requests"));
        };
        // A short page may not be the last: servers cap the size.
        if pulls.is_empty() {
            break;
        }
        if let Some(pull) = pulls.into_iter().find(|pull| has_head(kind, pull, branch)) {
            return Ok(Some(pull));
        }
    }
    Ok(None)
}

/// A fork's branch of the same name does not count.
fn has_head(kind: ForgeKind, pull: &Value, branch: &str) -> bool {
    let head = &pull["head"];
    match kind {
        ForgeKind::Github => {
            head["ref"] == branch && head["repo"]["id"] == pull["base"]["repo"]["id"]
        }
        ForgeKind::Gitlab => {
            pull["source_branch"] == branch
                && pull["source_project_id"] == pull["target_project_id"]
        }
        // Only `label` keeps the name of a deleted branch.
        ForgeKind::Gitea => {
            (head["ref"] == branch || head["label"] == branch)
                && head["repo_id"] == pull["base"]["repo_id"]
        }
    }
}

async fn create(api: &ForgeApi<'_>, kind: ForgeKind, wanted: &PullRequest) -> Result<Value, Error> {
    let target = if wanted.target.is_empty() {
        api.get("").await?["default_branch"]
            .as_str()
            .ok_or_else(|| api.unexpected("names no default branch"))?
            .to_owned()
    } else {
        wanted.target.clone()
    };
    let title = wanted.title.trim().lines().next().unwrap_or(&wanted.branch);
    let title: String = title.chars().take(TITLE_CHARS_MAX).collect();
    let body: String = wanted.body.chars().take(BODY_CHARS_MAX).collect();
    let (path, request) = match kind {
        ForgeKind::Github | ForgeKind::Gitea => (
            "/pulls",
            json!({"head": wanted.branch, "base": target, "title": title, "body": body}),
        ),
        ForgeKind::Gitlab => (
            "/merge_requests",
            json!({
                "source_branch": wanted.branch,
                "target_branch": target,
                "title": title,
                "description": without_quick_actions(&body),
            }),
        ),
    };
    api.post(path, &request).await
}

/// GitLab runs a line such as `/merge` with the token's permissions.
fn without_quick_actions(body: &str) -> String {
    let escape = |line: &str| {
        if line.trim_start().starts_with('/') {
            line.replacen('/', "\\/", 1)
        } else {
            line.to_owned()
        }
    };
    body.split_inclusive('\n').map(escape).collect()
}

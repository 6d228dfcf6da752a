//! Finds, opens and rewrites a pull request. What people wrote in its title and text stays.

use crate::api::{ForgeApi, string};
use crate::remote::http_url;
use crate::{Error, ForgeFailure, ForgeKind, ForgeRepository, PullState};
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::{Value, json};

const PAGE_SIZE: usize = 50;
/// Gitea cannot filter by head, so only its newest pull requests are searched.
const PAGES_MAX: usize = 20;
/// In the text of a pull request that Aiex has made a draft. Any other draft stays one.
const OWN_DRAFT: &str = "\n\n<!-- aiex: draft -->";

/// What a pull request, or a merge request at GitLab, is to say.
#[derive(Debug, Clone)]
pub struct PullRequest {
    pub branch: String,
    pub target: String,
    pub title: String,
    /// Names and Markdown. Each replaces the section of its name.
    pub sections: Vec<(String, String)>,
    /// `None` leaves that as it is.
    pub is_draft: Option<bool>,
}

/// A pull request as the forge has it.
#[derive(Debug, Clone)]
pub struct FoundPull {
    pub number: u64,
    pub url: String,
    pub state: PullState,
    pub branch: String,
    pub target: String,
    pub is_draft: bool,
    pub(crate) head: String,
    pub(crate) is_from_fork: bool,
    pub(crate) document: Value,
}

impl ForgeKind {
    pub(crate) const fn pulls(self) -> &'static str {
        if matches!(self, Self::Gitlab) {
            "/merge_requests"
        } else {
            "/pulls"
        }
    }

    /// The names of head, base and text.
    const fn fields(self) -> [&'static str; 3] {
        if matches!(self, Self::Gitlab) {
            ["source_branch", "target_branch", "description"]
        } else {
            ["head", "base", "body"]
        }
    }

    /// GitHub gets it only where the repository's plan has no drafts.
    const fn draft_prefix(self) -> &'static str {
        if matches!(self, Self::Gitlab) {
            "Draft: "
        } else {
            "WIP: "
        }
    }
}

impl ForgeRepository {
    pub async fn pull_request(&self, number: u64) -> Result<FoundPull, Error> {
        let api = ForgeApi::new(self)?;
        self.read(
            &api,
            api.get(&format!("{}/{number}", self.kind.pulls())).await?,
        )
    }

    /// The branch's open pull request, else the one of that number, else its newest.
    pub async fn find_pull_request(
        &self,
        branch: &str,
        number: Option<u64>,
    ) -> Result<Option<FoundPull>, Error> {
        let (api, head) = (
            ForgeApi::new(self)?,
            utf8_percent_encode(branch, NON_ALPHANUMERIC),
        );
        let query = match (self.kind, number) {
            (ForgeKind::Github, _) => format!("head={}:{head}&per_page", api.owner),
            (ForgeKind::Gitlab, _) => format!("source_branch={head}&per_page"),
            (ForgeKind::Gitea, None) => "limit".to_owned(),
            (ForgeKind::Gitea, Some(number)) => return self.pull_request(number).await.map(Some),
        };
        for page in 1..=PAGES_MAX {
            let Value::Array(pulls) = api
                .get(&format!(
                    "{}?{query}={PAGE_SIZE}&state=all&page={page}",
                    self.kind.pulls()
                ))
                .await?
            else {
                return Err(api.unexpected("is not a list of pull requests"));
            };
            // A short page may not be the last: servers cap the size.
            if pulls.is_empty() {
                break;
            }
            let pulls = pulls
                .into_iter()
                .map(|it| self.read(&api, it))
                .collect::<Result<Vec<_>, _>>()?;
            let found = pulls
                .into_iter()
                .filter(|it| it.branch == branch && !it.is_from_fork)
                .max_by_key(|it| {
                    (
                        it.state == PullState::Open,
                        Some(it.number) == number,
                        it.number,
                    )
                });
            if found.is_some() {
                return Ok(found);
            }
        }
        Ok(None)
    }

    pub async fn open_pull_request(&self, wanted: &PullRequest) -> Result<FoundPull, Error> {
        let (api, [head, base, text]) = (ForgeApi::new(self)?, self.kind.fields());
        let is_draft = wanted.is_draft == Some(true);
        let post = async |has_flag: bool| {
            let prefix = if is_draft && !has_flag {
                self.kind.draft_prefix()
            } else {
                ""
            };
            let mut request = json!({head: wanted.branch, base: wanted.target, "title": format!("{prefix}{:.240}", wanted.title), text: rewritten("", wanted, is_draft)});
            if has_flag {
                request["draft"] = true.into();
            }
            api.post(self.kind.pulls(), &request).await
        };
        let created = match post(is_draft && self.kind == ForgeKind::Github).await {
            Err(error) if lacks_drafts(&error) => post(false).await,
            other => other,
        };
        match created {
            Ok(pull) => self.read(&api, pull),
            // The response may be lost, or an earlier attempt may have finished meanwhile.
            Err(error) => self
                .find_pull_request(&wanted.branch, None)
                .await
                .ok()
                .flatten()
                .filter(|it| it.state == PullState::Open)
                .ok_or(error),
        }
    }

    /// The mark of our draft is written before it becomes one, and removed after it is ready.
    pub async fn update_pull_request(
        &self,
        pull: &FoundPull,
        wanted: &PullRequest,
    ) -> Result<FoundPull, Error> {
        let (api, [.., text], prefix) = (
            ForgeApi::new(self)?,
            self.kind.fields(),
            self.kind.draft_prefix(),
        );
        let (path, title, body) = (
            format!("{}/{}", self.kind.pulls(), pull.number),
            string(&pull.document["title"]),
            string(&pull.document[text]).replace("\r\n", "\n"),
        );
        let was_ours = body.contains(OWN_DRAFT.trim());
        let (to_draft, to_ready) = (
            wanted.is_draft == Some(true) && !pull.is_draft,
            wanted.is_draft == Some(false) && was_ours,
        );
        let switch = async |mutation: &str| {
            let query = format!(
                "mutation($id: ID!) {{ {mutation}(input: {{pullRequestId: $id}}) {{ clientMutationId }} }}"
            );
            api.graphql(&query, json!({"id": pull.document["node_id"]}))
                .await
        };
        let mut request =
            json!({text: rewritten(&body, wanted, to_draft || was_ours && !to_ready)});
        if to_ready {
            request["title"] = title.trim_start_matches(prefix).into();
            if self.kind == ForgeKind::Github && pull.document["draft"] == true {
                switch("markPullRequestReadyForReview").await?;
            }
        }
        let mut pull = self.read(&api, api.update(&path, &request).await?)?;
        if to_draft {
            let needs_prefix = self.kind != ForgeKind::Github
                || match switch("convertPullRequestToDraft").await {
                    Err(error) if error.kind != ForgeFailure::Refused => return Err(error),
                    switched => switched.is_err(),
                };
            if needs_prefix {
                api.update(&path, &json!({"title": format!("{prefix}{title}")}))
                    .await?;
            }
            pull.is_draft = true;
        }
        Ok(pull)
    }

    fn read(&self, api: &ForgeApi<'_>, pull: Value) -> Result<FoundPull, Error> {
        let pointers = match self.kind {
            ForgeKind::Github => [
                "/number",
                "/html_url",
                "/head/ref",
                "/base/ref",
                "/head/sha",
                "/head/repo/id",
                "/base/repo/id",
            ],
            ForgeKind::Gitlab => [
                "/iid",
                "/web_url",
                "/source_branch",
                "/target_branch",
                "/sha",
                "/source_project_id",
                "/target_project_id",
            ],
            // Only `label` keeps the name of a deleted branch.
            ForgeKind::Gitea => [
                "/number",
                "/html_url",
                "/head/label",
                "/base/ref",
                "/head/sha",
                "/head/repo_id",
                "/base/repo_id",
            ],
        };
        let [number, url, branch, target, head, from, to] =
            pointers.map(|it| pull.pointer(it).unwrap_or(&Value::Null));
        Ok(FoundPull {
            number: number.as_u64().unwrap_or_default(),
            url: http_url(&string(url))
                .map_err(|_| api.unexpected("has no valid pull request URL"))?
                .into(),
            state: if pull["state"] == "merged"
                || pull["merged"] == true
                || pull["merged_at"].is_string()
            {
                PullState::Merged
            } else if pull["state"] == "closed" {
                PullState::Closed
            } else {
                PullState::Open
            },
            branch: string(branch),
            target: string(target),
            head: string(head),
            is_from_fork: from != to,
            is_draft: pull["draft"] == true
                || string(&pull["title"]).starts_with(self.kind.draft_prefix()),
            document: pull,
        })
    }
}

fn lacks_drafts(error: &Error) -> bool {
    error
        .message
        .contains("Draft pull requests are not supported")
}

fn rewritten(body: &str, wanted: &PullRequest, is_own_draft: bool) -> String {
    let mut body = body.replace(OWN_DRAFT, "").replace(OWN_DRAFT.trim(), "");
    for (name, text) in &wanted.sections {
        let (begin, end) = (
            format!("<!-- aiex: {name} -->"),
            format!("<!-- aiex: end of {name} -->"),
        );
        let section = format!("{begin}\n\n{}\n\n{end}", text.trim());
        body = match body
            .split_once(&end)
            .and_then(|(before, after)| Some((before.rsplit_once(&begin)?.0, after)))
        {
            Some((before, after)) => [before, &section, after].concat(),
            None => format!("{body}\n\n{section}"),
        };
    }
    body.trim().to_owned() + if is_own_draft { OWN_DRAFT } else { "" }
}

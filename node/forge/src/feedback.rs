//! The open comments and failed checks of a pull request. Only members of the repository are heard.

use crate::api::{ForgeApi, items, string};
use crate::{Error, ForgeFailure, ForgeKind, ForgeRepository};
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};

const TEXT_CHARS_MAX: usize = 3_000;
const PAGES_MAX: usize = 10;
const GITLAB_REPORTER: u64 = 20;
/// Only GraphQL says whether a thread is resolved.
const GITHUB_COMMENTS: &str = "query($owner: String!, $name: String!, $number: Int!) { repository(owner: $owner, name: $name) { pullRequest(number: $number) {
  reviewThreads(last: 100) { nodes { isResolved path line comments(last: 30) { nodes { ...said } } } }
  reviews(last: 50, states: [COMMENTED, CHANGES_REQUESTED, APPROVED]) { nodes { ...said } }
  comments(last: 50) { nodes { ...said } } } } }
fragment said on Comment { author { login } authorAssociation body }";

#[derive(Debug, Default)]
pub struct PullFeedback {
    /// `author`, `text`, and on a line `path` and `line`. The oldest of each kind come first.
    pub comments: Vec<Value>,
    /// `failed_check`, `text` and `url`.
    pub checks: Vec<Value>,
    /// Comments that were left out for their authors.
    pub of_strangers: usize,
    /// What could not be read, and why.
    pub unread: Vec<String>,
}

impl PullFeedback {
    fn hear(&mut self, is_member: bool, [author, body, path, line]: [&Value; 4]) {
        let text = string(body);
        if text.trim().is_empty() {
            return;
        }
        self.of_strangers += usize::from(!is_member);
        let mut comment = json!({"author": author, "text": cut(&text)});
        if path.is_string() {
            (comment["path"], comment["line"]) = (path.clone(), line.clone());
        }
        self.comments.extend(is_member.then_some(comment));
    }
}

fn cut(text: &str) -> String {
    format!(
        "{text:.TEXT_CHARS_MAX$}{}",
        if text.chars().count() > TEXT_CHARS_MAX {
            " [truncated]"
        } else {
            ""
        }
    )
}

impl ForgeRepository {
    /// What the token may not read is named, and no error.
    pub async fn feedback(&self, number: u64, commit: &str) -> Result<PullFeedback, Error> {
        let (api, mut all) = (ForgeApi::new(self)?, PullFeedback::default());
        let comments = match self.kind {
            ForgeKind::Github => github(&api, number, &mut all).await,
            ForgeKind::Gitlab => gitlab(&api, number, &mut all).await,
            ForgeKind::Gitea => gitea(&api, number, &mut all).await,
        };
        for (what, read) in [
            ("comments", comments),
            ("checks", checks(&api, self.kind, commit, &mut all).await),
        ] {
            match read {
                Err(error) if error.kind == ForgeFailure::Refused => all
                    .unread
                    .push(format!("its {what} could not be read ({error})")),
                read => read?,
            }
        }
        Ok(all)
    }
}

async fn pages(api: &ForgeApi<'_>, path: &str) -> Result<Vec<Value>, Error> {
    let mut all = Vec::new();
    for page in 1..=PAGES_MAX {
        match items(&api.get(&format!("{path}&page={page}")).await?) {
            [] => return Ok(all),
            more => all.extend_from_slice(more),
        }
    }
    Err(Error::refused(format!("there are more than {}", all.len())))
}

async fn github(api: &ForgeApi<'_>, number: u64, all: &mut PullFeedback) -> Result<(), Error> {
    let data = api
        .graphql(
            GITHUB_COMMENTS,
            json!({"owner": api.owner, "name": api.name, "number": number}),
        )
        .await?;
    let pull = &data["repository"]["pullRequest"];
    let threads = items(&pull["reviewThreads"]["nodes"])
        .iter()
        .filter(|it| it["isResolved"] != true);
    for (place, list) in [(pull, "comments"), (pull, "reviews")]
        .into_iter()
        .chain(threads.map(|it| (it, "comments")))
    {
        for it in items(&place[list]["nodes"]) {
            let is_member = matches!(
                it["authorAssociation"].as_str(),
                Some("OWNER" | "MEMBER" | "COLLABORATOR")
            );
            all.hear(
                is_member,
                [
                    &it["author"]["login"],
                    &it["body"],
                    &place["path"],
                    &place["line"],
                ],
            );
        }
    }
    Ok(())
}

async fn gitlab(api: &ForgeApi<'_>, number: u64, all: &mut PullFeedback) -> Result<(), Error> {
    let (threads, mut members) = (
        pages(
            api,
            &format!("/merge_requests/{number}/discussions?per_page=100"),
        )
        .await?,
        BTreeMap::new(),
    );
    for it in threads
        .iter()
        .flat_map(|it| items(&it["notes"]))
        .filter(|it| {
            ["system", "internal", "resolved"]
                .iter()
                .all(|flag| it[flag] != true)
        })
    {
        let id = it["author"]["id"].as_u64().unwrap_or_default();
        if let std::collections::btree_map::Entry::Vacant(unknown) = members.entry(id) {
            unknown.insert(match api.get(&format!("/members/all/{id}")).await {
                Err(error) if error.kind == ForgeFailure::Refused => false,
                found => found?["access_level"].as_u64() >= Some(GITLAB_REPORTER),
            });
        }
        all.hear(
            members[&id],
            [
                &it["author"]["username"],
                &it["body"],
                &it["position"]["new_path"],
                &it["position"]["new_line"],
            ],
        );
    }
    Ok(())
}

async fn gitea(api: &ForgeApi<'_>, number: u64, all: &mut PullFeedback) -> Result<(), Error> {
    let mut said = items(&api.get(&format!("/issues/{number}/comments")).await?).to_vec();
    let reviews = pages(api, &format!("/pulls/{number}/reviews?limit=50")).await?;
    for review in reviews
        .into_iter()
        .filter(|it| it["state"] != "PENDING" && it["dismissed"] != true)
    {
        if review["comments_count"] != 0 {
            said.extend_from_slice(items(
                &api.get(&format!(
                    "/pulls/{number}/reviews/{}/comments",
                    review["id"].as_u64().unwrap_or_default()
                ))
                .await?,
            ));
        }
        said.push(review);
    }
    if said.is_empty() {
        return Ok(());
    }
    // only an administrator may ask for a permission
    let members = api.get("/assignees").await?;
    // only the first comment of a thread has the resolver
    let thread = |it: &Value| {
        json!([
            it["pull_request_review_id"],
            it["path"],
            it["position"],
            it["original_position"]
        ])
        .to_string()
    };
    let resolved = BTreeSet::from_iter(
        said.iter()
            .filter(|it| it["resolver"].is_object())
            .map(thread),
    );
    for it in said.iter().filter(|it| !resolved.contains(&thread(it))) {
        all.hear(
            items(&members)
                .iter()
                .any(|member| member["id"] == it["user"]["id"]),
            [
                &it["user"]["login"],
                &it["body"],
                &it["path"],
                &it["position"],
            ],
        );
    }
    Ok(())
}

async fn checks(
    api: &ForgeApi<'_>,
    kind: ForgeKind,
    commit: &str,
    all: &mut PullFeedback,
) -> Result<(), Error> {
    // the path, and where the list, a state, a name, a text and a link are
    let sources: &[[&str; 6]] = match kind {
        ForgeKind::Github => &[
            [
                "/commits/ID/status?per_page=100",
                "/statuses",
                "state",
                "context",
                "/description",
                "target_url",
            ],
            [
                "/commits/ID/check-runs?per_page=100",
                "/check_runs",
                "conclusion",
                "name",
                "/output/summary",
                "html_url",
            ],
        ],
        ForgeKind::Gitlab => &[[
            "/repository/commits/ID/statuses?per_page=100",
            "",
            "status",
            "name",
            "/description",
            "target_url",
        ]],
        ForgeKind::Gitea => &[[
            "/commits/ID/status?limit=50",
            "/statuses",
            "status",
            "context",
            "/description",
            "target_url",
        ]],
    };
    for [path, list, state, name, text, url] in sources {
        let answer = api.get(&path.replace("ID", commit)).await?;
        let failed = answer
            .pointer(list)
            .into_iter()
            .flat_map(items)
            .filter(|it| {
                matches!(
                    it[state].as_str(),
                    Some(
                        "failure"
                            | "failed"
                            | "error"
                            | "timed_out"
                            | "action_required"
                            | "startup_failure"
                    )
                ) && it["allow_failure"] != true
            });
        all.checks.extend(failed.map(|it| json!({"failed_check": it[name], "text": it.pointer(text).map(|it| cut(&string(it))), "url": it[url]})));
    }
    Ok(())
}

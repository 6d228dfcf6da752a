//! The unresolved comments of a pull request at each forge, and whether their authors may write to the repository.

use super::{FeedbackReader, Permission, PullComment, cut};
use crate::answer::OWN_COMMENT;
use crate::api::{encoded, items, string, unix_s};
use crate::git::{check_object_id, text};
use crate::{Error, ForgeFailure, ForgeKind};
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};

const HUNK_LINES_MAX: usize = 8;
/// Each costs a request.
const AUTHORS_MAX: usize = 50;
const GITLAB_DEVELOPER: u64 = 30;
/// Only GraphQL says whether a thread is resolved.
const GITHUB_COMMENTS: &str = "query($owner: String!, $name: String!, $number: Int!) { repository(owner: $owner, name: $name) { pullRequest(number: $number) {
  reviewThreads(last: 100) { totalCount nodes { isResolved path line originalLine diffSide comments(last: 30) { totalCount nodes { ...said diffHunk } } } }
  reviews(last: 50, states: [COMMENTED, CHANGES_REQUESTED, APPROVED]) { totalCount nodes { ...said submittedAt } }
  comments(last: 50) { totalCount nodes { ...said } } } } }
fragment said on Comment { author { login } body publishedAt lastEditedAt }";

/// A comment, and its author as the forge's API names users.
type Said = (String, PullComment);

fn said(author: &Value, body: &Value, times: &[&Value]) -> PullComment {
    PullComment {
        author: string(author),
        text: cut(&string(body)),
        at: times.iter().filter_map(|it| unix_s(it)).max(),
        ..PullComment::default()
    }
}

fn end_of(hunk: &str) -> String {
    let lines = Vec::from_iter(hunk.lines());
    cut(&lines[lines.len().saturating_sub(HUNK_LINES_MAX)..].join("\n"))
}

fn line_number(value: &Value) -> Option<u64> {
    value.as_u64().filter(|it| *it > 0)
}

impl FeedbackReader<'_> {
    pub(super) async fn read_comments(&mut self, number: u64) -> Result<(), Error> {
        let read = match self.kind {
            ForgeKind::Github => self.at_github(number).await,
            ForgeKind::Gitlab => self.at_gitlab(number).await,
            ForgeKind::Gitea => self.at_gitea(number).await,
        };
        let mut all = self
            .or_named(read, "the comments", Permission::Comments)?
            .unwrap_or_default();
        let times = all.iter().filter_map(|it| it.1.at);
        self.all.newest_unix_s = times.fold(self.all.newest_unix_s, i64::max);
        all.retain(|(_, it)| !it.text.trim().is_empty() && !it.text.starts_with(OWN_COMMENT));
        let mut by_author = BTreeMap::<_, Vec<_>>::new();
        for (user, comment) in all {
            by_author.entry(user).or_default().push(comment);
        }
        let (mut of_strangers, mut of_too_many) = (0, 0);
        for (at, (user, comments)) in by_author.into_iter().enumerate() {
            if at >= AUTHORS_MAX {
                of_too_many += comments.len();
                continue;
            }
            let asked = self.may_write(&user).await;
            let what = format!(
                "the comments of {} ({}), whose access is unknown",
                comments[0].author,
                comments.len()
            );
            match self.or_named(asked, &what, Permission::Access)? {
                Some(true) => self.all.comments.extend(comments),
                Some(false) => of_strangers += comments.len(),
                None => {}
            }
        }
        self.all.leave_out(
            of_strangers,
            "comment",
            "of people or bots without write access",
        );
        self.all.leave_out(
            of_too_many,
            "comment",
            &format!("beyond the limit of {AUTHORS_MAX} authors"),
        );
        Ok(())
    }

    /// GitHub's `authorAssociation` depends on who asks, so it is not used.
    async fn may_write(&self, user: &str) -> Result<bool, Error> {
        if user.is_empty() {
            return Ok(false);
        }
        let path = match self.kind {
            ForgeKind::Gitlab => format!("/members/all/{user}"),
            ForgeKind::Github | ForgeKind::Gitea => {
                format!("/collaborators/{}/permission", encoded(user))
            }
        };
        match self.api.get(&path).await {
            // only an administrator may ask for a permission there
            Err(error) if self.kind == ForgeKind::Gitea && error.kind == ForgeFailure::Refused => {
                let assignees = self.api.get("/assignees").await?;
                Ok(items(&assignees).iter().any(|it| it["login"] == user))
            }
            Err(error) if error.is_not_found() => Ok(false),
            found => found.map(|it| {
                matches!(it["permission"].as_str(), Some("write" | "admin" | "owner"))
                    || it["access_level"].as_u64() >= Some(GITLAB_DEVELOPER)
            }),
        }
    }

    async fn at_github(&mut self, number: u64) -> Result<Vec<Said>, Error> {
        let variables = json!({"owner": self.api.owner, "name": self.api.name, "number": number});
        let data = self.api.graphql(GITHUB_COMMENTS, variables).await?;
        let pull = &data["repository"]["pullRequest"];
        let beyond = |list: &Value| {
            (list["totalCount"].as_u64().unwrap_or_default() as usize)
                .saturating_sub(items(&list["nodes"]).len())
        };
        let threads = items(&pull["reviewThreads"]["nodes"])
            .iter()
            .filter(|it| it["isResolved"] != true);
        let lists = [(pull, "comments"), (pull, "reviews")]
            .into_iter()
            .chain(threads.map(|it| (it, "comments")));
        let (mut all, mut older) = (Vec::new(), 0);
        for (place, list) in lists {
            older += beyond(&place[list]);
            let line = line_number(&place["line"]).or(line_number(&place["originalLine"]));
            let is_removed = place["diffSide"] == "LEFT";
            for it in items(&place[list]["nodes"]) {
                let times = [&it["publishedAt"], &it["submittedAt"], &it["lastEditedAt"]];
                let comment = PullComment {
                    path: place["path"].as_str().map(str::to_owned),
                    line: line.filter(|_| !is_removed),
                    removed_line: line.filter(|_| is_removed),
                    hunk: end_of(&string(&it["diffHunk"])),
                    ..said(&it["author"]["login"], &it["body"], &times)
                };
                all.push((comment.author.clone(), comment));
            }
        }
        self.all.leave_out(
            beyond(&pull["reviewThreads"]),
            "thread",
            "older than the newest 100",
        );
        self.all.leave_out(
            older,
            "comment",
            "older than the newest 50, or 30 in a thread",
        );
        Ok(all)
    }

    async fn at_gitlab(&mut self, number: u64) -> Result<Vec<Said>, Error> {
        let threads = self
            .api
            .pages(&format!(
                "/merge_requests/{number}/discussions?per_page=100"
            ))
            .await?;
        let notes = threads.iter().flat_map(|it| items(&it["notes"]));
        // a request for changes has its time only in a system note
        let times = notes.clone().filter_map(|note| unix_s(&note["created_at"]));
        self.all.newest_unix_s = times.fold(self.all.newest_unix_s, i64::max);
        let open = notes.filter(|it| {
            ["system", "internal", "resolved"]
                .iter()
                .all(|flag| it[flag] != true)
        });
        Ok(Vec::from_iter(open.map(|it| {
            let place = &it["position"];
            let line = line_number(&place["new_line"]);
            let comment = PullComment {
                path: place[if line.is_some() {
                    "new_path"
                } else {
                    "old_path"
                }]
                .as_str()
                .map(str::to_owned),
                line,
                removed_line: line_number(&place["old_line"]).filter(|_| line.is_none()),
                ..said(
                    &it["author"]["username"],
                    &it["body"],
                    &[&it["created_at"], &it["updated_at"]],
                )
            };
            let commit = string(
                &place[if line.is_some() {
                    "head_sha"
                } else {
                    "base_sha"
                }],
            );
            let hunk = self.code_at(&commit, &comment).unwrap_or_default();
            let user = it["author"]["id"].as_u64().map(|it| it.to_string());
            (user.unwrap_or_default(), PullComment { hunk, ..comment })
        })))
    }

    /// GitLab sends no hunk.
    fn code_at(&self, commit: &str, comment: &PullComment) -> Option<String> {
        check_object_id(commit).ok()?;
        let (name, line) = (
            format!("{commit}:{}", comment.path.as_ref()?),
            comment.line.or(comment.removed_line)?,
        );
        let read = || self.git.local(&["cat-file", "blob", &name]);
        let file = read()
            .or_else(|_| self.git.fetch_deep(commit).and_then(|_| read()))
            .ok()?;
        let above = file.split_inclusive(|it| *it == b'\n').take(line as usize);
        Some(end_of(&text(&Vec::from_iter(above).concat())))
    }

    async fn at_gitea(&mut self, number: u64) -> Result<Vec<Said>, Error> {
        let general = self.api.get(&format!("/issues/{number}/comments")).await;
        let general = self.or_named(
            general,
            "the comments outside of reviews",
            Permission::Comments,
        )?;
        let mut all = Vec::from_iter(
            general
                .iter()
                .flat_map(items)
                .map(|it| (it.clone(), Value::Null)),
        );
        let reviews = self
            .api
            .pages(&format!("/pulls/{number}/reviews?limit=50"))
            .await?;
        for review in reviews.into_iter().filter(|it| it["state"] != "PENDING") {
            // a reviewer's next review dismisses their earlier one, whose threads stay open
            if review["comments_count"] != 0 {
                let id = review["id"].as_u64().unwrap_or_default();
                let on_lines = self
                    .api
                    .get(&format!("/pulls/{number}/reviews/{id}/comments"))
                    .await?;
                all.extend(
                    items(&on_lines)
                        .iter()
                        .map(|it| (it.clone(), review["submitted_at"].clone())),
                );
            }
            if review["dismissed"] != true {
                all.push((review.clone(), review["submitted_at"].clone()));
            }
        }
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
            all.iter()
                .filter(|it| it.0["resolver"].is_object())
                .map(|it| thread(&it.0)),
        );
        let open = all.iter().filter(|it| !resolved.contains(&thread(&it.0)));
        Ok(Vec::from_iter(open.map(|(it, submitted)| {
            let comment = PullComment {
                path: it["path"].as_str().map(str::to_owned),
                line: line_number(&it["position"]),
                removed_line: line_number(&it["original_position"]),
                hunk: end_of(&string(&it["diff_hunk"])),
                ..said(
                    &it["user"]["login"],
                    &it["body"],
                    &[submitted, &it["updated_at"]],
                )
            };
            (comment.author.clone(), comment)
        })))
    }
}

//! Asks for the state of many pull requests of one repository, with few requests.

use crate::api::{ForgeApi, encoded, items, string, unix_s};
use crate::feedback::{Permission, state_of_checks};
use crate::{Error, ForgeFailure, ForgeKind, ForgeRepository, FoundPull, PullState};
use aiex_contract::background::SeenPull;
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};

const GITHUB_STATE: &str =
    "fragment seen on PullRequest { number state mergeable baseRef { target { oid } }
  commits(last: 1) { nodes { commit { statusCheckRollup { state } } } }
  latestOpinionatedReviews(last: 30, writersOnly: true) { nodes { state submittedAt } } }";

const GITEA_PAGE_ITEMS: usize = 50;

impl ForgeKind {
    /// How many [`ForgeRepository::see_pulls`] should get at once. GitHub allows 5,000 requests an hour, and takes them in one.
    pub const fn pulls_at_once(self) -> usize {
        match self {
            Self::Github => 50,
            Self::Gitlab | Self::Gitea => 1,
        }
    }
}

/// The parts of one pull request that the token may not read. The texts stay the same between polls, as each change is an event.
struct UnreadParts {
    kind: ForgeKind,
    lines: Vec<String>,
}

impl UnreadParts {
    const fn at(kind: ForgeKind) -> Self {
        Self {
            kind,
            lines: Vec::new(),
        }
    }

    fn name(&mut self, what: &str, needs: &[Permission]) {
        let needs = Vec::from_iter(needs.iter().map(|need| need.name(self.kind))).join(" and ");
        self.lines
            .push(format!("{what}, for which the token needs {needs}"));
    }

    /// A refused part is named, and null.
    fn or_named(
        &mut self,
        read: Result<Value, Error>,
        what: &str,
        needs: Permission,
    ) -> Result<Value, Error> {
        match read {
            Err(error) if error.kind == ForgeFailure::Refused => {
                self.name(what, &[needs]);
                Ok(Value::Null)
            }
            read => read,
        }
    }
}

impl ForgeRepository {
    /// One request at GitHub; else about three for each that is open. One that GitHub does not show is left out.
    pub async fn see_pulls(&self, numbers: &[u64]) -> Result<Vec<SeenPull>, Error> {
        let api = ForgeApi::new(self)?;
        if self.kind == ForgeKind::Github {
            return at_github(&api, numbers).await;
        }
        let mut all = Vec::new();
        for &number in numbers {
            let pull = self.pull_request(number).await?;
            all.push(match (pull.state, self.kind) {
                (PullState::Open, ForgeKind::Gitlab) => at_gitlab(&api, &pull).await?,
                (PullState::Open, _) => at_gitea(&api, &pull).await?,
                (state, _) => SeenPull {
                    number,
                    state,
                    ..SeenPull::default()
                },
            });
        }
        Ok(all)
    }
}

async fn at_github(api: &ForgeApi<'_>, numbers: &[u64]) -> Result<Vec<SeenPull>, Error> {
    let pulls = String::from_iter(
        numbers
            .iter()
            .map(|it| format!("p{it}: pullRequest(number: {it}) {{ ...seen }} ")),
    );
    let query = format!(
        "query($owner: String!, $name: String!) {{ repository(owner: $owner, name: $name) {{ {pulls}}} }}\n{GITHUB_STATE}"
    );
    let (answer, error) = api
        .graphql_in_part(&query, json!({"owner": api.owner, "name": api.name}))
        .await?;
    let found = numbers
        .iter()
        .map(|it| (*it, &answer["data"]["repository"][format!("p{it}")]));
    let all = Vec::from_iter(found.filter(|it| it.1.is_object()).map(|(number, pull)| {
        let reviews = items(&pull["latestOpinionatedReviews"]["nodes"]).iter();
        SeenPull {
            number,
            state: match pull["state"].as_str() {
                Some("MERGED") => PullState::Merged,
                Some("CLOSED") => PullState::Closed,
                _ => PullState::Open,
            },
            target_tip: string(&pull["baseRef"]["target"]["oid"]),
            has_conflicts: pull["mergeable"] == "CONFLICTING",
            checks: state_of_checks(
                &pull["commits"]["nodes"][0]["commit"]["statusCheckRollup"]["state"],
            ),
            unread: unread_at_github(&answer["errors"], number),
            ..of_reviews(reviews.map(|it| (&it["state"], &it["submittedAt"])))
        }
    }));
    error.filter(|_| all.is_empty()).map_or(Ok(all), Err)
}

/// A refused field is null, as is one without a value. Only the path of its error tells them apart.
fn unread_at_github(errors: &Value, number: u64) -> Vec<String> {
    let alias = format!("p{number}");
    let paths = items(errors).iter().map(|error| &error["path"]);
    let fields = paths
        .filter(|path| path[1].is_null() || path[1] == alias)
        .map(|path| path[2].as_str());
    let mut unread = UnreadParts::at(ForgeKind::Github);
    for field in BTreeSet::from_iter(fields) {
        match field {
            Some("commits") => {
                unread.name("the checks", &[Permission::Statuses, Permission::CheckRuns]);
            }
            Some("latestOpinionatedReviews") => unread.name("the reviews", &[Permission::Reviews]),
            Some("baseRef") => unread.name("the base branch", &[Permission::Contents]),
            _ => unread
                .lines
                .push("a part of the pull request, for which GitHub gave an error".to_owned()),
        }
    }
    unread.lines
}

/// From the state and time of each reviewer's last verdict.
fn of_reviews<'a>(reviews: impl Iterator<Item = (&'a Value, &'a Value)>) -> SeenPull {
    let mut seen = SeenPull::default();
    for (state, at) in reviews {
        match &*string(state).to_lowercase() {
            "approved" => seen.is_approved = true,
            "changes_requested" | "request_changes" | "requested_changes" => {
                let at = unix_s(at).unwrap_or(i64::MAX);
                seen.changes_requested_unix_s = seen.changes_requested_unix_s.max(Some(at));
            }
            _ => {}
        }
    }
    seen
}

async fn at_gitlab(api: &ForgeApi<'_>, pull: &FoundPull) -> Result<SeenPull, Error> {
    let mut unread = UnreadParts::at(ForgeKind::Gitlab);
    let path = format!("/merge_requests/{}", pull.number);
    let target = api
        .get(&format!("/repository/branches/{}", encoded(&pull.target)))
        .await;
    let target = unread.or_named(target, "the base branch", Permission::Contents)?;
    let reviewers = api.get(&format!("{path}/reviewers")).await;
    let reviewers = unread.or_named(reviewers, "the reviews", Permission::Reviews)?;
    // A reviewer's state has no time, but a request for changes leaves a system note in their name.
    let notes = if items(&reviewers)
        .iter()
        .any(|reviewer| reviewer["state"] == "requested_changes")
    {
        let notes = api
            .get(&format!(
                "{path}/notes?order_by=created_at&sort=desc&per_page=100"
            ))
            .await;
        unread.or_named(notes, "the comments", Permission::Comments)?
    } else {
        Value::Null
    };
    let last_note_at = |reviewer: &Value| {
        let note = items(&notes)
            .iter()
            .find(|note| note["system"] == true && note["author"]["id"] == reviewer["user"]["id"]);
        note.map_or(&Value::Null, |note| &note["created_at"])
    };
    // without a pipeline the field is there, and null
    if pull.document.get("head_pipeline").is_none() {
        unread.name(
            "the pipeline (CI/CD may be turned off)",
            &[Permission::Statuses],
        );
    }
    Ok(SeenPull {
        number: pull.number,
        target_tip: string(&target["commit"]["id"]),
        has_conflicts: pull.document["has_conflicts"] == true,
        checks: state_of_checks(&pull.document["head_pipeline"]["status"]),
        unread: unread.lines,
        ..of_reviews(
            items(&reviewers)
                .iter()
                .map(|reviewer| (&reviewer["state"], last_note_at(reviewer))),
        )
    })
}

async fn at_gitea(api: &ForgeApi<'_>, pull: &FoundPull) -> Result<SeenPull, Error> {
    let mut unread = UnreadParts::at(ForgeKind::Gitea);
    let status = api
        .get(&format!(
            "/commits/{}/status?limit={GITEA_PAGE_ITEMS}",
            encoded(&pull.head)
        ))
        .await;
    let status = unread.or_named(status, "the checks", Permission::Statuses)?;
    if items(&status["statuses"]).len() >= GITEA_PAGE_ITEMS {
        unread
            .lines
            .push(format!("checks beyond the first {GITEA_PAGE_ITEMS}"));
    }
    let path = format!("/pulls/{}/reviews?limit={GITEA_PAGE_ITEMS}", pull.number);
    let reviews = match api.get(&path).await {
        Ok(first) if items(&first).len() >= GITEA_PAGE_ITEMS => {
            api.pages(&path).await.map(Value::Array)
        }
        first => first,
    };
    let reviews = unread.or_named(reviews, "the reviews", Permission::Reviews)?;
    let verdicts = items(&reviews).iter().filter(|it| {
        matches!(it["state"].as_str(), Some("APPROVED" | "REQUEST_CHANGES"))
            && it["official"] != false
            && it["dismissed"] != true
    });
    let last_of_each = BTreeMap::from_iter(verdicts.map(|it| (it["user"]["id"].as_u64(), it)));
    Ok(SeenPull {
        number: pull.number,
        target_tip: string(&pull.document["base"]["sha"]),
        // a draft is never mergeable there
        has_conflicts: pull.document["mergeable"] == false && !pull.is_draft,
        checks: items(&status["statuses"])
            .iter()
            .filter_map(|it| state_of_checks(&it["status"]))
            .max(),
        unread: unread.lines,
        ..of_reviews(
            last_of_each
                .values()
                .map(|it| (&it["state"], &it["submitted_at"])),
        )
    })
}

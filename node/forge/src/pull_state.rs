//! Asks for the state of many pull requests of one repository, with few requests.

use crate::api::{ForgeApi, encoded, items, string, unix_s};
use crate::feedback::state_of_checks;
use crate::{Error, ForgeFailure, ForgeKind, ForgeRepository, FoundPull, PullState};
use aiex_contract::background::SeenPull;
use serde_json::{Value, json};
use std::collections::BTreeMap;

const GITHUB_STATE: &str =
    "fragment seen on PullRequest { number state mergeable baseRef { target { oid } }
  commits(last: 1) { nodes { commit { statusCheckRollup { state } } } }
  latestOpinionatedReviews(last: 30, writersOnly: true) { nodes { state submittedAt } } }";

impl ForgeKind {
    /// How many [`ForgeRepository::see_pulls`] should get at once. GitHub allows 5,000 requests an hour, and takes them in one.
    pub const fn pulls_at_once(self) -> usize {
        match self {
            Self::Github => 50,
            Self::Gitlab | Self::Gitea => 1,
        }
    }
}

/// A part that the token may not read is unknown.
fn or_unknown(read: Result<Value, Error>) -> Result<Value, Error> {
    match read {
        Err(error) if error.kind == ForgeFailure::Refused => Ok(Value::Null),
        read => read,
    }
}

impl ForgeRepository {
    /// One request at GitHub; else three for each that is open.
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
    let (data, error) = api
        .graphql_in_part(&query, json!({"owner": api.owner, "name": api.name}))
        .await?;
    let found = numbers
        .iter()
        .map(|it| (*it, &data["repository"][format!("p{it}")]));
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
            ..of_reviews(reviews.map(|it| (&it["state"], &it["submittedAt"])))
        }
    }));
    error.filter(|_| all.is_empty()).map_or(Ok(all), Err)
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
    let target = or_unknown(
        api.get(&format!("/repository/branches/{}", encoded(&pull.target)))
            .await,
    )?;
    let reviewers = or_unknown(
        api.get(&format!("/merge_requests/{}/reviewers", pull.number))
            .await,
    )?;
    Ok(SeenPull {
        number: pull.number,
        target_tip: string(&target["commit"]["id"]),
        has_conflicts: pull.document["has_conflicts"] == true,
        checks: state_of_checks(&pull.document["head_pipeline"]["status"]),
        ..of_reviews(
            items(&reviewers)
                .iter()
                .map(|it| (&it["state"], &Value::Null)),
        )
    })
}

async fn at_gitea(api: &ForgeApi<'_>, pull: &FoundPull) -> Result<SeenPull, Error> {
    let status = or_unknown(
        api.get(&format!("/commits/{}/status?limit=50", encoded(&pull.head)))
            .await,
    )?;
    let reviews = or_unknown(
        api.get(&format!("/pulls/{}/reviews?limit=50", pull.number))
            .await,
    )?;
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
        ..of_reviews(
            last_of_each
                .values()
                .map(|it| (&it["state"], &it["submitted_at"])),
        )
    })
}

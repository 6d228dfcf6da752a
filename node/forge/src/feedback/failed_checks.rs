//! The checks of a commit that failed, with the ends of their logs.

use super::{FailedCheck, FeedbackReader, Permission, cut};
use crate::api::{items, string};
use crate::{Error, ForgeKind};
use aiex_contract::background::PullChecks;
use serde_json::Value;

/// Jobs whose logs are read. More usually fail for the same cause.
const LOGS_MAX: usize = 4;
const LOG_BYTES_MAX: usize = 6 << 10;

/// One list of checks, and the names of its fields.
struct CheckList {
    what: &'static str,
    needs: Permission,
    path: &'static str,
    list: &'static str,
    state: &'static str,
    name: &'static str,
    text: &'static str,
    url: &'static str,
}

const STATUSES: CheckList = CheckList {
    what: "the commit's statuses",
    needs: Permission::Statuses,
    path: "/commits/ID/status?per_page=100",
    list: "/statuses",
    state: "state",
    name: "context",
    text: "/description",
    url: "target_url",
};
const CHECK_RUNS: CheckList = CheckList {
    what: "the commit's check runs",
    needs: Permission::CheckRuns,
    path: "/commits/ID/check-runs?per_page=100",
    list: "/check_runs",
    state: "conclusion",
    name: "name",
    text: "/output/summary",
    url: "html_url",
};
const GITLAB_STATUSES: CheckList = CheckList {
    path: "/repository/commits/ID/statuses?per_page=100",
    list: "",
    state: "status",
    name: "name",
    ..STATUSES
};
const GITEA_STATUSES: CheckList = CheckList {
    path: "/commits/ID/status?limit=50",
    state: "status",
    ..STATUSES
};

/// From any forge's word for the state of a check or a pipeline. `None` for one that was skipped or cancelled.
pub(crate) fn state_of_checks(word: &Value) -> Option<PullChecks> {
    match &*word.as_str()?.to_lowercase() {
        "failure" | "failed" | "error" | "timed_out" | "action_required" | "startup_failure" => {
            Some(PullChecks::Failed)
        }
        "pending"
        | "expected"
        | "running"
        | "created"
        | "preparing"
        | "scheduled"
        | "waiting_for_resource" => Some(PullChecks::Running),
        "success" => Some(PullChecks::Passed),
        _ => None,
    }
}

fn has_failed(check: &Value, state: &str) -> bool {
    state_of_checks(&check[state]) == Some(PullChecks::Failed) && check["allow_failure"] != true
}

impl FeedbackReader<'_> {
    pub(super) async fn read_checks(&mut self, commit: &str) -> Result<(), Error> {
        let lists: &[CheckList] = match self.kind {
            ForgeKind::Github => &[STATUSES, CHECK_RUNS],
            ForgeKind::Gitlab => &[GITLAB_STATUSES],
            ForgeKind::Gitea => &[GITEA_STATUSES],
        };
        let mut failed = Vec::new();
        for list in lists {
            failed.extend(self.read_list(list, commit).await?);
        }
        let is_of_actions = |it: &FailedCheck| it.url.contains("/actions/runs/");
        let jobs = match self.kind {
            // GitLab's own jobs may come without a link; a status of another CI has no log there
            ForgeKind::Gitlab => Vec::from_iter(
                failed
                    .iter()
                    .filter(|it| it.0.url.is_empty() || it.0.url.contains("/-/jobs/"))
                    .map(|(check, id)| (check.clone(), format!("/jobs/{id}/trace"))),
            ),
            ForgeKind::Gitea if !failed.iter().any(|it| is_of_actions(&it.0)) => Vec::new(),
            ForgeKind::Github | ForgeKind::Gitea => {
                let read = self.failed_jobs_of_actions(commit).await;
                self.or_named(read, "the jobs of Actions and their logs", Permission::Logs)?
                    .unwrap_or_default()
            }
        };
        // a job is also a check
        failed.retain(|(check, _)| {
            !jobs.iter().any(|it| it.0.url == check.url)
                && (jobs.is_empty() || !is_of_actions(check))
        });
        let elsewhere = failed.iter().filter(|it| !is_of_actions(&it.0)).count();
        self.all
            .leave_out(elsewhere, "log", "of a CI outside of the Git host");
        self.all.leave_out(
            jobs.len().saturating_sub(LOGS_MAX),
            "log",
            &format!("beyond the first {LOGS_MAX}"),
        );
        self.all.checks.extend(failed.into_iter().map(|it| it.0));
        for (at, (mut check, path)) in jobs.into_iter().enumerate() {
            if at < LOGS_MAX {
                check.end_of_log = self.read_log(&check.name, &path).await?;
            }
            self.all.checks.push(check);
        }
        Ok(())
    }

    /// With the id of each.
    async fn read_list(
        &mut self,
        of: &CheckList,
        commit: &str,
    ) -> Result<Vec<(FailedCheck, u64)>, Error> {
        let read = self.api.get(&of.path.replace("ID", commit)).await;
        let answer = self.or_named(read, of.what, of.needs)?.unwrap_or_default();
        let checks = answer.pointer(of.list).map(items).unwrap_or_default();
        let count = answer["total_count"].as_u64().unwrap_or_default() as usize;
        self.all.leave_out(
            count.saturating_sub(checks.len()),
            "check",
            &format!("beyond the first {}", checks.len()),
        );
        // GitLab lists each pipeline of the commit
        let is_superseded = |check: &Value| {
            self.kind == ForgeKind::Gitlab
                && checks.iter().any(|other| {
                    other[of.name] == check[of.name] && other["id"].as_u64() > check["id"].as_u64()
                })
        };
        let failed = checks
            .iter()
            .filter(|it| has_failed(it, of.state) && !is_superseded(it));
        Ok(Vec::from_iter(failed.map(|it| {
            let check = FailedCheck {
                name: string(&it[of.name]),
                text: cut(&it.pointer(of.text).map(string).unwrap_or_default()),
                url: string(&it[of.url]),
                end_of_log: String::new(),
            };
            (check, it["id"].as_u64().unwrap_or_default())
        })))
    }

    /// With the path of each one's log. A token that may not read check runs may still read these.
    async fn failed_jobs_of_actions(
        &self,
        commit: &str,
    ) -> Result<Vec<(FailedCheck, String)>, Error> {
        let runs = self
            .api
            .get(&format!("/actions/runs?head_sha={commit}&per_page=50"))
            .await?;
        let mut failed = Vec::new();
        // a run that still goes on may have a job that has failed
        for run in items(&runs["workflow_runs"])
            .iter()
            .filter(|it| has_failed(it, "conclusion") || it["status"] != "completed")
        {
            let jobs = self
                .api
                .get(&format!(
                    "/actions/runs/{}/jobs?per_page=100",
                    run["id"].as_u64().unwrap_or_default()
                ))
                .await?;
            for job in items(&jobs["jobs"])
                .iter()
                .filter(|it| has_failed(it, "conclusion"))
            {
                let step = items(&job["steps"])
                    .iter()
                    .find(|it| has_failed(it, "conclusion"));
                let check = FailedCheck {
                    name: string(&job["name"]),
                    text: step
                        .map(|it| format!("failed at the step: {}", cut(&string(&it["name"]))))
                        .unwrap_or_default(),
                    url: string(&job["html_url"]),
                    end_of_log: String::new(),
                };
                failed.push((
                    check,
                    format!(
                        "/actions/jobs/{}/logs",
                        job["id"].as_u64().unwrap_or_default()
                    ),
                ));
            }
        }
        Ok(failed)
    }

    /// A log may have expired, or its storage be out of a worker's reach, which does not stop the turn.
    async fn read_log(&mut self, job: &str, path: &str) -> Result<String, Error> {
        let what = format!("the log of the job {job:.100}");
        let log = match self.api.tail(path).await {
            Err(error)
                if error.kind == crate::ForgeFailure::Unreachable || error.is_not_found() =>
            {
                self.all.unread.push(format!("{what} ({error})"));
                None
            }
            read => self.or_named(read, &what, Permission::Logs)?,
        };
        Ok(log.map(|it| end_of_log(&it)).unwrap_or_default())
    }
}

/// Without times and colours, and without the cleaning up that follows the last error.
fn end_of_log(log: &str) -> String {
    let lines = Vec::from_iter(log.lines());
    let last_error = lines.iter().rposition(|it| it.contains("##[error]"));
    let plain = lines[..last_error.map_or(lines.len(), |it| it + 1)]
        .iter()
        .map(|line| {
            let timed = line
                .split_once(' ')
                .filter(|it| it.0.parse::<jiff::Timestamp>().is_ok());
            let mut parts = timed.map_or(*line, |it| it.1).split('\u{1b}');
            let first = parts.next().unwrap_or_default().to_owned();
            let after_codes = parts.map(|it| {
                it.split_once(|it: char| it.is_ascii_alphabetic())
                    .unwrap_or_default()
                    .1
            });
            first + &String::from_iter(after_codes) + "\n"
        });
    let all = String::from_iter(plain).replace('\r', "");
    let end = &all[all.ceil_char_boundary(all.len().saturating_sub(LOG_BYTES_MAX))..];
    // half of a line might be half of a secret, which nothing would recognise
    match end.split_once('\n') {
        Some((_, whole_lines)) if end.len() < all.len() => whole_lines,
        _ => end,
    }
    .to_owned()
}

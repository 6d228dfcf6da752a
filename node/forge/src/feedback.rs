//! The open comments and failed checks of a pull request. Only people with write access are heard.

mod comments;
mod failed_checks;

use crate::api::ForgeApi;
use crate::git::ScratchGit;
use crate::{Error, ForgeFailure, ForgeKind, ForgeRepository};
use serde::Serialize;
use std::path::Path;

pub(crate) use failed_checks::state_of_checks;

const TEXT_CHARS_MAX: usize = 3_000;
const TRUNCATED: &str = " [truncated]";

#[derive(Debug, Default)]
pub struct PullFeedback {
    /// The oldest come first.
    pub comments: Vec<PullComment>,
    pub checks: Vec<FailedCheck>,
    /// Of the newest comment or review, also of one that is left out.
    pub newest_unix_s: i64,
    /// What was left out or could not be read, and why. Each completes "did not get".
    pub unread: Vec<String>,
}

/// Its JSON is what the model reads.
#[derive(Debug, Clone, Default, Serialize)]
pub struct PullComment {
    pub author: String,
    /// When it was published or last edited.
    #[serde(skip_serializing_if = "Option::is_none", serialize_with = "as_time")]
    pub at: Option<i64>,
    /// No earlier turn has read it.
    #[serde(rename = "new")]
    pub is_new: bool,
    pub text: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub path: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub line: Option<u64>,
    /// In the file before the pull request.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub removed_line: Option<u64>,
    /// The code as the reviewer saw it. It ends with the line that is meant.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub hunk: String,
}

#[derive(Debug, Clone, Default, Serialize)]
pub struct FailedCheck {
    #[serde(rename = "failed_check")]
    pub name: String,
    pub text: String,
    pub url: String,
    #[serde(skip_serializing_if = "String::is_empty")]
    pub end_of_log: String,
}

#[expect(clippy::ref_option, reason = "the signature that serde calls")]
fn as_time<S: serde::Serializer>(at: &Option<i64>, to: S) -> Result<S::Ok, S::Error> {
    at.and_then(|it| jiff::Timestamp::from_second(it).ok())
        .map(|it| it.to_string())
        .serialize(to)
}

/// What a token must be allowed, for one kind of request.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Permission {
    Contents,
    Comments,
    Reviews,
    Access,
    Statuses,
    CheckRuns,
    Logs,
    Answers,
}

impl Permission {
    pub(crate) const fn name(self, kind: ForgeKind) -> &'static str {
        match (kind, self) {
            (ForgeKind::Github, Self::Contents) => "Contents: read",
            (ForgeKind::Github, Self::Comments | Self::Reviews) => "Pull requests: read",
            (ForgeKind::Github, Self::Answers) => "Pull requests: write",
            (ForgeKind::Github, Self::Access) => "Metadata: read",
            (ForgeKind::Github, Self::Statuses) => "Commit statuses: read",
            (ForgeKind::Github, Self::CheckRuns) => "Checks: read",
            (ForgeKind::Github, Self::Logs) => "Actions: read",
            (ForgeKind::Gitlab, _) => "the scope api and the role Developer",
            (ForgeKind::Gitea, Self::Comments) => "the scope read:issue",
            (ForgeKind::Gitea, Self::Answers) => "the scope write:issue",
            (ForgeKind::Gitea, _) => "the scope read:repository",
        }
    }
}

/// One look at a pull request.
struct FeedbackReader<'a> {
    api: ForgeApi<'a>,
    git: ScratchGit<'a>,
    kind: ForgeKind,
    all: PullFeedback,
}

impl FeedbackReader<'_> {
    /// What the token may not read is named, and no error.
    fn or_named<T>(
        &mut self,
        read: Result<T, Error>,
        what: &str,
        needs: Permission,
    ) -> Result<Option<T>, Error> {
        match read {
            Err(error) if error.kind == ForgeFailure::Refused => {
                let needs = needs.name(self.kind);
                self.all.unread.push(format!(
                    "{what}, for which the token needs {needs} ({error})"
                ));
                Ok(None)
            }
            read => read.map(Some),
        }
    }
}

impl PullFeedback {
    pub fn leave_out(&mut self, count: usize, what: &str, why: &str) {
        let plural = if count == 1 { "" } else { "s" };
        self.unread
            .extend((count > 0).then(|| format!("{count} {what}{plural} {why}")));
    }

    /// Names what the remaining comments and checks have lost for their length. Comes after all else is left out.
    pub fn name_truncated(&mut self) {
        let is_cut =
            |text: &str| text.chars().count() > TEXT_CHARS_MAX && text.ends_with(TRUNCATED);
        let comments = self.comments.iter();
        let counts = [
            (
                comments
                    .clone()
                    .filter(|comment| is_cut(&comment.text))
                    .count(),
                "comment",
            ),
            (
                comments.filter(|comment| is_cut(&comment.hunk)).count(),
                "code excerpt",
            ),
            (
                self.checks
                    .iter()
                    .filter(|check| is_cut(&check.text))
                    .count(),
                "check description",
            ),
        ];
        for (count, what) in counts {
            let why = format!("in full, but only the first {TEXT_CHARS_MAX} characters");
            self.leave_out(count, what, &why);
        }
    }
}

fn cut(text: &str) -> String {
    let mark = if text.chars().count() > TEXT_CHARS_MAX {
        TRUNCATED
    } else {
        ""
    };
    format!("{text:.TEXT_CHARS_MAX$}{mark}")
}

impl ForgeRepository {
    /// `commit` is the branch's tip. What is later than `read_until_unix_s` is new.
    pub async fn feedback(
        &self,
        git_dir: &Path,
        (number, commit): (u64, &str),
        read_until_unix_s: i64,
    ) -> Result<PullFeedback, Error> {
        let mut reader = FeedbackReader {
            api: ForgeApi::new(self)?,
            git: ScratchGit::open(self, git_dir)?,
            kind: self.kind,
            all: PullFeedback {
                newest_unix_s: read_until_unix_s,
                ..PullFeedback::default()
            },
        };
        reader.read_comments(number).await?;
        reader.read_checks(commit).await?;
        let mut all = reader.all;
        all.comments.sort_by_key(|it| it.at);
        for it in &mut all.comments {
            it.is_new = it.at.is_none_or(|at| at > read_until_unix_s);
        }
        Ok(all)
    }
}

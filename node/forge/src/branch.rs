//! Asks the forge where a task's next commit belongs: on its branch, or on a new one after a merge or a closing.

use crate::api::ForgeApi;
use crate::git::{ScratchGit, listed};
use crate::{Error, ForgeFailure, ForgeKind, ForgeRepository, FoundPull, PullState};
use aiex_contract::background::TaskBranch;
use std::path::Path;

const BRANCHES_MAX: usize = 200;
const SEND_AGAIN: &str = "correct that, and send a new task";

/// What the session knows.
#[derive(Debug)]
pub struct BranchQuery<'a> {
    /// With an empty name before the first look, and an empty target if nobody has named one.
    pub known: TaskBranch,
    /// The name of its first branch is the prefix and the session; later ones end in a number.
    pub prefix: &'a str,
    pub session: &'a str,
    /// The anchor's commit, else the one that was sent.
    pub start: &'a str,
    /// Commits since then that may have been pushed, the newest last.
    pub intended: &'a [String],
    pub wants_pull_request: bool,
    /// A closed pull request gets a successor; else it is an error.
    pub may_succeed_closed: bool,
}

/// Where the work goes. Its commits are fetched.
#[derive(Debug, Default)]
pub struct BranchSite {
    pub name: String,
    pub target: String,
    pub target_tip: String,
    pub exists: bool,
    /// If it is open.
    pub pull: Option<FoundPull>,
    /// The pull request of the branch before.
    pub ended: Option<FoundPull>,
    /// That was merged without the task's last commit.
    pub missed_merge: bool,
    /// The parent of the next commit.
    pub onto: String,
    /// The task's last commit whose changes `onto` is known to have had.
    pub(crate) delivered: String,
}

/// The output of `ls-remote`.
struct RemoteHeads(String);

impl RemoteHeads {
    fn tip(&self, branch: &str) -> Option<&str> {
        listed(&self.0, &format!("refs/heads/{branch}"))
    }

    fn default(&self) -> &str {
        self.0
            .lines()
            .find_map(|it| it.strip_prefix("ref: refs/heads/")?.strip_suffix("\tHEAD"))
            .unwrap_or_default()
    }

    /// CI checks out a commit without its branch.
    fn target_of(&self, git: &ScratchGit, query: &BranchQuery) -> Result<String, Error> {
        let mut at_start = self
            .0
            .lines()
            .filter_map(|it| it.strip_prefix(query.start)?.strip_prefix("\trefs/heads/"));
        Ok(match at_start
            .find(|it| *it != self.default() && !it.starts_with(query.prefix))
            .zip(self.tip(self.default()))
        {
            Some((other, default)) if !git.contains(&git.fetch_deep(default)?, query.start) => {
                other
            }
            _ => self.default(),
        }
        .to_owned())
    }
}

impl ForgeRepository {
    /// An open pull request that a task may add to.
    pub async fn adopt(&self, number: u64) -> Result<FoundPull, Error> {
        let pull = self.pull_request(number).await.map_err(|it| Error {
            message: format!("cannot read pull request {number}: {it}"),
            ..it.with_hint(SEND_AGAIN)
        })?;
        let flaw = match pull.state {
            PullState::Merged | PullState::Closed => "is not open",
            PullState::Open if pull.is_from_fork => "comes from a fork",
            PullState::Open
                if ForgeApi::new(self)?.get("").await?["default_branch"] == pull.branch =>
            {
                "comes from the default branch"
            }
            PullState::Open => return Ok(pull),
        };
        Err(
            Error::refused(format!("a task cannot add to {}: it {flaw}", pull.url))
                .with_hint("name another pull request, or open a new one"),
        )
    }

    pub async fn locate(
        &self,
        git_dir: &Path,
        query: &BranchQuery<'_>,
    ) -> Result<BranchSite, Error> {
        let (git, known) = (ScratchGit::open(self, git_dir)?, &query.known);
        let (stem, start) = (
            format!("{}{}", query.prefix, query.session),
            git.fetch(query.start)?,
        );
        let has_pushed = known.anchor.is_some() || !query.intended.is_empty();
        let pull = match (known.name.as_str(), known.number) {
            ("", Some(number)) => Some(self.adopt(number).await?),
            (name, number) => {
                self.pull_of(
                    &git,
                    if name.is_empty() { &stem } else { name },
                    number,
                    query,
                )
                .await?
            }
        };
        // after the pull request, so that the target has a merge that was seen
        let heads = RemoteHeads(git.remote(
            "read",
            &["ls-remote", "--symref"],
            &["HEAD", "refs/heads/*"],
        )?);
        let mut site = BranchSite {
            name: known.name.clone(),
            target: known.target.clone(),
            onto: start.clone(),
            delivered: start,
            ..BranchSite::default()
        };
        if let Some(pull) = &pull {
            (site.name, site.target) = (pull.branch.clone(), pull.target.clone());
        }
        if site.name.is_empty() {
            site.name.clone_from(&stem);
        }
        if site.target.is_empty() || has_pushed && heads.tip(&site.target).is_none() {
            site.target = heads.target_of(&git, query)?;
        }
        let missing = Error::refused(format!(
            "{} has no branch {:?} to be the base",
            self.url, site.target
        ))
        .with_hint(SEND_AGAIN);
        let target = heads.tip(&site.target).ok_or(missing)?;
        target.clone_into(&mut site.target_tip);
        let is_ours = has_pushed || known.number.is_some();
        match (pull, heads.tip(&site.name)) {
            (Some(pull), _) if pull.state != PullState::Open => {
                if is_ours {
                    self.after_end(&git, query, pull, target, &mut site)?;
                }
            }
            (_, None) => return Ok(site),
            (pull, Some(tip)) => {
                if tip == query.start
                    || git.contains(&git.fetch_deep(tip)?, query.start)
                    || has_pushed
                    || !known.name.is_empty()
                {
                    return Ok(BranchSite {
                        exists: true,
                        pull,
                        onto: tip.to_owned(),
                        delivered: delivered(&git, query, tip),
                        ..site
                    });
                }
                if is_ours {
                    return Err(Error::refused(format!("the commit that was sent, {:.12}, is not among the recent ones of the pull request's branch {}", query.start, site.name)).with_hint("check out that branch, pull it, and send a new task"));
                }
            }
        }
        let first = site
            .name
            .strip_prefix(&stem)
            .and_then(|it| it.strip_prefix('-')?.parse().ok())
            .unwrap_or(1_usize)
            + 1;
        let mut names = (first..BRANCHES_MAX).map(|it| format!("{stem}-{it}"));
        site.name = names.find(|it| heads.tip(it).is_none()).ok_or_else(|| {
            Error::refused(format!("the session has had {BRANCHES_MAX} branches"))
                .with_hint("send a new task")
        })?;
        Ok(site)
    }

    /// A token that only pushes need not have access to the API.
    async fn pull_of(
        &self,
        git: &ScratchGit<'_>,
        branch: &str,
        number: Option<u64>,
        query: &BranchQuery<'_>,
    ) -> Result<Option<FoundPull>, Error> {
        let is_unused = query.known.anchor.is_none()
            && query.intended.is_empty()
            && number.is_none()
            && git
                .remote(
                    "read",
                    &["ls-remote", "--heads"],
                    &[&format!("refs/heads/{branch}")],
                )?
                .is_empty();
        let found = match is_unused {
            true if !query.wants_pull_request => Ok(None),
            true => ForgeApi::new(self)?
                .get(self.kind.pulls())
                .await
                .map(|_| None),
            false => self.find_pull_request(branch, number).await,
        };
        match found {
            Err(error) if error.kind == ForgeFailure::Refused && !query.wants_pull_request => {
                Ok(None)
            }
            found => found,
        }
    }

    fn after_end(
        &self,
        git: &ScratchGit,
        query: &BranchQuery,
        pull: FoundPull,
        target: &str,
        site: &mut BranchSite,
    ) -> Result<(), Error> {
        if pull.state == PullState::Closed && !query.may_succeed_closed {
            return Err(Error::refused(format!(
                "nothing more was published: {} was closed while the task ran",
                pull.url
            ))
            .with_hint(
                "to open a new pull request with all of its changes: aiex publish session",
            ));
        }
        // Gitea's API gives the branch's present tip, which a merge may not have
        let kept = format!(
            "refs/{}/{}/head",
            if self.kind == ForgeKind::Gitlab {
                "merge-requests"
            } else {
                "pull"
            },
            pull.number
        );
        let branch = format!("refs/heads/{}", pull.branch);
        let listing = git.remote("read", &["ls-remote"], &[&kept, &branch])?;
        let last = listed(&listing, &branch)
            .filter(|_| pull.state == PullState::Closed)
            .or(listed(&listing, &kept))
            .or(Some(&*pull.head).filter(|it| !it.is_empty()))
            .unwrap_or(query.start);
        git.fetch_deep(query.start)?;
        let last = git.fetch_deep(last)?;
        // a push may have come just too late for the merge
        site.missed_merge = pull.state == PullState::Merged
            && last != query.start
            && query.known.anchor.is_some()
            && git.contains(query.start, &last);
        site.delivered = if site.missed_merge {
            last.clone()
        } else {
            delivered(git, query, &last)
        };
        site.onto = if pull.state == PullState::Merged {
            git.fetch_deep(target)?
        } else {
            last
        };
        site.ended = Some(pull);
        Ok(())
    }
}

fn delivered(git: &ScratchGit, query: &BranchQuery, tip: &str) -> String {
    query
        .intended
        .iter()
        .rfind(|it| git.contains(tip, it))
        .map_or(query.start, |it| it)
        .to_owned()
}

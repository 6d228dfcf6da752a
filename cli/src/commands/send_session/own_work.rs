//! What a branch gets of the sender's own files. It is settled when they are sent, before any model is called.

use crate::error::Error;
use crate::output::{Output, printable};
use crate::session_history::recent;
use aiex_checkpoints::named;
use aiex_contract::background::WorkerRequest;
use aiex_contract::{DURING_COMMAND, ErrorCode, Event, Obstacle};
use aiex_forge::{Sender, UncommittedWork};
use aiex_project_files::InstalledGit;
use aiex_worker::WorkerLink;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

/// The files that the session itself has created so far: they are the task's, although Git does not track them.
pub(super) async fn created_by_session(link: &WorkerLink) -> Result<BTreeSet<PathBuf>, Error> {
    let mut created = BTreeSet::new();
    for (_, event) in recent(&link.client, &link.session_id, |_: &[(u64, Event)]| {
        Ok(false)
    })
    .await?
    .events
    {
        let Event::ToolCallFinished {
            changes, accesses, ..
        } = event
        else {
            continue;
        };
        let of_anybody = BTreeSet::from_iter(
            accesses
                .iter()
                .filter(|it| it.reason == DURING_COMMAND)
                .map(|it| &it.path),
        );
        for change in changes.iter().filter(|it| !of_anybody.contains(&it.path)) {
            // an undo creates again what the session had deleted
            let is_first = !created.contains(&(PathBuf::from(&change.path), false));
            created.insert((
                PathBuf::from(&change.path),
                is_first && change.before.is_none(),
            ));
        }
    }
    Ok(created
        .into_iter()
        .filter(|it| it.1)
        .map(|it| it.0)
        .collect())
}

/// Asks Git. What cannot be published is refused now if a branch is wanted, else by a later `publish session`.
pub(super) fn read(
    root: &Path,
    request: &WorkerRequest,
    sent: &BTreeSet<PathBuf>,
    includes: &dyn Fn(&Path) -> bool,
) -> Result<UncommittedWork, Error> {
    const REMEDY: &str = "commit and push those changes, or stash them; or leave out --branch and --pull-request, and use aiex take session";
    let mut work = UncommittedWork::default();
    let Some(remote) = &request.remote else {
        return Ok(work);
    };
    let (cause, remedy) = match InstalledGit::find(root).map(|git| {
        Sender {
            git,
            root,
            base_commit: &remote.commit,
            sent,
            includes,
        }
        .uncommitted()
    }) {
        Some(Ok(work)) => return Ok(work),
        Some(Err(error)) => (error.message, REMEDY),
        None => (
            "git is not installed, so it is not known which files are uncommitted".to_owned(),
            "install Git",
        ),
    };
    if request.publish.is_some() {
        return Err(Error::refused(ErrorCode::Conflict, cause, remedy));
    }
    work.checkout.obstacle = Some(Obstacle {
        cause,
        remedy: remedy.to_owned(),
    });
    Ok(work)
}

/// A node before 0.4.0 publishes whatever differs on disk.
pub(super) fn check_for_earlier_node(work: &UncommittedWork) -> Result<(), Error> {
    let at_risk = Vec::from_iter(work.disguised.iter().chain(&work.untracked));
    if at_risk.is_empty() {
        return Ok(());
    }
    Err(Error::refused(
        ErrorCode::Conflict,
        format!(
            "this node is older than 0.4.0, and would publish these files as they are on disk: {}",
            named(&at_risk)
        ),
        "upgrade the nodes; or leave out --branch and --pull-request, and use aiex take session",
    ))
}

/// Lists the person's files that a branch gets, and those that it does not.
pub(super) fn tell(output: &Output, work: &UncommittedWork, is_published: bool) {
    let own = Vec::from_iter(work.checkout.changes.keys().map(String::as_str));
    if !own.is_empty() {
        output.note(&printable(&match is_published {
            true => format!(
                "your uncommitted changes are published, too:\n  {}",
                own.join("\n  ")
            ),
            false => format!(
                "aiex publish session would include your uncommitted changes: {}",
                named(&own)
            ),
        }));
    }
    if is_published && !work.untracked.is_empty() {
        output.note(&format!(
            "sent but not published (untracked; see --include-untracked): {}",
            named(&work.untracked)
        ));
    }
}

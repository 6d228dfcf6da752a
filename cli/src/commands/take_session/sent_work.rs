//! What a task started from and this checkout lacks: the sender's commits, or their uncommitted work.

use crate::commands::checkpoints::with_store;
use crate::commands::send_session::{UNCOMMITTED_MAX, origin::git};
use crate::error::Error;
use crate::invocation::Invocation;
use crate::output::printable;
use aiex_checkpoints::{MergeSide, ObjectId, named};
use aiex_contract::background::BackgroundStatus;
use aiex_worker::WorkerLink;
use std::collections::BTreeSet;
use std::path::PathBuf;

/// The base and the worker's tree for a merge, and the paths of sent work that it leaves out.
pub(super) fn trees(
    invocation: &Invocation,
    id: &str,
    status: &BackgroundStatus,
    with_sent_work: bool,
) -> Result<([ObjectId; 2], Vec<String>), Error> {
    let (project, output, work) = (
        invocation.workplace()?.project,
        &invocation.output,
        status.work().cloned().unwrap_or_default(),
    );
    let (terms, root) = (&work.request.terms, &project.root);
    let start = work
        .request
        .remote
        .as_ref()
        .map_or(&terms.head, |it| &it.commit);
    let is_id = !start.is_empty() && start.bytes().all(|it| it.is_ascii_hexdigit());
    let is_elsewhere = terms.checkout_id != project.executor_id;
    let is_behind = is_id && git(root, &["merge-base", "--is-ancestor", start, "HEAD"]).is_none();
    if with_sent_work && work.request.remote.is_none() {
        output.warn("--with-sent-work has no effect: the sender's checkout had no Git remote, so its uncommitted work was not recorded");
    }
    warn_of_start(output, &work, is_behind.then_some(start), is_elsewhere);
    let commit = if is_id && git(root, &["cat-file", "-e", start]).is_some() {
        start
    } else if with_sent_work {
        return Err(Error::refused(
            aiex_contract::ErrorCode::NotFound,
            format!("the sent work is based on commit {start:.12}, which this checkout lacks"),
            "run git fetch, or leave out --with-sent-work",
        ));
    } else {
        "HEAD"
    };
    let paths = terms.uncommitted.iter().filter(|_| work.new_base.is_none());
    let committed = Vec::from_iter(paths.map(|path| {
        (
            PathBuf::from(path),
            git(root, &["cat-file", "blob", &format!("{commit}:./{path}")]),
        )
    }));
    with_store(invocation, |store| {
        let [sent, done] = invocation.call(async |client| {
            Ok(WorkerLink::new(client, id.to_owned())
                .download(store, status)
                .await?)
        })?;
        let clean = store.with_contents(sent, &committed)?;
        if with_sent_work || clean == sent {
            return Ok(([clean, done], Vec::new()));
        }
        let mut missing = BTreeSet::new();
        // where it was sent from, a conflict is a later edit of the same lines
        let plan = store.plan_merge([clean, sent], &mut |it| {
            missing.extend(is_elsewhere.then_some(it.path));
            MergeSide::Ours
        })?;
        missing.extend(
            plan.changes
                .into_iter()
                .filter(|it| !it.change.is_of_directory())
                .map(|it| it.change.path),
        );
        let missing = Vec::from_iter(missing.iter().map(|it| it.display().to_string()));
        if !missing.is_empty() {
            output.warn(&format!("this checkout lacks uncommitted work that was sent with the task, in {}; get it with: aiex take session {id} --with-sent-work", named(&missing)));
        }
        Ok(([sent, done], missing))
    })
}

fn warn_of_start(
    output: &crate::output::Output,
    work: &aiex_contract::background::SentWork,
    lacking: Option<&String>,
    is_elsewhere: bool,
) {
    if work.new_base.is_some() {
        output.note("the task has moved on to newer commits, so only its changes since then are taken; if this checkout lacks those commits, run: git pull");
    } else if work.moved_base.is_some() {
        output.note(&format!("the task has merged {}, and only its own changes are taken; if this checkout lacks that branch's commits, run: git pull", printable(&work.branch.target)));
    } else if let Some(start) = lacking {
        output.warn(&format!("the task started from commit {start:.12}, which this branch does not contain; only the task's own changes are taken"));
    }
    let request = &work.request;
    let is_known = request.terms.uncommitted.len() < UNCOMMITTED_MAX
        && request
            .checkout
            .as_ref()
            .is_none_or(|it| it.obstacle.is_none());
    if is_elsewhere && !is_known {
        output.warn("uncommitted work was sent with the task, and it is not known whether this checkout has all of it");
    }
}

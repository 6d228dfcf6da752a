//! What a worker's news come to.

use super::{Decided, check_id, check_name, cut, give_up, one, release, replaced, start, store};
use crate::state::State;
use aiex_contract::background::{
    BackgroundEvent as Step, PullStanding, SentWork, WorkerJob, WorkerNews,
};
use aiex_contract::{Content, Event};

pub(super) fn hear(state: &State, work: &SentWork, news: WorkerNews) -> Decided {
    let does = |job| {
        work.executor.as_ref().is_some_and(|it| it.1 == job) && state.needed_job() == Some(job)
    };
    Ok(match news {
        WorkerNews::Waiting { reason, is_queued } if cut(&reason) != work.waiting => {
            one(Step::Waiting {
                reason: cut(&reason),
                is_queued,
            })
        }
        WorkerNews::Pack { pack } => store(state, pack)?,
        WorkerNews::Fetched {
            tree,
            commit,
            branch,
            project_file,
            workspace_id,
        } if does(WorkerJob::Fetch) && work.tree.is_empty() => {
            check_id("tree", &tree)?;
            let started = work
                .request
                .prompt
                .clone()
                .map(|prompt| start(state, prompt, &workspace_id));
            [
                one(Step::SourceFetched {
                    tree,
                    commit,
                    branch,
                    project_file,
                }),
                one(Step::SourcesSynced { workspace_id }),
                started.transpose()?.unwrap_or_default(),
            ]
            .concat()
        }
        WorkerNews::Synced { workspace_id } if workspace_id != work.request.workspace_id => {
            check_name("workspace id", &workspace_id)?;
            one(Step::SourcesSynced { workspace_id })
        }
        WorkerNews::Committed { .. } if !does(WorkerJob::Publish) => return Err(replaced()),
        WorkerNews::Committed { commit } if !work.commits.contains(&commit) => {
            one(Step::PublishIntended { commit })
        }
        WorkerNews::Published { publication } if does(WorkerJob::Publish) => {
            one(Step::Published { publication })
        }
        WorkerNews::PullSeen { seen, head_seq } if head_seq == state.head => {
            let known = state
                .background
                .standing
                .as_ref()
                .map(|it| it.pull.as_deref());
            PullStanding::of(&seen, work)
                .filter(|it| known.is_some_and(|known| known != Some(it)))
                .map(|pull| one(Step::PullRequestChanged { pull }))
                .unwrap_or_default()
        }
        WorkerNews::GaveUp { failure } => give_up(state, &failure),
        WorkerNews::Ended { reason } => release(state, &reason),
        WorkerNews::Notified { error, about } => one(Step::Notified { error, about }),
        other => of_delivery(state, work, other)?,
    })
}

/// News of the branch and of the result. A repeat comes to nothing.
fn of_delivery(state: &State, work: &SentWork, news: WorkerNews) -> Decided {
    let job = state
        .needed_job()
        .filter(|job| work.executor.as_ref().is_some_and(|it| it.1 == *job));
    Ok(match news {
        WorkerNews::Followed {
            followed,
            workspace_id,
            feedback,
        } if matches!(job, Some(WorkerJob::Fetch | WorkerJob::Publish)) => {
            for tree in followed.moved_base.iter().chain([&followed.tree]) {
                check_id("tree", tree)?;
            }
            check_name("workspace id", &workspace_id)?;
            let saved = (followed.tree != work.tree).then(|| Step::TreeSaved {
                tree: followed.tree.clone(),
            });
            let steps = saved.into_iter().chain([
                Step::SourcesSynced { workspace_id },
                Step::BranchFollowed { followed },
            ]);
            let turn = state.turn.as_ref().filter(|_| !feedback.is_empty());
            steps
                .map(Event::Background)
                .chain(turn.map(|it| Event::TurnSteered {
                    turn: it.number,
                    request_id: format!("{}{}", aiex_contract::background::FEEDBACK, it.number),
                    text: feedback,
                }))
                .collect()
        }
        WorkerNews::Checked { turn, report, diff }
            if job == Some(WorkerJob::Tools)
                && work.is_check_due
                && turn == state.turns
                && report.tree == work.tree =>
        {
            one(Step::Checked {
                report,
                diff: Content::Inline(diff),
            })
        }
        _ => Vec::new(),
    })
}

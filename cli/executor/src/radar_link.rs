//! A turn's link to the conflict radar. A task keeps the footprint current; a write waits for it only briefly.

mod told;

use crate::footprint::{UnmergedChanges, is_in_repository};
use crate::tool_host::ToolHost;
use crate::{Config, Error, SubtaskTree, tasks};
use aiex_client::Client;
use aiex_project_files::{Directory, Head};
use aiex_proto::v1::{ConflictReport, ReportFootprintRequest};
use aiex_tools::{Executor, FileChange};
use std::cell::LazyCell;
use std::path::Path;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;
use tokio::sync::watch;
use tokio::task::JoinSet;
use told::ToldConflicts;

/// How long a write waits for the radar.
const PATIENCE: Duration = Duration::from_secs(3);

/// What the task has yet to take in.
#[derive(Default)]
struct TreeNews {
    written: Vec<FileChange>,
    /// The call that is not carried out yet, with what it would write.
    planned: Option<(String, Vec<FileChange>)>,
}

/// The number of the check, and its result.
type RadarAnswer = (u64, Result<ConflictReport, String>);

pub(crate) struct RadarLink {
    news: Arc<Mutex<TreeNews>>,
    asked: watch::Sender<u64>,
    answers: watch::Receiver<RadarAnswer>,
    /// Nobody waits again before this check is answered.
    overdue: u64,
    pub(crate) told: ToldConflicts,
    /// Only a turn that changes files hears that the radar fails.
    pub(crate) has_writes: bool,
    _task: JoinSet<()>,
}

struct FootprintReporter {
    client: Client,
    executor: Arc<Executor>,
    tree: SubtaskTree,
    request: ReportFootprintRequest,
    /// Git is asked again when `HEAD` has moved.
    known: Option<(Option<Head>, Result<UnmergedChanges, String>)>,
}

impl RadarLink {
    /// Does nothing until it is asked to check. `None` outside of a Git repository.
    pub(crate) fn open(
        client: &Client,
        host: &ToolHost,
        config: &Config,
        tree: Option<&SubtaskTree>,
    ) -> Option<Self> {
        let tree = tree.filter(|it| is_in_repository(&it.root))?.clone();
        Some(Self::knowing(client, host, config, tree, None))
    }

    /// With `known` changes, Git is not asked.
    pub(crate) fn knowing(
        client: &Client,
        host: &ToolHost,
        config: &Config,
        tree: SubtaskTree,
        known: Option<UnmergedChanges>,
    ) -> Self {
        let request = ReportFootprintRequest {
            session_id: config.session_id.clone(),
            project: tree.project.clone(),
            shows_name: tree.radar_names,
            executor_id: config.executor_id.clone(),
            workspace_id: config.workspace_id.clone(),
            ..Default::default()
        };
        let reporter = FootprintReporter {
            client: client.clone(),
            executor: Arc::clone(&host.executor),
            known: known.map(|it| (Head::of(&tree.root), Ok(it))),
            tree,
            request,
        };
        let (news, (asked, questions)) = (Arc::default(), watch::channel(0));
        let (answer, answers) = watch::channel((0, Ok(ConflictReport::default())));
        Self {
            _task: tasks::spawn_owned(reporter.serve(Arc::clone(&news), questions, answer)),
            told: ToldConflicts::new(config.state.clone(), config.session_id.clone()),
            overdue: 0,
            has_writes: false,
            news,
            asked,
            answers,
        }
    }

    pub(crate) fn check(&self) {
        self.asked.send_modify(|it| *it += 1);
    }

    pub(crate) fn planned(&mut self, call_id: &str, changes: Vec<FileChange>) {
        self.news
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .planned = Some((call_id.to_owned(), changes));
        self.has_writes = true;
        self.check();
    }

    pub(crate) fn has_plan(&self) -> bool {
        self.news
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .planned
            .is_some()
    }

    /// Ends the plan of a call, or any plan. True when files have changed that no plan announced.
    pub(crate) fn finished(&mut self, call_id: Option<&str>, changes: &[FileChange]) -> bool {
        let mut news = self.news.lock().unwrap_or_else(PoisonError::into_inner);
        let planned = news
            .planned
            .take_if(|(id, _)| call_id.is_none_or(|it| it == id))
            .unwrap_or_default()
            .1;
        news.written.extend_from_slice(changes);
        self.has_writes |= !changes.is_empty();
        if planned != changes {
            self.check();
        }
        planned.is_empty() && !changes.is_empty()
    }

    /// Waits for the answer to the last check; `None` when there is no new one.
    pub(crate) async fn settled(&mut self) -> Option<Result<ConflictReport, String>> {
        let asked = *self.asked.borrow();
        if asked == 0 || self.answers.borrow().0 < self.overdue {
            return None;
        }
        if let Ok(answer) =
            tokio::time::timeout(PATIENCE, self.answers.wait_for(|it| it.0 >= asked)).await
        {
            return Some(answer.ok()?.1.clone());
        }
        self.overdue = asked;
        Some(Err(format!("no answer within {} s", PATIENCE.as_secs())))
    }

    /// The next answer that nobody waited for. Cancel-safe.
    pub(crate) async fn next(link: Option<&mut Self>) -> Option<Result<ConflictReport, String>> {
        let answers = &mut link?.answers;
        answers.changed().await.ok()?;
        Some(answers.borrow_and_update().1.clone())
    }
}

/// A file that Git ignores is never merged, and may hold secrets.
fn without_ignored(root: &Path, mut lists: [Vec<FileChange>; 2]) -> [Vec<FileChange>; 2] {
    let top = LazyCell::new(|| Directory::top(root));
    for changes in &mut lists {
        changes.retain(|change| top.has_path(change.path.as_ref()));
    }
    lists
}

impl FootprintReporter {
    async fn serve(
        mut self,
        news: Arc<Mutex<TreeNews>>,
        mut asked: watch::Receiver<u64>,
        answers: watch::Sender<RadarAnswer>,
    ) {
        let mut is_off = false;
        while asked.changed().await.is_ok() {
            let number = *asked.borrow_and_update();
            let (written, planned) = {
                let mut news = news.lock().unwrap_or_else(PoisonError::into_inner);
                (
                    std::mem::take(&mut news.written),
                    news.planned.clone().unwrap_or_default().1,
                )
            };
            if is_off {
                answers.send_modify(|it| it.0 = number);
                continue;
            }
            let answer = self.report(written, planned).await;
            is_off = answer.as_ref().is_ok_and(|it| !it.not_checked.is_empty());
            answers.send_modify(|it| *it = (number, answer));
        }
    }

    async fn report(
        &mut self,
        written: Vec<FileChange>,
        planned: Vec<FileChange>,
    ) -> Result<ConflictReport, String> {
        let words = |error: Error| error.to_string();
        let root = self.tree.root.clone();
        let looked = crate::upload_sources::blocking(move || {
            Ok((Head::of(&root), without_ignored(&root, [written, planned])))
        });
        let (head, [mut written, planned]) = looked.await.map_err(words)?;
        let known = if let Some(known) = self.known.take().filter(|it| it.0 == head) {
            known
        } else {
            written.clear();
            let read = UnmergedChanges::read(
                Arc::clone(&self.executor),
                &self.tree.root,
                &self.tree.exclude,
            );
            (head, read.await.map_err(words))
        };
        let changes = self
            .known
            .insert(known)
            .1
            .as_mut()
            .map_err(|it| it.clone())?;
        changes.apply(written);
        let mut with_plan = changes.clone();
        // these have passed the policy, and sending them at once saves a round trip
        let new = planned.iter().map(|it| it.path.clone()).collect();
        with_plan.apply(planned);
        with_plan
            .report(&self.client, self.request.clone(), new)
            .await
            .map_err(words)
    }
}

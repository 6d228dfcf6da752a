//! Modules, dependencies, findings and search for the workspace of a session's last turn.

use crate::grpc::session_service::SessionService;
use aiex_agent::IndexedSources;
use aiex_analysis::{dependencies, findings, metrics};
use aiex_console::at_low_priority;
use aiex_context::ProjectIndex;
use aiex_governance::{Refusal, blocking};
use aiex_proto::v1;
use aiex_security::{Permit, SessionRead};
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use tokio::sync::{Mutex, Semaphore};

const MAPS_KEPT_MAX: u64 = 16;
/// Maps and searches at once; each may hold a whole project's index.
const ANALYSES_MAX: usize = 4;
const QUEUES_MAX: u64 = 1_024;
const HITS_MAX: usize = 12;
const HIT_LINES_MAX: u32 = 40;
const FINDINGS_MAX: usize = 100;

/// Maps by workspace, whose id names its contents. Findings take seconds in a large project.
pub(crate) struct CodeMaps {
    kept: moka::sync::Cache<String, v1::ShowCodeReply>,
    /// By workspace, so that those who wait for one map or index do not use up `analyses`.
    queues: moka::sync::Cache<String, Arc<Mutex<()>>>,
    analyses: Arc<Semaphore>,
}

impl Default for CodeMaps {
    fn default() -> Self {
        Self {
            kept: moka::sync::Cache::new(MAPS_KEPT_MAX),
            queues: moka::sync::Cache::new(QUEUES_MAX),
            analyses: Arc::new(Semaphore::new(ANALYSES_MAX)),
        }
    }
}

impl CodeMaps {
    /// Waits for the right to analyse a workspace, which ends when it is dropped.
    async fn enter(&self, workspace: &str) -> impl Send + use<> {
        let queue = self.queues.get_with_by_ref(workspace, Arc::default);
        (
            queue.lock_owned().await,
            Arc::clone(&self.analyses).acquire_owned().await,
        )
    }
}

pub(super) async fn show(
    sessions: &SessionService,
    maps: &CodeMaps,
    permit: &Permit<SessionRead>,
    wanted: v1::ShowCodeRequest,
) -> Result<v1::ShowCodeReply, Refusal> {
    let services = &sessions.services;
    let session = sessions.readable(permit, &wanted.session_id).await?;
    let Some(workspace) = services
        .agent
        .last_workspace(permit, session)
        .await?
        .filter(|it| !it.is_empty())
    else {
        return Ok(v1::ShowCodeReply::default());
    };
    services
        .security
        .policy
        .open_project(&permit.principal().user, &workspace)
        .await?;
    if wanted.query.trim().is_empty()
        && let Some(map) = maps.kept.get(&workspace)
    {
        return Ok(map);
    }
    let workspaces = Arc::clone(&services.workspaces);
    let place = maps.enter(&workspace).await;
    let maps = maps.kept.clone();
    let (runtime, span) = (tokio::runtime::Handle::current(), tracing::Span::current());
    let work = move || {
        // the work goes on when its caller gives up
        let _place = place;
        // files may have to be fetched from other nodes
        let _context = (runtime.enter(), span.enter());
        let index = workspaces.index(&workspace)?;
        Ok(match wanted.query.trim() {
            "" => maps.get_with(workspace, || map(&index)),
            query => search(&index, query),
        })
    };
    // the threads that build the index inherit the priority
    blocking(move || at_low_priority(work)).await?
}

fn map(index: &ProjectIndex) -> v1::ShowCodeReply {
    let (graph, sources) = (index.graph(), IndexedSources(index));
    let mut modules = metrics::measure(graph, &sources);
    modules
        .retain(|it| !it.path.ends_with(".exs") && !it.path.split('/').any(|part| part == "test"));
    let names = BTreeSet::from_iter(modules.iter().map(|it| &it.module));
    let mut dependencies = dependencies::between_modules(graph, &sources);
    dependencies.retain(|it| names.contains(&it.from) && names.contains(&it.to));
    // as in the picture: a router uses its controllers, though it calls none
    let (mut uses, mut used_by) = (BTreeMap::new(), BTreeMap::new());
    for it in &dependencies {
        *uses.entry(it.from.clone()).or_insert(0) += 1;
        *used_by.entry(it.to.clone()).or_insert(0) += 1;
    }
    let mut findings = findings::of_project(graph, &sources);
    findings.sort_by_key(|it| Reverse(it.severity));
    v1::ShowCodeReply {
        dependencies: Vec::from_iter(dependencies.into_iter().map(|it| v1::CodeDependency {
            from: it.from,
            to: it.to,
            lines: it.lines,
        })),
        modules: Vec::from_iter(modules.into_iter().map(|it| v1::CodeModule {
            lines: it.lines,
            functions: it.functions.len() as u64,
            uses: uses.get(&it.module).copied().unwrap_or(0),
            used_by: used_by.get(&it.module).copied().unwrap_or(0),
            name: it.module,
        })),
        findings_total: findings.len() as u64,
        findings: Vec::from_iter(findings.into_iter().take(FINDINGS_MAX).map(|it| {
            v1::CodeFinding {
                severity: format!("{:?}", it.severity).to_lowercase(),
                path: it.path,
                line: it.line,
                message: it.message,
                fix: it.fix,
            }
        })),
        hits: Vec::new(),
    }
}

fn search(index: &ProjectIndex, query: &str) -> v1::ShowCodeReply {
    let hits = index.search(query, HITS_MAX).into_iter().map(|hit| {
        let (start_line, end_line) = (hit.span.start_line, hit.span.end_line);
        let text = index.source(&hit.path).unwrap_or_default();
        let lines = text
            .split_inclusive('\n')
            .take(end_line.min(start_line + HIT_LINES_MAX - 1) as usize);
        v1::CodeHit {
            source: lines.skip(start_line.saturating_sub(1) as usize).collect(),
            title: hit.title,
            path: hit.path,
            start_line,
            end_line,
        }
    });
    v1::ShowCodeReply {
        hits: hits.collect(),
        ..Default::default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use futures_util::FutureExt as _;

    #[test]
    fn people_who_wait_for_one_map_do_not_hold_up_another() {
        let maps = CodeMaps::default();
        let mut waiting = Vec::from_iter((0..20).map(|_| Box::pin(maps.enter("large"))));
        let entered = Vec::from_iter(waiting.iter_mut().filter_map(|it| it.now_or_never()));
        assert_eq!(entered.len(), 1);
        assert!(maps.enter("small").now_or_never().is_some());
    }
}

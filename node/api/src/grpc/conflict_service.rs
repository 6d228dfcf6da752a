//! The conflict radar on the wire.

use crate::grpc::caller::{permit, session_id};
use crate::grpc::session_service::SessionService;
use crate::radar::{closed_files, intake, report};
use crate::tasks::computing;
use aiex_governance::{Refusal, call_audit as audit};
use aiex_proto::code::ErrorCode;
use aiex_proto::v1::conflicts_server::Conflicts;
use aiex_proto::v1::{ConflictReport, ReportFootprintRequest, ShowConflictsRequest};
use aiex_radar::{LiveTree, TreeKey};
use aiex_security::{Permit, SessionRead, SessionWrite};
use aiex_session::SessionId;
use std::sync::Arc;
use tonic::{Request, Response, Status};

const NO_FOOTPRINT: &str = "no changes are on record for this session; they are kept for a day, and only for the latest session in each Git working tree";

/// Serves `aiex.v1.Conflicts`.
pub(crate) struct ConflictService(pub(crate) SessionService);

impl Conflicts for ConflictService {
    async fn report_footprint(
        &self,
        request: Request<ReportFootprintRequest>,
    ) -> Result<Response<ConflictReport>, Status> {
        permit(&request, SessionWrite)?;
        let reader = permit(&request, SessionRead)?;
        Ok(Response::new(
            self.take(&reader, request.into_inner()).await?,
        ))
    }

    async fn show_conflicts(
        &self,
        request: Request<ShowConflictsRequest>,
    ) -> Result<Response<ConflictReport>, Status> {
        let (reader, services) = (permit(&request, SessionRead)?, &self.0.services);
        let session = self
            .0
            .readable(&reader, &request.get_ref().session_id)
            .await?;
        let summary = services
            .agent
            .summary(&reader, session)
            .await
            .map_err(Refusal::from)?;
        let is_its = |it: &&Arc<LiveTree>| it.session == Some(session);
        let tree = services
            .radar
            .board
            .borrow()
            .trees()
            .filter(is_its)
            .max_by_key(|it| it.reported_unix_ms)
            .cloned();
        Ok(Response::new(match tree {
            Some(tree) => report::of_tree(&self.0, &reader, tree, true).await?,
            None => {
                let off = closed_files(services, &reader.principal().user, &summary.project).err();
                report::not_checked(off.unwrap_or_else(|| NO_FOOTPRINT.to_owned()))
            }
        }))
    }
}

impl ConflictService {
    async fn take(
        &self,
        reader: &Permit<SessionRead>,
        mut given: ReportFootprintRequest,
    ) -> Result<ConflictReport, Refusal> {
        let (services, user) = (Arc::clone(&self.0.services), &reader.principal().user);
        let (session, attempt_of) = self.driven(reader, &given.session_id).await?.unzip();
        intake::check_limits(&given)?;
        let closed = match closed_files(&services, user, &given.project) {
            Ok(closed) => closed,
            Err(reason) => return Ok(report::not_checked(reason)),
        };
        given
            .files
            .retain(|file| !closed.iter().any(|rule| rule.covers(&file.path)));
        let key = TreeKey::new(&given.project, user, &given.executor_id, &given.branch);
        let earlier = services.radar.board.borrow().get(&key);
        let earlier = earlier.unwrap_or_else(|| {
            Arc::new(LiveTree {
                key,
                pseudonym: rand::random(),
                ..Default::default()
            })
        });
        let missing_paths = intake::missing_paths(&given, &earlier);
        if !missing_paths.is_empty() {
            // the call with the texts has the record
            audit::covered();
            return Ok(ConflictReport {
                missing_paths,
                ..Default::default()
            });
        }
        let with_details = given.with_details && reader.principal().worker_of().is_none();
        services
            .security
            .policy
            .check_workspace(user, &given.workspace_id)
            .await?;
        let updated = computing(move || {
            let (is_kept, open) = (given.is_kept, std::mem::take(&mut given.open_branches));
            let mut tree = LiveTree {
                session,
                branch: given.branch.clone(),
                shows_name: given.shows_name,
                attempt_of: attempt_of.flatten(),
                ..Arc::unwrap_or_clone(earlier)
            };
            intake::update(&services, &mut tree, given)?;
            let tree = Arc::new(tree);
            if session.is_some() || is_kept {
                let is_over = |it: &LiveTree| {
                    it.key != tree.key
                        && it.key.is_same_checkout(&tree.key)
                        && !open.contains(&it.branch)
                };
                services.radar.board.send_modify(|board| {
                    board.clear(is_over, tree.reported_unix_ms);
                    board.put(Arc::clone(&tree), false);
                });
            }
            Ok::<_, Refusal>(tree)
        });
        report::of_tree(&self.0, reader, updated.await??, with_details).await
    }

    /// With its `--best-of`.
    async fn driven(
        &self,
        reader: &Permit<SessionRead>,
        id: &str,
    ) -> Result<Option<(SessionId, Option<String>)>, Refusal> {
        if id.is_empty() && reader.principal().worker_of().is_none() {
            return Ok(None);
        }
        let (session, user) = (session_id(id)?, &reader.principal().user);
        let summary = self.0.services.agent.summary(reader, session).await?;
        if summary.owner != *user && summary.access.driver(&summary.owner) != user {
            return Err(Refusal::new(
                ErrorCode::PermissionDenied,
                "only the session's owner, or the user who controls it, may report its changed files",
                "omit the session id to check for conflicts without reporting changes",
            ));
        }
        Ok(Some((session, summary.task.and_then(|it| it.attempt_of))))
    }
}

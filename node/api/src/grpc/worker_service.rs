//! Workers on the wire.

use crate::grpc::caller::permit;
use crate::grpc::session_service::SessionService;
use crate::relay::Caller;
use crate::workers::{self, seeds, tunnel};
use aiex_agent::EventRange;
use aiex_contract::Event;
use aiex_contract::background::{BackgroundChange, BackgroundEvent, BackgroundStatus, WorkerNews};
use aiex_governance::{Refusal, call_audit as audit};
use aiex_proto::v1::workers_server::Workers;
use aiex_proto::v1::{
    GetPackRequest, GetSeedRequest, PutSeedRequest, SeedPart, ShowWorkerRequest, TreePack,
    TunnelFrame, UpdateWorkerRequest, WorkerStatus,
};
use aiex_security::{Marker, Permit, SessionRead, SessionWrite};
use aiex_session::SessionId;
use serde_json::json;
use std::time::Duration;
use tonic::{Request, Response, Status, Streaming};

const FIRST_FRAME_WITHIN: Duration = Duration::from_secs(10);

/// Serves `aiex.v1.Workers`.
pub(crate) struct WorkerService(pub(crate) SessionService);

impl Workers for WorkerService {
    type OpenTunnelStream = tunnel::TunnelFrames;

    async fn show_worker(
        &self,
        request: Request<ShowWorkerRequest>,
    ) -> Result<Response<WorkerStatus>, Status> {
        let permit = permit(&request, SessionRead)?;
        let (session, _) = self.open(&permit, &request.get_ref().session_id).await?;
        Ok(reply(
            &workers::change(
                &self.0.services,
                &permit,
                Caller::of(&request),
                session,
                BackgroundChange::Look,
            )
            .await?,
        ))
    }

    async fn update_worker(
        &self,
        request: Request<UpdateWorkerRequest>,
    ) -> Result<Response<WorkerStatus>, Status> {
        let permit = permit(&request, SessionWrite)?;
        let (session, _) = self.open(&permit, &request.get_ref().session_id).await?;
        let change = serde_json::from_str(&request.get_ref().change_json).map_err(|error| {
            Refusal::invalid(
                format!("the requested session change cannot be parsed: {error}"),
                "the client may be newer than the node; upgrade the node",
            )
        })?;
        if matches!(change, BackgroundChange::News { .. }) {
            // a worker reports every second; what changes anything has an event with its record
            audit::covered();
        }
        Ok(reply(
            &workers::change(
                &self.0.services,
                &permit,
                Caller::of(&request),
                session,
                change,
            )
            .await?,
        ))
    }

    async fn get_pack(
        &self,
        request: Request<GetPackRequest>,
    ) -> Result<Response<TreePack>, Status> {
        let (permit, seq) = (permit(&request, SessionRead)?, request.get_ref().seq.max(1));
        let (session, _) = self.open(&permit, &request.get_ref().session_id).await?;
        let range = EventRange {
            after: seq - 1,
            until: seq,
            last: None,
        };
        let (_, events) = self
            .0
            .services
            .agent
            .events(&permit, session, range)
            .await
            .map_err(Refusal::from)?;
        match events.first().map(|it| &it.event) {
            Some(Event::Background(
                BackgroundEvent::PackStored { pack } | BackgroundEvent::Checked { diff: pack, .. },
            )) => Ok(Response::new(TreePack { pack: pack.shown() })),
            _ => Err(Refusal::invalid(
                format!("session event {seq} contains no stored files"),
                "the ShowWorker call lists the events that contain files",
            )
            .into()),
        }
    }

    async fn put_seed(
        &self,
        request: Request<PutSeedRequest>,
    ) -> Result<Response<SeedPart>, Status> {
        let (permit, caller, given) = (
            permit(&request, SessionWrite)?,
            Caller::of(&request),
            request.into_inner(),
        );
        let (session, project) = self.open(&permit, &given.session_id).await?;
        seeds::put(
            &self.0.services,
            &caller,
            session,
            seeds::key(&permit.principal().user, &project, &given.name),
            given,
        )
        .await?;
        Ok(Response::new(SeedPart {
            exists: true,
            ..Default::default()
        }))
    }

    async fn get_seed(
        &self,
        request: Request<GetSeedRequest>,
    ) -> Result<Response<SeedPart>, Status> {
        let (permit, caller, wanted) = (
            permit(&request, SessionWrite)?,
            Caller::of(&request),
            request.into_inner(),
        );
        let session = self.0.readable(&permit, &wanted.session_id).await?;
        let summary = self
            .0
            .services
            .agent
            .summary(&permit, session)
            .await
            .map_err(Refusal::from)?;
        let of = |user| {
            seeds::get(
                &self.0.services,
                &caller,
                session,
                seeds::key(user, &summary.project, &wanted.name),
                wanted.clone(),
            )
        };
        let (user, is_of_team) = (
            &permit.principal().user,
            summary
                .access
                .members
                .keys()
                .any(|it| it.starts_with("team:")),
        );
        let own = of(user).await?;
        // who picks up a task needs the dependencies that were sent with it
        let borrows = !own.exists
            && is_of_team
            && *user != summary.owner
            && permit.principal().worker_of().is_some();
        Ok(Response::new(if borrows {
            of(&summary.owner).await?
        } else {
            own
        }))
    }

    async fn open_tunnel(
        &self,
        request: Request<Streaming<TunnelFrame>>,
    ) -> Result<Response<Self::OpenTunnelStream>, Status> {
        let (permit, caller, mut frames) = (
            permit(&request, SessionWrite)?,
            Caller::of(&request),
            request.into_inner(),
        );
        let first = tokio::time::timeout(FIRST_FRAME_WITHIN, frames.message())
            .await
            .unwrap_or(Ok(None))?
            .unwrap_or_default();
        let (session, _) = self.open(&permit, &first.session_id).await?;
        if first.destination.is_empty() {
            return Err(Refusal::invalid(
                "the first message of the worker's network tunnel has no destination address",
                "send HOST:PORT",
            )
            .into());
        }
        audit::about(&first.destination, json!({"epoch": first.epoch}));
        let alive = BackgroundChange::News {
            epoch: first.epoch,
            news: WorkerNews::Alive,
        };
        let status = workers::change(&self.0.services, &permit, caller, session, alive).await?;
        let host = tunnel::dial(first.destination, status.restrictions.hosts).await?;
        Ok(Response::new(tunnel::carry(
            &self.0.services,
            permit.principal().token_id.clone(),
            host,
            frames,
        )))
    }
}

impl WorkerService {
    /// A session that the caller has access to, with its project.
    async fn open<A: Marker>(
        &self,
        permit: &Permit<A>,
        id: &str,
    ) -> Result<(SessionId, String), Refusal> {
        let session = self.0.readable(permit, id).await?;
        Ok((
            session,
            self.0
                .services
                .agent
                .summary(permit, session)
                .await?
                .project,
        ))
    }
}

fn reply(status: &BackgroundStatus) -> Response<WorkerStatus> {
    Response::new(WorkerStatus {
        status_json: json!(status).to_string(),
    })
}

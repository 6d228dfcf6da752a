//! The client port and the operations port.
//!
//! Both end gracefully when their token is cancelled: no new connections, running calls finish.

use crate::fetch_peer_workspaces::PeerWorkspaces;
use crate::grpc::admin_service::AdminService;
use crate::grpc::audit_service::AuditService;
use crate::grpc::budget_service::BudgetService;
use crate::grpc::cluster_service::ClusterService;
use crate::grpc::conflict_service::ConflictService;
use crate::grpc::history_service::HistoryService;
use crate::grpc::key_service::KeyService;
use crate::grpc::node_keys_service::NodeKeysService;
use crate::grpc::node_metrics_service::NodeMetricsService;
use crate::grpc::note_service::NoteService;
use crate::grpc::policy_service::PolicyService;
use crate::grpc::session_service::SessionService;
use crate::grpc::sign_on_service::SignOnService;
use crate::grpc::template_service::TemplateService;
use crate::grpc::worker_service::WorkerService;
use crate::grpc::workspace_copies_service::WorkspaceCopiesService;
use crate::grpc::workspace_service::WorkspaceService;
use crate::http;
use crate::http::operations::{self, Operations};
use crate::layers::authenticate::authenticate;
use crate::layers::trace::trace;
use crate::layers::{admission, off_raft_threads};
use crate::radar::{self, copies::FootprintCopiesService};
use crate::services::Services;
use crate::workspace_replication::Copies;
use crate::{connections, tasks};
use aiex_proto::FILE_DESCRIPTOR_SET;
use aiex_proto::peer::v1::footprint_copies_server::{self, FootprintCopiesServer};
use aiex_proto::peer::v1::node_keys_server::{self, NodeKeysServer};
use aiex_proto::peer::v1::node_metrics_server::{self, NodeMetricsServer};
use aiex_proto::peer::v1::workspace_copies_server::{SERVICE_NAME, WorkspaceCopiesServer};
use aiex_proto::v1::admin_server::AdminServer;
use aiex_proto::v1::audit_server::AuditServer;
use aiex_proto::v1::budgets_server::BudgetsServer;
use aiex_proto::v1::cluster_server::ClusterServer;
use aiex_proto::v1::conflicts_server::ConflictsServer;
use aiex_proto::v1::history_server::HistoryServer;
use aiex_proto::v1::keys_server::KeysServer;
use aiex_proto::v1::notes_server::NotesServer;
use aiex_proto::v1::policies_server::PoliciesServer;
use aiex_proto::v1::sessions_server::SessionsServer;
use aiex_proto::v1::sign_on_server::SignOnServer;
use aiex_proto::v1::templates_server::TemplatesServer;
use aiex_proto::v1::workers_server::WorkersServer;
use aiex_proto::v1::workspaces_server::WorkspacesServer;
use axum::Router;
use std::sync::Arc;
use tokio::net::TcpListener;
use tokio_util::sync::CancellationToken;
use tonic::service::Routes;
use tonic_health::ServingStatus;
use tonic_health::server::HealthReporter;

/// Most bytes of one message between clients and nodes: an outcome with two whole files of 4 MiB, escaped.
pub(crate) const MESSAGE_BYTES_MAX: usize = 32 << 20;

/// The same for callers without a token.
const SIGN_ON_BYTES_MAX: usize = 32 << 10;

/// Serves clients until `stopping` is cancelled.
///
/// # Errors
/// Descriptors that do not load.
pub async fn serve_clients(
    listener: TcpListener,
    services: Arc<Services>,
    stopping: CancellationToken,
) -> Result<(), crate::Error> {
    let routes = peer_routes(Arc::clone(&services)).await?;
    services.coordinator.serve_to_peers(routes);
    services.spawn(crate::node_problems::check_regularly(Arc::clone(&services)));
    services.spawn(radar::copies::follow_peers(Arc::clone(&services)));
    let measured = Arc::clone(&services);
    services.spawn(async move { measured.load.measure_delay().await });
    services.spawn(radar::sweep_regularly(Arc::clone(&services)));
    services.spawn(crate::workers::supervisor::supervise(Arc::clone(&services)));
    for work in aiex_governance::background_work(&services.parts) {
        services.spawn(work);
    }
    tasks::spawn(
        &services.tracker,
        crate::metrics_recording::record(Arc::clone(&services)),
    );
    let contract = client_router(Arc::clone(&services)).await?;
    let tls = services.client_tls.clone();
    if let Some(tls) = &tls {
        services.spawn(tls.clone().follow_files());
    }
    let router = http::client_port(services, contract);
    connections::serve(listener, tls, router, stopping).await;
    Ok(())
}

/// Serves probes and metrics until `stopping` is cancelled.
///
/// # Errors
/// A listener that fails.
pub async fn serve_operations(
    listener: TcpListener,
    operations: Operations,
    stopping: CancellationToken,
) -> Result<(), crate::Error> {
    axum::serve(listener, operations::router(operations))
        .with_graceful_shutdown(stopping.cancelled_owned())
        .await
        .map_err(crate::Error::Serve)
}

/// The services for the peer port: those of clients, whose calls other nodes hand on with the callers' tokens, and
/// those that only nodes may use. Whoever reaches that port has proved that it belongs to the cluster.
///
/// From now on this node also looks at the others for projects' files that it lacks.
///
/// # Errors
/// Descriptors that do not load.
pub async fn peer_routes(services: Arc<Services>) -> Result<Routes, crate::Error> {
    let elsewhere = PeerWorkspaces::new(Arc::clone(&services.peers));
    services.workspaces.look_elsewhere(Arc::new(elsewhere));
    let copies = WorkspaceCopiesServer::new(WorkspaceCopiesService {
        services: Arc::clone(&services),
    });
    let path = format!("/{SERVICE_NAME}/{{*call}}");
    let copies = Router::new()
        .route_service(&path, copies)
        .route_service(
            &format!("/{}/{{*call}}", footprint_copies_server::SERVICE_NAME),
            FootprintCopiesServer::new(FootprintCopiesService(Arc::clone(&services))),
        )
        .route_service(
            &format!("/{}/{{*call}}", node_metrics_server::SERVICE_NAME),
            NodeMetricsServer::new(NodeMetricsService(Arc::clone(&services))),
        )
        .route_service(
            &format!("/{}/{{*call}}", node_keys_server::SERVICE_NAME),
            NodeKeysServer::new(NodeKeysService(Arc::clone(&services))),
        )
        .layer(axum::middleware::from_fn(trace));
    let here = axum::middleware::from_fn_with_state(
        tokio::runtime::Handle::current(),
        off_raft_threads::hand_over,
    );
    Ok(client_router(services)
        .await?
        .merge(copies)
        .layer(here)
        .into())
}

async fn client_router(services: Arc<Services>) -> Result<Router, crate::Error> {
    let (health, health_service) = tonic_health::server::health_reporter();
    let sessions = SessionService {
        services: Arc::clone(&services),
        import_memory: services.load.import_memory.clone(),
    };
    let conflicts = ConflictsServer::new(ConflictService(sessions.clone()));
    let workers = WorkersServer::new(WorkerService(sessions.clone()));
    let history = HistoryServer::new(HistoryService(sessions.clone(), Default::default()));
    let sessions = SessionsServer::new(sessions)
        .max_decoding_message_size(MESSAGE_BYTES_MAX)
        .max_encoding_message_size(MESSAGE_BYTES_MAX);
    let workspaces = WorkspacesServer::new(WorkspaceService {
        services: Arc::clone(&services),
        copies: Copies::new(Arc::clone(&services.peers)),
    })
    .max_decoding_message_size(MESSAGE_BYTES_MAX);
    let cluster = ClusterServer::new(ClusterService {
        services: Arc::clone(&services),
    });
    let admin = AdminServer::new(AdminService {
        services: Arc::clone(&services),
    });
    let budgets = BudgetsServer::new(BudgetService {
        services: Arc::clone(&services),
    });
    let keys = KeysServer::new(KeyService {
        services: Arc::clone(&services),
    });
    let templates = TemplatesServer::new(TemplateService::new(&services));
    health.set_serving::<SessionsServer<SessionService>>().await;
    tasks::spawn(
        &services.tracker,
        report_draining(services.stopping(), health),
    );
    let reflection = tonic_reflection::server::Builder::configure()
        .register_encoded_file_descriptor_set(FILE_DESCRIPTOR_SET)
        .register_encoded_file_descriptor_set(tonic_health::pb::FILE_DESCRIPTOR_SET)
        .build_v1()
        .map_err(crate::Error::Reflection)?;
    let router = Routes::new(sessions)
        .add_service(NotesServer::new(NoteService(Arc::clone(&services))))
        .add_service(history)
        .add_service(workers.max_decoding_message_size(MESSAGE_BYTES_MAX))
        .add_service(conflicts.max_decoding_message_size(MESSAGE_BYTES_MAX))
        .add_service(workspaces)
        .add_service(cluster)
        .add_service(admin)
        .add_service(budgets)
        .add_service(keys)
        .add_service(templates)
        .add_service(AuditServer::new(AuditService(Arc::clone(&services))))
        .add_service(PoliciesServer::new(PolicyService(Arc::clone(&services))))
        .add_service(
            SignOnServer::new(SignOnService::new(&services))
                .max_decoding_message_size(SIGN_ON_BYTES_MAX),
        )
        .add_service(health_service)
        .add_service(reflection)
        .prepare()
        .into_axum_router();
    let identity = axum::middleware::from_fn_with_state(Arc::clone(&services), authenticate);
    let trace = axum::middleware::from_fn(trace);
    let admission = axum::middleware::from_fn_with_state(services, admission::admit);
    Ok(router.layer(identity).layer(admission).layer(trace))
}

/// Tells health watchers when the node drains.
async fn report_draining(stopping: CancellationToken, health: HealthReporter) {
    stopping.cancelled().await;
    health
        .set_service_status("", ServingStatus::NotServing)
        .await;
    health
        .set_not_serving::<SessionsServer<SessionService>>()
        .await;
}

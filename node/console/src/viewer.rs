//! Whoever made a request, and the contract called in their name.

use crate::NodeAccess;
use crate::problem::{Fetched, PageError};
use crate::sign_in::{RENEWAL_COOKIE, TOKEN_COOKIE, cookie};
use aiex_contract::{ErrorCode, Participant};
use aiex_proto::v1;
use axum::Router;
use axum::extract::FromRequestParts;
use http::request::Parts;
use std::collections::{BTreeSet, HashSet};
use std::convert::Infallible;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

const REPLY_BYTES_MAX: usize = 32 << 20;
const REMEMBERED_CALLS_MAX: usize = 1024;

pub(crate) struct Viewer {
    pub(crate) node: Arc<NodeAccess>,
    pub(crate) token: String,
    pub(crate) renewal: String,
    /// Empty before [`Self::identify`].
    pub(crate) me: v1::WhoAmIReply,
    /// How long a card waits for its data.
    pub(crate) patience: Duration,
    /// Set when something could not be read that may be there in a moment.
    pub(crate) is_incomplete: AtomicBool,
    /// Why the lists on the page that is being drawn lack shards.
    missing: Mutex<BTreeSet<String>>,
    from: Option<SocketAddr>,
    /// The calls that have an audit record already, with what they were about.
    recorded: Mutex<HashSet<(&'static str, String)>>,
}

impl FromRequestParts<Arc<NodeAccess>> for Viewer {
    type Rejection = Infallible;

    async fn from_request_parts(
        parts: &mut Parts,
        node: &Arc<NodeAccess>,
    ) -> Result<Self, Infallible> {
        Ok(Self {
            node: Arc::clone(node),
            token: cookie(&parts.headers, TOKEN_COOKIE),
            renewal: cookie(&parts.headers, RENEWAL_COOKIE),
            me: Default::default(),
            patience: Duration::from_secs(1),
            is_incomplete: AtomicBool::new(false),
            missing: Mutex::default(),
            from: parts.extensions.get().copied(),
            // the request's own record says who made it
            recorded: Mutex::new([("who_am_i", String::new())].into()),
        })
    }
}

impl Viewer {
    pub(crate) async fn identify(&mut self) -> Fetched<()> {
        self.me = self.who_am_i(v1::WhoAmIRequest {}).await?;
        Ok(())
    }

    /// For leaving out what would be refused. The contract decides.
    pub(crate) fn may(&self, action: &str) -> bool {
        self.me.actions.contains_key(action)
    }

    /// For a page that would be empty, not refused, without this action.
    pub(crate) fn needs(&self, action: &str) -> Fetched<()> {
        let refused = || {
            PageError::new(
                ErrorCode::PermissionDenied,
                &format!("your token does not allow {action}"),
                "ask an administrator for the developer role",
            )
        };
        self.may(action).then_some(()).ok_or_else(refused)
    }

    pub(crate) fn may_for_all(&self, action: &str) -> bool {
        self.me
            .actions
            .get(action)
            .is_some_and(|reach| reach == "any")
    }

    pub(crate) fn person(&self) -> Participant {
        Participant {
            user: self.me.user.clone(),
            roles: self.me.roles.clone(),
            teams: self.me.teams.clone(),
        }
    }

    /// Reads for one card, which fails by itself; `None` when it is not for this viewer.
    pub(crate) async fn card<T>(
        &self,
        action: &str,
        read: impl Future<Output = Fetched<T>>,
    ) -> Option<Fetched<T>> {
        self.may(action).then_some(())?;
        let late = |_| {
            Err(PageError::new(
                ErrorCode::Unavailable,
                "still loading",
                "if this persists, see the Cluster page",
            ))
        };
        Some(
            tokio::time::timeout(self.patience, read)
                .await
                .unwrap_or_else(late)
                .inspect_err(|error| self.note(error)),
        )
    }

    /// Of the shards that have a quorum. The page names the others.
    pub(crate) async fn sessions(
        &self,
        wanted: v1::FindSessionsRequest,
    ) -> Fetched<v1::FindSessionsReply> {
        let found = self
            .find_sessions(v1::FindSessionsRequest {
                allow_incomplete: true,
                ..wanted
            })
            .await?;
        self.note_missing(&found.missing);
        Ok(found)
    }

    pub(crate) fn note_missing(&self, reasons: &[String]) {
        self.missing
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .extend(reasons.iter().cloned());
    }

    pub(crate) fn take_missing(&self) -> BTreeSet<String> {
        std::mem::take(&mut self.missing.lock().unwrap_or_else(PoisonError::into_inner))
    }

    pub(crate) fn note(&self, error: &PageError) {
        self.is_incomplete
            .fetch_or(error.code == ErrorCode::Unavailable, Ordering::Relaxed);
    }

    fn router(&self, call: &(&'static str, String)) -> Router {
        let is_recorded = self
            .recorded
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .contains(call);
        if is_recorded {
            &self.node.contract
        } else {
            &self.node.audited
        }
        .clone()
    }

    fn succeeded(&self, call: (&'static str, String)) {
        let mut recorded = self.recorded.lock().unwrap_or_else(PoisonError::into_inner);
        if recorded.len() < REMEMBERED_CALLS_MAX {
            recorded.insert(call);
        }
    }

    fn request<T>(&self, message: T) -> tonic::Request<T> {
        let mut request = tonic::Request::new(message);
        if let Ok(token) = format!("Bearer {}", self.token).parse() {
            request.metadata_mut().insert("authorization", token);
        }
        if let Some(from) = self.from {
            request.extensions_mut().insert(from);
        }
        request
    }
}

macro_rules! calls {
    ($($module:ident::$client:ident { $($call:ident($message:ident $(.$about:ident)?) -> $reply:ty;)+ })+) => {
        impl Viewer { $($(
            pub(crate) fn $call(&self, message: v1::$message) -> futures_util::future::BoxFuture<'_, Fetched<$reply>> {
                Box::pin(async move {
                    let call = (stringify!($call), String::new() $(+ &message.$about)?);
                    let mut client = v1::$module::$client::new(self.router(&call)).max_decoding_message_size(REPLY_BYTES_MAX);
                    let reply = client.$call(self.request(message)).await?;
                    self.succeeded(call);
                    Ok(reply.into_inner())
                })
            }
        )+)+ }
    };
}

calls! {
    admin_client::AdminClient {
        who_am_i(WhoAmIRequest) -> v1::WhoAmIReply;
        redeem_ticket(TicketRequest) -> v1::TicketReply;
        revoke_token(RevokeTokenRequest) -> v1::RevokeTokenReply;
    }
    sign_on_client::SignOnClient {
        begin_sign_on(BeginSignOnRequest) -> v1::BeginSignOnReply;
        finish_sign_on(FinishSignOnRequest) -> v1::FinishSignOnReply;
        renew_sign_on(RenewSignOnRequest) -> v1::Login;
        revoke_renewal(RevokeRenewalRequest) -> v1::RevokeRenewalReply;
    }
    history_client::HistoryClient {
        find_sessions(FindSessionsRequest) -> v1::FindSessionsReply;
        read_events(ReadEventsRequest.session_id) -> v1::ReadEventsReply;
        watch(WatchRequest.session_id) -> tonic::Streaming<v1::ReadEventsReply>;
        show_code(ShowCodeRequest.session_id) -> v1::ShowCodeReply;
    }
    conflicts_client::ConflictsClient {
        show_conflicts(ShowConflictsRequest.session_id) -> v1::ConflictReport;
    }
    workers_client::WorkersClient {
        show_worker(ShowWorkerRequest.session_id) -> v1::WorkerStatus;
        update_worker(UpdateWorkerRequest) -> v1::WorkerStatus;
        get_pack(GetPackRequest.session_id) -> v1::TreePack;
    }
    sessions_client::SessionsClient {
        create(CreateSessionRequest) -> v1::SessionSummary;
        update(UpdateSessionRequest) -> v1::UpdateSessionReply;
        fork(ForkSessionRequest) -> v1::SessionSummary;
        archive(ArchiveSessionRequest) -> v1::SessionSummary;
        export(ExportSessionRequest) -> tonic::Streaming<v1::DocumentChunk>;
    }
    cluster_client::ClusterClient {
        show_cluster(ShowClusterRequest) -> v1::ClusterStatus;
        show_metrics(ShowMetricsRequest) -> v1::ShowMetricsReply;
        drain_node(DrainNodeRequest) -> v1::DrainNodeReply;
        decommission_node(DecommissionNodeRequest) -> v1::DecommissionNodeReply;
    }
    budgets_client::BudgetsClient {
        show_usage(ShowUsageRequest) -> v1::ShowUsageReply;
        list_budgets(ListBudgetsRequest) -> v1::ListBudgetsReply;
    }
    audit_client::AuditClient {
        list_audit(ListAuditRequest) -> v1::ListAuditReply;
    }
}

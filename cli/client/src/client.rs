//! The client: one connection to some node, and a method for every unary call of the contract.

mod backup_calls;
mod conflict_calls;
mod console_calls;
mod security_calls;
mod worker_calls;

pub use backup_calls::BackupEnd;
pub use console_calls::WatchedSession;

use crate::call::CallIds;
use crate::dial::{dial_first, none_reachable};
use crate::endpoints::Endpoints;
use crate::note_stream::NoteMerger;
use crate::{Error, Token};
use aiex_proto::code::ErrorCode;
use aiex_proto::v1::admin_client::AdminClient;
use aiex_proto::v1::budgets_client::BudgetsClient;
use aiex_proto::v1::cluster_client::ClusterClient;
use aiex_proto::v1::history_client::HistoryClient;
use aiex_proto::v1::keys_client::KeysClient;
use aiex_proto::v1::sessions_client::SessionsClient;
use aiex_proto::v1::templates_client::TemplatesClient;
use aiex_proto::v1::workspaces_client::WorkspacesClient;
use aiex_proto::v1::{
    ArchiveSessionRequest, ClusterStatus, CreateSessionRequest, CreateTokenReply,
    CreateTokenRequest, DecommissionNodeReply, DecommissionNodeRequest, DocumentChunk,
    DrainNodeReply, DrainNodeRequest, ExportSessionRequest, FileContent, ForkSessionRequest,
    GetSessionRequest, IndexReply, IndexRequest, ListBudgetsReply, ListBudgetsRequest,
    ListModelsReply, ListModelsRequest, ListNodesReply, ListNodesRequest, ListPricesReply,
    ListPricesRequest, ListSessionsReply, ListSessionsRequest, ListShardsReply, ListShardsRequest,
    ListTeamsReply, ListTeamsRequest, ListTokensReply, ListTokensRequest, NodeStatus,
    ReleaseBudgetsReply, ReleaseBudgetsRequest, RemoveBudgetReply, RemoveBudgetRequest,
    RevokeTokenRequest, SearchReply, SearchRequest, SessionDetail, SessionSummary, SetBudgetReply,
    SetBudgetRequest, SetClusterReply, SetClusterRequest, SetPriceReply, SetPriceRequest,
    SetTeamReply, SetTeamRequest, ShowClusterRequest, ShowContextReply, ShowContextRequest,
    ShowNodeRequest, ShowUsageReply, ShowUsageRequest, SyncChangesRequest, SyncReply, SyncRequest,
    UploadReply, WhoAmIReply, WhoAmIRequest,
};
use aiex_proto::v1::{
    ClusterKeyReply, FindSessionsReply, FindSessionsRequest, GetTemplateRequest, InspectNodeReply,
    InspectNodeRequest, KeyInfo, ListKeysReply, ListKeysRequest, ListTemplatesReply,
    ListTemplatesRequest, ReadEventsReply, ReadEventsRequest, RemoveKeyReply, RemoveKeyRequest,
    RestoreQuorumReply, RestoreQuorumRequest, RotateClusterKeyReply, RotateClusterKeyRequest,
    SetKeyRequest, SetTemplateRequest, ShowClusterKeyRequest, TemplateInfo, UpdateSessionReply,
    UpdateSessionRequest,
};
use bytes::Bytes;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Mutex;
use tokio_stream::StreamExt as _;
use tonic::transport::Channel;
use tower::retry::budget::TpsBudget;

/// Most bytes of one `Upload` call; the contract's limit, so callers split what is larger.
pub const UPLOAD_BATCH_BYTES_MAX: u64 = 256 << 20;
/// Largest message this side accepts: a long transcript in one reply.
pub(crate) const MESSAGE_BYTES_MAX: usize = 64 << 20;
/// Less than a node admits, so that a program may start thousands of calls at once (ADR 0044).
const IN_FLIGHT_MAX: usize = 128;

/// Times and trust of a client.
#[derive(Debug, Clone)]
pub struct Config {
    /// Limit for reaching one address.
    pub connect_timeout_ms: u64,
    /// Limit for one unary call once it is sent. Behind 128 others, it may first wait as long.
    pub call_timeout_ms: u64,
    /// How often an idle link is probed.
    pub keepalive_interval_ms: u64,
    /// How long a probe may stay unanswered before the link counts as dead.
    pub keepalive_timeout_ms: u64,
    /// PEM of the authority that signs the nodes' certificates; `None`: those that the system trusts.
    pub ca_pem: Option<Vec<u8>>,
}

impl Default for Config {
    fn default() -> Self {
        Self {
            connect_timeout_ms: 3_000,
            call_timeout_ms: 30_000,
            keepalive_interval_ms: 2_000,
            keepalive_timeout_ms: 5_000,
            ca_pem: None,
        }
    }
}

/// A cheap handle on the connection to a cluster; clones share it.
#[derive(Debug, Clone)]
pub struct Client {
    inner: Arc<ClientState>,
    /// See [`Client::retrying_for`].
    pub(crate) patience: Duration,
    pub(crate) waits_for_quorum: bool,
    pub(crate) is_for_running_turn: bool,
}

#[derive(Debug)]
struct ClientState {
    token: Token,
    config: Config,
    link: Mutex<Link>,
    notes: NoteMerger,
    /// Of all calls that a node has refused: ten a second, and a fifth of those that succeeded.
    retries: TpsBudget,
    in_flight: tokio::sync::Semaphore,
}

/// The addresses and the one live connection, which ends when a call finds it broken.
#[derive(Debug)]
struct Link {
    endpoints: Endpoints,
    channel: Option<Channel>,
    /// Address the channel was dialled at.
    address: String,
    /// Counts connections, so that a late failure of an old one does not drop its successor.
    generation: u64,
}

impl Client {
    /// Connects to the first address that answers.
    ///
    /// # Errors
    /// `Unavailable` with the reason of every address when none answers.
    pub async fn connect(endpoints: Endpoints, token: Token) -> Result<Self, Error> {
        Self::connect_with(endpoints, token, Config::default()).await
    }

    /// Connects as [`Client::connect`] does, with other times or a private authority.
    ///
    /// # Errors
    /// As [`Client::connect`].
    pub async fn connect_with(
        endpoints: Endpoints,
        token: Token,
        config: Config,
    ) -> Result<Self, Error> {
        let link = Mutex::new(Link {
            endpoints,
            channel: None,
            address: String::new(),
            generation: 0,
        });
        let client = Self {
            patience: Duration::ZERO,
            waits_for_quorum: true,
            is_for_running_turn: false,
            inner: Arc::new(ClientState {
                token,
                config,
                link,
                notes: NoteMerger::default(),
                retries: TpsBudget::default(),
                in_flight: tokio::sync::Semaphore::new(IN_FLIGHT_MAX),
            }),
        };
        client.channel().await?;
        Ok(client)
    }

    /// The same connection, on which a repeatable call is tried for this long, so that it outlasts a node's restart.
    #[must_use]
    pub fn retrying_for(&self, patience: Duration) -> Self {
        Self {
            patience,
            ..self.clone()
        }
    }

    /// Does not wait out a shard that is known to have no quorum: a person should hear at once which nodes to start.
    #[must_use]
    pub const fn unless_quorum_is_lost(mut self) -> Self {
        self.waits_for_quorum = false;
        self
    }

    /// The same connection for calls that a running turn needs, which an overloaded node refuses last.
    #[must_use]
    pub fn for_running_turn(&self) -> Self {
        Self {
            is_for_running_turn: true,
            ..self.clone()
        }
    }

    /// Replaces the addresses, for a cluster that moved; the present link is given up.
    pub async fn replace_endpoints(&self, endpoints: Endpoints) {
        let mut link = self.inner.link.lock().await;
        if link.endpoints != endpoints {
            link.endpoints = endpoints;
            link.channel = None;
        }
    }

    /// Tries `address` first from the next connection on; used for the owner hint of a node.
    pub(crate) async fn prefer(&self, address: &str) {
        self.inner.link.lock().await.endpoints.prefer(address);
    }

    pub(crate) fn config(&self) -> &Config {
        &self.inner.config
    }

    pub(crate) fn retries(&self) -> &TpsBudget {
        &self.inner.retries
    }

    pub(crate) fn in_flight(&self) -> &tokio::sync::Semaphore {
        &self.inner.in_flight
    }

    pub(crate) fn notes(&self) -> &NoteMerger {
        &self.inner.notes
    }

    pub(crate) fn call_ids(&self) -> CallIds {
        CallIds::new(self.inner.token.clone())
    }

    /// The live channel, or a new one to the first address that answers.
    pub(crate) async fn channel(&self) -> Result<(Channel, u64), Error> {
        self.inner.token.check_in_time()?;
        let mut link = self.inner.link.lock().await;
        if let Some(channel) = &link.channel {
            return Ok((channel.clone(), link.generation));
        }
        let dialled = dial_first(link.endpoints.addresses(), &self.inner.config).await;
        let (address, channel) =
            dialled.map_err(|reasons| none_reachable(&reasons, link.generation > 0))?;
        link.generation += 1;
        link.address = address;
        link.channel = Some(channel.clone());
        Ok((channel, link.generation))
    }

    /// The live channel if there is one, and the token is in time.
    pub(crate) async fn live_channel(&self) -> Option<(Channel, u64)> {
        self.inner.token.check_in_time().ok()?;
        let link = self.inner.link.lock().await;
        Some((link.channel.clone()?, link.generation))
    }

    /// Gives up a link that a call found broken; its node is tried last from now on.
    pub(crate) async fn forget(&self, generation: u64) {
        let mut link = self.inner.link.lock().await;
        if link.generation == generation && link.channel.take().is_some() {
            let address = std::mem::take(&mut link.address);
            link.endpoints.defer(&address);
        }
    }
}

/// A generated client with our limit on replies.
macro_rules! service {
    ($client:ident, $channel:expr) => {
        $client::new($channel).max_decoding_message_size($crate::client::MESSAGE_BYTES_MAX)
    };
}
pub(crate) use service;

/// A method per unary call; `$mode` says whether a lost answer may be asked for again.
macro_rules! unary {
    ($($(#[$doc:meta])* $mode:ident $client:ident . $call:ident ($message:ident) -> $reply:ty;)*) => {
        impl Client {
            $($(#[$doc])*
            ///
            /// # Errors
            /// What the node refused, or `Unavailable` after the last retry.
            pub async fn $call(&self, message: $message) -> Result<$reply, Error> {
                use $crate::{call::CallMode, encoded_call::undecodable};
                let (client, method) = (stringify!($client), stringify!($call));
                let encoded = prost::Message::encode_to_vec(&message).into();
                let reply = self.call_encoded(CallMode::$mode, client, method, encoded).await?;
                prost::Message::decode(reply).map_err(|error| undecodable(&error))
            })*
        }

        // Never called: checks the names and types against the generated clients.
        $(const _: () = {
            let _typed = async |mut client: $client<Channel>, message: $message| {
                let _reply: Result<tonic::Response<$reply>, _> = client.$call(message).await;
            };
        };)*

        #[cfg(test)]
        #[tokio::test]
        async fn paths_are_those_of_the_generated_clients() {
            $(
                let refusal = $client::new($crate::tests::path_echo::PathEcho).$call($message::default()).await;
                let path = $crate::encoded_call::method_path(stringify!($client), stringify!($call));
                assert_eq!(refusal.err().as_ref().map(tonic::Status::message), Some(&*path));
            )*
        }
    };
}

use unary;

// `request_id` makes the writing calls repeatable; `revoke_token` is repeatable by nature.
unary! {
    /// Creates a session.
    Idempotent SessionsClient.create(CreateSessionRequest) -> SessionSummary;
    /// Lists sessions, the last changed first.
    Idempotent SessionsClient.list(ListSessionsRequest) -> ListSessionsReply;
    /// Reads one session, now or as it was.
    Idempotent SessionsClient.get(GetSessionRequest) -> SessionDetail;
    /// Gives one page of the sessions that match. Nodes before 0.3.0 refuse it.
    Idempotent HistoryClient.find_sessions(FindSessionsRequest) -> FindSessionsReply;
    /// Gives a session's summary and the first events of a range. Nodes before 0.3.0 refuse it.
    Idempotent HistoryClient.read_events(ReadEventsRequest) -> ReadEventsReply;
    /// Makes a new session from the events of another.
    Copying SessionsClient.fork(ForkSessionRequest) -> SessionSummary;
    /// Puts a session away; it can still be read.
    Idempotent SessionsClient.archive(ArchiveSessionRequest) -> SessionSummary;
    /// Renames, shares or steers a session, or answers an approval.
    Idempotent SessionsClient.update(UpdateSessionRequest) -> UpdateSessionReply;
    /// Itemises what the next model call would contain.
    Idempotent SessionsClient.show_context(ShowContextRequest) -> ShowContextReply;
    /// Declares the files of a working tree.
    Idempotent WorkspacesClient.sync(SyncRequest) -> SyncReply;
    /// Declares them as a difference from an earlier workspace. A reply without an id asks for [`Client::sync`].
    Idempotent WorkspacesClient.sync_changes(SyncChangesRequest) -> SyncReply;
    /// Makes the index of a working tree.
    Idempotent WorkspacesClient.index(IndexRequest) -> IndexReply;
    /// Ranks code for a question.
    Idempotent WorkspacesClient.search(SearchRequest) -> SearchReply;
    /// Describes the node that answers.
    Idempotent ClusterClient.show_node(ShowNodeRequest) -> NodeStatus;
    /// Looks inside a node. Tried once: a profile takes its time.
    Once ClusterClient.inspect_node(InspectNodeRequest) -> InspectNodeReply;
    /// Lists the nodes of the cluster.
    Idempotent ClusterClient.list_nodes(ListNodesRequest) -> ListNodesReply;
    /// Lists the shards and who leads them.
    Idempotent ClusterClient.list_shards(ListShardsRequest) -> ListShardsReply;
    /// Describes the whole cluster, as the node that answers sees it.
    Idempotent ClusterClient.show_cluster(ShowClusterRequest) -> ClusterStatus;
    /// Makes a node lead nothing, or lets it lead again.
    Idempotent ClusterClient.drain_node(DrainNodeRequest) -> DrainNodeReply;
    /// Begins to move everything off a node, which then leaves for good.
    Idempotent ClusterClient.decommission_node(DecommissionNodeRequest) -> DecommissionNodeReply;
    /// Changes what holds for all nodes.
    Idempotent ClusterClient.set_cluster(SetClusterRequest) -> SetClusterReply;
    /// Lets shards go on without nodes that are lost. Tried once: a repeat would find nothing to do.
    Once ClusterClient.restore_quorum(RestoreQuorumRequest) -> RestoreQuorumReply;
    /// Lists the models that can be asked for.
    Idempotent ClusterClient.list_models(ListModelsRequest) -> ListModelsReply;
    /// Makes a token. A retry carries the same `request_id`.
    Idempotent AdminClient.create_token(CreateTokenRequest) -> CreateTokenReply;
    /// Lists tokens, without their secrets.
    Idempotent AdminClient.list_tokens(ListTokensRequest) -> ListTokensReply;
    /// Says who the token belongs to.
    Idempotent AdminClient.who_am_i(WhoAmIRequest) -> WhoAmIReply;
    /// Sets a budget, or changes its amount.
    Idempotent BudgetsClient.set_budget(SetBudgetRequest) -> SetBudgetReply;
    /// Says how the budgets stand.
    Idempotent BudgetsClient.list_budgets(ListBudgetsRequest) -> ListBudgetsReply;
    /// Removes a budget.
    Idempotent BudgetsClient.remove_budget(RemoveBudgetRequest) -> RemoveBudgetReply;
    /// Sets what a model costs.
    Idempotent BudgetsClient.set_price(SetPriceRequest) -> SetPriceReply;
    /// Lists what models cost.
    Idempotent BudgetsClient.list_prices(ListPricesRequest) -> ListPricesReply;
    /// Puts a user into a team.
    Idempotent BudgetsClient.set_team(SetTeamRequest) -> SetTeamReply;
    /// Lists the teams.
    Idempotent BudgetsClient.list_teams(ListTeamsRequest) -> ListTeamsReply;
    /// Says what was used.
    Idempotent BudgetsClient.show_usage(ShowUsageRequest) -> ShowUsageReply;
    /// Frees the money that a dead node held.
    Idempotent BudgetsClient.release_budgets(ReleaseBudgetsRequest) -> ReleaseBudgetsReply;
    /// Gives the cluster a provider's key.
    Idempotent KeysClient.set_key(SetKeyRequest) -> KeyInfo;
    /// Lists the providers' keys, without their values.
    Idempotent KeysClient.list_keys(ListKeysRequest) -> ListKeysReply;
    /// Removes a provider's key. Tried once: a repeat would not find it.
    Once KeysClient.remove_key(RemoveKeyRequest) -> RemoveKeyReply;
    /// Begins a new version of the cluster's key. Tried once: a repeat would begin another.
    Once KeysClient.rotate_cluster_key(RotateClusterKeyRequest) -> RotateClusterKeyReply;
    /// Counts what is sealed under each version of the cluster's key.
    Idempotent KeysClient.show_cluster_key(ShowClusterKeyRequest) -> ClusterKeyReply;
    /// Puts a template in force. Tried once: a repeat would make another version.
    Once TemplatesClient.set_template(SetTemplateRequest) -> TemplateInfo;
    /// Lists the templates, without their sources.
    Idempotent TemplatesClient.list_templates(ListTemplatesRequest) -> ListTemplatesReply;
    /// Reads one template.
    Idempotent TemplatesClient.get_template(GetTemplateRequest) -> TemplateInfo;
}

impl Client {
    /// As [`Client::inspect_node`], with time for a busy node to name the frames of its samples.
    ///
    /// # Errors
    /// What the node refused. It is tried once.
    pub async fn profile_node(
        &self,
        message: InspectNodeRequest,
    ) -> Result<InspectNodeReply, Error> {
        self.copying_once(message, async |channel: Channel, request| {
            service!(ClusterClient, channel).inspect_node(request).await
        })
        .await
    }

    /// Revokes a token.
    ///
    /// # Errors
    /// What the node refused, or `Unavailable` after the last retry.
    pub async fn revoke_token(&self, message: RevokeTokenRequest) -> Result<(), Error> {
        self.idempotent(message, async |channel: Channel, request| {
            service!(AdminClient, channel).revoke_token(request).await
        })
        .await
        .map(|_| ())
    }

    /// Sends file contents the cluster lacks; contents are addressed by hash, so a repeat is harmless.
    ///
    /// # Errors
    /// `LimitReached` above [`UPLOAD_BATCH_BYTES_MAX`], else what the node refused.
    pub async fn upload(&self, contents: Vec<FileContent>) -> Result<UploadReply, Error> {
        let size_bytes: u64 = contents.iter().map(|file| file.content.len() as u64).sum();
        if size_bytes > UPLOAD_BATCH_BYTES_MAX {
            return Err(Error::new(
                ErrorCode::LimitReached,
                format!("{size_bytes} bytes in one upload; the limit is {UPLOAD_BATCH_BYTES_MAX}"),
                "send the files in several uploads",
            ));
        }
        self.idempotent(contents, async |channel: Channel, request| {
            let request = request.map(tokio_stream::iter);
            service!(WorkspacesClient, channel).upload(request).await
        })
        .await
    }

    /// Reads the export document of a session and hands it over chunk by chunk, each of whole lines.
    ///
    /// # Errors
    /// What the node refused or what `sink` returned; a link that breaks in the middle is not tried again.
    pub async fn export(
        &self,
        session_id: String,
        mut sink: impl FnMut(Bytes) -> Result<(), Error>,
    ) -> Result<(), Error> {
        let (channel, generation) = self.channel().await?;
        let request = self.call_ids().request(ExportSessionRequest { session_id });
        let run = async {
            let mut chunks = service!(SessionsClient, channel)
                .export(request)
                .await?
                .into_inner();
            while let Some(chunk) = chunks.next().await {
                sink(chunk?.data)?;
            }
            Ok::<(), Error>(())
        };
        let result = run.await;
        if let Err(error) = &result
            && error.retryable
        {
            self.forget(generation).await;
        }
        result
    }

    /// Sends an export document; the cluster makes a new session of it. Tried once.
    ///
    /// # Errors
    /// What the node refused: a damaged document is named by its line.
    pub async fn import(&self, document: Vec<DocumentChunk>) -> Result<SessionSummary, Error> {
        self.copying_once(document, async |channel: Channel, request| {
            let request = request.map(tokio_stream::iter);
            service!(SessionsClient, channel).import(request).await
        })
        .await
    }
}

#[cfg(test)]
mod tests;

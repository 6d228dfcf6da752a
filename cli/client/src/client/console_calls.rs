//! The calls that came with the console: tickets, recent metrics, watching.

use super::{Client, service, unary};
use crate::Error;
use aiex_proto::v1::admin_client::AdminClient;
use aiex_proto::v1::cluster_client::ClusterClient;
use aiex_proto::v1::history_client::HistoryClient;
use aiex_proto::v1::{
    ReadEventsReply, ShowCodeReply, ShowCodeRequest, ShowMetricsReply, ShowMetricsRequest,
    TicketReply, TicketRequest, WatchRequest,
};
use tonic::transport::Channel;

unary! {
    /// Makes the secret of a sign-in link. A retry may leave an unused one, which expires.
    Idempotent AdminClient.create_ticket(TicketRequest) -> TicketReply;
    /// Adds up the nodes' recent metrics.
    Idempotent ClusterClient.show_metrics(ShowMetricsRequest) -> ShowMetricsReply;
    /// Maps or searches the code of a session's last turn.
    Idempotent HistoryClient.show_code(ShowCodeRequest) -> ShowCodeReply;
}

/// The updates of a watched session.
pub struct WatchedSession(tonic::Streaming<ReadEventsReply>);

impl WatchedSession {
    /// Waits for the next update.
    ///
    /// # Errors
    /// When the link breaks or the right to read ends; watch again behind the last event to find out which.
    pub async fn update(&mut self) -> Result<Option<ReadEventsReply>, Error> {
        Ok(self.0.message().await?)
    }
}

impl Client {
    /// Follows a session without attaching to it.
    ///
    /// # Errors
    /// What the node refused.
    pub async fn watch(&self, wanted: WatchRequest) -> Result<WatchedSession, Error> {
        let (channel, _) = self.channel().await?;
        let request = self.call_ids().request(wanted);
        Ok(WatchedSession(
            service!(HistoryClient, channel)
                .watch(request)
                .await?
                .into_inner(),
        ))
    }

    /// The address of the node that answered last.
    pub async fn node_address(&self) -> String {
        self.inner.link.lock().await.address.clone()
    }
}

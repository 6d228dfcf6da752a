//! Every node follows the reports of every other, so any node can compare, and none is needed.

use crate::services::Services;
use crate::tasks::computing;
use aiex_coordinator::NodeId;
use aiex_governance::Refusal;
use aiex_proto::peer::v1::footprint_copies_client::FootprintCopiesClient;
use aiex_proto::peer::v1::footprint_copies_server::FootprintCopies;
use aiex_proto::peer::v1::{FollowFootprintsRequest, FootprintCopy};
use futures_util::FutureExt as _;
use futures_util::stream::{self, BoxStream, FuturesUnordered, StreamExt as _};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use tonic::{Request, Response, Status};

const CONNECT_EVERY: Duration = Duration::from_secs(1);
/// The largest footprint with its facts, as JSON. A larger one stays on the node that took it.
const COPY_BYTES_MAX: usize = 128 << 20;

/// Serves `aiex.peer.v1.FootprintCopies`.
pub(crate) struct FootprintCopiesService(pub(crate) Arc<Services>);

impl FootprintCopies for FootprintCopiesService {
    type FollowFootprintsStream = BoxStream<'static, Result<FootprintCopy, Status>>;

    async fn follow_footprints(
        &self,
        _: Request<FollowFootprintsRequest>,
    ) -> Result<Response<Self::FollowFootprintsStream>, Status> {
        let news = stream::unfold(
            (self.0.radar.board.subscribe(), None),
            |(mut board, heard)| async move {
                let changed = board.wait_for(|it| Some(it.revision()) != heard).await;
                let (news, revision) = changed.ok().map(|it| (it.news(heard), it.revision()))?;
                Some((stream::iter(news), (board, Some(revision))))
            },
        );
        let copies = news.flatten().filter_map(|tree| async move {
            let json = computing(move || serde_json::to_vec(&tree))
                .await
                .ok()?
                .ok()?;
            (json.len() <= COPY_BYTES_MAX).then(|| Ok(FootprintCopy { json: json.into() }))
        });
        Ok(Response::new(
            copies
                .take_until(self.0.stopping().cancelled_owned())
                .boxed(),
        ))
    }
}

pub(crate) async fn follow_peers(services: Arc<Services>) {
    let (mut followed, mut streams) = (BTreeSet::new(), FuturesUnordered::new());
    let mut ticks = tokio::time::interval(CONNECT_EVERY);
    ticks.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
    loop {
        tokio::select! {
            _ = ticks.tick() => {
                let others = services.peers.others().into_iter();
                let new = others.filter(|it| super::is_supported(&services) && followed.insert(*it));
                streams.extend(new.map(|node| follow(&services, node).map(move |end| (node, end))));
            }
            Some((node, end)) = streams.next() => {
                tracing::debug!(peer = %node, ?end, "stopped receiving another node's changed-file reports for conflict detection");
                followed.remove(&node);
            }
        }
    }
}

async fn follow(services: &Services, node: NodeId) -> Result<(), Status> {
    let channel = services.peers.client_channel(node).map_err(Refusal::from)?;
    let mut client =
        FootprintCopiesClient::new(channel).max_decoding_message_size(COPY_BYTES_MAX + 16);
    let mut copies = client
        .follow_footprints(FollowFootprintsRequest {})
        .await?
        .into_inner();
    while let Some(copy) = copies.message().await? {
        if let Ok(tree) = computing(move || serde_json::from_slice(&copy.json)).await? {
            services
                .radar
                .board
                .send_modify(|board| board.put(tree, true));
        }
    }
    Ok(())
}

//! Ends the later of two processes that run under one node id.

use std::{sync::Arc, time::Duration};

use aiex_consensus::PeerLink;
use aiex_membership::Warning;
use aiex_placement::PlacementTable;

use crate::{
    Error,
    local_node::LocalNode,
    peer_protocol::{PeerRequest, encode},
};

/// Shorter than the metadata group's lease, before whose end this node asks for no vote.
const PROBE_LIMIT: Duration = Duration::from_millis(800);

/// A node that starts at a new address looks at its old one first, before gossip leads the others here. This process does
/// not answer yet, so another name of the same address is harmless.
pub(crate) async fn check_old_address(
    link: &PeerLink,
    table: &PlacementTable,
    address: &str,
) -> Result<(), Error> {
    let node = link.node();
    if let Some(known) = table
        .node(node)
        .map(|it| &it.facts)
        .filter(|it| it.peer_address != address)
        && let Ok(original) = known.gossip_address.parse()
        && link
            .is_also_at(
                &known.peer_address,
                encode(&PeerRequest::Report, &[]),
                PROBE_LIMIT,
            )
            .await
    {
        return Err(Error::Cloned { node, original });
    }
    Ok(())
}

/// Runs until gossip ends, or it is dropped.
pub(crate) async fn fail_if_cloned(local: Arc<LocalNode>) {
    let Some(peers) = &local.peers else { return };
    let mut warnings = peers.gossip.warnings();
    while let Some(warning) = warnings.next().await {
        if let Warning::DuplicateNode {
            node,
            local: true,
            addresses,
        } = warning
            && let Some(&original) = addresses.first()
            && original != peers.gossip.gossip_address()
        {
            local
                .group_factory
                .failure
                .record(Error::Cloned { node, original });
        }
    }
}

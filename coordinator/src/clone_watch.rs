//! Ends the later of two processes that run under one node id.

use std::sync::Arc;

use aiex_membership::Warning;

use crate::{Error, local_node::LocalNode};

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

//! What this node does for the others with its own keys. Stands on the peer port only.

use crate::services::Services;
use aiex_governance::{audit_checkpoints, master_key};
use aiex_proto::peer::v1::node_keys_server::NodeKeys;
use aiex_proto::peer::v1::{CosignReply, CosignRequest, MasterKeyBytes, Nothing};
use aiex_proto::v1::NodeKeysInfo;
use std::sync::Arc;
use tonic::{Request, Response, Status};

/// Serves `aiex.peer.v1.NodeKeys`.
pub(crate) struct NodeKeysService(pub(crate) Arc<Services>);

impl NodeKeys for NodeKeysService {
    async fn cosign(
        &self,
        request: Request<CosignRequest>,
    ) -> Result<Response<CosignReply>, Status> {
        Ok(Response::new(
            audit_checkpoints::cosign(&self.0, request.get_ref()).await,
        ))
    }

    async fn stage_master_key(
        &self,
        request: Request<MasterKeyBytes>,
    ) -> Result<Response<Nothing>, Status> {
        master_key::stage(&self.0, master_key::from_wire(&request.get_ref().key)?).await?;
        Ok(Response::new(Nothing {}))
    }

    async fn describe_keys(&self, _: Request<Nothing>) -> Result<Response<NodeKeysInfo>, Status> {
        Ok(Response::new(self.0.security.own_keys.describe()))
    }

    async fn read_master_key(
        &self,
        _: Request<Nothing>,
    ) -> Result<Response<MasterKeyBytes>, Status> {
        let ring = self.0.journal.cluster_keys().ring();
        let record = aiex_audit::AuditRecord::new("master_key.handed_out", self.0.now_unix_ms());
        self.0.security.trail.note(record);
        Ok(Response::new(MasterKeyBytes {
            key: ring.master().expose().to_vec().into(),
        }))
    }
}

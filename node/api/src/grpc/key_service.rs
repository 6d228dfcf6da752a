//! The cluster's keys on the wire. No answer, message or log line holds a key.

use crate::grpc::caller::permit;
use crate::services::Services;
use aiex_governance::Refusal;
use aiex_governance::call_audit as audit;
use aiex_governance::{audit_checkpoints, master_key, node_keys};
use aiex_journal::KeyUse;
use aiex_proto::code::ErrorCode;
use aiex_proto::v1::{self, keys_server::Keys};
use aiex_security::{
    AuditKeyReplace, KeptSecret, KeyAge, KeyList, KeyRing, KeyRotate, KeyWrite, MasterKeyReplace,
};
use secrecy::SecretString;
use serde_json::json;
use std::sync::Arc;
use tonic::{Request, Response, Status};

/// Serves `aiex.v1.Keys`.
pub(crate) struct KeyService {
    pub(crate) services: Arc<Services>,
}

impl Keys for KeyService {
    async fn set_key(
        &self,
        request: Request<v1::SetKeyRequest>,
    ) -> Result<Response<v1::KeyInfo>, Status> {
        let permit = permit(&request, KeyWrite)?;
        let v1::SetKeyRequest { name, key } = request.into_inner();
        audit::about(&name, json!({}));
        let (key, now) = (SecretString::from(key), self.services.now_unix_ms());
        let user = &permit.principal().user;
        let keys = self.services.journal.cluster_keys();
        let changed = keys.change(|ring| ring.with_secret(&name, &key, user, now).map(Some));
        let ring = changed.await.map_err(Refusal::from)?;
        tracing::info!(name, user, "a provider's key was set");
        let kept = ring.secrets().into_iter().find(|kept| kept.name == name);
        Ok(Response::new(kept.map(key_to_wire).unwrap_or_default()))
    }

    async fn list_keys(
        &self,
        request: Request<v1::ListKeysRequest>,
    ) -> Result<Response<v1::ListKeysReply>, Status> {
        permit(&request, KeyList)?;
        let ring = self.services.journal.cluster_keys().refresh().await;
        let kept = ring.map_err(Refusal::from)?.secrets();
        Ok(Response::new(v1::ListKeysReply {
            keys: kept.into_iter().map(key_to_wire).collect(),
        }))
    }

    async fn remove_key(
        &self,
        request: Request<v1::RemoveKeyRequest>,
    ) -> Result<Response<v1::RemoveKeyReply>, Status> {
        let permit = permit(&request, KeyWrite)?;
        let name = request.into_inner().name;
        audit::about(&name, json!({}));
        let keys = self.services.journal.cluster_keys();
        let known = keys.refresh().await.map_err(Refusal::from)?;
        if known.without_secret(&name).is_none() {
            let message = format!("the cluster has no key named {name:?}");
            return Err(Refusal::new(ErrorCode::NotFound, message, "see: aiex list keys").into());
        }
        let removed = keys.change(|ring| Ok(ring.without_secret(&name)));
        removed.await.map_err(Refusal::from)?;
        tracing::info!(
            name,
            user = permit.principal().user,
            "a provider's key was removed"
        );
        Ok(Response::new(v1::RemoveKeyReply {}))
    }

    async fn rotate_cluster_key(
        &self,
        request: Request<v1::RotateClusterKeyRequest>,
    ) -> Result<Response<v1::RotateClusterKeyReply>, Status> {
        let permit = permit(&request, KeyRotate)?;
        let begun = self
            .services
            .journal
            .rotate_key(self.services.now_unix_ms());
        let versions = begun.await.map_err(Refusal::from)?.versions();
        let version = versions.last().map_or(0, |key| key.version);
        tracing::info!(
            version,
            user = permit.principal().user,
            "rotating the cluster key"
        );
        Ok(Response::new(v1::RotateClusterKeyReply { version }))
    }

    async fn replace_master_key(
        &self,
        request: Request<v1::ReplaceMasterKeyRequest>,
    ) -> Result<Response<v1::RotateClusterKeyReply>, Status> {
        permit(&request, MasterKeyReplace)?;
        let key = master_key::from_wire(&request.get_ref().key)?;
        audit::about(&key.id(), json!({}));
        Ok(begun(&*master_key::replace(&self.services, key).await?))
    }

    async fn replace_audit_keys(
        &self,
        request: Request<v1::ReplaceAuditKeysRequest>,
    ) -> Result<Response<v1::RotateClusterKeyReply>, Status> {
        permit(&request, AuditKeyReplace)?;
        Ok(begun(
            &*audit_checkpoints::replace_keys(&self.services).await?,
        ))
    }

    async fn show_cluster_key(
        &self,
        request: Request<v1::ShowClusterKeyRequest>,
    ) -> Result<Response<v1::ClusterKeyReply>, Status> {
        permit(&request, KeyList)?;
        let journal = &self.services.journal;
        let uses = journal.key_uses().await.map_err(Refusal::from)?;
        let mut reply = v1::ClusterKeyReply {
            versions: uses.iter().map(use_to_wire).collect(),
            ..Default::default()
        };
        if let Some(keys) = journal.cluster_keys().ring().data_keys() {
            let left = journal.records_to_reseal(&keys).await;
            reply.records_left = left.map_err(Refusal::from)?.unwrap_or(0);
            reply.data_key = Some(age_to_wire(keys.newest()));
            reply.audit_key = Some(age_to_wire(keys.signer()));
            reply.nodes = node_keys::of_all_nodes(&self.services).await;
        }
        Ok(Response::new(reply))
    }
}

fn begun(ring: &KeyRing) -> Response<v1::RotateClusterKeyReply> {
    let version = ring.versions().last().map_or(0, |key| key.version);
    Response::new(v1::RotateClusterKeyReply { version })
}

const fn age_to_wire(age: KeyAge) -> v1::KeyAge {
    v1::KeyAge {
        version: age.version,
        since_unix_ms: age.since_unix_ms,
    }
}

fn key_to_wire(kept: KeptSecret) -> v1::KeyInfo {
    v1::KeyInfo {
        name: kept.name,
        set_by: kept.set_by,
        set_unix_ms: kept.set_unix_ms,
        cluster_key: kept.version,
    }
}

fn use_to_wire(used: &KeyUse) -> v1::ClusterKeyVersion {
    v1::ClusterKeyVersion {
        version: used.key.version,
        id: hex::encode(used.key.id),
        created_unix_ms: used.key.created_unix_ms,
        sessions: used.sessions,
        keys: used.key.secrets as u64,
    }
}

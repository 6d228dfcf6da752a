//! Signs checkpoints, has the other replicas cosign them, and hands them to the sinks.

use crate::NodeParts;
use crate::Refusal;
use crate::node_problems::NodeProblem;
use aiex_audit::{Signer, TreeHead};
use aiex_proto::peer::v1::node_keys_client::NodeKeysClient;
use aiex_proto::peer::v1::{CosignReply, CosignRequest};
use aiex_security::{DataKeys, KeyRing};
use futures_util::future::{join_all, try_join_all};
use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{sleep, timeout};

/// A node that takes longer is left out.
const COSIGNED_WITHIN: Duration = Duration::from_secs(3);

/// Signed notes, and the keys of all who were asked and answered.
pub struct SignedNotes {
    pub notes: Vec<String>,
    pub keys: Vec<String>,
    pub replaced_keys: Vec<String>,
    /// The nodes that were asked and did not answer.
    pub absent_nodes: Vec<String>,
}

pub async fn heads(
    services: &NodeParts,
    wanted: impl IntoIterator<Item = u32>,
) -> Result<Vec<TreeHead>, Refusal> {
    let signer = &log_signer(&*services.journal.cluster_keys().data_keys().await?)?;
    let head = |log| async move {
        let tree = services.journal.audit_tree(log).await?;
        Ok(TreeHead {
            name: signer.name().to_owned(),
            log,
            logs: services.journal.audit_logs(),
            size: tree.size(),
            root: tree.root(),
        })
    };
    try_join_all(wanted.into_iter().map(head)).await
}

pub async fn sign(services: &NodeParts, heads: &[TreeHead]) -> Result<SignedNotes, Refusal> {
    let keys = services.journal.cluster_keys().data_keys().await?;
    let (signer, request) = (
        log_signer(&keys)?,
        &CosignRequest {
            heads: heads.iter().map(ToString::to_string).collect(),
        },
    );
    let ask = |node| async move {
        let mut client = NodeKeysClient::new(services.peers.client_channel(node).ok()?);
        Some(
            timeout(COSIGNED_WITHIN, client.cosign(request.clone()))
                .await
                .ok()?
                .ok()?
                .into_inner(),
        )
    };
    let nodes = services.peers.others();
    let (own, others) = tokio::join!(
        cosign(services, request),
        join_all(nodes.clone().into_iter().map(ask))
    );
    let absent_nodes = nodes
        .iter()
        .zip(&others)
        .filter(|(_, reply)| reply.is_none())
        .map(|(node, _)| node.to_string())
        .collect();
    let notes = request
        .heads
        .iter()
        .map(|text| format!("{text}\n{}", signer.sign(text, 0)))
        .collect();
    let mut signed = SignedNotes {
        notes,
        keys: vec![signer.verifier_key()],
        replaced_keys: keys.replaced_signers().to_vec(),
        absent_nodes,
    };
    for reply in [own].into_iter().chain(others.into_iter().flatten()) {
        signed
            .notes
            .iter_mut()
            .zip(&reply.signatures)
            .for_each(|(note, line)| note.push_str(line));
        signed.keys.push(reply.verifier_key);
    }
    Ok(signed)
}

/// Signs what this node's own replicas bear out.
pub async fn cosign(services: &NodeParts, request: &CosignRequest) -> CosignReply {
    let (cosigner, logs) = (
        &services.security.own_keys.cosigner(),
        services.journal.audit_logs(),
    );
    let vouch = |head: Option<TreeHead>| async move {
        let head = head.filter(|head| head.logs == logs && head.log < logs)?;
        if services
            .journal
            .own_audit_tree(head.log, head.size)
            .await
            .ok()??
            .root()
            != head.root
        {
            tracing::error!(
                log = head.log,
                size = head.size,
                "another node's copy of the audit log differs from this node's"
            );
            return None;
        }
        Some(cosigner.sign(
            &head.to_string(),
            services.now_unix_ms().unsigned_abs() / 1000,
        ))
    };
    let heads: Vec<_> = request
        .heads
        .iter()
        .take(logs as usize)
        .map(|text| TreeHead::parse(text))
        .collect();
    let signatures = join_all(heads.into_iter().map(vouch)).await;
    CosignReply {
        signatures: signatures
            .into_iter()
            .map(Option::unwrap_or_default)
            .collect(),
        verifier_key: cosigner.verifier_key(),
    }
}

/// Each sink has a task, so that none holds up another. Nothing is buffered: a later checkpoint covers the earlier.
pub(super) async fn feed_sink(services: Arc<NodeParts>, number: usize) {
    let (mut sent, mut was_failing) = (HashMap::new(), false);
    loop {
        sleep(Duration::from_millis(services.security.audit.checkpoint_ms)).await;
        let fed = send_news(&services, number, &mut sent).await;
        if let (Err(refusal), false) = (&fed, was_failing) {
            tracing::warn!(
                sink = number,
                reason = refusal.message,
                "could not send audit checkpoints to a sink (external audit destination)"
            );
        }
        was_failing = fed.is_err();
        metrics::gauge!("aiex_audit_sink_failing", "sink" => number.to_string())
            .set(f64::from(was_failing));
    }
}

async fn send_news(
    services: &NodeParts,
    sink: usize,
    sent: &mut HashMap<u32, TreeHead>,
) -> Result<(), Refusal> {
    super::need_level(services)?;
    let mut heads = heads(services, services.journal.own_audit_logs()).await?;
    // After a quorum restore a log can be shorter than its last checkpoint, or as long and different.
    heads.retain(|head| {
        head.size > 0
            && sent
                .get(&head.log)
                .is_none_or(|last| last.root != head.root)
    });
    if heads.is_empty() {
        // Another node may lead the logs that could not be sent.
        services.problems.set(NodeProblem::AuditSink(sink), false);
        return Ok(());
    }
    for (head, note) in heads.iter().zip(sign(services, &heads).await?.notes) {
        let delivered = services.security.sinks[sink].send(head, &note).await;
        services
            .problems
            .set(NodeProblem::AuditSink(sink), delivered.is_err());
        delivered?;
        sent.insert(head.log, head.clone());
    }
    Ok(())
}

/// Replaces the key of the logs and begins a rotation, in which each node replaces its own.
pub async fn replace_keys(services: &NodeParts) -> Result<Arc<KeyRing>, Refusal> {
    super::need_level(services)?;
    let keys = services.journal.cluster_keys();
    keys.data_keys().await?;
    let replace = |ring: &KeyRing| {
        let signer = ring.data_keys().and_then(|keys| log_signer(&keys).ok());
        let replaced = signer.ok_or(aiex_security::Error::KeyDerivation)?;
        ring.with_new_signer(replaced.verifier_key(), services.now_unix_ms())
            .map(Some)
    };
    Ok(keys.change(replace).await?)
}

fn log_signer(keys: &DataKeys) -> Result<Signer, Refusal> {
    let signer = Signer::of_log(keys.signing_seed()).map_err(Refusal::internal)?;
    Ok(signer.succeeding(keys.replaced_signers().last().map(String::as_str)))
}

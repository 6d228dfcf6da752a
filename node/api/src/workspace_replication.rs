//! Projects' files on the other nodes: declared and sent there too, so that any of them can go on with a session.
//!
//! Nobody waits for this longer than the named times. A node that was left out brings what it lacks when it needs it
//! (`peer_workspaces`).

use crate::relay::{Caller, Relay};
use crate::services::Services;
use aiex_coordinator::NodeId;
use aiex_governance::Peers;
use aiex_proto::v1;
use bytes::Bytes;
use futures_util::future::join_all;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;
use tokio::sync::mpsc;
use tokio::task::JoinHandle;
use tokio::time::{Instant, timeout};
use tokio_stream::wrappers::ReceiverStream;

/// Time another node has to say what it lacks of a project.
const DECLARED_WITHIN: Duration = Duration::from_secs(1);
/// Time a node that did not answer is not asked again.
const LEFT_OUT_FOR: Duration = Duration::from_secs(10);
/// Contents on their way to one node.
const CONTENTS_WAITING_MAX: usize = 8;
/// Longest that one node may hold up an upload, each time and at its end.
const STALL_MAX: Duration = Duration::from_secs(2);

/// The other nodes, as keepers of projects' files.
pub(crate) struct Copies {
    peers: Arc<dyn Peers>,
    /// Who did not answer, and when; asking a dead machine takes time from every call.
    left_out: Mutex<BTreeMap<NodeId, Instant>>,
}

impl Copies {
    pub(crate) fn new(peers: Arc<dyn Peers>) -> Self {
        Self {
            peers,
            left_out: Mutex::new(BTreeMap::new()),
        }
    }

    /// Declares a project's files on the other nodes too, as `changes` to those that can follow them. Gives the contents
    /// that some of them lack, with repeats.
    pub(crate) async fn declare(
        &self,
        caller: &Caller,
        files: &v1::SyncRequest,
        changes: Option<&v1::SyncChangesRequest>,
    ) -> Vec<Bytes> {
        let declared = self.relays(caller).into_iter().map(|relay| async move {
            let answer = timeout(DECLARED_WITHIN, async {
                if let Some(changes) = changes {
                    let request = relay.request(changes.clone());
                    let reply = relay.workspaces().sync_changes(request).await?;
                    if !reply.get_ref().workspace_id.is_empty() {
                        return Ok(reply);
                    }
                }
                relay.workspaces().sync(relay.request(files.clone())).await
            })
            .await;
            match answer.map(|answer| relay.heard(answer)) {
                Ok(Ok(reply)) => reply.missing,
                Ok(Err(refusal)) => self.leave_out(relay.node(), &refusal.message),
                Err(_) => self.leave_out(relay.node(), "no answer in time"),
            }
        });
        join_all(declared).await.concat()
    }

    /// Begins to send an upload's contents to the other nodes.
    pub(crate) fn upload(&self, caller: &Caller, services: &Services) -> UploadCopies {
        let copies = self.relays(caller).into_iter().map(|relay| {
            let (files, queue) = mpsc::channel(CONTENTS_WAITING_MAX);
            let node = relay.node();
            let sent = async move {
                let request = relay.request(ReceiverStream::new(queue));
                let answer = relay.workspaces().upload(request).await;
                if let Err(refusal) = relay.heard(answer) {
                    tracing::debug!(peer = %node, reason = refusal.message, "another node refused a replica of uploaded project files");
                }
            };
            UploadCopy {
                node,
                files,
                sent: services.spawn(sent),
            }
        });
        UploadCopies(copies.collect())
    }

    /// The nodes to speak to in a caller's name; none when another node speaks to all of them already.
    fn relays(&self, caller: &Caller) -> Vec<Relay> {
        if caller.relayed() {
            return Vec::new();
        }
        let mut left_out = self.left_out.lock().unwrap_or_else(PoisonError::into_inner);
        left_out.retain(|_, since| since.elapsed() < LEFT_OUT_FOR);
        let others = self.peers.others().into_iter();
        others
            .filter(|node| !left_out.contains_key(node))
            .filter_map(|node| {
                let channel = self.peers.client_channel(node).ok()?;
                Some(Relay::new(node, channel, caller.clone()))
            })
            .collect()
    }

    fn leave_out(&self, node: NodeId, reason: &str) -> Vec<Bytes> {
        tracing::debug!(peer = %node, reason, "temporarily not replicating project files to a node");
        let mut left_out = self.left_out.lock().unwrap_or_else(PoisonError::into_inner);
        left_out.insert(node, Instant::now());
        Vec::new()
    }
}

/// One upload on its way to the other nodes. Dropped, it ends there with what has arrived.
pub(crate) struct UploadCopies(Vec<UploadCopy>);

struct UploadCopy {
    node: NodeId,
    files: mpsc::Sender<v1::FileContent>,
    sent: JoinHandle<()>,
}

impl UploadCopies {
    /// Passes a content on; a node that does not take it in time gets no more.
    pub(crate) async fn pass(&mut self, file: &v1::FileContent) {
        let passed = self.0.iter().map(|copy| async {
            let taken = timeout(STALL_MAX, copy.files.send(file.clone())).await;
            matches!(taken, Ok(Ok(())))
        });
        let mut passed = join_all(passed).await.into_iter();
        self.0.retain(|copy| {
            let goes_on = passed.next().unwrap_or(false);
            if !goes_on {
                tracing::debug!(peer = %copy.node, "could not replicate an upload to a node");
            }
            goes_on
        });
    }

    /// Waits, but not for long, until the others have everything.
    pub(crate) async fn finish(self) {
        let sent = self.0.into_iter().map(|copy| copy.sent);
        // each future ends when its queue does, and that went with the copy
        let _ = timeout(STALL_MAX, join_all(sent)).await;
    }
}

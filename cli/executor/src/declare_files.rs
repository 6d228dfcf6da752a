//! Tells the cluster which files a working tree has: as the difference from the last time, where the node can follow that.

use crate::error::Error;
use crate::project_state::ProjectState;
use crate::upload_sources::blocking;
use aiex_analysis::TRACED_CALLS_PATH;
use aiex_client::Client;
use aiex_contract::{CLOSED_FILES_PATH, ClosedFiles};
use aiex_proto::code::ErrorCode;
use aiex_proto::v1::{SyncChangesRequest, SyncReply, SyncRequest};
use serde::{Deserialize, Serialize};

/// A shorter list is sent whole: that costs less than remembering it.
const FILES_MIN: usize = 100;
const STATE_FILE: &str = "declared.json";

/// The workspace that was declared last, as the cluster has it.
#[derive(Debug, Serialize, Deserialize)]
struct DeclaredFiles {
    workspace_id: String,
    /// Paths with their hashes in hexadecimal.
    files: Vec<(String, String)>,
}

/// Declares the files; gives the node's answer.
pub(crate) async fn declare(
    client: &Client,
    state: &ProjectState,
    wanted: SyncRequest,
) -> Result<SyncReply, Error> {
    if wanted.files.len() < FILES_MIN {
        return Ok(client.sync(wanted).await?);
    }
    let (reading, writing) = (state.clone(), state.clone());
    let last: Option<DeclaredFiles> = blocking(move || Ok(reading.read(STATE_FILE))).await?;
    let mut reply = SyncReply::default();
    if let Some(last) = &last {
        match client.sync_changes(last.changes_to(&wanted)).await {
            Ok(answered) => reply = answered,
            // a node before 0.3.0 does not know the call
            Err(error)
                if matches!(error.code, ErrorCode::NotFound | ErrorCode::InvalidArgument) => {}
            Err(error) => return Err(error.into()),
        }
    }
    if reply.workspace_id.is_empty() {
        reply = client.sync(wanted.clone()).await?;
    }
    if last.is_none_or(|last| last.workspace_id != reply.workspace_id) {
        let declared = DeclaredFiles::new(wanted, &reply);
        blocking(move || writing.write(STATE_FILE, &declared)).await?;
    }
    Ok(reply)
}

impl DeclaredFiles {
    fn new(sent: SyncRequest, reply: &SyncReply) -> Self {
        let closed: ClosedFiles = serde_json::from_str(&reply.closed_json).unwrap_or_default();
        let open = sent
            .files
            .into_iter()
            .filter(|file| closed.explanation(&file.path).is_none());
        let files = open.filter_map(|file| {
            let hash = blake3::Hash::from_slice(&file.hash).ok()?;
            Some((file.path, hash.to_hex().to_string()))
        });
        Self {
            workspace_id: reply.workspace_id.clone(),
            files: files.collect(),
        }
    }

    fn changes_to(&self, wanted: &SyncRequest) -> SyncChangesRequest {
        let files = self.files.iter();
        let files =
            files.filter_map(|(path, hash)| Some((path, blake3::Hash::from_hex(hash).ok()?)));
        let files: Vec<_> = files.collect();
        let known = files
            .iter()
            .map(|(path, hash)| (path.as_str(), hash.as_slice()));
        // Under a policy the node takes out the one and adds the other; without a hash they are always told.
        let uncertain = [TRACED_CALLS_PATH, CLOSED_FILES_PATH].map(|path| (path, &[][..]));
        SyncChangesRequest::between(&self.workspace_id, known.chain(uncertain), wanted)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use aiex_proto::v1::FileEntry;

    fn list(files: &[(&str, u8)]) -> SyncRequest {
        let entry = |(path, content): &(&str, u8)| FileEntry {
            path: (*path).to_owned(),
            hash: vec![*content; 32].into(),
            size_bytes: 1,
        };
        SyncRequest {
            project: "shop".to_owned(),
            files: files.iter().map(entry).collect(),
        }
    }

    #[test]
    fn only_what_differs_is_told_and_the_node_gets_the_whole_list() {
        let before = list(&[
            (TRACED_CALLS_PATH, 1),
            ("edited", 2),
            ("gone", 3),
            ("same", 4),
        ]);
        let after = list(&[
            (TRACED_CALLS_PATH, 1),
            ("edited", 5),
            ("new", 6),
            ("same", 4),
        ]);
        let changes = DeclaredFiles::new(before.clone(), &SyncReply::default()).changes_to(&after);
        assert_eq!(changes.changed, after.files[..3]);
        let under_a_policy = list(&[
            (CLOSED_FILES_PATH, 9),
            ("edited", 2),
            ("gone", 3),
            ("same", 4),
        ]);
        for base in [before, under_a_policy] {
            assert_eq!(changes.applied_to(&base.files).as_ref(), Some(&after));
        }
        assert_eq!(changes.applied_to(&list(&[("same", 7)]).files), None);
    }
}

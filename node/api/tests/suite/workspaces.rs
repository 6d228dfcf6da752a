//! A project sent to one node is there on the others.

use crate::two_nodes::Town;
use aiex_proto::peer::v1::ReadFilesRequest;
use aiex_proto::peer::v1::workspace_copies_client::WorkspaceCopiesClient;
use aiex_proto::v1::workspaces_client::WorkspacesClient;
use aiex_proto::v1::{
    FileContent, FileEntry, SearchRequest, SyncChangesRequest, SyncReply, SyncRequest,
};
use tonic::Code;
use tonic::transport::Channel;

const CART: &str = "defmodule Shop.Cart do\n  def total(items), do: Enum.sum(items)\nend\n";

fn content() -> FileContent {
    FileContent {
        hash: blake3::hash(CART.as_bytes()).as_bytes().to_vec().into(),
        content: CART.into(),
    }
}

async fn declare(town: &Town, port: Channel) -> SyncReply {
    let file = FileEntry {
        path: "lib/shop/cart.ex".to_owned(),
        hash: content().hash,
        size_bytes: CART.len() as u64,
    };
    let request = SyncRequest {
        project: "shop".to_owned(),
        files: vec![file],
    };
    let synced = WorkspacesClient::new(port).sync(town.call(request)).await;
    synced.unwrap().into_inner()
}

async fn upload(town: &Town, port: Channel) {
    let request = town.call(tokio_stream::iter([content()]));
    let stored = WorkspacesClient::new(port).upload(request).await.unwrap();
    assert_eq!(stored.into_inner().stored, 1);
}

async fn hits(town: &Town, port: Channel, workspace_id: &str) -> Result<usize, Code> {
    let search = SearchRequest {
        workspace_id: workspace_id.to_owned(),
        query: "total".to_owned(),
        limit: 5,
        open_path: String::new(),
    };
    let found = WorkspacesClient::new(port).search(town.call(search)).await;
    found
        .map(|found| found.into_inner().hits.len())
        .map_err(|status| status.code())
}

#[tokio::test(flavor = "multi_thread")]
async fn a_project_reaches_all_nodes_at_once() {
    let mut town = Town::start().await;
    let near = town.near.client_port();
    let synced = declare(&town, near.clone()).await;
    assert_eq!(synced.missing, [content().hash], "asked for once");
    upload(&town, near.clone()).await;
    assert!(declare(&town, near).await.missing.is_empty());
    town.near.die();
    let left = town.owner.client_port();
    assert_eq!(hits(&town, left, &synced.workspace_id).await, Ok(1));
}

#[tokio::test(flavor = "multi_thread")]
async fn what_one_node_lacks_is_asked_for_although_another_has_it() {
    let town = Town::start().await;
    // as if the owner had been away: the peer port takes a relayed call for itself alone
    let hash = *blake3::hash(CART.as_bytes()).as_bytes();
    town.near
        .services
        .workspaces
        .put(&hash, CART.as_bytes())
        .unwrap();
    let synced = declare(&town, town.near.client_port()).await;
    assert_eq!(synced.missing, [content().hash]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_brings_what_it_never_got() {
    let town = Town::start().await;
    let hash = *blake3::hash(CART.as_bytes()).as_bytes();
    let file = aiex_context::ManifestEntry {
        path: "lib/shop/cart.ex".to_owned(),
        hash,
        size_bytes: CART.len() as u64,
    };
    let owner = &town.owner.services.workspaces;
    let id = owner.sync("shop", &[file]).unwrap().workspace_id;
    owner.put(&hash, CART.as_bytes()).unwrap();
    let near = town.near.client_port();
    assert_eq!(hits(&town, near.clone(), &id).await, Ok(1));
    let nobodys = "0".repeat(64);
    assert_eq!(hits(&town, near, &nobodys).await, Err(Code::NotFound));
}

#[tokio::test(flavor = "multi_thread")]
async fn clients_cannot_make_the_calls_of_nodes() {
    let town = Town::start().await;
    let workspace_id = declare(&town, town.near.client_port()).await.workspace_id;
    let read = ReadFilesRequest { workspace_id };
    let mut as_client = WorkspaceCopiesClient::new(town.near.client_port());
    let refused = as_client.read_files(town.call(read.clone())).await;
    assert_eq!(refused.unwrap_err().code(), Code::NotFound);
    let mut as_node = WorkspaceCopiesClient::new(town.near.peer_port());
    let files = as_node.read_files(read).await.unwrap().into_inner().files;
    assert_eq!(files.len(), 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_difference_makes_the_same_workspace_on_all_nodes() {
    let town = Town::start().await;
    let near = town.near.client_port();
    let hash = content().hash;
    let base = [("lib/shop/cart.ex", &hash[..])];
    let list = |paths: &[&str]| SyncRequest {
        project: "shop".to_owned(),
        files: Vec::from_iter(paths.iter().map(|path| FileEntry {
            path: (*path).to_owned(),
            hash: hash.clone(),
            size_bytes: CART.len() as u64,
        })),
    };
    let tell = async |changes: SyncChangesRequest| {
        let mut client = WorkspacesClient::new(near.clone());
        client
            .sync_changes(town.call(changes))
            .await
            .unwrap()
            .into_inner()
    };
    // the other node first lacks the base, then has it
    let file = aiex_context::ManifestEntry {
        path: base[0].0.to_owned(),
        hash: *blake3::hash(CART.as_bytes()).as_bytes(),
        size_bytes: CART.len() as u64,
    };
    let synced = town.near.services.workspaces.sync("shop", &[file]);
    let base_id = synced.unwrap().workspace_id;
    for added in ["lib/a.ex", "lib/b.ex"] {
        let wanted = list(&[added, base[0].0]);
        let reply = tell(SyncChangesRequest::between(&base_id, base, &wanted)).await;
        let there = town.owner.services.workspaces.files(&reply.workspace_id);
        assert_eq!(there.unwrap().unwrap().files[0].path, added);
        let whole = WorkspacesClient::new(near.clone())
            .sync(town.call(wanted))
            .await;
        assert_eq!(whole.unwrap().into_inner(), reply);
        declare(&town, near.clone()).await;
    }

    let unknown_base = SyncChangesRequest::between(&"0".repeat(64), base, &list(&[base[0].0]));
    let knows_only_the_id = SyncChangesRequest::between(&base_id, [], &list(&[]));
    for changes in [unknown_base, knows_only_the_id] {
        assert_eq!(tell(changes).await, SyncReply::default());
    }
}

//! The seed cache across nodes. An entry is sealed, serves one user in one project, and is kept on up to three nodes.

use super::requests::check_enabled;
use super::seed_cleanup;
use crate::relay::{Caller, Relay};
use crate::services::Services;
use crate::tasks::computing;
use aiex_contract::background::SEED_PART_BYTES;
use aiex_governance::{Refusal, node_keys::file_sealer};
use aiex_proto::code::ErrorCode;
use aiex_proto::v1::{GetSeedRequest, PutSeedRequest, SeedPart};
use aiex_session::SessionId;
use futures_util::future::join_all;
use futures_util::stream::{FuturesUnordered, StreamExt as _};
use std::time::Duration;
use tokio::time::timeout;

const OTHER_COPIES: usize = 2;
const PEER_ANSWERS_WITHIN: Duration = Duration::from_secs(3);

pub(crate) fn key(user: &str, project: &str, name: &str) -> blake3::Hash {
    blake3::hash(
        serde_json::json!(["seed", user, project, name])
            .to_string()
            .as_bytes(),
    )
}

pub(crate) async fn put(
    services: &Services,
    caller: &Caller,
    session: SessionId,
    key: blake3::Hash,
    given: PutSeedRequest,
) -> Result<(), Refusal> {
    check_enabled(services)?;
    if given.data.len() > SEED_PART_BYTES {
        return Err(Refusal::new(
            ErrorCode::LimitReached,
            format!(
                "a chunk of a worker's dependency or build cache may have at most {SEED_PART_BYTES} bytes"
            ),
            "upload it in smaller chunks",
        ));
    }
    let (cache, sealer, data) = (
        services.workers.seeds.clone(),
        file_sealer(services),
        given.data.clone(),
    );
    let store = move || {
        let is_same = |stored: &[u8]| {
            sealer
                .open(key.as_bytes(), stored)
                .is_some_and(|plain| plain == data)
        };
        cache.put(
            key,
            &sealer.seal(key.as_bytes(), &data)?,
            &session.to_string(),
            is_same,
        )
    };
    computing(store).await?.map_err(Refusal::internal)?;
    seed_cleanup::forget_if_erased(services, session).await?;

    let copy = |relay: Relay| {
        let request = relay.request(given.clone());
        timeout(PEER_ANSWERS_WITHIN, async move {
            relay.workers().put_seed(request).await
        })
    };
    join_all(
        holders(services, caller, key)
            .into_iter()
            .take(OTHER_COPIES)
            .map(copy),
    )
    .await;
    Ok(())
}

pub(crate) async fn get(
    services: &Services,
    caller: &Caller,
    session: SessionId,
    key: blake3::Hash,
    wanted: GetSeedRequest,
) -> Result<SeedPart, Refusal> {
    let (cache, sealer) = (services.workers.seeds.clone(), file_sealer(services));
    let own = computing(move || sealer.open(key.as_bytes(), &cache.get(key)?)).await?;
    if !wanted.without_data
        && let Some(data) = own
    {
        return Ok(SeedPart {
            exists: true,
            data: data.into(),
        });
    }

    let ask = |relay: Relay| {
        let request = relay.request(wanted.clone());
        timeout(PEER_ANSWERS_WITHIN, async move {
            relay.workers().get_seed(request).await
        })
    };
    let mut answers = FuturesUnordered::from_iter(
        holders(services, caller, key)
            .into_iter()
            .take(OTHER_COPIES + 1)
            .map(ask),
    );

    // Who asks without data has the content itself, and skips the upload. So each copy must count that session as a sender.
    let mut found = SeedPart::default();
    if own.is_some() {
        let cache = services.workers.seeds.clone();
        let noted = computing(move || cache.note_sender(key, &session.to_string())).await?;
        noted.map_err(Refusal::internal)?;
        found.exists = true;
    }
    while let Some(answer) = answers.next().await {
        if let Ok(Ok(part)) = answer
            && part.get_ref().exists
        {
            found = part.into_inner();
            if !wanted.without_data {
                break;
            }
        }
    }
    Ok(found)
}

/// The other nodes, in an order that all nodes agree on for this key.
fn holders(services: &Services, caller: &Caller, key: blake3::Hash) -> Vec<Relay> {
    let mut nodes = if caller.relayed() {
        Vec::new()
    } else {
        services.peers.others()
    };
    nodes.sort_by_cached_key(|node| {
        *blake3::keyed_hash(key.as_bytes(), node.to_string().as_bytes()).as_bytes()
    });
    nodes
        .into_iter()
        .filter_map(|node| {
            Some(Relay::new(
                node,
                services.peers.client_channel(node).ok()?,
                caller.clone(),
            ))
        })
        .collect()
}

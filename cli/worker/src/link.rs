//! The calls about one session's worker. All may be repeated, so they are, while a node is away.

use aiex_checkpoints::{Checkpoints, ObjectId};
use aiex_client::{Backoff, Client};
use aiex_contract::background::{BackgroundChange, BackgroundStatus, WorkerNews};
use aiex_executor::Error;
use aiex_proto::v1::{GetPackRequest, ShowWorkerRequest, UpdateWorkerRequest, WorkerStatus};
use futures_util::stream::{self, StreamExt as _};
use std::time::{Duration, Instant};

const PATIENCE: Duration = Duration::from_secs(60);
pub(crate) const DOWNLOADS_AT_ONCE: usize = 4;

#[derive(Clone)]
pub struct WorkerLink {
    pub client: Client,
    pub session_id: String,
    /// 0 for a person.
    pub(crate) epoch: u64,
}

impl WorkerLink {
    pub const fn new(client: Client, session_id: String) -> Self {
        Self {
            client,
            session_id,
            epoch: 0,
        }
    }

    pub async fn status(&self) -> Result<BackgroundStatus, Error> {
        read(
            &patiently(|| {
                self.client.show_worker(ShowWorkerRequest {
                    session_id: self.session_id.clone(),
                })
            })
            .await?,
        )
    }

    pub async fn change(&self, change: BackgroundChange) -> Result<BackgroundStatus, Error> {
        let request = UpdateWorkerRequest {
            session_id: self.session_id.clone(),
            change_json: serde_json::json!(change).to_string(),
        };
        read(&patiently(|| self.client.update_worker(request.clone())).await?)
    }

    pub(crate) async fn tell(&self, news: WorkerNews) -> Result<BackgroundStatus, Error> {
        self.change(BackgroundChange::News {
            epoch: self.epoch,
            news,
        })
        .await
    }

    pub(crate) async fn doing(&self, what: &str) -> Result<BackgroundStatus, Error> {
        self.tell(WorkerNews::Waiting {
            reason: what.to_owned(),
            is_queued: false,
        })
        .await
    }

    /// Stores in the session's log what `tree` has beyond `known`.
    pub async fn upload(
        &self,
        store: &Checkpoints<'_>,
        known: Option<ObjectId>,
        tree: ObjectId,
    ) -> Result<(), Error> {
        let mut objects = store.objects_beyond(known, tree)?;
        while let Some(pack) = store.next_pack(&mut objects)? {
            match self.epoch {
                0 => self.change(BackgroundChange::StorePack { pack }).await?,
                _ => self.tell(WorkerNews::Pack { pack }).await?,
            };
        }
        Ok(())
    }

    /// Gives the tree from which the changes count and the newest one, both checked.
    ///
    /// The newest packs come first, in batches of doubling size, because the sender still has the oldest.
    pub async fn download(
        &self,
        store: &mut Checkpoints<'_>,
        status: &BackgroundStatus,
    ) -> Result<[ObjectId; 2], Error> {
        let work = status.work().cloned().unwrap_or_default();
        self.download_trees(store, status, [work.base(), &work.tree])
            .await
    }

    pub(crate) async fn download_trees(
        &self,
        store: &mut Checkpoints<'_>,
        status: &BackgroundStatus,
        [one, other]: [&str; 2],
    ) -> Result<[ObjectId; 2], Error> {
        let trees = [tree_id(one)?, tree_id(other)?];
        let (mut older, mut count) = (status.state.packs.as_slice(), 1_usize);
        loop {
            match trees
                .iter()
                .rev()
                .try_for_each(|tree| store.check_received(*tree))
            {
                Err(_) if !older.is_empty() => {}
                checked => return Ok(checked.map(|()| trees)?),
            }
            let batch;
            (older, batch) = older.split_at(older.len().saturating_sub(count));
            count *= 2;
            let mut packs = stream::iter(batch)
                .map(|&seq| {
                    patiently(move || {
                        self.client.get_pack(GetPackRequest {
                            session_id: self.session_id.clone(),
                            seq,
                        })
                    })
                })
                .buffer_unordered(DOWNLOADS_AT_ONCE);
            while let Some(reply) = packs.next().await {
                store.unpack(&reply?.pack)?;
            }
        }
    }
}

fn tree_id(text: &str) -> Result<ObjectId, Error> {
    text.to_owned().try_into().map_err(|_| {
        Error::refused(
            aiex_contract::ErrorCode::Conflict,
            "the background worker has not fetched this session's repository yet",
            "see why with: aiex show worker",
        )
    })
}

fn read(reply: &WorkerStatus) -> Result<BackgroundStatus, Error> {
    serde_json::from_str(&reply.status_json).map_err(|error| {
        Error::internal(format!(
            "the node's answer to the worker cannot be read: {error}"
        ))
    })
}

pub(crate) async fn patiently<T, F: Future<Output = Result<T, aiex_client::Error>>>(
    call: impl Fn() -> F,
) -> Result<T, Error> {
    let (began, mut backoff) = (Instant::now(), Backoff::new(100, 1_000));
    loop {
        match call().await {
            Err(error) if error.retryable && began.elapsed() < PATIENCE => {
                tokio::time::sleep(backoff.draw()).await;
            }
            answer => return Ok(answer?),
        }
    }
}

//! Large contents of a session: compressed, sealed, and kept in the cluster's blob store.
//!
//! A blob's address is the hash of its sealed bytes and says nothing of the text. The place inside the
//! session is the hash of the plain text, so one blob serves every event with that content. A file
//! that was edited is a patch inside the event, always against a whole blob: no read follows a chain.

use crate::error::Error;
use crate::metrics as names;
use crate::sealed_event::{Address, Moved, Outside, Patch};
use crate::session_keys::SessionKeys;
use crate::session_store::GARBAGE_AGE;
use crate::text_patch::{patch, patched, unpacked};
use aiex_coordinator::{BlobHash, Handle, MAX_BLOB_BYTES};
use aiex_session::{Content, Event, SessionId};
use bytes::Bytes;
use std::sync::Arc;
use std::time::Duration;

const ZSTD_LEVEL: i32 = 3;
/// A patch is kept while it has at most this many bytes, and at most this part of its text.
const PATCH_BYTES_MAX: usize = 8 << 10;
const PATCH_PART: usize = 8;
/// Most contents whose address is remembered: what an edit wrote is what the next one replaces.
const REMEMBERED_MAX: u64 = 10_000;
/// How long an address is remembered. Far below the age at which a blob that nothing names is collected: what a new event
/// names must not go.
const REMEMBERED_FOR: Duration = Duration::from_secs(3600);
const _: () = assert!(REMEMBERED_FOR.as_secs() * 2 < GARBAGE_AGE.as_secs());

/// Puts and gets sealed contents.
#[derive(Debug)]
pub(crate) struct SealedBlobs {
    /// By the hash of a text: its blob, or the one that it is a patch of.
    addresses: moka::sync::Cache<(SessionId, [u8; 32]), Moved>,
}

impl SealedBlobs {
    pub(crate) fn new() -> Self {
        Self {
            addresses: moka::sync::Cache::builder()
                .max_capacity(REMEMBERED_MAX)
                .time_to_live(REMEMBERED_FOR)
                .build(),
        }
    }

    /// Stores the large contents of an event durably, leaves their names in it, and tells where they are.
    pub(crate) async fn move_out(
        &self,
        handle: &Handle,
        keys: &Arc<SessionKeys>,
        event: &mut Event,
        may_patch: bool,
    ) -> Result<Outside, Error> {
        let mut is_edit = edits_of_content_before(event).into_iter();
        let (mut outside, mut before) = (Outside::default(), None);
        for content in event.contents_mut() {
            let similar = before.take().filter(|_| may_patch);
            let similar = is_edit.next().filter(|it| *it).and(similar);
            let is_large = content.is_large();
            let (Content::Inline(text), true) = (&mut *content, is_large) else {
                continue;
            };
            let text: Arc<str> = std::mem::take(text).into();
            let plain = *blake3::hash(text.as_bytes()).as_bytes();
            let (hash, size_bytes) = (hex::encode(plain), text.len() as u64);
            *content = Content::Blob { hash, size_bytes };
            let known = self.addresses.get(&(keys.session(), plain));
            let (blob, patch) = put_text(handle, keys, (plain, text), known.or(similar)).await?;
            if known != Some(blob) {
                self.addresses.insert((keys.session(), plain), blob);
            }
            if !outside.blobs.contains(&blob) {
                outside.blobs.push(blob);
            }
            outside.patches.extend(patch);
            before = Some(blob);
        }
        Ok(outside)
    }
}

/// For each of [`Event::contents_mut`], whether it is the file of the one before it after an edit.
fn edits_of_content_before(event: &Event) -> Vec<bool> {
    let Event::ToolCallFinished { changes, .. } = event else {
        return Vec::new();
    };
    let sides = changes.iter().flat_map(|change| {
        let before = change.before.as_ref().map(|_| false);
        before
            .into_iter()
            .chain(change.after.as_ref().map(|_| before.is_some()))
    });
    std::iter::once(false).chain(sides).collect()
}

/// Gives the text's own blob, or `base` and a patch of it.
async fn put_text(
    handle: &Handle,
    keys: &Arc<SessionKeys>,
    (plain, text): ([u8; 32], Arc<str>),
    base: Option<Moved>,
) -> Result<(Moved, Option<Patch>), Error> {
    if let Some(same) = base.filter(|base| base.plain == plain) {
        return Ok((same, None));
    }
    // a base that cannot be read is no reason to lose the text
    if let Some(base) = base
        && let Ok(base_text) = get_text(handle, keys, base).await
    {
        let edited = Arc::clone(&text);
        let bytes = blocking(move || patch(&base_text, &edited)).await?.ok();
        let bytes_max = PATCH_BYTES_MAX.min(text.len() / PATCH_PART);
        if let Some(bytes) = bytes.filter(|bytes| bytes.len() <= bytes_max) {
            return Ok((base, Some(Patch { plain, base, bytes })));
        }
    }
    metrics::counter!(names::BLOB_BYTES_TOTAL).increment(text.len() as u64);
    let sealer = Arc::clone(keys);
    let sealed = blocking(move || seal_text(&sealer, &plain, &text)).await??;
    let address = put_sealed(handle, keys.session(), sealed).await?;
    Ok((Moved { plain, address }, None))
}

/// Makes a text of its base, and checks that it is the one that was stored.
pub(crate) async fn apply_patch(
    session: SessionId,
    base: String,
    patch: Patch,
) -> Result<String, Error> {
    let damaged = move |reason: String| {
        Error::damaged(
            session,
            format!("content {}", hex::encode(patch.plain)),
            reason,
        )
    };
    blocking(move || {
        let text =
            patched(&base, &patch.bytes, MAX_BLOB_BYTES).map_err(|e| damaged(e.to_string()))?;
        if blake3::hash(text.as_bytes()) != patch.plain {
            return Err(damaged("the patched content has the wrong hash".to_owned()));
        }
        Ok(text)
    })
    .await?
}

/// Stores bytes that are sealed already.
pub(crate) async fn put_sealed(
    handle: &Handle,
    session: SessionId,
    sealed: Vec<u8>,
) -> Result<Address, Error> {
    let shard = handle.shard_of(session.as_bytes());
    Ok(handle.blobs()?.put(shard, Bytes::from(sealed)).await?.0)
}

/// Reads sealed bytes back.
pub(crate) async fn get_sealed(
    handle: &Handle,
    session: SessionId,
    address: Address,
) -> Result<Vec<u8>, Error> {
    let shard = handle.shard_of(session.as_bytes());
    Ok(handle.blobs()?.get(shard, BlobHash(address)).await?)
}

/// Reads a text back and checks that it is the one that was stored.
pub(crate) async fn get_text(
    handle: &Handle,
    keys: &Arc<SessionKeys>,
    moved: Moved,
) -> Result<String, Error> {
    let sealed = get_sealed(handle, keys.session(), moved.address).await?;
    let keys = Arc::clone(keys);
    blocking(move || open_text(&keys, &moved.plain, &sealed)).await?
}

fn seal_text(keys: &SessionKeys, plain: &[u8; 32], text: &str) -> Result<Vec<u8>, Error> {
    let packed = zstd::bulk::compress(text.as_bytes(), ZSTD_LEVEL);
    let packed = packed.map_err(|error| Error::Seal(error.to_string()))?;
    keys.seal(&place(plain), &packed)
}

fn open_text(keys: &SessionKeys, plain: &[u8; 32], sealed: &[u8]) -> Result<String, Error> {
    let what = || format!("content {}", hex::encode(plain));
    let damaged = |reason: String| Error::damaged(keys.session(), what(), reason);
    let packed = keys
        .open(&place(plain), sealed)
        .map_err(|e| damaged(e.to_string()))?;
    let bytes = unpacked(&packed, MAX_BLOB_BYTES).map_err(|e| damaged(e.to_string()))?;
    if blake3::hash(&bytes) != *plain {
        return Err(damaged("its hash does not match".to_owned()));
    }
    String::from_utf8(bytes).map_err(|error| damaged(error.to_string()))
}

fn place(plain: &[u8; 32]) -> Vec<u8> {
    [b"content".as_slice(), plain].concat()
}

/// Runs work that takes a processor for a while away from the async workers.
pub(crate) async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> Result<T, Error> {
    let done = tokio::task::spawn_blocking(work).await;
    done.map_err(|error| Error::Task(error.to_string()))
}

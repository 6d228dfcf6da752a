//! The registry: small versioned values in the metadata group, each operation linearizable.

use aiex_consensus::StateReader;
use bytes::Bytes;
use futures_util::future::BoxFuture;

use crate::{
    Error, Handle,
    change_records::{unless_record_refused, with_record},
    group_factory::METADATA,
    metadata::{
        MAX_NAMESPACE_BYTES, MAX_REGISTRY_KEY_BYTES, MAX_REGISTRY_VALUE_BYTES,
        MAX_REQUEST_ID_BYTES, MetadataCommand, MetadataReply, REGISTRY_ENTRIES_PER_NAMESPACE,
        Registration, RegistryEntry, read_entry, read_namespace, read_revision,
    },
};

impl Handle {
    /// Returns the entry `key` of `namespace`.
    ///
    /// # Errors
    /// As [`Handle::read`].
    pub fn registry_get<'a>(
        &'a self,
        namespace: &'a str,
        key: &'a [u8],
    ) -> BoxFuture<'a, Result<Option<RegistryEntry>, Error>> {
        Box::pin(async move {
            let (namespace, key) = (namespace.to_owned(), key.to_vec());
            let read = move |state: &dyn StateReader| read_entry(state, &namespace, &key);
            Ok(self.local()?.read(METADATA, read).await??)
        })
    }

    /// Returns the entry as this node has it: without asking anybody, and perhaps a moment old.
    ///
    /// # Errors
    /// [`Error::Unavailable`] when the node is stopping, [`Error::Storage`] when its disk failed.
    pub fn registry_get_local<'a>(
        &'a self,
        namespace: &'a str,
        key: &'a [u8],
    ) -> BoxFuture<'a, Result<Option<RegistryEntry>, Error>> {
        Box::pin(async move {
            let (namespace, key) = (namespace.to_owned(), key.to_vec());
            let read = move |state: &dyn StateReader| read_entry(state, &namespace, &key);
            Ok(self.local()?.metadata.read_local(read).await??)
        })
    }

    /// Returns all entries of `namespace` as this node has them; otherwise as [`Handle::registry_get_local`].
    ///
    /// # Errors
    /// As [`Handle::registry_get_local`].
    pub fn registry_list_local<'a>(
        &'a self,
        namespace: &'a str,
    ) -> BoxFuture<'a, Result<Vec<RegistryEntry>, Error>> {
        Box::pin(async move {
            let namespace = namespace.to_owned();
            let read = move |state: &dyn StateReader| read_namespace(state, &namespace);
            Ok(self.local()?.metadata.read_local(read).await??)
        })
    }

    /// Waits until this node has heard of a change of the registry after `seen`, and returns the number of the newest one;
    /// 0 was before the first. A node that is connected hears of it within milliseconds.
    ///
    /// # Errors
    /// [`Error::Unavailable`] when the node is stopping, [`Error::Storage`] when its disk failed.
    pub async fn registry_changed(&self, seen: u64) -> Result<u64, Error> {
        let mut applied = self.local()?.metadata.applied();
        loop {
            // Marked as seen before the look: what is applied during the look wakes us again.
            applied.borrow_and_update();
            let revision = self.local()?.metadata.read_local(read_revision).await??;
            if revision != seen {
                return Ok(revision);
            }
            let changed = applied.changed().await;
            changed.map_err(|_| Error::Unavailable {
                reason: "the node is stopping".to_owned(),
            })?;
        }
    }

    /// Returns the number of the newest change, once a quorum has confirmed that this node's copy has it.
    ///
    /// # Errors
    /// As [`Handle::read`].
    pub async fn registry_confirmed(&self) -> Result<u64, Error> {
        let local = self.local()?;
        let committed = local.read(METADATA, read_revision).await??;
        let is_here = local.metadata.read_local(read_revision).await?? >= committed;
        is_here
            .then_some(committed)
            .ok_or_else(|| Error::Unavailable {
                reason: "this node's copy of the cluster metadata is out of date".to_owned(),
            })
    }

    /// Returns all entries of `namespace` in key order.
    ///
    /// # Errors
    /// As [`Handle::read`].
    pub fn registry_list<'a>(
        &'a self,
        namespace: &'a str,
    ) -> BoxFuture<'a, Result<Vec<RegistryEntry>, Error>> {
        Box::pin(async move {
            let namespace = namespace.to_owned();
            let read = move |state: &dyn StateReader| read_namespace(state, &namespace);
            Ok(self.local()?.read(METADATA, read).await??)
        })
    }

    /// Sets an entry and returns its new version. `expected_version`: `None` takes any, `Some(0)` wants it absent.
    ///
    /// Repeating a request with the same `request_id` gives the first answer and changes nothing.
    ///
    /// # Errors
    /// [`Error::VersionMismatch`], [`Error::IdempotencyConflict`], [`Error::RegistryFull`], [`Error::TooLarge`], and
    /// those of [`Handle::propose`].
    pub async fn registry_put(
        &self,
        namespace: &str,
        key: &[u8],
        expected_version: Option<u64>,
        value: &[u8],
        request_id: &str,
    ) -> Result<u64, Error> {
        self.register(namespace, key, expected_version, Some(value), request_id)
            .await
    }

    /// Removes an entry and returns the version of the removal; otherwise as [`Handle::registry_put`].
    ///
    /// # Errors
    /// As [`Handle::registry_put`].
    pub async fn registry_delete(
        &self,
        namespace: &str,
        key: &[u8],
        expected_version: Option<u64>,
        request_id: &str,
    ) -> Result<u64, Error> {
        self.register(namespace, key, expected_version, None, request_id)
            .await
    }

    fn register<'a>(
        &'a self,
        namespace: &'a str,
        key: &'a [u8],
        expected: Option<u64>,
        value: Option<&'a [u8]>,
        request_id: &'a str,
    ) -> BoxFuture<'a, Result<u64, Error>> {
        Box::pin(async move {
            within("a registry namespace", namespace.len(), MAX_NAMESPACE_BYTES)?;
            within("a registry key", key.len(), MAX_REGISTRY_KEY_BYTES)?;
            within(
                "a registry value",
                value.map_or(0, <[u8]>::len),
                MAX_REGISTRY_VALUE_BYTES,
            )?;
            within("a request id", request_id.len(), MAX_REQUEST_ID_BYTES)?;
            let command = MetadataCommand::Register(Registration {
                namespace: namespace.to_owned(),
                key: key.to_vec(),
                expected,
                value: value.map(<[u8]>::to_vec),
                request_id: request_id.to_owned(),
            });
            let bytes = postcard::to_stdvec(&command).map_err(|e| Error::Storage {
                reason: e.to_string(),
            })?;
            let answer = self
                .local()?
                .propose_once(METADATA, with_record(Bytes::from(bytes)))
                .await
                .and_then(unless_record_refused)?;
            match postcard::from_bytes(&answer) {
                Ok(MetadataReply::Version(version)) => Ok(version),
                Ok(MetadataReply::Mismatch(current)) => Err(Error::VersionMismatch { current }),
                Ok(MetadataReply::Conflict) => Err(Error::IdempotencyConflict {
                    request_id: request_id.to_owned(),
                }),
                Ok(MetadataReply::Full) => {
                    let limit = REGISTRY_ENTRIES_PER_NAMESPACE;
                    Err(Error::RegistryFull {
                        namespace: namespace.to_owned(),
                        limit,
                    })
                }
                Ok(MetadataReply::Unknown) | Err(_) => Err(Error::Unavailable {
                    reason: "the Raft group for cluster metadata does not support this command"
                        .to_owned(),
                }),
            }
        })
    }
}

fn within(what: &'static str, size: usize, limit: usize) -> Result<(), Error> {
    if size > limit {
        Err(Error::TooLarge { what, size, limit })
    } else {
        Ok(())
    }
}

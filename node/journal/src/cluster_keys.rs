//! The cluster's keys as this node knows them. They stand in the register as one value and change there as a whole.
//!
//! A node that meets a key wrapped by a version it has not heard of looks once more before it gives up.

use crate::entry::{from_bytes, to_bytes};
use crate::error::Error;
use aiex_coordinator::{Handle, RegistryEntry};
use aiex_security::{DataKeys, KeyRing, MasterKey, RingRecord};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use tokio::sync::watch;
use uuid::Uuid;

/// Where the ring stands in the register.
const NAMESPACE: &str = "keys";
const RING: &[u8] = b"ring";
/// Times that a change is made anew because another one was faster.
const ATTEMPTS_MAX: usize = 16;

/// The ring that a node has heard of last.
#[derive(Debug)]
pub(crate) struct KnownRing(watch::Sender<(u64, Arc<KeyRing>)>);

/// The door to the cluster's keys. Clones are the same.
#[derive(Clone)]
pub struct ClusterKeys {
    handle: Handle,
    /// The node's own first, then those that are to replace it.
    masters: Arc<Mutex<Vec<Arc<MasterKey>>>>,
    known: Arc<KnownRing>,
    is_confirmed: Arc<AtomicBool>,
}

impl KnownRing {
    /// What every node knows before it has looked.
    pub(crate) fn first(master: Arc<MasterKey>) -> Self {
        let ring = KeyRing::first(master);
        Self(watch::Sender::new((0, Arc::new(ring))))
    }

    pub(crate) fn ring(&self) -> Arc<KeyRing> {
        Arc::clone(&self.0.borrow().1)
    }

    /// Takes a ring in, unless the one known is newer.
    fn learn(&self, version: u64, ring: KeyRing) {
        self.0.send_if_modified(|known| {
            let newer = version > known.0;
            if newer {
                *known = (version, Arc::new(ring));
            }
            newer
        });
    }
}

impl ClusterKeys {
    pub(crate) fn new(handle: Handle, master: Arc<MasterKey>) -> Self {
        let known = KnownRing::first(Arc::clone(&master));
        Self {
            handle,
            masters: Arc::new(Mutex::new(vec![master])),
            known: Arc::new(known),
            is_confirmed: Arc::default(),
        }
    }

    pub(crate) fn known(&self) -> Arc<KnownRing> {
        Arc::clone(&self.known)
    }

    /// The keys as this node knows them now.
    pub fn ring(&self) -> Arc<KeyRing> {
        self.known.ring()
    }

    /// Follows the keys as this node hears of them. Ends never.
    pub fn watch(&self) -> watch::Receiver<(u64, Arc<KeyRing>)> {
        self.known.0.subscribe()
    }

    /// Learns what the cluster has committed.
    ///
    /// # Errors
    /// The register's, and [`Error::Keys`] for a ring of another master key.
    pub async fn refresh(&self) -> Result<Arc<KeyRing>, Error> {
        let entry = self.handle.registry_get(NAMESPACE, RING).await?;
        self.learn(entry)
            .inspect(|_| self.is_confirmed.store(true, Ordering::Release))
    }

    /// Asks the cluster once: until then the master key is taken for the first version, which a replaced one never was.
    pub(crate) async fn confirm(&self) -> Result<(), Error> {
        if !self.is_confirmed.load(Ordering::Acquire) {
            Box::pin(self.refresh()).await?;
        }
        Ok(())
    }

    /// Lets this node open a ring under another master key.
    pub fn accept_master(&self, master: Arc<MasterKey>) {
        let mut masters = self.masters.lock().unwrap_or_else(PoisonError::into_inner);
        if masters.iter().all(|known| known.id() != master.id()) {
            masters.push(master);
        }
    }

    /// The keys for all but sessions; made when the cluster has none yet.
    ///
    /// # Errors
    /// As [`ClusterKeys::change`].
    pub async fn data_keys(&self) -> Result<Arc<DataKeys>, Error> {
        if let Some(keys) = self.ring().data_keys() {
            return Ok(keys);
        }
        let made = Box::pin(self.change(KeyRing::with_data_keys)).await?;
        made.data_keys().ok_or(Error::Refused)
    }

    /// Learns what this node has heard of, without asking anybody.
    ///
    /// # Errors
    /// As [`ClusterKeys::refresh`].
    pub async fn refresh_here(&self) -> Result<Arc<KeyRing>, Error> {
        let entry = self.handle.registry_get_local(NAMESPACE, RING).await?;
        self.learn(entry)
    }

    /// Commits what `change` makes of the newest ring; `None` leaves it as it is.
    ///
    /// # Errors
    /// What `change` says, and the register's.
    pub async fn change(
        &self,
        change: impl Fn(&KeyRing) -> Result<Option<KeyRing>, aiex_security::Error>,
    ) -> Result<Arc<KeyRing>, Error> {
        for _ in 0..ATTEMPTS_MAX {
            let entry = self.handle.registry_get(NAMESPACE, RING).await?;
            let version = entry.as_ref().map_or(0, |entry| entry.version);
            let ring = self.learn(entry)?;
            let Some(next) = change(&ring)? else {
                return Ok(ring);
            };
            let (value, request_id) = (to_bytes(next.record()), Uuid::new_v4().to_string());
            let put = self
                .handle
                .registry_put(NAMESPACE, RING, Some(version), &value, &request_id);
            match put.await {
                Ok(version) => {
                    self.known.learn(version, next);
                    return Ok(self.ring());
                }
                Err(aiex_coordinator::Error::VersionMismatch { .. }) => {}
                Err(error) => return Err(error.into()),
            }
        }
        let reason = "too many concurrent changes to the cluster's keys".to_owned();
        Err(aiex_coordinator::Error::Unavailable { reason }.into())
    }

    fn learn(&self, entry: Option<RegistryEntry>) -> Result<Arc<KeyRing>, Error> {
        let Some(entry) = entry.filter(|entry| entry.version > self.known.0.borrow().0) else {
            return Ok(self.ring());
        };
        let record: Option<RingRecord> = from_bytes(&entry.value);
        let record = record.ok_or(aiex_security::Error::RecordRefused)?;
        let masters = self
            .masters
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .clone();
        let opened = masters
            .into_iter()
            .map(|master| KeyRing::open(master, record.clone()));
        let ring = opened.reduce(Result::or).ok_or(Error::Refused)??;
        self.known.learn(entry.version, ring);
        Ok(self.ring())
    }
}

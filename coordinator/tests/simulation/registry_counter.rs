//! Every node that calls itself the leader of the metadata group reads a counter, and raises it if it is unchanged. A deposed
//! one must read nothing old, and no value is reached twice.

use std::{
    collections::BTreeSet,
    sync::{Arc, Mutex},
};

use crate::{node::Node, seeded_clock_and_random::now_ms};

/// The values whose writes were acknowledged.
#[derive(Default)]
pub(crate) struct RegistryCounter(Arc<Mutex<BTreeSet<u64>>>);

impl RegistryCounter {
    pub(crate) fn is_used(&self) -> bool {
        !self.0.lock().unwrap().is_empty()
    }

    pub(crate) fn raise(&self, node: &Node) {
        let (reached, Some(handle)) = (Arc::clone(&self.0), node.handle().cloned()) else {
            return;
        };
        let floor = reached.lock().unwrap().last().copied().unwrap_or(0);
        let request = format!("{}-{}", node.host, now_ms());
        node.run(async move {
            let Ok(entry) = handle.registry_get("counter", b"it").await else {
                return;
            };
            let (version, value) = entry.map_or((0, 0), |it| {
                (
                    it.version,
                    u64::from_be_bytes(it.value[..].try_into().unwrap()),
                )
            });
            assert!(
                value >= floor,
                "{request} read {value} after {floor} was acknowledged"
            );
            if handle
                .registry_put(
                    "counter",
                    b"it",
                    Some(version),
                    &(value + 1).to_be_bytes(),
                    &request,
                )
                .await
                .is_ok()
            {
                assert!(
                    reached.lock().unwrap().insert(value + 1),
                    "{value} was raised twice"
                );
            }
        });
    }
}

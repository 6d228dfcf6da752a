//! Gives each client a connection to the member that leads its stream.

use crate::cluster::driver::Calls;
use crate::cluster::members::MEMBERS;
use std::collections::HashMap;
use std::collections::hash_map::Entry;

/// One connection for each of `leaders`, which has a member for each client; the clients of a member take its
/// connections in turn.
pub(crate) async fn connect<C: Clone, F: Future<Output = anyhow::Result<C>>>(
    leaders: &[usize],
    calls: Calls,
    dial: impl Fn(usize) -> F,
) -> anyhow::Result<Vec<C>> {
    let each = calls.connections(leaders.len(), MEMBERS);
    let (mut made, mut clients_of) = (HashMap::new(), HashMap::new());
    let mut connections = Vec::with_capacity(leaders.len());
    for &member in leaders {
        let nth: &mut usize = clients_of.entry(member).or_default();
        let connection = match made.entry((member, *nth % each)) {
            Entry::Occupied(known) => known.into_mut(),
            Entry::Vacant(place) => place.insert(dial(member).await?),
        };
        connections.push(C::clone(connection));
        *nth += 1;
    }
    Ok(connections)
}

//! Keys of a shard's records. The first byte is the kind; numbers are big-endian, so that they sort.

use aiex_coordinator::KeyScope;
use aiex_security::KeyId;
use aiex_session::{Seq, SessionId};

/// Prefix of every head: one record per session.
pub(crate) const HEADS: &[u8] = b"H";

/// The last claim to the shard's sessions.
pub(crate) const OWNER: &[u8] = b"O";

/// `E ‖ session ‖ seq`: one event.
pub(crate) fn event(session: SessionId, seq: Seq) -> Vec<u8> {
    joined(b"E", session, &seq.to_be_bytes())
}

/// `E ‖ session`: the prefix of a session's events.
pub(crate) fn events(session: SessionId) -> Vec<u8> {
    joined(b"E", session, b"")
}

/// The prefixes of a session's events and requests.
pub(crate) fn growing(session: SessionId) -> [Vec<u8>; 3] {
    [b"E", b"D", b"X"].map(|kind| joined(kind, session, b""))
}

/// `H ‖ session`: the session's [`crate::entry::Head`].
pub(crate) fn head(session: SessionId) -> Vec<u8> {
    joined(HEADS, session, b"")
}

/// Prefix of every session's wrapped key.
pub(crate) const WRAPPED_KEYS: &[u8] = b"K";

/// `K ‖ session`: the session's wrapped key. Without it nothing of the session can be read.
pub(crate) fn wrapped_key(session: SessionId) -> Vec<u8> {
    joined(WRAPPED_KEYS, session, b"")
}

/// `D ‖ session ‖ request id`: the [`crate::entry::Answered`] of a request.
pub(crate) fn request(session: SessionId, request_id: &str) -> Vec<u8> {
    joined(b"D", session, request_id.as_bytes())
}

/// `X ‖ session ‖ number`: the id of a request, in the order in which they leave.
pub(crate) fn expiry(session: SessionId, number: u64) -> Vec<u8> {
    joined(b"X", session, &number.to_be_bytes())
}

/// `R ‖ key id`: there when no session may begin under that key of the cluster.
pub(crate) fn retired(key: &KeyId) -> Vec<u8> {
    [b"R".as_slice(), key].concat()
}

/// `PS ‖ session`: the session's sealed summary.
pub(crate) fn summary(session: SessionId) -> Vec<u8> {
    joined(b"PS", session, b"")
}

/// `PN ‖ session`: which snapshots the session has.
pub(crate) fn snapshots(session: SessionId) -> Vec<u8> {
    joined(b"PN", session, b"")
}

/// `PN ‖ session ‖ place`: one of them, sealed.
pub(crate) fn snapshot(session: SessionId, place: u8) -> Vec<u8> {
    joined(b"PN", session, &[place])
}

/// `I ‖ fork`: its [`crate::fork_machine::SharedRange`].
pub(crate) fn shared_range(fork: SessionId) -> Vec<u8> {
    joined(b"I", fork, b"")
}

/// `F ‖ parent`: the prefix of the forks that read its events.
pub(crate) fn forks(parent: SessionId) -> Vec<u8> {
    joined(b"F", parent, b"")
}

/// `F ‖ parent ‖ fork`: one of them.
pub(crate) fn fork(parent: SessionId, fork: SessionId) -> Vec<u8> {
    joined(b"F", parent, fork.as_bytes())
}

/// How many changes the shard's feed has had; absent until it is begun.
pub(crate) const CHANGE_COUNT: &[u8] = b"CN";

/// Prefix of the feed's slots.
pub(crate) const CHANGES: &[u8] = b"CS";

/// `CS ‖ slot`: the last change whose number ends with these 16 bits.
pub(crate) fn change(number: u64) -> Vec<u8> {
    [CHANGES, &number.to_be_bytes()[6..]].concat()
}

/// Reads the session out of a key that is `prefix ‖ session`.
pub(crate) fn session_after(prefix: &[u8], key: &[u8]) -> Option<SessionId> {
    let rest = key.strip_prefix(prefix)?;
    Some(SessionId::from_bytes(rest.try_into().ok()?))
}

/// Says what a key belongs to, for the split of a shard. An audit log is one signed tree, and stays whole.
pub fn scope_of(key: &[u8]) -> Option<KeyScope<'_>> {
    match key {
        [b'E' | b'H' | b'K' | b'D' | b'X' | b'I' | b'F', rest @ ..]
        | [b'P', b'S' | b'N', rest @ ..] => Some(KeyScope::Entity(rest.first_chunk::<16>()?)),
        [b'O'] | [b'R', ..] => Some(KeyScope::EveryPart),
        [b'A' | b'C', ..] => Some(KeyScope::ThisShard),
        _ => None,
    }
}

fn joined(kind: &[u8], session: SessionId, rest: &[u8]) -> Vec<u8> {
    [kind, session.as_bytes(), rest].concat()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_of_a_session_goes_with_it_and_fences_go_everywhere() {
        let id = SessionId::from_bytes([7; 16]);
        let of_session = [
            event(id, 1),
            head(id),
            wrapped_key(id),
            request(id, "r"),
            expiry(id, 1),
            summary(id),
            snapshots(id),
            snapshot(id, 3),
            shared_range(id),
            fork(id, SessionId::from_bytes([8; 16])),
        ];
        for key in of_session {
            assert_eq!(scope_of(&key), Some(KeyScope::Entity(id.as_bytes())));
        }
        for key in [OWNER, &retired(&KeyId::default())] {
            assert_eq!(scope_of(key), Some(KeyScope::EveryPart));
        }
        assert_eq!([scope_of(b"Z"), scope_of(b"Hshort")], [None; 2]);
    }
}

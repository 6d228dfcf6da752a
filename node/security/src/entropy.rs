//! The only source of randomness: the operating system. Keys are asked for afresh each time.

use crate::Error;
use rand::TryRngCore;
use rand::rngs::OsRng;
use std::cell::RefCell;
use zeroize::Zeroizing;

/// Bytes that one system call draws for nonces and salts.
const BLOCK_BYTES: usize = 1024;

thread_local! {
    /// What is left of this thread's block.
    static UNUSED: RefCell<Vec<u8>> = const { RefCell::new(Vec::new()) };
}

/// Gives `N` random bytes for a nonce or a salt, from a block: a write needs three, and a system call for each was over
/// half of all that a busy node made.
///
/// # Errors
/// When the system gives no randomness.
pub fn random_nonce<const N: usize>() -> Result<[u8; N], Error> {
    const { assert!(N <= BLOCK_BYTES) };
    UNUSED.with_borrow_mut(|unused| {
        if unused.len() < N {
            unused.extend_from_slice(random_bytes::<BLOCK_BYTES>()?.as_ref());
        }
        let (mut nonce, left) = ([0; N], unused.len() - N);
        nonce.copy_from_slice(&unused[left..]);
        unused.truncate(left);
        Ok(nonce)
    })
}

/// Gives `N` random bytes, wiped when dropped. Never falls back to a weaker source.
pub(crate) fn random_bytes<const N: usize>() -> Result<Zeroizing<[u8; N]>, Error> {
    let mut bytes = Zeroizing::new([0_u8; N]);
    OsRng
        .try_fill_bytes(bytes.as_mut())
        .map_err(|_| Error::Entropy)?;
    Ok(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_byte_of_a_block_is_given_twice() {
        let nonces = (0..1000).map(|_| random_nonce::<24>().unwrap());
        let thirds = nonces.flat_map(|nonce| nonce.as_chunks::<8>().0.to_vec());
        assert_eq!(std::collections::BTreeSet::from_iter(thirds).len(), 3000);
    }
}

//! An imported session is in memory as a whole, so the imports on one node share a limit.

use aiex_governance::Refusal;
use aiex_proto::code::ErrorCode;
use std::sync::Arc;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// Most bytes of an imported document.
const DOCUMENT_BYTES_MAX: usize = 256 << 20;
/// Of all that are received or stored at one time.
const TOTAL_BYTES_MAX: usize = 2 * DOCUMENT_BYTES_MAX;

/// The bytes that are still free. Clones share them.
#[derive(Debug, Clone)]
pub(crate) struct ImportMemory(Arc<Semaphore>);

impl Default for ImportMemory {
    fn default() -> Self {
        Self(Arc::new(Semaphore::new(TOTAL_BYTES_MAX)))
    }
}

/// One document. Its bytes are free again when this is dropped.
pub(super) struct ImportBuffer {
    memory: ImportMemory,
    document: Vec<u8>,
    reserved: Option<OwnedSemaphorePermit>,
}

impl ImportBuffer {
    pub(super) const fn new(memory: ImportMemory) -> Self {
        Self {
            memory,
            document: Vec::new(),
            reserved: None,
        }
    }

    /// Never waits: imports that each hold a part would wait for one another.
    pub(super) fn push(&mut self, chunk: &[u8]) -> Result<(), Refusal> {
        let bytes = u32::try_from(chunk.len())
            .ok()
            .filter(|_| self.document.len() + chunk.len() <= DOCUMENT_BYTES_MAX)
            .ok_or_else(too_large)?;
        let permit = Arc::clone(&self.memory.0)
            .try_acquire_many_owned(bytes)
            .map_err(|_| too_many())?;
        match &mut self.reserved {
            Some(reserved) => reserved.merge(permit),
            None => self.reserved = Some(permit),
        }
        self.document.extend_from_slice(chunk);
        Ok(())
    }

    pub(super) fn take_document(&mut self) -> Vec<u8> {
        std::mem::take(&mut self.document)
    }
}

fn too_large() -> Refusal {
    Refusal::new(
        ErrorCode::LimitReached,
        format!("the session export is larger than {DOCUMENT_BYTES_MAX} bytes"),
        "fork the session at an earlier event and export the fork",
    )
}

fn too_many() -> Refusal {
    Refusal::new(
        ErrorCode::Unavailable,
        format!("concurrent session imports on this node exceed {TOTAL_BYTES_MAX} bytes"),
        "try again when another import has ended",
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn imports_share_their_memory_until_they_end() {
        let memory = ImportMemory(Arc::new(Semaphore::new(5)));
        let mut first = ImportBuffer::new(memory.clone());
        let mut second = ImportBuffer::new(memory);
        first.push(b"ab").unwrap();
        first.push(b"cd").unwrap();
        assert_eq!(first.take_document(), b"abcd");
        assert_eq!(second.push(b"ef").unwrap_err().code, ErrorCode::Unavailable);
        drop(first);
        second.push(b"efghi").unwrap();
    }
}

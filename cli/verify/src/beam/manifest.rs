//! Which texts a build was made from. Times do not tell: `git checkout` changes them, and Mix then compiles nothing.

use std::collections::HashSet;

use super::term::{Term, inflated};

/// The digests in Mix's manifest, wherever its version has them.
#[derive(Debug, Default)]
pub struct CompiledTexts(HashSet<Vec<u8>>);

impl CompiledTexts {
    /// `None` for a manifest that cannot be read.
    pub fn read(manifest: &[u8]) -> Option<Self> {
        let bytes = inflated(manifest)?;
        let manifest = Term::read(&bytes)?;
        let (mut found, mut waiting) = (Self::default(), vec![&manifest]);
        while let Some(term) = waiting.pop() {
            if let Term::Binary(digest) = term
                && matches!(digest.len(), 16 | 64)
            {
                found.0.insert(digest.to_vec());
            }
            waiting.extend(term.items());
        }
        Some(found)
    }

    pub fn has(&self, text: &str) -> bool {
        self.0
            .contains(blake2b_simd::blake2b(text.as_bytes()).as_bytes())
            || self.0.contains(&md5::compute(text)[..])
    }
}

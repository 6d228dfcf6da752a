//! Searches one request, and skips the texts that were clean in an earlier one: a conversation is sent whole with each call.
//!
//! The result is that of [`SecretScanner::scan`]. A text's digest covers all that a search depends on: the text, its place,
//! the scanner's rules and the person's seen secrets. It also covers the person, so that the time of a call tells nobody
//! what others have sent.

use crate::{CleanTexts, Error, Placeholders, SecretScanner, SeenSecrets};
use polyval::Polyval;
use polyval::universal_hash::UniversalHash;
use std::collections::BTreeMap;

/// A shorter text is searched as quickly as it is hashed.
const REMEMBERED_BYTES_MIN: usize = 64;

/// The search of one request, text by text.
pub struct RequestScan<'a> {
    scanner: &'a SecretScanner,
    seen: &'a SeenSecrets,
    clean: &'a CleanTexts,
    keyed: Polyval,
    found: Result<BTreeMap<String, String>, Error>,
    has_secret: Vec<bool>,
    searched_bytes: u64,
}

/// What a [`RequestScan`] found.
pub struct ScanResult {
    /// `None` when nothing is to be hidden or put back.
    pub placeholders: Option<Placeholders>,
    /// For each text, in the order of their adding: false when [`Placeholders::hide`] would leave it as it is.
    pub may_change: Vec<bool>,
    /// Without the texts that were skipped.
    pub searched_bytes: u64,
}

impl<'a> RequestScan<'a> {
    /// Begins a request of `person`, whose earlier requests had the secrets `seen`.
    pub fn new(
        scanner: &'a SecretScanner,
        clean: &'a CleanTexts,
        person: &str,
        seen: &'a SeenSecrets,
    ) -> Self {
        // their order changes from one conversation to the next
        let mut secrets: Vec<_> = seen.0.iter().map(|(secret, _)| secret).collect();
        secrets.sort_unstable();
        let parts = secrets
            .into_iter()
            .map(String::as_bytes)
            .chain([person.as_bytes(), &clean.secret]);
        let key = digest(&scanner.rules_digest(), parts);
        Self {
            scanner,
            seen,
            clean,
            keyed: Polyval::new(&polyval::Key::from_fn(|at| key.as_bytes()[at])),
            found: Ok(BTreeMap::new()),
            has_secret: Vec::new(),
            searched_bytes: 0,
        }
    }

    /// Adds one text. Unless it is known to be clean, searches all that `forms` shows to its argument, which must depend
    /// on nothing but `text` and `place`.
    pub fn add(&mut self, text: &[u8], place: [&str; 2], forms: impl FnOnce(&mut dyn FnMut(&str))) {
        let parts = [text, place[0].as_bytes(), place[1].as_bytes()];
        let digest = (text.len() >= REMEMBERED_BYTES_MIN).then(|| self.text_digest(parts));
        let mut has_secret = false;
        if !digest.is_some_and(|digest| self.clean.contains(digest)) {
            forms(&mut |form| has_secret |= !self.is_clean(form));
            if let Some(digest) = digest.filter(|_| !has_secret) {
                self.clean.insert(digest);
            }
        }
        self.has_secret.push(has_secret);
    }

    /// Ends the search.
    ///
    /// # Errors
    /// As [`SecretScanner::scan`].
    pub fn finish(mut self) -> Result<ScanResult, Error> {
        let found = self.found?;
        let was_seen = |secret| self.seen.0.iter().any(|(seen, _)| seen == secret);
        if !found.keys().all(was_seen) {
            // a new secret may also stand in a text where nothing gives it away
            self.has_secret.fill(true);
        }
        Ok(ScanResult {
            placeholders: self.scanner.placeholders(found, self.seen)?,
            may_change: self.has_secret,
            searched_bytes: self.searched_bytes,
        })
    }

    /// POLYVAL is several times as fast as BLAKE3 on texts of some kB. It is a universal hash: nobody can make two texts
    /// collide as long as neither its key nor a digest leaves the process.
    fn text_digest(&self, parts: [&[u8]; 3]) -> u128 {
        let mut hasher = self.keyed.clone();
        for part in parts {
            hasher.update_padded(part);
            hasher.update_padded(&part.len().to_le_bytes());
        }
        u128::from_le_bytes(hasher.finalize().into())
    }

    /// False also when the search has failed.
    fn is_clean(&mut self, text: &str) -> bool {
        let Ok(found) = &mut self.found else {
            return false;
        };
        self.searched_bytes += text.len() as u64;
        match self.scanner.search(text, self.seen, found) {
            Ok(has_secret) => !has_secret,
            Err(error) => {
                self.found = Err(error);
                false
            }
        }
    }
}

/// Each part is followed by its length, so that no two lists of parts give the same bytes.
pub(crate) fn digest<'a>(
    key: &[u8; 32],
    parts: impl IntoIterator<Item = &'a [u8]>,
) -> blake3::Hash {
    let mut hasher = blake3::Hasher::new_keyed(key);
    for part in parts {
        hasher.update(part).update(&part.len().to_le_bytes());
    }
    hasher.finalize()
}

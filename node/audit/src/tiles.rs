//! A log as files: C2SP tiles of hashes and leaves, and beside each tile of leaves their records.

use crate::merkle_tree::{Hash, leaf_hash, root_of};

/// Leaves, records or hashes in a full tile.
pub const TILE_WIDTH: u64 = 256;
/// The line in the place of a destroyed record.
pub(crate) const DESTROYED: &[u8] = b"null";

/// Paths below the log's directory, with their contents.
type Files = Vec<(String, Vec<u8>)>;

/// Turns a log into files, one tile after the other.
#[derive(Debug, Default)]
pub struct TileWriter {
    size: u64,
    /// The unfinished tile of each level.
    levels: Vec<Vec<Hash>>,
}

impl TileWriter {
    /// Takes the next [`TILE_WIDTH`] leaves with their bodies, or the last ones.
    pub fn tile<'a>(
        &mut self,
        records: impl Iterator<Item = (&'a str, Option<&'a [u8]>)>,
    ) -> Files {
        let (first, mut files, mut leaves, mut bodies) =
            (self.size, Vec::new(), Vec::new(), Vec::new());
        for (leaf, body) in records {
            leaves.extend((leaf.len() as u16).to_be_bytes());
            leaves.extend(leaf.as_bytes());
            bodies.extend(body.unwrap_or(DESTROYED));
            bodies.push(b'\n');
            files.extend(self.push(leaf_hash(leaf)));
        }
        let name = tile_name(first / TILE_WIDTH, self.size - first);
        files.extend([
            (format!("tile/entries/{name}"), leaves),
            (format!("records/{name}"), bodies),
        ]);
        files
    }

    /// Gives the partial tiles of hashes.
    pub fn finish(self) -> Files {
        let partial = (0..self.levels.len()).filter(|level| !self.levels[*level].is_empty());
        partial.map(|level| self.file(level)).collect()
    }

    /// Gives the tiles of hashes that this leaf fills.
    pub(crate) fn push(&mut self, mut hash: Hash) -> Files {
        self.size += 1;
        let mut full = Vec::new();
        for level in 0.. {
            if level == self.levels.len() {
                self.levels.push(Vec::new());
            }
            self.levels[level].push(hash);
            if self.levels[level].len() < TILE_WIDTH as usize {
                break;
            }
            full.push(self.file(level));
            hash = root_of(&std::mem::take(&mut self.levels[level]));
        }
        full
    }

    fn file(&self, level: usize) -> (String, Vec<u8>) {
        let (hashes, at_level) = (&self.levels[level], self.size >> (8 * level));
        let name = tile_name((at_level - 1) / TILE_WIDTH, hashes.len() as u64);
        (format!("tile/{level}/{name}"), hashes.concat())
    }
}

/// `x001/234` for tile 1234, with `.p/WIDTH` unless it is full.
pub(crate) fn tile_name(mut index: u64, width: u64) -> String {
    let mut name = format!("{:03}", index % 1000);
    while index >= 1000 {
        index /= 1000;
        name = format!("x{:03}/{name}", index % 1000);
    }
    match width {
        TILE_WIDTH => name,
        _ => format!("{name}.p/{width}"),
    }
}

pub(crate) fn read_leaves(mut bytes: &[u8]) -> Option<Vec<&str>> {
    let mut leaves = Vec::new();
    while !bytes.is_empty() {
        let (length, rest) = bytes.split_first_chunk()?;
        let (leaf, rest) = rest.split_at_checked(u16::from_be_bytes(*length).into())?;
        leaves.push(str::from_utf8(leaf).ok()?);
        bytes = rest;
    }
    Some(leaves)
}

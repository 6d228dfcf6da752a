//! The paths in Git's index, versions 2 to 4, as `gitformat-index(5)` describes it.

/// Times, device, inode, mode, owner and size.
const STAT_BYTES: usize = 40;
/// In the first byte of an entry's flags: two more bytes of flags follow.
const EXTENDED: u8 = 0x40;

/// `None` for a file that is no index. `hash_bytes` is 20 for SHA-1 and 32 for SHA-256.
pub(crate) fn paths(index: &[u8], hash_bytes: usize) -> Option<Vec<Vec<u8>>> {
    let (version, rest) = index.strip_prefix(b"DIRC")?.split_first_chunk()?;
    let (count, mut rest) = rest.split_first_chunk()?;
    let is_compressed = u32::from_be_bytes(*version) == 4;
    let mut paths = Vec::new();
    let mut path = Vec::new();
    for _ in 0..u32::from_be_bytes(*count) {
        let flags_at = STAT_BYTES + hash_bytes;
        let is_extended = rest.get(flags_at)? & EXTENDED != 0;
        let fixed_bytes = flags_at + if is_extended { 4 } else { 2 };
        rest = rest.get(fixed_bytes..)?;
        let dropped = if is_compressed {
            take_number(&mut rest)?
        } else {
            path.len()
        };
        path.truncate(path.len().checked_sub(dropped)?);
        let length = rest.iter().position(|byte| *byte == 0)?;
        path.extend_from_slice(&rest[..length]);
        let padding = if is_compressed {
            1
        } else {
            8 - (fixed_bytes + length) % 8
        };
        rest = rest.get(length + padding..)?;
        paths.push(path.clone());
    }
    Some(paths)
}

/// Git's number of variable width.
fn take_number(rest: &mut &[u8]) -> Option<usize> {
    let mut number = 0_usize;
    loop {
        let byte = *rest.split_off_first()?;
        number |= usize::from(byte & 0x7f);
        if byte & 0x80 == 0 {
            return Some(number);
        }
        number = number.checked_add(1)?.checked_mul(0x80)?;
    }
}

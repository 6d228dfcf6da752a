//! The proof that one record is in a log, as a C2SP tlog-proof. It shows no other record.

use crate::checkpoint::decode_hash;
use crate::error::{Error, require};
use crate::merkle_tree::{audit_path, root_by_path};
use crate::{
    AuditRecord, Hash, Leaf, RecordId, SignedHead, TrustedKeys, Verifier, digest, leaf_hash,
};
use base64::prelude::{BASE64_STANDARD as BASE64, Engine as _};

const HEADER: &str = "c2sp.org/tlog-proof@v1\n";

/// Makes the proof from an export; `None` when it has no such record. Leaf and body travel as its extra data.
pub fn prove(export: &Verifier<'_>, id: RecordId) -> Result<Option<String>, Error> {
    let (mut leaves, mut extra) = (Vec::new(), None);
    export.verify(|record| {
        if record.id.log == id.log {
            leaves.push(leaf_hash(record.leaf));
        }
        if record.id == id {
            extra = Some(
                BASE64.encode(
                    [
                        record.leaf.as_bytes(),
                        b"\n",
                        record.body.unwrap_or_default(),
                    ]
                    .concat(),
                ),
            );
        }
    })?;
    let Some(extra) = extra else { return Ok(None) };
    let path: String = audit_path(&leaves, id.index as usize)
        .iter()
        .map(|hash| BASE64.encode(hash) + "\n")
        .collect();
    let note = (export.read)(&format!("{}/checkpoint", id.log)).map_err(Error)?;
    Ok(Some(format!(
        "{HEADER}extra {extra}\nindex {}\n{path}\n{}",
        id.index,
        String::from_utf8_lossy(&note)
    )))
}

/// Checks a proof and gives its record; without a body that has a time and an action only.
pub fn verify_proof(
    proof: &str,
    keys: &TrustedKeys,
    cosigners: usize,
) -> Result<(RecordId, AuditRecord), Error> {
    let malformed = || Error::new("it is not an audit record proof");
    let (extra, index, path, note) = parts(proof).ok_or_else(malformed)?;
    let (leaf, body) = extra.split_once('\n').ok_or_else(malformed)?;
    let head = SignedHead::open(note, keys, cosigners)?.head;
    require(
        root_by_path(leaf_hash(leaf), index, head.size, &path) == Some(head.root),
        "the record is not in the signed log",
    )?;
    let (leaf, id) = (
        Leaf::parse(leaf).ok_or_else(malformed)?,
        RecordId {
            log: head.log,
            index,
        },
    );
    if body.is_empty() {
        return Ok((
            id,
            AuditRecord {
                outcome: "not_shown".to_owned(),
                ..AuditRecord::new(leaf.action, leaf.at_unix_ms)
            },
        ));
    }
    require(
        digest(body.as_bytes()) == leaf.digest,
        "the record was changed",
    )?;
    Ok((id, AuditRecord::decode(body.as_bytes())?))
}

fn parts(proof: &str) -> Option<(String, u64, Vec<Hash>, &str)> {
    let (lines, note) = proof.strip_prefix(HEADER)?.split_once("\n\n")?;
    let mut lines = lines.lines();
    let extra = BASE64.decode(lines.next()?.strip_prefix("extra ")?).ok()?;
    let index = lines.next()?.strip_prefix("index ")?.parse().ok()?;
    Some((
        String::from_utf8(extra).ok()?,
        index,
        lines.map(decode_hash).collect::<Option<_>>()?,
        note,
    ))
}

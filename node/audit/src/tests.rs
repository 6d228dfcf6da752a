//! Sound logs verify, and no tampering does. `AIEX_ROUNDS` and `AIEX_SEED` say how many are tried, and which.

use crate::*;
use rand::rngs::StdRng;
use rand::seq::IteratorRandom as _;
use rand::{Rng as _, SeedableRng as _};
use std::collections::BTreeMap;

type Records = Vec<(String, Option<Vec<u8>>)>;
type Files = BTreeMap<String, Vec<u8>>;

struct Keeper([Signer; 2], TrustedKeys);

impl Keeper {
    fn new() -> Self {
        let signers = [
            Signer::of_log(&[1; 32]).unwrap(),
            Signer::of_node("n1", &[2; 32]).unwrap(),
        ];
        let keys = TrustedKeys::parse(&signers.each_ref().map(Signer::verifier_key).join("\n"));
        Self(signers, keys.unwrap())
    }

    fn export(&self, log: u32, logs: u32, records: &Records) -> (TreeHead, Files) {
        let (mut tree, mut writer, mut files) =
            (Frontier::default(), TileWriter::default(), Vec::new());
        records
            .iter()
            .for_each(|(leaf, _)| tree.push(leaf_hash(leaf)));
        for tile in records.chunks(TILE_WIDTH as usize) {
            files.extend(writer.tile(tile.iter().map(|(leaf, body)| (&**leaf, body.as_deref()))));
        }
        files.extend(writer.finish());
        let head = TreeHead {
            name: self.0[0].name().to_owned(),
            log,
            logs,
            size: tree.size(),
            root: tree.root(),
        };
        let signatures = self
            .0
            .each_ref()
            .map(|signer| signer.sign(&head.to_string(), 7))
            .concat();
        files.push((
            "checkpoint".to_owned(),
            format!("{head}\n{signatures}").into_bytes(),
        ));
        (
            head,
            files
                .into_iter()
                .map(|(path, bytes)| (format!("{log}/{path}"), bytes))
                .collect(),
        )
    }

    fn with<T>(
        &self,
        files: &Files,
        earlier: &[TreeHead],
        work: impl FnOnce(&Verifier<'_>) -> T,
    ) -> T {
        let read = |path: &str| files.get(path).cloned().ok_or_else(|| "missing".to_owned());
        work(&Verifier {
            keys: &self.1,
            cosigners: 1,
            earlier,
            read: &read,
        })
    }

    fn verify(&self, files: &Files, earlier: &[TreeHead]) -> Result<Verified, Error> {
        self.with(files, earlier, |verifier| verifier.verify(|_| {}))
    }
}

fn record(action: &str, at: i64, subject: &str) -> (String, Option<Vec<u8>>) {
    let (leaf, body) = AuditRecord::new(action, at).encode(subject, [0; 16]);
    (leaf, Some(body))
}

fn records(count: i64) -> Records {
    (0..count)
        .map(|at| record("session.read", at, "-"))
        .collect()
}

fn damage_a_file(files: &mut Files, random: &mut StdRng) {
    let bytes = files.values_mut().choose(random).unwrap();
    let at = random.random_range(0..bytes.len());
    match random.random_range(0..4) {
        0 => bytes[at] ^= 1 << random.random_range(0..8),
        1 => bytes.truncate(at),
        2 => bytes.insert(at, random.random()),
        _ => _ = bytes.remove(at),
    }
}

fn rewritten(mut records: Records, random: &mut StdRng) -> Records {
    let (count, at) = (records.len(), random.random_range(0..records.len()));
    match random.random_range(0..6) {
        0 => records.truncate(at),
        1 => _ = records.remove(at),
        2 => records.swap(at, (at + random.random_range(1..count)) % count),
        3 => records.insert(at, record("token.create", 1, "-")),
        4 => records[at] = record("token.create", 1, "-"),
        _ => records[at].1 = None,
    }
    records
}

#[test]
fn every_tampering_is_found() {
    let (seed, count) = (aiex_soak::seed(1), aiex_soak::rounds(2_000));
    println!("seed {seed}, {count} tamperings");
    let (mut random, keeper) = (StdRng::seed_from_u64(seed), Keeper::new());
    let logs: Vec<_> = (2..40)
        .chain([256, 300])
        .map(records)
        .map(|records| (keeper.export(0, 1, &records), records))
        .collect();
    for ((head, files), _) in &logs {
        assert_eq!(
            keeper
                .verify(files, std::slice::from_ref(head))
                .unwrap()
                .records,
            head.size
        );
    }
    for round in 0..count {
        let ((head, sound), records) = logs.iter().choose(&mut random).unwrap();
        let (mut files, mut kept) = (sound.clone(), Vec::new());
        if round % 2 == 0 {
            damage_a_file(&mut files, &mut random);
        } else {
            files = keeper
                .export(0, 1, &rewritten(records.clone(), &mut random))
                .1;
            if round % 4 == 1 {
                // who has all keys signs a second history
                kept.push(head.clone());
            } else {
                // who has none makes every tile fit
                files.insert("0/checkpoint".to_owned(), sound["0/checkpoint"].clone());
            }
        }
        assert!(
            keeper.verify(&files, &kept).is_err(),
            "round {round} of seed {seed}"
        );
    }
}

#[test]
fn only_a_later_tombstone_accounts_for_a_missing_record() {
    let keeper = Keeper::new();
    let whole = vec![
        record("a", 1, "-"),
        record("b", 5, "s1"),
        record("c", 5, "s2"),
        record("d", 5, "-"),
        record(ERASED, 2, "s1"),
        record(EXPIRED, 7, "5"),
        record("e", 1, "s1"),
    ];
    let may_miss = |at: usize| {
        let mut records = whole.clone();
        records[at].1 = None;
        keeper.verify(&keeper.export(0, 1, &records).1, &[]).is_ok()
    };
    assert_eq!(
        (0..7).filter(|at| may_miss(*at)).collect::<Vec<_>>(),
        [0, 1]
    );
}

#[test]
fn of_a_later_log_an_erasure_counts_and_an_expiry_does_not() {
    let keeper = Keeper::new();
    let missing = (record("b", 5, "s1").0, None);
    let is_sound = |logs: [&(String, Option<Vec<u8>>); 2]| {
        let export = |log: u32| keeper.export(log, 2, &vec![logs[log as usize].clone()]).1;
        keeper
            .verify(&(0..2).flat_map(export).collect(), &[])
            .is_ok()
    };
    assert!(is_sound([&missing, &record(ERASED, 6, "s1")]));
    assert!(!is_sound([&missing, &record(ERASED, 6, "s2")]));
    assert!(!is_sound([&missing, &record(EXPIRED, 7, "6")]));
    assert!(!is_sound([&record(ERASED, 6, "s1"), &missing]));
}

#[test]
fn no_log_can_be_left_out_or_stand_for_another() {
    let keeper = Keeper::new();
    let mut files = keeper.export(0, 2, &records(0)).1;
    assert_eq!(
        keeper.verify(&files, &[]).unwrap_err().0,
        "1/checkpoint: missing"
    );
    files.insert("1/checkpoint".to_owned(), files["0/checkpoint"].clone());
    assert_eq!(
        keeper.verify(&files, &[]).unwrap_err().0,
        "1/checkpoint: the checkpoint belongs to another audit log"
    );
}

#[test]
fn checkpoints_from_before_a_split_hide_no_log() {
    let keeper = Keeper::new();
    let export = |log, logs| keeper.export(log, logs, &records(1));
    let verify = |counts: [u32; 2], kept: &[TreeHead]| {
        let files = (0..)
            .zip(counts)
            .flat_map(|(log, logs)| export(log, logs).1);
        keeper
            .verify(&files.collect(), kept)
            .map_err(|error| error.0)
    };
    assert!(verify([2, 2], &[]).is_ok());
    for counts in [[3, 2], [2, 3]] {
        let refusal = verify(counts, &[]).unwrap_err();
        assert_eq!(
            refusal,
            "1/checkpoint: this checkpoint reports a different number of audit logs than the first one"
        );
    }
    let refusal = verify([2, 2], &[export(2, 3).0]).unwrap_err();
    assert!(refusal.contains("log 2 of a saved checkpoint"), "{refusal}");
}

#[test]
fn a_proof_holds_for_its_own_place_only() {
    let keeper = Keeper::new();
    for size in 1..=9 {
        let files = keeper.export(0, 1, &records(size)).1;
        for index in 0..size as u64 {
            let id = RecordId { log: 0, index };
            let proof = keeper
                .with(&files, &[], |export| prove(export, id))
                .unwrap()
                .unwrap();
            assert_eq!(
                verify_proof(&proof, &keeper.1, 1),
                Ok((id, AuditRecord::new("session.read", index as i64)))
            );
            let moved = proof.replace(&format!("index {index}"), &format!("index {}", index + 1));
            assert!(verify_proof(&moved, &keeper.1, 1).is_err());
        }
    }
}

#[test]
fn tiles_are_named_as_the_specification_says() {
    assert_eq!(tiles::tile_name(1_234_067, 8), "x001/x234/067.p/8");
}

#[test]
fn a_replaced_key_vouches_for_kept_checkpoints_and_for_nothing_else() {
    let old = Signer::of_log(&[1; 32]).unwrap();
    let new = Signer::of_log(&[3; 32])
        .unwrap()
        .succeeding(Some(&old.verifier_key()));
    assert_eq!(new.name(), old.name());
    let file = format!(
        "{}\n{REPLACED_KEY}{}",
        new.verifier_key(),
        old.verifier_key()
    );
    let keys = TrustedKeys::parse(&file).unwrap();
    let head = TreeHead {
        name: old.name().to_owned(),
        log: 0,
        logs: 1,
        size: 1,
        root: leaf_hash("leaf"),
    };
    let [earlier, later] =
        [old, new].map(|signer| format!("{head}\n{}", signer.sign(&head.to_string(), 0)));
    assert!(SignedHead::open(&later, &keys, 0).is_ok());
    assert!(SignedHead::open(&earlier, &keys.of_all_times(None), 0).is_ok());
    let refused = SignedHead::open(&earlier, &keys, 0).unwrap_err();
    assert!(
        refused.to_string().contains("has been replaced"),
        "{refused}"
    );
}

#[test]
fn a_line_of_the_spool_gives_the_body_of_its_record_and_a_torn_one_none() {
    let line = br#"{"at_unix_ms":7,"action":"model.send","outcome":"intended","user":"a\"}","details":{"redacted":{}}}"#;
    let expected = AuditRecord::decode(line).unwrap().encode("-", [0; 16]);
    let body = r#"{"at_unix_ms":7,"action":"model.send","outcome":"intended","user":"a\"}","details":{"redacted":{}},"salt":"AAAAAAAAAAAAAAAAAAAAAA=="}"#;
    assert_eq!(str::from_utf8(&expected.1), Ok(body));
    assert_eq!(
        expected.0,
        format!("7 model.send - {}", digest(body.as_bytes()))
    );
    assert_eq!(
        AuditRecord::encode_json(line, "-", [0; 16]).unwrap(),
        expected
    );
    for end in 0..line.len() {
        assert!(AuditRecord::encode_json(&line[..end], "-", [0; 16]).is_err());
    }
}

//! Rings: what opens where, and what a rotation leaves behind.

use super::*;

const SESSION: [u8; 16] = [9; 16];

fn root(byte: u8) -> Arc<MasterKey> {
    Arc::new(MasterKey::from_bytes(&[byte; 32]).unwrap())
}

fn ring() -> KeyRing {
    KeyRing::first(root(5))
}

fn with(ring: &KeyRing, name: &str, secret: &str) -> Result<KeyRing, Error> {
    ring.with_secret(name, &SecretString::from(secret), "ann", 7)
}

fn shown(ring: &KeyRing, name: &str) -> Option<String> {
    let secret = ring.secret(name).unwrap();
    secret.map(|secret| secret.expose_secret().to_owned())
}

#[test]
fn what_was_wrapped_before_there_were_versions_is_under_the_first() {
    let wrapped = root(5).new_wrapped_key(&SESSION).unwrap();
    let ring = ring();
    assert!(ring.sealer(&SESSION, &wrapped).is_ok());
    assert_eq!(ring.wrapped_anew(&SESSION, &wrapped).unwrap(), None);
    assert_eq!(wrapped_by(&wrapped), Some(ring.versions()[0].id));
    assert_eq!(wrapped_by(&wrapped[1..]), None);
}

#[test]
fn a_rotation_takes_everything_over_and_the_old_key_opens_nothing() {
    // Not the first version: that is the master key, which wraps every later one and is named there for ever.
    let second = ring().rotated(7).unwrap().without_old_keys().unwrap();
    let old = with(&second, "openai", "sk-one").unwrap();
    let wrapped = old.new_wrapped_key(&SESSION).unwrap();
    let record = old.sealer(&SESSION, &wrapped).unwrap();
    let record = record.seal(&SESSION, b"1", b"text").unwrap();

    let both = old.rotated(8).unwrap();
    let versions = both.versions();
    assert_eq!(
        versions
            .iter()
            .map(|v| (v.version, v.secrets))
            .collect::<Vec<_>>(),
        [(2, 0), (3, 1)]
    );
    assert_eq!(both.old_keys(), [versions[0].id]);
    let anew = both.wrapped_anew(&SESSION, &wrapped).unwrap().unwrap();
    for known in [&wrapped, &anew] {
        let sealer = both.sealer(&SESSION, known).unwrap();
        assert_eq!(sealer.open(&SESSION, b"1", &record).unwrap(), b"text");
    }

    let new = both.without_old_keys().unwrap();
    assert!(new.old_keys().is_empty());
    assert!(new.sealer(&SESSION, &anew).is_ok());
    let refused = new.sealer(&SESSION, &wrapped).unwrap_err();
    assert!(matches!(refused, Error::OtherMasterKey { .. }), "{refused}");
    assert_eq!(shown(&new, "openai").as_deref(), Some("sk-one"));
    // no byte of the record names the old key
    let stored = serde_json::to_string(new.record()).unwrap();
    let bytes = |id: KeyId| {
        serde_json::to_string(&id).unwrap()[1..]
            .trim_end_matches(']')
            .to_owned()
    };
    assert!(!stored.contains(&bytes(versions[0].id)));
    assert!(
        stored.contains(&bytes(versions[1].id)),
        "the search finds nothing at all"
    );
}

#[test]
fn a_stored_ring_opens_with_its_master_key_only() {
    let ring = with(&ring(), "openai", "sk-one").unwrap();
    let ring = ring.rotated(8).unwrap();
    let again = KeyRing::open(root(5), ring.record().clone()).unwrap();
    assert_eq!(again.versions(), ring.versions());
    assert_eq!(shown(&again, "openai").as_deref(), Some("sk-one"));
    let other = KeyRing::open(root(6), ring.record().clone());
    assert!(matches!(other, Err(Error::OtherMasterKey { .. })));
    // a version moved to another's place
    let mut moved = ring.record().clone();
    moved.versions[1].version = 3;
    assert!(matches!(
        KeyRing::open(root(5), moved),
        Err(Error::RecordRefused)
    ));
}

#[test]
fn a_secret_opens_under_its_own_name_only() {
    let mut ring = with(&ring(), "one", "sk-one").unwrap();
    let moved = ring.record.secrets["one"].clone();
    ring.record.secrets.insert("two".to_owned(), moved);
    assert!(matches!(ring.secret("two"), Err(Error::RecordRefused)));
    let ring = ring.without_secret("one").unwrap();
    assert_eq!(shown(&ring, "one"), None);
    assert!(ring.without_secret("one").is_none());
}

#[test]
fn unacceptable_secrets_are_refused_and_not_repeated() {
    let long = "k".repeat(SECRET_BYTES_MAX + 1);
    for (name, secret, field) in [
        ("", "sk", "name"),
        ("Open AI", "sk", "name"),
        ("a", "", "key"),
        ("a", "sk two", "key"),
        ("a", "sk\n", "key"),
        ("a", &long, "key"),
    ] {
        match with(&ring(), name, secret) {
            Err(Error::Request {
                field: named,
                reason,
            }) => {
                assert_eq!(named, field, "{name}");
                assert!(secret.is_empty() || !reason.contains(secret), "{reason}");
            }
            other => panic!("{name}: {other:?}"),
        }
    }
}

#[test]
fn a_full_ring_fits_an_entry_of_the_register() {
    let largest = "k".repeat(SECRET_BYTES_MAX);
    let mut ring = ring();
    for number in 0..SECRETS_MAX {
        ring = with(&ring, &format!("{number:064}"), &largest).unwrap();
    }
    assert!(with(&ring, "one-more", "sk").is_err());
    while let Ok(next) = ring.rotated(1) {
        ring = next;
    }
    assert_eq!(ring.versions().len(), VERSIONS_MAX);
    // as lists of numbers, each byte takes up to four here
    let bytes = serde_json::to_vec(ring.record()).unwrap().len() / 4;
    assert!(bytes < 200 << 10, "{bytes}");
}

#[test]
fn debug_shows_names_of_keys_only() {
    let shown = format!("{:?}", with(&ring(), "openai", "sk-one").unwrap());
    assert_eq!(shown, format!("KeyRing([MasterKey({})])", root(5).id()));
}

//! Books of notes: the state machine of the simulated shards. A note that is sent again stays where it is.
//!
//! Keys: `n‖book‖place` the note, `r‖book‖note` its place.

use aiex_coordinator::{Error, Handle, StateMachine, StateReader, StateTx};
use bytes::Bytes;

/// More notes than a run makes.
const ALL: usize = 1 << 20;

/// The machine. Forgetting what it knows of a note would let one that is sent again stand twice.
pub(crate) struct Notes;

/// Names a book.
pub(crate) type Book = u8;

fn key(kind: u8, book: Book, number: u64) -> Vec<u8> {
    [&[kind, book][..], &number.to_be_bytes()].concat()
}

pub(crate) fn number(bytes: &[u8]) -> u64 {
    u64::from_be_bytes(bytes.try_into().expect("eight bytes"))
}

impl StateMachine for Notes {
    fn apply(&self, tx: &mut dyn StateTx, _index: u64, entry: &[u8]) -> Vec<u8> {
        let (book, note) = (entry[0], number(&entry[1..]));
        let known = key(b'r', book, note);
        if let Some(place) = tx.get(&known) {
            return place;
        }
        let place = read_book(tx, book).len() as u64;
        tx.put(&key(b'n', book, place), &note.to_be_bytes());
        tx.put(&known, &place.to_be_bytes());
        place.to_be_bytes().to_vec()
    }
}

/// Returns the notes of `book` in their order. Fails on a gap.
pub(crate) fn read_book(state: &dyn StateReader, book: Book) -> Vec<u64> {
    let pairs = state.try_scan(&[b'n', book], b"", ALL).unwrap();
    let places = pairs.iter().map(|(key, _)| number(&key[2..]));
    assert!(places.eq(0..pairs.len() as u64), "book {book} has gaps");
    pairs.iter().map(|(_, note)| number(note)).collect()
}

/// Puts `note` into `book` and returns its place.
pub(crate) async fn put(handle: Handle, book: Book, note: u64) -> Result<u64, Error> {
    let entry = [&[book][..], &note.to_be_bytes()].concat();
    let shard = handle.shard_of(&[book]);
    let place = handle.propose(shard, Bytes::from(entry)).await?;
    Ok(number(&place))
}

/// Reads `book` as it is now, on a node that has it.
pub(crate) async fn read(handle: Handle, book: Book) -> Result<Vec<u64>, Error> {
    let shard = handle.shard_of(&[book]);
    if !handle.is_queried_elsewhere(shard) {
        return handle
            .read(shard, move |state| read_book(state, book))
            .await;
    }
    let answer = handle.query(shard, vec![book].into()).await?;
    Ok(answer.chunks(size_of::<u64>()).map(number).collect())
}

/// Answers the reads of other nodes.
pub(crate) fn serve_reads(handle: &Handle) {
    let own = handle.clone();
    handle.serve_queries(Box::new(move |shard, query| {
        let handle = own.clone();
        let book = query[0];
        Box::pin(async move {
            let notes = handle
                .read(shard, move |state| read_book(state, book))
                .await?;
            Ok(notes.into_iter().flat_map(u64::to_be_bytes).collect())
        })
    }));
}

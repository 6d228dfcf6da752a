//! Clients that put notes into books through any node, send what was not acknowledged again, and read.

use std::{collections::BTreeMap, fmt::Display};

use rand::{Rng, rngs::StdRng, seq::IndexedRandom};
use tokio::sync::oneshot::{self, error::TryRecvError};

use crate::{
    node::Node,
    notes::{self, Book},
    seeded_clock_and_random,
    trace::Trace,
};

pub(crate) const BOOKS: Book = 6;
const CLIENTS: u64 = 5;
/// A client gives up an answer after this long, and asks another node.
const PATIENCE_MS: u64 = 12_000;
/// A node looks for a leader for 10 s, the node that it asks as long again, and either may be frozen meanwhile.
const READ_LIMIT: std::time::Duration = std::time::Duration::from_secs(30);
/// Longest rest between two requests, in milliseconds.
const REST_MS: u64 = 150;

/// What a client wants.
#[derive(Clone, Copy, Debug)]
enum Wish {
    Put { book: Book, note: u64 },
    Read { book: Book },
}

/// What it got: the place of a note, or a whole book.
enum Got {
    Place(u64),
    Book(Vec<u64>),
}

struct Asked {
    wish: Wish,
    since: u64,
    answer: oneshot::Receiver<Result<Got, String>>,
}

struct Client {
    name: u64,
    next: u64,
    rested: u64,
    /// A note that was not acknowledged.
    again: Option<Wish>,
    asked: Option<Asked>,
}

/// All clients, and what they were told.
pub(crate) struct Clients {
    clients: Vec<Client>,
    /// By book and place: the note, and when it was acknowledged first.
    acknowledged: BTreeMap<(Book, u64), (u64, u64)>,
    /// The longest that was read of each book.
    seen: BTreeMap<Book, Vec<u64>>,
    pub(crate) reads: u64,
    pub(crate) repeats: u64,
}

fn tell<T, E: Display>(
    answer: oneshot::Sender<Result<Got, String>>,
    result: Result<T, E>,
    got: fn(T) -> Got,
) {
    let _ = answer.send(result.map(got).map_err(|error| error.to_string()));
}

impl Clients {
    pub(crate) fn new() -> Self {
        let client = |name| Client {
            name,
            next: 0,
            rested: 0,
            again: None,
            asked: None,
        };
        Self {
            clients: (1..=CLIENTS).map(client).collect(),
            acknowledged: BTreeMap::new(),
            seen: BTreeMap::new(),
            reads: 0,
            repeats: 0,
        }
    }

    pub(crate) fn acknowledged(&self) -> usize {
        self.acknowledged.len()
    }

    /// Returns true if nobody waits for anything.
    pub(crate) fn are_done(&self) -> bool {
        let waits = |client: &Client| client.asked.is_some() || client.again.is_some();
        !self.clients.iter().any(waits)
    }

    /// Takes answers and asks again; with `more`, also for something new.
    pub(crate) fn act(&mut self, nodes: &[Node], more: bool, chance: &mut StdRng, trace: &Trace) {
        let mut clients = std::mem::take(&mut self.clients);
        for client in &mut clients {
            self.hear(client, trace);
            if client.asked.is_none() && client.rested <= seeded_clock_and_random::now_ms() {
                ask(client, nodes, more, chance, trace);
            }
        }
        self.clients = clients;
    }

    fn hear(&mut self, client: &mut Client, trace: &Trace) {
        let now = seeded_clock_and_random::now_ms();
        let Some(asked) = &mut client.asked else {
            return;
        };
        let answer = match asked.answer.try_recv() {
            Err(TryRecvError::Empty) if now < asked.since + PATIENCE_MS => return,
            Err(TryRecvError::Empty) => Err("no answer".to_owned()),
            Err(TryRecvError::Closed) => Err("the node died".to_owned()),
            Ok(answer) => answer,
        };
        let (wish, since, name) = (asked.wish, asked.since, client.name);
        client.asked = None;
        match (wish, answer) {
            (Wish::Put { book, note }, Ok(Got::Place(place))) => {
                trace.say(format!("client {name}: note {note} is at {book}/{place}"));
                let (there, _) = self
                    .acknowledged
                    .entry((book, place))
                    .or_insert((note, now));
                assert_eq!(*there, note, "two notes at {book}/{place}");
                client.again = None;
            }
            (Wish::Read { book }, Ok(Got::Book(notes))) => self.check_read(book, notes, since),
            (Wish::Put { note, .. }, Err(error)) => {
                trace.say(format!("client {name}: note {note} again: {error}"));
                self.repeats += 1;
                client.again = Some(wish);
            }
            (_, Err(_)) => {}
            (wish, Ok(_)) => panic!("{wish:?} got something else"),
        }
    }

    /// A read shows everything that was acknowledged before it began, and is the beginning or the continuation of all others.
    fn check_read(&mut self, book: Book, notes: Vec<u64>, since: u64) {
        self.reads += 1;
        for ((_, place), (note, at)) in self.acknowledged.range((book, 0)..=(book, u64::MAX)) {
            let found = notes.get(*place as usize);
            assert!(
                found == Some(note) || (found.is_none() && *at >= since),
                "a read since {since} ms shows {found:?} at {book}/{place}, where {note} was acknowledged at {at} ms"
            );
        }
        let seen = self.seen.entry(book).or_default();
        let both = seen.len().min(notes.len());
        assert_eq!(
            seen[..both],
            notes[..both],
            "two reads of book {book} differ"
        );
        if notes.len() > seen.len() {
            *seen = notes;
        }
    }

    /// Checks what is in `book` in the end against all that was told.
    pub(crate) fn check_end(&mut self, book: Book, notes: Vec<u64>) {
        let mut sorted = notes.clone();
        sorted.sort_unstable();
        sorted.dedup();
        assert_eq!(
            sorted.len(),
            notes.len(),
            "a note stands twice in book {book}"
        );
        self.check_read(book, notes, u64::MAX);
    }
}

/// Sends the next wish of `client` to some node.
fn ask(client: &mut Client, nodes: &[Node], more: bool, chance: &mut StdRng, trace: &Trace) {
    let up: Vec<_> = nodes
        .iter()
        .filter_map(|node| Some((node, node.handle()?)))
        .collect();
    let Some((node, handle)) = up.choose(chance) else {
        return;
    };
    let book = chance.random_range(0..BOOKS);
    let wish = match client.again {
        Some(wish) => wish,
        None if !more => return,
        None if chance.random_range(0..4) == 0 => Wish::Read { book },
        None => {
            client.next += 1;
            let note = client.name * 1_000_000 + client.next;
            Wish::Put { book, note }
        }
    };
    let (sender, answer) = oneshot::channel();
    let handle = (*handle).clone();
    match wish {
        Wish::Put { book, note } => {
            trace.say(format!(
                "client {}: note {note} to book {book} by node {}",
                client.name, node.host
            ));
            node.run(async move { tell(sender, notes::put(handle, book, note).await, Got::Place) });
        }
        Wish::Read { book } => {
            node.run(async move {
                let read = tokio::time::timeout(READ_LIMIT, notes::read(handle, book)).await;
                tell(sender, read.expect("an answer or a refusal"), Got::Book);
            });
        }
    }
    let since = seeded_clock_and_random::now_ms();
    client.rested = since + chance.random_range(0..REST_MS);
    client.asked = Some(Asked {
        wish,
        since,
        answer,
    });
}

//! Notes: remarks that people and programs leave, whether or not a turn runs.
//!
//! The session's state is at hand and knows the requests of the past, so a note costs one append and no read. Notes
//! that came while an append was under way share the next one.

use super::{ActorMessage, SessionActor};
use crate::error::Error;
use crate::session_operations::participant;
use aiex_security::{Permit, SessionWrite};
use aiex_session::{Actor, Command, ErrorCode, Event, Seq, SessionRole, decide};
use std::collections::BTreeSet;
use tokio::sync::oneshot;

/// Notes of one append.
const NOTES_PER_APPEND_MAX: usize = 64;
/// Bytes of notes in one append. Their JSON may be six times as long, which is still within an append.
const NOTE_BYTES_PER_APPEND_MAX: usize = 128 << 10;

/// A note on its way in.
#[derive(Debug, Clone)]
pub struct Note {
    /// Chosen by who leaves it; a repeat leaves no second one.
    pub request_id: String,
    /// Refuse the note unless the session ends here.
    pub expected_seq: Option<Seq>,
    pub text: String,
}

/// Where a note stands.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct NoteAdded {
    pub seq: Seq,
    /// True when an earlier try had left it already.
    pub repeated: bool,
}

/// A note, who leaves it, and who waits for the answer.
pub(crate) struct NewNote {
    pub(crate) permit: Permit<SessionWrite>,
    pub(crate) note: Note,
    pub(crate) reply: oneshot::Sender<Result<NoteAdded, Error>>,
}

impl NewNote {
    fn author(&self) -> Actor {
        Actor::User(self.permit.principal().user.clone())
    }

    fn answer(self, answer: Result<NoteAdded, Error>) {
        // who asked may be gone; the note stands
        let _ = self.reply.send(answer);
    }
}

impl SessionActor {
    /// Writes a note and those that wait behind it.
    pub(super) async fn add_notes(&mut self, first: NewNote) -> Result<(), Error> {
        let author = first.author();
        let (mut events, mut written) = (Vec::new(), Vec::new());
        for new in self.with_waiting(first) {
            match self.judge(&new, &author).await {
                Ok(Judged::New(event)) => {
                    events.push(event);
                    written.push(new);
                }
                Ok(Judged::Known(seq)) => new.answer(Ok(NoteAdded {
                    seq,
                    repeated: true,
                })),
                Err(error) => {
                    let refused = matches!(error, Error::Rejected { .. });
                    new.answer(Err(error.clone()));
                    if !refused {
                        return Err(error);
                    }
                }
            }
        }
        let before = self.state.head;
        let committed = self.commit(events, &author).await;
        for (new, seq) in written.into_iter().zip(before + 1..) {
            let added = NoteAdded {
                seq,
                repeated: false,
            };
            new.answer(committed.clone().map(|()| added));
        }
        committed
    }

    /// Takes the notes that wait in the mailbox, as far as they can share an append: one author, each request once,
    /// nobody with a wish about the number. The first message that cannot is kept for the next round.
    fn with_waiting(&mut self, first: NewNote) -> Vec<NewNote> {
        let user = first.permit.principal().user.clone();
        let mut requests = BTreeSet::from([first.note.request_id.clone()]);
        let mut bytes = first.note.text.len();
        let alone = first.note.expected_seq.is_some();
        let mut notes = vec![first];
        while !alone && notes.len() < NOTES_PER_APPEND_MAX {
            let Ok(message) = self.mailbox.try_recv() else {
                break;
            };
            match message {
                ActorMessage::Note(next)
                    if next.note.expected_seq.is_none()
                        && next.permit.principal().user == user
                        && bytes + next.note.text.len() <= NOTE_BYTES_PER_APPEND_MAX
                        && requests.insert(next.note.request_id.clone()) =>
                {
                    bytes += next.note.text.len();
                    notes.push(next);
                }
                other => {
                    self.held_back = Some(other);
                    break;
                }
            }
        }
        notes
    }

    async fn judge(&self, new: &NewNote, author: &Actor) -> Result<Judged, Error> {
        if new.permit.covers(&self.state.owner).is_err() {
            self.need_role(&participant(&new.permit), SessionRole::Approve)?;
        }
        let (request_id, text) = (new.note.request_id.clone(), new.note.text.clone());
        let known = self.state.notes.of_request(&request_id);
        let command = Command::AddNote { request_id, text };
        let mut events =
            decide(&self.state, command, author).map_err(super::append_events::rejected)?;
        match (events.pop(), known) {
            (Some(event), _) => {
                self.check_expected(new.note.expected_seq).await?;
                Ok(Judged::New(event))
            }
            (None, known) => Ok(Judged::Known(known.map_or(0, |known| known.seq))),
        }
    }

    /// Refuses a note for another end of the session. That this actor's end is the true one is looked up first: the
    /// writer may have seen what a later owner wrote.
    async fn check_expected(&self, expected: Option<Seq>) -> Result<(), Error> {
        let here = self.state.head;
        let Some(expected) = expected.filter(|expected| *expected != here) else {
            return Ok(());
        };
        let head = self.dependencies.store.head(self.session).await?;
        if head != here {
            return Err(Error::Unavailable(
                "the session was modified by another node".to_owned(),
            ));
        }
        Err(Error::Rejected {
            code: ErrorCode::Conflict,
            message: format!(
                "the session's latest event is {head}, but the request expected {expected}"
            ),
            hint: "read the session's new events, then try again with its latest event number"
                .to_owned(),
        })
    }
}

#[allow(clippy::large_enum_variant, reason = "most notes are new")]
enum Judged {
    New(Event),
    /// An earlier try left it there.
    Known(Seq),
}

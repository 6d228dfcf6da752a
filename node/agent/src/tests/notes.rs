//! Remarks left in a session: once per request, whoever else writes, with or without a turn.

use super::harness::{Fault, Line, World, permit, says};
use crate::{Agent, Error, Note, NoteAdded, Outgoing};
use aiex_security::{SessionArchive, SessionWrite};
use aiex_session::{ErrorCode, Event, Seq, SessionId, TurnEnd};
use futures_util::future::join_all;
use std::collections::BTreeSet;

fn note(request_id: &str, text: &str) -> Note {
    Note {
        request_id: request_id.to_owned(),
        expected_seq: None,
        text: text.to_owned(),
    }
}

fn at(expected_seq: Seq, request_id: &str) -> Note {
    Note {
        expected_seq: Some(expected_seq),
        ..note(request_id, request_id)
    }
}

async fn leave(agent: &Agent, session: SessionId, note: Note) -> Result<NoteAdded, Error> {
    agent
        .add_note(&permit("ana", SessionWrite), session, note)
        .await
}

const fn added(seq: Seq, repeated: bool) -> NoteAdded {
    NoteAdded { seq, repeated }
}

fn is_conflict(answer: Result<NoteAdded, Error>, part_of_message: &str) {
    match answer {
        Err(Error::Rejected { code, message, .. }) => {
            assert_eq!(code, ErrorCode::Conflict, "{message}");
            assert!(message.contains(part_of_message), "{message}");
        }
        other => panic!("{other:?}"),
    }
}

#[tokio::test(start_paused = true)]
async fn a_note_is_left_once_and_seen_by_who_is_there() {
    let world = World::new(vec![vec![says("one"), Line::Waits, says(" two")]]);
    let (agent, _) = world.node_with_session().await;
    let session = world.session;
    let first = leave(&agent, session, note("n1", "red")).await;
    assert_eq!(first, Ok(added(2, false)));
    let again = leave(&agent, session, note("n1", "red")).await;
    assert_eq!(again, Ok(added(2, true)));
    is_conflict(
        leave(&agent, session, note("n1", "green")).await,
        "another note",
    );

    // in the middle of an answer
    let mut client = world.watch(&agent, 0).await;
    client.ask("r1").await;
    client.delta().await;
    let during = leave(&agent, session, note("n2", "green")).await.unwrap();
    client
        .until(|frame| match frame {
            Outgoing::Event(recorded) if recorded.seq == during.seq => {
                assert!(
                    matches!(&recorded.event, Event::NoteAdded { text, .. } if text == "green")
                );
                Some(())
            }
            _ => None,
        })
        .await;
    world.model.go_on();
    assert_eq!(client.turn_end().await, TurnEnd::Completed);
    assert_eq!(client.seen, world.events().await);
}

#[tokio::test(start_paused = true)]
async fn a_wrong_number_is_told_with_the_true_one() {
    let world = World::new(vec![vec![says("x")]]);
    let (agent, store) = world.node_with_session().await;
    let session = world.session;
    assert_eq!(
        leave(&agent, session, at(1, "a")).await,
        Ok(added(2, false))
    );
    is_conflict(
        leave(&agent, session, at(1, "b")).await,
        "is 2, but the request expected 1",
    );
    is_conflict(
        leave(&agent, session, at(9, "b")).await,
        "is 2, but the request expected 9",
    );
    // a repeat comes before the number: the first answer may have been lost
    assert_eq!(leave(&agent, session, at(1, "a")).await, Ok(added(2, true)));

    // an old owner that knows nothing of its successor must not call the successor's number wrong
    store.hand_over(2, false);
    let (next, _) = world.node();
    let written = leave(&next, session, note("c", "c")).await;
    assert_eq!(written, Ok(added(3, false)));
    let old = leave(&agent, session, at(3, "d")).await;
    assert!(
        matches!(&old, Err(Error::Unavailable(_) | Error::Elsewhere { .. })),
        "{old:?}"
    );
}

#[tokio::test(start_paused = true)]
async fn notes_that_come_together_are_written_together_and_each_once() {
    const WRITERS: usize = 100;
    let world = World::new(vec![vec![says("x")]]);
    let (agent, store) = world.node_with_session().await;
    let session = world.session;
    leave(&agent, session, note("first", "x")).await.unwrap();
    let before = store.appends();
    let all = (0..WRITERS * 2).map(|n| {
        let name = format!("n{}", n % WRITERS);
        leave(&agent, session, note(&name, &name))
    });
    let answers: Vec<NoteAdded> = join_all(all)
        .await
        .into_iter()
        .map(Result::unwrap)
        .collect();
    let (first, again) = answers.split_at(WRITERS);
    for (first, again) in first.iter().zip(again) {
        assert_eq!(first.seq, again.seq);
        assert!(first.repeated != again.repeated, "{first:?} {again:?}");
    }
    let seqs: BTreeSet<Seq> = answers.iter().map(|added| added.seq).collect();
    assert_eq!(seqs, (3..3 + WRITERS as Seq).collect());
    for recorded in world.events().await.iter().skip(2) {
        let Event::NoteAdded { request_id, .. } = &recorded.event else {
            panic!("{recorded:?}")
        };
        let n: usize = request_id[1..].parse().unwrap();
        assert_eq!(answers[n].seq, recorded.seq);
    }
    let appends = store.appends() - before;
    assert!(appends < 10, "{appends} appends for {WRITERS} notes");
}

#[tokio::test(start_paused = true)]
async fn a_lost_answer_leaves_no_second_note() {
    let world = World::new(vec![vec![says("x")]]);
    let (agent, store) = world.node_with_session().await;
    let session = world.session;
    leave(&agent, session, note("n0", "x")).await.unwrap();
    store.fail(std::iter::once(Fault::AnswerLost).chain([Fault::Unavailable; 5]));
    let lost = leave(&agent, session, note("n1", "x")).await;
    assert!(matches!(&lost, Err(Error::Unavailable(_))), "{lost:?}");
    store.heal();
    let again = leave(&agent, session, note("n1", "x")).await;
    assert_eq!(again, Ok(added(3, true)));
    assert_eq!(world.events().await.len(), 3);
}

#[tokio::test(start_paused = true)]
async fn who_may_not_write_leaves_no_note() {
    let world = World::new(vec![vec![says("x")]]);
    let (agent, _) = world.node_with_session().await;
    let stranger = permit("bob", SessionWrite);
    let refused = agent
        .add_note(&stranger, world.session, note("n", "x"))
        .await;
    assert!(
        matches!(&refused, Err(Error::Rejected { code, .. }) if *code == ErrorCode::PermissionDenied),
        "{refused:?}"
    );
    let missing = SessionId::from_bytes([9; 16]);
    let refused = leave(&agent, missing, note("n", "x")).await;
    assert_eq!(refused, Err(Error::SessionNotFound(missing)));
    let archive = permit("ana", SessionArchive);
    agent.archive(&archive, world.session).await.unwrap();
    is_conflict(
        leave(&agent, world.session, note("n", "x")).await,
        "archived",
    );
}

#[tokio::test(start_paused = true)]
async fn the_person_is_told_of_notes_that_the_prompt_left_out() {
    for (count, is_told) in [(32, false), (34, true)] {
        let world = World::assembling(vec![vec![says("Done.")]]);
        let (agent, _) = world.node_with_session().await;
        for number in 0..count {
            let note = note(&format!("n{number}"), "red");
            leave(&agent, world.session, note).await.unwrap();
        }
        let mut client = world.watch(&agent, count + 1).await;
        client.ask("r1").await;
        assert_eq!(client.turn_end().await, TurnEnd::Completed);
        let answer = format!("{:?}", world.state().await.messages.last());
        assert_eq!(answer.contains("did not see"), is_told, "{answer}");
        assert_eq!(answer.contains("2 of the new notes"), is_told, "{answer}");
    }
}

//! Notes that one client leaves at the same time share a stream, and fare as they would alone.

use crate::cluster::harness::World;
use aiex_client::{Client, Endpoints, Error, Token};
use aiex_proto::code::ErrorCode;
use aiex_proto::v1::{AddNoteReply, AddNoteRequest, CreateSessionRequest};
use aiex_tests::wait_until;
use anyhow::{Context, Result, ensure};
use futures_util::future::{join_all, try_join_all};
use serde_json::Value;
use std::cell::RefCell;
use std::collections::BTreeSet;
use std::time::Duration;
use tokio::runtime::Runtime;

const SESSIONS: usize = 12;
const WRITERS: usize = 48;
const NOTES_EACH: usize = 20;
const WITHIN: Duration = Duration::from_secs(60);

pub(super) async fn connect(endpoints: &str, token: &str) -> Result<(Client, Vec<String>)> {
    let client = Client::connect(Endpoints::parse(endpoints)?, Token::new(token)?).await?;
    let create = |nth| {
        client.create(CreateSessionRequest {
            request_id: format!("session-{nth}"),
            title: "notes".to_owned(),
            project: "shop".to_owned(),
        })
    };
    let made = try_join_all((0..SESSIONS).map(create)).await?;
    Ok((client, made.into_iter().map(|it| it.session_id).collect()))
}

pub(super) fn note(session: &str, name: &str) -> AddNoteRequest {
    AddNoteRequest {
        session_id: session.to_owned(),
        request_id: name.to_owned(),
        expected_seq: None,
        text: name.to_owned(),
    }
}

/// As a program that must not lose a note.
pub(super) async fn insist(client: &Client, note: AddNoteRequest) -> Result<AddNoteReply, Error> {
    for _ in 0..10 {
        match client.add_note(note.clone()).await {
            Err(error) if error.retryable => {}
            settled => return settled,
        }
    }
    client.add_note(note).await
}

/// The outcomes of the stream's audit records.
fn recorded(world: &World, node: usize) -> Result<Vec<Value>> {
    let made = world.document(node, &["create", "token", "--role", "auditor"])?;
    let auditor = world.user(node)?.with_token(made["token"].as_str());
    let listed = auditor
        .run([
            "list",
            "audit",
            "--action",
            "session.write",
            "--limit",
            "1000",
            "--json",
        ])?
        .document()?;
    let records = listed["records"].as_array().context("no records")?.iter();
    let of_stream = records.filter(|it| it["details"]["call"] == "/aiex.v1.Notes/Add");
    Ok(of_stream.map(|it| it["outcome"].clone()).collect())
}

#[test]
fn every_note_is_left_once_though_the_node_of_the_stream_is_killed() -> Result<()> {
    let (world, runtime) = (World::settled()?, Runtime::new()?);
    let (client, sessions) =
        runtime.block_on(connect(&world.cluster.endpoints(), world.cluster.token()))?;
    let world = RefCell::new(world);
    let write = async |writer: usize| {
        let mut places = Vec::new();
        for nth in 0..NOTES_EACH {
            if (writer, nth) == (0, NOTES_EACH / 2) {
                world.borrow_mut().cluster.nodes[0].kill()?;
            }
            let note = note(&sessions[writer % SESSIONS], &format!("{writer}-{nth}"));
            places.push((writer % SESSIONS, insist(&client, note).await?.seq));
        }
        anyhow::Ok(places)
    };
    let places = runtime.block_on(try_join_all((0..WRITERS).map(write)))?;
    let last = (WRITERS * NOTES_EACH / SESSIONS + 1) as u64;
    let all = (0..SESSIONS).flat_map(|session| (2..=last).map(move |seq| (session, seq)));
    assert_eq!(
        places.concat().into_iter().collect::<BTreeSet<_>>(),
        all.collect()
    );

    let world = world.into_inner();
    let listed = world.document(1, &["list", "sessions", "--everywhere"])?;
    let listed = listed["sessions"].as_array().context("no sessions")?;
    ensure!(
        listed.len() == SESSIONS && listed.iter().all(|it| it["head_seq"] == last),
        "{listed:?}"
    );
    wait_until("a stream is recorded", WITHIN, || {
        Ok(recorded(&world, 1)?.contains(&"ok".into()))
    })
}

#[test]
fn a_refusal_meets_one_note_and_a_revocation_all() -> Result<()> {
    let (world, runtime) = (World::settled()?, Runtime::new()?);
    let endpoint = &world.cluster.nodes[0].address;
    let made = world.document(
        0,
        &["create", "token", "--user", "ana", "--role", "developer"],
    )?;
    let token = made["token"].as_str().context("no token")?;
    let (_, foreign) = runtime.block_on(connect(endpoint, world.cluster.token()))?;
    let (client, own) = runtime.block_on(connect(endpoint, token))?;
    let codes = |notes: Vec<AddNoteRequest>| -> Vec<_> {
        let answers = runtime.block_on(join_all(notes.into_iter().map(|it| client.add_note(it))));
        answers
            .into_iter()
            .map(|it| it.err().map(|error| error.code))
            .collect()
    };
    let long = AddNoteRequest {
        text: "x".repeat(5 << 20),
        ..note(&own[0], "long")
    };
    let notes = vec![
        note(&own[0], "alone"),
        note(&foreign[0], "a"),
        note("no id", "b"),
        long,
        note(&own[1], "c"),
    ];
    let refused = [
        ErrorCode::PermissionDenied,
        ErrorCode::InvalidArgument,
        ErrorCode::LimitReached,
    ]
    .map(Some);
    assert_eq!(codes(notes), [&[None], &refused[..], &[None]].concat());

    world
        .run(0, &["revoke", "token", &token[5..21]])?
        .expect(0)?;
    wait_until("the stream takes no more", WITHIN, || {
        let notes = own.iter().map(|session| note(session, "late")).collect();
        Ok(codes(notes) == [Some(ErrorCode::Unauthenticated); SESSIONS])
    })?;
    wait_until("the denial is recorded", WITHIN, || {
        Ok(recorded(&world, 0)?.contains(&"denied".into()))
    })
}

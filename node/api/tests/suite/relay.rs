//! A client at one node, its session at another.

use crate::two_nodes::{NEAR, OWNER, Town};
use aiex_proto::code::CODE_HEADER;
use aiex_proto::v1::client_frame::Frame as Says;
use aiex_proto::v1::server_frame::Frame;
use aiex_proto::v1::sessions_client::SessionsClient;
use aiex_proto::v1::{
    ArchiveSessionRequest, ClientFrame, CreateSessionRequest, Open, Opened, Prompt, ServerFrame,
};
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tonic::transport::Channel;
use tonic::{Code, Status, Streaming};

async fn session(town: &Town) -> String {
    let create = CreateSessionRequest {
        request_id: uuid::Uuid::now_v7().to_string(),
        title: "t".to_owned(),
        project: "shop".to_owned(),
    };
    let mut client = SessionsClient::new(town.near.client_port());
    let created = client.create(town.call(create)).await.unwrap();
    created.into_inner().session_id
}

struct Attached {
    says: mpsc::Sender<ClientFrame>,
    hears: Streaming<ServerFrame>,
    opened: Opened,
}

async fn attach(town: &Town, port: Channel, session_id: &str) -> Result<Attached, Status> {
    let (says, frames) = mpsc::channel(8);
    let open = Open {
        presence: false,
        session_id: session_id.to_owned(),
        ..Open::default()
    };
    let frame = Some(Says::Open(open));
    says.send(ClientFrame { frame }).await.unwrap();
    let request = town.call(ReceiverStream::new(frames));
    let mut hears = SessionsClient::new(port)
        .attach(request)
        .await?
        .into_inner();
    match hears.message().await?.and_then(|first| first.frame) {
        Some(Frame::Opened(opened)) => Ok(Attached {
            says,
            hears,
            opened,
        }),
        other => panic!("{other:?} before Opened"),
    }
}

/// Hears until an event of this type, and gives the status that ended the stream before it, if any.
async fn until(attached: &mut Attached, event_type: &str) -> Result<(), Status> {
    loop {
        match attached.hears.message().await?.and_then(|f| f.frame) {
            Some(Frame::Event(event)) if event.r#type == event_type => return Ok(()),
            Some(_) => {}
            None => panic!("the stream ended without a word before {event_type}"),
        }
    }
}

fn prompt(request_id: &str) -> ClientFrame {
    ClientFrame {
        frame: Some(Says::Prompt(Prompt {
            request_id: request_id.to_owned(),
            // fails, as there is no project: a whole turn all the same
            task_json: r#"{"task":"explain","target":"Shop"}"#.to_owned(),
            ..Prompt::default()
        })),
    }
}

fn code(status: &Status) -> &str {
    let code = status.metadata().get(CODE_HEADER);
    code.map_or("none", |code| code.to_str().unwrap())
}

#[tokio::test(flavor = "multi_thread")]
async fn a_turn_passes_through_another_node() {
    let town = Town::start().await;
    let id = session(&town).await;
    let mut attached = attach(&town, town.near.client_port(), &id).await.unwrap();
    let direct = &town.owner.services.client_address;
    assert_eq!(&attached.opened.owner_hint, direct);
    attached.says.send(prompt("p1")).await.unwrap();
    until(&mut attached, "turn_finished").await.unwrap();
    let direct = attach(&town, town.owner.client_port(), &id).await.unwrap();
    assert_eq!(direct.opened.owner_hint, "", "who is there already stays");
}

#[tokio::test(flavor = "multi_thread")]
async fn an_owner_that_dies_costs_one_retryable_end() {
    let mut town = Town::start().await;
    let id = session(&town).await;
    let mut attached = attach(&town, town.near.client_port(), &id).await.unwrap();
    town.owner.die();
    let ended = until(&mut attached, "turn_finished").await.unwrap_err();
    assert_eq!(code(&ended), "unavailable", "{ended}");
    assert!(attached.hears.message().await.unwrap().is_none());

    // the client attaches again, while it still is to be found out who leads now
    let (port, near) = (town.near.client_port(), &town.near);
    let again = attach(&town, port, &id);
    let elected = async {
        near.believes(None);
        tokio::task::yield_now().await;
        near.believes(Some(NEAR));
    };
    let (again, ()) = tokio::join!(again, elected);
    let mut again = again.unwrap();
    again.says.send(prompt("p1")).await.unwrap();
    until(&mut again, "turn_finished").await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_refusal_of_the_owner_comes_in_its_own_words() {
    let town = Town::start().await;
    let unknown = uuid::Uuid::now_v7().to_string();
    let port = town.near.client_port();
    let refused = attach(&town, port, &unknown).await.err().unwrap();
    assert_eq!(refused.code(), Code::NotFound);
    assert_eq!(code(&refused), "not_found");
    assert_eq!(refused.message(), format!("there is no session {unknown}"));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_session_is_archived_where_it_is_worked_on() {
    let town = Town::start().await;
    let id = session(&town).await;
    let archive = ArchiveSessionRequest {
        request_id: "a1".to_owned(),
        session_id: id,
    };
    let mut near = SessionsClient::new(town.near.client_port());
    let archived = near.archive(town.call(archive.clone())).await.unwrap();
    assert_eq!(archived.into_inner().state, "archived");

    // two nodes that each believe the other: the call ends instead of going round
    town.owner.believes(Some(NEAR));
    town.near.believes(Some(OWNER));
    let refused = near.archive(town.call(archive)).await.unwrap_err();
    assert_eq!(code(&refused), "unavailable");
}

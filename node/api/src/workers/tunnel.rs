//! The node's half of a pod's proxy: it dials only what the policy lists for the worker's running call.

use crate::services::Services;
use crate::tasks::computing;
use aiex_governance::Refusal;
use aiex_proto::code::ErrorCode;
use aiex_proto::v1::TunnelFrame;
use futures_util::stream::{self, BoxStream, StreamExt as _};
use std::sync::Arc;
use std::time::Duration;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio::time::timeout;
use tonic::{Status, Streaming};

const DIAL_WITHIN: Duration = Duration::from_secs(10);
const CHUNK_BYTES: usize = 32 << 10;

pub(crate) type TunnelFrames = BoxStream<'static, Result<TunnelFrame, Status>>;

pub(crate) async fn dial(destination: String, hosts: Vec<String>) -> Result<TcpStream, Refusal> {
    let denied = |cause| Refusal::new(ErrorCode::PermissionDenied, cause, "see: aiex show policy");
    let addresses = computing(move || aiex_destination::listed_addresses(&destination, &hosts))
        .await?
        .map_err(denied)?;
    if addresses
        .iter()
        .map(|it| it.ip().to_canonical())
        .any(|it| it.is_loopback() || it.is_unspecified())
    {
        return Err(denied(
            "a worker may not connect to the node's loopback address".to_owned(),
        ));
    }
    let dialled = timeout(DIAL_WITHIN, TcpStream::connect(&addresses[..]))
        .await
        .unwrap_or_else(|late| Err(late.into()));
    dialled.map_err(|error| {
        Refusal::new(
            ErrorCode::Unavailable,
            format!("the node cannot connect to the host that the worker requested: {error}"),
            "check that the host is up, and that the nodes' network policy allows it",
        )
    })
}

/// Ends when the host hangs up, the worker's token ends, or no command could still be running.
pub(crate) fn carry(
    services: &Services,
    token_id: String,
    host: TcpStream,
    mut frames: Streaming<TunnelFrame>,
) -> TunnelFrames {
    let (reader, mut writer) = host.into_split();
    let (tokens, stopping) = (Arc::clone(&services.tokens), services.stopping());
    let sending = async move {
        while let Ok(Some(frame)) = frames.message().await
            && writer.write_all(&frame.data).await.is_ok()
        {}
        drop(writer);
        std::future::pending::<()>().await;
    };
    let ended = async move {
        tokio::select! {
            _ = timeout(aiex_tool_calls::RunCommand::TIMEOUT_MAX, sending) => {}
            _ = tokens.ended(&token_id) => {}
            () = stopping.cancelled() => {}
        }
    };
    let received = stream::unfold(reader, |mut reader| async move {
        let mut data = Vec::with_capacity(CHUNK_BYTES);
        reader
            .read_buf(&mut data)
            .await
            .ok()
            .filter(|length| *length > 0)?;
        Some((
            Ok(TunnelFrame {
                data: data.into(),
                ..Default::default()
            }),
            reader,
        ))
    });
    received.take_until(ended).boxed()
}

//! Unary calls on encoded messages. The generated clients would compile the whole gRPC stack once for each method.

use crate::Error;
use crate::call::CallMode;
use crate::client::{Client, MESSAGE_BYTES_MAX};
use bytes::{Buf as _, BufMut as _, Bytes};
use futures_util::future::BoxFuture;
use tonic::codec::{Codec, DecodeBuf, Decoder, EncodeBuf, Encoder};
use tonic::codegen::http::uri::PathAndQuery;
use tonic::transport::Channel;
use tonic::{Request, Response, Status};

impl Client {
    /// Calls what the generated `client` calls in its function `method`.
    pub(crate) fn call_encoded(
        &self,
        mode: CallMode,
        client: &str,
        method: &'static str,
        message: Bytes,
    ) -> BoxFuture<'_, Result<Bytes, Error>> {
        let path = method_path(client, method);
        let call = move |channel, request| send(channel, path.clone(), request);
        Box::pin(self.call(mode, message, call))
    }
}

/// `AdminClient` and `who_am_i` give `/aiex.v1.Admin/WhoAmI`.
pub(crate) fn method_path(client: &str, method: &str) -> String {
    let mut path = format!("/aiex.v1.{}/", client.trim_end_matches("Client"));
    for mut word in method.split('_').map(str::chars) {
        path.extend(word.next().map(|first| first.to_ascii_uppercase()));
        path.extend(word);
    }
    path
}

pub(crate) fn undecodable(error: &prost::DecodeError) -> Error {
    Status::internal(error.to_string()).into()
}

async fn send(
    channel: Channel,
    path: String,
    request: Request<Bytes>,
) -> Result<Response<Bytes>, Status> {
    let path = PathAndQuery::try_from(path).map_err(|error| Status::internal(error.to_string()))?;
    let mut grpc = tonic::client::Grpc::new(channel).max_decoding_message_size(MESSAGE_BYTES_MAX);
    let ready = grpc.ready().await;
    ready.map_err(|error| Status::unknown(format!("the connection is not ready: {error}")))?;
    grpc.unary(request, path, BytesCodec).await
}

struct BytesCodec;

impl Codec for BytesCodec {
    type Encode = Bytes;
    type Decode = Bytes;
    type Encoder = Self;
    type Decoder = Self;

    fn encoder(&mut self) -> Self {
        Self
    }

    fn decoder(&mut self) -> Self {
        Self
    }
}

impl Encoder for BytesCodec {
    type Item = Bytes;
    type Error = Status;

    fn encode(&mut self, message: Bytes, buffer: &mut EncodeBuf<'_>) -> Result<(), Status> {
        buffer.put(message);
        Ok(())
    }
}

impl Decoder for BytesCodec {
    type Item = Bytes;
    type Error = Status;

    fn decode(&mut self, buffer: &mut DecodeBuf<'_>) -> Result<Option<Bytes>, Status> {
        Ok(Some(buffer.copy_to_bytes(buffer.remaining())))
    }
}

//! The calls about workers.

use super::{Client, service, unary};
use crate::Error;
use aiex_proto::v1::workers_client::WorkersClient;
use aiex_proto::v1::{
    GetPackRequest, GetSeedRequest, PutSeedRequest, SeedPart, ShowWorkerRequest, TreePack,
    TunnelFrame, UpdateWorkerRequest, WorkerStatus,
};
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _};
use tokio::sync::mpsc;
use tokio_stream::StreamExt as _;
use tokio_stream::wrappers::ReceiverStream;
use tonic::transport::Channel;

const TUNNEL_CHUNK_BYTES: usize = 32 << 10;

unary! {
    /// Says where a session's worker stands.
    Idempotent WorkersClient.show_worker(ShowWorkerRequest) -> WorkerStatus;
    /// Sends a session, takes it back, or brings the news of its worker.
    Idempotent WorkersClient.update_worker(UpdateWorkerRequest) -> WorkerStatus;
    /// Reads a part of a session's trees.
    Idempotent WorkersClient.get_pack(GetPackRequest) -> TreePack;
    /// Writes an entry of the seed cache.
    Idempotent WorkersClient.put_seed(PutSeedRequest) -> SeedPart;
    /// Reads an entry of the seed cache.
    Idempotent WorkersClient.get_seed(GetSeedRequest) -> SeedPart;
}

impl Client {
    /// Has the node connect to a host. The future that it gives carries the bytes until the host hangs up.
    ///
    /// # Errors
    /// Why the node did not connect.
    pub async fn open_tunnel<S: AsyncRead + AsyncWrite>(
        &self,
        first: TunnelFrame,
        local: S,
    ) -> Result<impl Future<Output = ()> + use<S>, Error> {
        let (outgoing, queue) = mpsc::channel(4);
        let request = self
            .call_ids()
            .request(tokio_stream::once(first).chain(ReceiverStream::new(queue)));
        let (channel, _) = self.channel().await?;
        let mut incoming = service!(WorkersClient, channel)
            .open_tunnel(request)
            .await?
            .into_inner();
        let (mut reader, mut writer) = tokio::io::split(local);
        let sending = async move {
            let mut chunk = vec![0; TUNNEL_CHUNK_BYTES];
            while let Ok(length @ 1..) = reader.read(&mut chunk).await {
                if outgoing
                    .send(TunnelFrame {
                        data: chunk[..length].to_vec().into(),
                        ..Default::default()
                    })
                    .await
                    .is_err()
                {
                    break;
                }
            }
            drop(outgoing);
            std::future::pending::<()>().await;
        };
        let receiving = async move {
            while let Ok(Some(frame)) = incoming.message().await
                && writer.write_all(&frame.data).await.is_ok()
            {}
        };
        Ok(async move {
            tokio::select! { () = sending => {} () = receiving => {} }
        })
    }
}

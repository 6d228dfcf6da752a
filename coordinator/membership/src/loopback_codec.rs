//! Gossip messages to bytes and back. The library keeps its encoding private to its UDP socket, so they take a turn
//! through one on the loopback. To be dropped when it offers the encoding itself.

use std::{
    net::{Ipv4Addr, SocketAddr},
    time::Duration,
};

use chitchat::{
    ChitchatEnvelope,
    transport::{RecvOutcome, Socket, Transport as _, UdpTransport},
};
use tokio::{
    net::UdpSocket,
    time::{Instant, timeout, timeout_at},
};

/// The library says nothing of a datagram that it cannot decode.
const BACK_WITHIN: Duration = Duration::from_millis(200);

pub(crate) struct LoopbackCodec {
    library: Box<dyn Socket>,
    /// Our end. Dropped after a turn that failed, so that nothing late is taken for the next message.
    ours: Option<UdpSocket>,
    /// Where the datagram under way was handed in, who sent it, and until when it is waited for.
    decoding: Option<(SocketAddr, SocketAddr, Instant)>,
}

impl LoopbackCodec {
    pub(crate) async fn open() -> anyhow::Result<Self> {
        Ok(Self {
            library: UdpTransport.open((Ipv4Addr::LOCALHOST, 0).into()).await?,
            ours: None,
            decoding: None,
        })
    }

    /// Returns how much of `buffer` it filled.
    pub(crate) async fn encode(
        &mut self,
        envelope: ChitchatEnvelope,
        buffer: &mut [u8],
    ) -> anyhow::Result<usize> {
        let ours = self.take_ours().await?;
        self.library.send(ours.local_addr()?, envelope).await?;
        let length = timeout(BACK_WITHIN, ours.recv(buffer)).await??;
        self.ours = Some(ours);
        Ok(length)
    }

    /// A failure loses the datagram, as the network may.
    pub(crate) async fn begin_decoding(&mut self, datagram: &[u8], sender: SocketAddr) {
        if let Ok(ours) = self.take_ours().await
            && let Ok(via) = ours.local_addr()
            && ours.send(datagram).await.is_ok()
        {
            (self.ours, self.decoding) = (
                Some(ours),
                Some((via, sender, Instant::now() + BACK_WITHIN)),
            );
        }
    }

    /// The message under way, if any. Cancel-safe.
    pub(crate) async fn decoded(&mut self) -> Option<RecvOutcome> {
        let (via, from_addr, until) = self.decoding?;
        while let Ok(Ok(message)) = timeout_at(until, self.library.recv()).await {
            // other programs of this machine can reach the library's port
            if message.from_addr == via {
                self.decoding = None;
                return Some(RecvOutcome {
                    from_addr,
                    ..message
                });
            }
        }
        (self.ours, self.decoding) = (None, None);
        None
    }

    async fn take_ours(&mut self) -> anyhow::Result<UdpSocket> {
        if let Some(ours) = self.ours.take() {
            return Ok(ours);
        }
        let ours = UdpSocket::bind((Ipv4Addr::LOCALHOST, 0)).await?;
        ours.connect(self.library.local_addr()?).await?;
        Ok(ours)
    }
}

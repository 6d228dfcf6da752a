//! Gossip over UDP with an authentication code behind each datagram, where older releases do not look.
//!
//! While the key is replaced there are two codes, the second over the first too, and either is enough.
//!
//! Not encrypted. A replayed datagram is harmless: gossip only takes what is newer than what it has.

use std::{fmt, io::ErrorKind, iter::successors, net::SocketAddr, sync::Arc};

use async_trait::async_trait;
use chitchat::{
    ChitchatEnvelope,
    transport::{RecvOutcome, SendOutcome, Socket, Transport},
};
use tokio::net::UdpSocket;

use crate::{loopback_codec::LoopbackCodec, metrics};

const DATAGRAM_BYTES_MAX: usize = 65_507;
const CODES_MAX: usize = 2;

/// Gives the keys that a node holds now: one, or two while the cluster's secret is replaced.
#[derive(Clone)]
pub struct GossipKeys(pub Arc<dyn Fn() -> Vec<[u8; 32]> + Send + Sync>);

impl fmt::Debug for GossipKeys {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("GossipKeys")
    }
}

/// The transport of a cluster whose nodes share a key.
#[derive(Clone)]
pub struct AuthenticatedUdp {
    keys: GossipKeys,
    is_required: Arc<dyn Fn() -> bool + Send + Sync>,
}

impl AuthenticatedUdp {
    /// Always sends the code, and drops datagrams without it once `is_required` says that every node sends it.
    pub fn new(keys: GossipKeys, is_required: impl Fn() -> bool + Send + Sync + 'static) -> Self {
        Self {
            keys,
            is_required: Arc::new(is_required),
        }
    }

    fn accepts(&self, datagram: &[u8]) -> bool {
        let (keys, split) = (
            self.keys.0(),
            <[u8]>::split_last_chunk::<{ blake3::OUT_LEN }>,
        );
        let mut codes = successors(split(datagram), |(message, _)| split(message)).take(CODES_MAX);
        // `blake3::Hash` compares in constant time
        codes.any(|(message, code)| {
            keys.iter()
                .any(|key| blake3::keyed_hash(key, message) == *code)
        }) || !(self.is_required)()
    }
}

#[async_trait]
impl Transport for AuthenticatedUdp {
    async fn open(&self, address: SocketAddr) -> anyhow::Result<Box<dyn Socket>> {
        Ok(Box::new(AuthenticatedSocket {
            socket: UdpSocket::bind(address).await?,
            transport: self.clone(),
            codec: LoopbackCodec::open().await?,
            buffer: vec![0; DATAGRAM_BYTES_MAX],
        }))
    }
}

struct AuthenticatedSocket {
    socket: UdpSocket,
    transport: AuthenticatedUdp,
    codec: LoopbackCodec,
    buffer: Vec<u8>,
}

#[async_trait]
impl Socket for AuthenticatedSocket {
    fn local_addr(&self) -> anyhow::Result<SocketAddr> {
        Ok(self.socket.local_addr()?)
    }

    async fn send(
        &mut self,
        to: SocketAddr,
        envelope: ChitchatEnvelope,
    ) -> anyhow::Result<SendOutcome> {
        let length = self.codec.encode(envelope, &mut self.buffer).await?;
        let mut datagram = self.buffer[..length].to_vec();
        for key in self.transport.keys.0() {
            datagram.extend(blake3::keyed_hash(&key, &datagram).as_bytes());
        }
        Ok(SendOutcome {
            num_bytes_sent: self.socket.send_to(&datagram, to).await?,
        })
    }

    /// Cancel-safe.
    async fn recv(&mut self) -> anyhow::Result<RecvOutcome> {
        use ErrorKind::{ConnectionRefused, ConnectionReset, OutOfMemory};
        loop {
            if let Some(message) = self.codec.decoded().await {
                return Ok(message);
            }
            let (length, from) = match self.socket.recv_from(&mut self.buffer).await {
                Err(error)
                    if matches!(
                        error.kind(),
                        ConnectionRefused | ConnectionReset | OutOfMemory
                    ) =>
                {
                    continue;
                }
                received => received?,
            };
            let datagram = &self.buffer[..length];
            if self.transport.accepts(datagram) {
                self.codec.begin_decoding(datagram, from).await;
            } else {
                ::metrics::counter!(metrics::UNAUTHENTICATED_TOTAL).increment(1);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use chitchat::{ChitchatMessage, ProtocolVersion, transport::UdpTransport};

    /// Which of the senders, who send in this order, the receiver hears first.
    async fn first_heard(receiver: &dyn Transport, senders: &[&dyn Transport]) -> Option<usize> {
        let any = SocketAddr::from(([127, 0, 0, 1], 0));
        let (mut receiver, mut sockets) = (receiver.open(any).await.unwrap(), Vec::new());
        for sender in senders {
            let mut socket = sender.open(any).await.unwrap();
            let envelope = ChitchatEnvelope {
                version: ProtocolVersion::V0,
                message: ChitchatMessage::BadCluster,
            };
            socket
                .send(receiver.local_addr().unwrap(), envelope)
                .await
                .unwrap();
            sockets.push(socket);
        }
        let from = receiver.recv().await.unwrap().from_addr;
        sockets
            .iter()
            .position(|socket| socket.local_addr().unwrap() == from)
    }

    fn holding(keys: &[u8], is_required: bool) -> AuthenticatedUdp {
        let keys: Vec<_> = keys.iter().map(|key| [*key; 32]).collect();
        AuthenticatedUdp::new(GossipKeys(Arc::new(move || keys.clone())), move || {
            is_required
        })
    }

    #[tokio::test]
    async fn one_shared_key_is_enough() {
        let (stranger, both) = (holding(&[3, 4], true), holding(&[1, 2], true));
        for one in [holding(&[1], true), holding(&[2], true)] {
            assert_eq!(first_heard(&one, &[&stranger, &both]).await, Some(1));
            assert_eq!(first_heard(&both, &[&stranger, &one]).await, Some(1));
        }
    }

    #[tokio::test]
    async fn gossip_without_the_key_is_dropped_once_all_nodes_are_upgraded() {
        let keyed = |key, is_required| holding(&[key], is_required);
        let senders: [&dyn Transport; 3] = [&UdpTransport, &keyed(2, true), &keyed(1, true)];
        assert_eq!(first_heard(&keyed(1, true), &senders).await, Some(2));
        assert_eq!(first_heard(&keyed(1, false), &senders).await, Some(0));
        assert_eq!(
            first_heard(&UdpTransport, &[senders[2], senders[0]]).await,
            Some(0)
        );
    }
}

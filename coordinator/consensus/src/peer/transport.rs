//! The transport under the peer link: TCP, or the network of a simulation.

use std::{
    fmt, io,
    net::SocketAddr,
    os::fd::AsFd as _,
    pin::Pin,
    task::{Context, Poll},
};

use futures_util::FutureExt as _;
use hyper_util::rt::TokioIo;
use std::sync::Arc;
use tokio::{io::DuplexStream, net::TcpListener, sync::mpsc};
use tonic::{
    codegen::{Service, http::Uri},
    transport::{Channel, Endpoint, Error},
};

use super::PeerSecurity;

/// A connection in the making.
pub type Connecting = Pin<Box<dyn Future<Output = io::Result<DuplexStream>> + Send>>;

/// Connections that a simulation makes itself, to delay and cut them. The protocol over them is that over TCP.
pub trait SimulatedNetwork: fmt::Debug + Send + Sync + 'static {
    /// Connects to `address`, `host:port`.
    fn dial(&self, address: &str) -> Connecting;

    /// Takes connections to `address`; port 0 means any free one.
    ///
    /// # Errors
    /// What the machine would say to a taken port.
    fn listen(&self, address: SocketAddr) -> io::Result<PeerListener>;
}

/// Where the connections of peers come in.
#[derive(Debug)]
pub enum PeerListener {
    /// From the machine.
    Tcp(TcpListener),
    /// From a simulation: where it listens, and what arrives there.
    Simulated(SocketAddr, mpsc::Receiver<DuplexStream>),
}

impl From<TcpListener> for PeerListener {
    fn from(listener: TcpListener) -> Self {
        Self::Tcp(listener)
    }
}

impl PeerListener {
    /// Returns a second handle on the same port, which stays bound until both are dropped.
    ///
    /// # Errors
    /// What the machine says; a simulated port has one handle only.
    pub fn try_clone(&self) -> io::Result<Self> {
        match self {
            Self::Tcp(listener) => {
                let socket = listener.as_fd().try_clone_to_owned()?;
                TcpListener::from_std(socket.into()).map(Self::Tcp)
            }
            Self::Simulated(..) => Err(io::ErrorKind::Unsupported.into()),
        }
    }

    /// Returns where it listens, its real port included.
    ///
    /// # Errors
    /// What the machine says.
    pub fn local_addr(&self) -> io::Result<SocketAddr> {
        match self {
            Self::Tcp(listener) => listener.local_addr(),
            Self::Simulated(address, _) => Ok(*address),
        }
    }
}

impl PeerSecurity {
    /// Listens on `address`; port 0 takes any free one.
    ///
    /// # Errors
    /// What the machine says, to a taken port for instance.
    pub async fn listen(&self, address: SocketAddr) -> io::Result<PeerListener> {
        match self {
            Self::Simulated(network) => network.listen(address),
            Self::Tls(_) | Self::Minted(_) | Self::Insecure => {
                TcpListener::bind(address).await.map(Into::into)
            }
        }
    }

    /// Connects to `endpoint`, which this protection made.
    pub(super) async fn connect(&self, endpoint: &Endpoint) -> Result<Channel, Error> {
        match self {
            Self::Simulated(network) => {
                endpoint
                    .connect_with_connector(SimulatedConnector::of(network))
                    .await
            }
            Self::Tls(_) | Self::Minted(_) | Self::Insecure => endpoint.connect().await,
        }
    }

    /// As [`PeerSecurity::connect`], when it is first used and whenever it broke.
    pub(super) fn connect_lazy(&self, endpoint: &Endpoint) -> Channel {
        match self {
            Self::Simulated(network) => {
                endpoint.connect_with_connector_lazy(SimulatedConnector::of(network))
            }
            Self::Tls(_) | Self::Minted(_) | Self::Insecure => endpoint.connect_lazy(),
        }
    }
}

/// [`SimulatedNetwork`] as the transport wants them.
struct SimulatedConnector(Arc<dyn SimulatedNetwork>);

impl SimulatedConnector {
    fn of(network: &Arc<dyn SimulatedNetwork>) -> Self {
        Self(Arc::clone(network))
    }
}

impl Service<Uri> for SimulatedConnector {
    type Response = TokioIo<DuplexStream>;
    type Error = io::Error;
    type Future = Pin<Box<dyn Future<Output = io::Result<Self::Response>> + Send>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, uri: Uri) -> Self::Future {
        let address = uri.authority().map_or("", |authority| authority.as_str());
        let connecting = self.0.dial(address);
        connecting.map(|handle| handle.map(TokioIo::new)).boxed()
    }
}

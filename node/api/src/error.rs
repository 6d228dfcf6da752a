//! Why the edge did not serve.

/// Failures of the ports themselves; a call's own failures are its status.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    #[error("a listening port of the node stopped unexpectedly")]
    Serve(#[source] std::io::Error),
    #[error("could not load the gRPC reflection descriptors")]
    Reflection(#[source] tonic_reflection::server::Error),
    #[error("could not set up TLS on the client port: {0}")]
    Tls(String),
}

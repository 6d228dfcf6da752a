//! Why a destination has no address to dial.

#[derive(Debug, thiserror::Error)]
pub enum Error {
    #[error("its name resolves to an internal address")]
    InternalAddress,
    #[error(transparent)]
    Lookup(#[from] std::io::Error),
}

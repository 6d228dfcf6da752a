//! The one thread of this crate.

/// Writes the spool. Owner: the spool. Ends: when that is dropped.
pub(crate) fn spool_writer(work: impl FnOnce() + Send + 'static) -> std::io::Result<()> {
    std::thread::Builder::new()
        .name("audit-spool".to_owned())
        .spawn(work)
        .map(drop)
}

//! `aiex import session FILE`

use super::json_replies;
use crate::args::ImportSession;
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use aiex_proto::code::ErrorCode;
use aiex_proto::v1::DocumentChunk;
use bytes::Bytes;
use std::fs::File;
use std::io::Read;
use std::path::Path;

/// Largest document.
const DOCUMENT_BYTES_MAX: u64 = 256 << 20;
/// The node joins the chunks, so they may end within a line.
const CHUNK_BYTES: usize = 256 << 10;

pub(super) fn run(invocation: &Invocation, args: &ImportSession) -> Result<Exit, Error> {
    let document = if args.file == Path::new("-") {
        read(std::io::stdin(), &args.file)?
    } else {
        let path = invocation.environment.cwd.join(&args.file);
        let file = File::open(&path).map_err(|error| Error::file("read", &args.file, &error))?;
        read(file, &args.file)?
    };
    let chunks = Vec::from_iter(document.chunks(CHUNK_BYTES).map(|part| DocumentChunk {
        data: document.slice_ref(part),
    }));
    let summary = invocation.call(async |client| Ok(client.import(chunks).await?))?;
    invocation
        .output
        .either(&json_replies::derived(&summary), |_| {
            summary.session_id.clone()
        })?;
    Ok(Exit::Done)
}

fn read(source: impl Read, shown: &Path) -> Result<Bytes, Error> {
    let mut document = Vec::new();
    source
        .take(DOCUMENT_BYTES_MAX + 1)
        .read_to_end(&mut document)
        .map_err(|error| Error::file("read", shown, &error))?;
    if document.len() as u64 > DOCUMENT_BYTES_MAX {
        return Err(Error::refused(
            ErrorCode::LimitReached,
            format!(
                "{} is larger than {DOCUMENT_BYTES_MAX} bytes",
                shown.display()
            ),
            "fork the session at an earlier event and export the fork",
        ));
    }
    if document.is_empty() {
        return Err(Error::refused(
            ErrorCode::InvalidArgument,
            format!("{} is empty", shown.display()),
            "create a session export with: aiex export session -o FILE",
        ));
    }
    Ok(document.into())
}

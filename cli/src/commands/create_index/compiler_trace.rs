//! What a trace of the compiler adds to the texts: calls that macros write.

use crate::code_graph::graph_of;
use crate::commands::analyze_code::Sources;
use crate::error::Error;
use crate::invocation::{Invocation, Workplace};
use aiex_analysis::{TracedCall, TracedCalls, TracedFile, read_trace};
use aiex_executor::source_hashes::FILE_BYTES_MAX;
use aiex_proto::code::ErrorCode;
use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

/// Largest trace: some millions of calls.
const TRACE_BYTES_MAX: u64 = 512 << 20;

/// Remembers the calls of a trace that no text shows, for this index and later ones. Gives their number.
///
/// The trace must be as old as the compiling: what was changed later is another text.
pub(super) fn keep(
    invocation: &Invocation,
    workplace: &Workplace,
    file: &Path,
) -> Result<usize, Error> {
    invocation.output.progress("reading the compiler trace");
    let (text, traced_at) = read(&invocation.environment.cwd.join(file))?;
    let root = &workplace.project.root;
    let sources = Sources::read(Path::new("."), root)?;
    let mut calls = by_file(&text, &invocation.environment.cwd, root);
    calls.retain(|path, _| !is_newer(&root.join(path), traced_at));
    let traced = unwritten(&sources.files, &calls);
    let json = serde_json::to_vec(&traced).map_err(|error| Error::internal(error.to_string()))?;
    if json.len() as u64 > FILE_BYTES_MAX {
        return Err(Error::refused(
            ErrorCode::LimitReached,
            format!(
                "the compiler's call trace has {} bytes; the limit is {FILE_BYTES_MAX}",
                json.len()
            ),
            "index without the compiler's call trace: omit --calls (mix ai.index: --trace)",
        ));
    }
    workplace.state.remember_traced_calls(&json)?;
    Ok(traced.values().map(|file| file.calls.len()).sum())
}

fn read(place: &Path) -> Result<(String, SystemTime), Error> {
    let failed = |error| Error::file("read", place, &error);
    let metadata = fs::metadata(place).map_err(failed)?;
    if !metadata.is_file() || metadata.len() > TRACE_BYTES_MAX {
        return Err(Error::usage(
            format!("{} is not a compiler trace", place.display()),
            "mix ai.index --trace writes a compiler trace and passes it to aiex",
        ));
    }
    let text = fs::read_to_string(place).map_err(failed)?;
    Ok((text, metadata.modified().map_err(failed)?))
}

fn is_newer(place: &Path, than: SystemTime) -> bool {
    let changed = fs::metadata(place).and_then(|metadata| metadata.modified());
    changed.is_ok_and(|changed| changed > than)
}

/// The calls by their file's path in the project. A trace names files as seen from where Mix ran.
fn by_file(text: &str, cwd: &Path, root: &Path) -> BTreeMap<String, Vec<TracedCall>> {
    let cwd = cwd.canonicalize().unwrap_or_else(|_| PathBuf::from(cwd));
    let inside = cwd.strip_prefix(root).unwrap_or(Path::new(""));
    let mut calls: BTreeMap<String, Vec<TracedCall>> = BTreeMap::new();
    for (path, call) in read_trace(text) {
        let path = inside.join(path).to_string_lossy().into_owned();
        calls.entry(path).or_default().push(call);
    }
    calls
}

/// Those calls that the texts do not show themselves.
fn unwritten(
    sources: &BTreeMap<String, String>,
    calls: &BTreeMap<String, Vec<TracedCall>>,
) -> TracedCalls {
    let mut graph = graph_of(sources);
    let mut traced = TracedCalls::new();
    for (path, calls) in calls {
        let Some(text) = sources.get(path) else {
            continue;
        };
        let calls: Vec<TracedCall> = graph.trace(path, calls).into_iter().cloned().collect();
        if !calls.is_empty() {
            let hash = blake3::hash(text.as_bytes()).to_hex().to_string();
            traced.insert(
                path.clone(),
                TracedFile {
                    recorded: Vec::new(),
                    hash,
                    calls,
                    generated: None,
                },
            );
        }
    }
    traced
}

//! Sends the sources of the project that the cluster does not have.

use crate::declare_files::declare;
use crate::error::Error;
use crate::now_unix_ms;
use crate::project_state::ProjectState;
use crate::rule_files::{FoundRules, PersonalPlaces};
use crate::source_hashes::{self, SourceFile, Tree};
use crate::{ExcludedFiles, Notice};
use aiex_analysis::TRACED_CALLS_PATH;
use aiex_client::Client;
use aiex_contract::{ClosedFiles, RULE_FILES_PATH};
use aiex_proto::code::ErrorCode;
use aiex_proto::v1::{FileContent, FileEntry, SyncRequest};
use serde::de::IgnoredAny;
use std::collections::{BTreeMap, HashSet};
use std::path::{Path, PathBuf};

/// Bytes after which an upload is sent; far below the contract's limit, so that progress shows.
const BATCH_BYTES_MAX: u64 = 16 << 20;
/// Files of one upload.
const BATCH_FILES_MAX: usize = 512;
/// Walks before a tree that keeps changing is given up.
const WALKS_MAX: u32 = 3;
/// Left-out files that are named; the rest is counted.
const SKIPPED_NAMED_MAX: usize = 3;

/// The working tree whose sources are sent.
#[derive(Debug, Clone, Copy)]
pub struct WorkingTree<'t> {
    /// Its name across machines.
    pub project: &'t str,
    pub root: &'t Path,
    pub exclude: &'t ExcludedFiles,
    pub state: &'t ProjectState,
    pub person: &'t PersonalPlaces,
}

/// Declares the files, sends what is missing, and returns the name of the snapshot and the files that the policy kept
/// out of it.
///
/// # Errors
/// What the walk or the cluster refused; `Conflict` when files keep changing under the walk.
pub async fn send_sources(
    client: &Client,
    place: WorkingTree<'_>,
    tell: &impl Fn(Notice<'_>),
) -> Result<(String, ClosedFiles), Error> {
    let mut closed = ClosedFiles::default();
    for walk in 0..WALKS_MAX {
        tell(Notice::Progress("reading the project"));
        let (tree, rule_list, importers) = walk_tree(place, closed).await?;
        if walk == 0 {
            for warning in place.exclude.warnings(place.root) {
                tell(Notice::Warning(&warning));
            }
            tell_skipped(&tree, tell);
            if let Some(warning) = place.person.purpose.warning_about(&rule_list) {
                tell(Notice::Warning(&warning));
            }
        }
        tell(Notice::Progress("comparing with the cluster"));
        let request = SyncRequest {
            project: place.project.to_owned(),
            files: entries(&tree.files),
        };
        let reply = declare(client, place.state, request).await?;
        closed = serde_json::from_str(&reply.closed_json).unwrap_or_default();
        // what an unreadable rule file imports stays here, too
        if importers.iter().any(|it| closed.covers(it)) {
            continue;
        }
        let missing: HashSet<[u8; 32]> = reply
            .missing
            .iter()
            .filter_map(|hash| hash.as_ref().try_into().ok())
            .collect();
        if upload(
            client,
            SourceLocations::new(place, rule_list),
            &tree.files,
            missing,
            tell,
        )
        .await?
        {
            return Ok((reply.workspace_id, closed));
        }
    }
    Err(Error::refused(
        ErrorCode::Conflict,
        "files of the project keep changing while they are read",
        "stop the program that is writing the files (a build, a generator) and try again",
    ))
}

/// Also gives the content of [`RULE_FILES_PATH`], and the rule files that import others.
async fn walk_tree(
    place: WorkingTree<'_>,
    closed: ClosedFiles,
) -> Result<(Tree, Vec<u8>, Vec<String>), Error> {
    let root = place.root.to_owned();
    let exclude = place.exclude.clone();
    let state = place.state.clone();
    let person = place.person.clone();
    blocking(move || {
        let known = state.hashes();
        let now_ns = now_unix_ms().saturating_mul(1_000_000);
        let mut tree = Tree::walk(&root, &exclude, &known, now_ns)?;
        tree.files.extend(traced_calls(&state, &exclude));
        if tree.hashes != known {
            state.remember_hashes(&tree.hashes)?;
        }
        let rules = FoundRules::find(&root, &exclude, &person, &closed);
        let importers = rules.importers.clone();
        let rule_list = add_rules(&mut tree, rules);
        Ok((tree, rule_list, importers))
    })
    .await
}

/// The walk follows no link, and takes few Markdown files.
fn add_rules(tree: &mut Tree, rules: FoundRules) -> Vec<u8> {
    let list = rules.list_json();
    tree.files
        .retain(|file| !rules.sources.iter().any(|it| it.path == file.path));
    tree.files.extend(rules.sources);
    tree.files
        .extend(list.as_ref().map(|it| SourceFile::of(RULE_FILES_PATH, it)));
    tree.files.sort_by(|a, b| a.path.cmp(&b.path));
    tree.skipped
        .retain(|file| !rules.skipped.iter().any(|it| it.path == file.path));
    tree.skipped.splice(..0, rules.skipped);
    list.unwrap_or_default()
}

/// What the compiler saw goes with the sources, as one more file.
fn traced_calls(state: &ProjectState, exclude: &ExcludedFiles) -> Option<SourceFile> {
    let content = source_hashes::read(&state.traced_calls_file()).ok()?;
    if !exclude.is_empty() {
        // it may be older than the rule that excludes one of its files
        let files: BTreeMap<PathBuf, IgnoredAny> = serde_json::from_slice(&content).ok()?;
        if files.keys().any(|path| exclude.covers(path)) {
            return None;
        }
    }
    Some(SourceFile::of(TRACED_CALLS_PATH, &content))
}

/// Where the contents of files are read.
#[derive(Debug, Clone)]
struct SourceLocations {
    root: PathBuf,
    traced_calls: PathBuf,
    rule_list: Vec<u8>,
}

impl SourceLocations {
    fn new(place: WorkingTree<'_>, rule_list: Vec<u8>) -> Self {
        Self {
            root: place.root.to_owned(),
            traced_calls: place.state.traced_calls_file(),
            rule_list,
        }
    }

    fn read(&self, path: &str) -> Option<Vec<u8>> {
        match path {
            RULE_FILES_PATH => Some(self.rule_list.clone()),
            TRACED_CALLS_PATH => source_hashes::read(&self.traced_calls).ok(),
            _ => source_hashes::read(&self.root.join(path)).ok(),
        }
    }
}

/// Sends the missing contents; false when a file changed since it was hashed.
async fn upload(
    client: &Client,
    places: SourceLocations,
    files: &[SourceFile],
    mut missing: HashSet<[u8; 32]>,
    tell: &impl Fn(Notice<'_>),
) -> Result<bool, Error> {
    let wanted: Vec<SourceFile> = files
        .iter()
        .filter(|file| missing.remove(&file.hash))
        .cloned()
        .collect();
    let mut sent = 0;
    for batch in batches(&wanted) {
        tell(Notice::Progress(&format!(
            "sending {} of {} files",
            sent + batch.len(),
            wanted.len()
        )));
        sent += batch.len();
        let (places, batch) = (places.clone(), batch.to_vec());
        let Some(contents) = blocking(move || Ok(read_batch(&places, &batch))).await? else {
            return Ok(false);
        };
        client.upload(contents).await?;
    }
    Ok(true)
}

fn read_batch(places: &SourceLocations, batch: &[SourceFile]) -> Option<Vec<FileContent>> {
    let mut contents = Vec::with_capacity(batch.len());
    for file in batch {
        let content = places.read(&file.path)?;
        if blake3::hash(&content).as_bytes() != &file.hash {
            return None;
        }
        contents.push(FileContent {
            hash: file.hash.to_vec().into(),
            content: content.into(),
        });
    }
    Some(contents)
}

fn batches(files: &[SourceFile]) -> Vec<&[SourceFile]> {
    let mut batches = Vec::new();
    let (mut start, mut size_bytes) = (0, 0);
    for (place, file) in files.iter().enumerate() {
        let full =
            size_bytes + file.size_bytes > BATCH_BYTES_MAX || place - start >= BATCH_FILES_MAX;
        if full && place > start {
            batches.push(&files[start..place]);
            (start, size_bytes) = (place, 0);
        }
        size_bytes += file.size_bytes;
    }
    if start < files.len() {
        batches.push(&files[start..]);
    }
    batches
}

fn entries(files: &[SourceFile]) -> Vec<FileEntry> {
    let entry = |file: &SourceFile| FileEntry {
        path: file.path.clone(),
        hash: file.hash.to_vec().into(),
        size_bytes: file.size_bytes,
    };
    files.iter().map(entry).collect()
}

fn tell_skipped(tree: &Tree, tell: &impl Fn(Notice<'_>)) {
    for skipped in tree.skipped.iter().take(SKIPPED_NAMED_MAX) {
        tell(Notice::Warning(&format!(
            "skipped {}: {}",
            skipped.path, skipped.reason
        )));
    }
    if tree.skipped.len() > SKIPPED_NAMED_MAX {
        tell(Notice::Warning(&format!(
            "skipped {} more files",
            tree.skipped.len() - SKIPPED_NAMED_MAX
        )));
    }
}

/// Runs work on files on a thread that may block.
pub(crate) async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, Error> + Send + 'static,
) -> Result<T, Error> {
    tokio::task::spawn_blocking(work).await.map_err(|_| {
        Error::internal("the task that reads the project's files stopped unexpectedly")
    })?
}

#[cfg(test)]
mod tests {
    use super::*;

    fn file(size_bytes: u64) -> SourceFile {
        SourceFile {
            path: format!("lib/{size_bytes}.ex"),
            hash: [0; 32],
            size_bytes,
        }
    }

    #[test]
    fn batches_hold_every_file_once_and_stay_small() {
        assert!(batches(&[]).is_empty());
        let files: Vec<SourceFile> = (0..2_000).map(|n| file(n * 40)).collect();
        let batches = batches(&files);
        assert_eq!(batches.concat(), files);
        for batch in batches {
            let size: u64 = batch.iter().map(|file| file.size_bytes).sum();
            assert!(!batch.is_empty() && batch.len() <= BATCH_FILES_MAX && size <= BATCH_BYTES_MAX);
        }
    }

    #[test]
    fn a_file_changed_since_the_walk_is_noticed() {
        let dir = tempfile::tempdir().expect("a directory");
        std::fs::write(dir.path().join("a.ex"), "one").expect("a file");
        let known = SourceFile {
            path: "a.ex".into(),
            hash: *blake3::hash(b"one").as_bytes(),
            size_bytes: 3,
        };
        let places = SourceLocations {
            root: dir.path().to_owned(),
            traced_calls: PathBuf::new(),
            rule_list: Vec::new(),
        };
        assert_eq!(
            read_batch(&places, std::slice::from_ref(&known))
                .expect("unchanged")
                .len(),
            1
        );
        std::fs::write(dir.path().join("a.ex"), "two").expect("a file");
        assert!(read_batch(&places, &[known]).is_none());
    }
}

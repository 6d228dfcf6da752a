//! The sender's `deps` directory. It travels through the seed cache, so a worker needs neither a network nor a Hex key.

use crate::archive;
use crate::link::WorkerLink;
use crate::seeds::seed_name;
use aiex_executor::Error;
use serde_json::json;
use std::collections::BTreeMap;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

/// Built for the sender's machine.
const NATIVE: [&str; 4] = ["o", "so", "dylib", "dll"];

pub(crate) type Signatures = BTreeMap<String, String>;

/// Uploads them unless the cluster has them as they are. Gives a signature for each, and what `is_hidden` kept back.
pub async fn send(
    link: &WorkerLink,
    root: &Path,
    is_hidden: impl Fn(&Path) -> bool,
) -> Result<(Signatures, Vec<PathBuf>), Error> {
    let mut hidden = Vec::new();
    let (top, mut signatures, mut all) = (root.join("deps"), Signatures::new(), Vec::new());
    let names = top
        .read_dir()
        .into_iter()
        .flatten()
        .flatten()
        .filter_map(|it| it.file_name().into_string().ok());
    for name in names.filter(|name| top.join(name).is_dir()) {
        let mut paths = paths_to_send(&top, &name, &is_hidden, &mut hidden);
        let mut hasher = blake3::Hasher::new();
        // not by times: Phoenix, for one, writes some of its files again at every compile
        for path in paths.iter().filter(|it| !it.ends_with(".git/index")) {
            add_to(&mut hasher, &top, path)
                .map_err(|error| Error::file("read", &top.join(path), error))?;
        }
        signatures.insert(name, format!("{:.16}", hasher.finalize().to_hex()));
        all.append(&mut paths);
    }
    if !all.is_empty() && !link.get_seed(&name_of(&signatures), None).await? {
        link.put_seed(&[name_of(&signatures)], &top, &all).await?;
    }
    Ok((signatures, hidden))
}

pub(crate) fn name_of(signatures: &Signatures) -> String {
    seed_name(&json!(["deps", signatures]))
}

/// Relative to `top`, while `is_hidden` and `hidden` are relative to the project. A hidden directory is noted once.
fn paths_to_send(
    top: &Path,
    name: &str,
    is_hidden: &impl Fn(&Path) -> bool,
    hidden: &mut Vec<PathBuf>,
) -> Vec<PathBuf> {
    let mut paths = archive::list(top, Path::new(name));
    paths.retain(|path| {
        let is_built = path.iter().any(|it| it == "_build")
            || path
                .extension()
                .is_some_and(|it| NATIVE.iter().any(|native| it == *native));
        if is_built {
            return false;
        }
        let place = Path::new("deps").join(path);
        if !is_hidden(&place) {
            return true;
        }
        if !hidden.last().is_some_and(|above| place.starts_with(above)) {
            hidden.push(place);
        }
        false
    });
    paths
}

fn add_to(hasher: &mut blake3::Hasher, top: &Path, path: &Path) -> std::io::Result<()> {
    let place = top.join(path);
    let found = place.symlink_metadata()?;
    if found.is_symlink() {
        hasher.update(format!("{path:?} {:?}", place.read_link()?).as_bytes());
    } else if found.is_file() {
        hasher.update(format!("{path:?} {} {}\n", found.mode(), found.size()).as_bytes());
        hasher.update_reader(std::fs::File::open(place)?)?;
    }
    Ok(())
}

/// The hashes of the dependencies' Elixir and Erlang sources, by their line in `mix.lock` and their path.
pub(crate) type SourceHashes = BTreeMap<(String, PathBuf), blake3::Hash>;

pub(crate) fn source_hashes(root: &Path) -> SourceHashes {
    let lock = std::fs::read_to_string(root.join("mix.lock")).unwrap_or_default();
    let lines = BTreeMap::from_iter(
        lock.lines()
            .filter_map(|it| Some((it.split('"').nth(1)?, it))),
    );
    let sources = archive::list(root, Path::new("deps"))
        .into_iter()
        .filter(|it| {
            it.extension().is_some_and(|it| it == "ex" || it == "erl")
                && !root.join(it).is_symlink()
        });
    // a parser that Mix generates may be written again
    let written = sources.filter(|it| {
        ["yrl", "xrl"]
            .iter()
            .all(|from| !root.join(it).with_extension(from).exists())
    });
    written
        .filter_map(|path| {
            let hash = blake3::hash(&std::fs::read(root.join(&path)).ok()?);
            Some((
                (
                    (*lines.get(path.iter().nth(1)?.to_str()?)?).to_owned(),
                    path,
                ),
                hash,
            ))
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hidden_files_of_a_dependency_stay_and_are_named() {
        let top = tempfile::tempdir().expect("a directory");
        std::fs::create_dir_all(top.path().join("pay/keys")).expect("directories");
        for file in ["pay/keys/live", "pay/mix.exs", "pay/nif.so"] {
            std::fs::write(top.path().join(file), "").expect("a file");
        }
        let is_hidden = |path: &Path| path.starts_with("deps/pay/keys");
        let mut hidden = Vec::new();
        let sent = paths_to_send(top.path(), "pay", &is_hidden, &mut hidden);
        assert_eq!(sent, ["pay", "pay/mix.exs"].map(PathBuf::from));
        assert_eq!(hidden, [PathBuf::from("deps/pay/keys")]);
    }
}

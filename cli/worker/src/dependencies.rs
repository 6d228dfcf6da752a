//! The sender's `deps` directory. It travels through the seed cache, so a worker needs neither a network nor a Hex key.

use crate::archive;
use crate::link::WorkerLink;
use crate::seeds::seed_name;
use aiex_contract::ErrorCode;
use aiex_executor::Error;
use serde_json::json;
use std::collections::BTreeMap;
use std::fs::File;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

/// Built for the sender's machine.
const NATIVE: [&str; 4] = ["o", "so", "dylib", "dll"];
/// The parts of a Git directory that hold no file's contents. Mix reads the revision and the origin from them.
const GIT_METADATA: [&str; 7] = [
    "HEAD",
    "config",
    "index",
    "packed-refs",
    "refs",
    "reftable",
    "shallow",
];

pub(crate) type Signatures = BTreeMap<String, String>;

/// Uploads them unless the cluster has them as they are. Gives a signature for each, and what `is_hidden` kept back.
///
/// With `hides_files`, Git repositories go without file contents: any commit may have a file that a rule hides.
pub async fn send(
    link: &WorkerLink,
    root: &Path,
    hides_files: bool,
    is_hidden: impl Fn(&Path) -> bool,
) -> Result<(Signatures, Vec<PathBuf>), Error> {
    let (mut hidden, mut git_directories) = (Vec::new(), Vec::new());
    let (top, mut signatures, mut all) = (root.join("deps"), Signatures::new(), Vec::new());
    let names = top
        .read_dir()
        .into_iter()
        .flatten()
        .flatten()
        .filter_map(|it| it.file_name().into_string().ok());
    for name in names.filter(|name| top.join(name).is_dir()) {
        let mut paths = paths_to_send(&top, &name, &is_hidden, &mut hidden);
        if hides_files {
            git_directories.append(&mut leave_out_git_contents(&top, &mut paths));
        }
        let mut hasher = blake3::Hasher::new();
        // not by times: Phoenix, for one, writes some of its files again at every compile
        for path in paths.iter().filter(|it| !it.ends_with(".git/index")) {
            add_to(&mut hasher, &top, path)
                .map_err(|error| Error::file("read", &top.join(path), error))?;
        }
        signatures.insert(name, format!("{:.16}", hasher.finalize().to_hex()));
        all.append(&mut paths);
    }
    if !all.is_empty() && !link.has_seed(&name_of(&signatures)).await? {
        let file = pack(root, &all, &git_directories)?;
        link.put_archive(&[name_of(&signatures)], &top, file)
            .await?;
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

/// Keeps only the metadata of the Git directories among `paths`, those of submodules too, and returns these directories.
fn leave_out_git_contents(top: &Path, paths: &mut Vec<PathBuf>) -> Vec<PathBuf> {
    let found = paths
        .iter()
        .filter(|path| is_git_directory(&top.join(path)));
    let git_directories = Vec::from_iter(found.cloned());
    paths.retain(|path| {
        // a directory is listed before what it holds, so the last one is the innermost
        let inside = git_directories
            .iter()
            .rev()
            .find_map(|directory| path.strip_prefix(directory).ok());
        inside.is_none_or(|inside| {
            GIT_METADATA.iter().any(|part| inside.starts_with(part))
                || git_directories.contains(path)
        })
    });
    git_directories
}

fn is_git_directory(place: &Path) -> bool {
    place.join("objects").is_dir()
        && !place.is_symlink()
        && (place.ends_with(".git")
            || (place.join("HEAD").is_file() && place.join("refs").is_dir()))
}

/// Packs `paths` of `deps`, and adds to each of `git_directories` its history, from which a build may take a version.
fn pack(root: &Path, paths: &[PathBuf], git_directories: &[PathBuf]) -> Result<File, Error> {
    let top = root.join("deps");
    let failed = |error| Error::file("pack", &top, error);
    let scratch = tempfile::tempdir().map_err(failed)?;
    let mut histories = Vec::new();
    for directory in git_directories {
        let packs = directory.join("objects/pack");
        let into = scratch.path().join(&packs);
        std::fs::create_dir_all(&into).map_err(failed)?;
        aiex_forge::history::pack_without_contents(root, &top.join(directory), &into).map_err(
            |error| {
                Error::refused(
                    ErrorCode::Conflict,
                    format!(
                        "deps/{} cannot be sent without its file contents: {}",
                        directory.display(),
                        error.message
                    ),
                    "remove that dependency from deps, and run mix deps.get",
                )
            },
        )?;
        histories.append(&mut archive::list(scratch.path(), &packs));
    }
    archive::pack(&[
        (top.as_path(), paths),
        (scratch.path(), histories.as_slice()),
    ])
    .map_err(failed)
}

fn add_to(hasher: &mut blake3::Hasher, top: &Path, path: &Path) -> std::io::Result<()> {
    let place = top.join(path);
    let found = place.symlink_metadata()?;
    if found.is_symlink() {
        hasher.update(format!("{path:?} {:?}", place.read_link()?).as_bytes());
    } else if found.is_file() {
        hasher.update(format!("{path:?} {} {}\n", found.mode(), found.size()).as_bytes());
        hasher.update_reader(File::open(place)?)?;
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

    /// Its output, unless it fails.
    fn git(directory: &Path, words: &str) -> Option<String> {
        let output = std::process::Command::new("git")
            .envs([
                ("GIT_CONFIG_GLOBAL", "/dev/null"),
                ("GIT_CONFIG_NOSYSTEM", "1"),
            ])
            .args(["-c", "user.name=Ana", "-c", "user.email=ana@example.com"])
            .args(words.split(' '))
            .current_dir(directory)
            .output()
            .expect("Git is installed");
        let text = String::from_utf8_lossy(&output.stdout).into_owned();
        output.status.success().then_some(text)
    }

    #[test]
    fn a_git_dependency_keeps_its_revision_and_loses_its_committed_contents() {
        let [root, worker] = [(); 2].map(|()| tempfile::tempdir().expect("a directory"));
        let (top, pay) = (root.path().join("deps"), root.path().join("deps/pay"));
        std::fs::create_dir_all(&pay).expect("directories");
        std::fs::write(pay.join("key"), "live").expect("a file");
        for words in [
            "init",
            "remote add origin https://example.com/pay.git",
            "add key",
            "commit -m first",
            "tag -a v1.0.0 -m first",
            "checkout --detach",
            "clone --bare --no-hardlinks . .git/modules/inner",
        ] {
            git(&pay, words).expect(words);
        }

        let is_hidden = |path: &Path| path.ends_with("key");
        let mut paths = paths_to_send(&top, "pay", &is_hidden, &mut Vec::new());
        let git_directories = leave_out_git_contents(&top, &mut paths);
        let file = pack(root.path(), &paths, &git_directories).expect("an archive");
        archive::unpack(file, worker.path()).expect("its files");

        let sent = worker.path().join("pay");
        // the first two are what Mix asks
        for words in [
            "--git-dir=.git config remote.origin.url",
            "--git-dir=.git rev-parse --verify --quiet HEAD",
            "describe",
            "--git-dir=.git/modules/inner describe",
        ] {
            assert_eq!(
                git(&sent, words).expect(words),
                git(&pay, words).expect(words)
            );
        }
        for words in [
            "show HEAD:key",
            "--git-dir=.git/modules/inner show HEAD:key",
        ] {
            assert_eq!(git(&pay, words).as_deref(), Some("live"));
            assert_eq!(git(&sent, words), None);
        }
    }
}

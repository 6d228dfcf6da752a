//! Reads the BEAM files of a build, each version once. Project code can write in a build, so no link there is followed.

use std::{
    collections::HashMap,
    fs::{self, File, Metadata},
    io::Read,
    os::unix::fs::MetadataExt,
    path::{Path, PathBuf},
    sync::Arc,
};

use aiex_project::{Root, WorkspacePath, clock::today_s, listing::names};
use aiex_verify::{
    beam::CompiledModule,
    inputs::{hash, with_mode},
};

pub(crate) const BEAM_BYTES_MAX: u64 = 256 << 20;
/// Larger files are known by their size and time.
const HASHED_BYTES_MAX: u64 = 4 << 20;
/// Changes with what is read of a BEAM file.
const CACHE: &str = "compiled-2";

/// Device, inode, size, and the time of the last change of status, which no program can set.
type FileVersion = (u64, u64, u64, i64, i64);

/// What has been read of files, for as long as they stay the same.
#[derive(Debug, Default)]
pub(crate) struct ReadFiles {
    modules: HashMap<PathBuf, (FileVersion, Arc<CompiledModule>)>,
    hashes: HashMap<PathBuf, (FileVersion, u64)>,
}

impl ReadFiles {
    /// The modules of one application; `state` keeps them for other processes.
    pub(crate) fn modules(
        &mut self,
        build: &Root,
        application: &str,
        state: &Path,
    ) -> Vec<Arc<CompiledModule>> {
        let Ok(ebin) = WorkspacePath::parse(&format!("lib/{application}/ebin")) else {
            return Vec::new();
        };
        let cache = state.join(CACHE);
        fs::create_dir_all(&cache).ok();
        let files = names(&build.location().join(ebin.as_str()));
        files
            .iter()
            .filter_map(|name| {
                let atom = name.strip_suffix(".beam")?;
                remembered(&mut self.modules, build, &ebin.child(name), |file, _| {
                    let bytes = content(file, BEAM_BYTES_MAX)?;
                    let slot = cache.join(format!(
                        "{:x}",
                        hash(format!("{} {name}", build.location().display()).as_bytes())
                    ));
                    let key = hash(&bytes).to_le_bytes();
                    let known = fs::read(&slot)
                        .ok()
                        .and_then(|it| CompiledModule::from_bytes(it.strip_prefix(&key)?));
                    Some(Arc::new(known.unwrap_or_else(|| {
                        let module = CompiledModule::read(atom, &bytes);
                        // a part of it does not decode
                        fs::write(slot, [&key[..], &module.to_bytes()].concat()).ok();
                        module
                    })))
                })
            })
            .collect()
    }

    /// `None` for a file that cannot or may not be read.
    pub(crate) fn hash(&mut self, root: &Root, path: &WorkspacePath) -> Option<u64> {
        remembered(&mut self.hashes, root, path, |file, it| {
            let hash = if it.size() > HASHED_BYTES_MAX {
                hash(format!("{} {} {}", it.size(), it.mtime(), it.mtime_nsec()).as_bytes())
            } else {
                hash(&content(file, HASHED_BYTES_MAX)?)
            };
            Some(with_mode(hash, it.mode() & 0o100 != 0))
        })
    }
}

fn remembered<T: Clone>(
    known: &mut HashMap<PathBuf, (FileVersion, T)>,
    root: &Root,
    path: &WorkspacePath,
    read: impl FnOnce(File, &Metadata) -> Option<T>,
) -> Option<T> {
    let place = root.location().join(path.as_str());
    // One system call instead of some for each directory. It may pass a link, but only a file that was read before is the same.
    let is_same = |version: &FileVersion| {
        let found = place.symlink_metadata();
        found.is_ok_and(|found| version_of(&found) == *version)
    };
    if let Some((_, value)) = known.get(&place).filter(|(version, _)| is_same(version)) {
        return root.check_readable(path).ok().map(|()| value.clone());
    }
    let file = File::from(root.open_file(path).ok()?);
    let found = file.metadata().ok()?;
    // a second write may get the same time
    let is_settled = found.ctime() < today_s() - 1;
    let value = read(file, &found)?;
    known.extend(is_settled.then(|| (place, (version_of(&found), value.clone()))));
    Some(value)
}

fn version_of(file: &Metadata) -> FileVersion {
    (
        file.dev(),
        file.ino(),
        file.size(),
        file.ctime(),
        file.ctime_nsec(),
    )
}

pub(crate) fn content(file: File, bytes_max: u64) -> Option<Vec<u8>> {
    let mut bytes = Vec::new();
    file.take(bytes_max)
        .read_to_end(&mut bytes)
        .ok()
        .map(|_| bytes)
}

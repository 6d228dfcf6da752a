//! What verdicts read of a project without running it: hashes, texts and test maps.

use std::{fs, path::Path};

use aiex_project::{Root, WalkFilter, WorkspacePath, digest::parts_hash, listing::names, walk};
use aiex_verify::{
    inputs::{FileHashes, hash},
    outside_files::SURROUNDINGS,
    test_map::TestMap,
};

use super::super::super::Executor;
use crate::{BaseTree, TEST_MAPS, build_seed::source_files};

impl Executor {
    /// Of the files that project code sees; none in a project that is too large to know, where nothing is recorded then.
    pub fn file_hashes(&self) -> FileHashes {
        let project = self.workspace.project();
        let copy = self
            .check_copy
            .as_ref()
            .and_then(|it| Root::open(&it.tree(), false).ok());
        let found = walk(project, &WorkspacePath::root(), WalkFilter::Sources)
            .ok()
            .filter(|it| !it.truncated)
            .unwrap_or_default();
        let links = found.links.iter().filter_map(|path| {
            Some((
                path.to_string(),
                hash(project.read_link(path)?.as_os_str().as_encoded_bytes()),
            ))
        });
        let around = self
            .surroundings_stamp()
            .filter(|_| !found.files.is_empty());
        let mut read = self.read_files();
        found
            .files
            .iter()
            .filter_map(|path| {
                Some((
                    path.to_string(),
                    read.hash(copy.as_ref().unwrap_or(project), path)?,
                ))
            })
            .chain(links)
            .chain(around.map(|stamp| (SURROUNDINGS.to_owned(), stamp)))
            .collect()
    }

    /// The same with the ignored files that the work has changed.
    pub(in crate::executor) fn file_hashes_with(&self, base: &BaseTree) -> FileHashes {
        let mut files = self.file_hashes();
        for path in base.paths().flat_map(|path| WorkspacePath::parse(path)) {
            if !files.is_empty() && !files.contains_key(path.as_str()) {
                files.extend(
                    self.read_files()
                        .hash(self.workspace.project(), &path)
                        .map(|hash| (path.to_string(), hash)),
                );
            }
        }
        files
    }

    /// The maps of all Mix projects here.
    pub fn test_maps(&self) -> Vec<TestMap> {
        let directory = self.config.state_dir.join(TEST_MAPS);
        names(&directory)
            .iter()
            .flat_map(|it| fs::read(directory.join(it)))
            .map(|it| TestMap::from_bytes(&it))
            .collect()
    }
}

/// Hashes the content of a directory of dependencies. It is read again only if the build's note about it has changed.
pub(super) fn hash_of_dependencies(directory: &Path, build: &Path) -> String {
    let note = fs::read_to_string(build.with_extension("json")).unwrap_or_default();
    let key = parts_hash(&[&note]);

    let kept = build.with_extension("hash");
    if let Some(hash) = fs::read_to_string(&kept)
        .unwrap_or_default()
        .strip_prefix(&key)
    {
        return hash.to_owned();
    }

    let paths = names(directory)
        .into_iter()
        .flat_map(|name| source_files(&directory.join(name)));
    let paths = paths.filter(|path| path.symlink_metadata().is_ok_and(|status| status.is_file()));
    let mut hasher = blake3::Hasher::new();
    for file in paths.flat_map(fs::File::open) {
        hasher.update_reader(file).ok();
    }

    let hash = hasher.finalize().to_string();
    fs::write(kept, key + &hash).ok();
    hash
}

//! The paths and options of the command line, as a verdict takes them.

use crate::args::VerifyChanges;
use crate::error::Error;
use aiex_tools::{TestOptions, WorkspacePath};
use std::path::{Path, PathBuf};

pub(super) fn test_options(
    args: &VerifyChanges,
    cwd: &Path,
    root: &Path,
) -> Result<TestOptions, Error> {
    let paths = args.paths.iter().map(|given| test_path(given, cwd, root));
    Ok(TestOptions {
        paths: paths.collect::<Result<_, _>>()?,
        arguments: args.arguments.clone(),
        is_watched: args.watch,
        maps: args
            .map
            .as_ref()
            .map(|given| map_directory(&cwd.join(given)))
            .transpose()?,
        echo: None,
    })
}

fn test_path(given: &str, cwd: &Path, root: &Path) -> Result<(WorkspacePath, String), Error> {
    let mut file = given;
    while let Some((rest, line)) = file.rsplit_once(':')
        && line.parse::<u32>().is_ok()
    {
        file = rest;
    }
    let inside = || {
        let real = cwd.join(file).canonicalize().ok()?;
        let inner = real.strip_prefix(root.canonicalize().ok()?).ok()?;
        WorkspacePath::parse(Path::new(".").join(inner).to_str()?).ok()
    };
    let path = inside().ok_or_else(|| {
        Error::usage(
            format!("the project has no file or directory {file}"),
            "name tests as for mix test; its options go after --",
        )
    })?;
    Ok((path, given[file.len()..].to_owned()))
}

/// Tried now, because a map that cannot be saved later only makes the next run slow.
fn map_directory(path: &Path) -> Result<PathBuf, Error> {
    std::fs::create_dir_all(path)
        .and_then(|()| tempfile::tempfile_in(path))
        .and_then(|_| path.canonicalize())
        .map_err(|error| Error::file("write to", path, &error))
}

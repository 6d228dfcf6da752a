//! The paths and options of the command line, as a verdict takes them.

use crate::args::VerifyChanges;
use crate::error::Error;
use aiex_tools::{TestOptions, WorkspacePath};
use std::path::{Path, PathBuf};

pub(super) fn test_options(
    args: &VerifyChanges,
    question: super::Question,
    cwd: &Path,
    root: &Path,
) -> Result<TestOptions, Error> {
    // Aiex takes the word after an option that it does not know for a path.
    let hint = match args.arguments.iter().rfind(|word| word.starts_with('-')) {
        Some(option) => format!(
            "if this is the value of an option such as {option}, check that option's spelling; `mix help test` lists them"
        ),
        None => "name tests as for mix test; after `aiex verify changes`, its options go behind --"
            .to_owned(),
    };

    let paths = args
        .paths
        .iter()
        .map(|given| test_path(given, cwd, root, &hint));
    let mut paths = paths.collect::<Result<Vec<_>, _>>()?;

    // Like `mix test`, `aiex test` is only about the Mix project that it runs in.
    let mut project = None;
    if question == super::Question::IsSuiteGreen && paths.is_empty() {
        project = Some(project_around(cwd, root)?);
    }

    // With a coverage threshold, Mix is given every file unless paths are named.
    let is_inner = |project: &mut WorkspacePath| *project != WorkspacePath::root();
    if args.arguments.iter().any(|word| word == "--cover") {
        paths.extend(
            project
                .take_if(is_inner)
                .map(|project| (project, String::new())),
        );
    }

    Ok(TestOptions {
        paths,
        project,
        arguments: args.arguments.clone(),
        ignores_records: args.all,
        maps: args
            .map
            .as_ref()
            .map(|given| map_directory(&cwd.join(given)))
            .transpose()?,
        echo: None,
    })
}

/// Returns the nearest directory at or above `cwd` that has a `mix.exs`.
fn project_around(cwd: &Path, root: &Path) -> Result<WorkspacePath, Error> {
    let mut directories = cwd
        .ancestors()
        .take_while(|directory| directory.starts_with(root));
    let Some(directory) = directories.find(|directory| directory.join("mix.exs").is_file()) else {
        let code = aiex_contract::ErrorCode::NotFound;
        return Err(Error::refused(
            code,
            "there is no mix.exs here",
            "change to a Mix project",
        ));
    };

    let (project, _lines) = test_path(".", directory, root, "change to a Mix project")?;
    Ok(project)
}

fn test_path(
    given: &str,
    cwd: &Path,
    root: &Path,
    hint: &str,
) -> Result<(WorkspacePath, String), Error> {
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
        Error::usage(format!("the project has no file or directory {file}"), hint)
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

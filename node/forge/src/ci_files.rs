//! Requires approval for changed CI files, because a push runs them with the forge's secrets.

use crate::error::list;
use crate::git::{ScratchGit, path_from, records};
use crate::{Error, ForgeFailure};
use std::path::Path;

/// Relative to the repository's root.
const DIRECTORIES: &[&str] = &[
    ".github/workflows",
    ".github/actions",
    ".gitlab",
    ".gitea",
    ".forgejo",
    ".circleci",
    ".buildkite",
    ".woodpecker",
    ".semaphore",
    ".tekton",
    ".teamcity",
    ".azure-pipelines",
];
/// How a YAML file's stem ends, at any depth: pipelines include each other.
const YAML_STEMS: &[&str] = &[
    "gitlab-ci",
    ".travis",
    ".drone",
    ".woodpecker",
    ".cirrus",
    "appveyor",
    "azure-pipelines",
    "bitbucket-pipelines",
    "buildspec",
    "cloudbuild",
];
const NAME_PREFIXES: &[&str] = &[
    "jenkinsfile",
    ".drone.",
    ".cirrus.",
    "action.yml",
    "action.yaml",
];

pub(crate) fn check_unchanged(git: &ScratchGit, base: &str, commit: &str) -> Result<(), Error> {
    let changed = git.local(&[
        "diff-tree",
        "-r",
        "-z",
        "--name-only",
        "--no-renames",
        base,
        commit,
    ])?;
    let paths: Vec<_> = records(&changed)
        .map(path_from)
        .filter(|path| is_ci_file(path))
        .collect();
    if paths.is_empty() {
        return Ok(());
    }
    Err(Error {
        kind: ForgeFailure::NeedsApproval,
        message: format!(
            "CI files changed, and a push would run them with the repository's CI secrets: {}",
            list(&paths)
        ),
        hint: "review the changes, then run `aiex publish session --allow-ci-changes`".to_owned(),
    })
}

fn is_ci_file(path: &Path) -> bool {
    let path = path.to_string_lossy().to_lowercase();
    let name = path.rsplit('/').next().unwrap_or_default();
    let stem = name.strip_suffix(".yml").or(name.strip_suffix(".yaml"));
    // `.github` itself changes only as a file or a symbolic link.
    path == ".github"
        || DIRECTORIES
            .iter()
            .any(|directory| Path::new(&path).starts_with(directory))
        || NAME_PREFIXES.iter().any(|prefix| name.starts_with(prefix))
        || stem.is_some_and(|stem| YAML_STEMS.iter().any(|end| stem.ends_with(end)))
}

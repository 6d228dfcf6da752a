//! Where a checkout stands in Git, and who sends it. Only references, commits and settings are read, so no program runs.

use crate::args::workers::WorkerOptions;
use crate::error::Error;
use crate::invocation::{Invocation, Workplace};
use aiex_contract::ErrorCode;
use aiex_contract::background::{RemoteSource, TaskTerms};
use aiex_project_files::{Head, InstalledGit};
use std::path::Path;

const BASES_COMPARED_MAX: usize = 50;
/// After the remote's default branch, in this order.
const SHARED_BRANCHES: [&str; 4] = ["main", "master", "develop", "trunk"];

/// `None` when Git fails.
pub(in crate::commands) fn git(root: &Path, words: &[&str]) -> Option<Vec<u8>> {
    let output = InstalledGit::find(root)?
        .command(root)
        .args(words)
        .output()
        .ok()?;
    output.status.success().then_some(output.stdout)
}

fn said(root: &Path, words: &[&str]) -> Option<String> {
    Some(
        String::from_utf8_lossy(&git(root, words)?)
            .trim()
            .to_owned(),
    )
}

pub(super) fn terms(
    invocation: &Invocation,
    workplace: &Workplace,
    options: &WorkerOptions,
) -> Result<TaskTerms, Error> {
    let (project, environment) = (&workplace.project, &invocation.environment);
    let ignored = options.include_ignored.iter().map(|given| {
        let real = environment
            .cwd
            .join(given)
            .canonicalize()
            .ok()
            .filter(|it| it.is_file());
        real.and_then(|it| Some(it.strip_prefix(&project.root).ok()?.to_str()?.to_owned()))
            .ok_or_else(|| {
                Error::usage(
                    format!("{} is not a file in the project", given.display()),
                    "name each file with its own --include-ignored",
                )
            })
    });
    let author = said(
        &project.root,
        &["-c", "user.useConfigOnly=true", "var", "GIT_AUTHOR_IDENT"],
    )
    .and_then(|it| Some(it[..=it.rfind('>')?].to_owned()));
    let is_in_ci = environment
        .variables
        .0
        .get("CI")
        .is_some_and(|it| !["", "0", "false"].contains(&&**it));
    Ok(TaskTerms {
        pull_request: options.add_to,
        team: options.team.clone().or_else(|| is_in_ci.then(String::new)),
        tells_of_waiting: options.webhook.is_some(),
        tells_of_pull_request: options.webhook_on_pull_request,
        author: author.unwrap_or_default(),
        checkout_id: project.executor_id.clone(),
        head: Head::of(&project.root)
            .and_then(|it| it.commit)
            .unwrap_or_default(),
        ignored: ignored.collect::<Result<_, _>>()?,
        hides_files: !(workplace.excluded()?.is_empty() && project.root.join(".git").exists()),
        ..TaskTerms::default()
    })
}

/// A project with a remote is named `HOST/PATH#SUBDIRECTORY`.
pub(super) fn remote(
    workplace: &Workplace,
    is_published: bool,
    base: Option<&String>,
) -> Result<Option<RemoteSource>, Error> {
    let (root, name) = (&workplace.project.root, &workplace.project.name);
    let (address, subdirectory) = name.split_once('#').unwrap_or((name, ""));
    let Some(Head {
        commit: Some(commit),
        branch,
    }) = Head::of(root).filter(|_| !address.contains('@'))
    else {
        return Ok(None);
    };
    let pushed = said(
        root,
        &[
            "for-each-ref",
            "--format=%(refname:lstrip=3)",
            "--contains=HEAD",
            "refs/remotes/origin",
        ],
    );
    // CI checks out a commit without any branch
    if is_published && branch.is_some() && pushed.as_deref() == Some("") {
        return Err(Error::refused(
            ErrorCode::Conflict,
            format!(
                "the commit {commit:.12} is not on the remote origin, so no branch can start from it"
            ),
            "push it first: git push origin HEAD",
        ));
    }
    let branch = base
        .cloned()
        .or_else(|| likely_base(root, branch, &pushed?))
        .unwrap_or_default();
    Ok(Some(RemoteSource {
        repository: format!("ssh://{address}"),
        commit,
        branch,
        subdirectory: subdirectory.to_owned(),
    }))
}

/// Of the remote branches that contain `HEAD`: its own, its upstream, a shared one, else the nearest.
fn likely_base(root: &Path, own: Option<String>, pushed: &str) -> Option<String> {
    let of_origin = |name| {
        Some(
            said(root, &["rev-parse", "--symbolic-full-name", name])?
                .strip_prefix("refs/remotes/origin/")?
                .to_owned(),
        )
    };
    let mut preferred = [
        own,
        of_origin("@{upstream}"),
        of_origin("refs/remotes/origin/HEAD"),
    ]
    .into_iter()
    .flatten()
    .chain(SHARED_BRANCHES.map(str::to_owned));
    let distance = |name: &&str| {
        said(
            root,
            &[
                "rev-list",
                "--count",
                &format!("HEAD..refs/remotes/origin/{name}"),
            ],
        )
        .and_then(|it| it.parse::<u64>().ok())
    };
    preferred
        .find(|it| pushed.lines().any(|line| line == it))
        .or_else(|| {
            pushed
                .lines()
                .take(BASES_COMPARED_MAX)
                .min_by_key(distance)
                .map(str::to_owned)
        })
}

/// The sent paths that differ from `HEAD`.
pub(super) fn uncommitted(
    work: &aiex_forge::UncommittedWork,
    remote: Option<&RemoteSource>,
) -> Vec<String> {
    let project = remote.map_or("", |it| &it.subdirectory);
    let changed = work
        .checkout
        .changes
        .keys()
        .flat_map(|it| Path::new(it).strip_prefix(project));
    changed
        .chain(work.untracked.iter().map(|it| &**it))
        .take(super::UNCOMMITTED_MAX)
        .map(|it| it.display().to_string())
        .collect()
}

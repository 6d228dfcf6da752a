//! What of a checkout goes to a worker, what stays, and what keeps it from going at all.

use crate::args::workers::WorkerOptions;
use crate::config::{PROJECT_FILE, read_limited};
use crate::error::Error;
use crate::invocation::{Invocation, Workplace};
use crate::output::printable;
use crate::project::read_small;
use crate::session_calls::request_id;
use aiex_analysis::{MIX_FILE, read_mix_file};
use aiex_checkpoints::{Checkpoints, ObjectId};
use aiex_contract::background::{PublishTerms, StandingApproval, WorkerRequest};
use aiex_contract::{ErrorCode, PathRule, Restrictions};
use aiex_project_files::Directory;
use aiex_tools::Grant;
use serde::Serialize;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

/// A worker has its own, or gets them in another way.
const UNMENTIONED: [&str; 4] = [".git", "_build", "deps", PROJECT_FILE];
const FILE_BYTES_MAX: u64 = 16 << 20;

#[derive(Debug, Serialize)]
pub(super) struct LeftBehind {
    path: String,
    reason: &'static str,
}

/// What the policy, a deny list or `exclude` keeps on this machine.
pub(super) struct HiddenFiles<'r> {
    by_policy: &'r [PathRule],
    by_deny_list: &'r [PathRule],
    excluded: aiex_executor::ExcludedFiles,
}

impl<'r> HiddenFiles<'r> {
    pub(super) fn of(workplace: &'r Workplace, rules: &'r Restrictions) -> Result<Self, Error> {
        Ok(Self {
            by_policy: &rules.unreadable,
            by_deny_list: &workplace.setup.deny_list.unreadable,
            excluded: workplace.excluded()?,
        })
    }

    pub(super) fn is_empty(&self) -> bool {
        !self.has_unreadable() && self.excluded.is_empty()
    }

    /// Whether there is a rule for [`Self::why_unreadable`].
    pub(super) fn has_unreadable(&self) -> bool {
        !self.by_policy.is_empty() || !self.by_deny_list.is_empty()
    }

    /// Only these hold in `deps`: `exclude` is about the sources, and may well name `deps` or `priv`.
    pub(super) fn why_unreadable(&self, path: &Path) -> Option<&'static str> {
        let covers = |rule: &PathRule| rule.covers(&path.to_string_lossy());
        if self.by_policy.iter().any(covers) {
            Some("the policy makes it unreadable")
        } else if self.by_deny_list.iter().any(covers) {
            Some("a deny list makes it unreadable")
        } else {
            None
        }
    }

    fn reason(&self, path: &Path) -> Option<&'static str> {
        self.why_unreadable(path).or_else(|| {
            self.excluded
                .covers(path)
                .then_some("excluded by .aiex.toml or an ask list")
        })
    }

    pub(super) fn left_behind(&self, path: &Path) -> Option<LeftBehind> {
        Some(LeftBehind {
            path: path.display().to_string(),
            reason: self.reason(path)?,
        })
    }
}

/// All of a request that is known without the cluster.
pub(super) fn request(
    invocation: &Invocation,
    workplace: &Workplace,
    options: &WorkerOptions,
    yes: bool,
) -> Result<WorkerRequest, Error> {
    let root = &workplace.project.root;
    if workplace.project.is_home(&invocation.environment) {
        return Err(Error::usage(
            "the home directory cannot be sent to a worker",
            "change to a project's directory",
        ));
    }
    check_path_dependencies(workplace)?;
    workplace.check_deny_lists()?;
    let mut grants = invocation
        .tools_place(workplace, &invocation.settings(None)?)
        .grants;
    for (source, hook) in &workplace.setup.hooks {
        if grants.contains(&Grant::Hook(hook.script.clone())) {
            invocation.output.warn(&printable(&format!(
                "hooks do not run on workers, so this one of {source} is skipped: {}",
                hook.script
            )));
        }
    }
    grants.retain(|it| !matches!(it, Grant::Need(_) | Grant::Hook(_) | Grant::File(_)));
    let publish = (options.branch || options.pull_request || options.add_to.is_some()).then_some(
        PublishTerms {
            pull_request: options.pull_request || options.add_to.is_some(),
            allows_ci_changes: false,
        },
    );
    Ok(WorkerRequest {
        request_id: request_id(),
        pool: options.pool.clone().unwrap_or_default(),
        elixir: aiex_worker::elixir_version::named_in(
            root,
            aiex_executor::repository_top(root, invocation.environment.home.as_deref()),
        )
        .unwrap_or_default(),
        approval: match (yes, options.approve_each) {
            (true, _) => StandingApproval::Everything,
            (_, true) => StandingApproval::Nothing,
            _ => StandingApproval::WithoutNetwork,
        },
        project_file: read_limited(&root.join(PROJECT_FILE))?.unwrap_or_default(),
        grants: serde_json::json!(grants),
        remote: super::origin::remote(workplace, publish.is_some(), options.base.as_ref())?,
        terms: super::origin::terms(invocation, workplace, options)?,
        webhook: options.webhook.clone().unwrap_or_default(),
        publish,
        ..Default::default()
    })
}

pub(super) fn read(
    store: &mut Checkpoints<'_>,
    workplace: &Workplace,
    rules: &Restrictions,
    ignored: &BTreeSet<PathBuf>,
) -> Result<(ObjectId, Vec<LeftBehind>), Error> {
    let root = &workplace.project.root;
    let top = Directory::top(root);
    let hidden = HiddenFiles::of(workplace, rules)?;
    let why_not = |path: &Path| {
        let name = path
            .file_name()
            .unwrap_or_default()
            .to_string_lossy()
            .to_lowercase();
        hidden.reason(path).or_else(|| {
            (aiex_tools::may_hold_secrets(&name) && !top.tracks(path) && !ignored.contains(path))
                .then_some("may hold secrets")
        })
    };
    let tree = store.tree_to_send(ignored, &|path| why_not(path).is_some())?;
    let left = store
        .left_out(tree)?
        .into_iter()
        .filter(|path| !UNMENTIONED.iter().any(|it| path == Path::new(it)))
        .map(|path| {
            let reason =
                why_not(&path).unwrap_or_else(|| match root.join(&path).symlink_metadata() {
                    _ if path.iter().any(aiex_checkpoints::is_reserved) => "a reserved name",
                    Ok(found) if found.is_file() && found.len() > FILE_BYTES_MAX => "over 16 MiB",
                    Ok(found)
                        if found.is_symlink()
                            || (found.is_dir() || found.is_file())
                                && std::fs::File::open(root.join(&path)).is_ok() =>
                    {
                        "ignored"
                    }
                    _ => "cannot be read",
                });
            LeftBehind {
                path: path.display().to_string(),
                reason,
            }
        });
    Ok((tree, left.collect()))
}

/// A warning for each file with a deny or ask list that is not among the `sent` ones.
pub(super) fn lost_lists(list_files: &[String], sent: &BTreeSet<PathBuf>) -> Vec<String> {
    let lost = list_files.iter().filter(|it| !sent.contains(Path::new(it)));
    lost.map(|source| {
        format!(
            "{source} is not sent, so its deny and ask lists do not hold on the worker, though files that may not be read \
            stay here; a worker obeys the policy, and the project's .claude/settings.json unless Git ignores it"
        )
    })
    .collect()
}

pub(super) fn lines(left: &[LeftBehind]) -> Vec<String> {
    let mut by_reason = BTreeMap::<_, Vec<&str>>::new();
    for it in left {
        by_reason.entry(it.reason).or_default().push(&it.path);
    }
    let lines = by_reason
        .into_iter()
        .map(|(reason, paths)| format!("not sent ({reason}): {}", aiex_checkpoints::named(&paths)));
    lines.collect()
}

fn check_path_dependencies(workplace: &Workplace) -> Result<(), Error> {
    let root = &workplace.project.root;
    for file in workplace
        .source_paths()?
        .iter()
        .filter(|it| Path::new(it).ends_with(MIX_FILE))
    {
        for used in
            read_mix_file(&read_small(&root.join(file)).unwrap_or_default()).path_dependencies
        {
            if root
                .join(file)
                .with_file_name(&used.path)
                .canonicalize()
                .is_ok_and(|it| !it.starts_with(root))
            {
                let message = format!(
                    "{file}:{} uses {} from {}, which is outside of the project, so it would not be uploaded to the worker",
                    used.line, used.name, used.path
                );
                return Err(Error::refused(
                    ErrorCode::Conflict,
                    message,
                    format!(
                        "to upload both, create an empty {PROJECT_FILE} in their common parent directory, or use a Git or Hex dependency"
                    ),
                ));
            }
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_list_is_lost_exactly_when_its_file_is_not_sent() {
        let lists = [".claude/settings.json", ".claude/settings.local.json"].map(str::to_owned);
        let warnings = lost_lists(&lists, &BTreeSet::from([PathBuf::from(&lists[1])]));
        assert_eq!(warnings.len(), 1);
        assert!(warnings[0].starts_with(".claude/settings.json is not sent"));
    }
}

//! Gives every Git in the sandbox the person's ignore rules, which lie outside of it.

use std::{fs, path::PathBuf};

use aiex_project::git::query as git_query;
use aiex_project::{WalkFilter, WorkspacePath, walk};
use aiex_project_files::InstalledGit;
use aiex_sandbox::{Access, Job, Mount, Tier};

use super::read_git::ProjectGit;
use crate::error::{Error, Result};

impl ProjectGit<'_> {
    pub(super) fn with_ignore_rules(&self, mut job: Job) -> Result<Job> {
        if let Some(file) = self.ignore_file()? {
            git_query::add_setting(
                &mut job.env,
                "core.excludesFile",
                file.display().to_string(),
            );
            job.mounts.push(Mount::same(file, Access::Read));
        }
        Ok(job)
    }

    fn ignore_file(&self) -> Result<Option<PathBuf>> {
        let (root, directories) = (
            &self.tools.config.project_root,
            self.tools.git_directories(),
        );
        let top = directories.first().and_then(|it| it.parent());
        let Some(top) = top.filter(|_| self.tools.sandbox().tier() != Tier::Container) else {
            return Ok(None);
        };
        let git =
            InstalledGit::find(root).map(|it| it.with_variables(&self.tools.config.variables));
        let settings = git
            .and_then(|it| it.ignore_settings(top))
            .unwrap_or_default();
        let file = settings
            .file
            .and_then(|it| it.canonicalize().ok())
            .filter(|it| it.is_file());
        if file.is_none() || !settings.is_named_by_repository {
            return Ok(file);
        }
        // that file may be anything, such as a private key, so the sandbox gets only its effect
        let inside = root.strip_prefix(top).unwrap_or(root);
        let ignored = walk(
            self.tools.workspace.project(),
            &WorkspacePath::root(),
            WalkFilter::Sources,
        )?
        .ignored;
        let rules = String::from_iter(
            ignored
                .iter()
                .map(|it| literal_rule(&inside.join(it.as_str()).to_string_lossy())),
        );
        let list = self.tools.config.state_dir.join("sandbox/ignored");
        if !fs::read_to_string(&list).is_ok_and(|it| it == rules) {
            aiex_atomic_file::replace(&list, rules.as_bytes())
                .map_err(|error| Error::io("preparing the sandbox", error))?;
        }
        Ok(Some(list))
    }
}

fn literal_rule(path: &str) -> String {
    let escaped = path.chars().map(|letter| match letter {
        '\n' | '\r' => "?".to_owned(),
        '*' | '?' | '[' | '\\' | ' ' => format!("\\{letter}"),
        _ => letter.to_string(),
    });
    format!("/{}\n", String::from_iter(escaped))
}

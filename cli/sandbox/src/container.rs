//! The tier of a command prefix: programs start where the person's Elixir is, and that place is the boundary.
//!
//! Only the project is seen from both sides, so builds and copies stand in a folder of it.

use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
    process::Command,
};

use crate::{job::Job, process::PreparedCommand};

/// In the project; tools never write to a name that begins so.
pub const FOLDER: &str = ".aiex-container";

/// A way into a container.
#[derive(Debug, Clone)]
pub(crate) struct Container {
    pub(crate) prefix: Vec<String>,
    /// The person's whole environment, for the prefix's own program.
    pub(crate) variables: BTreeMap<String, String>,
    pub(crate) project: PathBuf,
    /// The project as the container sees it.
    pub(crate) project_inside: PathBuf,
}

impl Container {
    pub(crate) fn command(&self, job: &Job) -> PreparedCommand {
        let (program, words) = self.prefix.split_first().unzip();
        let mut command = Command::new(program.map_or("", String::as_str));
        let settings = job
            .env
            .iter()
            .map(|(name, value)| format!("{name}={value}"));
        let inner = [job.directory.display().to_string()]
            .into_iter()
            .chain(settings)
            .chain([job.program.display().to_string()])
            .chain(job.arguments.iter().cloned());
        command
            .args(words.unwrap_or_default())
            .args(["sh", "-c", r#"cd "$0" && exec env "$@""#])
            .args(inner.map(|word| self.inside(&word)))
            .current_dir(&self.project)
            .env_clear()
            .envs(&self.variables);
        PreparedCommand {
            command,
            inherited: Vec::new(),
        }
    }

    /// A word, or the value in `NAME=VALUE`, that is a path in the project, as the container sees it.
    pub(crate) fn inside(&self, word: &str) -> String {
        let at = word.find('=').filter(|_| !word.starts_with('/'));
        let (name, value) = word.split_at(at.map_or(0, |at| at + 1));
        match Path::new(value).strip_prefix(&self.project) {
            Ok(rest) => {
                let path: PathBuf = self.project_inside.iter().chain(rest).collect();
                format!("{name}{}", path.display())
            }
            Err(_) => word.to_owned(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_paths_in_the_project_are_translated() {
        let container = Container {
            prefix: Vec::new(),
            variables: BTreeMap::new(),
            project: "/code/shop".into(),
            project_inside: "/app".into(),
        };
        for (word, inside) in [
            ("/code/shop", "/app"),
            ("/code/shop/a=b", "/app/a=b"),
            ("BUILD=/code/shop/x", "BUILD=/app/x"),
            ("/code/shop-2", "/code/shop-2"),
            ("x = 1", "x = 1"),
        ] {
            assert_eq!(container.inside(word), inside);
        }
    }
}

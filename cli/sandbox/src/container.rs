//! Runs jobs through a command prefix, such as `docker compose exec -T web`. Programs then start where the person's
//! Elixir is, and that container is the only boundary.
//!
//! Only the project is visible from both sides, so our builds and copies are kept in a folder of the project.

use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
    process::Command,
};

use crate::{job::Job, process::PreparedCommand};

/// The name of the folder in the project that holds our builds and copies. Tools never write to a name that begins with
/// `.aiex`.
pub const FOLDER: &str = ".aiex-container";

/// Describes how to start a program in the person's container.
#[derive(Debug, Clone)]
pub(crate) struct Container {
    pub(crate) prefix: Vec<String>,
    /// The person's whole environment. Only the prefix's own program, such as `docker`, is started with it.
    pub(crate) variables: BTreeMap<String, String>,
    pub(crate) project: PathBuf,
    /// The path of the project inside the container.
    pub(crate) project_inside: PathBuf,
}

impl Container {
    /// Builds the command that runs a job in the container.
    pub(crate) fn command(&self, job: &Job) -> PreparedCommand {
        let (program, words) = self.prefix.split_first().unzip();
        let mut command = Command::new(program.map_or("", String::as_str));

        // A prefix passes on only its arguments, so a shell inside sets the directory and the environment.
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

    /// Translates a path in the project into the path inside the container. The path may be the whole word, or the
    /// value in `NAME=VALUE`. Any other word is returned unchanged.
    pub(crate) fn inside(&self, word: &str) -> String {
        // An equals sign in an absolute path is part of a file's name.
        let equals_at = word.find('=').filter(|_| !word.starts_with('/'));
        let (name, value) = word.split_at(equals_at.map_or(0, |equals_at| equals_at + 1));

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

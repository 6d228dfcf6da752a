//! Which project the user stands in, and what it is called across machines.

mod moved_directories;
pub(crate) mod path_dependents;
mod repository_name;
mod root;

pub(crate) use root::umbrella_around;

use crate::config::PROJECT_FILE;
use crate::environment::Environment;
use crate::error::Error;
use aiex_analysis::{MIX_FILE, read_mix_file};
use aiex_executor::project_state::ProjectState;
use moved_directories::ProjectLocation;
use repository_name::{Repository, origin_url, plain_url};
use std::fs;
use std::path::{Path, PathBuf};

/// Most bytes read of `mix.exs` and of a git configuration.
const SMALL_FILE_BYTES_MAX: u64 = 1 << 20;

/// A working tree and its names.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Project {
    /// Canonical root: the nearest `mix.exs` or `.aiex.toml` upward with what is around it, else the working directory.
    pub(crate) root: PathBuf,
    /// The same on every machine: the origin of the repository, else the name of the Mix application.
    pub(crate) name: String,
    /// What it was called before: sessions of that time are still its own.
    pub(crate) earlier_names: Vec<String>,
    /// Names this working tree of this user on this machine.
    pub(crate) executor_id: String,
    /// Where this program keeps what it knows about the working tree.
    pub(crate) state_dir: PathBuf,
    /// The same of the place that it was moved from, when nothing is known here yet.
    moved_state: Option<PathBuf>,
}

impl Project {
    /// Finds the project of the working directory.
    ///
    /// # Errors
    /// When the working directory cannot be resolved.
    pub(crate) fn find(environment: &Environment) -> Result<Self, Error> {
        let cwd = fs::canonicalize(&environment.cwd)
            .map_err(|error| Error::file("resolve", &environment.cwd, &error))?;
        let home = environment.home.as_ref().map(fs::canonicalize);
        let home = home.and_then(Result::ok);
        let root = root::find(&cwd, home.as_deref()).unwrap_or(&cwd).to_owned();
        Ok(Self::at(environment, root))
    }

    /// The project with this root, which need not exist yet.
    pub(crate) fn at(environment: &Environment, root: PathBuf) -> Self {
        let identity = blake3::hash(root.as_os_str().as_encoded_bytes()).to_hex();
        let hash: String = identity.chars().take(16).collect();
        let label: String = root
            .file_name()
            .map(|name| {
                name.to_string_lossy()
                    .chars()
                    .filter(|c| c.is_ascii_alphanumeric() || *c == '_')
                    .collect()
            })
            .unwrap_or_default();
        let states = environment.state_dir.join("projects");
        let state_dir = states.join(format!("{label}-{hash}"));
        let moved_state = match state_dir.exists() {
            true => None,
            false => moved_directories::moved_to(&root, &states),
        };
        let (name, mut earlier_names) = names(&root);
        if let Some(place) =
            ProjectLocation::read(moved_state.as_ref().unwrap_or(&state_dir), &root)
        {
            let others = place.names.into_iter().filter(|other| *other != name);
            earlier_names.extend(others);
            earlier_names.sort();
            earlier_names.dedup();
        }
        Self {
            name,
            earlier_names,
            executor_id: executor_id(&root),
            state_dir,
            moved_state,
            root,
        }
    }

    /// The roots of this machine's checkouts of a project, as far as this program was used in them.
    pub(crate) fn checkouts(environment: &Environment, name: &str) -> Vec<PathBuf> {
        moved_directories::roots_of(name, &environment.state_dir.join("projects"))
    }

    /// Opens what is remembered of the project, also when it was moved since.
    ///
    /// # Errors
    /// When the directory for it cannot be made or written to.
    pub(crate) fn open_state(&self) -> Result<ProjectState, Error> {
        if let Some(from) = &self.moved_state {
            moved_directories::take_over(from, &self.state_dir);
        }
        let state = ProjectState::open(&self.state_dir)?;
        let names = std::iter::once(&self.name).chain(&self.earlier_names);
        ProjectLocation::note(&self.state_dir, &self.root, names.cloned().collect())?;
        Ok(state)
    }

    /// Whether a session with this project's name belongs here.
    pub(crate) fn is_called(&self, name: &str) -> bool {
        self.name == name || self.earlier_names.iter().any(|earlier| earlier == name)
    }

    /// Makes the name outlast a move of the directory, where nothing else does.
    pub(crate) fn keep_name(&self) {
        if let Some(repository) = Repository::around(&self.root) {
            repository.keep_name();
        }
    }

    /// Globs of what lies in the project and is no part of it: this program's own files, and those of others in a home directory.
    pub(crate) fn not_its_own(&self, environment: &Environment) -> Vec<String> {
        let own = environment.own_directories();
        let inside = own.iter().filter_map(|directory| {
            let directory = fs::canonicalize(directory).ok()?;
            let inside = directory.strip_prefix(&self.root).ok()?.to_str()?;
            (!inside.is_empty()).then(|| format!("/{}/", escaped(inside)))
        });
        let hidden = self.is_home(environment).then(|| "/.*/".to_owned());
        inside.chain(hidden).collect()
    }

    /// Whether it is the directory in which people begin, not one that somebody made for a project.
    pub(crate) fn is_home(&self, environment: &Environment) -> bool {
        let home = environment.home.as_ref().map(fs::canonicalize);
        home.and_then(Result::ok).as_deref() == Some(&*self.root)
    }

    /// Whether there is a Mix project here; in a set of projects, whether one is below.
    pub(crate) fn has_mix(&self) -> bool {
        let is_mix_file = |entry: &ignore::DirEntry| {
            entry.file_name() == MIX_FILE && entry.file_type().is_some_and(|kind| kind.is_file())
        };
        let is_set = || self.root.join(PROJECT_FILE).is_file();
        let mut below = aiex_project_files::walker(&self.root).build().flatten();
        self.root.join(MIX_FILE).is_file() || is_set() && below.any(|entry| is_mix_file(&entry))
    }

    /// Refuses where no tests can be run.
    pub(crate) fn check_mix(&self) -> Result<(), Error> {
        if self.has_mix() {
            return Ok(());
        }
        Err(Error::usage(
            format!(
                "{} has no mix.exs, so tests cannot be run",
                self.root.display()
            ),
            "change to a Mix project, or run aiex create project",
        ))
    }
}

/// A short name for the project that a path belongs to, and the path inside it: for headings.
pub(crate) fn heading(place: &Path, home: Option<&Path>) -> (String, String) {
    let place = fs::canonicalize(place).unwrap_or_else(|_| place.to_owned());
    let dir = if place.is_dir() {
        &place
    } else {
        place.parent().unwrap_or(&place)
    };
    let root = root::find(dir, home).unwrap_or(dir);
    let inside = place.strip_prefix(root).unwrap_or(Path::new(""));
    (application_or_folder(root), inside.display().to_string())
}

/// A path as a glob that matches it alone.
fn escaped(path: &str) -> String {
    let special = |c: char| "\\*?[]{}!#".contains(c);
    path.chars()
        .flat_map(|c| special(c).then_some('\\').into_iter().chain([c]))
        .collect()
}

/// What the project is called, and what it was called before.
fn names(root: &Path) -> (String, Vec<String>) {
    let repository = Repository::around(root);
    let name = repository.as_ref().map_or_else(
        || application_or_folder(root),
        |repository| repository.name_of(root),
    );
    let kept = repository.and_then(|repository| repository.earlier_name_of(root));
    let mut earlier: Vec<String> = kept.into_iter().chain([name_of_0_1(root)]).collect();
    earlier.retain(|earlier| *earlier != name);
    earlier.dedup();
    (name, earlier)
}

fn application_or_folder(root: &Path) -> String {
    let application = read_small(&root.join(MIX_FILE)).and_then(|text| application(&text));
    let folder = || Some(root.file_name()?.to_string_lossy().into_owned());
    application
        .or_else(folder)
        .unwrap_or_else(|| "project".to_owned())
}

fn application(mix: &str) -> Option<String> {
    read_mix_file(mix).application.map(|(name, _)| name)
}

/// The name that version 0.1 gave: it saw no repository behind a `.git` that is a file, and none without an address.
fn name_of_0_1(root: &Path) -> String {
    let origin = || {
        let top = root.ancestors().find(|dir| dir.join(".git").is_dir())?;
        let repository = plain_url(&origin_url(&read_small(&top.join(".git/config"))?)?)?;
        let inside = root.strip_prefix(top).ok()?.to_string_lossy().into_owned();
        Some(if inside.is_empty() {
            repository
        } else {
            format!("{repository}#{inside}")
        })
    };
    origin().unwrap_or_else(|| application_or_folder(root))
}

fn executor_id(root: &Path) -> String {
    let system = rustix::system::uname();
    let host = system.nodename().to_string_lossy();
    let user = rustix::process::geteuid().as_raw();
    let mut hasher = blake3::Hasher::new();
    hasher
        .update(host.trim().as_bytes())
        .update(&[0])
        .update(&user.to_le_bytes());
    hasher.update(root.as_os_str().as_encoded_bytes());
    hasher.finalize().to_hex().chars().take(32).collect()
}

pub(crate) fn read_small(path: &Path) -> Option<String> {
    let metadata = fs::metadata(path).ok()?;
    if metadata.len() > SMALL_FILE_BYTES_MAX {
        return None;
    }
    fs::read_to_string(path).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_remembered_goes_with_a_moved_directory() {
        let dir = tempfile::tempdir().expect("a directory");
        let top = dir.path().canonicalize().expect("a real path");
        let environment = Environment {
            state_dir: top.join("state"),
            ..Environment::default()
        };
        let project = |place: &str| Project::at(&environment, top.join(place));
        for place in ["notes", "other"] {
            fs::create_dir(top.join(place)).expect("a directory");
            let state = project(place).open_state().expect("a state");
            state.remember_session(place).expect("written");
        }
        fs::rename(top.join("notes"), top.join("papers")).expect("a move");
        let moved = project("papers");
        assert_eq!(moved.name, "papers");
        assert!(moved.is_called("notes") && !moved.is_called("other"));
        let last = || {
            project("papers")
                .open_state()
                .expect("a state")
                .recent_sessions()
                .newest_here()
        };
        assert_eq!(last().as_deref(), Some("notes"));
        assert!(project("papers").is_called("notes"), "also later");
        // Another directory in the old place is another project.
        fs::create_dir(top.join("notes")).expect("a directory");
        let fresh = project("notes").open_state().expect("a state");
        assert_eq!(fresh.recent_sessions().newest_here(), None);
        assert_eq!(last().as_deref(), Some("notes"));
    }

    fn write(root: &Path, path: &str, text: &str) {
        let path = root.join(path);
        fs::create_dir_all(path.parent().expect("a parent")).expect("directories");
        fs::write(path, text).expect("a file");
    }

    #[test]
    fn a_set_of_projects_has_what_is_below_it() {
        let dir = tempfile::tempdir().expect("a directory");
        let top = dir.path();
        let project = |place: &str| {
            let environment = Environment {
                cwd: top.join(place),
                ..Environment::default()
            };
            Project::find(&environment).expect("a project")
        };
        write(top, "set/core/mix.exs", "");
        write(top, "set/deps/plug/mix.exs", "");
        write(top, "docs/deps/plug/mix.exs", "");
        write(top, "docs/.aiex.toml", "");
        assert!(
            !project("set").has_mix(),
            "nothing says that it is one project"
        );
        write(top, "set/.aiex.toml", "");
        assert!(project("set").has_mix() && project("set/core").has_mix());
        assert_eq!(project("set"), project("set/core"));
        assert!(project("docs").check_mix().is_err(), "fetched is not own");
    }
}

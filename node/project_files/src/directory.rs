//! One directory of a project, with the rules that hold in it.

use crate::repository::{Repository, read_regular};
use crate::{IgnoreSettings, InstalledGit};
use ignore::WalkBuilder;
use ignore::gitignore::{Gitignore, GitignoreBuilder, gitconfig_excludes_path};
use std::collections::HashMap;
use std::ffi::OsStr;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};

/// Git reads no larger file of patterns either.
const RULES_BYTES_MAX: u64 = 100 << 20;
/// Fetched or built wherever they are.
const OF_OTHER_TOOLS: [&str; 4] = ["node_modules", ".elixir_ls", ".lexical", ".expert"];
/// Fetched or built at the top and beside a `mix.exs`; `lib/shop/deps` is source.
const OF_MIX: [&str; 2] = ["_build", "deps"];

/// Says which entries of a directory belong to the project.
#[derive(Debug, Clone)]
pub struct Directory {
    path: PathBuf,
    is_top: bool,
    repository: Option<Arc<Repository>>,
    /// The last one that has a matching pattern decides.
    rules: Vec<Arc<Gitignore>>,
    /// Then only what is tracked belongs.
    is_ignored: bool,
    ignores_case: bool,
    git: Option<Arc<InstalledGit>>,
}

impl Directory {
    /// The top of a project, under the rules of the directories above it.
    ///
    /// A project that is ignored as a whole is not part of that repository, and has only its own rules.
    pub fn top(root: &Path) -> Self {
        let root = root.canonicalize().unwrap_or_else(|_| root.to_owned());
        let repository = Repository::around(&root);
        let git = InstalledGit::find(&root).map(Arc::new);
        let start = repository.as_ref().map_or(Path::new("/"), Repository::top);
        let start = start.to_owned();
        let mut names = root.strip_prefix(&start).into_iter().flatten();
        let reached = names.try_fold(
            Self::first(start, repository, git.clone()),
            |above, name| above.below(name),
        );
        Self {
            is_top: true,
            ..reached.unwrap_or_else(|| Self::first(root, None, git))
        }
    }

    /// True when Git tracks the file at this path below the directory.
    pub fn tracks(&self, path: &Path) -> bool {
        self.repository
            .as_ref()
            .is_some_and(|it| it.tracks(&self.path.join(path)))
    }

    /// True when a file or symbolic link of this name belongs to the project.
    pub fn has_file(&self, name: &OsStr) -> bool {
        let path = self.path.join(name);
        let is_tracked = || self.repository.as_ref().is_some_and(|it| it.tracks(&path));
        name != ".git" && (!self.ignores(&path, false) || is_tracked())
    }

    /// The same for a path below the directory.
    pub fn has_path(&self, path: &Path) -> bool {
        let mut names = path.parent().into_iter().flatten();
        let directory = names.try_fold(self.clone(), |above, name| above.enter(name));
        directory
            .zip(path.file_name())
            .is_some_and(|(directory, name)| directory.has_file(name))
    }

    /// The directory of this name; `None` when nothing in it belongs to the project.
    pub fn enter(&self, name: &OsStr) -> Option<Self> {
        if is_fetched_or_built(&self.path.join(name), self.is_top) {
            return None;
        }
        self.below(name)
    }

    fn first(
        path: PathBuf,
        repository: Option<Repository>,
        git: Option<Arc<InstalledGit>>,
    ) -> Self {
        let without_git = || IgnoreSettings {
            file: repository
                .as_ref()
                .and_then(Repository::excludes_file)
                .or_else(gitconfig_excludes_path),
            ignores_case: repository.as_ref().is_some_and(Repository::ignores_case),
            ..IgnoreSettings::default()
        };
        let settings = git
            .as_ref()
            .filter(|_| repository.is_some())
            .and_then(|it| it.ignore_settings(&path))
            .unwrap_or_else(without_git);
        let shared = [
            settings.file,
            repository.as_ref().map(Repository::info_exclude),
        ];
        // Git follows a link to these two, and none to a `.gitignore`
        let shared = shared.iter().flatten().flat_map(|file| file.canonicalize());
        let mut first = Self {
            path,
            is_top: false,
            repository: repository.map(Arc::new),
            rules: Vec::new(),
            is_ignored: false,
            ignores_case: settings.ignores_case,
            git,
        };
        for file in shared.chain([first.path.join(".gitignore")]) {
            first.add_rules(&file);
        }
        first
    }

    fn below(&self, name: &OsStr) -> Option<Self> {
        let path = self.path.join(name);
        let is_ignored = self.ignores(&path, true);
        let is_tracked = || self.repository.as_ref().is_some_and(|it| it.tracks(&path));
        if name == ".git" || is_ignored && !is_tracked() {
            return None;
        }
        if let Some(inner) = Repository::at(&path) {
            // another working tree is the same project a second time
            return (!inner.is_linked_worktree())
                .then(|| Self::first(path, Some(inner), self.git.clone()));
        }
        let mut below = Self {
            path,
            is_top: false,
            repository: self.repository.clone(),
            rules: self.rules.clone(),
            ignores_case: self.ignores_case,
            git: self.git.clone(),
            is_ignored,
        };
        below.add_rules(&below.path.join(".gitignore"));
        Some(below)
    }

    fn ignores(&self, path: &Path, is_directory: bool) -> bool {
        let nearest_first = self.rules.iter().rev();
        let mut matches = nearest_first.map(|rules| rules.matched(path, is_directory));
        self.is_ignored
            || matches
                .find(|matched| !matched.is_none())
                .is_some_and(|matched| matched.is_ignore())
    }

    /// A file that cannot be read, and a line that is no pattern, ignore nothing.
    fn add_rules(&mut self, file: &Path) {
        let Some(bytes) = read_regular(file, RULES_BYTES_MAX) else {
            return;
        };
        let mut builder = GitignoreBuilder::new(&self.path);
        builder.case_insensitive(self.ignores_case).ok();
        let text = String::from_utf8_lossy(&bytes);
        for line in text.trim_start_matches('\u{feff}').lines() {
            builder.add_line(None, &with_literal_braces(line)).ok();
        }
        self.rules.extend(builder.build().map(Arc::new));
    }
}

/// True for a directory that other tools make anew. `is_at_top` when it lies right in the project's directory.
pub fn is_fetched_or_built(directory: &Path, is_at_top: bool) -> bool {
    let is_one_of = |names: &[&str]| names.iter().any(|name| directory.ends_with(name));
    is_one_of(&OF_OTHER_TOOLS)
        || is_one_of(&OF_MIX) && (is_at_top || directory.with_file_name("mix.exs").exists())
}

/// Walks what belongs to the project at `root`, through no symbolic link.
pub fn walker(root: &Path) -> WalkBuilder {
    walker_without(root, |_| false)
}

/// Walks like [`walker`], but stays out of the directories that `is_skipped` accepts. It gets their paths below `root`.
pub fn walker_without(
    root: &Path,
    is_skipped: impl Fn(&Path) -> bool + Send + Sync + 'static,
) -> WalkBuilder {
    let top = root.to_owned();
    let entered = Mutex::new(HashMap::from([(root.to_owned(), Directory::top(root))]));
    let mut walk = WalkBuilder::new(root);
    walk.standard_filters(false).filter_entry(move |entry| {
        let mut entered = entered.lock().unwrap_or_else(PoisonError::into_inner);
        let Some(above) = entry.path().parent().and_then(|it| entered.get(it)) else {
            return entry.depth() == 0;
        };
        if !entry.file_type().is_some_and(|kind| kind.is_dir()) {
            return above.has_file(entry.file_name());
        }
        if entry.path().strip_prefix(&top).is_ok_and(&is_skipped) {
            return false;
        }
        let Some(directory) = above.enter(entry.file_name()) else {
            return false;
        };
        entered.insert(entry.path().to_owned(), directory);
        true
    });
    walk
}

/// To Git `{a,b}` is no choice of two names.
fn with_literal_braces(pattern: &str) -> String {
    let mut literal = String::new();
    let mut is_escaped = false;
    for letter in pattern.chars() {
        if matches!(letter, '{' | '}') && !is_escaped {
            literal.push('\\');
        }
        is_escaped = letter == '\\' && !is_escaped;
        literal.push(letter);
    }
    literal
}

//! Fills a build directory of ours from another one, mostly the developer's, and follows their dependencies.
//!
//! `mix deps.get` invalidates only the builds that Mix knows of, so a record beside ours says what each dependency was
//! built from. Project code can write in both builds: no link in them is followed.

mod erlang_manifest;
mod plan;

use std::{
    collections::BTreeMap,
    fs::{self, File},
    io,
    path::{Path, PathBuf},
    time::SystemTime,
};

use aiex_project::{
    Root, WorkspacePath,
    digest::parts_hash,
    file_copy::{copy_tree, relative_link, resolved},
    listing::{names, signature, signature_below},
};
use rustix::fs::renameat;

use crate::error::{Error, Result};
use plan::{BuildRecord, Observed, ReseedPlan};

/// Entries of one dependency that its signature takes in.
const ENTRIES_MAX: usize = 20_000;
/// Tell which version is checked out, without a look at all files.
const VERSION_FILES: [&str; 4] = [".hex", ".git/HEAD", "mix.exs", "rebar.config"];

/// One build and where it comes from.
pub(crate) struct BuildSeed {
    pub(crate) build: PathBuf,
    /// Where Mix runs.
    pub(crate) project: PathBuf,
    /// The build to start from.
    pub(crate) seed: Option<PathBuf>,
    pub(crate) dependencies: Option<PathBuf>,
    /// The same project in the main checkout, if this is a worktree. Links into it are led into this one.
    pub(crate) main_project: Option<PathBuf>,
    /// The text of `mix.lock`.
    pub(crate) lock: String,
    /// Takes the project's own applications, too.
    pub(crate) is_whole: bool,
}

impl BuildSeed {
    /// Brings the build up to date; true when dependencies have changed since the last time.
    pub(crate) fn follow(&self) -> Result<bool> {
        let failed = |error| Error::io("reusing the project's existing build", error);
        let file = self.build.with_extension("json");
        let known = fs::read(&file)
            .ok()
            .and_then(|it| serde_json::from_slice(&it).ok());
        let is_first = known.is_none();
        let known: BuildRecord = known.unwrap_or_default();
        let ours = names(&self.build.join("lib"));
        let uses = |name: &str, other: &str| uses(&self.build, name, other);
        let plan = ReseedPlan::new(&known, &self.observe(), &ours, is_first, uses);
        let has_changed = is_first || plan.record != known;
        let seeds = self.seed.iter().flat_map(|seed| names(&seed.join("lib")));
        let is_wanted = |name: &String| {
            let is_missing = !ours.contains(name) || plan.removed.contains(name);
            is_missing && plan.may_take(name) && (self.is_whole || plan.record.contains_key(name))
        };
        let taken: Vec<String> = seeds.filter(is_wanted).collect();
        if !(taken.is_empty() && plan.removed.is_empty()) {
            self.exchange(&plan.removed, &taken)?;
        }
        if has_changed {
            let text = serde_json::to_vec(&plan.record).map_err(|error| failed(error.into()))?;
            fs::write(file, text).map_err(failed)?;
        }
        Ok(has_changed)
    }

    /// Takes the project's own applications again where the seed has compiled them later. No VM may be using the build.
    pub(crate) fn refresh(&self) -> Result<()> {
        let Some(seed) = &self.seed else {
            return Ok(());
        };
        // all or none: an application may hold what another one computed
        if self
            .own_applications()
            .iter()
            .any(|name| compiled_at(seed, name) > compiled_at(&self.build, name))
        {
            self.take_own_applications()?;
        }
        Ok(())
    }

    /// The same, whichever build has compiled them last.
    pub(crate) fn take_own_applications(&self) -> Result<()> {
        let own = self.own_applications();
        self.exchange(&own, &own)
    }

    /// Those that both builds have.
    fn own_applications(&self) -> Vec<String> {
        let dependencies = Vec::from_iter(self.dependencies.iter().flat_map(|place| names(place)));
        let is_in_seed = |name: &str| {
            self.seed
                .as_ref()
                .is_some_and(|seed| compiled_at(seed, name).is_some())
        };
        let mut own = names(&self.build.join("lib"));
        own.retain(|name| !dependencies.contains(name) && is_in_seed(name));
        own
    }

    fn observe(&self) -> BTreeMap<String, Observed> {
        let locked = self.lock.lines().filter_map(|line| {
            let (name, _) = line
                .trim_start_matches(['%', '{', ' '])
                .strip_prefix('"')?
                .split_once('"')?;
            WorkspacePath::parse(name)
                .is_ok()
                .then(|| (name.to_owned(), line))
        });
        let mut lines: BTreeMap<String, &str> = locked.collect();
        for name in self.dependencies.iter().flat_map(|place| names(place)) {
            lines.entry(name).or_default();
        }
        let observed = |(name, line): (String, &str)| {
            let source = self
                .dependencies
                .as_ref()
                .map(|it| source_signature(&it.join(&name)));
            let built = self.seed.as_ref().map(|it| it.join("lib").join(&name));
            let seed = built.filter(|it| it.is_dir()).map(|built| {
                let manifests = names(&built.join(".mix")).into_iter();
                let manifests = manifests.map(|it| built.join(".mix").join(it));
                signature(manifests.chain([built.join(format!("ebin/{name}.app"))]))
            });
            let source = parts_hash(&[line, &source.unwrap_or_default()]);
            let observed = Observed { source, seed };
            (name, observed)
        };
        lines.into_iter().map(observed).collect()
    }

    /// Whole applications come and go by a rename, so an interruption leaves none half there.
    fn exchange(&self, removed: &[String], taken: &[String]) -> Result<()> {
        let failed = |error: io::Error| Error::io("reusing the project's existing build", error);
        fs::create_dir_all(self.build.join("lib")).map_err(failed)?;
        let lib =
            Root::open(&self.build, true)?.open_directory(&WorkspacePath::root().child("lib"))?;
        let beside = self.build.parent().unwrap_or(&self.build);
        let staging = tempfile::tempdir_in(beside).map_err(failed)?;
        let staged = File::open(staging.path()).map_err(failed)?;
        for name in removed {
            renameat(&lib, name, &staged, format!("old-{name}")).map_err(|it| failed(it.into()))?;
        }
        let Some(seed) = self.seed.as_ref().filter(|_| !taken.is_empty()) else {
            return Ok(());
        };
        let seed = Root::open(seed, false)?;
        // `priv` is a relative link into the sources
        let relink = |path: &WorkspacePath, link: PathBuf| {
            let target = resolved(&seed.location().join(path.as_str()).join("..").join(&link));
            if link.is_absolute() || target.starts_with(seed.location()) {
                return link;
            }
            let in_main = self
                .main_project
                .as_ref()
                .filter(|_| !target.starts_with(&self.project))
                .and_then(|main| target.strip_prefix(main).ok());
            let target = in_main.map_or(target.clone(), |inner| self.project.join(inner));
            relative_link(&self.build.join(path.as_str()), &target)
        };
        for name in taken {
            let from = WorkspacePath::root().child("lib").child(name);
            let copy = staging.path().join(name);
            let ebin = resolved(&self.build.join(from.as_str()).join("ebin"));
            let copied = copy_tree(&seed, &from, &copy, &relink, &mut 0)
                .map_err(Error::from)
                .and_then(|()| {
                    erlang_manifest::relocate(&copy, &ebin, &self.project).map_err(failed)
                });
            match copied {
                Ok(()) => renameat(&staged, name, &lib, name).map_err(|it| failed(it.into()))?,
                // the developer's Mix is at work there; ours compiles it
                Err(error) => {
                    tracing::warn!(%error, name, "could not reuse a compiled application; it will be recompiled");
                }
            }
        }
        Ok(())
    }
}

fn compiled_at(build: &Path, name: &str) -> Option<SystemTime> {
    let manifest = build.join("lib").join(name).join(".mix/compile.elixir");
    manifest.symlink_metadata().ok()?.modified().ok()
}

/// Says whether an application of a build names another one.
pub(crate) fn uses(build: &Path, name: &str, other: &str) -> bool {
    let path = WorkspacePath::parse(&format!("lib/{name}/ebin/{name}.app"));
    let file = path.and_then(|path| Root::open(build, false)?.read_text(&path));
    let is_apart = |c: char| !c.is_alphanumeric() && c != '_';
    file.is_ok_and(|it| it.content.split(is_apart).any(|word| word == other))
}

/// What Hex or Git has noted of each dependency in a directory.
pub(crate) fn fetched_versions(directory: &Path) -> BTreeMap<String, String> {
    let root = Root::open(directory, false).ok();
    let version = |name: String| {
        let mut hasher = blake3::Hasher::new();
        for file in VERSION_FILES.iter().filter_map(|file| {
            root.as_ref()?
                .open_file(&WorkspacePath::root().child(&name).child(file))
                .ok()
        }) {
            hasher.update_reader(File::from(file)).ok();
        }
        (name, hasher.finalize().to_string())
    };
    names(directory).into_iter().map(version).collect()
}

/// True when a build of ours has followed the dependencies that a project has now.
pub(crate) fn is_built_from(build: &Path, project: &Path) -> bool {
    let known = fs::read(build.with_extension("json"))
        .ok()
        .and_then(|bytes| serde_json::from_slice::<BuildRecord>(&bytes).ok());
    let unseeded = BuildSeed {
        build: build.to_owned(),
        project: project.to_owned(),
        seed: None,
        dependencies: Some(project.join("deps")),
        main_project: None,
        lock: fs::read_to_string(project.join("mix.lock")).unwrap_or_default(),
        is_whole: false,
    };
    known.is_some_and(|known| {
        ReseedPlan::new(
            &known,
            &unseeded.observe(),
            &names(&build.join("lib")),
            false,
            |_, _| false,
        )
        .removed
        .is_empty()
    })
}

fn source_signature(dependency: &Path) -> String {
    // a worker's seed is used at other paths
    signature_below(dependency, source_files(dependency))
}

/// The files that the compilers read. What a dependency writes into its own folder is left out.
pub(crate) fn source_files(dependency: &Path) -> Vec<PathBuf> {
    let is_source = |path: &PathBuf| match path.extension().and_then(|it| it.to_str()) {
        Some("ex" | "hrl" | "xrl" | "yrl") => true,
        Some("erl") => !["xrl", "yrl"]
            .iter()
            .any(|it| path.with_extension(it).exists()),
        _ => false,
    };
    let (mut files, mut waiting) = (
        Vec::new(),
        ["lib", "src"].map(|it| dependency.join(it)).to_vec(),
    );
    while let Some(directory) = waiting.pop().filter(|_| files.len() < ENTRIES_MAX) {
        for entry in fs::read_dir(directory).into_iter().flatten().flatten() {
            if entry.file_type().is_ok_and(|it| it.is_dir()) {
                waiting.push(entry.path());
            } else {
                files.push(entry.path());
            }
        }
    }
    files.retain(is_source);
    files.sort();
    files.extend(VERSION_FILES.map(|it| dependency.join(it)));
    files
}

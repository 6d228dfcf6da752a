//! What the result of a test file can depend on, each with a hash of its present content.

use std::{
    collections::{BTreeMap, HashMap},
    rc::Rc,
    sync::Arc,
};

use serde::{Deserialize, Serialize};

use crate::{
    beam::CompiledModule,
    layout::Layout,
    outside_files::{OutsideFiles, SURROUNDINGS},
};

/// The files of a workspace, by path. The entry [`SURROUNDINGS`] stands for the rest of the repository.
pub type FileHashes = BTreeMap<String, u64>;

/// The order of the variants is part of the test map's format.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Input {
    /// Only the expired records of 0.4.0 have this input, which stood for all of the set-up.
    Environment,
    /// Module, name and arity.
    Function(String, String, u8),
    Exports(String),
    Docs(String),
    /// All of a module.
    Module(String),
    /// That there is a module of this name.
    Exists(String),
    /// The names of all modules.
    Modules,
    File(String),
    /// The paths below a directory.
    Directory(String),
    /// All files that are neither compiled nor tests: what a program that a test starts may read.
    OtherFiles,
    /// All of a module but the code of its functions.
    Declarations(String),
    /// Never changes: says against which base a record was made.
    Base(u64),
    /// A test that fails in the base, too. Changes with the base.
    OldFailure(String),
    /// A test of the file that was skipped or excluded. Never changes.
    SkippedTest(String),
    /// A file that Git ignores, such as `.env`.
    IgnoredFile(String),
    /// Whether a module exports the function of this name and arity.
    Exported(String, String, u8),
    /// What no recording sees. Every test file depends on it.
    SetUp(SetUpPart),
    /// A file outside of the project, such as `../NOTICE`.
    OutsideFile(String),
    /// The paths below a directory outside of the project.
    OutsideDirectory(String),
}

/// The order of the variants is part of the test map's format.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum SetUpPart {
    Toolchain,
    Configuration,
    /// See [`Layout::is_environment`].
    BuildFiles,
    Dependencies,
    Protocols,
    Grants,
    Options,
}

impl SetUpPart {
    pub(crate) const ALL: [Self; 7] = [
        Self::Toolchain,
        Self::Configuration,
        Self::BuildFiles,
        Self::Dependencies,
        Self::Protocols,
        Self::Grants,
        Self::Options,
    ];

    /// Completes "recorded with".
    pub(crate) const fn other(self) -> &'static str {
        match self {
            Self::Toolchain => "another version of Elixir or OTP",
            Self::Configuration => "other configuration",
            Self::BuildFiles => "other migrations or build files",
            Self::Dependencies => "other dependencies",
            Self::Protocols => "other protocol implementations",
            Self::Grants => "other grants or environment variables",
            Self::Options => "other options for mix test",
        }
    }
}

/// The set-up outside of the project's own files, each part as a text that changes with it.
#[derive(Debug, Default)]
pub struct MachineSetUp {
    pub dependencies: String,
    pub grants: String,
    pub options: String,
}

/// The files that Git ignores. They may be many and large, so only those are hashed that a test has read.
pub trait IgnoredFiles: std::fmt::Debug {
    /// 0 for a missing one. `None` for one that is no input: it is fetched or built, or has been written during this verdict.
    fn hash(&self, path: &str) -> Option<u64>;
}

impl std::fmt::Display for Input {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Environment | Self::SetUp(_) => out.write_str("the set-up"),
            Self::Function(module, name, arity) | Self::Exported(module, name, arity) => {
                write!(out, "{module}.{name}/{arity}")
            }
            Self::File(name) if name == SURROUNDINGS => {
                out.write_str("a file of the repository that a NIF may read")
            }
            Self::Exports(name)
            | Self::Docs(name)
            | Self::Module(name)
            | Self::Exists(name)
            | Self::Declarations(name)
            | Self::IgnoredFile(name)
            | Self::OutsideFile(name)
            | Self::File(name) => out.write_str(name),
            Self::Modules => out.write_str("the list of modules"),
            Self::Directory(path) => write!(out, "the list of files in ./{path}"),
            Self::OutsideDirectory(path) => write!(out, "the list of files in {path}"),
            Self::OtherFiles => out.write_str("a file that a program or a NIF may read"),
            Self::SkippedTest(name) => out.write_str(name),
            Self::Base(_) | Self::OldFailure(_) => out.write_str("the base"),
        }
    }
}

impl Input {
    pub(crate) fn module(&self) -> Option<&str> {
        match self {
            Self::Function(module, ..)
            | Self::Exported(module, ..)
            | Self::Exports(module)
            | Self::Docs(module)
            | Self::Module(module)
            | Self::Declarations(module)
            | Self::Exists(module) => Some(module),
            Self::Environment
            | Self::SetUp(_)
            | Self::OtherFiles
            | Self::Base(_)
            | Self::OldFailure(_)
            | Self::SkippedTest(_)
            | Self::Modules
            | Self::File(_)
            | Self::IgnoredFile(_)
            | Self::OutsideFile(_)
            | Self::OutsideDirectory(_)
            | Self::Directory(_) => None,
        }
    }
}

/// A compiled project as it is now.
#[derive(Debug, Default)]
pub struct Inputs {
    pub(crate) modules: HashMap<String, Arc<CompiledModule>>,
    pub(crate) files: FileHashes,
    pub(crate) set_up: BTreeMap<SetUpPart, u64>,
    pub(crate) other_files: u64,
    /// Names the trees that failures are compared with.
    pub base: u64,
    /// The number of days since 1970.
    pub today: u32,
    pub ignored: Option<Rc<dyn IgnoredFiles>>,
    pub outside: Option<Rc<dyn OutsideFiles>>,
}

impl Inputs {
    pub fn new(
        modules: &[Arc<CompiledModule>],
        files: FileHashes,
        layout: &Layout,
        machine: &MachineSetUp,
    ) -> Self {
        let unseen = Vec::from_iter(files.iter().filter(|it| layout.is_environment(it.0)));
        // a new implementation changes what a library does, with no call into the project before
        let implementations = sum(modules
            .iter()
            .filter(|it| it.implements_protocol)
            .map(|it| &it.name));
        let others = Vec::from_iter(files.iter().filter(|(path, _)| !layout.is_code(path)));
        let MachineSetUp {
            dependencies,
            grants,
            options,
        } = machine;
        let Layout {
            toolchain,
            settings,
            ..
        } = layout;
        let hash_of = |part| match part {
            SetUpPart::Toolchain => hash(toolchain.as_bytes()),
            SetUpPart::Configuration => hash(settings.as_bytes()),
            SetUpPart::BuildFiles => hash(format!("{unseen:?}").as_bytes()),
            SetUpPart::Dependencies => hash(dependencies.as_bytes()),
            SetUpPart::Protocols => implementations,
            SetUpPart::Grants => hash(grants.as_bytes()),
            SetUpPart::Options => hash(options.as_bytes()),
        };
        Self {
            set_up: SetUpPart::ALL.map(|part| (part, hash_of(part))).into(),
            other_files: hash(format!("{others:?}").as_bytes()),
            modules: modules
                .iter()
                .map(|it| (it.name.clone(), Arc::clone(it)))
                .collect(),
            files,
            base: 0,
            today: 0,
            ignored: None,
            outside: None,
        }
    }

    /// 0 for what does not exist.
    pub(crate) fn hash(&self, input: &Input) -> u64 {
        let of_module = |name: &str, part: fn(&CompiledModule) -> u64| {
            self.modules.get(name).map_or(0, |it| part(it))
        };
        match input {
            Input::SetUp(part) => self.set_up.get(part).copied().unwrap_or(0),
            Input::OtherFiles => self.other_files,
            Input::Environment | Input::Base(_) | Input::SkippedTest(_) => 0,
            Input::OldFailure(_) => self.base,
            Input::Declarations(module) => of_module(module, |module| {
                let code = module.functions.iter().map(|function| function.hash);
                code.fold(module.hash, u64::wrapping_sub)
            }),
            Input::Function(module, name, arity) => {
                self.function(module, name, *arity).map_or(0, |it| it.hash)
            }
            Input::Exported(module, name, arity) => match self.modules.get(module) {
                Some(compiled) if compiled.is_opaque => compiled.exports_hash,
                _ => self.function(module, name, *arity).map_or(0, |function| {
                    u64::from(function.is_public && !function.is_macro)
                }),
            },
            Input::Exports(module) => of_module(module, |it| it.exports_hash),
            Input::Docs(module) => of_module(module, |it| it.docs_hash),
            Input::Module(module) => of_module(module, |it| it.hash),
            Input::Exists(module) => of_module(module, |it| 1 + u64::from(it.is_opaque)),
            Input::Modules => sum(self.modules.keys()),
            Input::File(path) => self.files.get(path).copied().unwrap_or(0),
            Input::IgnoredFile(path) => self.ignored_hash(path).unwrap_or(u64::MAX),
            Input::OutsideFile(_) | Input::OutsideDirectory(_) => {
                self.outside_hash(input).unwrap_or(u64::MAX)
            }
            Input::Directory(path) if path.is_empty() => sum(self.files.keys()),
            Input::Directory(path) => sum(self
                .files
                .range(format!("{path}/")..format!("{path}0"))
                .map(|it| it.0)),
        }
    }

    /// Returns false for an outside file of which the tests may have seen another content than the present one.
    pub(crate) fn is_known(&self, input: &Input) -> bool {
        let is_outside = matches!(input, Input::OutsideFile(_) | Input::OutsideDirectory(_));
        !is_outside || self.outside_hash(input).is_some()
    }

    fn outside_hash(&self, input: &Input) -> Option<u64> {
        let outside = self.outside.as_ref()?;

        match input {
            Input::OutsideFile(name) => outside.file_hash(name),
            Input::OutsideDirectory(name) => outside.listing_hash(name),
            _ => None,
        }
    }

    pub(crate) fn ignored_hash(&self, path: &str) -> Option<u64> {
        self.ignored.as_ref()?.hash(path)
    }

    pub(crate) fn is_directory(&self, path: &str) -> bool {
        path.is_empty()
            || self
                .files
                .range(format!("{path}/")..format!("{path}0"))
                .next()
                .is_some()
    }

    pub(crate) fn function(
        &self,
        module: &str,
        name: &str,
        arity: u8,
    ) -> Option<&crate::beam::CompiledFunction> {
        let functions = &self.modules.get(module)?.functions;
        functions.get(
            functions
                .binary_search_by(|it| (it.name.as_str(), it.arity).cmp(&(name, arity)))
                .ok()?,
        )
    }
}

/// Names a tree.
pub fn tree_hash(files: &FileHashes) -> u64 {
    hash(format!("{files:?}").as_bytes())
}

/// Of a file in [`FileHashes`]. Git records this one bit of its mode, too.
pub const fn with_mode(content: u64, is_executable: bool) -> u64 {
    if is_executable { !content } else { content }
}

/// The first 64 bits of BLAKE3.
pub fn hash(bytes: &[u8]) -> u64 {
    blake3::hash(bytes)
        .as_bytes()
        .first_chunk()
        .copied()
        .map_or(0, u64::from_le_bytes)
}

fn sum<'n>(names: impl Iterator<Item = &'n String>) -> u64 {
    names
        .map(|it| hash(it.as_bytes()))
        .fold(0, u64::wrapping_add)
}

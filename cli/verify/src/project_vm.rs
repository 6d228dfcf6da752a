//! The language of the VM that formats, compiles and tests a project: its scripts and statuses. Runs nothing.
//!
//! The other side is the Mix project in `vm/`; see `Mix.Tasks.Aiex.Serve`.

/// Evaluated before Mix starts; loads [`SCRIPT`].
pub const BOOT: &str = include_str!("../vm/scripts/boot.exs");

/// How `Aiex.TestDatabase` ends a run. The verdict names the cause and what to do about it.
pub const NO_DATABASE: &str = "** (Mix) No database server of the project can be reached";

/// All modules of `vm/lib`, which `build.rs` has joined. They need nothing but what ships with Elixir 1.14 and later.
pub const SCRIPT: &str = include_str!(concat!(env!("OUT_DIR"), "/vm.exs"));

/// Prints the documentation of a module that ships with Elixir or Erlang.
pub const INSTALLED_DOCS: &str = include_str!("../vm/scripts/installed_docs.exs");
/// Drops the test databases of a worker.
pub const DROP_DATABASES: &str = include_str!("../vm/scripts/drop_databases.exs");
/// Begins the lines in which [`crate::VmRequest::Suite`] says how far it is.
pub const PROGRESS: &str = "test file ";

/// For `sh -c`: requests come on descriptor 3, and project code reads an empty standard input.
pub const REDIRECTION: &str = r#"exec "$@" 3<&0 < /dev/null 2>&1"#;

/// How a request ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum VmStatus {
    Ok,
    TestsFailed,
    /// An edited file does not compile, and Mix was not called.
    SourceError,
    /// The dependencies could not be loaded or compiled.
    Dependencies,
    /// A dependency by path has changed since the VM compiled it.
    Outdated,
    Failed,
    /// The VM did not start, died or ran out of time.
    Ended,
}

impl VmStatus {
    pub fn read(word: Option<&str>) -> Self {
        match word {
            Some("ok") => Self::Ok,
            Some("tests_failed") => Self::TestsFailed,
            Some("source_error") => Self::SourceError,
            Some("dependencies") => Self::Dependencies,
            Some("outdated") => Self::Outdated,
            Some(_) => Self::Failed,
            None => Self::Ended,
        }
    }

    /// Says whether the VM takes another request.
    pub const fn goes_on(self) -> bool {
        matches!(self, Self::Ok | Self::TestsFailed | Self::SourceError)
    }
}

//! The language of the VM that formats, compiles and tests a project: its scripts, requests and statuses. Runs nothing.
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
/// Begins the lines in which [`Verb::Suite`] says how far it is.
pub const PROGRESS: &str = "test file ";

/// For `sh -c`: requests come on descriptor 3, and project code reads an empty standard input.
pub const REDIRECTION: &str = r#"exec "$@" 3<&0 < /dev/null 2>&1"#;

/// What a VM is asked to do.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Verb {
    /// Compiles the dependencies, and loads what every verdict needs.
    Prepare,
    Checkup,
    Format,
    Compile,
    Layout,
    /// Says what Mix would do with the files that the fields name. It compiles nothing.
    Roles,
    Test,
    /// See [`crate::suite_request::SuiteRequest`].
    Suite,
    Migrations,
    /// The columns that Ecto schemas select.
    Schemas,
    /// Without fields, starts the application for it.
    Evaluate,
}

impl Verb {
    pub const fn name(self) -> &'static str {
        match self {
            Self::Prepare => "prepare",
            Self::Checkup => "checkup",
            Self::Format => "format",
            Self::Compile => "compile",
            Self::Layout => "layout",
            Self::Roles => "roles",
            Self::Suite => "suite",
            Self::Test => "test",
            Self::Migrations => "migrations",
            Self::Schemas => "schemas",
            Self::Evaluate => "evaluate",
        }
    }

    /// The request, as packets with a length of four bytes.
    pub fn request(self, fields: &[String]) -> Vec<u8> {
        let count = (fields.len() + 1).to_string();
        let packets = [count.as_str(), self.name()].into_iter();
        let mut bytes = Vec::new();
        for packet in packets.chain(fields.iter().map(String::as_str)) {
            bytes.extend(
                u32::try_from(packet.len())
                    .unwrap_or(u32::MAX)
                    .to_be_bytes(),
            );
            bytes.extend(packet.as_bytes());
        }
        bytes
    }
}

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

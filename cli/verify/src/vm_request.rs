//! What a project's VM can be asked to do. `Mix.Tasks.Aiex.Serve` answers these requests.

use std::collections::BTreeMap;

use serde::Serialize;

use crate::{suite_request::SuiteRequest, vm_message, warnings::LEADS_NOWHERE};

/// One request. Its paths are relative to the Mix project.
#[derive(Debug, Serialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub enum VmRequest {
    /// Compiles the dependencies, and loads what every verdict needs.
    Prepare,
    /// Looks at the dependencies and the databases, and compiles nothing.
    Checkup,
    Format {
        texts: Vec<TextToFormat>,
    },
    Compile(CompileRequest),
    /// Says what the compiled project consists of.
    Layout,
    /// Says what Mix would do with these files, and compiles nothing.
    Roles {
        paths: Vec<String>,
    },
    /// Runs `mix test` with these arguments, and records nothing.
    Test {
        arguments: Vec<String>,
    },
    Suite(SuiteRequest),
    Migrations(MigrationsRequest),
    /// Lists the columns that the project's Ecto schemas select.
    Schemas,
    /// Starts the applications for [`Self::Evaluate`].
    StartEvaluation,
    /// Runs code as the body of a test. An empty `template` lets the VM choose the case template.
    Evaluate {
        code: String,
        template: String,
        tags: Vec<String>,
        limit_ms: u128,
    },
}

/// A text together with the path that decides its rules.
#[derive(Debug, Clone, Serialize)]
pub struct TextToFormat {
    pub(crate) path: String,
    pub(crate) text: String,
}

/// How a project is compiled, and what is checked afterwards.
#[derive(Debug, Serialize)]
pub struct CompileRequest {
    pub(crate) extent: CompileExtent,
    /// Calls in unchanged files have to be checked again.
    pub(crate) checks_calls_again: bool,
    /// The words by which the VM recognises a warning about a call that leads nowhere.
    pub(crate) leads_nowhere: &'static [&'static str],
    /// The definitions that a refactoring says it removes and adds.
    pub(crate) claim: Vec<String>,
}

#[derive(Debug, Clone, Copy, Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum CompileExtent {
    Whole,
    /// Only the edited files, if the VM knows that this is enough.
    Edited,
    /// Only the files that do compile. The others are named.
    FilesThatCompile,
}

/// The migrations that are rehearsed.
#[derive(Debug, Default, Serialize)]
pub struct MigrationsRequest {
    /// All migrations run, and the other fields are empty.
    pub(crate) is_history: bool,
    pub(crate) new: Vec<String>,
    pub(crate) edited: Vec<String>,
    /// The text that each changed SQL file had before the change. It is empty for a new file.
    pub(crate) dumps: BTreeMap<String, String>,
}

impl CompileRequest {
    /// Returns the request to compile all of a project.
    pub const fn whole() -> Self {
        Self {
            extent: CompileExtent::Whole,
            checks_calls_again: false,
            leads_nowhere: &LEADS_NOWHERE,
            claim: Vec::new(),
        }
    }
}

impl VmRequest {
    /// Returns the message as one packet, which begins with its length in four bytes.
    pub fn packet(&self) -> Vec<u8> {
        let message = vm_message::encode(self);
        let length = u32::try_from(message.len()).unwrap_or(u32::MAX);

        [&length.to_be_bytes()[..], &message].concat()
    }

    /// Returns the command that stands for this request in the record of accesses.
    pub fn command(&self) -> String {
        let task = match self {
            Self::Test { arguments } => return format!("mix test {}", arguments.join(" ")),
            Self::Suite(suite) => return suite.command(),
            Self::Prepare => "prepare",
            Self::Checkup => "checkup",
            Self::Format { .. } => "format",
            Self::Compile(_) => "compile",
            Self::Layout => "layout",
            Self::Roles { .. } => "roles",
            Self::Migrations(_) => "migrations",
            Self::Schemas => "schemas",
            Self::StartEvaluation | Self::Evaluate { .. } => "evaluate",
        };
        format!("mix {task}")
    }

    /// Returns true for the requests that a verdict sends right after the request to compile.
    pub const fn follows_compile(&self) -> bool {
        self.runs_tests() || matches!(self, Self::Layout | Self::Schemas)
    }

    /// Returns true for the requests that have the time limit of tests.
    pub const fn runs_tests(&self) -> bool {
        matches!(
            self,
            Self::Test { .. } | Self::Suite(_) | Self::Migrations(_)
        )
    }
}

//! The tools as one closed set. A new one is a file beside the others and a name in the list below.

mod commit;
mod edit_file;
mod edit_files;
mod evaluate;
mod external;
mod fetch_page;
mod list_files;
mod query_code;
mod read_docs;
mod read_file;
mod read_git;
mod read_output;
mod refactor;
mod run_command;
mod run_subtask;
mod run_tests;
mod search_text;
mod update_steps;
mod verify;
mod write_file;

use aiex_contract::{EXTERNAL_TOOL_PREFIX, ToolCall};
use serde_json::{Map, Value};

use crate::{Access, Effect, Error, FileRequest, Result, Terms, ToolSpec, definition::Definition};
pub use {
    commit::Commit,
    edit_file::EditFile,
    edit_files::EditFiles,
    evaluate::Evaluate,
    external::ExternalCall,
    fetch_page::FetchPage,
    list_files::ListFiles,
    query_code::{CodeQuery, QueryCode},
    read_docs::{DocsTarget, ReadDocs},
    read_file::ReadFile,
    read_git::{GitQuery, ReadGit},
    read_output::ReadOutput,
    refactor::Refactor,
    run_command::RunCommand,
    run_subtask::RunSubtask,
    run_tests::RunTests,
    search_text::SearchText,
    update_steps::{ListedStep, StepStatus, UpdateSteps},
    verify::Verify,
    write_file::WriteFile,
};

/// Characters of a [`headline`].
const HEADLINE_CHARS_MAX: usize = 100;

macro_rules! tools {
    ($($tool:ident),*) => {
        /// A call with its arguments read.
        #[derive(Debug)]
        pub enum Tool {
            $($tool($tool),)*
            /// A tool of an MCP server.
            External(ExternalCall),
        }

        $(impl $tool {
            /// What models call it.
            pub const NAME: &str = Self::TOOL;

            /// The error for arguments that turn out not to fit.
            pub fn unusable(reason: impl Into<String>) -> Error {
                Self::refusal(reason)
            }
        })*

        impl Tool {
            /// Reads a call. This is the only place that turns a name into a tool.
            ///
            /// # Errors
            /// [`Error::UnknownTool`] and [`Error::Arguments`].
            pub fn parse(name: &str, arguments: &str) -> Result<Self> {
                match name {
                    $($tool::NAME => $tool::read(arguments).map(Self::$tool),)*
                    _ => ExternalCall::read(name, arguments).map(Self::External),
                }
            }

            /// What it may do to the world.
            pub const fn effect(&self) -> Effect {
                match self {
                    $(Self::$tool(_) => $tool::EFFECT,)*
                    Self::External(_) => Effect::Execute,
                }
            }

            /// What the policy is asked about.
            pub fn accesses(&self) -> Vec<Access> {
                match self {
                    $(Self::$tool(call) => call.accesses(),)*
                    Self::External(_) => Vec::new(),
                }
            }

            /// What its change is held to.
            pub fn terms(&self) -> Terms {
                match self {
                    $(Self::$tool(call) => call.terms(),)*
                    Self::External(_) => Terms::default(),
                }
            }

            /// What it wants of each file; nothing unless it writes.
            ///
            /// # Errors
            /// When a patch cannot be read, or the arguments contradict each other.
            pub fn into_file_requests(self) -> Result<Vec<FileRequest>> {
                match self {
                    $(Self::$tool(call) => call.into_file_requests(),)*
                    Self::External(_) => Ok(Vec::new()),
                }
            }

            fn subject(&self) -> String {
                match self {
                    $(Self::$tool(call) => call.subject(),)*
                    Self::External(call) => external::subject(&call.arguments),
                }
            }
        }

        /// All tools, in a stable order.
        pub fn specs() -> Vec<ToolSpec> {
            vec![$($tool::spec()),*]
        }

        /// The tools without which nothing can be done, each in its simplest form.
        pub fn few_specs() -> Vec<ToolSpec> {
            let mut few = Vec::from_iter([$($tool::simple_spec()),*].into_iter().flatten());
            few.sort_by_key(|(rank, _)| *rank);
            few.into_iter().map(|(_, spec)| spec).collect()
        }

        /// The effect of one of our tools; `None` for any other name.
        pub fn effect_of(name: &str) -> Option<Effect> {
            match name {
                $($tool::NAME => Some($tool::EFFECT),)*
                _ => None,
            }
        }

        pub(crate) fn repair(name: &str, given: &mut Map<String, Value>) {
            $(if name == $tool::NAME {
                $tool::repair(given);
            })*
        }
    };
}

tools!(
    ReadFile,
    ListFiles,
    SearchText,
    WriteFile,
    EditFile,
    EditFiles,
    RunCommand,
    Verify,
    RunTests,
    ReadGit,
    QueryCode,
    Refactor,
    ReadDocs,
    FetchPage,
    Commit,
    ReadOutput,
    UpdateSteps,
    RunSubtask,
    Evaluate
);

impl Tool {
    /// As [`Tool::parse`].
    ///
    /// # Errors
    /// As [`Tool::parse`].
    pub fn of(call: &ToolCall) -> Result<Self> {
        Self::parse(&call.name, &call.arguments)
    }
}

/// True for the name of one of our tools, or of one that an MCP server may have.
pub fn is_tool(name: &str) -> bool {
    effect_of(name).is_some() || name.starts_with(EXTERNAL_TOOL_PREFIX)
}

/// The older tools whose rules also hold for this one, as they were written before it existed.
pub fn also_counts_as(name: &str) -> &'static [&'static str] {
    match name {
        Refactor::NAME => &[EditFiles::NAME],
        Evaluate::NAME => &[RunTests::NAME, RunCommand::NAME],
        _ => &[],
    }
}

/// True when a person must agree to a call first; also for a tool that is not ours.
pub fn needs_approval(name: &str) -> bool {
    effect_of(name).is_none_or(Effect::needs_approval)
}

/// One line about a call: the tool and the argument that says most.
pub fn headline(name: &str, arguments: &str) -> String {
    let subject = Tool::parse(name, arguments)
        .map_or_else(|_| external::subject(arguments), |tool| tool.subject());
    let line = format!("{name} {subject}").trim_end().replace('\n', " ");
    match line.char_indices().nth(HEADLINE_CHARS_MAX) {
        Some((end, _)) => format!("{}…", &line[..end]),
        None => line,
    }
}

#[cfg(test)]
mod tests;
